//! The configuration of a topic.

mod access;
mod schemas;
mod tiering;

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::{
    BrokerId, PartitionIndex,
    cluster_mirror::{self, CopyOf, MirrorState},
    delivery::{self, Delays},
    repartition::{self, Partitioner, Role},
    system_topics::RESTORE_IN_PROGRESS,
};

pub use self::{
    access::{Closed, TopicAccess, Writer},
    schemas::{SchemaRule, SchemaValidation, SubjectStrategy},
    tiering::TopicTiering,
};
use crate::{
    error::ConfigError,
    node::{
        broker::BrokerConfig,
        values::{number, unit_of},
    },
    schema::{
        key::Key,
        table::{find, keys},
        value::{Typed, Value},
    },
    terms::{ConfigMap, Scope, Type},
};

/// The configuration of a topic: each value is that of the topic, else that of the node, else the default.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct TopicConfig {
    /// `segment.bytes`, or `internal.segment.bytes`
    pub segment_bytes: i32,
    /// `segment.ms`
    pub segment_ms: i64,
    /// `segment.jitter.ms`
    pub segment_jitter_ms: i64,
    /// `segment.index.bytes`
    pub segment_index_bytes: i32,
    /// `index.interval.bytes`
    pub index_interval_bytes: i32,
    /// `retention.ms`; -1 for ever
    pub retention_ms: i64,
    /// `retention.bytes`; -1 without limit
    pub retention_bytes: i64,
    /// `max.decompressed.message.bytes`
    pub max_decompressed_message_bytes: i32,
    /// `max.message.bytes`
    pub max_message_bytes: i32,
    /// `cleanup.policy`
    pub cleanup: CleanupPolicy,
    /// `compression.type` and the level of that codec
    pub compression: CompressionPolicy,
    /// `message.timestamp.type`
    pub timestamp_type: TimestampType,
    /// `message.timestamp.before.max.ms`
    pub before_max_ms: i64,
    /// `message.timestamp.after.max.ms`
    pub after_max_ms: i64,
    /// `min.insync.replicas`
    pub min_insync_replicas: i32,
    /// `flush.messages`
    pub flush_messages: i64,
    /// `flush.ms`
    pub flush_ms: i64,
    /// `file.delete.delay.ms`
    pub file_delete_delay_ms: i64,
    /// `preallocate`
    pub preallocate: bool,
    /// `delete.retention.ms`
    pub delete_retention_ms: i64,
    /// `min.cleanable.dirty.ratio`
    pub min_cleanable_dirty_ratio: f64,
    /// `min.compaction.lag.ms`
    pub min_compaction_lag_ms: i64,
    /// `max.compaction.lag.ms`
    pub max_compaction_lag_ms: i64,
    /// `unclean.leader.election.enable`
    pub unclean_leader_election: bool,
    /// `ottla.acks.all.sync`
    pub acks_all_sync: bool,
    /// Whether `ottla.produce.validation` is `relaxed`
    pub relaxes_validation: bool,
    /// `leader.replication.throttled.replicas`
    pub leader_throttled_replicas: ThrottledReplicas,
    /// `follower.replication.throttled.replicas`
    pub follower_throttled_replicas: ThrottledReplicas,
    /// `remote.storage.enable`
    pub remote_storage_enable: bool,
    /// `remote.log.copy.disable`
    pub remote_copy_disable: bool,
    /// `remote.log.delete.on.disable`
    pub remote_delete_on_disable: bool,
    /// `local.retention.ms`; -2 for `retention.ms`
    pub local_retention_ms: i64,
    /// `local.retention.bytes`; -2 for `retention.bytes`
    pub local_retention_bytes: i64,
    /// `errors.deadletterqueue.group.enable`
    pub accepts_dead_letters: bool,
    /// `confluent.{key,value}.schema.validation`, and the settings that go with it
    pub schema_validation: SchemaValidation,
    /// `remote.copy.lag.ms`; -1 for the local retention
    pub(crate) remote_copy_lag_ms: i64,
    /// `remote.copy.lag.bytes`; -1 for the local retention
    pub(crate) remote_copy_lag_bytes: i64,
    /// `ottla.partitioner`
    #[doc(hidden)]
    pub partitioner: Option<Partitioner>,
    /// The delays of a waiting topic.
    #[doc(hidden)]
    pub delays: Option<Delays>,
    access: TopicAccess,
    /// Whether the log start follows that of a link's source.
    follows_source: bool,
}

impl TopicConfig {
    /// The uncompressed size of the largest batch that the topic is sure to accept from a waiting topic.
    #[must_use]
    pub fn max_delivered_bytes(&self) -> usize {
        let limit = self.max_message_bytes.min(self.segment_bytes);
        let limit = match self.compression {
            CompressionPolicy::Producer | CompressionPolicy::Uncompressed => limit,
            // No codec enlarges its input by more than snappy's sixth, and its own header.
            _ => (limit - 64) / 7 * 6,
        };
        usize::try_from(limit.min(self.max_decompressed_message_bytes)).unwrap_or(0)
    }

    /// The configuration of a topic with these overrides. Unknown keys have no effect.
    ///
    /// # Errors
    /// When a value does not fit its key.
    pub fn resolve(node: &BrokerConfig, overrides: &ConfigMap) -> Result<Self, ConfigError> {
        Ok(Self::of(&Resolved::of(node, overrides)?))
    }

    pub(crate) fn of(values: &Resolved) -> Self {
        let mirror_state = MirrorState::named(&values.get::<String>(cluster_mirror::STATE));
        let copy_of = || CopyOf::parse(&values.get::<String>(cluster_mirror::LINK));
        let internal: Option<i32> = values.get("internal.segment.bytes");
        let role: String = values.get(repartition::STATE);
        let role = Role::parse(&role);
        let target: String = values.get(delivery::TARGET);
        let mut config = Self {
            segment_bytes: internal.unwrap_or_else(|| values.get("segment.bytes")),
            segment_ms: values.get("segment.ms"),
            segment_jitter_ms: values.get("segment.jitter.ms"),
            segment_index_bytes: values.get("segment.index.bytes"),
            index_interval_bytes: values.get("index.interval.bytes"),
            retention_ms: values.get("retention.ms"),
            retention_bytes: values.get("retention.bytes"),
            max_decompressed_message_bytes: values.get("max.decompressed.message.bytes"),
            max_message_bytes: values.get("max.message.bytes"),
            cleanup: CleanupPolicy::of(values),
            compression: CompressionPolicy::of(values),
            timestamp_type: TimestampType::of(values),
            before_max_ms: values.get("message.timestamp.before.max.ms"),
            after_max_ms: values.get("message.timestamp.after.max.ms"),
            min_insync_replicas: values.get("min.insync.replicas"),
            flush_messages: values.get("flush.messages"),
            flush_ms: values.get("flush.ms"),
            file_delete_delay_ms: values.get("file.delete.delay.ms"),
            preallocate: values.get("preallocate"),
            delete_retention_ms: values.get("delete.retention.ms"),
            min_cleanable_dirty_ratio: values.get("min.cleanable.dirty.ratio"),
            min_compaction_lag_ms: values.get("min.compaction.lag.ms"),
            max_compaction_lag_ms: values.get("max.compaction.lag.ms"),
            unclean_leader_election: values.get("unclean.leader.election.enable"),
            acks_all_sync: values.get("ottla.acks.all.sync"),
            relaxes_validation: values.get::<String>("ottla.produce.validation") == "relaxed",
            leader_throttled_replicas: ThrottledReplicas::of(
                values,
                "leader.replication.throttled.replicas",
            ),
            follower_throttled_replicas: ThrottledReplicas::of(
                values,
                "follower.replication.throttled.replicas",
            ),
            remote_storage_enable: values.get("remote.storage.enable"),
            remote_copy_disable: values.get("remote.log.copy.disable"),
            remote_delete_on_disable: values.get("remote.log.delete.on.disable"),
            local_retention_ms: values.get("local.retention.ms"),
            local_retention_bytes: values.get("local.retention.bytes"),
            accepts_dead_letters: values.get("errors.deadletterqueue.group.enable"),
            schema_validation: SchemaValidation::of(values),
            remote_copy_lag_ms: values.get("remote.copy.lag.ms"),
            remote_copy_lag_bytes: values.get("remote.copy.lag.bytes"),
            partitioner: Partitioner::named(&values.get::<String>("ottla.partitioner")),
            delays: (!target.trim().is_empty()).then(|| Delays {
                target: target.trim().into(),
                fixed_ms: Some(values.get(delivery::DELAY)).filter(|it| *it >= 0),
                max_ms: values.get(delivery::MAX_DELAY),
            }),
            access: TopicAccess {
                is_repartitioning: role.is_some(),
                is_being_replaced: role.is_some_and(Role::is_sealed),
                is_restoring: values.get(RESTORE_IN_PROGRESS),
                is_undeleting: false,
                link: mirror_state,
            },
            follows_source: mirror_state.is_copy() && copy_of().is_none_or(|it| it.follows_start),
        };
        if role.is_some() || config.delays.is_some() {
            config.suspend_cleanup();
        }
        config
    }
}

/// The effective values of all topic keys.
pub(crate) struct Resolved(BTreeMap<&'static str, Value>);

impl Resolved {
    pub(crate) fn with(value: impl Fn(&Key) -> Value) -> Self {
        Self(
            keys(Scope::Topic)
                .iter()
                .map(|key| (key.name, value(key)))
                .collect(),
        )
    }

    fn of(node: &BrokerConfig, overrides: &ConfigMap) -> Result<Self, ConfigError> {
        let mut values = BTreeMap::new();
        for key in keys(Scope::Topic) {
            let value = match overrides.get(key.name) {
                Some(text) => key.parse(text)?,
                None => inherited(node, key),
            };
            values.insert(key.name, value);
        }
        Ok(Self(values))
    }

    fn get<T: Typed>(&self, key: &str) -> T {
        let value = self.0.get(key).and_then(T::read);
        value.unwrap_or_else(|| panic!("the table declares {key} with another type"))
    }
}

/// The value of a key that the topic or group does not override: that of the first synonym that is set on the
/// node, else the default.
pub(crate) fn inherited(node: &BrokerConfig, key: &Key) -> Value {
    let set = key.synonyms.iter().find_map(|name| {
        let value = node.value(name).filter(|value| **value != Value::Null)?;
        Some(converted(key, name, value))
    });
    set.unwrap_or_else(|| key.default_value())
}

/// Converts the value of a synonym: times to milliseconds, any negative retention to -1.
fn converted(key: &Key, synonym: &str, value: &Value) -> Value {
    match (key.kind, number(value)) {
        (Type::Long, Some(number)) => {
            let number = number.saturating_mul(unit_of(synonym));
            let is_unlimited = key.name == "retention.ms" && number < 0;
            Value::Long(if is_unlimited { -1 } else { number })
        }
        _ => value.clone(),
    }
}

/// The `cleanup.policy` of a topic: how old records are removed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct CleanupPolicy {
    /// Old segments are deleted.
    pub delete: bool,
    /// Only the last record of each key is kept.
    pub compact: bool,
}

impl CleanupPolicy {
    fn of(values: &Resolved) -> Self {
        let names: Vec<String> = values.get("cleanup.policy");
        let has = |policy: &str| names.iter().any(|name| name == policy);
        Self {
            delete: has("delete"),
            compact: has("compact"),
        }
    }
}

/// Replicas of a topic whose replication is throttled.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ThrottledReplicas {
    /// Every one.
    All,
    /// These replicas of these partitions.
    Some(BTreeSet<(PartitionIndex, BrokerId)>),
}

impl ThrottledReplicas {
    /// Reads `*` or `partition:broker,...`; other entries were refused when the topic was configured.
    fn of(values: &Resolved, key: &str) -> Self {
        let items: Vec<String> = values.get(key);
        if items.iter().any(|item| item == "*") {
            return Self::All;
        }
        let replica = |item: &String| {
            let (partition, broker) = item.split_once(':')?;
            let number = |text: &str| text.trim().parse().ok();
            Some((
                PartitionIndex(number(partition)?),
                BrokerId(number(broker)?),
            ))
        };
        Self::Some(items.iter().filter_map(replica).collect())
    }

    /// Whether the replica of a partition on a broker is one of them.
    #[must_use]
    pub fn contains(&self, partition: PartitionIndex, broker: BrokerId) -> bool {
        match self {
            Self::All => true,
            Self::Some(replicas) => replicas.contains(&(partition, broker)),
        }
    }
}

/// Compression of stored batches.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum CompressionPolicy {
    /// The codec that the producer has chosen.
    Producer,
    /// None.
    Uncompressed,
    /// gzip.
    Gzip {
        /// 1 to 9, or -1 for the codec's own default.
        level: i32,
    },
    /// Snappy.
    Snappy,
    /// LZ4.
    Lz4 {
        /// 1 to 17.
        level: i32,
    },
    /// Zstandard.
    Zstd {
        /// -131072 to 22.
        level: i32,
    },
}

impl CompressionPolicy {
    fn of(values: &Resolved) -> Self {
        let name: String = values.get("compression.type");
        match name.as_str() {
            "uncompressed" => Self::Uncompressed,
            "gzip" => Self::Gzip {
                level: values.get("compression.gzip.level"),
            },
            "snappy" => Self::Snappy,
            "lz4" => Self::Lz4 {
                level: values.get("compression.lz4.level"),
            },
            "zstd" => Self::Zstd {
                level: values.get("compression.zstd.level"),
            },
            _ => Self::Producer,
        }
    }
}

/// The meaning of record timestamps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TimestampType {
    /// The time that the producer has set.
    CreateTime,
    /// The time at which the leader has appended the batch.
    LogAppendTime,
}

impl TimestampType {
    fn of(values: &Resolved) -> Self {
        let name: String = values.get("message.timestamp.type");
        if name == "LogAppendTime" {
            Self::LogAppendTime
        } else {
            Self::CreateTime
        }
    }
}

/// Topic keys that determine which records retention and compaction delete.
pub(crate) const DELETION_KEYS: [&str; 6] = [
    "cleanup.policy",
    "delete.retention.ms",
    "max.compaction.lag.ms",
    "min.compaction.lag.ms",
    "retention.bytes",
    "retention.ms",
];

/// The entry of [`DELETION_KEYS`] that a topic's or a broker's key is, or is a synonym of.
pub(crate) fn deletion_key(name: &str) -> Option<&'static str> {
    let mut keys = DELETION_KEYS
        .iter()
        .filter_map(|key| find(Scope::Topic, key));
    let key = keys.find(|key| key.name == name || key.synonyms.contains(&name))?;
    Some(key.name)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Sources;

    fn node(overrides: &[(&str, &str)]) -> BrokerConfig {
        let overrides = overrides
            .iter()
            .map(|(key, value)| ((*key).to_owned(), (*value).to_owned()))
            .collect();
        Sources {
            overrides,
            ..Sources::default()
        }
        .load()
        .unwrap()
        .config
    }

    #[test]
    fn without_settings_the_defaults_of_the_topic_table_hold() {
        let node = node(&[]);
        for key in keys(Scope::Topic) {
            assert_eq!(inherited(&node, key), key.default_value(), "{}", key.name);
        }
        let topic = TopicConfig::resolve(&node, &ConfigMap::new()).unwrap();
        assert_eq!(topic.retention_ms, 604_800_000);
        assert_eq!(
            topic.cleanup,
            CleanupPolicy {
                delete: true,
                compact: false
            }
        );
        assert_eq!(topic.compression, CompressionPolicy::Producer);
    }

    #[test]
    fn the_finest_unit_of_the_node_counts() {
        for (overrides, expected) in [
            (&[("log.retention.hours", "2")][..], 7_200_000),
            (
                &[("log.retention.hours", "2"), ("log.retention.minutes", "3")],
                180_000,
            ),
            (
                &[("log.retention.minutes", "3"), ("log.retention.ms", "4")],
                4,
            ),
            (&[("log.retention.minutes", "-7")], -1),
        ] {
            let topic = TopicConfig::resolve(&node(overrides), &ConfigMap::new()).unwrap();
            assert_eq!(topic.retention_ms, expected, "{overrides:?}");
        }
    }

    #[test]
    fn throttled_replicas_are_named_by_partition_and_broker() {
        let contains = |list: &str, partition, broker| {
            let key = "leader.replication.throttled.replicas".to_owned();
            let overrides = [(key, list.to_owned())].into();
            let topic = TopicConfig::resolve(&node(&[]), &overrides).unwrap();
            let (partition, broker) = (PartitionIndex(partition), BrokerId(broker));
            topic.leader_throttled_replicas.contains(partition, broker)
        };
        assert!(contains("0:1,3:2", 3, 2) && contains("0:1,3:2", 0, 1));
        assert!(!contains("0:1,3:2", 3, 1));
        assert!(contains("*", 3, 1) && !contains("", 3, 1));
    }

    #[test]
    fn values_of_the_topic_come_first() {
        let node = node(&[
            ("log.cleanup.policy", "compact"),
            ("compression.type", "gzip"),
        ]);
        let overrides = [
            ("compression.type", "zstd"),
            ("compression.zstd.level", "7"),
        ];
        let overrides = overrides.map(|(key, value)| (key.to_owned(), value.to_owned()));
        let topic = TopicConfig::resolve(&node, &overrides.into()).unwrap();
        assert_eq!(
            topic.cleanup,
            CleanupPolicy {
                delete: false,
                compact: true
            }
        );
        assert_eq!(topic.compression, CompressionPolicy::Zstd { level: 7 });
    }
}
