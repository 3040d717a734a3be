//! What the node returns to the program that runs it (`ottla-broker`): replies to requests, and tasks
//! ([`Output`]).

use std::sync::Arc;

use ottla_quorum::MetadataRequest;
use ottla_types::{Mono, RequestToken, Uuid};
use ottla_wire::Frame;

use crate::{
    call::RequestContext, coordinators::CoordinatorTask, messenger::Message,
    parked::WaitingRequest, partition::Partition, upkeep::FailedDirectory,
};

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
    /// The journal of the log directory with this id does not exist yet, or is almost full: call
    /// [`Node::keep_journal`](crate::Node::keep_journal).
    KeepJournal(Uuid),
    /// An append to the partition's log has failed: call [`Node::log_failed`](crate::Node::log_failed).
    LogFailed(Arc<Partition>),
    /// The partition's log has index entries in memory that are not in its files, where other programs could
    /// read them: call [`Node::write_index_entries`](crate::Node::write_index_entries) within seconds.
    WriteIndex(Arc<Partition>),
    /// Partitions of deleted topics are to be removed from the log directory with this id: call
    /// [`Node::remove_partitions`](crate::Node::remove_partitions).
    RemovePartitions(Uuid),
    /// A partition is to be moved to another log directory: see [`Node::take_move`](crate::Node::take_move).
    Move,
    /// A log directory was taken offline. Tell the quorum with
    /// [`Quorum::directory_failed`](crate::Quorum::directory_failed), or end the process if it is fatal.
    DirectoryFailed(FailedDirectory),
    /// A command for the active controller, or a request to the metadata quorum: pass it to the thread that
    /// runs the [`Quorum`](crate::Quorum).
    Metadata(MetadataRequest),
    /// Load the coordinator of this partition of an internal topic, off the request path, with
    /// [`Node::load_coordinator`](crate::Node::load_coordinator).
    LoadCoordinator(Arc<Partition>),
    /// A task of the coordinator for one partition, off the request path: call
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

/// Why the node hands over outputs before it has replied to the requests that cause them.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Early {
    /// The next append goes to another log directory, whose disk may hang. Process the outputs without waiting.
    BeforeNextDisk,
    /// Requests wait for the syncs among the outputs. Those whose records are durable when the outputs were processed
    /// are answered at once, others are parked. So a thread that may wait for a disk can save a request two switches.
    BeforeReplies,
}

/// The result of handling a request.
#[derive(Debug)]
pub enum Reply {
    /// Send this response.
    Ready(Frame),
    /// The request has no response (a produce request with acks=0).
    NoReply,
    /// Close the connection without an answer, as Kafka does for bytes it cannot understand.
    Close,
    /// The request waits. Keep it until [`Output::Wake`] has its token or its deadline passes, then call
    /// [`Node::resume`](crate::Node::resume).
    Parked(Parked),
}

/// A request that waits. Its connection keeps it, and passes it back to the node.
#[derive(Debug)]
pub struct Parked {
    pub(crate) token: RequestToken,
    pub(crate) deadline: Option<Mono>,
    pub(crate) context: RequestContext,
    pub(crate) waiting: Box<dyn WaitingRequest>,
    /// A copy of [`WaitingRequest::holds_others`], since a `const fn` cannot call it.
    pub(crate) holds_others: bool,
}

impl Parked {
    /// When to resume the request if it has not been woken.
    #[must_use]
    pub const fn deadline(&self) -> Option<Mono> {
        self.deadline
    }

    /// Whether later requests of the connection must not be handled before this one is resumed, even if they follow
    /// one another otherwise.
    #[must_use]
    pub const fn holds_others(&self) -> bool {
        self.holds_others
    }
}
