//! Batches of all three formats, for logs that were written by old and new versions of Kafka.

use ottla_types::Offset;

use crate::{
    BatchError, BatchHeader, BatchView, Compression, Decompressor, LegacyBatch, LegacyHeader,
    LegacyRecords, RecordView, Records, TimestampType, header::MAGIC_OFFSET,
};

/// The header of a batch of any format.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AnyHeader {
    /// Format version (magic) 2, which Kafka has written since 0.11.
    V2(BatchHeader),
    /// Format version 0 or 1.
    Legacy(LegacyHeader),
}

impl AnyHeader {
    /// Decodes the header at the beginning of `bytes`. [`HEADER_LEN`](crate::HEADER_LEN) bytes (61)
    /// are enough for every format; the rest of the batch need not be there.
    ///
    /// # Errors
    /// The errors of [`BatchHeader::parse`] and [`LegacyHeader::parse`].
    pub fn parse(bytes: &[u8]) -> Result<Self, BatchError> {
        match bytes.get(MAGIC_OFFSET) {
            Some(0 | 1) => LegacyHeader::parse(bytes).map(Self::Legacy),
            _ => BatchHeader::parse(bytes).map(Self::V2),
        }
    }

    /// Size of the whole batch in bytes.
    #[must_use]
    pub fn size_in_bytes(&self) -> usize {
        match self {
            Self::V2(header) => header.size_in_bytes(),
            Self::Legacy(header) => header.size_in_bytes(),
        }
    }

    /// Format version: 0, 1 or 2.
    #[must_use]
    pub const fn magic(&self) -> i8 {
        match self {
            Self::V2(_) => 2,
            Self::Legacy(header) => header.magic(),
        }
    }

    /// Offset of the last record.
    #[must_use]
    pub fn last_offset(&self) -> Offset {
        match self {
            Self::V2(header) => header.last_offset(),
            Self::Legacy(header) => header.offset(),
        }
    }

    /// Largest timestamp of the records in ms since the Unix epoch, or -1 if they have none.
    #[must_use]
    pub const fn max_timestamp(&self) -> i64 {
        match self {
            Self::V2(header) => header.max_timestamp(),
            Self::Legacy(header) => header.timestamp(),
        }
    }

    /// The source of the timestamps; `None` in format version 0, which has no timestamps.
    #[must_use]
    pub const fn timestamp_type(&self) -> Option<TimestampType> {
        match self {
            Self::V2(header) => Some(header.timestamp_type()),
            Self::Legacy(header) => header.timestamp_type(),
        }
    }

    /// The stored checksum: CRC-32C in format version 2, CRC-32 in the older ones.
    #[must_use]
    pub const fn crc(&self) -> u32 {
        match self {
            Self::V2(header) => header.crc(),
            Self::Legacy(header) => header.crc(),
        }
    }

    /// The codec with which the records are compressed.
    ///
    /// # Errors
    /// [`BatchError::Codec`] if the codec's number is unknown.
    pub fn compression(&self) -> Result<Compression, BatchError> {
        match self {
            Self::V2(header) => header.compression(),
            Self::Legacy(header) => header.compression(),
        }
    }
}

/// A batch of any format, borrowed from the bytes that hold it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AnyBatch<'a> {
    /// Format version (magic) 2.
    V2(BatchView<'a>),
    /// Format version 0 or 1.
    Legacy(LegacyBatch<'a>),
}

impl<'a> AnyBatch<'a> {
    /// Parses the batch at the beginning of `bytes`. Also returns the bytes after it. The checksum
    /// is not compared: see [`check_crc`](Self::check_crc).
    ///
    /// # Errors
    /// The errors of [`BatchView::parse`] and [`LegacyBatch::parse`].
    pub fn parse(bytes: &'a [u8]) -> Result<(Self, &'a [u8]), BatchError> {
        match bytes.get(MAGIC_OFFSET) {
            Some(0 | 1) => {
                LegacyBatch::parse(bytes).map(|(batch, rest)| (Self::Legacy(batch), rest))
            }
            _ => BatchView::parse(bytes).map(|(batch, rest)| (Self::V2(batch), rest)),
        }
    }

    /// The decoded header.
    #[must_use]
    pub const fn header(&self) -> AnyHeader {
        match self {
            Self::V2(batch) => AnyHeader::V2(*batch.header()),
            Self::Legacy(batch) => AnyHeader::Legacy(*batch.header()),
        }
    }

    /// The bytes of the whole batch.
    #[must_use]
    pub const fn bytes(&self) -> &'a [u8] {
        match self {
            Self::V2(batch) => batch.bytes(),
            Self::Legacy(batch) => batch.bytes(),
        }
    }

    /// Compares the stored checksum with that of the bytes.
    ///
    /// # Errors
    /// [`BatchError::Crc`] if they differ.
    pub fn check_crc(&self) -> Result<(), BatchError> {
        match self {
            Self::V2(batch) => batch.check_crc(),
            Self::Legacy(batch) => batch.check_crc(),
        }
    }

    /// Offset of the first record. For a compressed batch of format version 0 or 1 the batch is
    /// decompressed, because its header does not hold that offset.
    ///
    /// # Errors
    /// The errors of [`LegacyBatch::records`].
    pub fn base_offset(&self, decompressor: &mut Decompressor) -> Result<Offset, BatchError> {
        match self {
            Self::V2(batch) => Ok(batch.base_offset()),
            Self::Legacy(batch) => match batch.records(decompressor)?.next() {
                Some(first) => first.map(|record| record.offset),
                None => Ok(batch.header().offset()),
            },
        }
    }

    /// The records of the batch. A compressed batch is decompressed into a buffer of
    /// `decompressor`, from which the records then borrow.
    ///
    /// # Errors
    /// The errors of [`BatchView::records`] and [`LegacyBatch::records`].
    pub fn records<'d>(
        &self,
        decompressor: &'d mut Decompressor,
    ) -> Result<AnyRecords<'d>, BatchError>
    where
        'a: 'd,
    {
        match self {
            Self::V2(batch) => batch.records(decompressor).map(AnyRecords::V2),
            Self::Legacy(batch) => batch.records(decompressor).map(AnyRecords::Legacy),
        }
    }
}

/// The records of an [`AnyBatch`], in order. The iteration ends after the first malformed record.
#[derive(Clone, Debug)]
pub enum AnyRecords<'a> {
    /// Records of format version (magic) 2.
    V2(Records<'a>),
    /// Records of format version 0 or 1.
    Legacy(LegacyRecords<'a>),
}

impl<'a> Iterator for AnyRecords<'a> {
    type Item = Result<RecordView<'a>, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        match self {
            Self::V2(records) => records.next(),
            Self::Legacy(records) => records.next(),
        }
    }
}

/// Iterates over the batches in `bytes`, whose formats may differ.
///
/// An incomplete batch at the end is left out, because a Fetch response may cut off its last batch.
/// Any other malformed batch is returned as an error, after which the iteration ends.
#[must_use]
pub const fn any_batches(bytes: &[u8]) -> AnyBatches<'_> {
    AnyBatches { rest: bytes }
}

/// The iterator that [`any_batches`] returns.
#[derive(Clone, Debug)]
pub struct AnyBatches<'a> {
    rest: &'a [u8],
}

impl<'a> AnyBatches<'a> {
    /// The bytes after the last batch that was returned. At the end of the iteration they are the
    /// incomplete last batch, if there is one.
    #[must_use]
    pub const fn rest(&self) -> &'a [u8] {
        self.rest
    }
}

impl<'a> Iterator for AnyBatches<'a> {
    type Item = Result<AnyBatch<'a>, BatchError>;

    fn next(&mut self) -> Option<Self::Item> {
        match AnyBatch::parse(self.rest) {
            Ok((batch, rest)) => {
                self.rest = rest;
                Some(Ok(batch))
            }
            Err(BatchError::Truncated { .. }) => None,
            Err(error) => {
                self.rest = &[];
                Some(Err(error))
            }
        }
    }
}
