//! The settings of a consumer.

use std::{fmt, sync::Arc, time::Duration};

use crate::ClientError;

/// Whether a consumer sees the records of open and aborted transactions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Isolation {
    /// It sees all records.
    #[default]
    ReadUncommitted,
    /// It sees the records of committed transactions, and those that belong to none. It reads up to
    /// the first record of an open transaction.
    ReadCommitted,
}

impl Isolation {
    pub(crate) const fn wire(self) -> i8 {
        match self {
            Self::ReadUncommitted => 0,
            Self::ReadCommitted => 1,
        }
    }
}

/// Where a consumer starts to read a partition that has no committed offset, or whose offset no
/// longer exists.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum AutoOffsetReset {
    /// At the first record that still exists.
    Earliest,
    /// After the last record: only new records are read.
    #[default]
    Latest,
    /// Nowhere: [`Consumer::poll`](crate::Consumer::poll) fails.
    None,
}

/// The settings of a consumer. Each field names the setting of Apache's consumer that it stands
/// for, and has the same default.
#[derive(Clone, Debug)]
pub struct ConsumerConfig {
    /// `group.id`: the group that the consumer is in. Default: none, in which case it neither
    /// subscribes nor commits.
    pub group_id: Option<String>,
    /// `group.instance.id`: makes the consumer a static member, which keeps its partitions over a
    /// restart. Default: none.
    pub group_instance_id: Option<String>,
    /// `auto.offset.reset`: where to start without a valid offset. Default:
    /// [`AutoOffsetReset::Latest`].
    pub auto_offset_reset: AutoOffsetReset,
    /// `isolation.level`. Default: [`Isolation::ReadUncommitted`].
    pub isolation: Isolation,
    /// `auto.commit.interval.ms`: how often positions are committed; `None` means
    /// `enable.auto.commit=false`. Applies to assigned partitions too, if there is a group. Default: 5 s.
    pub auto_commit: Option<Duration>,
    /// `session.timeout.ms`: the group removes the member if it gets no heartbeat for this long.
    /// Default: 45 s.
    pub session_timeout: Duration,
    /// `heartbeat.interval.ms`: how often the member reports to its group. Default: 3 s.
    pub heartbeat_interval: Duration,
    /// `max.poll.interval.ms`: how long members may take to rejoin their group. Default: 5 minutes.
    pub max_poll_interval: Duration,
    /// `fetch.min.bytes`: brokers wait for this many bytes before they respond. Default: 1.
    pub fetch_min_bytes: i32,
    /// `fetch.max.bytes`: size of a response, unless its first batch is larger. Default: 50 MiB.
    pub fetch_max_bytes: i32,
    /// `max.partition.fetch.bytes`: the same for each partition in a response. Default: 1 MiB.
    pub max_partition_fetch_bytes: i32,
    /// `fetch.max.wait.ms`: how long brokers wait for `fetch_min_bytes`. Default: 500 ms.
    pub fetch_max_wait: Duration,
    /// `check.crcs`: whether checksums of batches are compared. Default: true.
    pub check_crcs: bool,
    /// `allow.auto.create.topics`: whether brokers may create the topics that the consumer asks
    /// for. Default: true.
    pub allow_auto_create: bool,
    /// `exclude.internal.topics`: whether [`Subscription::Matching`] leaves out the topics that
    /// Kafka uses itself. Default: true.
    pub exclude_internal: bool,
    /// `client.rack`: rack that the consumer is in. Default: empty.
    pub rack: String,
}

impl Default for ConsumerConfig {
    fn default() -> Self {
        Self {
            group_id: None,
            group_instance_id: None,
            auto_offset_reset: AutoOffsetReset::Latest,
            isolation: Isolation::ReadUncommitted,
            auto_commit: Some(Duration::from_secs(5)),
            session_timeout: Duration::from_secs(45),
            heartbeat_interval: Duration::from_secs(3),
            max_poll_interval: Duration::from_secs(300),
            fetch_min_bytes: 1,
            fetch_max_bytes: 50 << 20,
            max_partition_fetch_bytes: 1 << 20,
            fetch_max_wait: Duration::from_millis(500),
            check_crcs: true,
            allow_auto_create: true,
            exclude_internal: true,
            rack: String::new(),
        }
    }
}

/// The topics that a member of a group reads.
#[derive(Clone)]
pub enum Subscription {
    /// The topics with these names.
    Topics(Vec<Arc<str>>),
    /// All topics for whose names the function returns true, also those that are created later.
    Matching(Arc<dyn Fn(&str) -> bool + Send + Sync>),
}

impl fmt::Debug for Subscription {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Topics(topics) => f.debug_tuple("Topics").field(topics).finish(),
            Self::Matching(_) => f.write_str("Matching"),
        }
    }
}

/// `group.protocol`: the way in which a group shares out partitions. Pass it to
/// [`Consumer::with_protocol`](crate::Consumer::with_protocol).
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum GroupProtocol {
    /// One member assigns the partitions, with the first of these assignors
    /// (`partition.assignment.strategy`) that all members have. Members keep their partitions during
    /// a rebalance only if [`Assignor::CooperativeSticky`] is their only assignor.
    Classic(Vec<Assignor>),
    /// The coordinator assigns the partitions, and members give up only those that move (KIP-848).
    /// Holds `group.remote.assignor`, such as `uniform` or `range`; `None` for the broker's default.
    ///
    /// The broker sets the session timeout and the heartbeat interval. A member that is not polled
    /// for `max.poll.interval.ms` leaves the group. Needs Kafka 4.0 or later.
    Consumer(Option<String>),
}

impl Default for GroupProtocol {
    /// The classic protocol, with the assignors `range` and `cooperative-sticky`.
    fn default() -> Self {
        Self::Classic(vec![Assignor::Range, Assignor::CooperativeSticky])
    }
}

impl GroupProtocol {
    /// Fails if the protocol cannot be used with `config`.
    pub(super) fn check(&self, config: &ConsumerConfig) -> Result<(), ClientError> {
        let default = ConsumerConfig::default();
        let fault = match self {
            Self::Classic(assignors) if assignors.is_empty() => {
                "partition.assignment.strategy must name at least one assignor"
            }
            Self::Consumer(_) if config.session_timeout != default.session_timeout => {
                "session.timeout.ms cannot be set when group.protocol=CONSUMER"
            }
            Self::Consumer(_) if config.heartbeat_interval != default.heartbeat_interval => {
                "heartbeat.interval.ms cannot be set when group.protocol=CONSUMER"
            }
            _ => return Ok(()),
        };
        Err(ClientError::Config(fault.into()))
    }
}

/// An assignor of the classic group protocol.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Assignor {
    /// Each member gets consecutive partitions of each topic.
    Range,
    /// The partitions of all topics are dealt out in turn.
    RoundRobin,
    /// The assignment is balanced with as few moves as possible (KIP-429).
    CooperativeSticky,
}

impl Assignor {
    /// The name of the assignor in the protocol, such as `roundrobin`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Range => "range",
            Self::RoundRobin => "roundrobin",
            Self::CooperativeSticky => "cooperative-sticky",
        }
    }
}
