//! Exact comparisons of numbers.
//!
//! `serde_json_path` compares numbers as floats, in which 9007199254740992 and 9007199254740993 are
//! equal. So [`Ranks`] replaces each large number, in a path and in a document, with one that a float
//! holds exactly, and keeps their order.

use std::cmp::Ordering;

use ottla_types::Saturate;
use serde_json::{Number, Value};

use super::document::walk;

/// Floats hold every integer below this one.
const LARGE: f64 = 9_007_199_254_740_992.0;

/// The number that `text` spells, and whether it is an integer that had to be rounded.
pub(super) fn parse(text: &str) -> Option<(Number, bool)> {
    let exact = text.parse::<i128>().ok().and_then(Number::from_i128);
    if let Some(number) = exact {
        return Some((number, false));
    }
    let is_integer = !text.contains(['.', 'e', 'E']);
    Some((Number::from_f64(text.parse().ok()?)?, is_integer))
}

pub(super) fn compare(left: &Number, right: &Number) -> Ordering {
    #[expect(
        clippy::cast_possible_truncation,
        reason = "the float equals a 64-bit integer, or is the next one"
    )]
    let whole = |it: &Number| it.as_i128().or_else(|| Some(it.as_f64()? as i128));
    match left.as_f64().partial_cmp(&right.as_f64()) {
        Some(Ordering::Equal) if is_large(left) => whole(left).cmp(&whole(right)),
        order => order.unwrap_or(Ordering::Equal),
    }
}

pub(super) fn is_large(number: &Number) -> bool {
    number.as_f64().is_some_and(|it| it.abs() >= LARGE)
}

/// The large numbers of a path and of one document, each in ascending order.
pub(super) struct Ranks<'a> {
    literals: &'a [Number],
    values: Vec<Number>,
}

impl<'a> Ranks<'a> {
    /// `literals` must have gone through [`sort`].
    pub(super) fn new(literals: &'a [Number], document: &Value) -> Self {
        let mut values = Vec::new();
        walk(document, &mut |value| {
            values.extend(value.as_number().filter(|it| is_large(it)).cloned());
        });
        sort(&mut values);
        Self { literals, values }
    }

    /// Whether the document has no large number.
    pub(super) const fn is_empty(&self) -> bool {
        self.values.is_empty()
    }

    /// The replacement of a large number. That of a literal does not depend on the document.
    ///
    /// From the top, its bits are: the sign and a bit that makes it large, the number of literals up to
    /// `number`, its rank in the document unless it is a literal, and 20 zeros.
    pub(super) fn replacement(&self, number: &Number) -> i64 {
        let position = match self.literals.binary_search_by(|it| compare(it, number)) {
            Ok(index) => (index + 1) << 20,
            Err(below) => {
                let rank = (self.values).partition_point(|it| compare(it, number).is_le());
                (below << 20) + rank
            }
        };
        let is_negative = number.as_f64().is_some_and(f64::is_sign_negative);
        let base: i64 = if is_negative { -1 << 40 } else { 1 << 40 };
        (base + Saturate::<i64>::saturate(position)) << 20
    }

    /// A copy of `value` with its large numbers replaced.
    pub(super) fn replace(&self, value: &Value) -> Value {
        let mut copy = value.clone();
        change_large(&mut copy, &|number| self.replacement(number).into());
        copy
    }

    /// The inverse of [`replace`](Self::replace), for a part of the document.
    pub(super) fn restore(&self, value: &Value) -> Value {
        let mut copy = value.clone();
        change_large(&mut copy, &|number| {
            let is_below = |it: &Number| Some(self.replacement(it)) < number.as_i64();
            let original = self.values.get(self.values.partition_point(is_below));
            original.unwrap_or(number).clone()
        });
        copy
    }
}

/// Sorts `numbers`, and removes those that equal another.
pub(super) fn sort(numbers: &mut Vec<Number>) {
    numbers.sort_unstable_by(compare);
    numbers.dedup_by(|left, right| compare(left, right).is_eq());
}

fn change_large(value: &mut Value, change: &dyn Fn(&Number) -> Number) {
    match value {
        Value::Number(number) if is_large(number) => *number = change(number),
        Value::Array(elements) => elements.iter_mut().for_each(|it| change_large(it, change)),
        Value::Object(members) => members.values_mut().for_each(|it| change_large(it, change)),
        _ => {}
    }
}
