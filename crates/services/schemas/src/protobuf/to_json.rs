//! Converts a record to Protobuf's JSON mapping.
//!
//! The serializer of `prost-reflect` fails for the whole record if one value has no JSON form. Here a well-known type then
//! appears as an ordinary message, and the contents of an `Any` in base64.

use std::sync::LazyLock;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use prost_reflect::{
    DynamicMessage, FieldDescriptor, Kind, MapKey, ReflectMessage as _, Value as Field,
    bytes::Bytes,
};
use serde_json::{Map, Value};

use super::{
    builtin,
    check::{Purpose, check, packed_type},
    mapping::{Mapping, NULL_VALUE},
    model::{Id, Model},
};
use crate::{
    DataError, Notation, Numbers,
    limits::{DATA_VALUES, PROTOBUF_JSON_BYTES},
};

type Result<T = Value> = std::result::Result<T, DataError>;
type Types<'a> = (&'a Model, &'a Mapping);

/// The types that an `Any` may hold although the schema does not import them.
static BUILT_IN: LazyLock<Result<(Model, Mapping)>> = LazyLock::new(|| {
    let model = builtin::files().and_then(|files| Model::link(&Vec::from_iter(files.values())));
    let model = model.map_err(failed)?;
    Mapping::new(&model).map(|mapping| (model, mapping))
});

pub(super) fn convert(types: Types<'_>, id: Id, data: &[u8], notation: &Notation) -> Result {
    let mut converter = Converter {
        types,
        notation,
        values: 0,
        bytes: 0,
    };
    let message = converter.decode(types, id, Bytes::copy_from_slice(data), 1)?;
    converter.message(&message, 1)
}

fn failed(reason: impl std::fmt::Display) -> DataError {
    DataError::new(format!("The data cannot be converted to JSON: {reason}"))
}

struct Converter<'a> {
    types: Types<'a>,
    notation: &'a Notation,
    /// The values of all messages decoded so far.
    values: usize,
    /// The size of all names and strings so far.
    bytes: usize,
}

impl Converter<'_> {
    fn decode(
        &mut self,
        (model, mapping): Types<'_>,
        id: Id,
        data: Bytes,
        depth: usize,
    ) -> Result<DynamicMessage> {
        self.values += check(model, id, &data, Purpose::Conversion { depth })?;
        self.count(0)?;
        DynamicMessage::decode(mapping.descriptor(&model.nodes[id])?, data).map_err(failed)
    }

    fn count(&mut self, bytes: usize) -> Result<()> {
        self.bytes += bytes;
        if self.bytes > PROTOBUF_JSON_BYTES || self.values > DATA_VALUES {
            return Err(failed(format!(
                "it exceeds the limit of {DATA_VALUES} values or {PROTOBUF_JSON_BYTES} bytes"
            )));
        }
        Ok(())
    }

    fn text(&mut self, text: &str) -> Result<String> {
        // An escape has up to six bytes.
        let escapes = text
            .bytes()
            .filter(|it| matches!(it, ..b' ' | b'"' | b'\\'));
        self.count(text.len() + 5 * escapes.count())?;
        Ok(text.to_owned())
    }

    fn message(&mut self, message: &DynamicMessage, depth: usize) -> Result {
        match self.well_known(message, depth)? {
            Some(value) => Ok(value),
            None => self.members(message, depth).map(Value::Object),
        }
    }

    fn members(&mut self, message: &DynamicMessage, depth: usize) -> Result<Map<String, Value>> {
        if self.notation.refuses_unknown_fields
            && let Some(field) = message.unknown_fields().next()
        {
            let (name, number) = (message.descriptor(), field.number());
            return Err(failed(format!(
                "{} has no field {number}",
                name.full_name()
            )));
        }
        let mut members = Map::new();
        for field in message.descriptor().fields() {
            let is_extension = field.name().starts_with('[');
            if !message.has_field(&field) && (field.supports_presence() || is_extension) {
                continue;
            }
            let is_declared =
                self.notation.uses(field.name()) && !self.notation.uses(field.json_name());
            let name = self.text(if is_declared {
                field.name()
            } else {
                field.json_name()
            })?;
            members.insert(name, self.field(message, &field, depth)?);
        }
        Ok(members)
    }

    /// The special form of a well-known type, if the value has one.
    fn well_known(&mut self, message: &DynamicMessage, depth: usize) -> Result<Option<Value>> {
        let descriptor = message.descriptor();
        let Some(name) = descriptor.full_name().strip_prefix("google.protobuf.") else {
            return Ok(None);
        };
        let content = match name {
            "Any" => return self.any(message, depth).map(|it| Some(it.into())),
            "Empty" => return self.members(message, depth).map(|it| Some(it.into())),
            "Timestamp" | "Duration" if !has_valid_nanos(message, name == "Duration") => None,
            "Timestamp" | "Duration" | "FieldMask" => {
                let value = serde_json::to_value(message).ok();
                self.count(value.as_ref().and_then(Value::as_str).map_or(0, str::len))?;
                return Ok(value);
            }
            "Value" => match message.fields().next() {
                None => return Ok(Some(Value::Null)),
                // "NaN" would stand for a string.
                Some((_, Field::F64(number))) if !number.is_finite() => None,
                Some((field, _)) => Some(field),
            },
            "Struct" | "ListValue" | "DoubleValue" | "FloatValue" | "Int64Value"
            | "UInt64Value" | "Int32Value" | "UInt32Value" | "BoolValue" | "StringValue"
            | "BytesValue" => descriptor.get_field(1),
            _ => None,
        };
        content
            .map(|field| self.field(message, &field, depth))
            .transpose()
    }

    fn any(&mut self, any: &DynamicMessage, depth: usize) -> Result<Map<String, Value>> {
        let [url, data] = [1, 2].map(|number| any.get_field_by_number(number));
        let url = url.as_deref().and_then(Field::as_str).unwrap_or_default();
        let data = data
            .as_deref()
            .and_then(Field::as_bytes)
            .cloned()
            .unwrap_or_default();
        let mut members = Map::new();
        if url.is_empty() && data.is_empty() {
            return Ok(members);
        }
        members.insert("@type".into(), self.text(url)?.into());
        let mut types = self.types;
        if packed_type(types.0, url).is_none() {
            let (model, mapping) = BUILT_IN.as_ref().map_err(Clone::clone)?;
            types = (model, mapping);
        }
        match packed_type(types.0, url).map(|id| self.decode(types, id, data.clone(), depth + 1)) {
            Some(Ok(message)) => match self.well_known(&message, depth + 1)? {
                Some(value) => members.extend([("value".into(), value)]),
                None => members.extend(self.members(&message, depth + 1)?),
            },
            _ => members.extend([("@bytes".into(), self.text(&STANDARD.encode(data))?.into())]),
        }
        Ok(members)
    }

    fn field(&mut self, message: &DynamicMessage, field: &FieldDescriptor, depth: usize) -> Result {
        let kind = match field.kind() {
            Kind::Message(entry) if field.is_map() => entry.map_entry_value_field().kind(),
            kind => kind,
        };
        self.value(&message.get_field(field), &kind, depth)
    }

    fn value(&mut self, value: &Field, kind: &Kind, depth: usize) -> Result {
        let is_plain = self.notation.numbers == Numbers::Plain;
        Ok(match value {
            Field::Bool(value) => (*value).into(),
            Field::I32(number) => (*number).into(),
            Field::U32(number) => (*number).into(),
            Field::I64(number) if is_plain => (*number).into(),
            Field::U64(number) if is_plain => (*number).into(),
            Field::I64(number) => number.to_string().into(),
            Field::U64(number) => number.to_string().into(),
            // The way through text keeps the short digits of a float.
            Field::F32(number) => real(format!("{number:e}").parse().map_err(failed)?),
            Field::F64(number) => real(*number),
            Field::String(text) => self.text(text)?.into(),
            Field::Bytes(bytes) => self.text(&STANDARD.encode(bytes))?.into(),
            Field::EnumNumber(_)
                if kind
                    .as_enum()
                    .is_some_and(|it| it.full_name() == NULL_VALUE) =>
            {
                Value::Null
            }
            Field::EnumNumber(number) => {
                match kind.as_enum().and_then(|it| it.get_value(*number)) {
                    Some(constant) => self.text(constant.name())?.into(),
                    None => (*number).into(),
                }
            }
            Field::Message(message) => self.message(message, depth + 1)?,
            Field::List(items) => items
                .iter()
                .map(|it| self.value(it, kind, depth + 1))
                .collect::<Result>()?,
            Field::Map(entries) => {
                let entries = entries.iter().map(|(key, value)| {
                    // An entry without its value gets a default message, whose fields the check has not counted.
                    let absent = value.as_message().filter(|it| it.fields().next().is_none());
                    self.values += absent.map_or(0, |it| it.descriptor().fields().len());
                    Ok((
                        self.text(&key_text(key))?,
                        self.value(value, kind, depth + 1)?,
                    ))
                });
                let mut members = entries.collect::<Result<Map<_, _>>>()?;
                members.sort_keys();
                members.into()
            }
        })
    }
}

/// Whether the nanoseconds are a fraction of a second with the right sign. The library would carry others over to the seconds.
fn has_valid_nanos(time: &DynamicMessage, is_signed: bool) -> bool {
    let seconds = time.get_field_by_number(1).and_then(|it| it.as_i64());
    match time.get_field_by_number(2).and_then(|it| it.as_i32()) {
        Some(0) => true,
        Some(1..=999_999_999) => !is_signed || seconds >= Some(0),
        Some(-999_999_999..0) => is_signed && seconds <= Some(0),
        _ => false,
    }
}

fn key_text(key: &MapKey) -> String {
    match key {
        MapKey::Bool(key) => key.to_string(),
        MapKey::I32(key) => key.to_string(),
        MapKey::I64(key) => key.to_string(),
        MapKey::U32(key) => key.to_string(),
        MapKey::U64(key) => key.to_string(),
        MapKey::String(key) => key.clone(),
    }
}

fn real(number: f64) -> Value {
    match number {
        f64::INFINITY => "Infinity".into(),
        f64::NEG_INFINITY => "-Infinity".into(),
        _ if number.is_nan() => "NaN".into(),
        _ => number.into(),
    }
}
