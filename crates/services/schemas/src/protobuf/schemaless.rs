//! Decoding of a message whose schema is unknown.

use std::collections::BTreeMap;

use data_encoding::HEXLOWER;
use serde_json::Value;

use super::binary::{Raw, Reader};
use crate::{
    DataError,
    limits::{DATA_DEPTH, DATA_VALUES},
};

/// Decodes a Protobuf message without its schema, as an object whose keys are the field numbers.
///
/// A field that occurs several times becomes an array. The encoding does not tell the types, so they are guessed:
///
/// - A varint is a signed number, and a fixed-size value is an unsigned one.
/// - A value with a length is a string if it is printable UTF-8, else an object if it is a message, else a string of `0x`
///   and hexadecimal digits.
///
/// ```
/// let fields = ottla_schemas::decode_protobuf_fields(b"\x08\x96\x01\x12\x02ok")?;
/// assert_eq!(fields.to_string(), r#"{"1":150,"2":"ok"}"#);
/// # Ok::<(), ottla_schemas::DataError>(())
/// ```
pub fn decode_protobuf_fields(data: &[u8]) -> Result<Value, DataError> {
    let mut values = 0;
    message(&mut Reader(data), None, 1, &mut values).map_err(|reason| {
        DataError::new(if values > DATA_VALUES {
            format!("The data has more than {DATA_VALUES} values")
        } else {
            format!("The data is not a Protobuf message: {reason}")
        })
    })
}

/// `values` also counts the values of wrong guesses, which bounds the time.
fn message(
    reader: &mut Reader<'_>,
    group: Option<u32>,
    depth: usize,
    values: &mut usize,
) -> Result<Value, &'static str> {
    if depth > DATA_DEPTH {
        return Err("it is nested too deeply");
    }
    let mut fields = BTreeMap::<u32, Vec<Value>>::new();
    while let Some((number, raw)) = reader.field_in(group)? {
        *values += 1;
        let value = match raw {
            Raw::Varint(value) => value.cast_signed().into(),
            Raw::Fixed64(value) => value.into(),
            Raw::Fixed32(value) => value.into(),
            Raw::Bytes(bytes) => guess(bytes, depth, values),
            Raw::GroupStart | Raw::GroupEnd => message(reader, Some(number), depth + 1, values)?,
        };
        if *values > DATA_VALUES {
            return Err("it has too many values");
        }
        fields.entry(number).or_default().push(value);
    }
    let members = fields.into_iter().map(|(number, values)| {
        let value = <[Value; 1]>::try_from(values).map_or_else(Value::Array, |[value]| value);
        (number.to_string(), value)
    });
    Ok(Value::Object(members.collect()))
}

fn guess(bytes: &[u8], depth: usize, values: &mut usize) -> Value {
    let text = str::from_utf8(bytes).ok().filter(|text| {
        text.chars()
            .all(|c| !c.is_control() || "\t\n\r".contains(c))
    });
    // A line feed is also the tag of a first field with a length, so a message is more likely then.
    if let Some(text) = text.filter(|text| !text.starts_with('\n')) {
        return text.into();
    }
    match (message(&mut Reader(bytes), None, depth + 1, values), text) {
        (Ok(nested), _) => nested,
        (Err(_), Some(text)) => text.into(),
        (Err(_), None) => format!("0x{}", HEXLOWER.encode(bytes)).into(),
    }
}
