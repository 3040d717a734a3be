//! The roles and configuration files of the simulated nodes.

use std::{fmt, ops::RangeInclusive};

use ottla_config::BrokerConfig;

use crate::config;

/// The node ids of a cluster, which start at 1. A node in both ranges has both roles.
#[derive(Clone, Debug)]
pub(super) struct Layout {
    pub(super) brokers: RangeInclusive<usize>,
    pub(super) controllers: RangeInclusive<usize>,
    /// A further broker, with the highest id.
    spare: Option<usize>,
    /// Whether the network may lose messages for good, so that requests have to time out soon.
    has_lossy_network: bool,
}

impl Layout {
    /// Every node is broker and controller.
    pub(super) const fn combined(nodes: usize) -> Self {
        Self {
            brokers: 1..=nodes,
            controllers: 1..=nodes,
            spare: None,
            has_lossy_network: true,
        }
    }

    /// The controllers have the ids after those of the brokers.
    pub(super) const fn separate(brokers: usize, controllers: usize) -> Self {
        Self {
            brokers: 1..=brokers,
            controllers: brokers + 1..=brokers + controllers,
            spare: None,
            has_lossy_network: true,
        }
    }

    /// Adds a broker that the internal topics do not need for their replication factor.
    pub(super) fn with_spare_broker(self) -> Self {
        let spare = Some(self.last_id() + 1);
        Self { spare, ..self }
    }

    /// Sets no timeouts, for a network that loses no messages.
    pub(super) const fn with_default_timeouts(self) -> Self {
        Self {
            has_lossy_network: false,
            ..self
        }
    }

    fn last_id(&self) -> usize {
        self.spare
            .unwrap_or_else(|| *self.brokers.end().max(self.controllers.end()))
    }

    /// The configurations of all nodes, each with `settings`.
    pub(super) fn configs(&self, settings: &[(&str, &str)]) -> Vec<BrokerConfig> {
        (1..=self.last_id())
            .map(|id| self.config(id, settings))
            .collect()
    }

    fn config(&self, id: usize, settings: &[(&str, &str)]) -> BrokerConfig {
        let voters = self
            .controllers
            .clone()
            .map(|id| format!("{id}@n{id}:9093"));
        let voters = voters.collect::<Vec<_>>().join(",");
        let (mut roles, mut listeners) = (Vec::new(), Vec::new());
        if self.brokers.contains(&id) || self.spare == Some(id) {
            roles.push("broker");
            listeners.push(format!("PLAINTEXT://n{id}:9092"));
        }
        if self.controllers.contains(&id) {
            roles.push("controller");
            listeners.push(format!("CONTROLLER://n{id}:9093"));
        }
        let replicas = self.brokers.end().min(&3).to_string();
        let common: [(&str, &str); 9] = [
            ("process.roles", &roles.join(",")),
            ("node.id", &id.to_string()),
            ("controller.quorum.voters", &voters),
            ("controller.listener.names", "CONTROLLER"),
            ("listeners", &listeners.join(",")),
            ("offsets.topic.replication.factor", &replicas),
            ("metadata.max.idle.interval.ms", "500"),
            ("metadata.log.max.record.bytes.between.snapshots", "20000"),
            ("metadata.max.retention.bytes", "30000"),
        ];
        let timeout = ("replica.socket.timeout.ms", "5000");
        let timeout = self.has_lossy_network.then_some(timeout);
        config(&[&common, timeout.as_slice(), settings].concat())
    }
}

impl fmt::Display for Layout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let brokers = self.brokers.end();
        if self.brokers == self.controllers {
            write!(f, "{brokers} combined nodes")
        } else {
            let controllers = self.controllers.clone().count();
            write!(f, "{brokers} brokers and {controllers} controllers")
        }
    }
}

/// The index of the machine of a node.
pub(super) fn place_of(id: i32) -> usize {
    usize::try_from(id - 1).expect("node ids start at 1")
}
