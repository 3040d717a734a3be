//! Takes log directories offline after disk errors, and tells which ones are offline.

use std::{
    io::ErrorKind,
    path::{Path, PathBuf},
};

use ottla_storage::{
    Fault,
    broker::directory::{parse_name, partition_metadata::PARTITION_METADATA},
};
use ottla_types::{TopicPartition, Uuid};

use super::{Directories, Directory, DirectoryError};

impl Directories {
    /// Whether a directory has failed, or could not be opened.
    pub(super) fn has_offline(&self) -> bool {
        !self.unopened.is_empty() || self.failed().next().is_some()
    }

    /// The failed directories with their errors.
    pub fn failed(&self) -> impl Iterator<Item = (&Directory, &Fault)> {
        let failed = |directory| Some((directory, Directory::fault(directory)?));
        self.all.iter().filter_map(failed)
    }

    /// Paths of the directories that could not be opened.
    #[must_use]
    pub fn unopened(&self) -> &[PathBuf] {
        &self.unopened
    }

    /// The error that took the directory offline, if any.
    pub(crate) fn fault_of(&self, id: Uuid) -> Option<&Fault> {
        self.by_id(id).and_then(Directory::fault)
    }

    /// Whether an id from the metadata names a directory that is not online here: it has failed, or was replaced
    /// or removed.
    pub(crate) fn is_gone(&self, id: Uuid) -> bool {
        !id.is_reserved() && self.online().all(|directory| directory.id != id)
    }

    /// Whether the log of a partition may be in an offline directory, so that no second log must be created.
    /// `assigned` is its directory id in the metadata.
    pub(super) fn may_be_offline(&self, name: &TopicPartition, assigned: Uuid) -> bool {
        if assigned == Uuid::LOST_DIR {
            return self.has_offline() && self.unclaimed.index_of(name).is_none();
        }
        // The ids of unopened directories are unknown.
        self.is_gone(assigned) && (self.by_id(assigned).is_some() || !self.unopened.is_empty())
    }

    /// Takes a directory offline after an error that may have lost data. That includes a sync that fails for lack
    /// of space. The path in the error decides which directory has failed, since a partition that is moved has
    /// logs in two; `id` is used if the path is in none.
    pub(crate) fn report(&self, id: Uuid, fault: &Fault) {
        let holds = |directory: &&Directory| fault.path().starts_with(directory.path());
        let depth = |directory: &&Directory| directory.path().components().count();
        let holder = self.all.iter().filter(holds).max_by_key(depth);
        let named = || self.all.iter().find(|directory| directory.id == id);
        if let Some(directory) = holder.or_else(named)
            && directory.fault.set(fault.clone()).is_ok()
        {
            self.failed.lock().push(directory.id);
        }
    }

    /// The directories that have failed since the last call.
    pub(crate) fn take_failed(&self) -> Vec<&Directory> {
        let ids = std::mem::take(&mut *self.failed.lock());
        let failed = |directory: &&Directory| ids.contains(&directory.id);
        self.all.iter().filter(failed).collect()
    }

    /// Like [`Self::report_error`], for the opening of an existing partition. A file of that partition with an unknown
    /// version, wrong rights or the wrong type is no failure of the disk, and neither is an unreadable topic id.
    pub(super) fn report_open_error<T>(
        &self,
        directory: &Directory,
        partition: &Path,
        outcome: Result<T, impl Into<DirectoryError>>,
    ) -> Result<T, DirectoryError> {
        use ErrorKind::{IsADirectory, PermissionDenied, Unsupported};
        let is_confined = |fault: Fault| {
            fault.path().starts_with(partition)
                && (matches!(fault.kind(), Unsupported | PermissionDenied | IsADirectory)
                    || fault.path().ends_with(PARTITION_METADATA))
        };
        match outcome.map_err(Into::<DirectoryError>::into) {
            Err(error) if error.fault().is_some_and(is_confined) => Err(error),
            outcome => self.report_error(directory, outcome),
        }
    }

    /// Returns `outcome`, and takes the directory offline if it is a disk error.
    pub(super) fn report_error<T>(
        &self,
        directory: &Directory,
        outcome: Result<T, impl Into<DirectoryError>>,
    ) -> Result<T, DirectoryError> {
        outcome.map_err(|error| {
            let error = error.into();
            // The next checkpoint handles a file that was deleted from a partition, and notices if the log directory is gone.
            let is_of_partition = |it: &Fault| {
                it.kind() == ErrorKind::NotFound
                    && it.path().strip_prefix(directory.path()).is_ok_and(|it| {
                        let name = it.iter().next().and_then(|it| it.to_str());
                        name.and_then(parse_name).is_some()
                    })
                    && directory.handle.check_present().is_ok()
            };
            if let Some(fault) = error.fault().filter(|it| !is_of_partition(it)) {
                self.report(directory.id, &fault);
            }
            error
        })
    }
}
