//! The errors of reading batches and records.

use thiserror::Error;

use crate::CompressionError;

/// Why a batch cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum BatchError {
    /// The bytes end before the batch does.
    #[error("batch needs {needed} bytes, {available} are there")]
    Truncated {
        /// Size of the batch in bytes, or of its header if the size is not known yet.
        needed: usize,
        /// Number of bytes that are there.
        available: usize,
    },
    /// The size field is negative, or smaller than the smallest batch.
    #[error("batch declares {size} bytes after its size field")]
    Size {
        /// The content of the size field.
        size: i32,
    },
    /// The format version (magic) is unknown, or not the one that the function reads.
    #[error("magic {0} is not a known record format")]
    Magic(i8),
    /// The stored checksum is not the checksum of the bytes.
    #[error("stored checksum {stored:#010x}, computed {computed:#010x}")]
    Crc {
        /// The checksum in the batch.
        stored: u32,
        /// The checksum of the bytes.
        computed: u32,
    },
    /// The attributes hold the number of a codec that does not exist.
    #[error("codec {0} does not exist")]
    Codec(u8),
    /// The number of records in the header is negative.
    #[error("batch declares {0} records")]
    RecordCount(i32),
    /// A record is malformed.
    #[error("record {index}: {fault}")]
    Record {
        /// Position of the record in its batch, from 0.
        index: u32,
        /// Why the record cannot be read.
        fault: RecordFault,
    },
    /// The records cannot be decompressed.
    #[error(transparent)]
    Compression(#[from] CompressionError),
    /// A compressed message of an old format contains another compressed message.
    #[error("compressed message inside a compressed message")]
    Nested,
}

/// Why a record cannot be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum RecordFault {
    /// The batch ends inside the record.
    #[error("the batch ends inside it")]
    Ended,
    /// A variable-length integer does not end within the longest form of its type.
    #[error("a variable-length integer does not end")]
    Varint,
    /// The same for the variable-length integer that holds the record's length.
    #[error("its length does not end")]
    LengthVarint,
    /// The length of the record is negative, or one of its fields is longer than the record.
    #[error("a field passes its declared length")]
    Length,
    /// The record's length is larger than its fields.
    #[error("bytes remain before its declared end")]
    Remainder,
    /// Bytes remain after the last record of the batch.
    #[error("bytes remain after the last record")]
    TrailingBytes,
    /// The number of headers is negative, or larger than the number of bytes that remain in the
    /// record.
    #[error("declares {0} headers")]
    HeaderCount(i32),
    /// The key of a header has a negative length.
    #[error("a header key has length {0}")]
    HeaderKey(i32),
    /// The batch cannot be decompressed up to the end of the record.
    #[error(transparent)]
    Compression(#[from] CompressionError),
    /// The record's offset is outside those of its batch, or not above that of the previous record.
    #[error("its offset is out of order")]
    Offset,
}

impl RecordFault {
    /// The error of the batch whose record `index` has this fault.
    pub(crate) fn at(self, index: u32) -> BatchError {
        match self {
            Self::Compression(error) => BatchError::Compression(error),
            fault => BatchError::Record { index, fault },
        }
    }
}
