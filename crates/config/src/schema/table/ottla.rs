//! Keys that only Ottla has, and the broker keys that exist only as dynamic configuration.

use super::rows;

rows! {
    Boolean "ottla.acks.all.sync" = "true", Unchecked, High ClusterWide hidden,
        "Whether a write with `acks=all` is acknowledged only after it is synced to disk; `false` gives Apache Kafka's behaviour.";
    String "ottla.produce.validation" = "full", OneOf(&["full", "relaxed"]), Medium ClusterWide hidden,
        "With `relaxed`, a leader checks only the checksum and header of a compressed batch, unless another setting needs its records. A faulty producer can then write batches that consumers cannot read.";
    Int "ottla.unauthenticated.request.max.bytes" = "65536", AtLeast(1024), Medium ReadOnly hidden,
        "Maximum request size before a peer has authenticated, on listeners that require authentication.";
    Int "ottla.authentication.timeout.ms" = "10000", AtLeast(1), Medium ReadOnly hidden,
        "How long a peer may take to authenticate.";
    Int "ottla.batch.decompressed.max.bytes" = "134217728", AtLeast(1048576), Medium ReadOnly hidden,
        "Maximum size of a record batch after decompression.";
    Boolean "ottla.fast.failover.enable" = "true", Unchecked, High ReadOnly hidden,
        "Whether a silent node, a stalled follower or a hanging disk is taken out of service after about 1.4 s. A timeout that is set explicitly applies instead; `false` leaves only Apache Kafka's timeouts.";
    Int "ottla.broker.disconnect.grace.ms" = "500", AtLeast(-1), Medium ReadOnly hidden,
        "Time that an Ottla broker has to reconnect to the controller before it is fenced, or a tenth of it if the broker's listener is unreachable too. -1 waits for `broker.session.timeout.ms`, which always applies to Apache Kafka brokers.";
    Long "ottla.queued.max.response.bytes" = "-1", Unchecked, Medium ReadOnly hidden,
        "Memory for unsent responses. Above it, requests that can have large responses wait, and clients that do not read are disconnected. 0 or less: 256 MiB, or an eighth of the cgroup memory limit if that is less.";
    Long "ottla.journal.bytes" = "-1", AtLeast(-1), Medium ReadOnly hidden,
        "Size of each log directory's journal, which makes writes to all its partitions durable with one sync. 0 disables the journal; -1 means 64 KiB per partition, at least 64 and at most 256 MiB.";
    Long "ottla.scrub.interval.ms" = "604800000", AtLeast(-1), Medium ClusterWide hidden,
        "Time from the end of one background scan of a log directory's segments for damaged records to the start of the next. -1 turns the periodic scan off; 0 is not allowed.";
    Long "ottla.deleted.topic.retention.ms" = "86400000", AtLeast(0), High ClusterWide hidden,
        "Time for which a deleted topic stays on disk and in remote storage, so that it can be undeleted. 0 erases it at once. A change also applies to earlier deletions. If a broker and the active controller differ, the shorter time applies.";
    String "ottla.protected.topics.pattern" = null, Unchecked, Medium ClusterWide hidden,
        "A regular expression for the whole names of topics that cannot be deleted.";
    Boolean "ottla.storage.auto.format" = null, Unchecked, Medium ReadOnly hidden,
        "Whether a start may format empty log directories. Unless it is set, a node does so only at absolute paths, and only if no other host can reach it or `CLUSTER_ID` is set. With `false`, only `ottla storage format` does, as in Apache Kafka.";
    String "ottla.ssl.crl.location" = null, Unchecked, Medium PerBroker hidden,
        "A file of certificate revocation lists, in PEM or DER, which is read again when it changes. Every issuer in a peer's chain then needs a current list in it. Can be set for a listener, where an empty value turns it off.";
    String "ottla.admin.listener" = null, Unchecked, High ReadOnly hidden,
        "`HOST:PORT` of the HTTP listener for metrics, health checks and the console. Empty turns it off. If it is not set, the `ottla` program uses `127.0.0.1:9644`, and an embedded broker opens none.";
    Boolean "ottla.admin.tls" = "false", Unchecked, Medium ReadOnly hidden,
        "Whether the admin listener uses HTTPS, with the `ssl.*` settings. Those with the prefix `listener.name.admin.` take precedence, and `ssl.client.auth` counts only with that prefix.";
    String "ottla.console.mode" = "on", OneOf(&["on", "read-only", "off"]), Medium ReadOnly hidden,
        "Whether the admin listener serves the console, and whether the console can change anything.";
    List "ottla.console.allowed.hosts" = "", Items, Medium ReadOnly hidden,
        "Further host names under which browsers may open the console. `localhost`, IP addresses and the node's advertised hosts are always allowed.";
    String "ottla.console.listener.name" = null, NonEmpty, Low ReadOnly hidden,
        "The Kafka listener to which the console connects. By default it is a client listener with a login, or else one without authentication if no client listener has any.";
    String "ottla.console.schema.registry.url" = null, Unchecked, Low ReadOnly hidden,
        "URLs of a schema registry that the console uses instead of the node's own, separated by commas.";
    Password "ottla.console.schema.registry.basic.auth.user.info" = null, Unchecked, Low ReadOnly hidden,
        "`USER:PASSWORD` with which the console logs in to the registry in `ottla.console.schema.registry.url`, for all visitors.";
    String "ottla.console.schema.registry.ssl.truststore.location" = null, Unchecked, Low ReadOnly hidden,
        "Trust store for the registry in `ottla.console.schema.registry.url`. By default the system's authorities are trusted.";
    Password "ottla.console.schema.registry.ssl.truststore.password" = null, Unchecked, Low ReadOnly hidden,
        "Password of `ottla.console.schema.registry.ssl.truststore.location`.";
    String "ottla.console.schema.registry.ssl.truststore.type" = null, Unchecked, Low ReadOnly hidden,
        "Format of `ottla.console.schema.registry.ssl.truststore.location`: `JKS`, which is the default, `PKCS12` or `PEM`.";
    String "ottla.schema.registry.listener" = null, Unchecked, High ReadOnly hidden,
        "`HOST:PORT` of the schema registry. Empty turns it off. If it is not set, the `ottla` program uses `127.0.0.1:8081` when it starts without a configuration file, and otherwise opens none.";
    Boolean "ottla.schema.registry.required" = "true", Unchecked, Low ReadOnly hidden,
        "Whether the start fails if the address of `ottla.schema.registry.listener` is taken. With `false`, the node starts without the registry and logs a warning.";
    String "ottla.schema.registry.listener.name" = null, NonEmpty, Low ReadOnly hidden,
        "The Kafka listener whose login and TLS settings the schema registry uses. By default it is chosen as for `ottla.console.listener.name`.";
    String "ottla.schema.registry.tls" = "auto", OneOf(&["auto", "off"]), Medium ReadOnly hidden,
        "With `auto`, the schema registry uses HTTPS if its Kafka listener uses TLS. `off` is for a proxy that adds TLS.";
    String "ottla.schema.registry.topic" = "_schemas", NonEmpty, Low ReadOnly hidden,
        "The topic with the state of the schema registry, like `kafkastore.topic` of Confluent's server. Must be the same on all brokers.";
    String "ottla.schema.registry.other.group.id" = null, NonEmpty, Low ReadOnly hidden,
        "The group of another registry on the same topic. Nothing is written while it has members. By default this is `schema-registry` and, after a record from another writer, every group with the protocol type `sr`.";
    String "ottla.schema.registry.compatibility" = "BACKWARD", OneOf(&["NONE", "BACKWARD", "BACKWARD_TRANSITIVE", "FORWARD", "FORWARD_TRANSITIVE", "FULL", "FULL_TRANSITIVE"]), Low ReadOnly hidden,
        "The compatibility level of subjects for which the registry has none, like `schema.compatibility.level` of Confluent's server. Should be the same on all brokers.";
    String "ottla.rest.proxy.listener" = null, Unchecked, High ReadOnly hidden,
        "`HOST:PORT` of the REST proxy, which produces and consumes over HTTP. It is off unless this is set. It uses HTTPS if its Kafka listener uses TLS.";
    String "ottla.rest.proxy.listener.name" = null, NonEmpty, Low ReadOnly hidden,
        "The Kafka listener whose login and TLS settings the REST proxy uses. By default it is chosen as for `ottla.console.listener.name`.";
    String "ottla.rest.proxy.advertised.url" = null, NonEmpty, Low ReadOnly hidden,
        "The URL at which clients reach the REST proxy of this node, for the `base_uri` of consumer instances. By default it has the node's advertised host.";
    List "ottla.rest.proxy.allowed.hosts" = "", Unchecked, Low ReadOnly hidden,
        "Further host names under which clients may reach the REST proxy, or `*`. `localhost`, IP addresses and the node's advertised hosts are always allowed.";
    List "ottla.rest.proxy.allowed.origins" = "", Unchecked, Medium ReadOnly hidden,
        "The origins of the web pages that may use the REST proxy, such as `https://app.example.com`, or `*`.";
    Int "ottla.rest.proxy.max.body.bytes" = "8388608", Between(1024, 268_435_456), Low ReadOnly hidden,
        "The largest request body that the REST proxy accepts, and the largest object in a stream of records.";
    String "ottla.metrics.access" = "auto", OneOf(&["auto", "any", "none"]), Medium ReadOnly hidden,
        "Who may read the metrics on the admin listener, which name topics, groups and users. `auto` means anyone, but on a node with authentication or ACLs only clients with a trusted certificate; local clients get `/metrics` without those names.";
    List "ottla.metrics.styles" = "jmx,confluent,reporter,bitnami,legacy,extra", AnyOf(&["jmx", "confluent", "reporter", "bitnami", "legacy", "extra"]), Low ReadOnly hidden,
        "The naming styles that `/metrics` serves in addition to the names that all styles share.";
    Boolean "ottla.metrics.partitions" = "true", Unchecked, Low ReadOnly hidden,
        "Whether the metrics include series for single partitions.";
    Boolean "ottla.metrics.jvm.names" = "true", Unchecked, Low ReadOnly hidden,
        "Whether `/metrics` also serves the figures of the process under the `jvm_*` and `java_lang_*` names.";
    String "prometheus.metrics.reporter.listener" = "http://:8080", Unchecked, Low ReadOnly hidden,
        "`http://[HOST]:PORT` at which the node's metrics are served to anyone, if `metric.reporters` names Strimzi's metrics reporter.";
    Boolean "prometheus.metrics.reporter.listener.enable" = "true", Unchecked, Low ReadOnly hidden,
        "Whether `prometheus.metrics.reporter.listener` is opened.";
    List "prometheus.metrics.reporter.allowlist" = ".*", Unchecked, Low ReadOnly hidden,
        "Regular expressions for the names of the metrics that `prometheus.metrics.reporter.listener` serves.";
    String "ottla.balance.mode" = "off", OneOf(&["off", "on", "paused"]), Medium ClusterWide hidden,
        "Whether the cluster balances itself, and restores the replicas of brokers that are gone. `paused` moves nothing, but notes the brokers that join or fail.";
    Long "ottla.balance.throttle.bytes.per.second" = "52428800", AtLeast(1), Medium ClusterWide hidden,
        "Bytes per second that each broker may send and receive for automatic moves, unless it has a replication throttle of its own.";
    Long "ottla.balance.join.delay.ms" = "300000", AtLeast(-1), Low ClusterWide hidden,
        "Time from the arrival of the latest new broker to an automatic balance. -1 leaves new brokers to the check for skew.";
    Int "ottla.balance.skew.percent" = "20", AtLeast(10), Low ClusterWide hidden,
        "The difference from its fair share of disk use, traffic, replicas or leaders above which a broker counts as skewed.";
    Long "ottla.balance.skew.delay.ms" = "1800000", AtLeast(-1), Low ClusterWide hidden,
        "Time for which skew must persist before an automatic balance. -1 turns the check for skew off.";
    Long "ottla.balance.repair.delay.ms" = "1800000", AtLeast(-1), Medium ClusterWide hidden,
        "Time for which a broker must be gone before its replicas are restored on other brokers. -1 turns that off.";
    String "ottla.tiering.url" = null, Unchecked, Medium ReadOnly hidden,
        "The location of tiered storage, which this turns on: `s3://BUCKET/PREFIX`, `gs://BUCKET/PREFIX`, `az://CONTAINER/PREFIX` or `file:///DIRECTORY`. Must be the same on all brokers.";
    String "ottla.tiering.bucket.id" = null, Unchecked, Low ClusterWide hidden,
        "Written by the brokers: the id by which they recognize their bucket. Setting `new` makes them accept their present location, after the bucket is lost for good.";
    Long "ottla.tiering.cache.bytes" = "134217728", AtLeast(0), Medium ReadOnly hidden,
        "Memory for records and indexes that are read from remote storage.";
    Long "ottla.tiering.max.upload.delay.ms" = null, AtLeast(-1), Medium ClusterWide hidden,
        "Time after which a segment of a tiered topic is closed and uploaded, even if it is not full. -1 means no limit, which is the default; with `ottla.backup.enable` the default is about a day, and the backup has the newer records.";
    Boolean "ottla.backup.enable" = "false", Unchecked, Medium ReadOnly hidden,
        "Whether the cluster also writes to remote storage what a restore needs besides the segments of tiered topics. Needs tiered storage.";
    Boolean "ottla.backup.all.topics" = "false", Unchecked, Medium ReadOnly hidden,
        "Whether the backup also copies the records of topics that are neither uploaded nor compacted. Needs `ottla.backup.enable`. Must be the same on all brokers.";
    Long "ottla.backup.interval.ms" = null, Between(250, 3_600_000), Medium ClusterWide hidden,
        "Time between two restore points of the backup. The default is 30 seconds, or half of `ottla.tiering.max.upload.delay.ms`, up to 5 minutes, if that is set. Needs `ottla.backup.enable`.";
    Long "ottla.backup.retention.ms" = "172800000", AtLeast(1), Medium ReadOnly hidden,
        "Time for which backups are kept, with all records that they name. Needs `ottla.backup.enable`. Must be the same on all brokers.";
    String "ottla.log.format" = "text", OneOf(&["text", "json"]), Medium ReadOnly hidden,
        "The format of the server's log: Apache Kafka's text lines, or one JSON object per line.";
    Int "ottla.restore.schema.id.floor" = "0", AtLeast(0), Low ClusterWide hidden,
        "Schema registries give out only ids above this one. `ottla restore` raises it for the whole cluster.";
}

rows! { TOPIC;
    Boolean "ottla.acks.all.sync" = "true", Unchecked, Medium ClusterWide hidden ["ottla.acks.all.sync"],
        "Whether a write with `acks=all` is acknowledged only after it is synced to disk; `false` gives Apache Kafka's behaviour.";
    String "ottla.produce.validation" = "full", OneOf(&["full", "relaxed"]), Medium ClusterWide hidden ["ottla.produce.validation"],
        "With `relaxed`, a leader checks only the checksum and header of a compressed batch, unless another setting needs its records. A faulty producer can then write batches that consumers cannot read.";
    String "ottla.partitioner" = "none", OneOf(&["none", "murmur2", "consistent", "fnv1a"]), Low ClusterWide hidden,
        "The hash with which producers must choose the partition of a key. The leader refuses a batch with a key in another partition. `ottla topics repartition` sets this, and adding partitions in place removes it.";
    String "ottla.delivery.target" = "", Unchecked, Medium ClusterWide hidden,
        "Makes this a waiting topic, whose records are copied to the named topic when they are due. Setting it needs Read on this topic, and Write on the target.";
    Long "ottla.delivery.delay.ms" = "-1", AtLeast(-1), Medium ClusterWide hidden,
        "The delay of a waiting topic's records that have no time of their own, counted from their timestamps. With -1, such records are refused. A change also applies to the records that wait, so the setting cannot be removed.";
    Long "ottla.delivery.max.delay.ms" = "2678400000", AtLeast(0), Low ClusterWide hidden,
        "A waiting topic refuses records that are due later than this.";
    Boolean "ottla.delivery.paused" = "false", Unchecked, Low ClusterWide hidden,
        "Holds back all records of a waiting topic. A restore sets this, since the original may still deliver them.";
    String "ottla.repartition" = "", Unchecked, Low ClusterWide hidden,
        "Written by `ottla topics repartition`: the topic's part in it. Retention and compaction wait while this is set.";
    Boolean "ottla.restore.in.progress" = "false", Unchecked, Low ClusterWide hidden,
        "Marks a topic that is being restored from remote storage. The restore sets and removes it.";
    String "ottla.restore.source" = "", Unchecked, Low ClusterWide hidden,
        "Written by `ottla restore`: the origin of the topic, and the retention that `ottla restore --enable-retention` sets.";
    Int "ottla.restore.schema.id.floor" = "0", AtLeast(0), Low ClusterWide hidden ["ottla.restore.schema.id.floor"],
        "Schema registries give out only ids above this one. `ottla restore` raises it for the whole cluster.";
    String "ottla.mirror.state" = "open", OneOf(&["open", "copy", "paused", "stopping", "sealed"]), Low ClusterWide hidden,
        "Written by `ottla cluster-links`: whether the topic is a copy of another cluster's, or sealed by a promote. Only an open topic accepts producers.";
    String "ottla.mirror.link" = "", Unchecked, Low ClusterWide hidden,
        "Written by a link between clusters: the origin of a copy.";
    String "ottla.topic.owner" = "none", OneOf(&["none", "schema-registry", "schema-registry-copy", "mirror"]), Low ClusterWide hidden,
        "The feature whose state the topic holds, which sets this itself. Setting `none` lifts the protection of a system topic.";
    Int "ottla.schema.registry.highest.id" = "0", AtLeast(0), Low ClusterWide hidden,
        "Written by the schema registry: the highest id that it has given out. It never falls, and passes to a new topic of the same name.";
}

rows! { DYNAMIC_ONLY;
    String "ottla.backup.brokers" = null, Unchecked, Low ClusterWide hidden,
        "Written by the brokers: the ids of those with `ottla.backup.enable`, or `none`. Delete it after turning the backup off on purpose.";
    Long "ottla.restore.producer.id.floor" = "0", Between(0, 280_000_000_000_000), Low ClusterWide hidden,
        "The lowest id for new producers; only for all brokers together. Brokers with `ottla.backup.enable` set it once, and `ottla restore` raises it. Ids never go back.";
    Long "leader.replication.throttled.rate" = "9223372036854775807", AtLeast(0), Medium ClusterWide hidden,
        "Maximum bytes per second that a broker sends to followers of the replicas in `leader.replication.throttled.replicas`.";
    Long "follower.replication.throttled.rate" = "9223372036854775807", AtLeast(0), Medium ClusterWide hidden,
        "Maximum bytes per second that a broker fetches for the replicas in `follower.replication.throttled.replicas`.";
    Long "replica.alter.log.dirs.io.max.bytes.per.second" = "9223372036854775807", AtLeast(0), Medium ClusterWide hidden,
        "Maximum bytes per second for moving replicas between log directories.";
}

rows! { GROUP;
    Boolean "ottla.consumer.batch.job" = "false", Unchecked, Low ClusterWide hidden,
        "Whether the group runs only from time to time. Such a group does not get the status `STOP`.";
    Int "ottla.share.retry.backoff.ms" = "0", AtLeast(0), Medium ClusterWide hidden,
        "How long a record waits after a member of the share group has released its first delivery. The wait doubles with each further delivery.";
    Int "ottla.share.retry.backoff.max.ms" = "60000", AtLeast(0), Low ClusterWide hidden,
        "The longest wait of a released record. It must be at least `ottla.share.retry.backoff.ms`.";
    String "ottla.share.ordering" = "none", OneOf(&["none", "key"]), Medium ClusterWide hidden,
        "With `key`, the share group gets a record only after all earlier records with the same key in its partition are finished.";
}
