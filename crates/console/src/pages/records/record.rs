//! A record that has been copied out of its batch.

use ottla_client::{RecordView, TimestampType};
use ottla_types::Saturate;

/// Bytes of a key or value that a list keeps.
const PREVIEW_BYTES: usize = 1024;
/// Headers of a record that a list keeps, and the bytes of each name and value.
const PREVIEW_HEADERS: usize = 8;
const PREVIEW_HEADER_BYTES: usize = 120;

/// The part of each record that a scan keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Keep {
    Preview,
    Whole,
}

/// The outcome of the transaction that wrote a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Transaction {
    None,
    Committed,
    Aborted,
    /// The record is at or after the last stable offset, where brokers do not report outcomes.
    Undecided,
}

impl Transaction {
    pub(super) const fn name(self) -> Option<&'static str> {
        match self {
            Self::None => None,
            Self::Committed => Some("committed"),
            Self::Aborted => Some("aborted"),
            Self::Undecided => Some("undecided"),
        }
    }
}

/// The key, value and headers of a record. `None` is null, which differs from empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Content {
    pub(super) key: Option<Vec<u8>>,
    pub(super) value: Option<Vec<u8>>,
    pub(super) headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

impl Content {
    /// The approximate size in memory.
    pub(super) fn weight(&self) -> usize {
        let len = |bytes: &Option<Vec<u8>>| bytes.as_ref().map_or(0, Vec::len);
        let headers = self.headers.iter();
        let headers = headers.map(|(name, value)| 48 + name.len() + len(value));
        160 + len(&self.key) + len(&self.value) + headers.sum::<usize>()
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Record {
    pub(super) partition: i32,
    pub(super) offset: i64,
    /// Milliseconds since the Unix epoch; -1 if the record has no timestamp.
    pub(super) timestamp: i64,
    pub(super) timestamp_type: Option<TimestampType>,
    pub(super) transaction: Transaction,
    /// Clipped if the scan keeps previews.
    pub(super) content: Content,
    /// The full lengths of key and value, and the full number of headers.
    pub(super) key_len: usize,
    pub(super) value_len: usize,
    pub(super) header_count: usize,
}

/// A record in its batch.
#[derive(Clone, Copy, Debug)]
pub(super) struct Borrowed<'a> {
    pub(super) view: RecordView<'a>,
    pub(super) timestamp_type: Option<TimestampType>,
    pub(super) transaction: Transaction,
}

impl Borrowed<'_> {
    pub(super) fn to_record(self, partition: i32, keep: Keep) -> Record {
        let (bytes, headers, header_bytes) = match keep {
            Keep::Preview => (PREVIEW_BYTES, PREVIEW_HEADERS, PREVIEW_HEADER_BYTES),
            Keep::Whole => (usize::MAX, usize::MAX, usize::MAX),
        };
        let clip = |bytes: &[u8], limit: usize| bytes[..bytes.len().min(limit)].to_vec();
        let view = self.view;
        let headers = view.headers.take(headers).map(|header| {
            let value = header.value.map(|value| clip(value, header_bytes));
            (clip(header.key, header_bytes), value)
        });
        Record {
            partition,
            offset: view.offset.0,
            timestamp: view.timestamp,
            timestamp_type: self.timestamp_type,
            transaction: self.transaction,
            content: Content {
                key: view.key.map(|key| clip(key, bytes)),
                value: view.value.map(|value| clip(value, bytes)),
                headers: headers.collect(),
            },
            key_len: view.key.map_or(0, <[u8]>::len),
            value_len: view.value.map_or(0, <[u8]>::len),
            header_count: view.headers.count_left().saturate(),
        }
    }
}

#[cfg(test)]
impl Record {
    pub(super) fn with(content: Content) -> Self {
        Self {
            partition: 2,
            offset: 7,
            timestamp: 1_700_000_000_123,
            timestamp_type: Some(TimestampType::CreateTime),
            transaction: Transaction::None,
            key_len: content.key.as_ref().map_or(0, Vec::len),
            value_len: content.value.as_ref().map_or(0, Vec::len),
            header_count: content.headers.len(),
            content,
        }
    }
}
