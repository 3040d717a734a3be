//! The records of a batch of the current format (magic 2).

use std::iter::FusedIterator;

use ottla_types::Offset;

use crate::{
    BatchError, BatchHeader, RecordFault,
    cursor::{Cursor, Input, widen},
};

/// A record, borrowed from its batch, or from the buffer into which the batch was decompressed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RecordView<'a> {
    /// Offset of the record.
    pub offset: Offset,
    /// Timestamp in ms since the Unix epoch; -1 for none. If the leader set the timestamps of the
    /// batch, this is the time at which it appended the batch.
    pub timestamp: i64,
    /// The key; `None` for null.
    pub key: Option<&'a [u8]>,
    /// The value; `None` for null. On a compacted topic null deletes the key.
    pub value: Option<&'a [u8]>,
    /// The headers, in order.
    pub headers: Headers<'a>,
    /// Size of the record in the batch in bytes, before compression, with its length field.
    pub size_in_bytes: usize,
    /// The attributes byte of the record, which Kafka does not use yet: 0.
    pub attributes: u8,
}

/// A header of a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Header<'a> {
    /// The key. It should be UTF-8, but this is not checked when a batch is read.
    pub key: &'a [u8],
    /// The value; `None` for null.
    pub value: Option<&'a [u8]>,
}

/// The headers of a record: an iterator of [`Header`]s. They were checked together with the record,
/// so iterating does not fail.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Default)]
pub struct Headers<'a> {
    bytes: &'a [u8],
    count: u32,
}

impl<'a> Headers<'a> {
    /// Number of headers that the iterator has not returned yet.
    #[must_use]
    pub const fn count_left(&self) -> u32 {
        self.count
    }

    /// The headers that the iterator has not returned yet, encoded.
    pub(crate) const fn encoded(&self) -> &'a [u8] {
        self.bytes
    }
}

impl<'a> Iterator for Headers<'a> {
    type Item = Header<'a>;

    fn next(&mut self) -> Option<Header<'a>> {
        self.count = self.count.checked_sub(1)?;
        let mut cursor = Cursor::new(self.bytes);
        let header = read_header(&mut cursor).ok()?;
        self.bytes = cursor.rest();
        Some(header)
    }
}

/// The records of a [`BatchView`](crate::BatchView), in order. The iteration ends after the first
/// malformed record.
#[derive(Clone, Debug)]
pub struct Records<'a> {
    cursor: Cursor<'a>,
    base_offset: i64,
    base_timestamp: i64,
    append_time: Option<i64>,
    index: u32,
    count: u32,
}

impl<'a> Records<'a> {
    #[inline]
    pub(crate) fn new(header: &BatchHeader, cursor: Cursor<'a>) -> Result<Self, BatchError> {
        let count = u32::try_from(header.records_count)
            .map_err(|_| BatchError::RecordCount(header.records_count))?;
        Ok(Self {
            cursor,
            base_offset: header.base_offset,
            base_timestamp: header.base_timestamp,
            append_time: header.append_time(),
            index: 0,
            count,
        })
    }

    /// Skips all but the last `count` records, reading only their lengths. It stops at a malformed length, which `next` then reports.
    #[doc(hidden)]
    pub fn keep_last(&mut self, count: u32) {
        while self.index < self.count.saturating_sub(count) {
            let mut cursor = self.cursor;
            let length = read_length(&mut cursor)
                .ok()
                .and_then(|it| usize::try_from(it).ok());
            if length.and_then(|it| cursor.take(it)).is_none() {
                return;
            }
            (self.cursor, self.index) = (cursor, self.index.wrapping_add(1));
        }
    }

    #[inline]
    fn read(&mut self) -> Result<RecordView<'a>, RecordFault> {
        let raw = read_record(&mut self.cursor)?;
        if self.index.wrapping_add(1) == self.count && !self.cursor.rest().is_empty() {
            return Err(RecordFault::TrailingBytes);
        }
        Ok(raw.view(self.base_offset, self.base_timestamp, self.append_time))
    }
}

impl<'a> Iterator for Records<'a> {
    type Item = Result<RecordView<'a>, BatchError>;

    #[inline]
    fn next(&mut self) -> Option<Self::Item> {
        if self.index >= self.count {
            return None;
        }
        let index = self.index;
        let record = self.read().map_err(|fault| fault.at(index));
        self.index = if record.is_ok() {
            index.wrapping_add(1)
        } else {
            self.count
        };
        Some(record)
    }
}

impl FusedIterator for Records<'_> {}

/// A record as it is encoded, with offset and timestamp relative to those of the batch.
pub(crate) struct RawRecord<'a> {
    attributes: u8,
    timestamp_delta: i64,
    offset_delta: i32,
    key: Option<&'a [u8]>,
    value: Option<&'a [u8]>,
    headers: Headers<'a>,
    /// Size of the record, without its length field.
    length: usize,
    size_in_bytes: usize,
}

impl<'a> RawRecord<'a> {
    /// The record in a batch with this base offset, base timestamp and append time.
    #[inline]
    pub(crate) fn view(
        &self,
        base_offset: i64,
        base_timestamp: i64,
        append_time: Option<i64>,
    ) -> RecordView<'a> {
        RecordView {
            offset: Offset(base_offset.wrapping_add(i64::from(self.offset_delta))),
            timestamp: append_time
                .unwrap_or_else(|| base_timestamp.wrapping_add(self.timestamp_delta)),
            key: self.key,
            value: self.value,
            headers: self.headers,
            size_in_bytes: self.size_in_bytes,
            attributes: self.attributes,
        }
    }

    #[inline]
    pub(crate) fn skimmed(&self) -> Skimmed {
        Skimmed {
            length: widen(self.length),
            timestamp_delta: self.timestamp_delta,
            offset_delta: self.offset_delta,
            has_key: self.key.is_some(),
        }
    }
}

#[inline]
pub(crate) fn read_record<'a>(outer: &mut Cursor<'a>) -> Result<RawRecord<'a>, RecordFault> {
    let before = outer.rest().len();
    let length = read_length(outer)?;
    let body = usize::try_from(length)
        .map_err(|_| RecordFault::Length)
        .and_then(|length| outer.take(length).ok_or(RecordFault::Ended))?;
    let mut cursor = Cursor::new(body);
    let mut record = read_body(&mut cursor).map_err(|fault| match fault {
        // The bytes of the record end, not those of the batch: a field is longer than the record.
        RecordFault::Ended => RecordFault::Length,
        fault => fault,
    })?;
    if !cursor.rest().is_empty() {
        return Err(RecordFault::Remainder);
    }
    record.length = body.len();
    record.size_in_bytes = before.wrapping_sub(outer.rest().len());
    Ok(record)
}

#[inline]
fn read_body<'a>(cursor: &mut Cursor<'a>) -> Result<RawRecord<'a>, RecordFault> {
    let attributes = cursor.byte()?;
    let timestamp_delta = cursor.varlong()?;
    let offset_delta = cursor.varint()?;
    let key = read_nullable(cursor)?;
    let value = read_nullable(cursor)?;
    let declared = cursor.varint()?;
    let count = check_header_count(declared, widen(cursor.rest().len()))?;
    let bytes = cursor.rest();
    for _ in 0..count {
        read_header(cursor)?;
    }
    let headers_len = bytes.len().wrapping_sub(cursor.rest().len());
    Ok(RawRecord {
        attributes,
        timestamp_delta,
        offset_delta,
        key,
        value,
        headers: Headers {
            bytes: bytes.get(..headers_len).unwrap_or_default(),
            count,
        },
        length: 0,
        size_in_bytes: 0,
    })
}

/// Reads a byte array or null. Every negative length means null, as in Apache Kafka.
#[inline]
fn read_nullable<'a>(cursor: &mut Cursor<'a>) -> Result<Option<&'a [u8]>, RecordFault> {
    match usize::try_from(cursor.varint()?) {
        Ok(length) => cursor.take(length).map(Some).ok_or(RecordFault::Ended),
        Err(_) => Ok(None),
    }
}

fn read_header<'a>(cursor: &mut Cursor<'a>) -> Result<Header<'a>, RecordFault> {
    let length = cursor.varint()?;
    let key = usize::try_from(length)
        .map_err(|_| RecordFault::HeaderKey(length))
        .and_then(|length| cursor.take(length).ok_or(RecordFault::Ended))?;
    Ok(Header {
        key,
        value: read_nullable(cursor)?,
    })
}

#[inline]
fn read_length(input: &mut impl Input) -> Result<i32, RecordFault> {
    input.varint().map_err(|fault| match fault {
        RecordFault::Varint => RecordFault::LengthVarint,
        fault => fault,
    })
}

/// The number of headers, if the record can have so many. Each header takes at least two bytes, but
/// like Apache Kafka this only refuses more headers than there are bytes.
#[inline]
fn check_header_count(declared: i32, bytes_left: u64) -> Result<u32, RecordFault> {
    match u32::try_from(declared) {
        Ok(count) if u64::from(count) <= bytes_left => Ok(count),
        _ => Err(RecordFault::HeaderCount(declared)),
    }
}

/// The parts of a record that validation needs.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Skimmed {
    /// Size of the record, without its length field.
    pub(crate) length: u64,
    pub(crate) timestamp_delta: i64,
    pub(crate) offset_delta: i32,
    pub(crate) has_key: bool,
}

/// Checks the structure of the next record, without keeping its key, value and headers.
#[inline]
pub(crate) fn skim_record<I: Input>(input: &mut I) -> Result<Skimmed, RecordFault> {
    let length = read_length(input)?;
    let length = u64::try_from(length).map_err(|_| RecordFault::Length)?;
    let end = input.position().saturating_add(length);
    input.byte()?;
    let timestamp_delta = input.varlong()?;
    let offset_delta = input.varint()?;
    let has_key = skip_nullable(input, end)?;
    skip_nullable(input, end)?;
    let declared = input.varint()?;
    let left = end.saturating_sub(input.position());
    for _ in 0..check_header_count(declared, left)? {
        let key_length = input.varint()?;
        let key_length =
            u64::try_from(key_length).map_err(|_| RecordFault::HeaderKey(key_length))?;
        skip_within(input, end, key_length)?;
        skip_nullable(input, end)?;
    }
    match input.position().cmp(&end) {
        std::cmp::Ordering::Less => Err(RecordFault::Remainder),
        std::cmp::Ordering::Equal => Ok(Skimmed {
            length,
            timestamp_delta,
            offset_delta,
            has_key,
        }),
        std::cmp::Ordering::Greater => Err(RecordFault::Length),
    }
}

#[inline]
fn skip_nullable<I: Input>(input: &mut I, end: u64) -> Result<bool, RecordFault> {
    match u64::try_from(input.varint()?) {
        Ok(length) => skip_within(input, end, length).map(|()| true),
        Err(_) => Ok(false),
    }
}

#[inline]
fn skip_within<I: Input>(input: &mut I, end: u64, length: u64) -> Result<(), RecordFault> {
    if length > end.saturating_sub(input.position()) {
        return Err(RecordFault::Length);
    }
    input.skip(length)
}
