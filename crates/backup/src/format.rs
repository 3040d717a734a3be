//! The bytes of the backup's objects, before encryption.
//!
//! ```text
//! 0 "OTBK" | 4 CRC-32C of all that follows | 8 version i16 = 1 | 10 kind u8 | 11 contents
//! ```
//! A chunk contains record batches. A state contains the fields of [`State`] in the order of the lists below, as types of
//! Kafka's protocol in the compact form. A change of these lists needs a new version.

use std::collections::BTreeMap;

use ottla_client::admin::acls::{Acl, AclOperation, PatternType, Permission, ResourceType};
use ottla_records::crc32c;
use ottla_types::Uuid;
use ottla_wire::{DecodeError, EncodeError, Reader, Writer};

use crate::state::{
    Bounds, Chunk, ChunkSet, Group, GroupOffset, Part, Partition, Quota, Settings, State, Topic,
};

const MAGIC: &[u8; 4] = b"OTBK";
const VERSION: i16 = 1;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Kind {
    State = 1,
    Chunk = 2,
}

/// Adds the header to `contents`.
pub(crate) fn wrap(kind: Kind, contents: &[u8]) -> Vec<u8> {
    let version = VERSION.to_be_bytes();
    let mut bytes = [&MAGIC[..], &[0; 4], &version, &[kind as u8], contents].concat();
    let checksum = crc32c(&bytes[8..]);
    bytes[4..8].copy_from_slice(&checksum.to_be_bytes());
    bytes
}

/// The contents of an object, or the reason why it cannot be used.
pub(crate) fn open(kind: Kind, bytes: &[u8]) -> Result<&[u8], String> {
    let Some(rest) = bytes.strip_prefix(MAGIC) else {
        return Err("it is damaged, or encrypted with a key that is not configured".to_owned());
    };
    let covered = rest.split_first_chunk();
    let covered = covered.filter(|(sum, covered)| u32::from_be_bytes(**sum) == crc32c(covered));
    let Some((_, [high, low, stored_kind, contents @ ..])) = covered else {
        return Err("its checksum is wrong".to_owned());
    };
    match i16::from_be_bytes([*high, *low]) {
        VERSION if *stored_kind == kind as u8 => Ok(contents),
        VERSION => Err("it is an object of another kind".to_owned()),
        other => Err(format!(
            "it has version {other}, which needs a later release of Ottla"
        )),
    }
}

pub(crate) fn encode_state(state: &State) -> Result<Vec<u8>, EncodeError> {
    let mut writer = Writer::new();
    state.write(&mut writer)?;
    Ok(writer.into_vec())
}

/// Memory is linear in the input, since every item takes at least one byte.
pub(crate) fn decode_state(contents: &[u8]) -> Result<State, DecodeError> {
    let mut reader = Reader::new(contents);
    let state = State::read(&mut reader)?;
    reader.finish()?;
    Ok(state)
}

trait Stored: Sized {
    fn write(&self, writer: &mut Writer) -> Result<(), EncodeError>;
    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError>;
}

macro_rules! primitives {
    ($($type:ty: $method:ident),*) => {$(
        impl Stored for $type {
            fn write(&self, writer: &mut Writer) -> Result<(), EncodeError> {
                writer.$method(*self);
                Ok(())
            }

            fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
                reader.$method()
            }
        }
    )*};
}

macro_rules! structs {
    ($($type:ident $(<$generic:ident>)? { $($field:ident),* })*) => {$(
        impl $(<$generic: Stored>)? Stored for $type $(<$generic>)? {
            fn write(&self, writer: &mut Writer) -> Result<(), EncodeError> {
                $(self.$field.write(writer)?;)*
                Ok(())
            }

            fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
                Ok(Self { $($field: Stored::read(reader)?),* })
            }
        }
    )*};
}

primitives!(bool: bool, i16: i16, i32: varint, i64: varlong, u32: u32, f64: f64, Uuid: uuid);

structs! {
    State { time, topics, acls, quotas, groups_listed_at, groups }
    Part<T> { read_at, value }
    Topic { name, id, replication_factor, is_copied, settings, partitions }
    Settings { own, inherited }
    Partition { seen_at, bounds, set, next_set }
    Bounds { start, end, leader_epoch }
    ChunkSet { started_at, read_at, compacted_at, next_offset, last_epoch, checked_epoch, may_lack_tombstones, full_size, chunks }
    Chunk { name, start, end, size, checksum }
    Quota { entity, values }
    Group { id, is_share, offsets }
    GroupOffset { topic, partition, offset, metadata }
}

impl Stored for u64 {
    fn write(&self, writer: &mut Writer) -> Result<(), EncodeError> {
        self.cast_signed().write(writer)
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        i64::read(reader).map(i64::cast_unsigned)
    }
}

impl Stored for String {
    fn write(&self, writer: &mut Writer) -> Result<(), EncodeError> {
        writer.compact_string(self)
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        Ok(reader.compact_string()?.into_owned())
    }
}

impl<T: Stored> Stored for Option<T> {
    fn write(&self, writer: &mut Writer) -> Result<(), EncodeError> {
        writer.bool(self.is_some());
        self.iter().try_for_each(|it| it.write(writer))
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        reader.bool()?.then(|| T::read(reader)).transpose()
    }
}

impl<T: Stored> Stored for Vec<T> {
    fn write(&self, writer: &mut Writer) -> Result<(), EncodeError> {
        writer.compact_array_len(self.len())?;
        self.iter().try_for_each(|it| it.write(writer))
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let count = reader.compact_array_len()?;
        (0..count).map(|_| T::read(reader)).collect()
    }
}

impl<T: Stored> Stored for BTreeMap<String, T> {
    fn write(&self, writer: &mut Writer) -> Result<(), EncodeError> {
        writer.compact_array_len(self.len())?;
        self.iter()
            .try_for_each(|(key, value)| key.write(writer).and_then(|()| value.write(writer)))
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let count = reader.compact_array_len()?;
        (0..count)
            .map(|_| Ok((String::read(reader)?, T::read(reader)?)))
            .collect()
    }
}

impl Stored for Acl {
    fn write(&self, writer: &mut Writer) -> Result<(), EncodeError> {
        for text in [&self.resource_name, &self.principal, &self.host] {
            text.write(writer)?;
        }
        writer.i8(self.resource_type.0);
        writer.i8(self.pattern_type.0);
        writer.i8(self.operation.0);
        writer.i8(self.permission.0);
        Ok(())
    }

    fn read(reader: &mut Reader<'_>) -> Result<Self, DecodeError> {
        let name = String::read(reader)?;
        let (principal, host) = (String::read(reader)?, String::read(reader)?);
        Ok(Self::new(
            (ResourceType(reader.i8()?), &name, PatternType(reader.i8()?)),
            (&principal, &host),
            AclOperation(reader.i8()?),
            Permission(reader.i8()?),
        ))
    }
}

#[cfg(test)]
#[path = "../fuzz/replay.rs"]
mod replay;

#[cfg(test)]
mod tests {
    use super::*;
    use crate::testing::full_state;

    #[test]
    fn a_state_of_version_1_is_read_and_written_unchanged() {
        let stored = include_bytes!("../fuzz/backup-state");
        assert_eq!(decode_state(stored).unwrap(), full_state());
        assert_eq!(encode_state(&full_state()).unwrap(), stored);
    }

    #[test]
    fn every_changed_bit_and_every_cut_is_noticed() {
        let object = wrap(Kind::Chunk, b"batches");
        assert_eq!(open(Kind::Chunk, &object).unwrap(), b"batches");
        assert!(open(Kind::State, &object).is_err());
        for bit in 0..object.len() * 8 {
            let mut changed = object.clone();
            changed[bit / 8] ^= 1 << (bit % 8);
            assert!(open(Kind::Chunk, &changed).is_err(), "{bit}");
            assert!(open(Kind::Chunk, &object[..bit / 8]).is_err(), "{bit}");
        }
    }

    #[test]
    fn a_later_version_is_refused() {
        let mut object = wrap(Kind::State, b"");
        object[9] = 2;
        let checksum = crc32c(&object[8..]);
        object[4..8].copy_from_slice(&checksum.to_be_bytes());
        assert!(open(Kind::State, &object).is_err_and(|it| it.contains("version 2")));
    }

    #[test]
    fn corpus() {
        replay::replay("backup", crate::fuzz);
    }
}
