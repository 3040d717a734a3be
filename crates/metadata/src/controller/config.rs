//! The configuration of the controller.

use std::time::Duration;

use ottla_config::{BrokerConfig, Value};
use ottla_types::BrokerId;

use crate::Bootstrap;

/// Configuration of the controller: cluster id, node configuration and bootstrap records.
#[derive(Clone, Debug)]
pub struct ControllerConfig {
    /// Id of the cluster.
    pub cluster_id: String,
    /// The node's own configuration.
    pub broker: BrokerConfig,
    /// The first records of an empty log.
    pub bootstrap: Bootstrap,
}

impl ControllerConfig {
    /// The node's id.
    #[must_use]
    pub fn node_id(&self) -> BrokerId {
        self.broker.identity.node_id
    }

    /// How long a broker may send no heartbeats before it is fenced.
    #[must_use]
    pub fn session_timeout(&self) -> Duration {
        millis(i64::from(self.broker.identity.session_timeout_ms))
    }

    /// Longest time without a new record, after which a NoOp record is written; `None` if there is no limit.
    pub(super) fn max_idle_interval(&self) -> Option<Duration> {
        let interval = i64::from(self.broker.metadata_log.max_idle_interval_ms);
        (interval > 0).then(|| millis(interval))
    }

    /// Interval of the elections of preferred leaders; `None` if they are turned off.
    pub(super) fn balance_interval(&self) -> Option<Duration> {
        let is_on = self.broker.text("auto.leader.rebalance.enable")? == "true";
        let seconds = self
            .broker
            .text("leader.imbalance.check.interval.seconds")?;
        let seconds: u64 = seconds.parse().ok()?;
        is_on.then(|| Duration::from_secs(seconds.max(1)))
    }

    /// Interval of the removal of expired delegation tokens; `None` if tokens are turned off.
    pub(super) fn token_check_interval(&self) -> Option<Duration> {
        let interval = || millis(self.millis_of("delegation.token.expiry.check.interval.ms"));
        self.broker.delegation_token_key().map(|_| interval())
    }

    /// The value of a key of type long.
    pub(super) fn millis_of(&self, key: &str) -> i64 {
        match self.broker.value(key) {
            Some(Value::Long(ms)) => *ms,
            _ => 0,
        }
    }

    /// Interval of the unclean elections for partitions without a leader.
    pub(super) fn unclean_check_interval(&self) -> Duration {
        let text = self.broker.text("unclean.leader.election.interval.ms");
        let configured = text.and_then(|text| text.parse().ok());
        millis(configured.unwrap_or(300_000))
    }
}

fn millis(ms: i64) -> Duration {
    Duration::from_millis(u64::try_from(ms).unwrap_or(0))
}
