//! [`DirectoryError`]: the reasons why a partition's directory cannot be used.

use std::path::PathBuf;

use ottla_config::ConfigError;
use ottla_storage::{
    Fault,
    broker::{StorageError, directory::DirectoryError as StorageDirectoryError},
};

/// Why a partition's directory cannot be used.
#[derive(Debug, thiserror::Error)]
#[allow(missing_docs, reason = "each variant is the error it holds")]
pub enum DirectoryError {
    #[error(transparent)]
    Directory(#[from] StorageDirectoryError),
    #[error(transparent)]
    Storage(#[from] StorageError),
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error("no log directory is online")]
    NoneOnline,
    #[error("Log directory {} is offline", .0.display())]
    Offline(PathBuf),
    #[error(
        "Duplicate log directories are found: {}. It is likely because log directory failure happened \
         while broker was replacing current replica with future replica. Recover broker from this \
         failure by manually deleting one of the two directories for this partition. It is recommended \
         to delete the partition in the log directory that is known to have failed recently.",
        paths(.0)
    )]
    Duplicate(Vec<PathBuf>),
    #[error(
        "Shutdown broker because none of the specified log dirs from {} can be created or validated",
        paths(.0)
    )]
    NoneUsable(Vec<PathBuf>),
    #[error("every online log directory may be the mount point of a disk that is not mounted")]
    NoneConfirmed,
    #[error("the log has had records, and its files are gone")]
    Lost,
    #[error(
        "its kept copy has lost records since the undelete was planned, so it stays offline. Delete the topic and \
         undelete it again, to use another copy"
    )]
    KeptCopyLost,
}

impl DirectoryError {
    /// Whether space or file descriptors have run out, so that a later attempt may succeed.
    pub(crate) fn is_shortage(&self) -> bool {
        self.refused().is_some_and(|fault| fault.is_shortage())
    }

    /// The disk error behind this error, unless it is only a shortage.
    pub(crate) fn fault(&self) -> Option<Fault> {
        self.refused().filter(|fault| !fault.is_shortage())
    }

    fn refused(&self) -> Option<Fault> {
        match self {
            Self::Directory(error) => error.fault(),
            Self::Storage(error) => error.fault().cloned(),
            Self::Config(_)
            | Self::NoneOnline
            | Self::Offline(_)
            | Self::Duplicate(_)
            | Self::NoneUsable(_)
            | Self::NoneConfirmed
            | Self::KeptCopyLost
            | Self::Lost => None,
        }
    }
}

/// Formats paths for a message.
pub(crate) fn paths(paths: &[PathBuf]) -> String {
    let paths: Vec<_> = paths.iter().map(|path| path.to_string_lossy()).collect();
    paths.join(", ")
}
