//! Errors of a partition log.

use std::{io, path::PathBuf};

use ottla_records::{BatchError, BuildError};
use ottla_types::{ErrorCode, Offset, ProducerEpoch, ProducerId};
use thiserror::Error;

use crate::fault::Fault;

/// The error for a file of a log whose version this release does not know.
pub(super) fn unknown_version(file: &str, version: i32) -> io::Error {
    let message = format!(
        "the {file} has version {version}, which this release cannot read. Start the release that wrote it"
    );
    io::Error::new(io::ErrorKind::Unsupported, message)
}

/// The disk failed, or a file is damaged.
#[derive(Clone, Debug, Error)]
#[non_exhaustive]
pub enum StorageError {
    /// An operation failed.
    #[error(transparent)]
    Io(#[from] Fault),
    /// An earlier write or sync failed. The log refuses all calls until it is opened again.
    #[error("the log is out of service since an earlier failure")]
    Latched(#[source] Fault),
    /// Another process, such as a running broker, has locked the log's directory or the log directory above it.
    #[error("another process is using {}. To read its records, use ottla_storage::PartitionReader", .0.display())]
    InUse(PathBuf),
    /// The log was closed.
    #[error("the log is closed")]
    Closed,
    /// A file is damaged.
    #[error("{} at byte {position}", path.display())]
    Corrupt {
        /// The file.
        path: PathBuf,
        /// The first damaged byte.
        position: u64,
        /// The damage found there.
        #[source]
        source: BatchError,
    },
}

impl StorageError {
    /// The base offset of the damaged segment that has caused the error.
    #[doc(hidden)]
    #[must_use]
    pub fn damaged_segment(&self) -> Option<Offset> {
        match self {
            Self::Corrupt { path, .. } => crate::file_names::base_of(path),
            Self::Io(_) | Self::Latched(_) | Self::InUse(_) | Self::Closed => None,
        }
    }

    /// The failed operation, of this call or an earlier one.
    #[must_use]
    pub const fn fault(&self) -> Option<&Fault> {
        match self {
            Self::Io(fault) | Self::Latched(fault) => Some(fault),
            Self::InUse(_) | Self::Closed | Self::Corrupt { .. } => None,
        }
    }

    /// The protocol error.
    #[must_use]
    pub const fn code(&self) -> ErrorCode {
        match self {
            Self::Io(_) | Self::Latched(_) | Self::InUse(_) | Self::Closed => {
                ErrorCode::KAFKA_STORAGE_ERROR
            }
            Self::Corrupt { .. } => ErrorCode::CORRUPT_MESSAGE,
        }
    }
}

/// Why batches were not appended. The log is unchanged.
#[derive(Clone, Debug, Error)]
#[non_exhaustive]
pub enum AppendError {
    /// There is no batch.
    #[error("no batch to append")]
    Empty,
    /// Sequence numbers do not follow the last ones of the producer.
    #[error("producer {producer_id} epoch {epoch}: sequence {sequence} does not follow {last}")]
    OutOfOrderSequence {
        /// The producer.
        producer_id: ProducerId,
        /// Its epoch in the batch.
        epoch: ProducerEpoch,
        /// First sequence number of the batch.
        sequence: i32,
        /// Last sequence number in the log, -1 for none.
        last: i32,
    },
    /// The producer was fenced by a newer epoch.
    #[error("producer {producer_id}: epoch {epoch} is older than {current}")]
    InvalidProducerEpoch {
        /// The producer.
        producer_id: ProducerId,
        /// Its epoch in the batch.
        epoch: ProducerEpoch,
        /// The epoch in the log.
        current: ProducerEpoch,
    },
    /// A batch outside a transaction while the producer has one open.
    #[error("producer {0} has an open transaction")]
    InvalidTxnState(ProducerId),
    /// A batch would begin a transaction that was not verified with its coordinator, or has ended
    /// since.
    #[error("no transaction of producer {0} was confirmed")]
    UnverifiedTransaction(ProducerId),
    /// A transaction marker of a coordinator that was replaced.
    #[error("coordinator epoch {epoch} is older than {current}")]
    TransactionCoordinatorFenced {
        /// Epoch in the marker.
        epoch: i32,
        /// Last epoch in the log.
        current: i32,
    },
    /// A batch is damaged.
    #[error("batch cannot be appended")]
    Corrupt(#[source] BatchError),
    /// The records do not fit a batch.
    #[error("records make no batch")]
    Unfit(#[source] BuildError),
    /// The offsets of replicated batches do not rise, or begin before the end of the log.
    #[error("batch at offset {first} behind offset {end}")]
    OffsetsOutOfOrder {
        /// First offset of the batch.
        first: Offset,
        /// The lowest offset that is allowed there.
        end: Offset,
    },
    /// There is no space on the disk. The append may be tried again.
    #[error("no space")]
    NoSpace(#[source] Fault),
    /// The disk failed.
    #[error(transparent)]
    Storage(#[from] StorageError),
    /// A record for a compacted log has no key.
    #[error("a compacted log needs a key in every record")]
    MissingKey,
}

impl AppendError {
    /// The protocol error.
    #[must_use]
    pub const fn code(&self) -> ErrorCode {
        match self {
            Self::Empty | Self::Unfit(_) | Self::MissingKey => ErrorCode::INVALID_RECORD,
            Self::OutOfOrderSequence { .. } => ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER,
            Self::InvalidProducerEpoch { .. } => ErrorCode::INVALID_PRODUCER_EPOCH,
            Self::InvalidTxnState(_) | Self::UnverifiedTransaction(_) => {
                ErrorCode::INVALID_TXN_STATE
            }
            Self::TransactionCoordinatorFenced { .. } => ErrorCode::TRANSACTION_COORDINATOR_FENCED,
            Self::Corrupt(_) => ErrorCode::CORRUPT_MESSAGE,
            Self::OffsetsOutOfOrder { .. } => ErrorCode::UNKNOWN_SERVER_ERROR,
            Self::NoSpace(_) | Self::Storage(_) => ErrorCode::KAFKA_STORAGE_ERROR,
        }
    }
}

/// Why nothing was read.
#[derive(Clone, Debug, Error)]
#[non_exhaustive]
pub enum ReadError {
    /// The offset lies outside the log.
    #[error("offset is not within [{start}, {end}]")]
    OutOfRange {
        /// First offset of the log; of a tiered log, the first local one.
        start: Offset,
        /// The offset after the last one.
        end: Offset,
    },
    /// A batch is damaged.
    #[error("the batch at offset {at} cannot be read")]
    Corrupt {
        /// An offset in the batch.
        at: Offset,
        /// The damage found in the batch.
        #[source]
        source: BatchError,
    },
    /// The disk failed.
    #[error(transparent)]
    Storage(#[from] StorageError),
}

impl ReadError {
    /// The protocol error.
    #[must_use]
    pub const fn code(&self) -> ErrorCode {
        match self {
            Self::OutOfRange { .. } => ErrorCode::OFFSET_OUT_OF_RANGE,
            Self::Corrupt { .. } => ErrorCode::CORRUPT_MESSAGE,
            Self::Storage(error) => error.code(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use rustix::io::Errno;

    use super::*;

    #[test]
    fn a_lack_of_descriptors_loses_nothing() {
        let fault = |error: io::Error| Fault::new("open", Path::new("t-0/0.log"), error);
        let of = |errno: Errno| fault(io::Error::from_raw_os_error(errno.raw_os_error()));
        assert!(of(Errno::MFILE).is_shortage() && of(Errno::NFILE).is_no_descriptor());
        assert!(of(Errno::NOSPC).is_shortage() && !of(Errno::NOSPC).is_no_descriptor());
        assert!(!of(Errno::IO).is_shortage());
    }
}
