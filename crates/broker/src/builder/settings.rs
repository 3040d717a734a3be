//! The configuration of each node of a [`Builder`](super::Builder): defaults for tests, the user's settings, and the
//! keys that the builder manages.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt,
};

use ottla_config::{BrokerConfig, Scope, SecurityProtocol, Sources, find};
use ottla_types::text::{Quoted, counted};
use tracing::warn;

use super::{data::Data, ports::Ports};
use crate::error::StartError;

/// The keys that users cannot set.
pub(super) const MANAGED: [&str; 14] = [
    "advertised.listeners",
    "broker.id",
    "controller.listener.names",
    "controller.quorum.bootstrap.servers",
    "controller.quorum.voters",
    "inter.broker.listener.name",
    "listener.security.protocol.map",
    "listeners",
    "log.dir",
    "log.dirs",
    "metadata.log.dir",
    "node.id",
    "process.roles",
    "security.inter.broker.protocol",
];

/// Shorter waits than Apache Kafka's, and no copies of deleted topics.
const DEFAULTS: [(&str, &str); 11] = [
    ("broker.heartbeat.interval.ms", "500"),
    ("group.consumer.heartbeat.interval.ms", "500"),
    ("group.consumer.min.heartbeat.interval.ms", "1"),
    ("group.initial.rebalance.delay.ms", "0"),
    ("group.share.heartbeat.interval.ms", "500"),
    ("group.share.min.heartbeat.interval.ms", "1"),
    ("group.streams.heartbeat.interval.ms", "500"),
    ("group.streams.initial.rebalance.delay.ms", "0"),
    ("group.streams.min.heartbeat.interval.ms", "1"),
    ("ottla.deleted.topic.retention.ms", "0"),
    ("replica.fetch.backoff.ms", "50"),
];

/// Node 1 starts the first election after this time. The others keep the default, so that votes are rarely split.
const FIRST_ELECTION_TIMEOUT_MS: i32 = 250;
/// The size of the journal in a directory that is kept.
const JOURNAL_BYTES: i32 = 4 << 20;

#[derive(Clone)]
pub(super) struct Settings {
    pub(super) nodes: i32,
    pub(super) protocol: SecurityProtocol,
    pub(super) has_registry: bool,
    pub(super) has_rest_proxy: bool,
    pub(super) has_console: bool,
    pub(super) has_faults: bool,
    /// The ports for clients; empty for free ones.
    pub(super) ports: Vec<u16>,
    /// By node and key. The settings for all nodes have `None`, which sorts first.
    given: BTreeMap<(Option<i32>, String), String>,
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            nodes: 1,
            protocol: SecurityProtocol::Plaintext,
            has_registry: false,
            has_rest_proxy: false,
            has_console: false,
            has_faults: false,
            ports: Vec::new(),
            given: BTreeMap::new(),
        }
    }
}

/// Leaves out the values, which may be passwords.
impl fmt::Debug for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Settings")
            .field("nodes", &self.nodes)
            .field("protocol", &self.protocol)
            .field("has_registry", &self.has_registry)
            .field("has_rest_proxy", &self.has_rest_proxy)
            .field("has_console", &self.has_console)
            .field("has_faults", &self.has_faults)
            .field("ports", &self.ports)
            .field("keys", &self.given.keys())
            .finish()
    }
}

impl Settings {
    pub(super) fn set(&mut self, node: Option<i32>, key: String, value: String) {
        self.given.insert((node, key), value);
    }

    /// Whether clients use another listener than the nodes.
    pub(super) fn has_client_listener(&self) -> bool {
        self.has_faults || self.protocol != SecurityProtocol::Plaintext
    }

    /// Refuses managed keys, settings for nodes that do not exist, and ports that do not fit the nodes.
    pub(super) fn check(&self) -> Result<(), StartError> {
        if !self.ports.is_empty() && usize::try_from(self.nodes) != Ok(self.ports.len()) {
            return Err(StartError::InvalidArgument(format!(
                "a cluster of {} needs as many ports, not {}",
                counted(self.nodes, "node"),
                self.ports.len()
            )));
        }
        let mut seen = BTreeSet::new();
        if let Some(port) = (self.ports.iter()).find(|it| **it != 0 && !seen.insert(**it)) {
            let message = format!("the port {port} is given to two nodes");
            return Err(StartError::InvalidArgument(message));
        }
        for (node, key) in self.given.keys() {
            if MANAGED.contains(&key.as_str()) {
                return Err(StartError::InvalidArgument(format!(
                    "the builder sets {key} itself; to choose it, use Broker::start with Options"
                )));
            }
            if let Some(node) = node.filter(|node| !(1..=self.nodes).contains(node)) {
                return Err(StartError::InvalidArgument(format!(
                    "{} is set on node {node}, but the ids are 1 to {}",
                    Quoted(&key),
                    self.nodes
                )));
            }
        }
        Ok(())
    }

    /// The configuration of node `id`, which has the ports `own`. `voters` is the value of `controller.quorum.voters`.
    pub(super) fn config(
        &self,
        id: i32,
        own: &Ports,
        voters: &str,
        data: &Data,
    ) -> Result<BrokerConfig, StartError> {
        let mut all = self.defaults(id, data);
        all.extend(
            own.registry
                .map(|it| ("ottla.schema.registry.listener", it.to_string())),
        );
        all.extend((own.rest_proxy).map(|it| ("ottla.rest.proxy.listener", it.to_string())));
        all.extend((own.console).map(|it| ("ottla.admin.listener", it.to_string())));
        for ((node, key), value) in &self.given {
            if node.is_none_or(|node| node == id) {
                all.insert(key, value.clone());
            }
        }
        let mut internal = "PLAINTEXT";
        if self.has_faults {
            internal = "INTERNAL";
            all.insert("inter.broker.listener.name", internal.to_owned());
        }
        let mut listeners = format!(
            "{internal}://{},CONTROLLER://{}",
            own.plaintext, own.controller
        );
        let mut protocols = format!("{internal}:PLAINTEXT,CONTROLLER:PLAINTEXT");
        if self.has_client_listener() {
            listeners += &format!(",{}://{}", self.protocol, own.clients);
            protocols += &format!(",{0}:{0}", self.protocol);
        }
        all.extend([
            ("controller.listener.names", "CONTROLLER".to_owned()),
            ("controller.quorum.voters", voters.to_owned()),
            ("listener.security.protocol.map", protocols),
            ("listeners", listeners),
            ("log.dirs", data.of_node(id)),
            ("node.id", id.to_string()),
            ("process.roles", "broker,controller".to_owned()),
        ]);
        let overrides = all.into_iter().map(|(key, value)| (key.to_owned(), value));
        let sources = Sources {
            overrides: overrides.collect(),
            ..Sources::default()
        };
        let loaded = sources.load()?;
        if let Some(key) = loaded.config.unknown_keys().next() {
            let kind = find(Scope::Topic, key).map_or("", |_| ", but a setting of a topic");
            let message = format!("{} is not a broker setting{kind}", Quoted(key));
            return Err(StartError::InvalidArgument(message));
        }
        for warning in &loaded.warnings {
            warn!("{warning}");
        }
        Ok(loaded.config)
    }

    fn defaults(&self, id: i32, data: &Data) -> BTreeMap<&str, String> {
        let replicas = self.nodes.min(3);
        let min_isr = replicas / 3 + 1;
        let journal_bytes = if data.is_temporary() {
            0
        } else {
            JOURNAL_BYTES
        };
        let mut numbers = vec![
            ("default.replication.factor", replicas),
            ("offsets.topic.num.partitions", self.nodes),
            ("offsets.topic.replication.factor", replicas),
            ("ottla.journal.bytes", journal_bytes),
            ("share.coordinator.state.topic.min.isr", min_isr),
            ("share.coordinator.state.topic.num.partitions", self.nodes),
            ("share.coordinator.state.topic.replication.factor", replicas),
            ("transaction.state.log.min.isr", min_isr),
            ("transaction.state.log.num.partitions", self.nodes),
            ("transaction.state.log.replication.factor", replicas),
        ];
        if id == 1 && self.nodes > 1 {
            numbers.push((
                "controller.quorum.election.timeout.ms",
                FIRST_ELECTION_TIMEOUT_MS,
            ));
        }
        let numbers = numbers
            .into_iter()
            .map(|(key, value)| (key, value.to_string()));
        numbers
            .chain(DEFAULTS.map(|(key, value)| (key, value.to_owned())))
            .collect()
    }
}
