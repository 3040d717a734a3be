//! The errors of the metadata log.

use std::path::PathBuf;

use ottla_metadata::ReplayFault;
use ottla_protocol::{RecordError, broker::quorum_state::QuorumStateError};
use ottla_records::{BatchError, BuildError};
use ottla_storage::{
    Fault,
    broker::{AppendError, ReadError, StorageError, snapshot::SnapshotError},
};
use ottla_types::{Offset, text::Escaped};
use ottla_wire::EncodeError;

use crate::problems::DIVERGED;

/// Why the metadata log cannot be used.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "each variant is the error it holds")]
pub enum MetadataLogError {
    #[error(transparent)]
    Io(#[from] std::io::Error),
    #[error(transparent)]
    Log(#[from] StorageError),
    #[error(transparent)]
    Append(#[from] AppendError),
    #[error(transparent)]
    Read(#[from] ReadError),
    #[error(transparent)]
    Batch(#[from] BatchError),
    #[error(transparent)]
    Build(#[from] BuildError),
    #[error(transparent)]
    Snapshot(#[from] SnapshotError),
    /// Never returned: a voter recovers from the loss of `quorum-state`.
    #[error("{} is missing beside a metadata log that has records", .0.display())]
    NoQuorumState(PathBuf),
    #[error("the metadata log is damaged: {0}")]
    Damaged(String),
    #[error(
        "the metadata log in {} is damaged, and no other voter is known to have a copy: {reason}. See 'A damaged \
         metadata log' in operate/disks.md",
        path.display()
    )]
    OnlyCopyDamaged { path: PathBuf, reason: String },
    #[error("committed records of the metadata quorum would be truncated: {0}. {DIVERGED}")]
    Quorum(ottla_raft::machine::Fault),
    #[error("the active controller lacks records of the metadata log in {}. {DIVERGED}", path.display())]
    OtherHistory { path: PathBuf },
    #[error(
        "this controller is formatted as the only voter of a new cluster, but other nodes already have the metadata log of \
         that cluster. If its disk is not mounted, mount it. To join the other controllers, empty its directories and format \
         them with --no-initial-controllers. If there are none, see 'Lost metadata' in operate/disks.md"
    )]
    ClusterExists,
    #[error("Shutting down because couldn't communicate offline log dir {0} with controllers")]
    DirectoryNotReported(ottla_types::Uuid),
    #[error("quorum-state: {0}")]
    QuorumState(#[from] QuorumStateError),
    #[error("a record of the metadata log cannot be written: {0}")]
    Encode(#[from] EncodeError),
    #[error(
        "the metadata log starts at offset {start}, but no snapshot has the records from offset {next} on"
    )]
    Gap { next: Offset, start: Offset },
    #[error("the record at offset {offset} of the metadata log cannot be read: {source}")]
    Record { offset: i64, source: RecordError },
    #[error("the record at offset {offset} of the metadata log cannot be read")]
    Framing { offset: i64 },
    #[error(
        "the record at offset {offset} of the metadata log contradicts those before it: {source}. {DIVERGED}"
    )]
    Replay { offset: i64, source: ReplayFault },
    #[error(
        "the cluster uses {} level {level}, but this release supports only levels {min} to {max}. Run a release \
         that supports it",
        Escaped(name)
    )]
    UnsupportedFeature {
        name: String,
        level: i16,
        min: i16,
        max: i16,
    },
}

impl MetadataLogError {
    /// Whether the disk is full, so that the operation may succeed later.
    #[must_use]
    pub fn is_no_space(&self) -> bool {
        let of_kind = |error: &std::io::Error| {
            use std::io::ErrorKind::{QuotaExceeded, StorageFull};
            matches!(error.kind(), StorageFull | QuotaExceeded)
        };
        match self {
            Self::Io(error) | Self::Snapshot(SnapshotError::Io(error)) => of_kind(error),
            Self::Log(error) | Self::Append(AppendError::Storage(error)) => {
                error.fault().is_some_and(Fault::is_no_space)
            }
            Self::Append(AppendError::NoSpace(_)) => true,
            _ => false,
        }
    }
}
