//! The two places of a record's schema id: a prefix of the data, or a header.
//!
//! The prefix is the byte 0 and the id as a big-endian `i32`, or the byte 1 and the GUID. A header has the same content, and
//! the data is bare. For Protobuf, the path of the message follows the id in either place.

use std::fmt;

use crate::{DataError, Format, limits};

/// The header with the schema id of a record's key.
pub const KEY_HEADER: &str = "__key_schema_id";
/// The header with the schema id of a record's value.
pub const VALUE_HEADER: &str = "__value_schema_id";

/// The hash of a schema's content, which is the same in every registry. It is shown as a UUID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Guid([u8; 16]);

impl Guid {
    /// The GUID with these bytes.
    #[must_use]
    pub const fn new(bytes: [u8; 16]) -> Self {
        Self(bytes)
    }

    /// Parses the form `e4d94c3f-c345-bad6-d759-ac6f42ea94f7`.
    #[must_use]
    pub fn parse(text: &str) -> Option<Self> {
        let is_uuid = text.split('-').map(str::len).eq([8, 4, 4, 4, 12])
            && text
                .bytes()
                .all(|byte| byte == b'-' || byte.is_ascii_hexdigit());
        let number = is_uuid.then(|| u128::from_str_radix(&text.replace('-', ""), 16).ok())??;
        Some(Self(number.to_be_bytes()))
    }
}

impl fmt::Display for Guid {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for (index, byte) in self.0.iter().enumerate() {
            let dash = if matches!(index, 4 | 6 | 8 | 10) {
                "-"
            } else {
                ""
            };
            write!(f, "{dash}{byte:02x}")?;
        }
        Ok(())
    }
}

/// The way in which a record names its schema.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SchemaId {
    /// The number that one registry has assigned.
    Number(i32),
    /// The hash of the schema.
    Guid(Guid),
}

impl fmt::Display for SchemaId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => number.fmt(f),
            Self::Guid(guid) => guid.fmt(f),
        }
    }
}

/// A key or value whose schema id has been read.
#[derive(Clone, Copy, Debug)]
pub struct Framed<'a> {
    id: SchemaId,
    /// The bytes after the id.
    rest: &'a [u8],
    /// The whole key or value, if the id is in a header.
    bare: Option<&'a [u8]>,
}

impl<'a> Framed<'a> {
    /// Reads the id of `data` from `header`, the value of its last id header, or else from its prefix.
    #[inline]
    #[must_use]
    pub fn read(header: Option<&'a [u8]>, data: &'a [u8]) -> Option<Self> {
        let (id, rest) = match header.unwrap_or(data).split_first()? {
            (0, rest) => {
                let (id, rest) = rest.split_first_chunk()?;
                (SchemaId::Number(i32::from_be_bytes(*id)), rest)
            }
            (1, rest) => {
                let (guid, rest) = rest.split_first_chunk()?;
                (SchemaId::Guid(Guid(*guid)), rest)
            }
            _ => return None,
        };
        let bare = header.map(|_| data);
        Some(Self { id, rest, bare })
    }

    /// The id of the schema.
    #[inline]
    #[must_use]
    pub const fn id(&self) -> SchemaId {
        self.id
    }

    /// The path of the Protobuf message, which is empty for other formats, and the data without any prefix.
    pub fn content(&self, format: Format) -> Result<(Vec<i32>, &'a [u8]), DataError> {
        let mut rest = self.rest;
        let message = match format {
            Format::Protobuf => read_path(&mut rest).ok_or_else(|| {
                DataError::new("The message indexes after the schema id are malformed")
            })?,
            _ => Vec::new(),
        };
        Ok((message, self.bare.unwrap_or(rest)))
    }
}

/// The prefix of a key or value, or the value of its id header. `message` is written only for Protobuf.
#[must_use]
pub fn prefix(id: SchemaId, format: Format, message: &[i32]) -> Vec<u8> {
    let mut bytes = match id {
        SchemaId::Number(number) => [&[0][..], &number.to_be_bytes()].concat(),
        SchemaId::Guid(guid) => [&[1][..], &guid.0].concat(),
    };
    if format == Format::Protobuf {
        let path = if message == [0] { &[] } else { message };
        let count = i32::try_from(path.len()).unwrap_or(i32::MAX);
        for number in [count].iter().chain(path) {
            let mut zigzag = ((number << 1) ^ (number >> 31)).cast_unsigned();
            while zigzag >= 0x80 {
                bytes.push(zigzag.to_le_bytes()[0] | 0x80);
                zigzag >>= 7;
            }
            bytes.push(zigzag.to_le_bytes()[0]);
        }
    }
    bytes
}

fn read_path(bytes: &mut &[u8]) -> Option<Vec<i32>> {
    match usize::try_from(read_index(bytes)?).ok()? {
        0 => Some(vec![0]),
        count @ ..=limits::SCHEMA_DEPTH => (0..count).map(|_| read_index(bytes)).collect(),
        _ => None,
    }
}

/// A zigzag varint that is not negative.
fn read_index(bytes: &mut &[u8]) -> Option<i32> {
    let mut zigzag = 0_u64;
    for shift in (0..35).step_by(7) {
        let byte = *bytes.split_off_first()?;
        zigzag |= u64::from(byte & 0x7f) << shift;
        if byte < 0x80 {
            return zigzag
                .is_multiple_of(2)
                .then(|| i32::try_from(zigzag / 2).ok())?;
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn the_first_message_is_one_byte() {
        assert_eq!(
            prefix(SchemaId::Number(7), Format::Protobuf, &[0]),
            [0, 0, 0, 0, 7, 0]
        );
        assert_eq!(
            prefix(SchemaId::Number(7), Format::Protobuf, &[1, 0])[5..],
            [4, 2, 0]
        );
    }

    #[test]
    fn other_data_has_no_id() {
        for data in [&b""[..], b"\0\0\0\0", b"\x01short", b"{\"a\": 1}"] {
            assert!(Framed::read(None, data).is_none());
        }
    }

    proptest! {
        #[test]
        fn ids_and_paths_are_read_as_written(
            number: i32,
            guid: [u8; 16],
            path in prop::collection::vec(0..i32::MAX, 1..5),
            data: Vec<u8>,
        ) {
            prop_assert_eq!(Guid::parse(&Guid(guid).to_string()), Some(Guid(guid)));
            for id in [SchemaId::Number(number), SchemaId::Guid(Guid(guid))] {
                let prefix = prefix(id, Format::Protobuf, &path);
                let prefixed = [&prefix[..], &data].concat();
                for framed in [Framed::read(None, &prefixed), Framed::read(Some(&prefix), &data)] {
                    let framed = framed.unwrap();
                    prop_assert_eq!(framed.id(), id);
                    prop_assert_eq!(framed.content(Format::Protobuf).unwrap(), (path.clone(), &data[..]));
                }
            }
        }
    }
}
