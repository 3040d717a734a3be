//! The settings of a share consumer, and the types of acknowledgements and their results.

use std::{fmt, ops::RangeInclusive, sync::Arc, time::Duration};

use ottla_types::{TopicPartition, Uuid};

use crate::ClientError;

/// The way in which a share consumer acknowledges records.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum AcknowledgementMode {
    /// The next poll or commit accepts all records of the last poll.
    #[default]
    Implicit,
    /// The application acknowledges each record before it polls again.
    Explicit,
}

/// The meaning of `max.poll.records` for a share consumer.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum AcquireMode {
    /// Brokers hand out whole batches, so a poll may return more records.
    #[default]
    BatchOptimized,
    /// The limit is exact, and one broker is asked at a time. Needs Kafka 4.2 or later.
    RecordLimit,
}

/// The outcome of processing a record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AcknowledgeType {
    /// The record was processed, and is not delivered again.
    Accept,
    /// The record is delivered again, to any member, until the group's delivery limit is reached.
    Release,
    /// The record cannot be processed, and is not delivered again.
    Reject,
    /// The record is still being processed. Its lock is extended, and the next poll returns it
    /// again. Needs Kafka 4.2 or later.
    Renew,
}

impl AcknowledgeType {
    pub(super) const fn wire(self) -> i8 {
        match self {
            Self::Accept => 1,
            Self::Release => 2,
            Self::Reject => 3,
            Self::Renew => 4,
        }
    }
}

/// The result of sending the acknowledgements of one partition. They succeed or fail together.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Acknowledged {
    /// The partition.
    pub partition: TopicPartition,
    /// Id of the partition's topic.
    pub topic_id: Uuid,
    /// The offsets of the records, in ascending order.
    pub offsets: Vec<RangeInclusive<i64>>,
    /// The broker's response. After an error, the records may be delivered again.
    pub result: Result<(), ClientError>,
}

/// A function that a share consumer calls with the result of each partition's acknowledgements.
pub type OnAcknowledged = Arc<dyn Fn(&Acknowledged) + Send + Sync>;

/// The settings of a share consumer. Each field names the setting of Apache's share consumer that
/// it stands for, and has the same default.
///
/// The start offset, the isolation level and the lock duration are settings of the group, such as
/// `share.auto.offset.reset`.
#[derive(Clone)]
#[non_exhaustive]
pub struct ShareConsumerConfig {
    /// `group.id`: the share group.
    pub group_id: String,
    /// `share.acknowledgement.mode`. Default: [`AcknowledgementMode::Implicit`].
    pub acknowledgement: AcknowledgementMode,
    /// `share.acquire.mode`. Default: [`AcquireMode::BatchOptimized`].
    pub acquire_mode: AcquireMode,
    /// `max.poll.records`: how many records a broker hands out at a time; at least 1. Default: 500.
    pub max_poll_records: i32,
    /// `max.poll.interval.ms`: the consumer leaves its group if it is not polled for this long, and
    /// rejoins at the next poll. Default: 5 minutes.
    pub max_poll_interval: Duration,
    /// `fetch.min.bytes`: brokers wait for this many bytes before they respond. Default: 1.
    pub fetch_min_bytes: i32,
    /// `fetch.max.bytes`: size of a response, unless its first batch is larger. Default: 50 MiB.
    pub fetch_max_bytes: i32,
    /// `fetch.max.wait.ms`: how long brokers wait for `fetch_min_bytes`. Default: 500 ms.
    pub fetch_max_wait: Duration,
    /// `check.crcs`: whether checksums of batches are compared. Default: true.
    pub check_crcs: bool,
    /// `allow.auto.create.topics`: whether brokers may create the subscribed topics. Default: true.
    pub allow_auto_create: bool,
    /// `client.rack`: rack that the consumer is in. Default: empty.
    pub rack: String,
    /// A function to call, from a background task, with the result of all acknowledgements.
    /// Default: none, in which case failures that no call returns are reported as warnings.
    pub on_acknowledged: Option<OnAcknowledged>,
}

impl ShareConsumerConfig {
    /// The default settings for a member of the share group `group_id`.
    #[must_use]
    pub fn new(group_id: impl Into<String>) -> Self {
        Self {
            group_id: group_id.into(),
            acknowledgement: AcknowledgementMode::Implicit,
            acquire_mode: AcquireMode::BatchOptimized,
            max_poll_records: 500,
            max_poll_interval: Duration::from_secs(300),
            fetch_min_bytes: 1,
            fetch_max_bytes: 50 << 20,
            fetch_max_wait: Duration::from_millis(500),
            check_crcs: true,
            allow_auto_create: true,
            rack: String::new(),
            on_acknowledged: None,
        }
    }

    /// Sets [`on_acknowledged`](Self::on_acknowledged).
    #[must_use]
    pub fn on_acknowledged(mut self, hook: impl Fn(&Acknowledged) + Send + Sync + 'static) -> Self {
        self.on_acknowledged = Some(Arc::new(hook));
        self
    }
}

impl fmt::Debug for ShareConsumerConfig {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ShareConsumerConfig")
            .field("group_id", &self.group_id)
            .field("acknowledgement", &self.acknowledgement)
            .field("acquire_mode", &self.acquire_mode)
            .field("max_poll_records", &self.max_poll_records)
            .finish_non_exhaustive()
    }
}
