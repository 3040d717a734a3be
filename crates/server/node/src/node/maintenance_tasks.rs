//! The methods of [`Node`] for background threads: checkpoints, retention, compaction, and moves between log
//! directories.
//!
//! Each delegates to [`HostedPartitions`](crate::partitions::HostedPartitions).

use std::sync::Arc;

use ottla_protocol::broker::scrub_report::ScrubReport;
use ottla_storage::{
    OffsetMap,
    broker::{Cleaned, StorageError},
};
use ottla_types::{Now, Uuid};

use super::Node;
use crate::partitions::{
    CheckpointScope, CleaningFault, CleaningJob, DirectoryError, Move, MoveFault, MoveStep, Output,
    Partition,
};

impl Node {
    /// Marks the directories of deleted topics' partitions in one log directory as deleted, including the copies
    /// of moves. [`Self::remove_deleted`] deletes them.
    ///
    /// # Errors
    /// When the disk fails. The next start marks the remaining directories as strays.
    pub fn remove_partitions(
        &self,
        directory: Uuid,
        out: &mut Vec<Output>,
    ) -> Result<(), DirectoryError> {
        self.partitions.remove_partitions(directory, out)
    }

    /// Deletes the directories in one log directory that are marked as deleted.
    ///
    /// # Errors
    /// When the disk fails. The next start deletes the rest.
    pub fn remove_deleted(
        &self,
        directory: Uuid,
        out: &mut Vec<Output>,
    ) -> Result<(), DirectoryError> {
        self.partitions.remove_deleted(directory, out)
    }

    /// Flushes the logs of one log directory whose last flush is `flush.ms` ago. Called every
    /// `log.flush.scheduler.interval.ms`.
    ///
    /// # Errors
    /// The first error. The other logs are flushed nevertheless.
    pub fn flush_old(
        &self,
        now: Now,
        directory: Uuid,
        out: &mut Vec<Output>,
    ) -> Result<(), StorageError> {
        self.partitions.flush_old(now, directory, out)
    }

    /// Flushes logs of one log directory, and writes its recovery points, log start offsets and high watermarks.
    /// After a crash, only later records need recovery. Logs whose segment files were deleted or put back are opened again first.
    ///
    /// A flush takes some five syncs, for which others wait. So the logs with the most bytes to recover come first,
    /// and the rest is left out once a start after a crash would read at most `bytes_left`.
    ///
    /// # Errors
    /// When the disk fails. The previous checkpoints stay valid.
    pub fn checkpoint(
        &self,
        now: Now,
        directory: Uuid,
        bytes_left: u64,
        out: &mut Vec<Output>,
    ) -> Result<(), DirectoryError> {
        self.partitions
            .changed_logs()
            .review_files(now, directory, out);
        self.partitions
            .checkpoint(now, directory, bytes_left, CheckpointScope::Active, out)
    }

    /// The partitions of a log directory that need [`Self::checkpoint_log`], those with the most bytes to recover
    /// first. Afterwards, a start after a crash reads at most `bytes_left`, plus `bytes_per_log` for each log that
    /// has changed since its last checkpoint.
    #[must_use]
    pub fn logs_to_checkpoint(
        &self,
        directory: Uuid,
        bytes_left: u64,
        bytes_per_log: u64,
    ) -> Vec<Arc<Partition>> {
        self.partitions
            .logs_to_checkpoint(directory, bytes_left, bytes_per_log)
    }

    /// Flushes one log, and advances its recovery point. The next [`Self::checkpoint`] writes that to its file.
    ///
    /// # Errors
    /// When the disk fails. The previous recovery point stays valid.
    pub fn checkpoint_log(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) -> Result<(), DirectoryError> {
        self.partitions.checkpoint_log(now, partition, out)
    }

    /// Stores the last use of topics, if that is due and the log directory is the one that holds it. A failure is logged.
    pub fn store_topic_use(&self, now: Now, directory: Uuid) {
        self.partitions.uses().store_use(now.wall, directory);
    }

    /// Stores the last use of topics at a shutdown, after the last client has gone. A failure is logged.
    pub fn store_last_topic_use(&self, now: Now) {
        self.partitions.uses().store_last_use(now.wall);
    }

    /// The number of logs in a log directory that the cleaner skips after an error. Never waits for a disk.
    pub fn uncleanable_logs(&self, directory: Uuid) -> usize {
        self.partitions.cleaning().uncleanable_logs(directory)
    }

    /// Closes files of one log directory while more are open than the limit of the file system allows. Files with
    /// unsynced records are synced first. If that fails, so does the next flush of their log.
    pub fn close_excess_files(&self, directory: Uuid) {
        self.partitions.close_excess_files(directory);
    }

    /// Applies retention in one log directory: deletes the segments that are due. Returns the first
    /// error.
    ///
    /// # Errors
    /// When a log could not be changed.
    pub fn apply_retention(
        &self,
        now: Now,
        directory: Uuid,
        out: &mut Vec<Output>,
    ) -> Result<(), StorageError> {
        self.partitions.apply_retention(now, directory, out)
    }

    /// Forgets the producers in one log directory that were idle for `producer.id.expiration.ms`.
    pub fn expire_producers(&self, now: Now, directory: Uuid) {
        self.partitions.cleaning().expire_producers(now, directory);
    }

    /// Removes the files of the segments in one log directory that were deleted `file.delete.delay.ms` ago.
    ///
    /// # Errors
    /// The first error. The other logs are processed nevertheless.
    pub fn remove_deleted_segments(&self, now: Now, directory: Uuid) -> Result<(), StorageError> {
        self.partitions
            .cleaning()
            .remove_deleted_segments(now, directory)
    }

    /// Chooses the log with the highest dirty ratio, and reserves it until [`Node::clean`] returns. Logs whose
    /// dirty range cannot be determined are added to `faults`.
    pub fn take_filthiest(
        &self,
        now: Now,
        faults: &mut Vec<(Arc<Partition>, StorageError)>,
    ) -> Option<CleaningJob> {
        self.partitions.cleaning().take_filthiest(now, faults)
    }

    /// Reserves one log until [`Node::clean`] returns, whatever its dirty ratio. `None` if it cannot be cleaned now.
    ///
    /// # Errors
    /// When its dirty range cannot be determined.
    pub fn take_for_cleaning(
        &self,
        now: Now,
        partition: &Arc<Partition>,
    ) -> Result<Option<CleaningJob>, StorageError> {
        self.partitions.cleaning().take_for_cleaning(now, partition)
    }

    /// Notes how far `other`, a node in the same process, has compacted its replica `copy`.
    pub fn learn_cleaned_offset(&self, other: &Self, copy: &Partition) {
        let broker = (other.node_id(), other.broker_epoch());
        let offset = other.partitions.cleaning().cleaned_offset(copy);
        (self.partitions)
            .cleaning()
            .note_cleaned_offset(copy.id(), broker, offset);
    }

    /// Cleans a log, with `map` for its keys. `pace` limits the rate. Blocks.
    ///
    /// # Errors
    /// [`CleaningFault`]. Unless it is temporary, the log is not chosen again.
    pub fn clean(
        &self,
        now: Now,
        job: &CleaningJob,
        map: &mut OffsetMap,
        pace: &mut dyn FnMut(u64) -> bool,
    ) -> Result<Cleaned, CleaningFault> {
        self.partitions.cleaning().clean(now, job, map, pace)
    }

    /// The logs that may have empty batches which Apache Kafka would not have written.
    pub fn unhealed(&self) -> Vec<Arc<Partition>> {
        self.partitions.cleaning().unhealed()
    }

    /// Removes such batches from a log, unless it cannot be cleaned now. Returns their number. `pace` limits the rate. Blocks.
    ///
    /// # Errors
    /// The errors of [`Node::clean`].
    pub fn heal(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        pace: &mut dyn FnMut(u64) -> bool,
    ) -> Result<u64, CleaningFault> {
        self.partitions.cleaning().heal(now, partition, pace)
    }

    /// The state of the background scan, and the damage that it has found. Never blocks.
    pub fn scrub_report(&self, now: Now) -> ScrubReport {
        self.partitions.scrubber().scrub_report(now)
    }

    /// Takes the next move that no other thread has. Call [`Node::put_back_move`] after the step.
    pub fn take_move(&self) -> Option<Arc<Move>> {
        self.partitions.moves().take_move()
    }

    /// Releases a move, so that another thread may take it.
    pub fn put_back_move(&self, moving: &Move) {
        self.partitions.moves().put_back_move(moving);
    }

    /// Carries out the next step of a move. Blocks.
    ///
    /// # Errors
    /// [`MoveFault`]. The partition stays in its directory, and the next start continues the move.
    pub fn step_move(
        &self,
        now: Now,
        moving: &Move,
        out: &mut Vec<Output>,
    ) -> Result<MoveStep, MoveFault> {
        self.partitions.moves().step_move(now, moving, out)
    }
}
