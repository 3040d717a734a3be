//! The right side of a comparison, and the test of a value against it.

use std::{cmp::Ordering, fmt};

use serde_json::{Number, Value};

use super::{Reason, moment::Moment, numbers};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Operator {
    Equal,
    Less,
    LessOrEqual,
    Greater,
    GreaterOrEqual,
}

impl Operator {
    const fn accepts(self, order: Ordering) -> bool {
        match self {
            Self::Equal => order.is_eq(),
            Self::Less => order.is_lt(),
            Self::LessOrEqual => order.is_le(),
            Self::Greater => order.is_gt(),
            Self::GreaterOrEqual => order.is_ge(),
        }
    }
}

/// A value as it was typed. Without quotes, `42` stands for the number and for the string.
#[derive(Clone, Debug)]
pub(super) struct Literal {
    text: String,
    /// The number, boolean, null, array or object that the text spells.
    value: Option<Value>,
    /// Whether the value is an integer beyond 64 bits.
    is_rounded: bool,
    /// The parts of a text without quotes that has `and` or `or` in it, which may be meant as operators.
    parts: Vec<Self>,
}

impl Literal {
    pub(super) const fn quoted(text: String) -> Self {
        Self {
            text,
            value: None,
            is_rounded: false,
            parts: Vec::new(),
        }
    }

    pub(super) fn bare(text: &str) -> Self {
        let (value, is_rounded) = match numbers::parse(text) {
            Some((number, is_rounded)) => (Some(number.into()), is_rounded),
            None => (serde_json::from_str(text).ok(), false),
        };
        let words = Vec::from_iter(text.split_whitespace());
        let is_operator =
            |word: &&str| word.eq_ignore_ascii_case("and") || word.eq_ignore_ascii_case("or");
        let parts = match value.is_none() && words.len() > 1 && words.iter().any(is_operator) {
            true => words
                .split(is_operator)
                .map(|it| Self::bare(&it.join(" ")))
                .collect(),
            false => Vec::new(),
        };
        Self {
            text: text.to_owned(),
            value,
            is_rounded,
            parts,
        }
    }

    pub(super) const fn has_parts(&self) -> bool {
        !self.parts.is_empty()
    }

    /// Whether the text begins like `2026-03-01`.
    pub(super) fn is_date(&self) -> bool {
        let head = self.text.as_bytes().first_chunk::<5>();
        head.is_some_and(|[year @ .., dash]| *dash == b'-' && year.iter().all(u8::is_ascii_digit))
    }

    fn spells(&self, value: &Value) -> bool {
        value.as_str() == Some(&self.text)
            || self.value.as_ref().is_some_and(|it| equals(it, value))
    }

    /// Whether the text is a time of day, or begins like a date.
    pub(super) fn is_time(&self) -> bool {
        self.is_date() || Moment::parse(&self.text).is_some()
    }

    /// The number of digits after the point, if the text is a decimal without a plus sign, leading zeros or an exponent.
    pub(super) fn places(&self) -> Option<usize> {
        let is_plain = !self.text.contains(['e', 'E']) && self.text.parse::<Number>().is_ok();
        is_plain.then(|| self.text.split_once('.').map_or(0, |it| it.1.len()))
    }

    pub(super) fn number(&self) -> Option<&Number> {
        self.value.as_ref()?.as_number()
    }
}

#[derive(Clone, Debug)]
pub(super) struct Test {
    pub(super) operator: Operator,
    pub(super) literal: Literal,
}

impl Test {
    /// Whether `value` passes, or an element if it is an array. `passed` gets each that does.
    pub(super) fn apply(
        &self,
        value: &Value,
        has_times: bool,
        passed: &mut dyn FnMut(&Value),
    ) -> Result<bool, Reason> {
        let order = match has_times.then(|| self.order_in_time(value)).flatten() {
            None => self.order(value)?,
            order => order,
        };
        if order.is_some_and(|it| self.operator.accepts(it)) {
            passed(value);
            return Ok(true);
        }
        let mut any = false;
        for element in value.as_array().into_iter().flatten() {
            any |= self.apply(element, has_times, passed)?;
        }
        Ok(any)
    }

    fn order_in_time(&self, value: &Value) -> Option<Ordering> {
        let (found, wanted) = (
            Moment::parse(value.as_str()?)?,
            Moment::parse(&self.literal.text)?,
        );
        found.compare(wanted, self.operator == Operator::Equal)
    }

    /// The order of `value` and the literal, if they have one.
    fn order(&self, value: &Value) -> Result<Option<Ordering>, Reason> {
        let literal = &self.literal;
        let by_number = |found: &Number, wanted| match numbers::compare(found, wanted) {
            Ordering::Equal if literal.is_rounded => Err(Reason::Rounded),
            order => Ok(order),
        };
        let orders_dates = self.operator != Operator::Equal && literal.is_date();
        match (value, literal.number()) {
            _ if literal.parts.iter().any(|it| it.spells(value)) => Err(Reason::PartOfValue),
            (Value::Number(_), _) if orders_dates || Moment::parse(&literal.text).is_some() => {
                Err(Reason::DateAndNumber)
            }
            // A space or a `T` may separate the date from the time.
            (Value::String(text), _) if orders_dates => Ok(Some(
                text.replacen(' ', "T", 1)
                    .cmp(&literal.text.replacen(' ', "T", 1)),
            )),
            (Value::Number(found), Some(wanted)) => by_number(found, wanted).map(Some),
            // Producers put ids and amounts into strings, where "9" would come after "10".
            (Value::String(text), Some(wanted)) if self.operator != Operator::Equal => {
                let found = numbers::parse(text);
                found.map(|it| by_number(&it.0, wanted)).transpose()
            }
            (Value::String(text), _) => Ok(Some(text.cmp(&literal.text))),
            _ => Ok(literal.spells(value).then_some(Ordering::Equal)),
        }
    }
}

/// Equality in which `1` equals `1.0`, and members have no order.
fn equals(left: &Value, right: &Value) -> bool {
    match (left, right) {
        (Value::Number(left), Value::Number(right)) => numbers::compare(left, right).is_eq(),
        (Value::Array(left), Value::Array(right)) => {
            left.len() == right.len() && left.iter().zip(right).all(|it| equals(it.0, it.1))
        }
        (Value::Object(left), Value::Object(right)) => {
            let is_in_right = |(name, value)| right.get(name).is_some_and(|it| equals(value, it));
            left.len() == right.len() && left.iter().all(is_in_right)
        }
        _ => left == right,
    }
}

impl fmt::Display for Test {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let operator = match self.operator {
            Operator::Equal => "=",
            Operator::Less => "<",
            Operator::LessOrEqual => "<=",
            Operator::Greater => ">",
            Operator::GreaterOrEqual => ">=",
        };
        match &self.literal {
            Literal {
                value: None, text, ..
            } => write!(f, "{operator} {}", Value::from(&**text)),
            Literal { text, .. } => write!(f, "{operator} {text}"),
        }
    }
}

/// Reads the string in single or double quotes at the start of `text`. Returns it, and the rest.
pub(super) fn unquote(text: &str) -> Option<(String, &str)> {
    let mut chars = text.chars();
    let quote = chars.next().filter(|it| matches!(it, '"' | '\''))?;
    let mut json = String::from('"');
    loop {
        match chars.next()? {
            c if c == quote => break,
            '"' => json.push_str("\\\""),
            '\\' => match chars.next()? {
                '\'' => json.push('\''),
                c => json.extend(['\\', c]),
            },
            c => json.push(c),
        }
    }
    json.push('"');
    Some((serde_json::from_str(&json).ok()?, chars.as_str()))
}

/// The refusal of a string that [`unquote`] cannot read.
pub(super) const BAD_STRING: &str =
    r"A string lacks its closing quote, or has an unknown escape. Write \\ for a backslash.";
