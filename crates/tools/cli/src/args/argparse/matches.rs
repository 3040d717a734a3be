//! A parsed command line, and the conversion of its values.

use std::collections::BTreeMap;

use super::definition::{Argument, Type};
use crate::args::slips::Occurrence;

/// A parsed command line. Arguments are named as in their definition: `--config`.
#[derive(Clone, Debug, Default)]
pub(crate) struct Matches {
    /// The full name of the sub-command. It is empty if the program has none.
    pub(crate) command: &'static str,
    pub(super) values: BTreeMap<&'static str, Vec<String>>,
    pub(super) defaults: BTreeMap<&'static str, &'static str>,
    /// The options with values, in the order of the command line.
    pub(crate) occurrences: Vec<Occurrence>,
    /// The positional arguments before `--`.
    pub(crate) operands: Vec<String>,
}

impl Matches {
    /// Whether the argument was given.
    pub(crate) fn has(&self, name: &str) -> bool {
        self.values.contains_key(name)
    }

    /// The argument's value, or its default.
    pub(crate) fn value(&self, name: &str) -> Option<&str> {
        let given = self.values(name).last().map(String::as_str);
        given.or_else(|| self.defaults.get(name).copied())
    }

    /// All values that were given for the argument.
    pub(crate) fn values(&self, name: &str) -> &[String] {
        self.values.get(name).map_or(&[], Vec::as_slice)
    }

    /// The value or default of a [`Type::Short`].
    pub(crate) fn short(&self, name: &str) -> Option<i16> {
        self.value(name)?.parse().ok()
    }

    /// The value or default of a [`Type::Integer`].
    pub(crate) fn integer(&self, name: &str) -> Option<i32> {
        self.value(name)?.parse().ok()
    }

    /// The value or default of a [`Type::Long`].
    pub(crate) fn long(&self, name: &str) -> Option<i64> {
        self.value(name)?.parse().ok()
    }

    /// The value or default of a [`Type::Double`].
    pub(crate) fn double(&self, name: &str) -> Option<f64> {
        double(self.value(name)?)
    }
}

/// Checks a value against the argument's type and choices. The error is argparse4j's message.
pub(super) fn check(argument: &Argument, value: &str) -> Result<(), String> {
    let canonical = match argument.value_type {
        Type::String => Some(value.to_owned()),
        Type::Short => value.parse().ok().map(|it: i16| it.to_string()),
        Type::Integer => value.parse().ok().map(|it: i32| it.to_string()),
        Type::Long => value.parse().ok().map(|it: i64| it.to_string()),
        Type::Double => double(value).map(|it| it.to_string()),
    };
    let Some(canonical) = canonical else {
        let class = argument.value_type;
        let reason = match (class, value.trim()) {
            (Type::Short, _) if value.parse::<i32>().is_ok() => {
                format!("Value out of range. Value:\"{value}\" Radix:10")
            }
            (Type::Double, "") => "empty String".to_owned(),
            (Type::Double, text) if has_two_points(text) => "multiple points".to_owned(),
            (Type::Double, text) => format!("For input string: \"{text}\""),
            _ => format!("For input string: \"{value}\""),
        };
        return Err(format!(
            "could not convert '{value}' to {class:?} ({reason})"
        ));
    };
    if argument.choices.is_empty() || argument.choices.contains(&canonical.as_str()) {
        return Ok(());
    }
    let choices = argument.choices.join(",");
    Err(format!(
        "invalid choice: '{value}' (choose from {{{choices}}})"
    ))
}

/// A decimal number in the syntax of Java's `Double.valueOf`.
fn double(text: &str) -> Option<f64> {
    let text = text.trim();
    let magnitude = text.strip_prefix(['+', '-']).unwrap_or(text);
    if matches!(magnitude, "NaN" | "Infinity") {
        return text.parse().ok();
    }
    let is_numeric = magnitude.starts_with(|c: char| c.is_ascii_digit() || c == '.');
    let number = text.strip_suffix(['d', 'D', 'f', 'F']).unwrap_or(text);
    number.parse().ok().filter(|_| is_numeric)
}

fn has_two_points(text: &str) -> bool {
    let magnitude = text.trim_start_matches(['+', '-']).chars();
    let mantissa = magnitude.take_while(|c| c.is_ascii_digit() || *c == '.');
    mantissa.filter(|c| *c == '.').count() > 1
}
