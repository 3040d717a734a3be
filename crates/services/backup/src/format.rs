//! The bytes of the backup's objects, before encryption.
//!
//! ```text
//! 0 "OTBK" | 4 CRC-32C of all that follows | 8 version i16 | 10 kind u8 | 11 contents
//! ```
//! A chunk contains record batches, and [`crate::pack`] describes packs. The other objects contain the fields in the lists
//! below, as types of Kafka's protocol in the compact form. A change of these lists needs a new version.
//! A state is a whole [`State`] in version 1, and a [`Root`] in later versions.

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use ottla_client::admin::acls::{Acl, AclOperation, PatternType, Permission, ResourceType};
use ottla_records::crc32c;
use ottla_tiering::{RemoteSegment, StoreCause, StoreError};
use ottla_types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, Uuid, WallMs};
use ottla_wire::{DecodeError, DecodeErrorKind, EncodeError, Reader, Writer};

use crate::{
    archive::corrupt,
    manifest::{
        Departed, GroupsPart, Page, PartName, Predecessor, Root, Run, TopicEntry, TopicOffsets,
        TopicPart,
    },
    pack::{self, Directory, Entry, PackId, Slot},
    state::{
        Anchor, Bounds, Chunk, ChunkSet, Group, GroupOffset, Mark, MarkKind, NamedSegment,
        PackInfo, Part, Partition, Quota, Settings, State, Topic, Version, Window,
    },
};

const MAGIC: &[u8; 4] = b"OTBK";
pub(crate) const HEADER_BYTES: u64 = 11;

#[derive(Clone, Copy, Debug)]
pub(crate) enum Kind {
    State = 1,
    Chunk = 2,
    Part = 3,
    Pack = 4,
}

/// Adds the header to `contents`.
pub(crate) fn wrap(kind: Kind, version: Version, contents: &[u8]) -> Vec<u8> {
    let version = (version as i16).to_be_bytes();
    let mut bytes = [&MAGIC[..], &[0; 4], &version, &[kind as u8], contents].concat();
    let checksum = crc32c(&bytes[8..]);
    bytes[4..8].copy_from_slice(&checksum.to_be_bytes());
    bytes
}

/// The version and the contents of an object.
pub(crate) fn open(kind: Kind, bytes: &[u8]) -> Result<(Version, &[u8]), StoreError> {
    let Some(rest) = bytes.strip_prefix(MAGIC) else {
        return Err(corrupt(
            "it is damaged, or encrypted with a key that is not configured",
        ));
    };
    let covered = rest.split_first_chunk();
    let covered = covered.filter(|(sum, covered)| u32::from_be_bytes(**sum) == crc32c(covered));
    let Some((_, [high, low, stored_kind, contents @ ..])) = covered else {
        return Err(corrupt("its checksum is wrong"));
    };
    match i16::from_be_bytes([*high, *low]) {
        1..=3 if *stored_kind != kind as u8 => Err(corrupt("it is an object of another kind")),
        1 => Ok((Version::V1, contents)),
        2 => Ok((Version::V2, contents)),
        3 => Ok((Version::V3, contents)),
        other => Err(StoreError::because(
            StoreCause::UnknownVersion,
            format_args!("it has version {other}, which needs a later release of Ottla"),
        )),
    }
}

/// The contents of a chunk; `None` for any other object.
pub(crate) fn batches(bytes: &[u8]) -> Result<Option<&[u8]>, StoreError> {
    match open(Kind::Chunk, bytes) {
        Ok((_, contents)) => Ok(Some(contents)),
        Err(_) if !bytes.starts_with(MAGIC) => Ok(None),
        Err(_) => open(Kind::Part, bytes)
            .or_else(|_| open(Kind::State, bytes))
            .map(|_| None),
    }
}

pub(crate) fn encode(value: &impl Stored, version: Version) -> Result<Vec<u8>, EncodeError> {
    let mut writer = Writer::new();
    value.write(&mut writer, version)?;
    Ok(writer.into_vec())
}

/// Memory is linear in the input, since every item takes at least one byte.
pub(crate) fn decode<T: Stored>(contents: &[u8], version: Version) -> Result<T, DecodeError> {
    let mut reader = Reader::new(contents);
    let value = T::read(&mut reader, version)?;
    reader.finish()?;
    Ok(value)
}

pub(crate) fn decode_root(contents: &[u8], version: Version) -> Result<Root, DecodeError> {
    if version != Version::V1 {
        return decode(contents, version).map(|root| Root { version, ..root });
    }
    let mut state: State = decode(contents, version)?;
    (state.version, state.cut_ended_at) = (version, state.last_read());
    let mut root = Root::of(&state);
    root.whole = Some(Arc::new(state));
    Ok(root)
}

/// Decodes `bytes` as each kind of object.
pub(crate) fn fuzz(bytes: &[u8]) {
    fn check<T: Stored>(bytes: &[u8], version: Version) -> Option<T> {
        let value = decode(bytes, version).ok()?;
        let again = encode(&value, version).map(|it| decode::<T>(&it, version));
        assert!(matches!(again, Ok(Ok(_))), "an object does not encode");
        Some(value)
    }
    drop(open(Kind::State, bytes));
    drop(decode_root(bytes, Version::V1));
    check::<State>(bytes, Version::V1);
    for version in [Version::V2, Version::V3] {
        check::<Root>(bytes, version);
        check::<GroupsPart>(bytes, version);
        check::<Page>(bytes, version);
        if let Some(mut part) = check::<TopicPart>(bytes, version) {
            drop(part.assemble(Vec::new()));
        }
    }
    pack::fuzz(bytes, check(bytes, Version::V3));
}

pub(crate) trait Stored: Sized {
    fn write(&self, writer: &mut Writer, version: Version) -> Result<(), EncodeError>;
    fn read(reader: &mut Reader<'_>, version: Version) -> Result<Self, DecodeError>;
}

macro_rules! primitives {
    ($($type:ty: $method:ident),*) => {$(
        impl Stored for $type {
            fn write(&self, writer: &mut Writer, _: Version) -> Result<(), EncodeError> {
                writer.$method(*self);
                Ok(())
            }

            fn read(reader: &mut Reader<'_>, _: Version) -> Result<Self, DecodeError> {
                reader.$method()
            }
        }
    )*};
}

/// The fields after `since_v2` and `since_v3` are not stored in earlier versions, and those after `unstored` in none. They get
/// their defaults.
macro_rules! structs {
    ($($type:ident $(<$generic:ident>)? {
        $($field:ident),* $(; since_v2 $($added:ident),*)? $(; since_v3 $($late:ident),*)? $(; unstored $($unstored:ident),*)?
    })*) => {$(
        impl $(<$generic: Stored>)? Stored for $type $(<$generic>)? {
            fn write(&self, writer: &mut Writer, version: Version) -> Result<(), EncodeError> {
                $(self.$field.write(writer, version)?;)*
                $(if version != Version::V1 {
                    $(self.$added.write(writer, version)?;)*
                })?
                $(if version >= Version::V3 {
                    $(self.$late.write(writer, version)?;)*
                })?
                Ok(())
            }

            fn read(reader: &mut Reader<'_>, version: Version) -> Result<Self, DecodeError> {
                Ok(Self {
                    $($field: Stored::read(reader, version)?,)*
                    $($($added: match version {
                        Version::V1 => Default::default(),
                        Version::V2 | Version::V3 => Stored::read(reader, version)?,
                    },)*)?
                    $($($late: match version {
                        Version::V1 | Version::V2 => Default::default(),
                        Version::V3 => Stored::read(reader, version)?,
                    },)*)?
                    $($($unstored: Default::default(),)*)?
                })
            }
        }
    )*};
}

macro_rules! newtypes {
    ($($type:ident),*) => {$(
        impl Stored for $type {
            fn write(&self, writer: &mut Writer, version: Version) -> Result<(), EncodeError> {
                self.0.write(writer, version)
            }

            fn read(reader: &mut Reader<'_>, version: Version) -> Result<Self, DecodeError> {
                Stored::read(reader, version).map(Self)
            }
        }
    )*};
}

/// The topic of a segment is not stored.
macro_rules! segment {
    ($($field:ident),*) => {
        impl Stored for Arc<RemoteSegment> {
            fn write(&self, writer: &mut Writer, version: Version) -> Result<(), EncodeError> {
                (self.partition, self.id).write(writer, version)?;
                $(self.$field.write(writer, version)?;)*
                Ok(())
            }

            fn read(reader: &mut Reader<'_>, version: Version) -> Result<Self, DecodeError> {
                let (partition, id) = Stored::read(reader, version)?;
                let mut segment = RemoteSegment::new(Arc::default(), Uuid::default(), partition, id);
                $(segment.$field = Stored::read(reader, version)?;)*
                Ok(Self::new(segment))
            }
        }
    };
}

primitives!(bool: bool, i16: i16, i32: varint, i64: varlong, u32: u32, f64: f64, Uuid: uuid);
newtypes!(BrokerId, LeaderEpoch, Offset, PartitionIndex, WallMs);
segment! { start_offset, end_offset, max_timestamp, broker, started_at, size, epochs, is_txn_index_empty, custom_metadata }

structs! {
    State {
        time, topics, acls, quotas, groups_listed_at, groups;
        unstored version, cut_ended_at, marks, next_producer_id, schema_id_floor, coordinator_anchors, group_settings,
        interval_ms, round, packs
    }
    Root {
        time, cut_ended_at, marks, next_producer_id, schema_id_floor, coordinator_anchors, topics, acls, quotas, groups,
        key_pair, salt, running_ms, pins;
        since_v3 interval_ms, round, packs, nonce, predecessor, departed;
        unstored version, whole
    }
    TopicEntry {
        name, id, is_registry, has_records, partitions, offsets, bytes, before_removal, shortened_at, pins_free_at, part;
        since_v3 may_lack_tombstones
    }
    Mark { kind, topic, partition, since, last_good, detail }
    Predecessor { time, nonce, dropped }
    Departed { name, id, time }
    PackId { has_parts, time, number }
    PackInfo { window, bytes }
    Window { level, first_round }
    Slot { pack, key_length, position, length }
    Directory { pack, key_length, entries }
    Entry { folder, length, is_erased }
    PartName { time, digest; since_v3 slot }
    GroupsPart { listed_at, groups, settings }
    TopicPart { topic, runs, offsets }
    TopicOffsets { group, is_share, offsets }
    Run { partition, is_next, inline, page }
    Page { segments, chunks }
    Part<T> { read_at, value }
    Topic { name, id, replication_factor, is_copied, settings, partitions; since_v2 is_registry }
    Settings { own, inherited }
    Partition { seen_at, bounds, set, next_set; since_v2 history_since, anchor; unstored segments }
    Bounds { start, end, leader_epoch }
    Anchor { base_offset, last_offset, leader_epoch, crc, records }
    NamedSegment { segment, start, end }
    ChunkSet { started_at, read_at, compacted_at, next_offset, last_epoch, checked_epoch, may_lack_tombstones, full_size, chunks }
    Chunk { name, start, end, size, checksum; since_v2 key_pair; since_v3 slot }
    Quota { entity, values }
    Group { id, is_share, offsets }
    GroupOffset { topic, partition, offset, metadata }
}

impl Stored for MarkKind {
    fn write(&self, writer: &mut Writer, _: Version) -> Result<(), EncodeError> {
        writer.i8(*self as i8);
        Ok(())
    }

    fn read(reader: &mut Reader<'_>, _: Version) -> Result<Self, DecodeError> {
        match reader.i8()? {
            1 => Ok(Self::RecordsLost),
            2 => Ok(Self::UnfinishedRestore),
            3 => Ok(Self::Stale),
            4 => Ok(Self::Incomplete),
            5 => Ok(Self::UnprovedCut),
            other => Err(reader.error("mark", DecodeErrorKind::UnknownType(other.into()))),
        }
    }
}

impl Stored for Bytes {
    fn write(&self, writer: &mut Writer, _: Version) -> Result<(), EncodeError> {
        writer.compact_bytes(self)
    }

    fn read(reader: &mut Reader<'_>, _: Version) -> Result<Self, DecodeError> {
        reader.compact_bytes().map(Self::copy_from_slice)
    }
}

impl<A: Stored, B: Stored> Stored for (A, B) {
    fn write(&self, writer: &mut Writer, version: Version) -> Result<(), EncodeError> {
        self.0.write(writer, version)?;
        self.1.write(writer, version)
    }

    fn read(reader: &mut Reader<'_>, version: Version) -> Result<Self, DecodeError> {
        Ok((A::read(reader, version)?, B::read(reader, version)?))
    }
}

impl Stored for u64 {
    fn write(&self, writer: &mut Writer, version: Version) -> Result<(), EncodeError> {
        self.cast_signed().write(writer, version)
    }

    fn read(reader: &mut Reader<'_>, version: Version) -> Result<Self, DecodeError> {
        i64::read(reader, version).map(i64::cast_unsigned)
    }
}

impl Stored for String {
    fn write(&self, writer: &mut Writer, _: Version) -> Result<(), EncodeError> {
        writer.compact_string(self)
    }

    fn read(reader: &mut Reader<'_>, _: Version) -> Result<Self, DecodeError> {
        Ok(reader.compact_string()?.into_owned())
    }
}

impl<T: Stored> Stored for Option<T> {
    fn write(&self, writer: &mut Writer, version: Version) -> Result<(), EncodeError> {
        writer.bool(self.is_some());
        self.iter().try_for_each(|it| it.write(writer, version))
    }

    fn read(reader: &mut Reader<'_>, version: Version) -> Result<Self, DecodeError> {
        reader.bool()?.then(|| T::read(reader, version)).transpose()
    }
}

impl<T: Stored> Stored for Vec<T> {
    fn write(&self, writer: &mut Writer, version: Version) -> Result<(), EncodeError> {
        writer.compact_array_len(self.len())?;
        self.iter().try_for_each(|it| it.write(writer, version))
    }

    fn read(reader: &mut Reader<'_>, version: Version) -> Result<Self, DecodeError> {
        let count = reader.compact_array_len()?;
        (0..count).map(|_| T::read(reader, version)).collect()
    }
}

impl<K: Stored + Ord, T: Stored> Stored for BTreeMap<K, T> {
    fn write(&self, writer: &mut Writer, version: Version) -> Result<(), EncodeError> {
        writer.compact_array_len(self.len())?;
        self.iter().try_for_each(|(key, value)| {
            key.write(writer, version)
                .and_then(|()| value.write(writer, version))
        })
    }

    fn read(reader: &mut Reader<'_>, version: Version) -> Result<Self, DecodeError> {
        let count = reader.compact_array_len()?;
        (0..count)
            .map(|_| Ok((K::read(reader, version)?, T::read(reader, version)?)))
            .collect()
    }
}

impl Stored for Acl {
    fn write(&self, writer: &mut Writer, version: Version) -> Result<(), EncodeError> {
        for text in [&self.resource_name, &self.principal, &self.host] {
            text.write(writer, version)?;
        }
        writer.i8(self.resource_type.0);
        writer.i8(self.pattern_type.0);
        writer.i8(self.operation.0);
        writer.i8(self.permission.0);
        Ok(())
    }

    fn read(reader: &mut Reader<'_>, version: Version) -> Result<Self, DecodeError> {
        let name = String::read(reader, version)?;
        let (principal, host) = (
            String::read(reader, version)?,
            String::read(reader, version)?,
        );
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
        let state = State {
            version: Version::V1,
            ..full_state()
        };
        assert_eq!(encode(&state, Version::V1).unwrap(), stored);
        assert_eq!(
            decode_root(stored, Version::V1).unwrap().whole,
            Some(state.into())
        );
    }

    #[test]
    fn every_changed_bit_and_every_cut_is_noticed() {
        let object = wrap(Kind::Chunk, Version::V2, b"batches");
        assert_eq!(open(Kind::Chunk, &object).unwrap().1, b"batches");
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
        let mut object = wrap(Kind::State, Version::V2, b"");
        object[9] = 4;
        let checksum = crc32c(&object[8..]);
        object[4..8].copy_from_slice(&checksum.to_be_bytes());
        assert!(
            open(Kind::State, &object).is_err_and(|it| it.reason() == StoreCause::UnknownVersion)
        );
    }

    #[test]
    fn corpus() {
        replay::replay("backup", crate::fuzz);
    }
}
