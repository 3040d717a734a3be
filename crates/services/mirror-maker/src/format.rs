//! The records of MirrorMaker 2's internal topics.
//!
//! Integers are big-endian. A string is an `int16` length followed by UTF-8.
//!
//! | Record | Key | Value |
//! |---|---|---|
//! | [`Heartbeat`] | source alias, target alias | version `int16`, timestamp `int64` |
//! | [`Checkpoint`] | group, remote topic, partition `int32` | version `int16`, upstream `int64`, downstream `int64`, metadata |
//! | [`OffsetSync`] | source topic, partition `int32` | upstream `int64`, downstream `int64` |
//!
//! Bytes after the last field are ignored, as in MirrorMaker 2. Checkpoints and offset syncs also have a header with
//! their [`RemoteId`], which MirrorMaker 2 neither writes nor reads.

use ottla_records::Header;
use ottla_types::{Uuid, extensions::names};
use thiserror::Error;

const VERSION: i16 = 0;

const REMOTE_ID_HEADER: &[u8] = names::REMOTE_TOPIC_HEADER.as_bytes();

/// The id of the remote topic that a downstream offset refers to. Zero means unknown: the record is from
/// MirrorMaker 2, or the target is older than Kafka 2.8.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct RemoteId(pub(crate) Uuid);

impl RemoteId {
    /// The id in the headers of a record.
    pub(crate) fn find<'a>(mut headers: impl Iterator<Item = Header<'a>>) -> Self {
        let value = headers.find_map(|it| it.value.filter(|_| it.key == REMOTE_ID_HEADER));
        let bytes = value.and_then(|it| it.try_into().ok());
        Self(bytes.map(Uuid).unwrap_or_default())
    }

    /// The header for the id, if it is known.
    pub(crate) fn header(&self) -> Option<Header<'_>> {
        self.is_known().then_some(Header {
            key: REMOTE_ID_HEADER,
            value: Some(&self.0.0),
        })
    }

    /// Whether both ids are known and differ, which means that the topic was recreated.
    pub(crate) fn conflicts_with(self, other: Self) -> bool {
        self != other && self.is_known() && other.is_known()
    }

    pub(crate) fn is_known(self) -> bool {
        !self.0.is_zero()
    }
}

/// Why a record cannot be read or written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub(crate) enum FormatError {
    #[error("the key or value is null or too short")]
    Truncated,
    #[error("a string has a negative length or is not UTF-8")]
    InvalidString,
    #[error("a string is longer than 32767 bytes")]
    StringTooLong,
    #[error("an offset or partition is negative")]
    Negative,
    #[error("version {0} is not supported")]
    Version(i16),
}

/// The key and value of a record.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Encoded {
    pub(crate) key: Vec<u8>,
    pub(crate) value: Vec<u8>,
}

/// A sign of life of a flow, written to its target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Heartbeat<'a> {
    pub(crate) source: &'a str,
    pub(crate) target: &'a str,
    /// Milliseconds since the Unix epoch.
    pub(crate) timestamp: i64,
}

impl<'a> Heartbeat<'a> {
    pub(crate) fn encode(&self) -> Result<Encoded, FormatError> {
        Ok(Encoded {
            key: [string(self.source)?, string(self.target)?].concat(),
            value: [&VERSION.to_be_bytes()[..], &self.timestamp.to_be_bytes()].concat(),
        })
    }

    pub(crate) fn decode(key: &'a [u8], value: &[u8]) -> Result<Self, FormatError> {
        let (mut key, mut value) = (Fields(key), Fields(value));
        value.version()?;
        Ok(Self {
            source: key.string()?,
            target: key.string()?,
            timestamp: i64::from_be_bytes(value.array()?),
        })
    }
}

/// A committed offset of a group on the source, and its translation for the target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Checkpoint<'a> {
    pub(crate) group: &'a str,
    /// Name of the topic on the target.
    pub(crate) topic: &'a str,
    pub(crate) partition: i32,
    pub(crate) upstream: i64,
    pub(crate) downstream: i64,
    /// The text that the group committed with its offset.
    pub(crate) metadata: &'a str,
}

impl<'a> Checkpoint<'a> {
    pub(crate) fn encode(&self) -> Result<Encoded, FormatError> {
        let mut key = [string(self.group)?, string(self.topic)?].concat();
        key.extend(self.partition.to_be_bytes());
        let mut value = VERSION.to_be_bytes().to_vec();
        value.extend(self.upstream.to_be_bytes());
        value.extend(self.downstream.to_be_bytes());
        value.extend(string(self.metadata)?);
        Ok(Encoded { key, value })
    }

    pub(crate) fn decode(key: &'a [u8], value: &'a [u8]) -> Result<Self, FormatError> {
        let (mut key, mut value) = (Fields(key), Fields(value));
        value.version()?;
        Ok(Self {
            group: key.string()?,
            topic: key.string()?,
            partition: key.partition()?,
            upstream: value.offset()?,
            downstream: value.offset()?,
            metadata: value.string()?,
        })
    }
}

/// The offset of one record on the source (`upstream`) and of its copy on the target (`downstream`).
///
/// Translation relies on every later source record having a copy after `downstream`. It is most precise if
/// the first and the latest copied record of a partition have a sync, and if syncs are written in order: a
/// lower `downstream` discards the earlier syncs of the partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct OffsetSync<'a> {
    /// Name of the topic on the source.
    pub(crate) topic: &'a str,
    pub(crate) partition: i32,
    pub(crate) upstream: i64,
    pub(crate) downstream: i64,
}

impl<'a> OffsetSync<'a> {
    pub(crate) fn encode(&self) -> Result<Encoded, FormatError> {
        let mut key = string(self.topic)?;
        key.extend(self.partition.to_be_bytes());
        let value = [self.upstream.to_be_bytes(), self.downstream.to_be_bytes()].concat();
        Ok(Encoded { key, value })
    }

    pub(crate) fn decode(key: &'a [u8], value: &[u8]) -> Result<Self, FormatError> {
        let (mut key, mut value) = (Fields(key), Fields(value));
        Ok(Self {
            topic: key.string()?,
            partition: key.partition()?,
            upstream: value.offset()?,
            downstream: value.offset()?,
        })
    }
}

fn string(text: &str) -> Result<Vec<u8>, FormatError> {
    let length = i16::try_from(text.len()).map_err(|_| FormatError::StringTooLong)?;
    Ok([&length.to_be_bytes(), text.as_bytes()].concat())
}

/// The unread part of a key or value.
struct Fields<'a>(&'a [u8]);

impl<'a> Fields<'a> {
    fn array<const N: usize>(&mut self) -> Result<[u8; N], FormatError> {
        let (bytes, rest) = self.0.split_first_chunk().ok_or(FormatError::Truncated)?;
        self.0 = rest;
        Ok(*bytes)
    }

    fn version(&mut self) -> Result<(), FormatError> {
        match i16::from_be_bytes(self.array()?) {
            VERSION => Ok(()),
            other => Err(FormatError::Version(other)),
        }
    }

    fn partition(&mut self) -> Result<i32, FormatError> {
        match i32::from_be_bytes(self.array()?) {
            ..0 => Err(FormatError::Negative),
            partition => Ok(partition),
        }
    }

    fn offset(&mut self) -> Result<i64, FormatError> {
        match i64::from_be_bytes(self.array()?) {
            ..0 => Err(FormatError::Negative),
            offset => Ok(offset),
        }
    }

    fn string(&mut self) -> Result<&'a str, FormatError> {
        let length = i16::from_be_bytes(self.array()?);
        let length = usize::try_from(length).map_err(|_| FormatError::InvalidString)?;
        let bytes = self.0.split_off(..length).ok_or(FormatError::Truncated)?;
        str::from_utf8(bytes).map_err(|_| FormatError::InvalidString)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CHECKPOINT: Checkpoint<'_> = Checkpoint {
        group: "g",
        topic: "A.t",
        partition: 3,
        upstream: 258,
        downstream: 7,
        metadata: "é",
    };

    #[test]
    fn records_have_the_bytes_of_mirror_maker_2() {
        let heartbeat = Heartbeat {
            source: "A",
            target: "BC",
            timestamp: 258,
        };
        let Encoded { key, value } = heartbeat.encode().unwrap();
        assert_eq!(key, b"\0\x01A\0\x02BC");
        assert_eq!(value, b"\0\0\0\0\0\0\0\0\x01\x02");
        assert_eq!(Heartbeat::decode(&key, &value), Ok(heartbeat));

        let Encoded { key, value } = CHECKPOINT.encode().unwrap();
        assert_eq!(key, b"\0\x01g\0\x03A.t\0\0\0\x03");
        assert_eq!(
            value,
            b"\0\0\0\0\0\0\0\0\x01\x02\0\0\0\0\0\0\0\x07\0\x02\xc3\xa9"
        );
        assert_eq!(Checkpoint::decode(&key, &value), Ok(CHECKPOINT));

        let sync = OffsetSync {
            topic: "t",
            partition: 3,
            upstream: 258,
            downstream: 7,
        };
        let Encoded { key, value } = sync.encode().unwrap();
        assert_eq!(key, b"\0\x01t\0\0\0\x03");
        assert_eq!(value, b"\0\0\0\0\0\0\x01\x02\0\0\0\0\0\0\0\x07");
        assert_eq!(OffsetSync::decode(&key, &value), Ok(sync));
    }

    #[test]
    fn damaged_records_are_errors() {
        let Encoded { key, value } = CHECKPOINT.encode().unwrap();
        for length in 0..key.len() {
            let decoded = Checkpoint::decode(&key[..length], &value);
            assert_eq!(decoded, Err(FormatError::Truncated));
        }
        for length in 0..value.len() {
            let decoded = Checkpoint::decode(&key, &value[..length]);
            assert_eq!(decoded, Err(FormatError::Truncated));
        }
        for (index, error) in [
            (1, FormatError::Version(255)),
            (2, FormatError::Negative),
            (18, FormatError::InvalidString),
            (20, FormatError::InvalidString),
        ] {
            let mut value = value.clone();
            value[index] = 0xff;
            assert_eq!(Checkpoint::decode(&key, &value), Err(error));
        }
    }

    #[test]
    fn a_string_that_does_not_fit_is_an_error() {
        let metadata = &"x".repeat(32768);
        let checkpoint = Checkpoint {
            metadata,
            ..CHECKPOINT
        };
        assert_eq!(checkpoint.encode(), Err(FormatError::StringTooLong));
    }
}
