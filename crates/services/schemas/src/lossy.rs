//! The parts of a JSON text that `serde_json` changes without an error: repeated names, and numbers that a double cannot hold.

use std::{collections::BTreeSet, ops::Range};

use ottla_types::text::Quoted;

use crate::DataError;

/// The places and values of the numbers in valid `json` that are read as doubles. An object that repeats a name is an error.
pub(crate) fn doubles(json: &str) -> Result<Vec<(Range<usize>, f64)>, DataError> {
    let (mut found, mut objects, mut at) = (Vec::new(), Vec::new(), 0);
    while let Some(rest) = json.get(at..).filter(|it| !it.is_empty()) {
        let mut length = 1;
        match rest.as_bytes()[0] {
            b'{' => objects.push(BTreeSet::new()),
            b'}' => drop(objects.pop()),
            b'"' => {
                let mut strings = serde_json::Deserializer::from_str(rest).into_iter::<String>();
                let text = strings
                    .next()
                    .transpose()
                    .map_err(|error| DataError::new(format!("The value is not JSON: {error}")))?;
                length = strings.byte_offset();
                if rest[length..].trim_ascii_start().starts_with(':')
                    && let Some(name) = objects.last_mut().and_then(|names| names.replace(text?))
                {
                    return Err(DataError::new(format!(
                        "An object has the member {} twice",
                        Quoted(&name)
                    )));
                }
            }
            b'-' | b'0'..=b'9' => {
                length = rest
                    .find(|c| !matches!(c, '0'..='9' | '-' | '+' | '.' | 'e' | 'E'))
                    .unwrap_or(rest.len());
                let number = &rest[..length];
                if number.parse::<i64>().is_err() && number.parse::<u64>().is_err() {
                    found.extend(number.parse().map(|double| (at..at + length, double)));
                }
            }
            _ => {}
        }
        at += length;
    }
    Ok(found)
}

/// Whether two spellings of nearly the same number have the same significant digits.
pub(crate) fn has_same_digits(one: &str, other: &str) -> bool {
    let [one, other] = [one, other].map(|number| {
        let mantissa = number.split(['e', 'E']).next().unwrap_or(number);
        mantissa
            .trim_matches(['-', '0', '.'])
            .bytes()
            .filter(u8::is_ascii_digit)
    });
    one.eq(other)
}
