//! The settings of MirrorMaker 2, Kafka Connect and the Java clients that mirroring does not implement.

/// Settings that are not implemented, for one reason.
pub(super) struct Rule {
    /// Names without a cluster, flow or client prefix. `*` at the end stands for any text.
    pub(super) names: &'static [&'static str],
    /// Values that describe what mirroring does anyway.
    pub(super) except: &'static [&'static str],
    /// Whether other data would reach the target without the setting. It then stops the start.
    pub(super) is_error: bool,
    pub(super) reason: &'static str,
}

impl Rule {
    pub(super) fn find(name: &str) -> Option<&'static Self> {
        let matches = |it: &&str| {
            it.strip_suffix('*')
                .map_or(*it == name, |start| name.starts_with(start))
        };
        RULES.iter().find(|rule| rule.names.iter().any(matches))
    }

    const fn except(mut self, values: &'static [&'static str]) -> Self {
        self.except = values;
        self
    }
}

const fn refused(names: &'static [&'static str], reason: &'static str) -> Rule {
    Rule {
        names,
        except: &[""],
        is_error: true,
        reason,
    }
}

const fn unused(names: &'static [&'static str], reason: &'static str) -> Rule {
    Rule {
        names,
        except: &[],
        is_error: false,
        reason,
    }
}

const NO_JAVA: &str = "Java classes cannot be loaded";

/// The first matching rule applies.
pub(super) const RULES: &[Rule] = &[
    refused(
        &["transforms", "predicates"],
        "records are copied unchanged, and Java classes cannot be loaded",
    ),
    unused(&["transforms.*", "predicates.*"], "there are no transforms"),
    refused(
        &["key.converter", "value.converter", "header.converter"],
        "records are copied as bytes",
    )
    .except(&[
        "org.apache.kafka.connect.converters.ByteArrayConverter",
        "ByteArrayConverter",
        "ByteArray",
    ]),
    refused(&["topic.filter.class"], NO_JAVA)
        .except(&["org.apache.kafka.connect.mirror.DefaultTopicFilter"]),
    refused(&["group.filter.class"], NO_JAVA)
        .except(&["org.apache.kafka.connect.mirror.DefaultGroupFilter"]),
    refused(&["config.property.filter.class"], NO_JAVA)
        .except(&["org.apache.kafka.connect.mirror.DefaultConfigPropertyFilter"]),
    refused(&["forwarding.admin.class"], NO_JAVA)
        .except(&["org.apache.kafka.clients.admin.ForwardingAdmin"]),
    refused(&["interceptor.classes", "security.providers"], NO_JAVA),
    refused(
        &["errors.tolerance"],
        "a record that the target refuses stops its partition, and is never skipped",
    )
    .except(&["none"]),
    refused(
        &["offsets.storage.topic"],
        "positions are kept in offset.storage.topic, to which MirrorMaker 2 has also written them",
    ),
    refused(
        &["connector.class"],
        "it belongs in the configuration of a connector, not in a file for connect-mirror-maker.sh",
    ),
    unused(&["name"], "there are no connectors"),
    unused(
        &["tasks.max", "tasks.max.enforce"],
        "the running processes share all partitions",
    ),
    unused(
        &[
            "dedicated.mode.enable.internal.rest",
            "listeners",
            "listeners.*",
            "rest.*",
            "access.control.*",
            "response.http.headers.config",
            "inter.worker.*",
            "ssl.client.auth",
        ],
        "processes coordinate through the target cluster, and have no REST server",
    ),
    unused(
        &["config.storage.*", "status.storage.*"],
        "Kafka Connect's configuration and status topics are not used",
    ),
    unused(
        &["offset.storage.cleanup.policy"],
        "the topic is always compacted",
    )
    .except(&["compact"]),
    unused(
        &[
            "plugin.*",
            "connector.*",
            "connect.protocol",
            "scheduled.rebalance.max.delay.ms",
            "task.*",
            "worker.*",
            "topic.tracking.*",
            "topic.creation.*",
            "config.action.reload",
            "errors.*",
            "internal.key.converter*",
            "internal.value.converter*",
            "key.converter.*",
            "value.converter.*",
            "header.converter.*",
            "offset.flush.timeout.ms",
            "offset.storage.file.filename",
            "transaction.boundary*",
        ],
        "it configures Kafka Connect, which is not used",
    ),
    unused(
        &[
            "metric.reporters",
            "metric.names.formats",
            "metrics.*",
            "enable.metrics.push",
            "auto.include.jmx.reporter",
            "add.source.alias.to.metrics",
        ],
        "metrics are served in the Prometheus format",
    ),
    unused(
        &[
            "confluent.*",
            "reporter.*",
            "schema.registry.*",
            "basic.auth.*",
            "bearer.auth.*",
        ],
        "it configures another vendor's software",
    ),
    unused(
        &[
            "bootstrap.controllers",
            "bootstrap.resolve.timeout.ms",
            "metadata.cluster.check.enable",
            "share.*",
        ],
        "the mirror's clients do not have this feature",
    ),
    unused(
        &[
            "zookeeper.*",
            "auto.commit.enable",
            "fetch.message.max.bytes",
            "fetch.wait.max.ms",
            "offsets.storage",
            "timeout.ms",
        ],
        "only the clients of old Kafka releases have it",
    ),
    unused(&["use.incremental.alter.configs"], "Kafka 4.0 removed it"),
    unused(&["acks"], "records are always written with acks=all").except(&["all", "-1"]),
    unused(&["enable.idempotence"], "writes are always idempotent").except(&["true"]),
    unused(
        &["retries", "delivery.timeout.ms", "max.block.ms"],
        "requests are repeated until they succeed",
    ),
    unused(
        &["transactional.id", "transaction.two.phase.commit.enable"],
        "mirroring manages its own transactions",
    ),
    unused(
        &["buffer.memory"],
        "the fetch sizes limit the memory for records",
    ),
    unused(&["partitioner.*"], "each record keeps its partition"),
    unused(
        &[
            "key.serializer",
            "value.serializer",
            "key.deserializer",
            "value.deserializer",
        ],
        "records are copied as bytes",
    ),
    unused(
        &[
            "compression.gzip.level",
            "compression.lz4.level",
            "compression.zstd.level",
        ],
        "compression.type does not select that codec",
    ),
    unused(
        &["max.poll.*", "poll.timeout.ms", "consumer.poll.timeout.ms"],
        "fetched batches are copied whole, as soon as they arrive",
    ),
    unused(
        &["enable.auto.commit"],
        "positions are stored on the target",
    )
    .except(&["false"]),
    unused(
        &[
            "auto.commit.interval.ms",
            "group.instance.id",
            "group.protocol",
            "group.remote.assignor",
            "partition.assignment.strategy",
            "exclude.internal.topics",
        ],
        "the source is read without a consumer group",
    ),
    unused(
        &["allow.auto.create.topics"],
        "reading never creates topics",
    )
    .except(&["false"]),
    unused(
        &["send.buffer.bytes", "receive.buffer.bytes"],
        "the operating system sizes the socket buffers",
    )
    .except(&["-1"]),
    unused(
        &["client.dns.lookup"],
        "all addresses of a host are always tried",
    )
    .except(&["use_all_dns_ips"]),
    unused(
        &["connections.max.idle.ms", "metadata.max.idle.ms"],
        "connections and metadata are kept while idle",
    ),
    unused(
        &["socket.connection.setup.*"],
        "request.timeout.ms limits the time to connect",
    ),
    unused(
        &["retry.backoff.max.ms"],
        "a client always waits for retry.backoff.ms",
    ),
    unused(
        &["metadata.recovery.*"],
        "the bootstrap servers are always tried when no known broker responds",
    )
    .except(&["rebootstrap"]),
];
