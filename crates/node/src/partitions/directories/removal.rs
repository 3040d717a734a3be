//! Deletion of the partitions of deleted topics.
//!
//! The thread that applies the metadata must not wait for a disk: it only retires the partitions. The threads of
//! their log directory rename and delete the files.

use std::sync::Arc;

use ottla_storage::directory::{PartitionDirectory, Role};
use ottla_types::Uuid;
use parking_lot::MutexGuard;

use super::{Directories, Directory, DirectoryError, keeping::close_to_keep};
use crate::partitions::partition::Partition;

impl Directories {
    /// Hands a partition of a deleted topic over to [`Self::remove_retired`], without disk access. Returns the id
    /// of its log directory.
    pub(crate) fn retire(&self, partition: Arc<Partition>) -> Option<Uuid> {
        let directory = self.log_dir_of(&partition)?;
        self.unlist((partition.topic_id(), partition.index()));
        directory.decrement_partitions();
        directory.retired.lock().push(partition);
        Some(directory.id)
    }

    /// Whether the directory has partitions that [`Self::remove_retired`] must remove.
    pub(crate) fn has_retired(directory: &Directory) -> bool {
        !directory.retired.lock().is_empty()
    }

    /// Keeps the directories of retired partitions for an undelete, or renames them to `-delete` ones, which
    /// [`Self::remove_deleted`] deletes. Those on a failed disk are handled by the start after its return.
    pub(crate) fn remove_retired(&self, directory: &Directory) -> Result<(), DirectoryError> {
        self.remove_retired_if(directory, |_| true)
    }

    /// Like [`Self::remove_retired`], for some partitions. It waits for at most one partition of another thread.
    pub(super) fn remove_retired_if(
        &self,
        directory: &Directory,
        is_wanted: impl Fn(&Partition) -> bool,
    ) -> Result<(), DirectoryError> {
        let wanted = Vec::from_iter(
            directory
                .retired
                .lock()
                .iter()
                .filter(|it| is_wanted(it))
                .cloned(),
        );
        let mut outcome = Ok(());
        for partition in wanted.into_iter().rev() {
            let removing = directory.removing.lock();
            // Only the holder of `removing` takes entries out, so the position stays valid.
            let position = directory
                .retired
                .lock()
                .iter()
                .rposition(|it| Arc::ptr_eq(it, &partition));
            if let Some(position) = position {
                match self.remove(directory, &partition) {
                    Err(error) if directory.is_online() => outcome = outcome.and(Err(error)),
                    _ => {
                        let _removed = directory.retired.lock().remove(position);
                        let forgotten = self.forget_first_dirty(directory, &partition);
                        outcome = outcome.and(forgotten);
                    }
                }
            }
            MutexGuard::unlock_fair(removing);
        }
        outcome
    }

    /// Closes the log and renames its directory. It can be repeated after an error.
    fn remove(&self, log_dir: &Directory, partition: &Partition) -> Result<(), DirectoryError> {
        let note = self
            .reason_to_keep(partition.id())
            .filter(|_| log_dir.is_online());
        let closed =
            partition.abandon_log(|log| note.as_ref().map_or(Ok(()), |_| close_to_keep(log)));
        if let Some(fault) = partition.log().fault() {
            self.report(log_dir.id, fault);
        }
        let log = closed?;
        // A move that has just ended has changed the log directory.
        let dir_index = self
            .all
            .iter()
            .position(|it| it.id == partition.directory());
        let dir_index = dir_index.ok_or(DirectoryError::NoneOnline)?;
        let directory = PartitionDirectory {
            partition: partition.name(),
            role: Role::Current,
            path: log.dir().to_owned(),
        };
        match note {
            Some(note) => self.keep(
                dir_index,
                &directory,
                self.kept_file(&note, &log, partition.high_watermark()),
            ),
            None => self.mark_deleted(dir_index, &directory),
        }
    }

    fn forget_first_dirty(
        &self,
        log_dir: &Directory,
        partition: &Partition,
    ) -> Result<(), DirectoryError> {
        if !log_dir.is_online() {
            return Ok(());
        }
        let name = &partition.name();
        let forgotten = log_dir.change_first_dirty(|offsets| offsets.remove(name).is_some());
        self.report_error(log_dir, forgotten)
    }

    /// Deletes the `-delete` directories in one log directory. Apache Kafka waits for `file.delete.delay.ms`
    /// first. Here that is not needed: readers keep their open files.
    pub(crate) fn remove_deleted(&self, directory: &Directory) -> Result<(), DirectoryError> {
        let is_here =
            |(dir_index, _): &mut (usize, PartitionDirectory)| self.is_at(*dir_index, directory);
        let deleted: Vec<_> = self.deleted.lock().extract_if(.., is_here).collect();
        for (_, deleted) in deleted {
            if directory.is_online() {
                self.report_error(directory, directory.handle.remove(&deleted))?;
            }
        }
        Ok(())
    }

    fn is_at(&self, dir_index: usize, directory: &Directory) -> bool {
        self.all
            .get(dir_index)
            .is_some_and(|at| at.id == directory.id)
    }
}
