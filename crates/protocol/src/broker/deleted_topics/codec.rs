//! The encoding of the messages about deleted topics. Numbers are varints, and each struct has a length prefix.

use ottla_types::{
    BrokerId, ErrorCode, LeaderEpoch, Offset, PartitionIndex, Saturate, Uuid, WallMs,
};
use ottla_wire::{DecodeError, Reader, UnknownTags, Writer};

use super::{
    Action, Change, KeptCopy, KeptTopic, Outcome, PartitionPlan, Question, Report, TAG, Undelete,
};
use crate::broker::saved_offsets::{GroupsQuestion, GroupsReport, SavedGroup};

const VERSION: u8 = 1;
/// The most entries of a list.
const MAX_ENTRIES: u32 = 1 << 20;

/// The reason why a message cannot be read.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum MessageError {
    /// The version or the action is from a later release.
    #[error("the message about deleted topics is from a later release")]
    Unknown,
    /// A list is too long, or a text is not UTF-8.
    #[error("the message about deleted topics has an invalid list or text")]
    Invalid,
    /// The bytes are not a message.
    #[error("the message about deleted topics is malformed: {0}")]
    Malformed(#[from] DecodeError),
}

/// The value of the tagged field [`TAG`].
pub trait Message: Sized {
    /// The bytes of the field.
    fn encode(&self) -> Vec<u8>;

    /// Reads the field.
    ///
    /// # Errors
    /// If the version is unknown, or the bytes are malformed.
    fn decode(bytes: &[u8]) -> Result<Self, MessageError>;

    /// Reads the field among `tags`, if it is there.
    #[must_use]
    fn find(tags: &UnknownTags<'_>) -> Option<Result<Self, MessageError>> {
        let bytes = tags.get(TAG)?;
        Some(Self::decode(bytes))
    }

    /// Tagged fields with only this message.
    fn to_tags(&self) -> UnknownTags<'static> {
        let mut tags = UnknownTags::default();
        tags.push(TAG, &self.encode());
        tags
    }
}

macro_rules! messages {
    ($($name:ty),*) => {$(
        impl Message for $name {
            fn encode(&self) -> Vec<u8> {
                let mut w = Writer::new();
                w.put_slice(&[VERSION]);
                self.put(&mut w);
                w.into_vec()
            }

            fn decode(bytes: &[u8]) -> Result<Self, MessageError> {
                let r = &mut Reader::new(bytes);
                match r.i8()?.cast_unsigned() {
                    VERSION => Field::get(r),
                    _ => Err(MessageError::Unknown),
                }
            }
        }
    )*};
}

messages!(Question, Report, Change, Outcome);
messages!(GroupsQuestion, GroupsReport);

trait Field: Sized {
    fn put(&self, w: &mut Writer);
    fn get(r: &mut Reader<'_>) -> Result<Self, MessageError>;
}

macro_rules! primitives {
    ($($name:ty: $method:ident),*) => {$(
        impl Field for $name {
            fn put(&self, w: &mut Writer) {
                w.$method(*self);
            }

            fn get(r: &mut Reader<'_>) -> Result<Self, MessageError> {
                Ok(r.$method()?)
            }
        }
    )*};
}

primitives!(bool: bool, i16: i16, i32: varint, i64: varlong, Uuid: uuid);

macro_rules! newtypes {
    ($($name:ty),*) => {$(
        impl Field for $name {
            fn put(&self, w: &mut Writer) {
                self.0.put(w);
            }

            fn get(r: &mut Reader<'_>) -> Result<Self, MessageError> {
                Field::get(r).map(Self)
            }
        }
    )*};
}

newtypes!(
    BrokerId,
    ErrorCode,
    LeaderEpoch,
    Offset,
    PartitionIndex,
    WallMs
);

/// The fields after a semicolon get their defaults in the message of an older release, which lacks them.
macro_rules! structs {
    ($($name:ty { $($field:ident),* $(; $($later:ident),*)? })*) => {$(
        impl Field for $name {
            fn put(&self, w: &mut Writer) {
                let mut fields = Writer::new();
                $(self.$field.put(&mut fields);)*
                $($(self.$later.put(&mut fields);)*)?
                w.block(&fields.into_vec());
            }

            fn get(r: &mut Reader<'_>) -> Result<Self, MessageError> {
                let fields = &mut Reader::new(r.block()?);
                Ok(Self { $($field: Field::get(fields)?,)* $($($later: get_or_default(fields)?,)*)? })
            }
        }
    )*};
}

structs! {
    Question { topic, after, pin }
    Report { error, topics, has_more }
    KeptTopic {
        id, name, deleted_at, written_as, written_until, expires_at, partitions, is_tiered, had_other_brokers,
        may_lack_records, undeleted_as, is_open, is_purged, is_pending, copy_count, bytes, settings, copies;
        complete_partitions, lost_offset_topics
    }
    KeptCopy { broker, partition, start, end, high_watermark, last_epoch, is_intact }
    Change { topic, action }
    Undelete { name, copies, accept_loss, validate_only }
    Outcome { error, message, partitions, is_closed, retention_ms }
    PartitionPlan { partition, source, is_complete, in_sync; former_replicas, replicas }
}

structs! {
    GroupsQuestion { topic, returns_as }
    GroupsReport { coordinators, answered, groups }
    SavedGroup { id, is_share, has_members, partitions }
}

fn get_or_default<T: Field + Default>(r: &mut Reader<'_>) -> Result<T, MessageError> {
    match r.remaining() {
        0 => Ok(T::default()),
        _ => T::get(r),
    }
}

impl Field for String {
    fn put(&self, w: &mut Writer) {
        w.block(self.as_bytes());
    }

    fn get(r: &mut Reader<'_>) -> Result<Self, MessageError> {
        let text = str::from_utf8(r.block()?).ok();
        text.map(str::to_owned).ok_or(MessageError::Invalid)
    }
}

impl Field for (String, String) {
    fn put(&self, w: &mut Writer) {
        self.0.put(w);
        self.1.put(w);
    }

    fn get(r: &mut Reader<'_>) -> Result<Self, MessageError> {
        Ok((Field::get(r)?, Field::get(r)?))
    }
}

impl<T: Field> Field for Option<T> {
    fn put(&self, w: &mut Writer) {
        w.bool(self.is_some());
        if let Some(value) = self {
            value.put(w);
        }
    }

    fn get(r: &mut Reader<'_>) -> Result<Self, MessageError> {
        r.bool()?.then(|| T::get(r)).transpose()
    }
}

impl<T: Field> Field for Vec<T> {
    fn put(&self, w: &mut Writer) {
        w.uvarint(self.len().saturate());
        for entry in self {
            entry.put(w);
        }
    }

    fn get(r: &mut Reader<'_>) -> Result<Self, MessageError> {
        match r.uvarint()? {
            count @ ..=MAX_ENTRIES => (0..count).map(|_| T::get(r)).collect(),
            _ => Err(MessageError::Invalid),
        }
    }
}

impl Field for Action {
    fn put(&self, w: &mut Writer) {
        match self {
            Self::Undelete(terms) => {
                w.i8(0);
                terms.put(w);
            }
            Self::Open => w.i8(1),
            Self::Purge => w.i8(2),
            Self::NoteLoss => w.i8(3),
            Self::Describe => w.i8(4),
            Self::Replace(terms, replaced) => {
                w.i8(5);
                terms.put(w);
                replaced.put(w);
            }
        }
    }

    fn get(r: &mut Reader<'_>) -> Result<Self, MessageError> {
        match r.i8()? {
            0 => Field::get(r).map(Self::Undelete),
            1 => Ok(Self::Open),
            2 => Ok(Self::Purge),
            3 => Ok(Self::NoteLoss),
            4 => Ok(Self::Describe),
            5 => Ok(Self::Replace(Field::get(r)?, Field::get(r)?)),
            _ => Err(MessageError::Unknown),
        }
    }
}
