//! Starts, resumes, lists and cancels the moves between log directories.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use ottla_metadata::state::Topic;
use ottla_storage::broker::directory::PartitionDirectory;
use ottla_types::{ErrorCode, TopicPartition, Uuid, text::Quoted};
use parking_lot::Mutex;
use tracing::warn;

use super::{LOGGER, Move, Moves};
use crate::{
    admission::{Admitted, TopicKey},
    partitions::{
        Component,
        directories::{Directory, DirectoryError},
        output::Output,
        partition::Partition,
    },
    support::with_causes,
};

/// Longest partition name that can be moved: a file name has 255 bytes, and the `-future` directory adds `.`, 32
/// digits and `-future`.
const MAX_NAME_LEN: usize = 255 - 1 - 32 - 7;

impl Component<'_, Moves> {
    /// Starts a move of a partition into the log directory at `path`, or stores the choice if the partition does
    /// not exist here yet. Returns the error code of AlterReplicaLogDirs.
    pub(crate) fn alter_log_dir(
        &self,
        name: &Admitted<TopicPartition>,
        path: &str,
        out: &mut Vec<Output>,
    ) -> ErrorCode {
        let directories = &self.hosted.directories;
        // The name of the `-future` directory would be too long.
        if name.to_string().len() > MAX_NAME_LEN {
            return ErrorCode::INVALID_TOPIC_EXCEPTION;
        }
        let Some(dir_index) = directories.index_of(path) else {
            return if directories.is_unopened(path) {
                ErrorCode::KAFKA_STORAGE_ERROR
            } else {
                ErrorCode::LOG_DIR_NOT_FOUND
            };
        };
        if directories
            .at(dir_index)
            .is_ok_and(|log_dir| !log_dir.is_online())
        {
            return ErrorCode::KAFKA_STORAGE_ERROR;
        }
        if directories.at(dir_index).is_ok_and(Directory::is_cordoned) {
            return ErrorCode::INVALID_REPLICA_ASSIGNMENT;
        }
        let topic = name.with(TopicKey::Name(&name.topic));
        let partition = match self.hosted.replica(topic, name.partition.0) {
            Ok(partition) => partition,
            Err(missing) if missing.error_code == ErrorCode::KAFKA_STORAGE_ERROR => {
                return missing.error_code;
            }
            Err(missing) => {
                directories.prefer(TopicPartition::clone(name), dir_index);
                return match missing.error_code {
                    ErrorCode::NOT_LEADER_OR_FOLLOWER => ErrorCode::REPLICA_NOT_AVAILABLE,
                    unknown => unknown,
                };
            }
        };
        if partition.log().fault().is_some() {
            return ErrorCode::KAFKA_STORAGE_ERROR;
        }
        match self.begin_move(&partition, dir_index, out) {
            Ok(()) => ErrorCode::NONE,
            Err(error) => {
                warn!(
                    target: LOGGER,
                    "Partition {} cannot be moved to {}: {}",
                    partition.name(),
                    Quoted(&path),
                    with_causes(&error)
                );
                ErrorCode::KAFKA_STORAGE_ERROR
            }
        }
    }

    /// The current moves, with the ids of their destination directories.
    pub(crate) fn moves_to_show(&self) -> Vec<(Uuid, Arc<Move>)> {
        let with_directory = |moving: Arc<Move>| {
            let log_dir = self.hosted.directories.at(moving.dir_index).ok()?;
            Some((log_dir.id(), moving))
        };
        self.own
            .all()
            .into_iter()
            .filter_map(with_directory)
            .collect()
    }

    fn begin_move(
        &self,
        partition: &Arc<Partition>,
        dir_index: usize,
        out: &mut Vec<Output>,
    ) -> Result<(), DirectoryError> {
        if let Some(moving) = self.own.of(partition) {
            if moving.dir_index == dir_index {
                return Ok(());
            }
            self.cancel_move(&moving, out);
            self.delete_copy_unless_stepping(&moving);
        }
        let directories = &self.hosted.directories;
        if directories.at(dir_index)?.id() == partition.directory() {
            return Ok(());
        }
        // If a directory is offline, it may have the copy of an unfinished move of this partition.
        if let Some((gone, _)) = directories.failed().next() {
            return Err(DirectoryError::Offline(gone.path().to_owned()));
        }
        if let Some(gone) = directories.unopened().first() {
            return Err(DirectoryError::Offline(gone.clone()));
        }
        let directory =
            directories.make_future(dir_index, &partition.name(), partition.topic_id())?;
        self.start_move(partition, dir_index, directory, out);
        Ok(())
    }

    pub(in crate::partitions) fn start_move(
        &self,
        partition: &Arc<Partition>,
        dir_index: usize,
        directory: PartitionDirectory,
        out: &mut Vec<Output>,
    ) {
        self.own.add(Move {
            partition: Arc::clone(partition),
            dir_index,
            directory,
            copy: Mutex::new(None),
            step_lock: Mutex::new(()),
            is_reported: AtomicBool::new(false),
            is_over: AtomicBool::new(false),
            must_delete_copy: AtomicBool::new(false),
        });
        out.push(Output::Move);
    }

    /// The destination of a move that an earlier process has not finished, if there is one. Blocks on the disks.
    pub(in crate::partitions) fn find_move(
        &self,
        topic: &Topic,
        partition: &Partition,
    ) -> Result<Option<(usize, PartitionDirectory)>, DirectoryError> {
        let found = self
            .hosted
            .directories
            .resume_future(&partition.name(), topic)?;
        let Some((dir_index, directory)) = found else {
            return Ok(None);
        };
        if self.hosted.directories.at(dir_index)?.id() == partition.directory() {
            self.hosted
                .directories
                .abandon_future(dir_index, &directory)?;
            return Ok(None);
        }
        Ok(Some((dir_index, directory)))
    }

    /// The id of the directory to which a partition is being moved, once its copy has caught up.
    pub(in crate::partitions) fn reported_destination(
        &self,
        partition: &Partition,
    ) -> Option<Uuid> {
        let moving = self.own.of(partition)?;
        let destination = self.hosted.directories.all().get(moving.dir_index)?;
        moving
            .is_reported
            .load(Ordering::Acquire)
            .then(|| destination.id())
    }

    /// Cancels the move of a removed partition, without disk access. The thread of the log directory deletes the
    /// copy.
    pub(in crate::partitions) fn cancel_move_of(
        &self,
        partition: &Partition,
        out: &mut Vec<Output>,
    ) {
        if let Some(moving) = self.own.of(partition) {
            self.cancel_move(&moving, out);
            let log_dir = self
                .hosted
                .directories
                .at(moving.dir_index)
                .map(Directory::id);
            self.own.cancelled.lock().push(moving);
            out.extend(log_dir.map(Output::RemovePartitions));
        }
    }

    /// Deletes the copies in one log directory that were left by moves of deleted topics.
    pub(in crate::partitions) fn delete_cancelled_copies(&self, directory: Uuid) {
        let log_dir = |moving: &Move| {
            self.hosted
                .directories
                .at(moving.dir_index)
                .map(Directory::id)
        };
        let is_here = |moving: &mut Arc<Move>| log_dir(moving).is_ok_and(|id| id == directory);
        let cancelled: Vec<_> = self.own.cancelled.lock().extract_if(.., is_here).collect();
        for moving in cancelled {
            self.delete_copy_unless_stepping(&moving);
        }
    }

    fn cancel_move(&self, moving: &Move, out: &mut Vec<Output>) {
        self.own.remove(moving.id());
        if moving.is_over.swap(true, Ordering::AcqRel) {
            return;
        }
        if moving.is_reported.load(Ordering::Acquire) && !moving.partition.is_retired() {
            // The destination was reported to the controller: report the current directory again.
            self.hosted
                .assignments()
                .review_directory(&moving.partition, out);
        }
        moving.must_delete_copy.store(true, Ordering::Release);
    }

    /// Deletes the copy of a cancelled move. If a thread is in a step of the move, that thread does it
    /// afterwards.
    fn delete_copy_unless_stepping(&self, moving: &Move) {
        if let Some(_step) = moving.step_lock.try_lock() {
            self.delete_copy_if_cancelled(moving);
        }
    }

    /// Deletes the copy if the move was cancelled. If that fails, the next start marks it as a stray.
    pub(super) fn delete_copy_if_cancelled(&self, moving: &Move) {
        if moving.must_delete_copy.swap(false, Ordering::AcqRel) {
            let closed = moving
                .copy
                .lock()
                .take()
                .map_or(Ok(()), |log| log.abandon());
            let deleted = self
                .hosted
                .directories
                .abandon_future(moving.dir_index, &moving.directory);
            if let Err(error) = closed.map_err(DirectoryError::from).and(deleted) {
                let path = moving.directory.path.display();
                warn!(
                    target: LOGGER,
                    "The copy {path} of a cancelled move cannot be deleted: {}",
                    with_causes(&error)
                );
            }
        }
    }
}
