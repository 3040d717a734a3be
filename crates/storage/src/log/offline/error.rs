//! The error of a reader.

use std::{
    error::Error as _,
    io,
    ops::Range,
    path::{Path, PathBuf},
};

use crate::{directory::DirectoryError, fault::Fault};

/// Why a [`DirectoryReader`](crate::DirectoryReader) or a [`PartitionReader`](crate::PartitionReader) failed.
#[derive(Clone, Debug, thiserror::Error)]
#[non_exhaustive]
pub enum ReaderError {
    /// The directory is not of the kind that the call reads, or lacks the partition. The text says what is there.
    #[error("{0}")]
    NotFound(String),
    /// The offset is before the start of the log, or after its end.
    #[error("the offset is outside the log, which starts at {start} and ends at {end}")]
    #[non_exhaustive]
    OutOfRange {
        /// The start offset of the log.
        start: u64,
        /// The end offset of the log, with open transactions.
        end: u64,
    },
    /// Records are damaged or missing. An iterator continues after them.
    #[error("cannot read {} of {}: {reason}", describe(offsets), dir.display())]
    #[non_exhaustive]
    Damaged {
        /// The directory of the partition.
        dir: PathBuf,
        /// The offsets of the records. The range is empty if an unknown number is missing at the end of the log.
        offsets: Range<u64>,
        /// The damage.
        reason: String,
    },
    /// A running broker has replaced or deleted this file while it was needed.
    #[error("{} has changed since the reader was opened. Open the partition again", .0.display())]
    Changed(PathBuf),
    /// The file system failed, or a file has an unknown version or malformed text.
    #[error("{}: {}", .0, .0.source().map(ToString::to_string).unwrap_or_default())]
    Io(Fault),
}

fn describe(offsets: &Range<u64>) -> String {
    match offsets.end.saturating_sub(offsets.start) {
        0 => format!("beyond offset {}", offsets.start),
        1 => format!("offset {}", offsets.start),
        _ => format!("the offsets {} to {}", offsets.start, offsets.end - 1),
    }
}

impl ReaderError {
    /// The error for a failed read of `path`.
    pub(crate) fn reading(path: &Path) -> impl Fn(io::Error) -> Self {
        move |error| Self::Io(Fault::new("read", path, error))
    }

    /// The error for a failed read of the directory `path`, or of a file in it.
    pub(crate) fn of(path: &Path) -> impl Fn(DirectoryError) -> Self {
        move |error| match error.fault() {
            Some(fault) => Self::Io(fault),
            None => Self::reading(path)(io::Error::other(error)),
        }
    }
}
