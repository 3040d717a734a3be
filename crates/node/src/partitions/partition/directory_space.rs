//! [`DirectorySpace`]: the "disk full" state of a log directory, shared by its partitions.

use std::{
    path::PathBuf,
    sync::atomic::{AtomicBool, Ordering},
};

use tracing::{info, warn};

/// Whether the disk of a log directory is full.
#[derive(Debug)]
pub(crate) struct DirectorySpace {
    path: PathBuf,
    is_full: AtomicBool,
    /// Whether the node has yet to react to a change of `is_full`.
    has_changed: AtomicBool,
}

impl DirectorySpace {
    pub(crate) const fn new(path: PathBuf) -> Self {
        Self {
            path,
            is_full: AtomicBool::new(false),
            has_changed: AtomicBool::new(false),
        }
    }

    /// Whether a write has failed for lack of space, and no check has found enough space since.
    pub(crate) fn is_full(&self) -> bool {
        self.is_full.load(Ordering::Acquire)
    }

    /// Sets the state, and logs a change.
    pub(crate) fn set_full(&self, is_full: bool) {
        if self.is_full.swap(is_full, Ordering::AcqRel) == is_full {
            return;
        }
        self.has_changed.store(true, Ordering::Release);
        let path = self.path.display();
        if is_full {
            warn!(
                "The disk of log directory {path} is full. Its partitions move to other in-sync replicas; \
                 those without one serve reads and refuse appends. Free 5% of the disk or 128 MiB, whichever \
                 is less: enlarge it, lower retention, or move partitions away."
            );
        } else {
            info!("The disk of log directory {path} has space again.");
        }
    }

    pub(crate) fn has_changed(&self) -> bool {
        self.has_changed.load(Ordering::Acquire)
    }

    /// Returns whether the state has changed since the last call.
    pub(crate) fn take_change(&self) -> bool {
        self.has_changed.swap(false, Ordering::AcqRel)
    }
}
