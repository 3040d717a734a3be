//! The records of `__consumer_offsets`. The key begins with its type, the value with its version,
//! two bytes each. The records of consumer, share and streams groups are in the `change.rs` of
//! their folders.

use std::borrow::Cow;

use ottla_protocol::messages::{
    GroupMetadataKey, GroupMetadataValue, LegacyOffsetCommitKey, LegacyOffsetCommitValue,
    OffsetCommitKey, OffsetCommitValue,
};
use ottla_types::Offset;
use ottla_wire::{DecodeError, EncodeError, Reader, Writer};

use crate::{
    change::{Change, ChangeRecord},
    consumer, share, streams,
};

/// The internal topic with group metadata and committed offsets.
pub const OFFSETS_TOPIC: &str = ottla_types::system_topics::OFFSETS_TOPIC;

/// Key and value of a record. A record without a value is a tombstone.
pub type KeyValue = (Vec<u8>, Option<Vec<u8>>);

/// Why a record could not be replayed. It has changed nothing.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum RecordFault {
    /// The key or the value cannot be decoded.
    #[error("group record at offset {offset} cannot be decoded")]
    Malformed {
        /// Where the record lies.
        offset: Offset,
        /// The reason.
        source: DecodeError,
    },
    /// The value is of a version that is not known.
    #[error("group record at offset {offset} has a value of unknown version {version}")]
    UnknownVersion {
        /// Where the record lies.
        offset: Offset,
        /// The version with which the value begins.
        version: i16,
    },
}

/// A decoded record.
#[derive(Clone, Debug, PartialEq)]
pub(crate) enum GroupRecord<'a> {
    Offset {
        key: OffsetCommitKey<'a>,
        value: Option<OffsetCommitValue<'a>>,
    },
    Group {
        key: GroupMetadataKey<'a>,
        value: Option<GroupMetadataValue<'a>>,
    },
    /// A record of a consumer group.
    Consumer {
        group: Cow<'a, str>,
        change: consumer::Change,
    },
    /// A record of a share group.
    Share {
        group: Cow<'a, str>,
        change: share::Change,
    },
    /// A record of a streams group.
    Streams {
        group: Cow<'a, str>,
        change: streams::Change,
    },
}

impl<'a> GroupRecord<'a> {
    /// Decodes a record; `None` if its type does not matter here. Trailing bytes are ignored.
    pub(crate) fn decode(
        key: &'a [u8],
        value: Option<&'a [u8]>,
        offset: Offset,
    ) -> Result<Option<Self>, RecordFault> {
        let malformed = |source| RecordFault::Malformed { offset, source };
        let mut key = Reader::new(key);
        let key_type = key.i16().map_err(malformed)?;
        let record = match key_type {
            LegacyOffsetCommitKey::TYPE => {
                let key = LegacyOffsetCommitKey::decode(&mut key, 0).map_err(malformed)?;
                let value = read_value(value, 0, offset, LegacyOffsetCommitValue::decode)?;
                Self::Offset {
                    key: OffsetCommitKey {
                        group: key.group,
                        topic: key.topic,
                        partition: key.partition,
                    },
                    value: value.map(|value| OffsetCommitValue {
                        offset: value.offset,
                        metadata: value.metadata,
                        commit_timestamp: value.commit_timestamp,
                        ..OffsetCommitValue::default()
                    }),
                }
            }
            OffsetCommitKey::TYPE => Self::Offset {
                key: OffsetCommitKey::decode(&mut key, 0).map_err(malformed)?,
                value: read_value(
                    value,
                    OffsetCommitValue::MAX_VERSION,
                    offset,
                    OffsetCommitValue::decode,
                )?,
            },
            GroupMetadataKey::TYPE => Self::Group {
                key: GroupMetadataKey::decode(&mut key, 0).map_err(malformed)?,
                value: read_value(
                    value,
                    GroupMetadataValue::MAX_VERSION,
                    offset,
                    GroupMetadataValue::decode,
                )?,
            },
            _ => {
                let record = ChangeRecord {
                    key_type,
                    key,
                    value,
                    offset,
                };
                return Self::decode_change(&record);
            }
        };
        Ok(Some(record))
    }

    fn decode_change(record: &ChangeRecord<'a>) -> Result<Option<Self>, RecordFault> {
        Ok(if let Some(change) = Change::decode(record)? {
            Some(Self::Consumer {
                group: record.group()?,
                change,
            })
        } else if let Some(change) = Change::decode(record)? {
            Some(Self::Share {
                group: record.group()?,
                change,
            })
        } else if let Some(change) = Change::decode(record)? {
            Some(Self::Streams {
                group: record.group()?,
                change,
            })
        } else {
            None
        })
    }
}

pub(crate) fn read_value<'a, T>(
    value: Option<&'a [u8]>,
    last_version: i16,
    offset: Offset,
    decode: impl FnOnce(&mut Reader<'a>, i16) -> Result<T, DecodeError>,
) -> Result<Option<T>, RecordFault> {
    let Some(value) = value else {
        return Ok(None);
    };
    let malformed = |source| RecordFault::Malformed { offset, source };
    let mut value = Reader::new(value);
    let version = value.i16().map_err(malformed)?;
    if !(0..=last_version).contains(&version) {
        return Err(RecordFault::UnknownVersion { offset, version });
    }
    decode(&mut value, version).map(Some).map_err(malformed)
}

/// Identifies an offset; a borrowed `OffsetKey`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OffsetKeyRef<'a> {
    pub(crate) group: &'a str,
    pub(crate) topic: &'a str,
    pub(crate) partition: i32,
}

/// An offset commit. Kafka 4.3 writes version 1 if there is an explicit expiry, else version 4.
pub(crate) fn offset_record(
    key: OffsetKeyRef<'_>,
    value: &OffsetCommitValue<'_>,
) -> Result<KeyValue, EncodeError> {
    let version = if value.expire_timestamp == -1 { 4 } else { 1 };
    let value = framed(version, |w| value.encode(w, version))?;
    Ok((offset_key(key)?, Some(value)))
}

pub(crate) fn offset_tombstone(key: OffsetKeyRef<'_>) -> Result<KeyValue, EncodeError> {
    Ok((offset_key(key)?, None))
}

/// The state of a group. Kafka writes version 3, the last one in plain form.
pub(crate) fn group_record(
    group: &str,
    value: &GroupMetadataValue<'_>,
) -> Result<KeyValue, EncodeError> {
    let value = framed(3, |w| value.encode(w, 3))?;
    Ok((group_key(group)?, Some(value)))
}

pub(crate) fn group_tombstone(group: &str) -> Result<KeyValue, EncodeError> {
    Ok((group_key(group)?, None))
}

fn offset_key(key: OffsetKeyRef<'_>) -> Result<Vec<u8>, EncodeError> {
    let key = OffsetCommitKey {
        group: Cow::Borrowed(key.group),
        topic: Cow::Borrowed(key.topic),
        partition: key.partition,
    };
    framed(OffsetCommitKey::TYPE, |w| key.encode(w, 0))
}

fn group_key(group: &str) -> Result<Vec<u8>, EncodeError> {
    let key = GroupMetadataKey {
        group: Cow::Borrowed(group),
    };
    framed(GroupMetadataKey::TYPE, |w| key.encode(w, 0))
}

pub(crate) fn framed(
    front: i16,
    body: impl FnOnce(&mut Writer) -> Result<(), EncodeError>,
) -> Result<Vec<u8>, EncodeError> {
    let mut writer = Writer::new();
    writer.i16(front);
    body(&mut writer)?;
    Ok(writer.into_vec())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn offset_bytes(value: &OffsetCommitValue<'_>) -> (Vec<u8>, Vec<u8>) {
        let key = OffsetKeyRef {
            group: "g",
            topic: "t",
            partition: 0,
        };
        let (key, value) = offset_record(key, value).unwrap();
        (key, value.unwrap())
    }

    /// The sizes are those in a log of Apache Kafka 4.3.1.
    #[test]
    fn records_have_the_form_that_apache_kafka_writes() {
        let (key, value) = offset_bytes(&OffsetCommitValue {
            offset: 3,
            leader_epoch: 0,
            topic_id: ottla_types::Uuid([7; 16]),
            ..OffsetCommitValue::default()
        });
        assert_eq!((key.len(), value.len()), (12, 42));
        assert_eq!((&key[..2], &value[..2]), (&[0, 1][..], &[0, 4][..]));

        let empty = GroupMetadataValue {
            protocol: None,
            leader: None,
            ..GroupMetadataValue::default()
        };
        let (key, value) = group_record("g", &empty).unwrap();
        let value = value.unwrap();
        assert_eq!((key.len(), value.len()), (5, 24));
        assert_eq!((&key[..2], &value[..2]), (&[0, 2][..], &[0, 3][..]));
    }

    #[test]
    fn an_explicit_expiry_takes_the_old_form() {
        let (key, value) = offset_bytes(&OffsetCommitValue {
            expire_timestamp: 9,
            ..OffsetCommitValue::default()
        });
        assert_eq!(value[..2], [0, 1]);
        let read = GroupRecord::decode(&key, Some(&value), Offset(0)).unwrap();
        let Some(GroupRecord::Offset {
            value: Some(read), ..
        }) = read
        else {
            panic!("not an offset");
        };
        assert_eq!(read.expire_timestamp, 9);
    }

    #[test]
    fn unknown_types_are_passed_over_and_unknown_versions_are_not() {
        assert_eq!(GroupRecord::decode(&[0, 99, 1], None, Offset(4)), Ok(None));
        let (key, mut value) = offset_bytes(&OffsetCommitValue::default());
        value.push(0xee);
        assert!(GroupRecord::decode(&key, Some(&value), Offset(4)).is_ok());
        value[1] = 5;
        let fault = RecordFault::UnknownVersion {
            offset: Offset(4),
            version: 5,
        };
        assert_eq!(
            GroupRecord::decode(&key, Some(&value), Offset(4)),
            Err(fault)
        );
        assert!(GroupRecord::decode(&key[..5], None, Offset(4)).is_err());
    }

    #[test]
    fn the_oldest_form_of_an_offset_is_understood() {
        let key = [0, 0, 0, 1, b'g', 0, 1, b't', 0, 0, 0, 2];
        let mut value = vec![0, 0];
        value.extend(5_i64.to_be_bytes());
        value.extend([0, 1, b'm']);
        value.extend(8_i64.to_be_bytes());
        let read = GroupRecord::decode(&key, Some(&value), Offset(0)).unwrap();
        let Some(GroupRecord::Offset {
            key,
            value: Some(value),
        }) = read
        else {
            panic!("not an offset");
        };
        assert_eq!(
            (key.partition, value.offset, value.commit_timestamp),
            (2, 5, 8)
        );
    }
}
