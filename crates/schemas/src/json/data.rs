//! The JSON of records.

use std::fmt;

use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::{Map, Number, Value};

use crate::{DataError, limits};

/// Reads exactly one value within the limits for data.
pub(super) fn parse(data: &[u8]) -> Result<Value, DataError> {
    let mut deserializer = serde_json::Deserializer::from_slice(data);
    let reader = Reader {
        depth: 0,
        values: &mut 0,
    };
    reader
        .deserialize(&mut deserializer)
        .and_then(|value| deserializer.end().map(|()| value))
        .map_err(|error| DataError::new(format!("Invalid JSON: {error}")))
}

/// Removes the white space from valid JSON. Numbers keep their digits.
pub(super) fn compact(json: &str) -> String {
    let (mut quoted, mut escaped) = (false, false);
    let keep = |character: &char| {
        quoted ^= *character == '"' && !escaped;
        escaped = *character == '\\' && !escaped;
        quoted || !character.is_ascii_whitespace()
    };
    json.chars().filter(keep).collect()
}

/// A text that two values share exactly if JSON Schema counts them as equal: 1 equals 1.0, and members have no order.
pub(super) fn identity(value: &Value) -> String {
    let mut out = String::new();
    write_identity(value, &mut out);
    out
}

fn write_identity(value: &Value, out: &mut String) {
    match value {
        Value::Null => out.push('n'),
        Value::Bool(value) => out.push(if *value { 't' } else { 'f' }),
        Value::Number(number) => write_number(number, out),
        Value::String(text) => write_text(text, out),
        Value::Array(items) => {
            out.push('[');
            items.iter().for_each(|item| write_identity(item, out));
            out.push(']');
        }
        Value::Object(members) => {
            let mut members: Vec<_> = members.iter().collect();
            members.sort_unstable_by_key(|(name, _)| *name);
            out.push('{');
            for (name, value) in members {
                write_text(name, out);
                write_identity(value, out);
            }
            out.push('}');
        }
    }
}

fn write_number(number: &Number, out: &mut String) {
    let text = match number.as_f64().filter(|_| number.is_f64()) {
        // Adding zero turns -0 into 0.
        Some(float) if float.fract() == 0.0 && float.abs() < 1e20 => format!("{:.0}", float + 0.0),
        _ => number.to_string(),
    };
    out.extend(["#", &text, ";"]);
}

fn write_text(text: &str, out: &mut String) {
    out.extend(["\"", &text.len().to_string(), ":", text]);
}

/// Builds a value and counts its parts.
///
/// `Value`'s own reader has no limit on their number. It also parses a string as JSON if its member has the name that
/// `serde_json` reserves for `RawValue`, so the checked value would not be the one that consumers see.
struct Reader<'a> {
    depth: usize,
    values: &'a mut usize,
}

impl Reader<'_> {
    fn inner(&mut self) -> Reader<'_> {
        Reader {
            depth: self.depth + 1,
            values: self.values,
        }
    }

    fn check_depth<E: Error>(&self) -> Result<(), E> {
        if self.depth == limits::DATA_DEPTH {
            return Err(E::custom(format_args!(
                "the nesting exceeds the limit of {}",
                limits::DATA_DEPTH
            )));
        }
        Ok(())
    }
}

impl<'de> DeserializeSeed<'de> for Reader<'_> {
    type Value = Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Value, D::Error> {
        *self.values += 1;
        if *self.values > limits::DATA_VALUES {
            return Err(D::Error::custom(format_args!(
                "the number of values exceeds the limit of {}",
                limits::DATA_VALUES
            )));
        }
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Reader<'_> {
    type Value = Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Value, E> {
        Ok(Value::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_i64<E>(self, value: i64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_u64<E>(self, value: u64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_f64<E>(self, value: f64) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_str<E>(self, value: &str) -> Result<Value, E> {
        Ok(value.into())
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut access: A) -> Result<Value, A::Error> {
        self.check_depth()?;
        let mut items = Vec::new();
        while let Some(item) = access.next_element_seed(self.inner())? {
            items.push(item);
        }
        Ok(Value::Array(items))
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut access: A) -> Result<Value, A::Error> {
        self.check_depth()?;
        let mut members = Map::new();
        while let Some(name) = access.next_key()? {
            // Parsers disagree on which of the values counts.
            if members
                .insert(name, access.next_value_seed(self.inner())?)
                .is_some()
            {
                return Err(A::Error::custom("a member's name is repeated"));
            }
        }
        Ok(Value::Object(members))
    }
}
