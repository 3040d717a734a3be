//! Maintenance of the log directories: periodic flushes, checkpoints and retention, the clean shutdown, and disk
//! failures.
//!
//! If a write or sync of a log fails, its whole log directory goes offline: its partitions are no longer served
//! or written, and the controller is notified. The other directories continue. A write that is refused for
//! lack of space is not a failure: see `disk_space`.
//!
//! U1  every request to a log in a failed directory returns that failure
//! U2  periodic tasks run for each log directory separately, so that none waits for the disk of another
//! U3  while a partition has a pending [`Output::Sync`], only the thread that runs that sync wakes the producers and
//!     orders the next sync. A background task's outputs take effect when the task ends, which can take seconds.
//!     The exception is a finished move, which wakes the producers because the pending sync may hang on the old disk
//!
//! Spec: KIP-112, KIP-858 (failures of log directories).

use std::{cmp::Reverse, collections::BTreeSet, path::PathBuf, sync::Arc};

use ottla_storage::{
    Fault, Log,
    broker::{StorageError, close_together},
};
use ottla_types::{Now, Offset, Saturate, Uuid};

use super::{
    HostedPartitions,
    directories::{CheckpointScope, Directory, DirectoryError, paths},
    output::Output,
    partition::Partition,
};
use crate::support::with_causes;

/// Number of threads that close logs at the shutdown. Each waits for the disk most of the time.
const CLOSERS: usize = 8;

/// A log directory that has just been taken offline.
#[derive(Clone, Debug)]
pub struct FailedDirectory {
    /// The directory id.
    pub id: Uuid,
    /// The path.
    pub path: PathBuf,
    /// The error.
    pub cause: Fault,
    /// The partitions that were served from it.
    pub partitions: Vec<Arc<Partition>>,
    /// Apache Kafka's message if the process must end because of this failure.
    pub fatal: Option<String>,
}

impl HostedPartitions {
    /// Implements [`Node::synced`](crate::Node::synced).
    pub(crate) fn synced(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        end: Offset,
        out: &mut Vec<Output>,
    ) {
        self.directories.list_synced(partition, end);
        partition.synced(end, out);
        self.watermark_moved(now, partition, out);
        partition.sync_ended(out);
        self.count_sync(partition.directory(), out);
        if !partition.is_led() {
            self.fetcher_routes().wake_fetcher_of(partition, out);
        }
    }

    /// Processes the sync of a background task, such as a checkpoint. If the partition has a pending
    /// [`Output::Sync`], advancing the high watermark is left to that sync (U3).
    pub(super) fn synced_in_background(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        end: Offset,
        out: &mut Vec<Output>,
    ) {
        self.directories.list_synced(partition, end);
        partition.note_activity();
        if !partition.is_syncing() {
            partition.synced(end, out);
            self.watermark_moved(now, partition, out);
        }
        self.count_sync(partition.directory(), out);
        if !partition.is_led() {
            self.fetcher_routes().wake_fetcher_of(partition, out);
        }
    }

    /// Implements [`Node::log_failed`](crate::Node::log_failed).
    pub(crate) fn log_failed(&self, partition: &Arc<Partition>, out: &mut Vec<Output>) {
        partition.sync_ended(out);
        self.review_failed_log(partition, out);
    }

    /// Processes an error of a log. Unlike [`Self::log_failed`], this does not end a pending [`Output::Sync`] (U3).
    pub(super) fn review_failed_log(&self, partition: &Arc<Partition>, out: &mut Vec<Output>) {
        if let Some(fault) = partition.log().fault() {
            self.directories.report(partition.directory(), fault);
        } else if partition.take_sync_shortage() {
            self.sync_retries.add(partition, out);
        }
        self.process_disk_failures(out);
    }

    /// Implements [`Node::remove_partitions`](crate::Node::remove_partitions).
    pub(crate) fn remove_partitions(
        &self,
        directory: Uuid,
        out: &mut Vec<Output>,
    ) -> Result<(), DirectoryError> {
        self.moves().delete_cancelled_copies(directory);
        let mut has_retired_journal = false;
        let outcome = self.in_directory(directory, out, |directory| {
            let was_ready = directory.journal().is_ready();
            let removed = self.directories.remove_retired(directory);
            let reviewed = self.directories.review_kept(directory, None);
            has_retired_journal = was_ready && !directory.journal().is_ready();
            removed.and(reviewed)
        });
        out.extend(has_retired_journal.then_some(Output::KeepJournal(directory)));
        outcome
    }

    /// Implements [`Node::remove_deleted`](crate::Node::remove_deleted).
    pub(crate) fn remove_deleted(
        &self,
        directory: Uuid,
        out: &mut Vec<Output>,
    ) -> Result<(), DirectoryError> {
        self.in_directory(directory, out, |directory| {
            self.directories.remove_deleted(directory)
        })
    }

    /// Runs `work` on an online log directory, and processes its disk failures.
    fn in_directory(
        &self,
        id: Uuid,
        out: &mut Vec<Output>,
        work: impl FnOnce(&Directory) -> Result<(), DirectoryError>,
    ) -> Result<(), DirectoryError> {
        let directory = self.directories.by_id(id);
        let Some(directory) = directory.filter(|directory| directory.is_online()) else {
            return Ok(());
        };
        let outcome = work(directory);
        self.process_disk_failures(out);
        outcome
    }

    /// Implements [`Node::process_disk_failures`](crate::Node::process_disk_failures).
    pub(crate) fn process_disk_failures(&self, out: &mut Vec<Output>) {
        for directory in self.directories.take_failed() {
            let Some(cause) = directory.fault() else {
                continue;
            };
            let partitions = self.partitions_in(directory.id());
            for partition in &partitions {
                self.take_out_of_service(partition, cause, out);
            }
            out.push(Output::DirectoryFailed(FailedDirectory {
                id: directory.id(),
                path: directory.path().to_owned(),
                cause: cause.clone(),
                partitions,
                fatal: self.fatal_reason(directory.path()),
            }));
        }
    }

    pub(super) fn partitions_in(&self, directory: Uuid) -> Vec<Arc<Partition>> {
        let hosted = self.map.load();
        hosted
            .iter()
            .filter(|it| it.directory() == directory)
            .cloned()
            .collect()
    }

    /// The partitions of a log directory without the [unused](Partition::is_unused) ones.
    pub(super) fn used_partitions_in(&self, directory: Uuid) -> Vec<Arc<Partition>> {
        let hosted = self.map.load();
        let used = hosted.iter().filter(|it| !it.is_unused());
        used.filter(|it| it.directory() == directory)
            .cloned()
            .collect()
    }

    /// Takes a partition out of service after its log directory has failed.
    pub(super) fn take_out_of_service(
        &self,
        partition: &Arc<Partition>,
        cause: &Fault,
        out: &mut Vec<Output>,
    ) {
        partition.log().take_out_of_service(cause);
        partition.wake_all(out);
        self.observer.log_failed(partition, out);
        self.fetcher_routes().note_followed(partition, out);
        // The controller may not know yet that the replica is in the failed directory.
        self.assignments().review_directory(partition, out);
    }

    fn fatal_reason(&self, failed: &std::path::Path) -> Option<String> {
        let directories = &self.directories;
        if directories.online().next().is_none() {
            let all = directories.all().iter();
            let mut all: Vec<PathBuf> = all.map(|directory| directory.path().to_owned()).collect();
            all.extend_from_slice(directories.unopened());
            let all = paths(&all);
            return Some(format!(
                "Shutdown broker because all log dirs in {all} have failed"
            ));
        }
        let metadata = ottla_quorum::metadata_directory(self.context.static_config());
        (metadata == failed).then(|| {
            let path = failed.display();
            format!("Shutdown broker because the metadata log dir {path} has failed")
        })
    }

    /// Implements [`Node::write_index_entries`](crate::Node::write_index_entries).
    pub(crate) fn write_index_entries(
        &self,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) -> Result<(), StorageError> {
        match partition.write_index_entries() {
            Ok(()) | Err(StorageError::Latched(_)) => Ok(()),
            Err(fault) => {
                self.review_failed_log(partition, out);
                Err(fault)
            }
        }
    }

    /// Implements [`Node::close_excess_files`](crate::Node::close_excess_files).
    pub(crate) fn close_excess_files(&self, directory: Uuid) {
        if let Some(directory) = self.directories.by_id(directory) {
            let files = self.directories.fs().open_files();
            files.close_excess_in(directory.path());
        }
    }

    /// Implements [`Node::flush_old`](crate::Node::flush_old).
    pub(crate) fn flush_old(
        &self,
        now: Now,
        directory: Uuid,
        out: &mut Vec<Output>,
    ) -> Result<(), StorageError> {
        let mut outcome = Ok(());
        for partition in &self.partitions_in(directory) {
            match partition.log().flush_if_old(now) {
                Ok(false) | Err(StorageError::Closed | StorageError::Latched(_)) => {}
                Ok(true) => self.synced_in_background(
                    now,
                    partition,
                    partition.log().durable_end_offset(),
                    out,
                ),
                Err(fault) => {
                    self.review_failed_log(partition, out);
                    outcome = outcome.and(Err(fault));
                }
            }
        }
        outcome
    }

    /// Implements [`Node::logs_to_checkpoint`](crate::Node::logs_to_checkpoint).
    pub(crate) fn logs_to_checkpoint(
        &self,
        directory: Uuid,
        bytes_left: u64,
        bytes_per_log: u64,
    ) -> Vec<Arc<Partition>> {
        if bytes_left == u64::MAX {
            return Vec::new();
        }
        let changed = self
            .used_partitions_in(directory)
            .into_iter()
            .filter_map(|partition| {
                let log = partition.log();
                let is_changed =
                    log.recovery_point() < log.log_end_offset() && log.fault().is_none();
                is_changed.then(|| (log.bytes_to_recover(), partition))
            });
        let mut changed: Vec<_> = changed.collect();
        changed.sort_by_key(|(bytes, _)| Reverse(*bytes));
        let allowed = bytes_per_log
            .saturating_mul(changed.len().saturate())
            .saturating_add(bytes_left);
        let mut to_recover: u64 = changed.iter().map(|(bytes, _)| bytes).sum();
        let chosen = changed.into_iter().map_while(|(bytes, partition)| {
            let is_needed = to_recover > allowed;
            to_recover -= bytes;
            is_needed.then_some(partition)
        });
        chosen.collect()
    }

    /// Implements [`Node::checkpoint_log`](crate::Node::checkpoint_log).
    pub(crate) fn checkpoint_log(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) -> Result<(), DirectoryError> {
        let log = partition.log();
        match log.checkpoint() {
            Ok(_) => self.synced_in_background(now, partition, log.durable_end_offset(), out),
            // The topic was deleted meanwhile.
            Err(StorageError::Closed) => {}
            Err(fault) => {
                self.review_failed_log(partition, out);
                return Err(fault.into());
            }
        }
        Ok(())
    }

    /// Implements [`Node::checkpoint`](crate::Node::checkpoint).
    pub(crate) fn checkpoint(
        &self,
        now: Now,
        directory: Uuid,
        bytes_left: u64,
        scope: CheckpointScope,
        out: &mut Vec<Output>,
    ) -> Result<(), DirectoryError> {
        let mut outcome = Ok(());
        for partition in self.logs_to_checkpoint(directory, bytes_left, 0) {
            // After an error, the other partitions still get a checkpoint.
            let checkpointed = self.checkpoint_log(now, &partition, out);
            outcome = outcome.and(checkpointed);
        }
        self.losses().review_kept_evidence();
        let reviewed = self.in_directory(directory, out, |it| {
            self.directories.review_kept(it, Some(now))
        });
        // Load the partitions again, since one may have been moved here meanwhile.
        let written = self.in_directory(directory, out, |directory| {
            let hosted = self.map.load_full();
            self.directories.checkpoint_one(directory, &hosted, scope)
        });
        out.extend(self.deletions.take().into_iter().map(Output::Wake));
        let log_dir = self.directories.by_id(directory);
        if let Some(log_dir) = log_dir.filter(|log_dir| log_dir.is_online()) {
            self.look_for_space(now, log_dir, out);
        }
        if log_dir.is_some_and(|log_dir| log_dir.journal().is_half_full()) {
            out.push(Output::KeepJournal(directory));
        }
        outcome.and(written).and(reviewed)
    }

    /// Stores the log start offset of a partition, unless another checkpoint has. Returns whether that has worked.
    pub(super) fn store_log_start(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) -> bool {
        if !partition.has_unstored_start() {
            return true;
        }
        let mut stored = self.checkpoint(
            now,
            partition.directory(),
            u64::MAX,
            CheckpointScope::All,
            out,
        );
        if stored.as_ref().is_err_and(DirectoryError::is_shortage) {
            // The deletion itself may free the space.
            let deleted = self.retain(now, partition).map_err(DirectoryError::from);
            partition.report_log_failure(out);
            stored = deleted.and_then(|()| {
                self.checkpoint(
                    now,
                    partition.directory(),
                    u64::MAX,
                    CheckpointScope::All,
                    out,
                )
            });
        }
        if let Err(error) = &stored {
            tracing::warn!(
                "A crash would undo the last deletion of records in {}: {}",
                partition.name(),
                with_causes(error)
            );
        }
        stored.is_ok() && self.in_service(partition.id()).is_some()
    }

    /// Implements [`Node::close`](crate::Node::close).
    pub(crate) fn close(&self) -> Result<(), DirectoryError> {
        let partitions = self.map.load_full();
        let mut outcome = Ok(());
        let mut unclean = BTreeSet::new();
        for directory in self.directories.online() {
            let inside = |partition: &&Arc<Partition>| partition.directory() == directory.id();
            let logs: Vec<_> = partitions
                .iter()
                .filter(inside)
                .map(|it| it.log())
                .collect();
            let logs: Vec<&Log> = logs.iter().map(|log| &**log).collect();
            // If one log fails to close, the others are still closed.
            for closed in close_together(self.directories.fs(), &logs, CLOSERS) {
                if let Err(fault) = closed {
                    unclean.insert(directory.id());
                    outcome = outcome.and(Err(fault));
                }
            }
            self.store_tails(directory);
            // Remove the journal, which Apache Kafka would ignore. If it is still needed for a log that was not
            // closed, it stays, and the next start recovers it.
            match directory.journal().remove() {
                Ok(true) => {}
                Ok(false) => drop(unclean.insert(directory.id())),
                Err(fault) => {
                    unclean.insert(directory.id());
                    outcome = outcome.and_then(|()| Err(fault.into()));
                }
            }
        }
        // The offsets of logs that could not be closed may be above what is on the disk.
        let written = self.directories.checkpoint(&partitions, &unclean);
        if written.is_ok() {
            self.directories
                .mark_clean(self.context.broker_epoch(), &unclean)?;
        }
        outcome?;
        written
    }

    /// Implements [`Node::apply_retention`](crate::Node::apply_retention).
    pub(crate) fn apply_retention(
        &self,
        now: Now,
        directory: Uuid,
        out: &mut Vec<Output>,
    ) -> Result<(), StorageError> {
        let mut outcome = Ok(());
        for partition in &self.partitions_in(directory) {
            if self.losses().awaits_record(now.mono, partition.id()) {
                continue;
            }
            match self.retain(now, partition) {
                // The topic was deleted meanwhile, or the directory is offline.
                Ok(()) | Err(StorageError::Closed | StorageError::Latched(_)) => {}
                Err(fault) => {
                    self.review_failed_log(partition, out);
                    outcome = outcome.and(Err(fault));
                }
            }
            self.losses().expire_set_aside(now, partition);
        }
        self.review_journal(directory, out);
        outcome
    }
}
