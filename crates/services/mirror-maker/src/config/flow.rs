//! The settings of one flow, after defaults and precedence have been applied.

use std::{collections::BTreeMap, fmt, time::Duration};

use ottla_client::{Connector, ConsumerConfig, ProducerConfig};

use crate::policy::Policy;
use ottla_config::patterns::{Filter, Patterns};

/// A direction of mirroring, from one cluster to another.
///
/// A flow that is not [enabled](Self::is_enabled) only writes heartbeats to its target.
#[derive(Clone, Debug)]
pub struct Flow {
    pub(crate) source: Side,
    pub(crate) target: Side,
    /// `enabled`: whether topics are copied. If not, only `heartbeats` and `worker` apply, and the source cluster is
    /// never contacted.
    pub(crate) enabled: bool,
    pub(crate) policy: Policy,
    /// The producer that writes copied records, heartbeats and checkpoints to the target: `TARGET.producer.*`, then
    /// `FLOW.producer.override.*`.
    pub(crate) writer: ProducerSettings,
    pub(crate) worker: Worker,
    pub(crate) guarantee: Guarantee,
    /// `ottla.start.group`: a group on the source, at whose offsets the partitions without a position start.
    pub(crate) start_group: Option<String>,
    pub(crate) topics: Topics,
    pub(crate) offset_syncs: Option<OffsetSyncs>,
    pub(crate) heartbeats: Option<Heartbeats>,
    /// `None` if `emit.checkpoints.enabled` is false, or the flow has no offset syncs.
    pub(crate) checkpoints: Option<Checkpoints>,
}

/// A cluster as one flow sees it.
#[derive(Clone, Debug)]
pub(crate) struct Side {
    /// The name in `clusters`, for messages.
    pub(crate) name: String,
    /// The name in topic names and in stored records. It differs from `name` if the file sets `source.cluster.alias` or
    /// `target.cluster.alias`, and may then be empty.
    pub(crate) alias: String,
    /// Its `api_timeout` is at most `admin.timeout.ms`.
    pub(crate) admin: Connector,
    /// On the source, the reader of the copied records. On both sides, the reader of offset syncs and checkpoints.
    pub(crate) consumer: ConsumerSettings,
    /// The writer of offset syncs.
    pub(crate) producer: ProducerSettings,
}

/// The settings of a consumer that is in no group, never commits and never creates topics.
///
/// `config` has these from the file: `auto_offset_reset` (default earliest: where a partition without a stored position
/// starts), `isolation` (default `ReadCommitted`; an explicit `read_uncommitted` also copies aborted records, as
/// MirrorMaker 2 does), the four fetch settings, `check_crcs` and `rack`.
#[derive(Clone, Debug)]
pub(crate) struct ConsumerSettings {
    pub(crate) connector: Connector,
    pub(crate) config: ConsumerConfig,
}

/// The settings of a producer. It is always idempotent, with `acks=all` and unlimited retries.
///
/// `config` has these from the file: `compression`, `compression_level`, `batch_size`, `linger`,
/// `max_request_size` and `max_in_flight`.
#[derive(Clone, Debug)]
pub(crate) struct ProducerSettings {
    pub(crate) connector: Connector,
    pub(crate) config: ProducerConfig,
    /// Whether `compression.type` is set. If it is, batches with another codec are recompressed. If not, each batch
    /// keeps the codec that it has on the source.
    pub(crate) has_compression: bool,
    /// Whether `max.request.size` is set. If not, only the target limits the size of a batch.
    pub(crate) has_max_request_size: bool,
    /// `transaction.timeout.ms`. Default: 60 s.
    pub(crate) transaction_timeout: Duration,
}

/// The settings of MirrorMaker 2's Connect worker: the group of processes and the stored positions, both on the target.
#[derive(Clone, Debug)]
pub(crate) struct Worker {
    /// For the group, and for creating and reading the positions topic.
    pub(crate) connector: Connector,
    /// `group.id`. Default: `SOURCE-mm2`. This is the name of MirrorMaker 2's Connect group; derive ours from it.
    pub(crate) group_id: String,
    /// `session.timeout.ms`. Default: 10 s.
    pub(crate) session_timeout: Duration,
    /// `heartbeat.interval.ms`. Default: 3 s.
    pub(crate) heartbeat_interval: Duration,
    /// `rebalance.timeout.ms`. Default: 60 s.
    pub(crate) rebalance_timeout: Duration,
    /// `name`: the connector name in the keys of positions. Default: `MirrorSourceConnector`.
    pub(crate) connector_name: String,
    /// `offset.storage.*`. Default: `mm2-offsets.SOURCE.internal`, 25 partitions, 3 replicas.
    pub(crate) positions: InternalTopic,
    /// `offset.flush.interval.ms`, if it is set: the longest time for which positions stay uncommitted.
    pub(crate) flush_interval: Option<Duration>,
}

/// A compacted topic that mirroring creates for itself.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct InternalTopic {
    pub(crate) name: String,
    /// -1 for the broker's default.
    pub(crate) partitions: i32,
    /// -1 for the broker's default.
    pub(crate) replication_factor: i16,
    /// Topic settings other than `cleanup.policy`.
    pub(crate) settings: BTreeMap<String, String>,
}

/// The delivery guarantee of a flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Guarantee {
    /// Records and positions are written in one transaction. The default.
    ExactlyOnce,
    /// No transactions and no transactional ids: positions are written after their records have been acknowledged.
    /// Selected by an explicit `exactly.once.source.support=disabled` or `preparing`.
    AtLeastOnce,
}

/// The selection of topics, and the jobs that follow them. An interval of `None` turns its job off.
#[derive(Clone, Debug)]
pub(crate) struct Topics {
    /// `topics` and `topics.exclude`. [`Flow::copies`] is the complete rule.
    pub(crate) filter: Filter,
    /// `heartbeats.replication.enabled`.
    pub(crate) copies_heartbeats: bool,
    /// `replication.factor` of remote topics; -1 for the broker's default.
    pub(crate) replication_factor: i16,
    /// `refresh.topics.*`. With `None`, topics are looked up once, at the start.
    pub(crate) refresh: Option<Duration>,
    /// `sync.topic.configs.*`.
    pub(crate) sync_configs: Option<Duration>,
    /// `sync.topic.acls.*`.
    pub(crate) sync_acls: Option<Duration>,
    /// `config.properties.exclude`.
    pub(crate) excluded_configs: Patterns,
    /// `use.defaults.from=source`: settings that have their default value on the source are copied too.
    pub(crate) copies_source_defaults: bool,
}

/// One of the two clusters of a flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Location {
    Source,
    Target,
}

/// `emit.offset-syncs.enabled`, `offset-syncs.topic.*` and `offset.lag.max`.
#[derive(Clone, Debug)]
pub(crate) struct OffsetSyncs {
    pub(crate) topic: InternalTopic,
    pub(crate) location: Location,
    pub(crate) max_lag: i64,
}

/// `emit.heartbeats.*` and `heartbeats.topic.replication.factor`. The topic is on the target.
#[derive(Clone, Debug)]
pub(crate) struct Heartbeats {
    pub(crate) topic: InternalTopic,
    pub(crate) interval: Duration,
}

/// The translation of group offsets. The topic is on the target.
#[derive(Clone, Debug)]
pub(crate) struct Checkpoints {
    pub(crate) topic: InternalTopic,
    /// `emit.checkpoints.interval.seconds`.
    pub(crate) interval: Duration,
    /// `groups` and `groups.exclude`.
    pub(crate) groups: Filter,
    /// `refresh.groups.*`. With `None`, groups are looked up once, at the start.
    pub(crate) refresh_groups: Option<Duration>,
    /// `sync.group.offsets.*`.
    pub(crate) sync_group_offsets: Option<Duration>,
}

impl Flow {
    /// The alias of the source cluster.
    #[must_use]
    pub fn source(&self) -> &str {
        &self.source.alias
    }

    /// The alias of the target cluster.
    #[must_use]
    pub fn target(&self) -> &str {
        &self.target.alias
    }

    /// Whether the flow copies topics.
    #[must_use]
    pub const fn is_enabled(&self) -> bool {
        self.enabled
    }

    /// Whether the flow copies the source topic with this name: the filters select it, it is not internal, and it has
    /// not come from the target.
    #[must_use]
    pub fn copies(&self, topic: &str) -> bool {
        let is_selected = self.topics.filter.accepts(topic)
            || self.topics.copies_heartbeats && self.policy.is_heartbeats(topic);
        self.enabled
            && is_selected
            && !self.policy.is_internal(topic)
            && !self.policy.has_passed_through(topic, self.target())
    }

    /// The name on the target of a source topic.
    #[must_use]
    pub fn remote_topic(&self, topic: &str) -> String {
        self.policy.remote_topic(self.source(), topic)
    }

    /// Whether the settings sync overwrites or removes the value of `key` in remote topics.
    pub(crate) fn syncs_setting(&self, key: &str) -> bool {
        self.topics.sync_configs.is_some() && !self.topics.excluded_configs.matches(key)
    }

    /// The line of the file that also excludes `keys`. A value in the file replaces the default list, so the line has the whole
    /// list.
    pub(crate) fn line_that_excludes(&self, keys: impl IntoIterator<Item: fmt::Display>) -> String {
        let excluded = self.topics.excluded_configs.items.iter();
        let excluded = excluded.map(|pattern| pattern.replace('\\', r"\\"));
        let all = Vec::from_iter(excluded.chain(keys.into_iter().map(|key| key.to_string())));
        format!("{self}.config.properties.exclude={}", all.join(","))
    }

    pub(crate) const fn side(&self, location: Location) -> &Side {
        match location {
            Location::Source => &self.source,
            Location::Target => &self.target,
        }
    }
}

/// Formats the flow as `SOURCE->TARGET`.
impl fmt::Display for Flow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}->{}", self.source.name, self.target.name)
    }
}
