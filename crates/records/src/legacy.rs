//! Message sets, the formats (magic 0 and 1) that Kafka wrote before version 0.11. They are read;
//! they are written only when compaction removes some messages of a compressed one.
//!
//! ```text
//!  0 offset i64 | 8 size i32 | 12 crc u32 (CRC-32 of the rest) | 16 magic i8 | 17 attributes i8
//! 18 timestamp i64 (magic 1 only) | key: i32 length, bytes | value: i32 length, bytes
//! ```
//! A compressed message is a wrapper: its value contains other messages, and its offset is that of
//! the last one inside. The offsets inside are relative to the first message in magic 1, and
//! absolute in magic 0.

use std::iter::FusedIterator;

use ottla_types::Offset;

use crate::{
    BatchError, Compression, Decompressor, RecordFault, RecordView, TimestampType,
    compression::Framing,
    cursor::Cursor,
    header::{LOG_APPEND_TIME_BIT, MAGIC_OFFSET, whole_size},
    record::Headers,
};

mod rebuild;

pub use rebuild::rebuild_legacy;

/// The header of a message of format version (magic) 0 or 1.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LegacyHeader {
    offset: i64,
    size: i32,
    crc: u32,
    magic: i8,
    attributes: i16,
    timestamp: i64,
}

impl LegacyHeader {
    /// Decodes the header at the beginning of `bytes`: 18 bytes in format version 0, 26 in version
    /// 1.
    ///
    /// # Errors
    /// - [`BatchError::Truncated`] if `bytes` ends before the header does.
    /// - [`BatchError::Magic`] if the message has another format version.
    /// - [`BatchError::Size`] if the size field is smaller than that of the smallest message.
    pub fn parse(bytes: &[u8]) -> Result<Self, BatchError> {
        let available = bytes.len();
        let short = |needed| BatchError::Truncated { needed, available };
        let magic = bytes.get(MAGIC_OFFSET).ok_or_else(|| short(FRONT_V0))?;
        let (front, min_size) = match magic {
            0 => (FRONT_V0, OVERHEAD_V0),
            1 => (FRONT_V1, OVERHEAD_V1),
            _ => return Err(BatchError::Magic(magic.cast_signed())),
        };
        let header = Self::decode(bytes).ok_or_else(|| short(front))?;
        if header.size < min_size {
            return Err(BatchError::Size { size: header.size });
        }
        Ok(header)
    }

    fn decode(bytes: &[u8]) -> Option<Self> {
        let mut cursor = Cursor::new(bytes);
        let mut header = Self {
            offset: cursor.i64()?,
            size: cursor.i32()?,
            crc: cursor.u32()?,
            magic: cursor.i8()?,
            attributes: i16::from(cursor.u8()?),
            timestamp: NO_TIMESTAMP,
        };
        if header.magic > 0 {
            header.timestamp = cursor.i64()?;
        }
        Some(header)
    }

    /// Format version: 0 or 1.
    #[must_use]
    pub const fn magic(&self) -> i8 {
        self.magic
    }

    /// Offset of the message. That of a wrapper is the offset of the last message inside.
    #[must_use]
    pub const fn offset(&self) -> Offset {
        Offset(self.offset)
    }

    /// Size of the whole message in bytes, with its header.
    #[must_use]
    pub fn size_in_bytes(&self) -> usize {
        whole_size(self.size)
    }

    /// The stored checksum, a CRC-32.
    #[must_use]
    pub const fn crc(&self) -> u32 {
        self.crc
    }

    /// The codec with which a wrapper is compressed; [`Compression::None`] for a plain message.
    ///
    /// # Errors
    /// [`BatchError::Codec`] if the codec's number is unknown in these formats.
    pub fn compression(&self) -> Result<Compression, BatchError> {
        match Compression::from_attributes(self.attributes)? {
            // Kafka has never written Zstandard in these formats, and does not read it either.
            Compression::Zstd => Err(BatchError::Codec(4)),
            codec => Ok(codec),
        }
    }

    /// The source of the timestamp; `None` in format version 0, which has no timestamps.
    #[must_use]
    pub const fn timestamp_type(&self) -> Option<TimestampType> {
        if self.magic == 0 {
            None
        } else if self.attributes & LOG_APPEND_TIME_BIT == 0 {
            Some(TimestampType::CreateTime)
        } else {
            Some(TimestampType::LogAppendTime)
        }
    }

    /// Timestamp in ms since the Unix epoch; -1 in format version 0. That of a wrapper is the
    /// largest timestamp inside.
    #[must_use]
    pub const fn timestamp(&self) -> i64 {
        self.timestamp
    }
}

/// A message of format version (magic) 0 or 1, borrowed from the bytes that hold it. It is either a
/// single record, or a compressed wrapper around several.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LegacyBatch<'a> {
    header: LegacyHeader,
    bytes: &'a [u8],
}

impl<'a> LegacyBatch<'a> {
    /// Parses the message at the beginning of `bytes`. Also returns the bytes after it. The
    /// checksum is not compared: see [`check_crc`](Self::check_crc).
    ///
    /// # Errors
    /// The errors of [`LegacyHeader::parse`], and [`BatchError::Truncated`] if `bytes` ends before the message
    /// does.
    pub fn parse(bytes: &'a [u8]) -> Result<(Self, &'a [u8]), BatchError> {
        let header = LegacyHeader::parse(bytes)?;
        let needed = header.size_in_bytes();
        let (bytes, rest) = bytes
            .split_at_checked(needed)
            .ok_or(BatchError::Truncated {
                needed,
                available: bytes.len(),
            })?;
        Ok((Self { header, bytes }, rest))
    }

    /// The decoded header.
    #[must_use]
    pub const fn header(&self) -> &LegacyHeader {
        &self.header
    }

    /// The bytes of the whole message.
    #[must_use]
    pub const fn bytes(&self) -> &'a [u8] {
        self.bytes
    }

    /// Compares the stored checksum with that of the bytes.
    ///
    /// # Errors
    /// [`BatchError::Crc`] if they differ.
    pub fn check_crc(&self) -> Result<(), BatchError> {
        let computed = crc32fast::hash(self.bytes.get(MAGIC_OFFSET..).unwrap_or_default());
        if computed == self.header.crc {
            return Ok(());
        }
        Err(BatchError::Crc {
            stored: self.header.crc,
            computed,
        })
    }

    /// The records: the message itself, or those inside a wrapper. A wrapper is decompressed into a
    /// buffer of `decompressor`, from which the records then borrow.
    ///
    /// # Errors
    /// - [`BatchError::Codec`] if the codec's number is unknown.
    /// - [`BatchError::Compression`] if the wrapper cannot be decompressed.
    /// - [`BatchError::Record`] if a field is longer than the message, or the wrapper contains no
    ///   messages.
    pub fn records<'d>(
        &self,
        decompressor: &'d mut Decompressor,
    ) -> Result<LegacyRecords<'d>, BatchError>
    where
        'a: 'd,
    {
        let (key, value) = self.key_and_value()?;
        let codec = self.header.compression()?;
        if codec == Compression::None {
            return Ok(LegacyRecords(State::Plain(Some(
                self.record(key, value, None),
            ))));
        }
        let value = value.ok_or_else(|| RecordFault::Ended.at(0))?;
        let framing = if self.header.magic == 0 {
            Framing::Magic0
        } else {
            Framing::Standard
        };
        let plain = decompressor.decompress_framed(codec, framing, value)?;
        Wrapper::open(self.header, plain)
            .map(|wrapper| LegacyRecords(State::Wrapped(Some(wrapper))))
    }

    fn key_and_value(&self) -> Result<(Nullable<'a>, Nullable<'a>), BatchError> {
        let front = if self.header.magic == 0 {
            FRONT_V0
        } else {
            FRONT_V1
        };
        let mut cursor = Cursor::new(self.bytes.get(front..).unwrap_or_default());
        let key = read_nullable(&mut cursor)?;
        Ok((key, read_nullable(&mut cursor)?))
    }

    fn record(
        &self,
        key: Nullable<'a>,
        value: Nullable<'a>,
        append_time: Option<i64>,
    ) -> RecordView<'a> {
        RecordView {
            offset: self.header.offset(),
            timestamp: match append_time {
                Some(time) if self.header.magic > 0 => time,
                _ => self.header.timestamp,
            },
            key,
            value,
            headers: Headers::default(),
            size_in_bytes: self.bytes.len(),
            attributes: 0,
        }
    }
}

type Nullable<'a> = Option<&'a [u8]>;

fn read_nullable<'a>(cursor: &mut Cursor<'a>) -> Result<Nullable<'a>, BatchError> {
    let ended = RecordFault::Ended.at(0);
    match usize::try_from(cursor.i32().ok_or(ended)?) {
        Ok(length) => cursor.take(length).map(Some).ok_or(ended),
        Err(_) => Ok(None),
    }
}

/// The records of a [`LegacyBatch`], in order. The iteration ends after the first malformed one.
#[derive(Clone, Debug)]
pub struct LegacyRecords<'a>(State<'a>);

#[derive(Clone, Debug)]
enum State<'a> {
    Plain(Option<RecordView<'a>>),
    Wrapped(Option<Wrapper<'a>>),
}

#[derive(Clone, Debug)]
struct Wrapper<'a> {
    rest: &'a [u8],
    magic: i8,
    /// The number to add to the offsets inside.
    offset_base: i64,
    append_time: Option<i64>,
    index: u32,
}

impl<'a> Wrapper<'a> {
    fn open(header: LegacyHeader, plain: &'a [u8]) -> Result<Self, BatchError> {
        let mut last_inner = None;
        let mut rest = plain;
        while let Some((message, after)) = next_inner(rest)? {
            last_inner = Some(message.header.offset);
            rest = after;
        }
        let last_inner = last_inner.ok_or_else(|| RecordFault::Ended.at(0))?;
        let offset_base = match (header.magic, header.offset) {
            // Some clients left the offset of the wrapper at 0.
            (0, _) | (_, 0) => 0,
            (_, offset) if offset < last_inner => return Err(RecordFault::Length.at(0)),
            (_, offset) => offset.wrapping_sub(last_inner),
        };
        Ok(Self {
            rest: plain,
            magic: header.magic,
            offset_base,
            append_time: (header.timestamp_type() == Some(TimestampType::LogAppendTime))
                .then_some(header.timestamp),
            index: 0,
        })
    }

    fn read(&mut self) -> Result<Option<RecordView<'a>>, BatchError> {
        let Some((message, rest)) = next_inner(self.rest)? else {
            return Ok(None);
        };
        if message.header.magic != self.magic {
            return Err(BatchError::Magic(message.header.magic));
        }
        if message.header.compression()? != Compression::None {
            return Err(BatchError::Nested);
        }
        message.check_crc()?;
        let (key, value) = message.key_and_value()?;
        let mut record = message.record(key, value, self.append_time);
        record.offset = record.offset.plus(self.offset_base);
        self.rest = rest;
        self.index = self.index.saturating_add(1);
        Ok(Some(record))
    }
}

/// The next message inside a wrapper, and the bytes after it. An incomplete message at the end is
/// ignored, as in Apache Kafka.
fn next_inner(rest: &[u8]) -> Result<Option<(LegacyBatch<'_>, &[u8])>, BatchError> {
    match LegacyBatch::parse(rest) {
        Ok(found) => Ok(Some(found)),
        Err(BatchError::Truncated { .. }) => Ok(None),
        Err(error) => Err(error),
    }
}

impl<'a> Iterator for LegacyRecords<'a> {
    type Item = Result<RecordView<'a>, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        match &mut self.0 {
            State::Plain(record) => record.take().map(Ok),
            State::Wrapped(wrapper) => {
                let item = wrapper.as_mut()?.read().transpose();
                if !matches!(item, Some(Ok(_))) {
                    *wrapper = None;
                }
                item
            }
        }
    }
}

impl FusedIterator for LegacyRecords<'_> {}

/// Length of the header in format versions 0 and 1, in bytes.
const FRONT_V0: usize = 18;
const FRONT_V1: usize = 26;
/// Value of the size field in a message with neither key nor value, the smallest possible one.
const OVERHEAD_V0: i32 = 14;
const OVERHEAD_V1: i32 = 22;
const NO_TIMESTAMP: i64 = -1;
