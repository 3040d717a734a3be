//! The reasons for which a leader refuses a batch from a producer.

use ottla_types::{ErrorCode, Offset};
use thiserror::Error;

use crate::{BatchError, CompressionError, RecordFault};

/// Why a batch is refused. Its `Display` is the error message of the response.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum Refusal {
    /// There is no complete batch.
    #[error("produce requests must have at least one record batch per partition")]
    NoBatch,
    /// There is more than one batch.
    #[error("produce requests are only allowed to contain exactly one record batch per partition")]
    ManyBatches,
    /// The batch has an old format (magic 0 or 1).
    #[error("produce requests are only allowed to contain record batches with magic version 2")]
    OldMagic,
    /// The size, the format version or the checksum of the batch is wrong.
    #[error(transparent)]
    Corrupt(BatchError),
    /// The batch is compressed with Zstandard, and the version of the request does not allow that.
    #[error("produce requests before version 7 are not allowed to use zstd compression")]
    ZstdTooEarly,
    /// The codec's number is unknown.
    #[error("codec {0} does not exist")]
    UnknownCodec(u8),
    /// The base offset is not 0, as it has to be in a batch from a producer.
    #[error("the base offset of the record batch should be 0, but it is {0}")]
    BaseOffset(Offset),
    /// The batch is larger than the topic allows.
    #[error("the record batch size of {size} bytes exceeds the maximum of {limit} bytes")]
    TooLarge {
        /// Size of the batch in bytes.
        size: usize,
        /// `max.message.bytes`.
        limit: usize,
    },
    /// The batch is larger than a segment of the log.
    #[error("the record batch size of {size} bytes exceeds the segment size of {limit} bytes")]
    LargerThanSegment {
        /// Size of the batch in bytes.
        size: usize,
        /// `segment.bytes`.
        limit: usize,
    },
    /// The last offset is below the base offset. Holds the difference.
    #[error("batch has an invalid last offset delta {0}")]
    OffsetRange(i32),
    /// The number of records is not that of the offsets between the first and the last.
    #[error("batch declares {declared} records and spans {spanned} offsets")]
    Count {
        /// Number of records in the header.
        declared: i32,
        /// Number of offsets from the first to the last.
        spanned: i64,
    },
    /// The batch is a control batch. Only brokers write those.
    #[error("clients are not allowed to write control records")]
    Control,
    /// The batch has a producer id, but its sequence number is negative.
    #[error("invalid sequence number {0} in record batch with a producer id")]
    Sequence(i32),
    /// A record is malformed, or the records cannot be decompressed.
    #[error(transparent)]
    Structure(BatchError),
    /// The relative offsets of the records in a compressed batch are not 0, 1, 2, and so on. Holds
    /// the first wrong one.
    #[error("offset delta {0} does not follow the record before")]
    OffsetDelta(i32),
    /// The settings of the topic exclude some of the records.
    #[error("one or more records have been rejected")]
    Records(Vec<RecordError>),
    /// The records cannot be compressed with the topic's codec.
    #[error("the record batch cannot be compressed again")]
    Rebuild,
    /// A record of a compressed batch is larger than `max.decompressed.message.bytes`.
    #[error("Invalid record size: {size} exceeds the configured maximum record size of {limit}.")]
    RecordTooLarge {
        /// Size of the record after decompression, in bytes.
        size: u64,
        /// The limit.
        limit: u64,
    },
}

impl Refusal {
    /// The error code for the response to the producer.
    #[must_use]
    pub fn code(&self) -> ErrorCode {
        match self {
            Self::NoBatch
            | Self::ManyBatches
            | Self::OldMagic
            | Self::BaseOffset(_)
            | Self::OffsetRange(_)
            | Self::Count { .. }
            | Self::Control
            | Self::RecordTooLarge { .. }
            | Self::Sequence(_) => ErrorCode::INVALID_RECORD,
            Self::Structure(BatchError::Compression(CompressionError::Limit(_))) => {
                ErrorCode::MESSAGE_TOO_LARGE
            }
            // Apache Kafka finds too few records.
            Self::Structure(BatchError::Compression(CompressionError::EndsEarlyInJava {
                ..
            })) => ErrorCode::INVALID_RECORD,
            // Apache Kafka does not expect these cases. The exceptions of its libraries become this
            // code.
            Self::Structure(
                BatchError::Compression(_)
                | BatchError::Record {
                    fault: RecordFault::LengthVarint,
                    ..
                },
            )
            | Self::UnknownCodec(_)
            | Self::OffsetDelta(_)
            | Self::Rebuild => ErrorCode::UNKNOWN_SERVER_ERROR,
            Self::Structure(_) => ErrorCode::INVALID_RECORD,
            Self::Corrupt(_) => ErrorCode::CORRUPT_MESSAGE,
            Self::ZstdTooEarly => ErrorCode::UNSUPPORTED_COMPRESSION_TYPE,
            Self::TooLarge { .. } => ErrorCode::MESSAGE_TOO_LARGE,
            Self::LargerThanSegment { .. } => ErrorCode::RECORD_LIST_TOO_LARGE,
            // A single record with a wrong timestamp determines the code.
            Self::Records(errors) if errors.iter().any(|error| error.kind.is_timestamp()) => {
                ErrorCode::INVALID_TIMESTAMP
            }
            Self::Records(_) => ErrorCode::INVALID_RECORD,
        }
    }

    /// The records because of which the batch is refused. Responses list them from version 8 on.
    ///
    /// Spec: KIP-467.
    #[must_use]
    pub fn record_errors(&self) -> &[RecordError] {
        match self {
            Self::Records(errors) => errors,
            _ => &[],
        }
    }
}

impl From<BatchError> for Refusal {
    fn from(error: BatchError) -> Self {
        match error {
            BatchError::Codec(codec) => Self::UnknownCodec(codec),
            other => Self::Structure(other),
        }
    }
}

/// A record that the settings of the topic exclude.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[error("record {index}: {kind}")]
pub struct RecordError {
    /// Position of the record in the batch, from 0.
    pub index: u32,
    /// Why the topic does not accept the record.
    pub kind: RecordErrorKind,
}

/// Why a topic does not accept a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
#[non_exhaustive]
pub enum RecordErrorKind {
    /// The topic is compacted, and the record has no key.
    #[error("Compacted topic cannot accept message without key")]
    NoKey,
    /// The timestamp is too far from the broker's time.
    #[error("timestamp {timestamp} is out of range, it should be within [{earliest}, {latest}]")]
    Timestamp {
        /// Timestamp of the record, in ms since the Unix epoch.
        timestamp: i64,
        /// The earliest timestamp that the topic accepts. Meaningless if the topic has no such
        /// limit, because the number wraps then.
        earliest: i64,
        /// The latest timestamp that the topic accepts.
        latest: i64,
    },
    /// The batch has the timestamp type `LogAppendTime`, which only leaders may set.
    #[error(
        "Invalid timestamp type in message. Producer should not set timestamp type to LogAppendTime."
    )]
    AppendTime,
}

impl RecordErrorKind {
    const fn is_timestamp(self) -> bool {
        matches!(self, Self::Timestamp { .. } | Self::AppendTime)
    }
}

/// Number of records that a refusal lists at most, so that the response stays small.
pub const MAX_RECORD_ERRORS: usize = 1_000;
