//! The methods of [`Node`] for the threads that write logs: creation, syncs, journals, disk failures, and the
//! tasks of coordinators.
//!
//! Each delegates to [`HostedPartitions`](crate::partitions::HostedPartitions) or to the coordinators.

use std::{collections::BTreeSet, sync::Arc};

use ottla_storage::broker::StorageError;
use ottla_types::{ErrorCode, Now, Offset, Uuid};

use super::Node;
use crate::partitions::{ApplyFault, CoordinatorTask, DirectoryError, Output, Partition};

impl Node {
    /// All partitions of which this node has a replica.
    #[must_use]
    pub fn all_partitions(&self) -> Vec<Arc<Partition>> {
        self.partitions.all_partitions()
    }

    /// The log directories with pending creations. [`Self::make_partitions`] must be called for each, on its own
    /// thread.
    #[must_use]
    pub fn directories_with_creations(&self) -> BTreeSet<Uuid> {
        self.partitions
            .pending_creations()
            .directories_with_creations()
    }

    /// Number of creations since the start that have succeeded or failed. If it stops growing, the disks of all
    /// pending ones hang.
    #[must_use]
    pub fn finished_creations(&self) -> u64 {
        self.partitions.pending_creations().finished_creations()
    }

    /// Creates or opens the pending logs of one log directory. Blocks on its disk. Only one thread at a time may
    /// call this for a directory. [`Self::publish`] or [`Self::host_created`] host the partitions.
    pub fn make_partitions(&self, now: Now, directory: Uuid, out: &mut Vec<Output>) {
        self.partitions
            .pending_creations()
            .make_partitions(now, directory, out);
    }

    /// Hosts the partitions whose logs were opened only after their image was published. Called by the thread
    /// that publishes images.
    ///
    /// Returns the errors. Creations that fail for lack of space wait for [`Self::retry_creations`].
    pub fn host_created(&self, now: Now, out: &mut Vec<Output>) -> Vec<ApplyFault> {
        self.partitions.pending_creations().host_created(now, out)
    }

    /// Whether creations have failed for lack of space.
    #[must_use]
    pub fn lacks_space(&self) -> bool {
        self.partitions.pending_creations().lacks_space()
    }

    /// Queues the creations again that have failed for lack of space. Called by the thread that publishes images.
    pub fn retry_creations(&self) {
        self.partitions.pending_creations().retry_creations();
    }

    /// Notifies the coordinators and the fetchers that the leader of a partition or this broker's role in it has
    /// changed.
    pub fn role_changed(&self, now: Now, partition: &Arc<Partition>, out: &mut Vec<Output>) {
        self.partitions.role_changed(now, partition, out);
    }

    /// Makes all appends to these partitions durable through the journal of their log directory. Partitions that
    /// the journal does not accept are left to [`Output::Flush`].
    pub fn sync(
        &self,
        now: Now,
        directory: Uuid,
        partitions: &[Arc<Partition>],
        out: &mut Vec<Output>,
    ) {
        self.partitions.sync(now, directory, partitions, out);
    }

    /// Whether the directory has a journal, so that [`Self::sync`] needs one disk sync for all its logs.
    #[must_use]
    pub fn has_journal(&self, directory: Uuid) -> bool {
        self.partitions.has_journal(directory)
    }

    /// Creates the journal of a log directory, starts writeback of its busy logs, and empties it if it is half full. If
    /// it has become too small for the number of partitions, removes it then, and a larger one is created after some
    /// more syncs. Blocks as long as a sync of its logs. The logs are written in small steps, since commits would wait
    /// behind a large write. While the journal has room, `pause` is called between these, with a percentage of the
    /// longest pause.
    ///
    /// # Errors
    /// When the disk fails. Without a journal each log is synced separately.
    pub fn keep_journal(
        &self,
        now: Now,
        directory: Uuid,
        pause: impl Fn(u32),
        out: &mut Vec<Output>,
    ) -> Result<(), DirectoryError> {
        self.partitions.keep_journal(now, directory, pause, out)
    }

    /// Processes the end of a sync: the partition's log is durable up to `end`.
    pub fn synced(&self, now: Now, partition: &Arc<Partition>, end: Offset, out: &mut Vec<Output>) {
        self.partitions.synced(now, partition, end, out);
    }

    /// Processes an error of the partition's log. If data may be lost, the log directory goes offline, and
    /// waiting requests for its partitions are answered. Otherwise, for example if a file could not be opened or
    /// the disk is full, the next append or checkpoint tries again, and [`Self::tick`] repeats a failed sync.
    pub fn log_failed(&self, partition: &Arc<Partition>, out: &mut Vec<Output>) {
        self.partitions.log_failed(partition, out);
    }

    /// Takes the partitions of newly failed log directories out of service.
    pub fn process_disk_failures(&self, out: &mut Vec<Output>) {
        self.partitions.process_disk_failures(out);
    }

    /// Writes the index entries of a partition's active segment to the index files, so that Apache Kafka's tools
    /// can read them.
    ///
    /// # Errors
    /// When the disk fails.
    pub fn write_index_entries(
        &self,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) -> Result<(), StorageError> {
        self.partitions.write_index_entries(partition, out)
    }

    /// Closes all logs and writes the clean shutdown markers. The node must not be used after this. Directories
    /// that are offline are not touched.
    ///
    /// # Errors
    /// When a write fails. The next start then recovers the logs of that directory.
    pub fn close(&self) -> Result<(), DirectoryError> {
        self.partitions.close()
    }

    /// Runs a task of a coordinator. Waits for the disk of its partition.
    pub fn run_coordinator_task(&self, now: Now, task: CoordinatorTask, out: &mut Vec<Output>) {
        task.run(&self.partitions, now, out);
    }

    /// Loads the coordinator for a partition from the whole log. Waits for the disk.
    ///
    /// # Errors
    /// When the log cannot be read. The coordinator then answers `COORDINATOR_LOAD_IN_PROGRESS`, and
    /// [`Self::tick`] orders another load.
    pub fn load_coordinator(
        &self,
        now: Now,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) -> Result<(), ErrorCode> {
        self.coordinators().load(now, partition, out)
    }
}
