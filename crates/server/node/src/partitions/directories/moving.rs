//! Operations on directories for moves of partitions between log directories. `moves.rs` calls them.

use std::{
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use ottla_config::is_same_dir;
use ottla_metadata::state::Topic;
use ottla_storage::{
    Log, LogConfig, OpenState,
    broker::{
        OpenMode,
        directory::{DirectoryError as StorageDirectoryError, PartitionDirectory, Role},
    },
};
use ottla_types::{Now, Offset, TopicId, TopicPartition, Uuid};

use super::{Directories, Directory, DirectoryError};
use crate::partitions::partition::{Partition, PartitionLog};

/// Most partitions for which clients can choose a log directory before they exist here.
const MAX_PREFERRED: usize = 10_000;

impl Directories {
    /// Index of the log directory at `path`.
    pub(crate) fn index_of(&self, path: &str) -> Option<usize> {
        let is_it = |directory: &Directory| is_same_dir(directory.path(), path);
        self.all.iter().position(is_it)
    }

    /// Whether `path` is a log directory that could not be opened.
    pub(crate) fn is_unopened(&self, path: &str) -> bool {
        self.unopened
            .iter()
            .any(|unopened| is_same_dir(unopened, path))
    }

    /// The log directory with this index.
    pub(crate) fn at(&self, dir_index: usize) -> Result<&Directory, DirectoryError> {
        self.all.get(dir_index).ok_or(DirectoryError::NoneOnline)
    }

    /// Stores the log directory that a client has chosen for a partition that does not exist here yet.
    pub(crate) fn prefer(&self, name: TopicPartition, dir_index: usize) {
        let mut preferred = self.preferred.lock();
        if preferred.len() < MAX_PREFERRED {
            preferred.insert(name, dir_index);
        }
    }

    /// Claims the copy of a move that an earlier process has not finished, so that the move continues.
    pub(crate) fn resume_future(
        &self,
        name: &TopicPartition,
        topic: &Topic,
    ) -> Result<Option<(usize, PartitionDirectory)>, DirectoryError> {
        let claimed = self.claim_future(name, topic, Directory::is_online)?;
        if let Some((dir_index, _)) = &claimed {
            self.at(*dir_index)?
                .partitions
                .fetch_add(1, Ordering::Relaxed);
        }
        Ok(claimed)
    }

    /// Creates the `-future` directory for the copy of a partition.
    pub(crate) fn make_future(
        &self,
        dir_index: usize,
        name: &TopicPartition,
        topic: TopicId,
    ) -> Result<PartitionDirectory, DirectoryError> {
        let log_dir = self.at(dir_index)?;
        let made = log_dir
            .handle
            .create_future_partition(name, topic, self.unique.uuid());
        let made = self.report_error(log_dir, made)?;
        // Only this directory records the request to move the partition.
        self.report_error(log_dir, log_dir.handle.sync_partition(&made))?;
        log_dir.partitions.fetch_add(1, Ordering::Relaxed);
        Ok(made)
    }

    /// Opens the log of the copy. No checkpoint has its offsets, so all of it is recovered.
    pub(crate) fn open_future(
        &self,
        now: Now,
        dir_index: usize,
        directory: &PartitionDirectory,
        (config, is_tiered): (Arc<LogConfig>, bool),
    ) -> Result<Log, DirectoryError> {
        let log_dir = self.at(dir_index)?;
        let start = OpenState {
            now,
            ..OpenState::default()
        };
        let mode = if is_tiered {
            OpenMode::Tiered
        } else {
            OpenMode::Plain
        };
        let opened = Log::open(
            Arc::clone(&self.fs),
            directory.path.clone(),
            config,
            start.in_mode(mode),
        );
        Ok(self.report_error(log_dir, opened)?.0)
    }

    /// Deletes the copy of a cancelled move.
    pub(crate) fn abandon_future(
        &self,
        dir_index: usize,
        directory: &PartitionDirectory,
    ) -> Result<(), DirectoryError> {
        self.at(dir_index)?.decrement_partitions();
        self.mark_deleted(dir_index, directory)
    }

    /// Makes a complete, synced and closed copy the current replica. `then` receives its log.
    pub(crate) fn promote(
        &self,
        now: Now,
        dir_index: usize,
        copy: &CaughtUpCopy<'_>,
        config: Arc<LogConfig>,
        then: impl FnOnce(PartitionLog),
    ) -> Result<(), DirectoryError> {
        let log_dir = self.at(dir_index)?;
        let name = &copy.directory.partition;
        let mut checkpoints = log_dir.checkpoints.lock();
        let mut with = checkpoints.clone();
        with.recovery_points.insert(name.clone(), copy.end);
        with.log_starts.insert(name.clone(), copy.log_start);
        with.high_watermarks
            .insert(name.clone(), copy.high_watermark);
        self.report_error(log_dir, log_dir.replace_checkpoints(&mut checkpoints, with))?;
        let promoted = log_dir.handle.promote_future(copy.directory);
        let is_refused = |error: &StorageDirectoryError| {
            error
                .fault()
                .is_some_and(|fault| fault.operation() == "rename")
        };
        let is_renamed = !promoted.as_ref().is_err_and(is_refused);
        copy.is_renamed.store(is_renamed, Ordering::Release);
        let promoted = self.report_error(log_dir, promoted)?;
        let start = OpenState {
            clean: true,
            recovery_point: copy.end,
            log_start_offset: copy.log_start,
            now,
        };
        let mode = if copy.is_tiered {
            OpenMode::Tiered
        } else {
            OpenMode::Plain
        };
        let opened = Log::open(
            Arc::clone(&self.fs),
            promoted.path,
            config,
            start.in_mode(mode),
        );
        let (log, _) = self.report_error(log_dir, opened)?;
        then(log_dir.partition_log(log));
        Ok(())
    }

    /// Removes the replica that a partition has been moved away from.
    pub(crate) fn remove_old_replica(
        &self,
        partition: &Partition,
        old: Uuid,
        path: &Path,
        first_dirty: Option<Offset>,
    ) -> Result<(), DirectoryError> {
        let name = partition.name();
        if let Some(offset) = first_dirty {
            self.store_first_dirty(partition, offset)?;
        }
        let is_old = |directory: &Directory| directory.id == old;
        let Some(dir_index) = self.all.iter().position(is_old) else {
            return Ok(());
        };
        let log_dir = self.at(dir_index)?;
        let forgotten = log_dir.change_first_dirty(|offsets| offsets.remove(&name).is_some());
        self.report_error(log_dir, forgotten)?;
        let directory = PartitionDirectory {
            partition: name,
            role: Role::Current,
            path: path.to_owned(),
        };
        log_dir.decrement_partitions();
        self.mark_deleted(dir_index, &directory)
    }

    /// Marks a partition directory as deleted; [`Self::remove_deleted`] removes it.
    pub(super) fn mark_deleted(
        &self,
        dir_index: usize,
        directory: &PartitionDirectory,
    ) -> Result<(), DirectoryError> {
        let log_dir = self.at(dir_index)?;
        if !log_dir.is_online() {
            return Ok(());
        }
        if directory.role == Role::Current {
            log_dir.drop_offsets(&directory.partition);
        }
        let deleted = log_dir.handle.mark_deleted(directory, self.unique.uuid());
        self.deleted
            .lock()
            .push((dir_index, self.report_error(log_dir, deleted)?));
        Ok(())
    }
}

/// A copy of a partition that has caught up.
#[derive(Debug)]
pub(crate) struct CaughtUpCopy<'a> {
    pub(crate) directory: &'a PartitionDirectory,
    pub(crate) log_start: Offset,
    pub(crate) is_tiered: bool,
    pub(crate) end: Offset,
    pub(crate) high_watermark: Offset,
    /// Set if the directory of the copy was, or may have been, renamed.
    pub(crate) is_renamed: &'a AtomicBool,
}
