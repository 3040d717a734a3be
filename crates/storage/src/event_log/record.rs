//! A record before it is appended, and after it was read.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use ottla_records::{Header, RecordDraft, RecordView};
use ottla_types::{Saturate, WallMs};

use super::unsigned;

/// An upper bound of the bytes that the length fields and deltas add to a record or a header.
const FRAMING_BYTES: usize = 32;

/// A record to append. It borrows its parts, which can be text or bytes.
///
/// ```
/// use ottla_storage::Record;
///
/// let stock = 7_u32.to_be_bytes();
/// let update = Record::new(&stock).key("tea").header("user", "ada");
/// let removal = Record::tombstone("coffee");
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
#[must_use]
pub struct Record<'a> {
    pub(super) key: Option<&'a [u8]>,
    pub(super) value: Option<&'a [u8]>,
    headers: Vec<Header<'a>>,
}

impl<'a> Record<'a> {
    /// A record with this value, and without a key.
    pub fn new(value: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        Self {
            key: None,
            value: Some(value.as_ref()),
            headers: Vec::new(),
        }
    }

    /// A record without a value. With [`Keep::LatestPerKey`](super::Keep::LatestPerKey), it deletes the key.
    pub fn tombstone(key: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        Self {
            key: Some(key.as_ref()),
            value: None,
            headers: Vec::new(),
        }
    }

    /// Sets the key.
    pub fn key(mut self, key: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        self.key = Some(key.as_ref());
        self
    }

    /// Adds a header. A name may be repeated.
    pub fn header(mut self, name: &'a str, value: &'a (impl AsRef<[u8]> + ?Sized)) -> Self {
        self.headers.push(Header {
            key: name.as_bytes(),
            value: Some(value.as_ref()),
        });
        self
    }

    /// An upper bound of the encoded size.
    #[inline]
    pub(super) fn size_bound(&self) -> usize {
        let len = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
        let headers = self
            .headers
            .iter()
            .map(|it| FRAMING_BYTES + it.key.len() + len(it.value));
        FRAMING_BYTES + len(self.key) + len(self.value) + headers.sum::<usize>()
    }

    #[inline]
    pub(super) fn draft(&self, time: WallMs) -> RecordDraft<'_> {
        RecordDraft {
            headers: &self.headers,
            ..RecordDraft::new(time, self.key, self.value)
        }
    }
}

impl<'a, T: AsRef<[u8]> + ?Sized> From<&'a T> for Record<'a> {
    fn from(value: &'a T) -> Self {
        Self::new(value)
    }
}

/// A record that was read from a log.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Event {
    /// The position in the log.
    pub offset: u64,
    /// The key, if the record has one.
    pub key: Option<Vec<u8>>,
    /// The value; `None` for a [tombstone](Record::tombstone).
    pub value: Option<Vec<u8>>,
    /// The names and values of the headers, in order. Kafka's format allows a header without a value.
    pub headers: Vec<(String, Option<Vec<u8>>)>,
    timestamp_ms: i64,
}

impl Event {
    pub(super) const EMPTY: Self = Self {
        offset: 0,
        key: None,
        value: None,
        headers: Vec::new(),
        timestamp_ms: 0,
    };

    /// The record's timestamp, in whole milliseconds. In an [`EventLog`](super::EventLog), it is the time of the append.
    #[must_use]
    pub fn time(&self) -> SystemTime {
        UNIX_EPOCH + Duration::from_millis(self.timestamp_ms.max(0).saturate())
    }

    /// The value of the last header with this name.
    #[must_use]
    pub fn header(&self, name: &str) -> Option<&[u8]> {
        self.headers.iter().rfind(|it| it.0 == name)?.1.as_deref()
    }

    #[inline]
    pub(crate) fn of(record: &RecordView<'_>) -> Self {
        let mut event = Self::EMPTY;
        event.assign(record);
        event
    }

    /// Copies a record, and reuses the memory of the key and the value.
    #[inline]
    pub(super) fn assign(&mut self, record: &RecordView<'_>) {
        (self.offset, self.timestamp_ms) = (unsigned(record.offset), record.timestamp);
        copy(record.key, &mut self.key);
        copy(record.value, &mut self.value);
        if record.headers.count_left() > 0 || !self.headers.is_empty() {
            let owned = |it: Header<'_>| {
                (
                    String::from_utf8_lossy(it.key).into_owned(),
                    it.value.map(<[u8]>::to_vec),
                )
            };
            self.headers = record.headers.map(owned).collect();
        }
    }
}

#[inline]
fn copy(from: Option<&[u8]>, to: &mut Option<Vec<u8>>) {
    match (from, to) {
        (Some(from), Some(to)) => {
            to.clear();
            to.extend_from_slice(from);
        }
        (from, to) => *to = from.map(<[u8]>::to_vec),
    }
}
