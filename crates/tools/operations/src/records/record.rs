//! A record that has been copied out of its batch.

use std::ops::Range;

use ottla_client::{RecordView, TimestampType};
use ottla_types::Saturate;

use crate::schemas::{Decoded, Decoding};

/// Bytes of a key or value that a list keeps.
const PREVIEW_BYTES: usize = 1024;
/// Bytes before and after the first match that a list keeps.
const CONTEXT_BYTES: usize = 60;
/// Headers of a record that a list keeps, and the bytes of each name and value.
const PREVIEW_HEADERS: usize = 8;
const PREVIEW_HEADER_BYTES: usize = 120;

/// The part of each record that a scan keeps.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Keep {
    /// The beginning of the key, the value and the first headers.
    Preview,
    /// All bytes.
    Whole,
}

/// The outcome of the transaction that wrote a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Transaction {
    /// The record is not transactional, or its outcome was not looked up.
    None,
    /// The transaction was committed.
    Committed,
    /// The transaction was aborted.
    Aborted,
    /// The record is at or after the last stable offset, where brokers do not report outcomes.
    Undecided,
}

impl Transaction {
    /// The outcome as a lower-case word.
    pub const fn name(self) -> Option<&'static str> {
        match self {
            Self::None => None,
            Self::Committed => Some("committed"),
            Self::Aborted => Some("aborted"),
            Self::Undecided => Some("undecided"),
        }
    }
}

/// The name and value of each header of a record.
pub type Headers = Vec<(Vec<u8>, Option<Vec<u8>>)>;

/// The key, value and headers of a record. `None` is null, which differs from empty.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Content {
    /// The key.
    pub key: Option<Vec<u8>>,
    /// The value.
    pub value: Option<Vec<u8>>,
    /// The headers, in order.
    pub headers: Headers,
}

impl Content {
    /// The content with these parts.
    pub const fn new(key: Option<Vec<u8>>, value: Option<Vec<u8>>, headers: Headers) -> Self {
        Self {
            key,
            value,
            headers,
        }
    }

    /// The approximate size in memory.
    pub fn weight(&self) -> usize {
        let len = |bytes: &Option<Vec<u8>>| bytes.as_ref().map_or(0, Vec::len);
        let headers = self.headers.iter();
        let headers = headers.map(|(name, value)| 48 + name.len() + len(value));
        160 + len(&self.key) + len(&self.value) + headers.sum::<usize>()
    }
}

/// A record that has been copied out of its batch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The index of its partition.
    pub partition: i32,
    /// Its offset.
    pub offset: i64,
    /// Milliseconds since the Unix epoch; -1 if the record has no timestamp.
    pub timestamp: i64,
    /// The source of the timestamp; `None` in the oldest record format.
    pub timestamp_type: Option<TimestampType>,
    /// The outcome of its transaction.
    pub transaction: Transaction,
    /// Clipped if the scan keeps previews.
    pub content: Content,
    /// The full length of the key.
    pub key_len: usize,
    /// The full length of the value.
    pub value_len: usize,
    /// The full number of headers.
    pub header_count: usize,
    /// The matches in the value, or in its decoded text if it has one, if the scan keeps previews.
    pub marks: Marks,
    /// The key as a [`Decoder`](crate::schemas::Decoder) has read it.
    pub decoded_key: Decoding,
    /// The value as a [`Decoder`](crate::schemas::Decoder) has read it.
    pub decoded_value: Decoding,
}

/// The places at which a value matches a search.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Marks {
    /// The first matches, as ranges of the whole value.
    pub places: Vec<Range<usize>>,
    /// The bytes around the first match, and their position in the value. A preview may end before it.
    pub context: Option<(usize, Vec<u8>)>,
}

impl Marks {
    pub(super) fn new(value: &[u8], places: Vec<Range<usize>>) -> Self {
        let context = places.first().map(|first| {
            // The limits move past the continuation bytes of UTF-8, to keep characters whole.
            let boundary = |at: usize| {
                let rest = value.iter().skip(at).take(3);
                value
                    .len()
                    .min(at + rest.take_while(|byte| *byte & 0xc0 == 0x80).count())
            };
            let start = boundary(first.start.saturating_sub(CONTEXT_BYTES));
            let end = boundary(first.end.min(first.start + CONTEXT_BYTES) + CONTEXT_BYTES);
            (start, value[start..end].to_vec())
        });
        Self { places, context }
    }
}

impl Record {
    /// A whole record that belongs to no known transaction.
    pub fn new(
        partition: i32,
        offset: i64,
        timestamp: i64,
        timestamp_type: Option<TimestampType>,
        content: Content,
    ) -> Self {
        Self {
            partition,
            offset,
            timestamp,
            timestamp_type,
            transaction: Transaction::None,
            key_len: content.key.as_ref().map_or(0, Vec::len),
            value_len: content.value.as_ref().map_or(0, Vec::len),
            header_count: content.headers.len(),
            content,
            marks: Marks::default(),
            decoded_key: None,
            decoded_value: None,
        }
    }

    /// The approximate size in memory.
    pub fn weight(&self) -> usize {
        let decoded = decoding_weight(&self.decoded_key) + decoding_weight(&self.decoded_value);
        self.content.weight() + decoded
    }

    /// Clips the decoded texts to the size of a preview.
    pub(super) fn clip_decoded(&mut self) {
        for decoding in [&mut self.decoded_key, &mut self.decoded_value] {
            if let Some(Ok(Decoded { text, .. })) = decoding {
                let is_end = |at: &usize| text.is_char_boundary(*at);
                let end = (0..=PREVIEW_BYTES).rev().find(is_end);
                text.truncate(end.unwrap_or_default());
                text.shrink_to_fit();
            }
        }
    }

    /// A copy of a record that a consumer has received.
    pub fn from_view(
        partition: i32,
        view: &RecordView<'_>,
        timestamp_type: Option<TimestampType>,
    ) -> Self {
        let record = Borrowed {
            view: *view,
            timestamp_type,
            transaction: Transaction::None,
        };
        record.to_record(partition, Keep::Whole)
    }

    /// Kafka's name for the source of the timestamp.
    pub fn timestamp_type_name(&self) -> Option<&'static str> {
        self.timestamp_type.map(|kind| match kind {
            TimestampType::CreateTime => "CreateTime",
            TimestampType::LogAppendTime => "LogAppendTime",
        })
    }
}

/// The bytes of memory that `decoding` owns.
pub(super) fn decoding_weight(decoding: &Decoding) -> usize {
    match decoding {
        Some(Ok(it)) => {
            let name = it.schema.as_ref().and_then(|it| it.name.as_ref());
            it.text.len() + name.map_or(0, String::len)
        }
        Some(Err(error)) => error.weight(),
        None => 0,
    }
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
            marks: Marks::default(),
            decoded_key: None,
            decoded_value: None,
        }
    }
}
