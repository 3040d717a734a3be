//! The one error type of an event log, and its conversion from the errors of the engine.

use std::{
    error::Error,
    io,
    ops::Range,
    path::{Path, PathBuf},
};

use ottla_types::Offset;

use super::{APPEND_BYTES_MAX, unsigned};
use crate::{
    fault::Fault,
    log::{AppendError, CleanError, OpenError, ReadError, StorageError},
};

/// Why a call of an [`EventLog`](super::EventLog) failed.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum EventLogError {
    /// Another log has the directory open.
    #[error("{} is already open, in this process or in another. To read its records, use ottla_storage::PartitionReader", .0.display())]
    InUse(PathBuf),
    /// The directory is a partition or a log directory of a broker.
    #[error("{} belongs to a broker. To read its records, use ottla_storage::DirectoryReader or PartitionReader", .0.display())]
    OwnedByBroker(PathBuf),
    /// An option has a value outside its range.
    #[error("{0}")]
    InvalidOption(String),
    /// Stored records are damaged or missing. Restore the directory, or [repair](super::EventLogOptions::repair) it.
    #[error("{} is damaged: {reason}. Restore it, or give up those records with EventLogOptions::repair", dir.display())]
    #[non_exhaustive]
    Damaged {
        /// The directory of the log.
        dir: PathBuf,
        /// A description of the first damage.
        reason: String,
    },
    /// The log keeps the latest record of each key, and a record has none.
    #[error("a log with Keep::LatestPerKey needs a key in every record")]
    MissingKey,
    /// The records of one append have more than 64 MiB, including their framing.
    #[error("one append takes at most {} MiB", APPEND_BYTES_MAX >> 20)]
    TooLarge,
    /// The offset is before the start of the log, or after its end.
    #[error("the offset is outside the log, which starts at {start} and ends at {end}")]
    #[non_exhaustive]
    OutOfRange {
        /// The start offset of the log.
        start: u64,
        /// The end offset of the log.
        end: u64,
    },
    /// The file system failed. An append that [lacked space](Fault::is_no_space) can be retried. After any other failed write or
    /// sync, calls fail until the log is reopened, and its unsynced records may or may not be there.
    #[error("{}", with_cause(.0))]
    Io(Fault),
}

/// The text of a fault with that of the operating system, which names a full disk.
fn with_cause(fault: &Fault) -> String {
    let cause = fault.source();
    cause.map_or_else(|| fault.to_string(), |cause| format!("{fault}: {cause}"))
}

impl EventLogError {
    pub(super) fn is_no_space(&self) -> bool {
        matches!(self, Self::Io(fault) if fault.is_no_space())
    }

    pub(super) fn hole(dir: &Path, offsets: &Range<Offset>) -> Self {
        Self::damaged(
            dir,
            format!(
                "the offsets {} to {} cannot be read",
                offsets.start,
                offsets.end.plus(-1)
            ),
        )
    }

    fn damaged(dir: &Path, reason: String) -> Self {
        Self::Damaged {
            dir: dir.to_owned(),
            reason,
        }
    }

    /// An error that the calls of an event log are not expected to cause.
    fn other(dir: &Path, cause: impl Error + Send + Sync + 'static) -> Self {
        Self::Io(Fault::new("use", dir, io::Error::other(cause)))
    }
}

/// An error of the engine.
pub(super) trait Cause {
    /// The error for the log in `dir`.
    fn in_dir(self, dir: &Path) -> EventLogError;
}

impl Cause for StorageError {
    fn in_dir(self, dir: &Path) -> EventLogError {
        match self {
            Self::Io(fault) | Self::Latched(fault) => EventLogError::Io(fault),
            Self::Corrupt { ref source, .. } => {
                EventLogError::damaged(dir, format!("{self}: {source}"))
            }
            Self::InUse(path) => EventLogError::InUse(path),
            Self::Closed => EventLogError::other(dir, self),
        }
    }
}

impl Cause for OpenError {
    fn in_dir(self, dir: &Path) -> EventLogError {
        match self {
            Self::InUse(path) => EventLogError::InUse(path),
            Self::OfBroker(path) => EventLogError::OwnedByBroker(path),
            Self::Storage(error) => error.in_dir(dir),
            Self::Lost(_) => EventLogError::other(dir, self),
        }
    }
}

impl Cause for AppendError {
    fn in_dir(self, dir: &Path) -> EventLogError {
        match self {
            Self::NoSpace(fault) => EventLogError::Io(fault),
            Self::Storage(error) => error.in_dir(dir),
            _ => EventLogError::other(dir, self),
        }
    }
}

impl Cause for ReadError {
    fn in_dir(self, dir: &Path) -> EventLogError {
        match self {
            Self::OutOfRange { start, end } => EventLogError::OutOfRange {
                start: unsigned(start),
                end: unsigned(end),
            },
            Self::Corrupt { ref source, .. } => {
                EventLogError::damaged(dir, format!("{self}: {source}"))
            }
            Self::Storage(error) => error.in_dir(dir),
        }
    }
}

impl Cause for CleanError {
    fn in_dir(self, dir: &Path) -> EventLogError {
        match self {
            Self::Storage(error) => error.in_dir(dir),
            Self::Interrupted | Self::NotCompacted => EventLogError::other(dir, self),
        }
    }
}
