//! What a run reports while it works.

use ottla_client::ClientError;
use ottla_types::TopicPartition;

/// A report of a run.
#[derive(Clone, Debug)]
pub enum Event {
    /// The state of the moves. Comes at least once a second while brokers answer.
    Progress(Progress),
    /// A broker keeps a throttle that others have set, and the run shares it.
    RateKept {
        /// Node id of the broker.
        broker: i32,
        /// Its rate in bytes per second.
        rate: u64,
    },
    /// A move waits for this broker, which is down.
    WaitingForBroker(i32),
    /// This broker is down, so it still has the run's rate. The rate applies to no replica of the run.
    RateLeft(i32),
    /// The preferred leader of a partition could not be elected, usually because it is not in sync.
    NotElected(TopicPartition, ClientError),
    /// Sentences about another problem that does not stop the run.
    Warning(String),
}

/// How far a run has come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// Number of moves that have ended.
    pub moves_done: usize,
    /// Number of all moves.
    pub moves: usize,
    /// Bytes that the new replicas have, counted up to the sizes in the plan.
    pub bytes_done: u64,
    /// Bytes to copy according to the plan.
    pub bytes: u64,
    /// Whether the run adds replicas of [tiered topics](super::Plan::tiered). The bytes that they need not copy count
    /// as done when their move ends.
    pub has_tiered_moves: bool,
    /// Number of moves with a new replica that is still empty, and whose broker has trouble with the object store.
    pub moves_waiting_for_store: usize,
}
