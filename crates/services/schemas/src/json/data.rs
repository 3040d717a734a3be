//! The JSON of records.

use std::{borrow::Cow, fmt};

use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde_json::{Number, Value};

use crate::{DataError, limits};

/// A value that borrows its strings from the record. Small objects take a fraction of the memory that [`Value`] needs.
pub(super) enum Data<'a> {
    Null,
    Bool(bool),
    Number(Number),
    String(Cow<'a, str>),
    Array(Box<[Self]>),
    Object(Box<Members<'a>>),
}

/// The members of an object, sorted by name.
pub(super) type Members<'a> = [(Cow<'a, str>, Data<'a>)];

pub(super) fn has_member(members: &Members<'_>, name: &str) -> bool {
    members.binary_search_by(|it| (*it.0).cmp(name)).is_ok()
}

impl Data<'_> {
    pub(super) const fn is_container(&self) -> bool {
        matches!(self, Self::Array(_) | Self::Object(_))
    }

    pub(super) fn to_value(&self) -> Value {
        match self {
            Self::Null => Value::Null,
            Self::Bool(value) => Value::Bool(*value),
            Self::Number(number) => Value::Number(number.clone()),
            Self::String(text) => Value::from(&**text),
            Self::Array(items) => items.iter().map(Self::to_value).collect(),
            Self::Object(members) => members
                .iter()
                .map(|(name, value)| (&**name, value.to_value()))
                .collect(),
        }
    }
}

impl<'a> From<&'a Value> for Data<'a> {
    fn from(value: &'a Value) -> Self {
        match value {
            Value::Null => Self::Null,
            Value::Bool(value) => Self::Bool(*value),
            Value::Number(number) => Self::Number(number.clone()),
            Value::String(text) => Self::String(text.into()),
            Value::Array(items) => Self::Array(items.iter().map(Self::from).collect()),
            Value::Object(members) => {
                let mut members: Box<Members<'a>> = members
                    .iter()
                    .map(|(name, value)| (name.into(), value.into()))
                    .collect();
                sort(&mut members);
                Self::Object(members)
            }
        }
    }
}

fn sort(members: &mut Members<'_>) {
    members.sort_unstable_by(|a, b| a.0.cmp(&b.0));
}

/// Reads exactly one value within the limits for data.
pub(super) fn parse(data: &[u8]) -> Result<Data<'_>, DataError> {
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
pub(super) fn identity(value: &Data<'_>) -> String {
    let mut out = String::new();
    write_identity(value, &mut out);
    out
}

fn write_identity(value: &Data<'_>, out: &mut String) {
    match value {
        Data::Null => out.push('n'),
        Data::Bool(value) => out.push(if *value { 't' } else { 'f' }),
        Data::Number(number) => write_number(number, out),
        Data::String(text) => write_text(text, out),
        Data::Array(items) => {
            out.push('[');
            items.iter().for_each(|item| write_identity(item, out));
            out.push(']');
        }
        Data::Object(members) => {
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
    type Value = Data<'de>;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<Data<'de>, D::Error> {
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
    type Value = Data<'de>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("a JSON value")
    }

    fn visit_unit<E>(self) -> Result<Data<'de>, E> {
        Ok(Data::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Data<'de>, E> {
        Ok(Data::Bool(value))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Data<'de>, E> {
        Ok(Data::Number(value.into()))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Data<'de>, E> {
        Ok(Data::Number(value.into()))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Data<'de>, E> {
        Ok(Number::from_f64(value).map_or(Data::Null, Data::Number))
    }

    fn visit_str<E>(self, value: &str) -> Result<Data<'de>, E> {
        Ok(Data::String(value.to_owned().into()))
    }

    fn visit_borrowed_str<E>(self, value: &'de str) -> Result<Data<'de>, E> {
        Ok(Data::String(value.into()))
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut access: A) -> Result<Data<'de>, A::Error> {
        self.check_depth()?;
        let mut items = Vec::new();
        while let Some(item) = access.next_element_seed(self.inner())? {
            items.push(item);
        }
        Ok(Data::Array(fitted(items)))
    }

    fn visit_map<A: MapAccess<'de>>(mut self, mut access: A) -> Result<Data<'de>, A::Error> {
        self.check_depth()?;
        let mut members = Vec::new();
        while let Some(Name(name)) = access.next_key()? {
            members.push((name, access.next_value_seed(self.inner())?));
        }
        sort(&mut members);
        // Parsers disagree on which of the values counts.
        if members.windows(2).any(|pair| pair[0].0 == pair[1].0) {
            return Err(A::Error::custom("a member's name is repeated"));
        }
        Ok(Data::Object(fitted(members)))
    }
}

#[derive(serde::Deserialize)]
struct Name<'a>(#[serde(borrow)] Cow<'a, str>);

/// `items` without spare capacity. A short list is moved, since shrinking it in place leaves a gap that is seldom used again.
fn fitted<T>(mut items: Vec<T>) -> Box<[T]> {
    match items.len() {
        ..16 => items.drain(..).collect(),
        _ => items.into(),
    }
}
