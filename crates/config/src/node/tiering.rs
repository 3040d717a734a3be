//! The settings of tiered storage on a node.
//!
//! Apache Kafka hands the keys under two prefixes to plugins. Ottla has both plugins built in: Aiven's storage
//! manager, whose keys `ottla-objects` reads, and Apache Kafka's metadata manager, whose keys are read here.

use std::{collections::BTreeMap, time::Duration};

use ottla_types::extensions::cluster_settings;

use super::{broker::BrokerConfig, values::Values};
use crate::{
    error::{ConfigError, Reason},
    schema::value::Value,
    terms::{ConfigMap, Type},
};

const ENABLE: &str = "remote.log.storage.system.enable";
const URL: &str = "ottla.tiering.url";
const BACKUP: &str = "ottla.backup.enable";
const BACKUP_ALL_TOPICS: &str = "ottla.backup.all.topics";
const BACKUP_INTERVAL: &str = "ottla.backup.interval.ms";
const BACKUP_RETENTION: &str = "ottla.backup.retention.ms";
const STORE_PREFIX: &str = "remote.log.storage.manager.impl.prefix";
const METADATA_PREFIX: &str = "remote.log.metadata.manager.impl.prefix";

/// The keys that name a plugin, with the class that is built in.
const CLASSES: [(&str, &str); 2] = [
    (
        "remote.log.storage.manager.class.name",
        "io.aiven.kafka.tieredstorage.RemoteStorageManager",
    ),
    (
        "remote.log.metadata.manager.class.name",
        "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager",
    ),
];

/// The keys of the metadata manager that have an effect, without their prefix, with type and minimum.
const TOPIC_KEYS: [(&str, Type, i64); 4] = [
    ("remote.log.metadata.topic.num.partitions", Type::Int, 1),
    (
        "remote.log.metadata.topic.replication.factor",
        Type::Short,
        1,
    ),
    ("remote.log.metadata.topic.min.isr", Type::Short, 1),
    ("remote.log.metadata.topic.retention.ms", Type::Long, -1),
];

/// The time for which the backup alone has the records of a quiet partition, unless an upload delay is set.
const QUIET_UPLOAD_DELAY: Duration = Duration::from_secs(24 * 3600);

/// The settings of tiered storage on a node.
#[derive(Debug, Clone, PartialEq)]
#[non_exhaustive]
pub struct TieringConfig {
    /// `remote.log.storage.system.enable`, or `ottla.tiering.url`. A node that is only a controller then accepts
    /// tiered topics, but uses no store.
    pub is_enabled: bool,
    /// `ottla.tiering.bucket.id`
    #[doc(hidden)]
    pub bucket_id: Option<String>,
    /// `remote.log.manager.task.interval.ms`
    pub task_interval: Duration,
    /// `remote.log.manager.task.retry.backoff.ms`
    pub retry_backoff: Duration,
    /// `remote.log.manager.task.retry.backoff.max.ms`
    pub retry_backoff_max: Duration,
    /// `remote.log.manager.task.retry.jitter`
    pub retry_jitter: f64,
    /// `remote.log.manager.copier.thread.pool.size`
    pub max_copies: usize,
    /// `remote.log.manager.expiration.thread.pool.size`
    pub max_deletions: usize,
    /// `remote.log.manager.follower.thread.pool.size`
    pub max_follower_tasks: usize,
    /// `remote.log.reader.threads`
    pub max_reads: usize,
    /// `remote.log.reader.max.pending.tasks`
    pub max_pending_reads: usize,
    /// `remote.log.manager.copy.*`
    pub copy_quota: RemoteQuota,
    /// `remote.log.manager.fetch.*`
    pub fetch_quota: RemoteQuota,
    /// `remote.fetch.max.wait.ms`
    pub fetch_max_wait: Duration,
    /// `remote.list.offsets.request.timeout.ms`
    pub list_offsets_timeout: Duration,
    /// `follower.fetch.last.tiered.offset.enable`
    pub follower_starts_after_uploaded: bool,
    /// `ottla.tiering.max.upload.delay.ms`; `None` without a limit
    pub max_upload_delay: Option<Duration>,
    /// The wait after which records are uploaded, in a cluster with backups and without `ottla.tiering.max.upload.delay.ms`
    #[doc(hidden)]
    pub quiet_upload_delay: Option<Duration>,
    /// `remote.log.metadata.custom.metadata.max.bytes`
    pub custom_metadata_max_bytes: usize,
    /// `rlmm.config.remote.log.metadata.topic.*`
    pub metadata_topic: MetadataTopic,
    /// `ottla.tiering.cache.bytes`
    pub cache_bytes: u64,
    /// `ottla.backup.enable`
    pub is_backup_enabled: bool,
    /// `ottla.backup.all.topics`
    pub backs_up_all_topics: bool,
    /// `ottla.backup.retention.ms`
    pub backup_retention: Duration,
    /// `ottla.backup.interval.ms`, or its default
    pub backup_interval: Duration,
}

/// A limit on the traffic between a broker and the remote store (KIP-956).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct RemoteQuota {
    /// The limit; `None` without one.
    pub bytes_per_second: Option<u64>,
    /// The number of samples over which the rate is measured.
    pub samples: usize,
    /// The length of one sample.
    pub sample_length: Duration,
}

/// The settings with which `__remote_log_metadata` is created.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub struct MetadataTopic {
    /// The number of partitions.
    pub partitions: i32,
    /// The replication factor; `None` if it is not set.
    pub replication_factor: Option<i16>,
    /// `min.insync.replicas`; `None` if it is not set.
    pub min_isr: Option<i32>,
    /// `retention.ms`; -1 for ever.
    pub retention_ms: i64,
}

/// The value of a key whose check allows no negative number.
fn unsigned(values: &Values, key: &str) -> u64 {
    let value = values.millis(&[key]).unwrap_or_default();
    u64::try_from(value).unwrap_or_default()
}

fn count(values: &Values, key: &str) -> usize {
    usize::try_from(unsigned(values, key)).unwrap_or(usize::MAX)
}

fn pool_size(values: &Values, key: &str) -> usize {
    usize::try_from(super::threads::threads(values, key)).unwrap_or(1)
}

fn url(values: &Values) -> Option<String> {
    let url: Option<String> = values.get(URL);
    url.filter(|it| !it.is_empty())
}

/// Lets `ottla.tiering.url` turn tiered storage on, so that DescribeConfigs reports it under Apache Kafka's key.
pub(super) fn enable_by_url(values: &mut Values, given: &ConfigMap) {
    if url(values).is_some() && !given.contains_key(ENABLE) {
        values.set(ENABLE, Value::Boolean(true));
    }
}

/// Half of the upload delay, so that the other half is left for writing a restore point.
fn default_backup_interval(max_upload_delay: Option<Duration>) -> Duration {
    max_upload_delay.map_or(Duration::from_secs(30), |it| {
        (it / 2).clamp(Duration::from_millis(250), Duration::from_secs(300))
    })
}

impl TieringConfig {
    pub(super) fn of(values: &Values, given: &ConfigMap) -> Self {
        let millis = |key| Duration::from_millis(unsigned(values, key));
        let is_backup_enabled: bool = values.get(BACKUP);
        let (max_upload_delay, quiet_upload_delay) =
            match values.millis(&["ottla.tiering.max.upload.delay.ms"]) {
                Some(ms) => (u64::try_from(ms).ok().map(Duration::from_millis), None),
                None => (None, is_backup_enabled.then_some(QUIET_UPLOAD_DELAY)),
            };
        Self {
            is_enabled: values.get(ENABLE),
            bucket_id: values.get(cluster_settings::BUCKET_ID),
            task_interval: millis("remote.log.manager.task.interval.ms"),
            retry_backoff: millis("remote.log.manager.task.retry.backoff.ms"),
            retry_backoff_max: millis("remote.log.manager.task.retry.backoff.max.ms"),
            retry_jitter: values.get("remote.log.manager.task.retry.jitter"),
            max_copies: pool_size(values, "remote.log.manager.copier.thread.pool.size"),
            max_deletions: pool_size(values, "remote.log.manager.expiration.thread.pool.size"),
            max_follower_tasks: pool_size(values, "remote.log.manager.follower.thread.pool.size"),
            max_reads: pool_size(values, "remote.log.reader.threads"),
            max_pending_reads: count(values, "remote.log.reader.max.pending.tasks"),
            copy_quota: RemoteQuota::of(values, "copy"),
            fetch_quota: RemoteQuota::of(values, "fetch"),
            fetch_max_wait: millis("remote.fetch.max.wait.ms"),
            list_offsets_timeout: millis("remote.list.offsets.request.timeout.ms"),
            follower_starts_after_uploaded: values.get("follower.fetch.last.tiered.offset.enable"),
            max_upload_delay,
            quiet_upload_delay,
            custom_metadata_max_bytes: count(
                values,
                "remote.log.metadata.custom.metadata.max.bytes",
            ),
            metadata_topic: MetadataTopic::of(values, given),
            cache_bytes: unsigned(values, "ottla.tiering.cache.bytes"),
            is_backup_enabled,
            backs_up_all_topics: values.get(BACKUP_ALL_TOPICS),
            backup_retention: millis(BACKUP_RETENTION),
            backup_interval: match values.millis(&[BACKUP_INTERVAL]) {
                Some(_) => millis(BACKUP_INTERVAL),
                None => default_backup_interval(max_upload_delay),
            },
        }
    }
}

impl RemoteQuota {
    fn of(values: &Values, direction: &str) -> Self {
        let key = |rest: &str| format!("remote.log.manager.{direction}.{rest}");
        let limit = unsigned(values, &key("max.bytes.per.second"));
        Self {
            bytes_per_second: (limit < i64::MAX.unsigned_abs()).then_some(limit),
            samples: count(values, &key("quota.window.num")),
            sample_length: Duration::from_secs(unsigned(values, &key("quota.window.size.seconds"))),
        }
    }
}

impl MetadataTopic {
    /// An invalid value counts as not set here, and is refused by [`BrokerConfig::check_tiering`].
    fn of(values: &Values, given: &ConfigMap) -> Self {
        let [partitions, replication_factor, min_isr, retention_ms] =
            Self::numbers(values, given).map(|number| number.ok().flatten());
        Self {
            partitions: partitions.and_then(|it| it.try_into().ok()).unwrap_or(50),
            replication_factor: replication_factor.and_then(|it| it.try_into().ok()),
            min_isr: min_isr.and_then(|it| it.try_into().ok()),
            retention_ms: retention_ms.unwrap_or(-1),
        }
    }

    /// The values of [`TOPIC_KEYS`].
    fn numbers(values: &Values, given: &ConfigMap) -> [Result<Option<i64>, ConfigError>; 4] {
        let prefix: String = values.get(METADATA_PREFIX);
        TOPIC_KEYS.map(|(name, kind, min)| {
            let key = format!("{prefix}{name}");
            let Some(text) = given.get(&key) else {
                return Ok(None);
            };
            match super::values::number(&Value::parse(&key, kind, text)?) {
                Some(number) if number >= min => Ok(Some(number)),
                _ => Err(ConfigError::invalid(&key, text, Reason::AtLeast(min))),
            }
        })
    }
}

impl BrokerConfig {
    /// The settings of the remote store: the keys under `rsm.config.` without that prefix, `url` from
    /// `ottla.tiering.url`, and `cache.bytes`. The values include secrets.
    #[must_use]
    pub fn remote_store_properties(&self) -> BTreeMap<String, String> {
        let prefix: String = self.values().get(STORE_PREFIX);
        let given = self.layers().fixed.iter();
        let mut properties: BTreeMap<String, String> = given
            .filter_map(|(key, value)| {
                Some((
                    key.strip_prefix(&prefix)?.to_owned(),
                    value.trim().to_owned(),
                ))
            })
            .collect();
        // Only the keys of the node set these two.
        properties.remove("url");
        properties.extend(url(self.values()).map(|url| ("url".to_owned(), url)));
        let cache_bytes = self.tiering().cache_bytes.to_string();
        properties.insert("cache.bytes".to_owned(), cache_bytes);
        properties
    }

    /// `name` without the prefix that `prefix_key` sets.
    fn plugin_key<'a>(&self, prefix_key: &str, name: &'a str) -> Option<&'a str> {
        name.strip_prefix(&self.values().get::<String>(prefix_key))
    }

    /// Whether `name` is under the prefix of the storage manager or of the metadata manager.
    pub(crate) fn is_tiering_plugin_key(&self, name: &str) -> bool {
        let mut prefixes = [STORE_PREFIX, METADATA_PREFIX].into_iter();
        prefixes.any(|prefix| self.plugin_key(prefix, name).is_some())
    }

    /// The reason why a key of the static configuration has no effect on tiered storage. The store reports its own
    /// keys when it is opened.
    pub(crate) fn no_tiering_effect(&self, name: &str) -> Option<&'static str> {
        if !self.is_tiering_plugin_key(name) && !name.starts_with("ottla.tiering.") {
            return None;
        }
        if !self.tiering().is_enabled {
            return (name != URL).then_some("tiered storage is not enabled");
        }
        if matches!(
            self.plugin_key(STORE_PREFIX, name),
            Some("url" | "cache.bytes")
        ) {
            return Some("it is set with the prefix ottla.tiering.");
        }
        let rest = self.plugin_key(METADATA_PREFIX, name)?;
        let is_read = TOPIC_KEYS.iter().any(|(key, ..)| *key == rest);
        (!is_read).then_some("brokers use the metadata topic without a Kafka client")
    }

    /// Checks the conditions on several keys of tiered storage.
    pub(super) fn check_tiering(&self) -> Vec<Result<(), ConfigError>> {
        let (values, tiering) = (self.values(), self.tiering());
        let refuse = |key: &str, value: &str, reason: String| {
            Err(ConfigError::invalid(
                key,
                value,
                Reason::NotHonoured(reason),
            ))
        };
        let mut outcomes = Vec::new();
        if let Some(url) = url(values) {
            if may_have_credentials(&url) {
                let reason = "The URL must have no user, password or query, since DescribeConfigs shows it. \
                              Set credentials with the rsm.config.storage.* settings.";
                outcomes.push(refuse(URL, "[hidden]", reason.to_owned()));
            }
            if !tiering.is_enabled {
                let reason = format!("{URL} turns tiered storage on. Remove one of the two.");
                outcomes.push(refuse(ENABLE, "false", reason));
            }
        } else if tiering.is_backup_enabled && !tiering.is_enabled {
            let reason = format!("Backups need tiered storage. Set {URL}.");
            outcomes.push(refuse(BACKUP, "true", reason));
        }
        let all_topics = tiering.backs_up_all_topics.then_some(BACKUP_ALL_TOPICS);
        for key in all_topics
            .into_iter()
            .chain([BACKUP_RETENTION, BACKUP_INTERVAL])
        {
            if let Some(value) = self.layers().fixed.get(key)
                && !tiering.is_backup_enabled
            {
                let reason =
                    format!("No backup is written. Set {BACKUP}=true, or remove this setting.");
                outcomes.push(refuse(key, value, reason));
            }
        }
        // As in Apache Kafka, only a broker with tiered storage looks at the plugins.
        if !tiering.is_enabled || !self.identity.roles.broker {
            return outcomes;
        }
        for (key, built_in) in CLASSES {
            let class: Option<String> = values.get(key);
            if let Some(class) = class.filter(|it| it != built_in) {
                let reason = format!(
                    "Ottla does not load Java plugins, and cannot read the data of this one. Only {built_in} is built in."
                );
                outcomes.push(refuse(key, &class, reason));
            }
        }
        let numbers = MetadataTopic::numbers(values, &self.layers().fixed);
        outcomes.extend(numbers.map(|number| number.map(drop)));
        outcomes
    }
}

/// Whether a URL has a user or a query, such as a signature. The path of a directory can have any character.
fn may_have_credentials(url: &str) -> bool {
    !url.starts_with("file:///") && url.contains(['@', '?'])
}

#[cfg(test)]
mod tests;
