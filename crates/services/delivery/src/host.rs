//! The parts of a broker that the service uses.

use std::{fmt, sync::Arc, time::Duration};

use bytes::Bytes;
use ottla_client::{Isolation, relay::Failure};
use ottla_protocol::broker::delivery_status::Mode;
use ottla_types::{Now, TopicId, TopicPartition, delivery::Delays};

/// The broker.
pub trait Host: fmt::Debug + Send + Sync {
    /// The partitions of waiting topics that the broker leads.
    fn led(&self) -> Vec<Arc<dyn Replica>>;

    /// The present time.
    fn now(&self) -> Now;

    /// The cluster's `transaction.max.timeout.ms`.
    fn max_transaction_timeout(&self) -> Duration;
}

/// A partition of a waiting topic, in one leader epoch. Only [`read`](Self::read) and [`trim`](Self::trim) may block.
pub trait Replica: fmt::Debug + Send + Sync {
    /// The partition and the epoch.
    fn identity(&self) -> &Identity;

    /// The present settings. `None` if the epoch is over, or the topic has no target any more.
    fn terms(&self) -> Option<Terms>;

    /// The uncompressed size of the largest batch that the target is sure to accept.
    fn max_batch_bytes(&self) -> usize;

    /// The offsets of the log.
    ///
    /// # Errors
    /// If the epoch is over.
    fn extent(&self) -> Result<Extent, Failure>;

    /// Reads from the batch with `offset` on. [`Isolation::ReadUncommitted`] reads up to the log end.
    ///
    /// # Errors
    /// If the offset is outside the log, or the log cannot be read.
    fn read(&self, offset: i64, max_bytes: usize, isolation: Isolation)
    -> Result<Batches, Failure>;

    /// Deletes the records before `offset` that are older than the topic's `delete.retention.ms` at `now_ms`.
    ///
    /// # Errors
    /// If the log cannot be changed.
    fn trim(&self, offset: i64, now_ms: i64) -> Result<(), Failure>;
}

/// The leadership of a partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Identity {
    /// The id of the waiting topic.
    pub topic_id: TopicId,
    /// The partition.
    pub partition: TopicPartition,
    /// The leader epoch.
    pub epoch: i32,
}

/// The settings and the state of a waiting topic.
#[derive(Clone, Debug)]
pub struct Terms {
    /// The target and the delays.
    pub delays: Delays,
    /// Whether the topic delivers.
    pub mode: Mode,
    /// The reason why the target cannot get the records.
    pub obstacle: Option<String>,
    /// The time at which the topic, a link's copy, was opened without its source.
    pub failover_ms: Option<i64>,
    /// Whether the topic is such a copy, or comes from a backup.
    pub is_failover: bool,
}

/// The offsets of a log, in ascending order.
#[derive(Clone, Copy, Debug)]
pub struct Extent {
    /// The log start offset.
    pub start: i64,
    /// The last stable offset.
    pub stable: i64,
    /// The high watermark.
    pub committed: i64,
    /// The log end offset.
    pub end: i64,
}

/// The result of a read.
#[derive(Debug)]
pub struct Batches {
    /// Whole batches with checked checksums. With [`Isolation::ReadCommitted`], the aborted ones are left out.
    pub list: Vec<Bytes>,
    /// The offset after the last batch that was read.
    pub next: i64,
}
