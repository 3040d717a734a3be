//! Settings of a coordinator.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use crate::assignor::Assignor;

mod check;

pub use check::ConfigError;

/// The settings of a coordinator. The default is Apache Kafka's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupConfig {
    /// `group.min.session.timeout.ms`.
    pub min_session_timeout_ms: i32,
    /// `group.max.session.timeout.ms`.
    pub max_session_timeout_ms: i32,
    /// `group.max.size`: members a group may have.
    pub max_size: usize,
    /// `group.initial.rebalance.delay.ms`.
    pub initial_rebalance_delay_ms: i32,
    /// How long a new member may take until its first rebalance is complete; it sends no heartbeats before.
    /// Always five minutes in Apache Kafka.
    pub new_member_join_timeout_ms: i32,
    /// `offset.metadata.max.bytes`, counted in UTF-16 units as Kafka does.
    pub offset_metadata_max_size: usize,
    /// `offsets.retention.minutes`, in milliseconds.
    pub offsets_retention_ms: i64,
    /// `offsets.retention.check.interval.ms`.
    pub offsets_retention_check_interval: Duration,
    /// `offsets.commit.timeout.ms`: how long an append may wait for the high watermark.
    pub offset_commit_timeout: Duration,
    /// The settings of groups that have none of their own.
    pub defaults: OwnSettings,
    /// The settings of single groups, by group id.
    pub overrides: BTreeMap<Arc<str>, OwnSettings>,
    /// Settings of the groups of the consumer protocol.
    pub consumer: ConsumerGroupConfig,
    /// Settings of share groups.
    pub share: ShareGroupConfig,
    /// Settings of streams groups.
    pub streams: StreamsGroupConfig,
}

impl GroupConfig {
    pub(crate) fn settings_of(&self, group: &str) -> OwnSettings {
        self.overrides.get(group).copied().unwrap_or(self.defaults)
    }
}

/// Settings that a group can have for itself (`kafka-configs --entity-type groups`), for each protocol that it may
/// use.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OwnSettings {
    /// Settings of the group if it is a consumer group.
    pub consumer: ConsumerGroupSettings,
    /// Settings of the group if it is a share group.
    pub share: ShareGroupSettings,
    /// Settings of the group if it is a streams group.
    pub streams: StreamsGroupSettings,
}

/// Settings of the groups of the consumer protocol (KIP-848). The default is Apache Kafka's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConsumerGroupConfig {
    /// `group.consumer.max.size`: members a group may have.
    pub max_size: usize,
    /// `group.consumer.assignors`: members may ask for one of these. The first is used if no member asks.
    pub assignors: Vec<Assignor>,
    /// `group.consumer.migration.policy`.
    pub migration: MigrationPolicy,
    /// `group.consumer.regex.refresh.interval.ms`: after this time, regular expressions are matched against the
    /// topics again even if no topic was created.
    pub regex_refresh_interval: Duration,
}

/// Settings that a consumer group can have for itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ConsumerGroupSettings {
    /// `consumer.session.timeout.ms`: a member without heartbeats is removed after this time.
    pub session_timeout: Duration,
    /// `consumer.heartbeat.interval.ms`, which members are told. More than 0.
    pub heartbeat_interval_ms: i32,
    /// `consumer.assignment.interval.ms`: least time between two target assignments.
    pub assignment_interval: Duration,
}

/// Settings of share groups (KIP-932). The default is Apache Kafka's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ShareGroupConfig {
    /// `group.share.max.size`: members a group may have.
    pub max_size: usize,
    /// `group.share.initialize.retry.interval.ms`: how long the share coordinators may take to answer a call.
    pub initialize_retry_interval: Duration,
}

/// Settings that a share group can have for itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct ShareGroupSettings {
    /// `share.session.timeout.ms`: a member without heartbeats is removed after this time.
    pub session_timeout: Duration,
    /// `share.heartbeat.interval.ms`, which members are told. More than 0.
    pub heartbeat_interval_ms: i32,
    /// `share.assignment.interval.ms`: least time between two target assignments.
    pub assignment_interval: Duration,
}

impl Default for ShareGroupConfig {
    fn default() -> Self {
        Self {
            max_size: 200,
            initialize_retry_interval: Duration::from_secs(30),
        }
    }
}

impl Default for ShareGroupSettings {
    fn default() -> Self {
        Self {
            session_timeout: Duration::from_secs(45),
            heartbeat_interval_ms: 5_000,
            assignment_interval: Duration::from_secs(1),
        }
    }
}

/// Settings of streams groups (KIP-1071). The default is Apache Kafka's.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamsGroupConfig {
    /// `group.streams.max.size`: members a group may have.
    pub max_size: usize,
}

/// Settings that a streams group can have for itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StreamsGroupSettings {
    /// `streams.session.timeout.ms`: a member without heartbeats is removed after this time.
    pub session_timeout: Duration,
    /// `streams.heartbeat.interval.ms`, which members are told. More than 0.
    pub heartbeat_interval_ms: i32,
    /// `streams.assignment.interval.ms`: least time between two target assignments.
    pub assignment_interval: Duration,
    /// `streams.initial.rebalance.delay.ms`: how long the first members of a group wait for others.
    pub initial_rebalance_delay: Duration,
    /// `streams.num.standby.replicas`: standby copies of each task with a state.
    pub standby_replicas: usize,
}

impl Default for StreamsGroupConfig {
    fn default() -> Self {
        Self {
            max_size: 0x7fff_ffff,
        }
    }
}

impl Default for StreamsGroupSettings {
    fn default() -> Self {
        Self {
            session_timeout: Duration::from_secs(45),
            heartbeat_interval_ms: 5_000,
            assignment_interval: Duration::from_secs(1),
            initial_rebalance_delay: Duration::from_secs(3),
            standby_replicas: 0,
        }
    }
}

/// Whether a group may change between the classic and the consumer protocol while it has members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MigrationPolicy {
    /// In both directions.
    Bidirectional,
    /// From the classic to the consumer protocol only.
    Upgrade,
    /// From the consumer to the classic protocol only.
    Downgrade,
    /// Not at all.
    Disabled,
}

impl MigrationPolicy {
    pub(crate) const fn allows_upgrade(self) -> bool {
        matches!(self, Self::Bidirectional | Self::Upgrade)
    }

    pub(crate) const fn allows_downgrade(self) -> bool {
        matches!(self, Self::Bidirectional | Self::Downgrade)
    }
}

impl Default for ConsumerGroupConfig {
    fn default() -> Self {
        Self {
            max_size: 0x7fff_ffff,
            assignors: vec![Assignor::Uniform, Assignor::Range],
            migration: MigrationPolicy::Bidirectional,
            regex_refresh_interval: Duration::from_secs(600),
        }
    }
}

impl Default for ConsumerGroupSettings {
    fn default() -> Self {
        Self {
            session_timeout: Duration::from_secs(45),
            heartbeat_interval_ms: 5_000,
            assignment_interval: Duration::from_secs(1),
        }
    }
}

impl Default for GroupConfig {
    fn default() -> Self {
        Self {
            min_session_timeout_ms: 6_000,
            max_session_timeout_ms: 30 * 60 * 1_000,
            max_size: 0x7fff_ffff,
            initial_rebalance_delay_ms: 3_000,
            new_member_join_timeout_ms: 5 * 60 * 1_000,
            offset_metadata_max_size: 4_096,
            offsets_retention_ms: 7 * 24 * 60 * 60 * 1_000,
            offsets_retention_check_interval: Duration::from_secs(600),
            offset_commit_timeout: Duration::from_secs(5),
            defaults: OwnSettings::default(),
            overrides: BTreeMap::new(),
            consumer: ConsumerGroupConfig::default(),
            share: ShareGroupConfig::default(),
            streams: StreamsGroupConfig::default(),
        }
    }
}

/// A duration from a field of a request; zero if the field is negative.
pub(crate) fn millis(ms: i32) -> Duration {
    Duration::from_millis(u64::try_from(ms).unwrap_or(0))
}
