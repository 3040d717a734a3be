//! [`Fault`]: a failed operation of the file system.

use std::{
    io,
    path::{Path, PathBuf},
    sync::Arc,
};

use thiserror::Error;

/// An operation of the file system that failed.
#[derive(Clone, Debug, Error)]
#[error("cannot {operation} {}", path.display())]
pub struct Fault {
    operation: &'static str,
    path: PathBuf,
    #[source]
    source: Arc<io::Error>,
}

impl Fault {
    /// `operation` is a verb: "cannot `operation` `path`".
    #[must_use]
    pub fn new(operation: &'static str, path: &Path, source: io::Error) -> Self {
        Self {
            operation,
            path: path.to_owned(),
            source: Arc::new(source),
        }
    }

    /// The operation, as a verb.
    #[must_use]
    pub const fn operation(&self) -> &'static str {
        self.operation
    }

    /// The file or directory it was tried on.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// The kind of the system's error.
    #[must_use]
    pub fn kind(&self) -> io::ErrorKind {
        self.source.kind()
    }

    /// Whether the system lacked space or descriptors. The operation may be tried again, unless it was a sync:
    /// [`Log::fault`](crate::Log::fault) is set then.
    #[must_use]
    pub fn is_shortage(&self) -> bool {
        self.is_no_space() || self.is_no_descriptor()
    }

    /// Whether the system lacked descriptors, so that the file was not even opened.
    pub(crate) fn is_no_descriptor(&self) -> bool {
        crate::fs::is_no_descriptor(&self.source)
    }

    /// Whether the system lacked space: the operation may be tried again.
    #[must_use]
    pub fn is_no_space(&self) -> bool {
        matches!(
            self.kind(),
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
        )
    }
}
