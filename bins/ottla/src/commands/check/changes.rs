//! The differences from Apache Kafka that apply to a node with this configuration.

use ottla_config::Value;

use super::{
    node::Node,
    report::{Kind, Report},
    stored::Stored,
};

/// The level of `metadata.version` 4.0-IV0.
const KAFKA_4: i16 = 22;

pub(super) fn list(node: &Node, stored: Option<&Stored>, report: &mut Report) {
    let config = &node.config;
    let is_broker = config.identity.roles.broker;
    let syncs = is_broker && config.value("ottla.acks.all.sync") == Some(&Value::Boolean(true));
    let mut listeners = config.listeners.listeners.iter();
    let failover = config.fast_failover();
    let is_sole_voter = node
        .run
        .is_sole_voter
        .unwrap_or_else(|| ottla_quorum::is_sole_voter(config));
    let version = stored.and_then(Stored::metadata_version);
    for (applies, change) in [
        (
            syncs,
            "Writes with acks=all are synced to disk before they are acknowledged. ottla.acks.all.sync=false turns \
             that off.",
        ),
        (
            syncs && config.logs.journal_bytes != 0,
            "After an unclean stop, run ottla storage recover before Apache Kafka gets the log directories back.",
        ),
        (
            config.deleted_topic_retention_ms() > 0,
            "The data of a deleted topic stays on disk and in remote storage for ottla.deleted.topic.retention.ms (24 \
             hours by default), so that it can be undeleted. ottla topics --purge erases it sooner, and 0 turns that off. \
             Backups keep it until they expire, or ottla backup erase removes it.",
        ),
        (
            failover.is_enabled && !is_sole_voter,
            "Silent nodes and stalled followers are replaced before Kafka's timeouts end; see operate/failover.md.",
        ),
        (
            true,
            "There is no JMX. Metrics are served for Prometheus; see operate/monitoring.md.",
        ),
        (
            config.admin.listener.is_none(),
            "Metrics, health checks and the console are served at 127.0.0.1:9644. ottla.admin.listener changes that.",
        ),
        (
            listeners.any(|it| it.protocol.uses_tls()),
            "Clients need TLS 1.3, or TLS 1.2 with ECDHE and AES-GCM or ChaCha20.",
        ),
        (
            version.is_some_and(|it| it.0 < KAFKA_4),
            "If this node runs Kafka 3: clients before Kafka 2.1 stop working, and settings that are not set get the \
             defaults of Kafka 4.",
        ),
    ] {
        if applies {
            report.add(Kind::Change, change);
        }
    }
}
