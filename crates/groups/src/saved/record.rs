//! The record of a saved offset in `__consumer_offsets`. Apache Kafka and older releases skip its unknown type.

use std::sync::Arc;

use ottla_protocol::messages::OffsetCommitValue;
use ottla_types::{Offset, extensions::ids};
use ottla_wire::{DecodeError, EncodeError, Reader};

use super::{SavedKey, SavedOffset};
use crate::{
    offsets::CommittedOffset,
    record::{KeyValue, RecordFault, framed, read_value},
};

const VERSION: i16 = 0;
/// The version of the `OffsetCommitValue` at the end of the value.
const OFFSET_VERSION: i16 = 4;

/// The value of a record.
pub(super) struct StoredOffset {
    pub(super) topic_name: Arc<str>,
    /// Whether an open transaction had a newer value.
    pub(super) is_undecided: bool,
    pub(super) value: Option<CommittedOffset>,
}

/// Whether `key` is that of a saved offset.
#[must_use]
pub fn is_saved_offset(key: &[u8]) -> bool {
    key.starts_with(&ids::SAVED_OFFSETS_RECORD.to_be_bytes())
}

/// The record of `saved`, or a tombstone.
pub(super) fn encode(key: &SavedKey, saved: Option<&SavedOffset>) -> Result<KeyValue, EncodeError> {
    let key = framed(ids::SAVED_OFFSETS_RECORD, |w| {
        w.string(&key.group)?;
        w.uuid(key.topic);
        w.i32(key.partition);
        Ok(())
    })?;
    let value = saved.map(|saved| {
        framed(VERSION, |w| {
            w.string(&saved.topic_name)?;
            w.bool(!saved.undecided.is_empty());
            w.bool(saved.value.is_some());
            saved.value.iter().try_for_each(|value| {
                let mut record = value.to_record();
                record.expire_timestamp = -1;
                record.encode(w, OFFSET_VERSION)
            })
        })
    });
    Ok((key, value.transpose()?))
}

pub(super) fn decode(
    key: &[u8],
    value: Option<&[u8]>,
    offset: Offset,
) -> Result<(SavedKey, Option<StoredOffset>), RecordFault> {
    let key = read_key(&mut Reader::new(key));
    let key = key.map_err(|source| RecordFault::Malformed { offset, source })?;
    let value = read_value(value, VERSION, offset, |r, _| {
        let (topic_name, is_undecided) = (r.string()?.into(), r.bool()?);
        let value = r
            .bool()?
            .then(|| OffsetCommitValue::decode(r, OFFSET_VERSION));
        Ok(StoredOffset {
            topic_name,
            is_undecided,
            value: value.transpose()?.as_ref().map(CommittedOffset::restore),
        })
    })?;
    Ok((key, value))
}

fn read_key(r: &mut Reader<'_>) -> Result<SavedKey, DecodeError> {
    r.i16()?;
    Ok(SavedKey {
        group: r.string()?.into(),
        topic: r.uuid()?,
        partition: r.i32()?,
    })
}
