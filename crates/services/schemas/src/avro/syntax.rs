//! The JSON of schemas, read and written as Jackson does it for Avro.

use serde_json::Value;

use crate::{
    SchemaError,
    jackson::{separate, write_double, write_string},
    limits,
};

/// A [`Value`] cannot hold an integer of more than 64 bits, so an object with this one key holds its digits.
const DIGITS: &str = "$ottla:digits";

/// Jackson's limit for the length of a number.
const MAX_DIGITS: usize = 1000;

/// Reads a schema's text, which may have comments.
pub(super) fn read(text: &str) -> Result<Value, SchemaError> {
    let plain = to_plain_json(text)?;
    serde_json::from_str(&plain)
        .map_err(|error| SchemaError::new(format!("The schema is not JSON: {error}")))
}

/// Blanks out the comments, rewrites the numbers that `serde_json` would read differently, and checks the nesting.
pub(super) fn to_plain_json(text: &str) -> Result<String, SchemaError> {
    let mut plain = String::with_capacity(text.len());
    let mut depth = 0usize;
    let mut rest = text;
    while !rest.is_empty() {
        let token;
        (token, rest) = rest.split_at(token_length(rest)?);
        match token.as_bytes() {
            [b'/', b'/' | b'*', ..] => {
                plain.extend(token.bytes().map(|b| if b == b'\n' { '\n' } else { ' ' }));
                continue;
            }
            [b'-' | b'0'..=b'9', ..] => {
                push_number(&mut plain, token);
                continue;
            }
            b"[" | b"{" => depth += 1,
            b"]" | b"}" => depth = depth.saturating_sub(1),
            _ => {}
        }
        if depth > limits::SCHEMA_DEPTH {
            return Err(SchemaError::new(format!(
                "The schema is nested more than {} levels deep",
                limits::SCHEMA_DEPTH
            )));
        }
        plain.push_str(token);
    }
    Ok(plain)
}

/// The length of the string, comment, number or other character with which `text` starts.
fn token_length(text: &str) -> Result<usize, SchemaError> {
    let bytes = text.as_bytes();
    Ok(match bytes {
        [b'"', ..] => {
            let mut end = 1;
            while bytes.get(end).is_some_and(|byte| *byte != b'"') {
                end += if bytes[end] == b'\\' { 2 } else { 1 };
            }
            text.len().min(end + 1)
        }
        [b'/', b'/', ..] => text.find(['\n', '\r']).unwrap_or(text.len()),
        [b'/', b'*', ..] => {
            let unclosed = || SchemaError::new("The schema has a comment without an end");
            text[2..].find("*/").ok_or_else(unclosed)? + 4
        }
        [b'-' | b'0'..=b'9', ..] => text
            .find(|c| !matches!(c, '0'..='9' | '-' | '+' | '.' | 'e' | 'E'))
            .unwrap_or(text.len()),
        _ => text.chars().next().map_or(0, char::len_utf8),
    })
}

fn push_number(plain: &mut String, token: &str) {
    if token == "-0" {
        plain.push_str(" 0");
    } else if is_big_integer(token) {
        plain.push_str(&format!(r#"{{"{DIGITS}":"{token}"}}"#));
    } else if let Ok(number) = token.parse::<f64>()
        && number.is_infinite()
    {
        write(plain, &from_double(number));
    } else {
        plain.push_str(token);
    }
}

fn is_big_integer(text: &str) -> bool {
    let digits = text.strip_prefix('-').unwrap_or(text);
    digits.len() <= MAX_DIGITS
        && digits.starts_with(|first| matches!(first, '1'..='9'))
        && digits.bytes().all(|byte| byte.is_ascii_digit())
        && text.parse::<i64>().is_err()
}

/// The digits of an integer of a schema that is outside the range of a long.
pub(super) fn big_integer(value: &Value) -> Option<&str> {
    let object = value.as_object().filter(|object| object.len() == 1)?;
    let digits = object.get(DIGITS)?.as_str()?;
    is_big_integer(digits).then_some(digits)
}

/// A number, or a string for the three values that JSON lacks.
pub(super) fn from_double(number: f64) -> Value {
    match number {
        f64::INFINITY => "Infinity".into(),
        f64::NEG_INFINITY => "-Infinity".into(),
        _ if number.is_nan() => "NaN".into(),
        _ => number.into(),
    }
}

/// The inverse of [`from_double`].
pub(super) fn to_double(value: &Value) -> Option<f64> {
    match value.as_str() {
        Some("Infinity") => Some(f64::INFINITY),
        Some("-Infinity") => Some(f64::NEG_INFINITY),
        Some("NaN") => Some(f64::NAN),
        _ => value.as_f64(),
    }
}

/// The nearest float.
#[expect(clippy::cast_possible_truncation, reason = "rounding is the purpose")]
pub(super) const fn to_float(number: f64) -> f32 {
    number as f32
}

/// Appends compact JSON.
pub(super) fn write(out: &mut String, value: &Value) {
    if let Some(digits) = big_integer(value) {
        return out.push_str(digits);
    }
    match value {
        Value::String(text) => write_string(out, text),
        Value::Array(items) => {
            out.push('[');
            for item in items {
                separate(out);
                write(out, item);
            }
            out.push(']');
        }
        Value::Object(members) => {
            out.push('{');
            for (key, member) in members {
                write_key(out, key);
                write(out, member);
            }
            out.push('}');
        }
        _ => match value.as_f64() {
            Some(number) if value.is_f64() => write_double(out, number),
            _ => out.push_str(&value.to_string()),
        },
    }
}

pub(super) fn write_key(out: &mut String, key: &str) {
    separate(out);
    write_string(out, key);
    out.push(':');
}
