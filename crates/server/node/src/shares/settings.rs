//! The settings of a share group that the leaders of its partitions need.

use std::time::Duration;

use ottla_config::{BrokerConfig, ConfigMap, OffsetReset, describe_group};
use ottla_shares::{QueueConfig, ShareConfig};
use ottla_types::Saturate;

use crate::partitions::ReadBound;

/// The settings of a share group.
#[derive(Clone, Debug)]
pub(crate) struct SharePartitionSettings {
    pub(crate) config: ShareConfig,
    pub(crate) queue: QueueConfig,
    /// `share.isolation.level`.
    pub(crate) bound: ReadBound,
    /// `share.auto.offset.reset`.
    pub(crate) reset: OffsetReset,
}

impl SharePartitionSettings {
    /// How long a member may keep records, in milliseconds.
    pub(crate) fn lock_ms(&self) -> i32 {
        let ms: i64 = self.config.record_lock_duration.as_millis().saturate();
        ms.saturate()
    }

    /// The effective settings of a group: its own overrides, and the node's values for the other keys.
    pub(crate) fn new(node: &BrokerConfig, overrides: Option<&ConfigMap>) -> Self {
        let none = ConfigMap::new();
        let overrides = overrides.unwrap_or(&none);
        let text = |name: &str| {
            let described = describe_group(node, overrides, Some(&[name]));
            let value = described.into_iter().next().and_then(|it| it.value);
            value.unwrap_or_default()
        };
        let number = |name: &str| text(name).parse::<i64>().unwrap_or_default();
        let is_committed = text("share.isolation.level") == "read_committed";
        let reset = OffsetReset::parse(&text("share.auto.offset.reset"));
        let mut queue = QueueConfig::default();
        if overrides.keys().any(|key| key.starts_with("ottla.")) {
            // These keys are described only when they are set.
            let millis = |name, default| text(name).parse().map_or(default, Duration::from_millis);
            queue.retry_backoff = millis("ottla.share.retry.backoff.ms", queue.retry_backoff);
            queue.max_retry_backoff =
                millis("ottla.share.retry.backoff.max.ms", queue.max_retry_backoff);
            queue.has_key_order = text("ottla.share.ordering") == "key";
        }
        Self {
            queue,
            config: ShareConfig {
                delivery_count_limit: i16::try_from(number("share.delivery.count.limit"))
                    .unwrap_or(i16::MAX),
                record_lock_duration: Duration::from_millis(
                    number("share.record.lock.duration.ms").saturate(),
                ),
                max_record_locks: number("share.partition.max.record.locks"),
                renew_acknowledge_enable: text("share.renew.acknowledge.enable") == "true",
            },
            bound: if is_committed {
                ReadBound::LastStable
            } else {
                ReadBound::HighWatermark
            },
            reset: reset.unwrap_or(OffsetReset::Latest),
        }
    }
}
