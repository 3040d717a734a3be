//! Real keys that a broker does not read, and that are therefore no misspellings.

/// Whether an older Apache Kafka had the key.
pub(crate) fn is_removed(key: &str) -> bool {
    REMOVED.contains(&key)
        || REMOVED_PREFIXES
            .iter()
            .any(|prefix| key.starts_with(prefix))
}

/// Whether the key belongs to an older Apache Kafka, a client or a vendor.
pub(crate) fn is_foreign(key: &str) -> bool {
    is_removed(key)
        || OF_OTHER_PROGRAMS.contains(&key)
        || key.split('.').any(|word| word == "confluent")
}

const REMOVED_PREFIXES: &[&str] = &[
    "authorizer.zookeeper.",
    "kafka.csv.metrics.",
    "password.encoder.",
    "zookeeper.",
];

const REMOVED: &[&str] = &[
    "advertised.host.name",
    "advertised.port",
    "auto.include.jmx.reporter",
    "broker.id.generation.enable",
    "control.plane.listener.name",
    "controlled.shutdown.max.retries",
    "controlled.shutdown.retry.backoff.ms",
    "controller.message.queue.size",
    "delegation.token.master.key",
    "eligible.leader.replicas.enable",
    "group.coordinator.new.enable",
    "group.share.enable",
    "group.share.max.groups",
    "host.name",
    "inter.broker.protocol.version",
    "internal.metadata.max.fetch.size.in.bytes",
    "leader.imbalance.per.broker.percentage",
    "log.cleanup.interval.mins",
    "log.delete.delay.ms",
    "log.message.downconversion.enable",
    "log.message.format.version",
    "log.message.timestamp.difference.max.ms",
    "metadata.log.segment.min.bytes",
    "offsets.commit.required.acks",
    "offsets.topic.retention.minutes",
    "port",
    "quota.consumer.default",
    "quota.producer.default",
    "replica.lag.max.messages",
    "reserved.broker.max.id",
    "share.fetch.max.fetch.records",
    "unstable.metadata.versions.enable",
];

/// Keys of clients and of Bitnami's chart that are often left in a broker's file. The list has only those that another rule
/// would refuse, mostly because they resemble a broker's key.
const OF_OTHER_PROGRAMS: &[&str] = &[
    "acks",
    "fetch.max.wait.ms",
    "fetch.message.max.bytes",
    "fetch.min.bytes",
    "fetch.wait.max.ms",
    "heartbeat.interval.ms",
    "log.retention.check.intervals.ms",
    "max.partition.fetch.bytes",
    "max.request.size",
    "metadata.max.idle.ms",
    "receive.buffer.bytes",
    "retries",
    "send.buffer.bytes",
    "session.timeout.ms",
    "socket.timeout.ms",
    "transaction.timeout.ms",
];
