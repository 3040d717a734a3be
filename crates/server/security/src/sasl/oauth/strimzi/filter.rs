//! `oauth.custom.claim.check`: a filter in the dialect of Jayway JsonPath, which Strimzi uses.
//!
//! RFC 9535 lacks most of its operators, and compares differently. Here a missing claim equals `null`, a number equals
//! its text, and a list operator on something else than a list fails the whole check, even under a negation.

use std::cmp::Ordering;

use ottla_types::text::Quoted;
use regex::{Regex, RegexBuilder};
use serde_json::{Map, Number, Value};

use super::path::{Path, take_quoted, take_while};
use crate::mapping::translate;

const MAX_BYTES: usize = 8192;
/// The most parentheses and negations around one condition.
const MAX_DEPTH: usize = 32;

#[derive(Debug)]
pub(super) enum Filter {
    Any(Vec<Self>),
    All(Vec<Self>),
    Not(Box<Self>),
    Exists(Path),
    Compare(Operand, Operator, Operand),
    /// The flag is set if the pattern ignores case, which Java does only for ASCII.
    Matches(Path, Regex, bool),
}

#[derive(Debug)]
pub(super) enum Operand {
    Claim(Path),
    Literal(Value),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Operator {
    Equals,
    /// True for these results of a comparison of two numbers or two texts.
    Orders(&'static [Ordering]),
    In,
    Contains,
    SubsetOf,
    AnyOf,
    NoneOf,
}

impl Filter {
    /// The error says where the text leaves the supported syntax.
    pub(super) fn parse(text: &str) -> Result<Self, String> {
        if text.len() > MAX_BYTES {
            return Err(format!("is longer than {MAX_BYTES} bytes"));
        }
        let mut parser = Parser { rest: text.trim() };
        match parser.any(0) {
            Some(filter) if parser.rest.is_empty() => Ok(filter),
            _ => {
                let place: String = parser.rest.chars().take(30).collect();
                Err(format!(
                    "is invalid or not supported before {}",
                    Quoted(place)
                ))
            }
        }
    }

    /// Whether the claims pass. `None` if an operator cannot be applied to them.
    pub(super) fn test(&self, claims: &Map<String, Value>) -> Option<bool> {
        let until = |parts: &[Self], decisive: bool| {
            let mut results = parts.iter().map(|it| it.test(claims));
            results
                .find(|it| *it != Some(!decisive))
                .unwrap_or(Some(!decisive))
        };
        match self {
            Self::Any(parts) => until(parts, true),
            Self::All(parts) => until(parts, false),
            Self::Not(inner) => inner.test(claims).map(|it| !it),
            Self::Exists(path) if path.passes_end_of_list(claims) => None,
            Self::Exists(path) => Some(path.find(claims).is_some()),
            Self::Compare(left, operator, right) => {
                operator.apply(left.value(claims), right.value(claims))
            }
            Self::Matches(path, pattern, ignores_case) => {
                let value = path.find(claims).unwrap_or(&Value::Null);
                let items = if value.is_array() {
                    list(value)??
                } else {
                    std::slice::from_ref(value)
                };
                let texts: Vec<String> = items.iter().map(pattern_input).collect::<Option<_>>()?;
                // In Java, these end a line too.
                let has_break = |text: &String| text.contains(['\u{85}', '\u{2028}', '\u{2029}']);
                let is_exact = !texts.iter().any(has_break)
                    && (!ignores_case || texts.iter().all(|it| it.is_ascii()));
                is_exact.then(|| texts.iter().any(|it| pattern.is_match(it)))
            }
        }
    }
}

impl Operand {
    fn value<'v>(&'v self, claims: &'v Map<String, Value>) -> &'v Value {
        match self {
            Self::Claim(path) => path.find(claims).unwrap_or(&Value::Null),
            Self::Literal(value) => value,
        }
    }
}

impl Operator {
    fn apply(self, left: &Value, right: &Value) -> Option<bool> {
        let has = |items: &[Value], wanted| items.iter().any(|item| equals(wanted, item));
        Some(match (self, left, right) {
            (Self::Equals, ..) => equals(left, right),
            (Self::Orders(wanted), Value::Number(left), Value::Number(right)) => {
                wanted.contains(&compare(left, right)?)
            }
            (Self::Orders(wanted), Value::String(left), Value::String(right)) => {
                wanted.contains(&left.encode_utf16().cmp(right.encode_utf16()))
            }
            (Self::Contains, Value::String(left), Value::String(right)) => left.contains(right),
            (Self::Contains, Value::Array(_), _) => has(list(left)??, right),
            (Self::Orders(_) | Self::Contains, ..) => false,
            (Self::In, ..) => list(right)?.is_some_and(|items| has(items, left)),
            (Self::SubsetOf | Self::AnyOf | Self::NoneOf, ..) => {
                let Some(right) = list(right)? else {
                    return Some(false);
                };
                list(left)?.is_some_and(|left| match self {
                    Self::SubsetOf => left.iter().all(|it| has(right, it)),
                    _ => left.iter().any(|it| has(right, it)) == (self == Self::AnyOf),
                })
            }
        })
    }
}

/// The items of a list of plain values. `Some(None)` for an object, which makes only one condition false.
fn list(value: &Value) -> Option<Option<&[Value]>> {
    match value {
        Value::Array(items) if items.iter().all(|it| !it.is_array() && !it.is_object()) => {
            Some(Some(items))
        }
        Value::Object(_) => Some(None),
        _ => None,
    }
}

/// Equality, in which the left value decides whether a number and a text are compared as numbers or as texts.
fn equals(left: &Value, right: &Value) -> bool {
    let is_equal = |left, right: &Number| compare(left, right) == Some(Ordering::Equal);
    match (left, right) {
        (Value::Number(left), Value::Number(right)) => is_equal(left, right),
        (Value::Number(left), Value::String(text)) => {
            let integer = text.parse().ok().and_then(Number::from_i128);
            let number = integer.or_else(|| Number::from_f64(text.parse().ok()?));
            number.is_some_and(|right| is_equal(left, &right))
        }
        (Value::String(text), Value::Number(number)) => *text == number.to_string(),
        _ => left == right,
    }
}

fn compare(left: &Number, right: &Number) -> Option<Ordering> {
    match (left.as_i128(), right.as_i128()) {
        (Some(left), Some(right)) => Some(left.cmp(&right)),
        _ => left.as_f64()?.partial_cmp(&right.as_f64()?),
    }
}

/// The text to which a pattern is applied. `None` for a fraction, which Java writes differently.
fn pattern_input(value: &Value) -> Option<String> {
    match value {
        Value::String(text) => Some(text.clone()),
        Value::Number(number) if number.is_f64() => None,
        Value::Number(_) | Value::Bool(_) => Some(value.to_string()),
        _ => Some(String::new()),
    }
}

/// A parser whose methods return `None` at the first text that they do not support.
struct Parser<'t> {
    rest: &'t str,
}

impl Parser<'_> {
    /// Removes spaces, and then `token` if it follows.
    fn take(&mut self, token: &str) -> bool {
        self.rest = self.rest.trim_start_matches(' ');
        self.rest
            .strip_prefix(token)
            .map(|after| self.rest = after)
            .is_some()
    }

    fn any(&mut self, depth: usize) -> Option<Filter> {
        let mut alternatives = Vec::new();
        while alternatives.is_empty() || self.take("||") {
            let mut conditions = Vec::new();
            while conditions.is_empty() || self.take("&&") {
                conditions.push(self.term(depth)?);
            }
            alternatives.push(Filter::All(conditions));
        }
        Some(Filter::Any(alternatives))
    }

    fn term(&mut self, depth: usize) -> Option<Filter> {
        if depth > MAX_DEPTH {
            None
        } else if self.take("(") {
            self.any(depth + 1).filter(|_| self.take(")"))
        } else if !self.take("!") {
            self.condition()
        } else if self.take("@") {
            // Jayway drops the negation of `!@.a == 1`, so no comparison may follow.
            Some(Filter::Not(Box::new(Filter::Exists(self.path()?))))
        } else {
            Some(Filter::Not(Box::new(self.term(depth + 1)?)))
        }
    }

    fn condition(&mut self) -> Option<Filter> {
        use Ordering::{Equal, Greater, Less};
        let left = self.operand()?;
        self.take("");
        let word = match take_while(&mut self.rest, |it| "=!<>~".contains(it)) {
            "" => take_while(&mut self.rest, |it| it.is_ascii_alphabetic()),
            symbol => symbol,
        };
        let word = word.to_lowercase();
        let (operator, left) = match (word.as_str(), left) {
            ("", Operand::Claim(path)) => return Some(Filter::Exists(path)),
            ("=~", Operand::Claim(path)) => return self.pattern(path),
            ("==" | "!=", left) => (Operator::Equals, left),
            ("<", left) => (Operator::Orders(&[Less]), left),
            ("<=", left) => (Operator::Orders(&[Less, Equal]), left),
            (">", left) => (Operator::Orders(&[Greater]), left),
            (">=", left) => (Operator::Orders(&[Greater, Equal]), left),
            ("in" | "nin", left) => (Operator::In, left),
            ("contains", left) => (Operator::Contains, left),
            ("subsetof", left) => (Operator::SubsetOf, left),
            ("anyof", left) => (Operator::AnyOf, left),
            ("noneof", left) => (Operator::NoneOf, left),
            _ => return None,
        };
        // Jayway finds no claim equal to a list on its left.
        if operator == Operator::Equals && matches!(left, Operand::Literal(Value::Array(_))) {
            return None;
        }
        let comparison = Filter::Compare(left, operator, self.operand()?);
        Some(match word.as_str() {
            "!=" | "nin" => Filter::Not(Box::new(comparison)),
            _ => comparison,
        })
    }

    fn operand(&mut self) -> Option<Operand> {
        if self.take("@") {
            return self.path().map(Operand::Claim);
        }
        if !self.take("[") {
            return self.literal().map(Operand::Literal);
        }
        let mut items = Vec::new();
        while !self.take("]") {
            (items.is_empty() || self.take(",")).then_some(())?;
            items.push(self.literal()?);
        }
        Some(Operand::Literal(Value::Array(items)))
    }

    /// A path after its `@`. Jayway would read any other character behind it as part of the last name.
    fn path(&mut self) -> Option<Path> {
        let path = Path::take(&mut self.rest)?;
        (self.rest.is_empty() || self.rest.starts_with([' ', ')', '=', '!', '<', '>']))
            .then_some(path)
    }

    fn literal(&mut self) -> Option<Value> {
        self.take("");
        if let Some(text) = take_quoted(&mut self.rest) {
            return Some(text.into());
        }
        let word = take_while(&mut self.rest, |it| {
            it.is_ascii_alphanumeric() || "-.".contains(it)
        });
        serde_json::from_str(word).ok()
    }

    /// `/pattern/` or `/pattern/i`, which must match the whole value.
    fn pattern(&mut self, path: Path) -> Option<Filter> {
        self.take("/").then_some(())?;
        let mut is_escaped = false;
        let (pattern, after) = self.rest.split_once(|it| {
            let is_end = it == '/' && !is_escaped;
            is_escaped = it == '\\' && !is_escaped;
            is_end
        })?;
        let (flagless, translated) = (after.strip_prefix('i'), translate(pattern));
        // The pattern is checked alone, since `a)(b` is valid between parentheses.
        Regex::new(&translated).ok()?;
        let mut whole = RegexBuilder::new(&format!(r"\A(?:{translated})\z"));
        let whole = whole
            .case_insensitive(flagless.is_some())
            .crlf(true)
            .build()
            .ok()?;
        self.rest = flagless.unwrap_or(after);
        Some(Filter::Matches(
            path,
            whole,
            flagless.is_some() || pattern.contains("(?i"),
        ))
    }
}
