//! [`Output`]: the tasks that the node returns to the program that runs it (`ottla-broker`).

use std::{fmt, sync::Arc};

use ottla_quorum::MetadataRequest;
use ottla_types::{Mono, Now, RequestToken, Uuid};

use super::{HostedPartitions, maintenance::FailedDirectory, partition::Partition};
use crate::messages::Message;

/// A task for the program that runs the node. The outputs of one call can be processed in any order.
#[derive(Debug)]
pub enum Output {
    /// Call [`Node::resume`](crate::Node::resume) for the parked request with this token.
    Wake(RequestToken),
    /// Make the partition's log durable. If its log directory [has a journal](crate::Node::has_journal), call
    /// [`Node::sync`](crate::Node::sync) for all partitions of the directory that wait for a sync; otherwise
    /// do as for `Flush`.
    Sync(Arc<Partition>),
    /// Sync the files of the partition's log with [`Partition::sync`], then tell the node with
    /// [`Node::synced`](crate::Node::synced) or [`Node::log_failed`](crate::Node::log_failed).
    Flush(Arc<Partition>),
    /// The journal of the log directory with this id does not exist yet, or has logs to write back: call
    /// [`Node::keep_journal`](crate::Node::keep_journal).
    KeepJournal(Uuid),
    /// An append to the partition's log has failed: call [`Node::log_failed`](crate::Node::log_failed).
    LogFailed(Arc<Partition>),
    /// The partition's log has index entries in memory that are not in its files, where other programs could
    /// read them: call [`Node::write_index_entries`](crate::Node::write_index_entries). It is not urgent: this
    /// process reads them from memory.
    WriteIndex(Arc<Partition>),
    /// Partitions of deleted topics are to be removed from the log directory with this id: call
    /// [`Node::remove_partitions`](crate::Node::remove_partitions).
    RemovePartitions(Uuid),
    /// A partition is to be moved to another log directory: see [`Node::take_move`](crate::Node::take_move).
    Move,
    /// A log directory was taken offline. Tell the quorum with
    /// [`Quorum::directory_failed`](ottla_quorum::Quorum::directory_failed), or end the process if it is fatal.
    DirectoryFailed(FailedDirectory),
    /// A command for the active controller, or a request to the metadata quorum: pass it to the thread that
    /// runs the [`Quorum`](ottla_quorum::Quorum).
    Metadata(MetadataRequest),
    /// Load the coordinator of this partition of an internal topic, off the request path, with
    /// [`Node::load_coordinator`](crate::Node::load_coordinator).
    LoadCoordinator(Arc<Partition>),
    /// A task for one partition, such as that of its coordinator, off the request path: call
    /// [`Node::run_coordinator_task`](crate::Node::run_coordinator_task). Tasks for different log directories
    /// must not wait for each other.
    Coordinator(CoordinatorTask),
    /// A change of the partition's role had to wait for an append, and has happened now: call
    /// [`Node::role_changed`](crate::Node::role_changed).
    RoleChanged(Arc<Partition>),
    /// Run the [`ReplicaFetchers`](crate::ReplicaFetchers): partitions have changed their leader or role, or
    /// can be fetched again.
    Fetch,
    /// Pass this message to the [`Messenger`](crate::Messenger).
    Message(Message),
    /// A client has changed log levels: read them again from [`Loggers`](crate::Loggers).
    LogLevels,
    /// Call [`Node::tick`](crate::Node::tick) not later than this.
    Tick(Mono),
}

/// A task of a coordinator, which may have to wait for the disk of its partition: see
/// [`Node::run_coordinator_task`](crate::Node::run_coordinator_task).
#[derive(Debug)]
pub struct CoordinatorTask(Work);

#[derive(Debug)]
enum Work {
    Task(Box<dyn Task>),
    Disk(Box<DiskTask>),
}

type DiskWork = dyn FnOnce(&HostedPartitions, &Arc<Partition>, Now, &mut Vec<Output>) + Send;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Urgency {
    Urgent,
    Background,
    Optional,
}

/// Work of [`HostedPartitions`] that waits for the disk of a partition.
pub(super) struct DiskTask {
    partition: Arc<Partition>,
    urgency: Urgency,
    work: Box<DiskWork>,
}

impl fmt::Debug for DiskTask {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("DiskTask").field(&self.partition).finish()
    }
}

impl DiskTask {
    /// Short work for which a request may wait.
    pub(super) fn urgent(
        partition: &Arc<Partition>,
        work: impl FnOnce(&HostedPartitions, &Arc<Partition>, Now, &mut Vec<Output>) + Send + 'static,
    ) -> Output {
        Self::order(partition, Urgency::Urgent, Box::new(work))
    }

    /// Work that may take long.
    pub(super) fn background(
        partition: &Arc<Partition>,
        work: impl FnOnce(&HostedPartitions, &Arc<Partition>, Now, &mut Vec<Output>) + Send + 'static,
    ) -> Output {
        Self::order(partition, Urgency::Background, Box::new(work))
    }

    /// Work that may take long, and that a node which is stopping can skip.
    pub(super) fn optional(
        partition: &Arc<Partition>,
        work: impl FnOnce(&HostedPartitions, &Arc<Partition>, Now, &mut Vec<Output>) + Send + 'static,
    ) -> Output {
        Self::order(partition, Urgency::Optional, Box::new(work))
    }

    fn order(partition: &Arc<Partition>, urgency: Urgency, work: Box<DiskWork>) -> Output {
        let task = Self {
            partition: Arc::clone(partition),
            urgency,
            work,
        };
        Output::Coordinator(CoordinatorTask(Work::Disk(Box::new(task))))
    }
}

/// The work of a [`CoordinatorTask`], for any kind of coordinator.
pub(crate) trait Task: fmt::Debug + Send {
    fn partition(&self) -> &Arc<Partition>;

    /// Whether the task computes for long before it needs its coordinator.
    fn is_computation(&self) -> bool {
        false
    }

    fn run(self: Box<Self>, now: Now, out: &mut Vec<Output>);
}

impl CoordinatorTask {
    pub(crate) fn new(task: impl Task + 'static) -> Self {
        Self(Work::Task(Box::new(task)))
    }

    /// The partition of the coordinator.
    #[must_use]
    pub fn partition(&self) -> &Arc<Partition> {
        match &self.0 {
            Work::Task(task) => task.partition(),
            Work::Disk(task) => &task.partition,
        }
    }

    /// Whether the task is background work, such as writeback or a scan. No request waits for it, and it blocks while the
    /// disk is busy, so other tasks should not queue behind it.
    #[must_use]
    pub fn is_writeback(&self) -> bool {
        matches!(&self.0, Work::Disk(task) if task.urgency != Urgency::Urgent)
    }

    /// Whether the task only writes early what the next sync would write. Such tasks can keep a thread busy for as long as
    /// a load lasts, and a node that is stopping can skip them.
    #[must_use]
    pub fn is_optional(&self) -> bool {
        matches!(&self.0, Work::Disk(task) if task.urgency == Urgency::Optional)
    }

    /// Whether the task may compute for long, so that other tasks should not queue behind it.
    #[must_use]
    pub fn is_computation(&self) -> bool {
        matches!(&self.0, Work::Task(task) if task.is_computation())
    }

    pub(crate) fn run(self, hosted: &HostedPartitions, now: Now, out: &mut Vec<Output>) {
        match self.0 {
            Work::Task(task) => task.run(now, out),
            Work::Disk(task) => (task.work)(hosted, &task.partition, now, out),
        }
    }
}
