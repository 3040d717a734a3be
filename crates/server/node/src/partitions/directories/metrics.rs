//! The figures of a log directory, for monitoring.

use std::{
    io,
    path::{Path, PathBuf},
};

use ottla_storage::broker::directory::{PartitionDirectory, Role};
use ottla_types::Uuid;
use parking_lot::Mutex;

use super::{Directories, Directory};
use crate::support::Counter;

/// The state of a log directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DirectoryMetrics {
    /// Whether the journal accepts commits.
    pub has_journal: bool,
    /// The bytes of the journal whose space cannot be reused yet.
    pub journal_used: u64,
    /// The capacity of the journal in bytes.
    pub journal_capacity: u64,
    /// The bytes by which journals have advanced since the start.
    pub journal_written: u64,
    /// The bytes of logs whose writeback was started for the journal.
    pub written_back: u64,
    /// The syncs that the journal has left to the logs.
    pub journal_bypasses: u64,
    /// The number of `-stray` directories.
    pub strays: usize,
    /// Their bytes, as of the last [`Directories::measure_strays`].
    pub stray_bytes: u64,
}

/// The counters of a log directory.
#[derive(Debug, Default)]
pub(crate) struct DirectoryCounters {
    pub(crate) written_back: Counter,
    pub(crate) journal_bypasses: Counter,
    /// The `-stray` directories, with their sizes.
    strays: Mutex<Vec<(PathBuf, u64)>>,
}

impl DirectoryCounters {
    /// The counters of a log directory in which these partition directories were found.
    pub(super) fn new(found: &[PartitionDirectory]) -> Self {
        let counters = Self::default();
        let strays = found.iter().filter(|it| it.role == Role::Stray);
        strays.for_each(|it| counters.add_stray(&it.path));
        counters
    }

    pub(super) fn add_stray(&self, path: &Path) {
        self.strays.lock().push((path.to_owned(), 0));
    }
}

impl Directory {
    pub(crate) const fn counters(&self) -> &DirectoryCounters {
        &self.counters
    }

    /// The current figures. Does not access the disk.
    #[must_use]
    pub fn metrics(&self) -> DirectoryMetrics {
        let (journal_used, journal_capacity) = self.journal.usage();
        let strays = self.counters.strays.lock();
        DirectoryMetrics {
            has_journal: self.journal.is_ready(),
            journal_used,
            journal_capacity,
            journal_written: self.journal.end(),
            written_back: self.counters.written_back.get(),
            journal_bypasses: self.counters.journal_bypasses.get(),
            strays: strays.len(),
            stray_bytes: strays.iter().map(|(_, bytes)| bytes).sum(),
        }
    }
}

impl Directories {
    /// Updates the sizes of the strays in a log directory, and forgets those that were removed. Waits for the disk.
    pub fn measure_strays(&self, directory: Uuid) {
        let Some(log_dir) = self.by_id(directory).filter(|it| it.is_online()) else {
            return;
        };
        let known = log_dir.counters.strays.lock().clone();
        let measured = known.iter().filter_map(|(path, bytes)| {
            let bytes = match self.fs.read_dir(path) {
                Ok(files) => files.iter().map(|file| file.metadata.len).sum(),
                Err(error) if error.kind() == io::ErrorKind::NotFound => return None,
                Err(error) => {
                    tracing::debug!("Cannot list {}: {error}", path.display());
                    *bytes
                }
            };
            Some((path.clone(), bytes))
        });
        let measured: Vec<_> = measured.collect();
        // Other threads only append, and there is one caller for each log directory.
        let mut strays = log_dir.counters.strays.lock();
        let end = known.len().min(strays.len());
        strays.splice(..end, measured);
    }
}
