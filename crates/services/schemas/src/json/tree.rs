//! The JSON of a schema, read and printed as Confluent's registry does.
//!
//! `serde_json::Value` cannot serve here: it drops digits of numbers, which are part of a schema's identity.

use serde_json::Value;

use super::number::Decimal;
use crate::{SchemaError, limits};

#[derive(Debug)]
pub(super) enum Json {
    Null,
    Bool(bool),
    Number(Decimal),
    String(Box<str>),
    Array(Box<[Self]>),
    /// Sorted by name, without duplicates.
    Object(Box<[Member]>),
}

#[derive(Debug)]
pub(super) struct Member {
    pub(super) name: Box<str>,
    pub(super) value: Json,
    /// The member's place in the text.
    position: usize,
}

/// The order in which members are printed.
#[derive(Clone, Copy)]
pub(super) enum Order {
    Given,
    /// By UTF-16 code units, as Java compares strings.
    Sorted,
}

impl Json {
    pub(super) fn parse(text: &str) -> Result<Self, SchemaError> {
        let mut reader = Reader { text, at: 0 };
        let value = reader.value(0)?;
        match reader.peek() {
            None => Ok(value),
            Some(_) => Err(reader.error("text after the end")),
        }
    }

    pub(super) const fn is_schema(&self) -> bool {
        matches!(self, Self::Object(_) | Self::Bool(_))
    }

    /// The members of an object. Other values have none.
    pub(super) fn members(&self) -> &[Member] {
        match self {
            Self::Object(members) => members,
            _ => &[],
        }
    }

    pub(super) fn get(&self, name: &str) -> Option<&Self> {
        let members = self.members();
        let index = members.binary_search_by(|member| (*member.name).cmp(name));
        Some(&members[index.ok()?].value)
    }

    pub(super) fn as_str(&self) -> Option<&str> {
        match self {
            Self::String(text) => Some(text),
            _ => None,
        }
    }

    /// The value as a record would hold it, with numbers rounded.
    pub(super) fn to_value(&self) -> Value {
        match self {
            Self::Null => Value::Null,
            Self::Bool(value) => Value::Bool(*value),
            Self::Number(number) => number.to_number().map_or(Value::Null, Value::Number),
            Self::String(text) => Value::from(&**text),
            Self::Array(items) => items.iter().map(Self::to_value).collect(),
            Self::Object(members) => members
                .iter()
                .map(|member| (&*member.name, member.value.to_value()))
                .collect(),
        }
    }

    pub(super) fn print(&self, order: Order) -> String {
        let mut out = String::new();
        self.write(order, &mut out);
        out
    }

    fn write(&self, order: Order, out: &mut String) {
        match self {
            Self::Null => out.push_str("null"),
            Self::Bool(value) => out.push_str(if *value { "true" } else { "false" }),
            Self::Number(number) => out.push_str(&number.to_string()),
            Self::String(text) => write_string(text, out),
            Self::Array(items) => {
                out.push('[');
                for (index, item) in items.iter().enumerate() {
                    out.push_str(if index == 0 { "" } else { "," });
                    item.write(order, out);
                }
                out.push(']');
            }
            Self::Object(members) => write_object(members, order, out),
        }
    }
}

fn write_object(members: &[Member], order: Order, out: &mut String) {
    let mut members: Vec<_> = members.iter().collect();
    match order {
        Order::Given => members.sort_by_key(|member| member.position),
        Order::Sorted => members.sort_by(|a, b| a.name.encode_utf16().cmp(b.name.encode_utf16())),
    }
    out.push('{');
    for (index, member) in members.into_iter().enumerate() {
        out.push_str(if index == 0 { "" } else { "," });
        write_string(&member.name, out);
        out.push(':');
        member.value.write(order, out);
    }
    out.push('}');
}

/// Writes a string with Jackson's escapes, whose hexadecimal digits are in upper case.
fn write_string(text: &str, out: &mut String) {
    out.push('"');
    for character in text.chars() {
        match character {
            '"' => out.push_str("\\\""),
            '\\' => out.push_str("\\\\"),
            '\u{8}' => out.push_str("\\b"),
            '\t' => out.push_str("\\t"),
            '\n' => out.push_str("\\n"),
            '\u{c}' => out.push_str("\\f"),
            '\r' => out.push_str("\\r"),
            '\0'..' ' => out.push_str(&format!("\\u{:04X}", u32::from(character))),
            _ => out.push(character),
        }
    }
    out.push('"');
}

struct Reader<'a> {
    text: &'a str,
    /// A byte offset, always at the start of a character.
    at: usize,
}

impl Reader<'_> {
    fn error(&self, problem: &str) -> SchemaError {
        let before = &self.text[..self.at];
        let line = before.split('\n').count();
        let column = before.chars().rev().take_while(|&c| c != '\n').count() + 1;
        SchemaError::new(format!(
            "Invalid JSON at line {line}, column {column}: {problem}"
        ))
    }

    /// The next byte that is not white space.
    fn peek(&mut self) -> Option<u8> {
        let bytes = self.text.as_bytes();
        while let Some(b' ' | b'\t' | b'\n' | b'\r') = bytes.get(self.at) {
            self.at += 1;
        }
        bytes.get(self.at).copied()
    }

    fn take(&mut self, byte: u8) -> bool {
        let found = self.peek() == Some(byte);
        self.at += usize::from(found);
        found
    }

    fn value(&mut self, depth: usize) -> Result<Json, SchemaError> {
        match self.peek() {
            Some(b'{' | b'[') if depth == limits::SCHEMA_DEPTH => Err(self.error(&format!(
                "the nesting exceeds the limit of {}",
                limits::SCHEMA_DEPTH
            ))),
            Some(b'{') => self.object(depth + 1),
            Some(b'[') => {
                let items = self.list(b']', |reader| reader.value(depth + 1))?;
                Ok(Json::Array(items.into()))
            }
            Some(b'"') => self.string().map(Json::String),
            _ => self.word(),
        }
    }

    /// Reads from an opening bracket to `close`.
    fn list<T>(
        &mut self,
        close: u8,
        mut item: impl FnMut(&mut Self) -> Result<T, SchemaError>,
    ) -> Result<Vec<T>, SchemaError> {
        self.at += 1;
        let mut items = Vec::new();
        while !self.take(close) {
            if !items.is_empty() && !self.take(b',') {
                return Err(self.error(&format!("expected ',' or '{}'", char::from(close))));
            }
            items.push(item(self)?);
        }
        Ok(items)
    }

    fn object(&mut self, depth: usize) -> Result<Json, SchemaError> {
        let mut members = self.list(b'}', |reader| {
            let position = reader.at;
            let name = reader.string()?;
            if !reader.take(b':') {
                return Err(reader.error("expected ':'"));
            }
            let value = reader.value(depth)?;
            Ok(Member {
                name,
                value,
                position,
            })
        })?;
        // A repeated name keeps its first place and its last value.
        members.sort_by(|a, b| a.name.cmp(&b.name));
        members.dedup_by(|later, first| {
            let repeated = later.name == first.name;
            if repeated {
                std::mem::swap(&mut later.value, &mut first.value);
            }
            repeated
        });
        Ok(Json::Object(members.into()))
    }

    fn string(&mut self) -> Result<Box<str>, SchemaError> {
        if self.peek() != Some(b'"') {
            return Err(self.error("expected a string"));
        }
        let mut strings = serde_json::Deserializer::from_str(&self.text[self.at..]).into_iter();
        let Some(Ok(string)) = strings.next() else {
            return Err(self.error("a string has no end, a control character or a bad escape"));
        };
        self.at += strings.byte_offset();
        Ok(string)
    }

    fn word(&mut self) -> Result<Json, SchemaError> {
        let rest = &self.text[self.at..];
        let end = rest.find(|c: char| !c.is_ascii_alphanumeric() && !matches!(c, '+' | '-' | '.'));
        let word = &rest[..end.unwrap_or(rest.len())];
        let value = match word {
            "null" => Json::Null,
            "true" => Json::Bool(true),
            "false" => Json::Bool(false),
            _ => Json::Number(Decimal::parse(word).ok_or_else(|| self.error("expected a value"))?),
        };
        self.at += word.len();
        Ok(value)
    }
}
