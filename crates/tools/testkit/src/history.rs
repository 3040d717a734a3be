//! Checks whether what clients have observed of a cluster is consistent.
//!
//! A [`History`] has the requests of clients with their responses, and the final content of the replicas. It is
//! independent of simulated nodes, so histories of real clients can be checked too. Not responsible for running
//! clients.
//!
//! Requirements for a history:
//!
//! H1  events are in the order of time: requests when they are sent, responses when they are received
//! H2  each record has a unique value, and one [`Event::Send`], however often the producer has retried
//! H3  producers are idempotent, so the records of a producer are in the order in which they were sent
//! H4  [`Event::Acknowledged`] is only for records that were acknowledged with `acks=all`
//!
//! A record is committed when it is acknowledged, or, if it belongs to a transaction, when that is committed.

mod check;
mod notes;
#[cfg(test)]
mod tests;

use std::time::Duration;

use ottla_types::{Mono, TopicPartition};

pub use notes::NotesError;

/// A request of a client, or a response to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Event {
    /// A producer sends a record.
    Send {
        /// Number of the producer.
        producer: u32,
        /// The partition.
        partition: TopicPartition,
        /// Value of the record.
        value: String,
        /// Number of the transaction of the record.
        transaction: Option<u32>,
    },
    /// The producer receives the acknowledgement of a record.
    Acknowledged {
        /// Value of the record.
        value: String,
        /// Offset of the record.
        offset: i64,
    },
    /// A producer asks to commit or abort a transaction.
    End {
        /// Number of the transaction.
        transaction: u32,
        /// Whether to commit it.
        commits: bool,
    },
    /// The producer is told that the transaction was committed or aborted, as requested.
    Ended {
        /// Number of the transaction.
        transaction: u32,
    },
    /// A reader sets its position. Without this event it begins at offset 0.
    Seek {
        /// Number of the reader.
        reader: u32,
        /// The partition.
        partition: TopicPartition,
        /// The new position.
        offset: i64,
    },
    /// A reader receives a record.
    Read {
        /// Number of the reader.
        reader: u32,
        /// The partition.
        partition: TopicPartition,
        /// Offset of the record.
        offset: i64,
        /// Value of the record.
        value: String,
        /// Whether the reader has the isolation level `read_committed`.
        is_isolated: bool,
    },
    /// A group subscribes to a partition, and must have read all of it in the end.
    Subscribe {
        /// Number of the group.
        group: u32,
        /// The partition.
        partition: TopicPartition,
    },
    /// A member of a group receives an assigned partition.
    Assigned {
        /// Number of the group.
        group: u32,
        /// Generation of the group.
        generation: i32,
        /// Number of the member.
        member: u32,
        /// The partition.
        partition: TopicPartition,
    },
    /// A member sends an offset to commit for its group.
    Commit {
        /// Number of the group.
        group: u32,
        /// The partition.
        partition: TopicPartition,
        /// The offset.
        offset: i64,
        /// The transaction with which the offset is committed or dropped.
        transaction: Option<u32>,
    },
    /// The member is told that the offset was committed.
    Committed {
        /// Number of the group.
        group: u32,
        /// The partition.
        partition: TopicPartition,
        /// The offset.
        offset: i64,
    },
    /// A member receives the committed offset of its group.
    OffsetFetched {
        /// Number of the group.
        group: u32,
        /// The partition.
        partition: TopicPartition,
        /// The offset; -1 if there is none.
        offset: i64,
    },
}

/// The final content of a replica.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Replica {
    /// Number of its node.
    pub node: u32,
    /// Log start offset.
    pub start: i64,
    /// Log end offset.
    pub end: i64,
    /// High watermark.
    pub high_watermark: i64,
    /// Last stable offset.
    pub last_stable: i64,
    /// Offsets and records, without control records.
    pub records: Vec<(i64, Record)>,
}

/// A record of a replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The value.
    pub value: String,
    /// Whether the transaction of the record was aborted.
    pub is_aborted: bool,
}

/// A period without faults, in which the cluster must make progress.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Peace {
    /// The start of the period.
    pub from: Mono,
    /// Its end.
    pub until: Mono,
    /// The maximum time until a record is acknowledged in this period.
    pub patience: Duration,
}

/// Requests and responses of clients, and the final content of the replicas.
#[derive(Clone, Debug, Default)]
pub struct History {
    events: Vec<(Mono, Event)>,
    replicas: Vec<(TopicPartition, Replica)>,
    peace: Option<Peace>,
}

impl History {
    /// Adds an event that happens at `now`.
    pub fn note(&mut self, now: Mono, event: Event) {
        self.events.push((now, event));
    }

    /// Adds the final content of a replica.
    pub fn keep(&mut self, partition: TopicPartition, replica: Replica) {
        self.replicas.push((partition, replica));
    }

    /// Sets the period in which the cluster had to make progress.
    pub const fn had_peace(&mut self, peace: Peace) {
        self.peace = Some(peace);
    }

    /// Finds all anomalies, in order. Empty if the history is consistent.
    #[must_use]
    pub fn check(&self) -> Vec<Anomaly> {
        check::check(self)
    }
}

/// A violation of what Apache Kafka guarantees to clients.
#[allow(missing_docs, reason = "the messages explain the fields")]
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum Anomaly {
    /// An acknowledged record is in no replica.
    #[error("lost write: {value} was acknowledged at {offset} of {partition}")]
    LostWrite {
        partition: TopicPartition,
        offset: i64,
        value: String,
    },
    /// A record is at two offsets.
    #[error("duplicate: {value} is at {} and {} of {partition}", .offsets[0], .offsets[1])]
    Duplicate {
        partition: TopicPartition,
        value: String,
        offsets: [i64; 2],
    },
    /// Two records of a producer are not in the order in which they were sent.
    #[error("reorder: {later} of {partition} is before {earlier}, which was sent first")]
    Reorder {
        partition: TopicPartition,
        earlier: String,
        later: String,
    },
    /// A reader with `read_committed` received a record whose transaction was aborted or still open.
    #[error("aborted read: reader {reader} got {value} at {offset} of {partition}")]
    AbortedRead {
        partition: TopicPartition,
        offset: i64,
        value: String,
        reader: u32,
    },
    /// A record that was read is in no replica.
    #[error("dirty read: reader {reader} got {value} at {offset} of {partition}")]
    DirtyRead {
        partition: TopicPartition,
        offset: i64,
        value: String,
        reader: u32,
    },
    /// A reader received a record before its position.
    #[error("offset went back: reader {reader} got {offset} of {partition} and wanted {position}")]
    ReaderWentBack {
        partition: TopicPartition,
        reader: u32,
        position: i64,
        offset: i64,
    },
    /// The committed offset of a group is older than the last one that was acknowledged, or missing.
    #[error("offset went back: group {group} has {offset} of {partition} and had {committed}")]
    GroupWentBack {
        partition: TopicPartition,
        group: u32,
        committed: i64,
        offset: i64,
    },
    /// No member has committed the offset of its group.
    #[error("invented offset: group {group} has {offset} of {partition}")]
    InventedOffset {
        partition: TopicPartition,
        group: u32,
        offset: i64,
    },
    /// A reader received a later record, but not this one.
    #[error("skipped: reader {reader} did not get {value} at {offset} of {partition}")]
    Skipped {
        partition: TopicPartition,
        offset: i64,
        value: String,
        reader: u32,
    },
    /// Two replicas or clients have different records for the same offset.
    #[error("two values: {} and {} are at {offset} of {partition}", .values[0], .values[1])]
    TwoValues {
        partition: TopicPartition,
        offset: i64,
        values: [String; 2],
    },
    /// A replica lacks a record of another one.
    #[error("replicas differ: node {node} lacks {value} at {offset} of {partition}")]
    ReplicasDiffer {
        partition: TopicPartition,
        offset: i64,
        value: String,
        node: u32,
    },
    /// A replica has a record that no producer has sent.
    #[error("invented record: {value} at {offset} of {partition}")]
    InventedRecord {
        partition: TopicPartition,
        offset: i64,
        value: String,
    },
    /// Only some records of a transaction are committed, or its outcome is not that which its producer was told.
    #[error("torn transaction: {transaction}")]
    TornTransaction { transaction: u32 },
    /// A partition is assigned to two members in the same generation.
    #[error("two owners: {} and {} read {partition} in generation {generation} of group {group}",
        .members[0], .members[1])]
    TwoOwners {
        partition: TopicPartition,
        group: u32,
        generation: i32,
        members: [u32; 2],
    },
    /// The cluster does not make progress in a period without faults.
    #[error("stuck: {partition}, {what}")]
    Stuck {
        partition: TopicPartition,
        what: Stuck,
    },
}

/// The operation that makes no progress.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, thiserror::Error)]
pub enum Stuck {
    /// A record is not acknowledged in time.
    #[error("{0} is not acknowledged in time")]
    Send(String),
    /// The high watermark of a replica is below its log end offset.
    #[error("node {0} does not show its last records")]
    HighWatermark(u32),
    /// The last stable offset of a replica is below its high watermark.
    #[error("a transaction does not end on node {0}")]
    Transaction(u32),
    /// A group does not reach the end of a partition.
    #[error("group {0} does not come to the end")]
    Group(u32),
}
