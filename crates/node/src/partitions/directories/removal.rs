//! Deletion of the partitions of deleted topics.
//!
//! The thread that applies the metadata must not wait for a disk: it only retires the partitions. The threads of
//! their log directory rename and delete the files.

use std::{path::Path, sync::Arc};

use ottla_storage::directory::{PartitionDirectory, Role};
use ottla_types::Uuid;

use super::{Directories, Directory, DirectoryError};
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

    /// Renames the directories of retired partitions to `-delete` ones, which [`Self::remove_deleted`] deletes.
    /// Directories on a failed disk become strays when the disk is back.
    pub(crate) fn remove_retired(&self, directory: &Directory) -> Result<(), DirectoryError> {
        let _removing = directory.removing.lock();
        let retired = std::mem::take(&mut *directory.retired.lock());
        let mut outcome = Ok(());
        for partition in retired {
            let removed = match partition.abandon_log() {
                Ok(log) => self.remove(&partition, log.dir()),
                Err(_) if !directory.is_online() => Ok(()),
                Err(error) => {
                    directory.retired.lock().push(partition);
                    Err(error.into())
                }
            };
            outcome = outcome.and(removed);
        }
        outcome
    }

    fn remove(&self, partition: &Partition, path: &Path) -> Result<(), DirectoryError> {
        let id = partition.directory();
        let dir_index = self.all.iter().position(|directory| directory.id == id);
        let dir_index = dir_index.ok_or(DirectoryError::NoneOnline)?;
        let directory = PartitionDirectory {
            partition: partition.name(),
            role: Role::Current,
            path: path.to_owned(),
        };
        self.mark_deleted(dir_index, &directory)?;
        let log_dir = self.at(dir_index)?;
        if !log_dir.is_online() {
            return Ok(());
        }
        let name = &directory.partition;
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
