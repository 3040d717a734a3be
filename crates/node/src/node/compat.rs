//! Names from earlier releases. See `docs/develop/compatibility.md`.

use std::{path::PathBuf, sync::Arc};

use ottla_metadata::Image;
use ottla_storage::StorageError;
use ottla_types::{BrokerId, Now};

use super::Node;
use crate::partitions::{ApplyFault, Directories, DirectoryError, Output, Partition};

impl Node {
    /// The former name of [`Self::process_disk_failures`].
    #[deprecated(note = "use `process_disk_failures`")]
    pub fn follow_failures(&self, _now: Now, out: &mut Vec<Output>) {
        self.process_disk_failures(out);
    }

    /// The former name of [`Self::lacks_space`].
    #[deprecated(note = "renamed to `lacks_space`")]
    #[must_use]
    pub fn has_unmade(&self) -> bool {
        self.lacks_space()
    }

    /// Retries the log creations that failed for lack of space, and returns the other errors. Blocks on every
    /// log directory.
    #[deprecated(note = "use `retry_creations`, `make_partitions` and `host_created`")]
    pub fn make_unmade(&self, now: Now, out: &mut Vec<Output>) -> Vec<ApplyFault> {
        self.retry_creations();
        for directory in self.directories_with_creations() {
            self.make_partitions(now, directory, out);
        }
        self.host_created(now, out)
    }

    /// Deletes the partitions of deleted topics. Blocks on every log directory.
    ///
    /// # Errors
    /// The first disk error. The other log directories are processed nevertheless.
    #[deprecated(note = "use `remove_partitions` and `remove_deleted` for each log directory")]
    pub fn remove_doomed(&self, _now: Now, out: &mut Vec<Output>) -> Result<(), DirectoryError> {
        let mut outcome = Ok(());
        for directory in self.directories().online() {
            let marked = self.remove_partitions(directory.id(), out);
            let deleted = self.remove_deleted(directory.id(), out);
            outcome = outcome.and(marked).and(deleted);
        }
        outcome
    }

    /// The former name of [`Self::write_index_entries`].
    ///
    /// # Errors
    /// When the disk fails.
    #[deprecated(note = "use `write_index_entries`")]
    pub fn show_index_entries(
        &self,
        _now: Now,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) -> Result<(), StorageError> {
        self.write_index_entries(partition, out)
    }
}

impl Directories {
    /// Deletes the partitions of deleted topics. Blocks on every log directory.
    ///
    /// # Errors
    /// The first disk error. The other log directories are processed nevertheless.
    #[deprecated(note = "use `Node::remove_partitions` and `Node::remove_deleted`")]
    pub fn remove_doomed(&self) -> Result<(), DirectoryError> {
        let mut outcome = Ok(());
        for directory in self.online() {
            let marked = self.remove_retired(directory);
            let deleted = self.remove_deleted(directory);
            outcome = outcome.and(marked).and(deleted);
        }
        outcome
    }

    /// The former name of [`Self::mark_strays`].
    ///
    /// # Errors
    /// The errors of [`Self::mark_strays`].
    #[deprecated(note = "renamed to `mark_strays`")]
    pub fn set_strays_aside(
        &self,
        image: &Image,
        node: BrokerId,
    ) -> Result<Vec<PathBuf>, DirectoryError> {
        self.mark_strays(image, node)
    }
}
