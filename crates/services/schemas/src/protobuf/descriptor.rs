//! The binary form of a file, a `FileDescriptorProto`. The field numbers are those of `google/protobuf/descriptor.proto`.
//!
//! The form is read and written directly, since generated types drop Confluent's options, which are extensions.

mod options;
mod read;
mod write;

pub(super) use read::read;
pub(super) use write::write;

use super::binary::{Raw, Reader};
use crate::SchemaError;

const TYPE_GROUP: i32 = 10;
const TYPE_MESSAGE: i32 = 11;
const TYPE_ENUM: i32 = 14;

type Result<T> = std::result::Result<T, SchemaError>;

fn invalid(reason: &str) -> SchemaError {
    SchemaError::new(format!("The serialized descriptor is invalid: {reason}"))
}

/// The fields of one encoded message.
struct Fields<'a>(Vec<(u32, Raw<'a>)>);

impl<'a> Fields<'a> {
    fn new(bytes: &'a [u8]) -> Result<Self> {
        let (mut reader, mut fields) = (Reader(bytes), Vec::new());
        // Only custom options can be groups, and they are not read.
        let mut open_groups = 0_usize;
        while let Some(field) = reader.field().map_err(invalid)? {
            match field.1 {
                Raw::GroupStart => open_groups += 1,
                Raw::GroupEnd => open_groups = open_groups.saturating_sub(1),
                _ if open_groups == 0 => fields.push(field),
                _ => {}
            }
        }
        Ok(Self(fields))
    }

    fn all(&self, number: u32) -> impl Iterator<Item = Raw<'a>> {
        let fields = self.0.iter().filter(move |field| field.0 == number);
        fields.map(|field| field.1)
    }

    fn slices(&self, number: u32) -> impl Iterator<Item = Result<&'a [u8]>> {
        self.all(number).map(|raw| match raw {
            Raw::Bytes(bytes) => Ok(bytes),
            _ => Err(invalid("a field has the wrong wire type")),
        })
    }

    fn messages(&self, number: u32) -> impl Iterator<Item = Result<Self>> {
        self.slices(number).map(|bytes| Self::new(bytes?))
    }

    /// The occurrences of a message field, merged.
    fn message(&self, number: u32) -> Result<Self> {
        let mut merged = Vec::new();
        for part in self.messages(number) {
            merged.extend(part?.0);
        }
        Ok(Self(merged))
    }

    fn texts(&self, number: u32) -> impl Iterator<Item = Result<&'a str>> {
        self.slices(number)
            .map(|bytes| str::from_utf8(bytes?).map_err(|_| invalid("a string is not UTF-8")))
    }

    fn text(&self, number: u32) -> Result<Option<&'a str>> {
        self.texts(number).last().transpose()
    }

    /// The values of an integer field, packed or not.
    fn integers(&self, number: u32) -> Result<Vec<i32>> {
        let mut values = Vec::new();
        for raw in self.all(number) {
            match raw {
                Raw::Varint(value) => values.push(value),
                Raw::Bytes(bytes) => {
                    let mut reader = Reader(bytes);
                    while !reader.0.is_empty() {
                        values.push(reader.varint().map_err(invalid)?);
                    }
                }
                _ => return Err(invalid("a field has the wrong wire type")),
            }
        }
        let narrow = |value: u64| i32::try_from(value.cast_signed());
        let values: std::result::Result<_, _> = values.into_iter().map(narrow).collect();
        values.map_err(|_| invalid("a number has more than 32 bits"))
    }

    fn integer(&self, number: u32) -> Result<Option<i32>> {
        Ok(self.integers(number)?.pop())
    }
}

/// A message that is being encoded.
#[derive(Default)]
struct Encoder(Vec<u8>);

impl Encoder {
    fn varint(&mut self, mut value: u64) {
        while value >= 0x80 {
            self.0.push(value.to_le_bytes()[0] | 0x80);
            value >>= 7;
        }
        self.0.push(value.to_le_bytes()[0]);
    }

    fn integer(&mut self, number: u32, value: i32) {
        self.varint(u64::from(number) << 3);
        self.varint(i64::from(value).cast_unsigned());
    }

    fn bytes(&mut self, number: u32, bytes: impl AsRef<[u8]>) {
        self.varint(u64::from(number) << 3 | 2);
        self.varint(bytes.as_ref().len() as u64);
        self.0.extend_from_slice(bytes.as_ref());
    }

    /// A message whose first field is its name.
    fn named(name: &str) -> Self {
        let mut encoder = Self::default();
        encoder.bytes(1, name);
        encoder
    }
}

impl AsRef<[u8]> for Encoder {
    fn as_ref(&self) -> &[u8] {
        &self.0
    }
}
