//! Values of configuration keys, and their text form as Apache Kafka reads and prints it.

use std::fmt;

use ottla_types::properties::is_invisible;

use crate::{
    error::{ConfigError, Reason},
    terms::Type,
};

/// A parsed value.
#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    /// Not set.
    Null,
    /// Of [`Type::Boolean`].
    Boolean(bool),
    /// Of [`Type::Int`].
    Int(i32),
    /// Of [`Type::Short`].
    Short(i16),
    /// Of [`Type::Long`].
    Long(i64),
    /// Of [`Type::Double`].
    Double(f64),
    /// Of [`Type::String`] or [`Type::Class`].
    Text(String),
    /// Of [`Type::List`].
    List(Vec<String>),
    /// Of [`Type::Password`].
    Secret(Secret),
}

impl Value {
    /// Reads the text of a value of type `kind`; `key` is named in errors.
    ///
    /// # Errors
    /// [`ConfigError::Invalid`] when the text is not of that type.
    pub fn parse(key: &str, kind: Type, text: &str) -> Result<Self, ConfigError> {
        let trimmed = text.trim_matches(|char: char| char <= ' ' || is_invisible(char));
        let number = |value: Option<Self>| {
            value.ok_or_else(|| ConfigError::invalid(key, text, Reason::NotANumber(kind)))
        };
        match kind {
            Type::Boolean if trimmed.eq_ignore_ascii_case("true") => Ok(Self::Boolean(true)),
            Type::Boolean if trimmed.eq_ignore_ascii_case("false") => Ok(Self::Boolean(false)),
            Type::Boolean => Err(ConfigError::invalid(key, text, Reason::NotABoolean)),
            Type::Int => number(ascii_digits(trimmed).parse().ok().map(Self::Int)),
            Type::Short => number(ascii_digits(trimmed).parse().ok().map(Self::Short)),
            Type::Long => number(ascii_digits(trimmed).parse().ok().map(Self::Long)),
            Type::Double => number(parse_double(trimmed).map(Self::Double)),
            Type::String => Ok(Self::Text(trimmed.to_owned())),
            Type::Class if known_class(trimmed) => Ok(Self::Text(trimmed.to_owned())),
            Type::Class => {
                let class = trimmed.to_owned();
                let reason = match key.ends_with(".policy.class.name") {
                    true => Reason::PolicyNotFound(class),
                    false => Reason::ClassNotFound(class),
                };
                Err(ConfigError::invalid(key, text, reason))
            }
            Type::List => Ok(Self::List(split_list(trimmed))),
            Type::Password => Ok(Self::Secret(Secret(trimmed.to_owned()))),
        }
    }

    /// Text form; `None` when not set. A secret gives `[hidden]`.
    #[must_use]
    pub fn to_text(&self) -> Option<String> {
        match self {
            Self::Null => None,
            value => Some(value.to_string()),
        }
    }

    /// The items of a list; empty for anything else.
    #[must_use]
    pub fn items(&self) -> &[String] {
        match self {
            Self::List(items) => items,
            _ => &[],
        }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Null => f.write_str("null"),
            Self::Boolean(value) => write!(f, "{value}"),
            Self::Int(value) => write!(f, "{value}"),
            Self::Short(value) => write!(f, "{value}"),
            Self::Long(value) => write!(f, "{value}"),
            Self::Double(value) => f.write_str(&double_text(*value)),
            Self::Text(value) => f.write_str(value),
            Self::List(items) => f.write_str(&items.join(",")),
            Self::Secret(secret) => write!(f, "{secret}"),
        }
    }
}

/// Text that neither `Debug` nor `Display` shows.
#[derive(Clone, PartialEq, Eq)]
pub struct Secret(String);

impl Secret {
    /// The text itself.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

impl fmt::Display for Secret {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("[hidden]")
    }
}

/// Rust types a typed configuration reads values into.
pub(crate) trait Typed: Sized {
    fn read(value: &Value) -> Option<Self>;
}

macro_rules! typed {
    ($($type:ty: $pattern:pat => $result:expr;)*) => {$(
        impl Typed for $type {
            fn read(value: &Value) -> Option<Self> {
                match value {
                    $pattern => Some($result),
                    _ => None,
                }
            }
        }
    )*};
}

typed! {
    bool: Value::Boolean(value) => *value;
    i32: Value::Int(value) => *value;
    i16: Value::Short(value) => *value;
    i64: Value::Long(value) => *value;
    f64: Value::Double(value) => *value;
    String: Value::Text(value) => value.clone();
    Vec<String>: Value::List(items) => items.clone();
    Secret: Value::Secret(secret) => secret.clone();
}

impl<T: Typed> Typed for Option<T> {
    fn read(value: &Value) -> Option<Self> {
        match value {
            Value::Null => Some(None),
            value => T::read(value).map(Some),
        }
    }
}

/// Splits at commas, blanks around each item removed; the empty text is the empty list.
pub(crate) fn split_list(text: &str) -> Vec<String> {
    if text.is_empty() {
        return Vec::new();
    }
    text.split(',').map(|item| item.trim().to_owned()).collect()
}

/// Whether a class comes with Apache Kafka or Java, or is built in. With any other class, a node refuses to start, as Apache
/// Kafka does if it does not find the class, rather than run without a plugin on which the operator relies.
fn known_class(name: &str) -> bool {
    ["org.apache.kafka.", "kafka.", "java."]
        .iter()
        .any(|package| name.starts_with(package))
        || ottla_security::sasl::STRIMZI_CLASSES.contains(&name)
}

/// Replaces the decimal digits of other scripts, which Java accepts in integers.
fn ascii_digits(text: &str) -> String {
    /// The zeros of Unicode's category Nd in the Basic Multilingual Plane.
    const ZEROS: &[u32] = &[
        0x0660, 0x06F0, 0x07C0, 0x0966, 0x09E6, 0x0A66, 0x0AE6, 0x0B66, 0x0BE6, 0x0C66, 0x0CE6,
        0x0D66, 0x0DE6, 0x0E50, 0x0ED0, 0x0F20, 0x1040, 0x1090, 0x17E0, 0x1810, 0x1946, 0x19D0,
        0x1A80, 0x1A90, 0x1B50, 0x1BB0, 0x1C40, 0x1C50, 0xA620, 0xA8D0, 0xA900, 0xA9D0, 0xA9F0,
        0xAA50, 0xABF0, 0xFF10,
    ];
    let digit = |char: char| {
        ZEROS
            .iter()
            .find_map(|zero| char::from_digit(u32::from(char).checked_sub(*zero)?, 10))
    };
    text.chars()
        .map(|char| digit(char).unwrap_or(char))
        .collect()
}

/// Reads a hexadecimal floating point number such as `0x1.8p-2`.
fn parse_hex_double(text: &str) -> Option<f64> {
    let (sign, rest) = text.split_once(['x', 'X'])?;
    let sign = match sign {
        "0" | "+0" => 1.0,
        "-0" => -1.0,
        _ => return None,
    };
    let (mantissa, exponent) = rest.split_once(['p', 'P'])?;
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let mut value = None;
    for digit in whole.chars().chain(fraction.chars()) {
        value = Some(value.unwrap_or(0.0) * 16.0 + f64::from(digit.to_digit(16)?));
    }
    let shift = i32::try_from(fraction.len()).ok()?.checked_mul(4)?;
    Some(sign * value? * 2_f64.powi(exponent.parse::<i32>().ok()?.checked_sub(shift)?))
}

/// Reads a floating point number as Java does.
fn parse_double(text: &str) -> Option<f64> {
    let digits = text.trim_start_matches(['+', '-']);
    if digits == "NaN" || digits == "Infinity" {
        return text.parse().ok();
    }
    let text = text.strip_suffix(['f', 'F', 'd', 'D']).unwrap_or(text);
    if !text
        .bytes()
        .all(|byte| matches!(byte, b'0'..=b'9' | b'+' | b'-' | b'.' | b'e' | b'E'))
    {
        return parse_hex_double(text);
    }
    text.parse().ok()
}

/// Prints a floating point number as Java does: `0.5`, `1.0`, `1.7976931348623157E308`.
pub(crate) fn double_text(value: f64) -> String {
    let size = value.abs();
    if value.is_nan() {
        return "NaN".to_owned();
    }
    if value.is_infinite() {
        return if value > 0.0 { "Infinity" } else { "-Infinity" }.to_owned();
    }
    if size == 0.0 || (1e-3..1e7).contains(&size) {
        return format!("{value:?}");
    }
    let text = format!("{value:e}");
    match text.split_once('e') {
        Some((mantissa, exponent)) if mantissa.contains('.') => format!("{mantissa}E{exponent}"),
        Some((mantissa, exponent)) => format!("{mantissa}.0E{exponent}"),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_print_as_java_prints_them() {
        for (value, text) in [
            (0.8, "0.8"),
            (1.0, "1.0"),
            (f64::MAX, "1.7976931348623157E308"),
            (1e7, "1.0E7"),
            (0.0001, "1.0E-4"),
            (0.0, "0.0"),
        ] {
            assert_eq!(double_text(value), text);
        }
    }

    #[test]
    fn numbers_are_read_as_java_reads_them() {
        assert_eq!(parse_double("0.5f"), Some(0.5));
        assert_eq!(parse_double("-1e3"), Some(-1000.0));
        assert_eq!(parse_double("inf"), None);
        assert_eq!(parse_double(""), None);
        assert_eq!(Value::parse("k", Type::Int, " +7 ").unwrap(), Value::Int(7));
        assert!(Value::parse("k", Type::Short, "40000").is_err());
    }

    #[test]
    fn a_secret_is_never_shown() {
        let value = Value::parse("k", Type::Password, "swordfish").unwrap();
        assert_eq!(format!("{value} {value:?}"), "[hidden] Secret([hidden])");
    }
}
