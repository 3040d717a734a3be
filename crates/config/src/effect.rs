//! Keys that are accepted for compatibility but have no effect.

use crate::{
    mistakes::is_cluster_note,
    node::{
        broker::BrokerConfig,
        listeners::SecurityProtocol,
        protection,
        sasl::{is_login_key, is_sasl_key},
        tls::is_tls_key,
    },
    schema::{
        key::Key,
        table::{base_name, find, listener_in},
    },
    terms::Scope,
};

impl Key {
    /// The reason why this key has no effect; `None` if it has one.
    #[must_use]
    pub fn no_effect(&self) -> Option<&'static str> {
        let matches = |pattern: &&str| match pattern.strip_suffix('*') {
            Some(prefix) => self.name.starts_with(prefix),
            None => self.name == *pattern,
        };
        let (_, reason) = NO_EFFECT
            .iter()
            .find(|(keys, _)| keys.iter().any(matches))?;
        self.missing_protection.is_none().then_some(reason)
    }
}

/// The keys, apart from those of TLS and SASL, that may have a listener prefix.
const PER_LISTENER: &[&str] = &[
    "max.connections",
    "max.connection.creation.rate",
    "ottla.unauthenticated.request.max.bytes",
];

/// The reason why a known key has no effect. A broker key may have a listener prefix.
pub(crate) fn no_effect(scope: Scope, name: &str) -> Option<&'static str> {
    let key = find(scope, base_name(name))?;
    if is_sasl_key(key.name) && name.contains(char::is_uppercase) {
        return Some("the names of the listener and the mechanism must be in lower case");
    }
    let is_misplaced = key.name != name
        && !is_sasl_key(key.name)
        && key.missing_protection.is_none()
        && !PER_LISTENER.contains(&key.name)
        && !is_tls_key(key.name);
    key.no_effect()
        .or_else(|| is_misplaced.then_some("it cannot be set for a single listener"))
}

/// The reason why a key of dynamic configuration has no effect. Brokers store unknown keys too.
#[must_use]
pub fn no_dynamic_effect(scope: Scope, name: &str) -> Option<&'static str> {
    no_effect(scope, name).or_else(|| match find(scope, base_name(name)) {
        None if is_cluster_note(name) => None,
        None => (scope == Scope::Broker).then_some("it is not a known configuration"),
        Some(key) if is_login_key(key.name) && (key.is_dynamic() || key.name != name) => None,
        Some(key) if key.name.starts_with("max.connection") && key.name != name => None,
        Some(key) if is_tls_key(key.name) && key.is_dynamic() => None,
        Some(key) if key.missing_protection.is_some() => Some("it is not supported yet"),
        Some(key) if key.name != name => Some("only the static configuration can set it"),
        Some(key) => {
            let is_static = !key.is_dynamic() || name == "config.providers";
            is_static.then_some("only the static configuration can set it")
        }
    })
}

impl BrokerConfig {
    /// Whether `metric.reporters` names Strimzi's metrics reporter, whose port the node serves.
    #[doc(hidden)]
    #[must_use]
    pub fn names_strimzi_reporter(&self) -> bool {
        let classes = self.layers().fixed.get("metric.reporters");
        classes.is_some_and(|it| it.contains("io.strimzi.kafka.metrics."))
    }

    /// The reason why a static key has no effect, given the node's metrics reporters.
    pub(crate) fn no_static_effect(&self, name: &str) -> Option<&'static str> {
        match self.names_strimzi_reporter() {
            true if name == "metric.reporters" => None,
            false if name.starts_with("prometheus.metrics.reporter.") => {
                Some("metric.reporters does not name Strimzi's metrics reporter")
            }
            _ => no_effect(Scope::Broker, name).or_else(|| self.no_listener_reads(name)),
        }
    }

    /// The reason why no listener reads a key of TLS or SASL.
    fn no_listener_reads(&self, name: &str) -> Option<&'static str> {
        let key = base_name(name);
        let is_read = match listener_in(name) {
            _ if !is_tls_key(key) && !is_sasl_key(key) => true,
            Some(listener) if is_tls_key(key) => self.reads_tls_keys_of(listener),
            Some(listener) => self
                .listeners
                .protocol_of(listener)
                .is_some_and(SecurityProtocol::uses_sasl),
            None => self.admin.tls || self.uses_protocol(SecurityProtocol::is_secure),
        };
        (!is_read).then_some("no listener of the static configuration uses it")
    }

    /// Like [`no_dynamic_effect`], for a key of this node's dynamic configuration. It considers the node's listeners.
    #[must_use]
    pub fn no_dynamic_effect(&self, name: &str) -> Option<&'static str> {
        let (reason, key) = (no_dynamic_effect(Scope::Broker, name), base_name(name));
        if protection::check_dynamic(&self.layers().own).is_err_and(|it| it.key == name) {
            return Some("Ottla does not load Java plugins");
        }
        let Some(listener) = listener_in(name) else {
            return reason;
        };
        let mut own = self.listeners.listeners.iter();
        let own = own.find(|it| it.listener.to_lowercase() == listener);
        match own {
            _ if is_tls_key(key) && !self.reads_tls_keys_of(listener) => {
                Some("it names no SSL or SASL_SSL listener in lower case")
            }
            Some(_) if is_tls_key(key) && self.is_added_listener(listener) => {
                no_effect(Scope::Broker, name)
            }
            _ if reason.is_some() || is_tls_key(key) => reason,
            None => Some("the node has no listener of that name in lower case"),
            Some(_)
                if (is_login_key(key) || key == "max.connections")
                    && self.listeners.is_controller(listener) =>
            {
                Some("a controller listener reads it only from the static configuration")
            }
            Some(own) if is_login_key(key) && !own.protocol.uses_sasl() => {
                Some("the listener does not use SASL")
            }
            Some(_) => None,
        }
    }
}

/// Key names, or prefixes that end in `*`, with the reason.
const NO_EFFECT: &[(&[&str], &str)] = &[
    (
        &[
            "num.network.threads",
            "num.io.threads",
            "background.threads",
        ],
        "thread counts follow the number of processors and of busy disks",
    ),
    (
        &[
            "group.consumer.assignor.offload.enable",
            "group.share.assignor.offload.enable",
            "group.streams.assignor.offload.enable",
            "consumer.assignor.offload.enable",
            "share.assignor.offload.enable",
            "streams.assignor.offload.enable",
        ],
        "a coordinator computes its assignments itself",
    ),
    (
        &["queued.max.requests"],
        "there is no request queue, each connection handles its own requests",
    ),
    (
        &[
            "fetch.purgatory.purge.interval.requests",
            "producer.purgatory.purge.interval.requests",
            "delete.records.purgatory.purge.interval.requests",
            "share.fetch.purgatory.purge.interval.requests",
        ],
        "completed requests are removed at once",
    ),
    (
        &[
            "group.coordinator.append.linger.ms",
            "share.coordinator.append.linger.ms",
            "controller.quorum.append.linger.ms",
        ],
        "records are appended without waiting for more",
    ),
    (
        &[
            "group.coordinator.cached.buffer.max.bytes",
            "share.coordinator.cached.buffer.max.bytes",
            "log.cleaner.io.buffer.size",
        ],
        "these buffers are sized automatically",
    ),
    (
        &["ssl.secure.random.implementation"],
        "random numbers come from the operating system",
    ),
    (
        &[
            "security.providers",
            "metric.reporters",
            "kafka.metrics.*",
            "group.share.persister.class.name",
            "group.streams.topology.description.plugin.class",
        ],
        "Java plugins are not loaded",
    ),
    (
        &[
            "sasl.kerberos.kinit.cmd",
            "sasl.kerberos.ticket.renew.*",
            "sasl.kerberos.min.time.before.relogin",
        ],
        "the Kerberos library renews tickets from a keytab, and a ticket cache is read at each login",
    ),
    (
        &["sasl.oauthbearer.assertion.*"],
        "JWT assertions are not supported, and a node that would log in with one does not start",
    ),
    (
        &["metrics.*", "controller.performance.*"],
        "these metrics are not recorded",
    ),
    (
        &["telemetry.max.bytes", "metrics", "interval.ms", "match"],
        "client metrics are not collected",
    ),
    (
        &["alter.log.dirs.replication.quota.window.*"],
        "moves between log directories are paced after each copy, without sample windows",
    ),
    (
        &["remote.log.index.file.cache.*"],
        "indexes of remote segments are cached in memory, within ottla.tiering.cache.bytes",
    ),
    (
        &[
            "remote.log.storage.manager.class.path",
            "remote.log.metadata.manager.class.path",
        ],
        "the plugins of tiered storage are built in",
    ),
    (
        &["remote.log.metadata.manager.listener.name"],
        "brokers reach the metadata topic through the inter-broker listener",
    ),
    (
        &["remote.log.manager.thread.pool.size"],
        "copies, deletions and followers each have their own limit",
    ),
    (
        &["controller.socket.timeout.ms"],
        "Apache Kafka 4.3 does not use it either",
    ),
    (
        &[
            "unstable.api.versions.enable",
            "unstable.feature.versions.enable",
        ],
        "unstable versions are not supported",
    ),
    (
        &["transaction.two.phase.commit.enable"],
        "two-phase commit needs an unstable version of InitProducerId",
    ),
    (
        &[
            "internal.metadata.max.batch.size.in.bytes",
            "internal.metadata.delete.delay.millis",
        ],
        "it exists for Apache Kafka's tests, and the metadata log uses fixed limits",
    ),
    (
        &[
            "group.streams.max.warmup.replicas",
            "group.streams.num.warmup.replicas",
            "streams.num.warmup.replicas",
        ],
        "no warm-up tasks are assigned, as in Apache Kafka 4.4",
    ),
    (
        &["group.share.assignors"],
        "the simple assignor is the only one",
    ),
    (
        &["group.streams.assignors", "streams.assignor.name"],
        "the sticky assignor is the only one",
    ),
];

#[cfg(test)]
mod tests;
