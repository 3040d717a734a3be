//! The process as a whole: identity before KRaft, threads, requests, compression.

use super::rows;

rows! {
    Int "broker.id" = "-1", Unchecked, High ReadOnly,
        "Former name of `node.id`; when both are given they must be equal.";
    Int "max.decompressed.message.bytes" = "2147483639", Between(1, 2_147_483_639), Medium ClusterWide,
        "Maximum size of one record in a compressed batch, after decompression.";
    Int "message.max.bytes" = "1048588", AtLeast(0), High ClusterWide,
        "Largest record batch accepted, measured after compression.";
    Int "num.io.threads" = "8", AtLeast(1), High ClusterWide,
        "Request handler threads.";
    Int "num.replica.alter.log.dirs.threads" = null, Unchecked, High ReadOnly,
        "Threads that move replicas between log directories; by default one per directory.";
    Int "background.threads" = "10", AtLeast(1), High ClusterWide,
        "Threads for housekeeping.";
    Int "request.timeout.ms" = "30000", Unchecked, High ReadOnly,
        "Timeout of requests that this node sends to other nodes.";
    Long "socket.connection.setup.timeout.ms" = "10000", Unchecked, Medium ReadOnly,
        "Initial timeout for connecting to another node.";
    Long "socket.connection.setup.timeout.max.ms" = "30000", Unchecked, Medium ReadOnly,
        "Upper limit to which `socket.connection.setup.timeout.ms` grows after failed attempts.";
    List "config.providers" = "", Items, Low ClusterWide,
        "Names of the providers that resolve `${name:path:key}` at startup. Set `config.providers.NAME.class` to one of these classes in `org.apache.kafka.common.config.provider`: `FileConfigProvider` or `DirectoryConfigProvider` (restricted by `.param.allowed.paths`; files up to 4 MiB), or `EnvVarConfigProvider` (restricted by `.param.allowlist.pattern`). Strimzi's providers for Kubernetes are built in too. An unresolved reference stops the start.";
    String "authorizer.class.name" = "", Unchecked, Low ReadOnly, lacks "another authorizer than org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "org.apache.kafka.metadata.authorizer.StandardAuthorizer enforces ACLs, with the keys super.users and \
         allow.everyone.if.no.acl.found. org.openpolicyagent.kafka.OpaAuthorizer asks Open Policy Agent. kafka.security.authorizer.AclAuthorizer means the first, except on adopted storage. Empty allows every request; any other class stops the start.";
    List "early.start.listeners" = null, Items, High ReadOnly,
        "Listeners that serve super users before the ACLs are loaded; by default those of the controller.";
    String "broker.rack" = null, Unchecked, Medium ReadOnly,
        "Rack or zone of this node, used for placement and for reading from the nearest replica.";
    Boolean "controlled.shutdown.enable" = "true", Unchecked, Medium ReadOnly,
        "Whether a broker hands over its partition leaderships before it stops.";
    Boolean "delete.topic.enable" = "true", Unchecked, High ReadOnly,
        "Whether topics may be deleted.";
    String "compression.type" = "producer", OneOf(&["uncompressed", "zstd", "lz4", "snappy", "gzip", "producer"]), High ClusterWide,
        "Codec of stored batches; `producer` keeps the producer's codec.";
    Int "compression.gzip.level" = "-1", GzipLevel, Medium ClusterWide,
        "Compression level for batches that the broker compresses with gzip.";
    Int "compression.lz4.level" = "9", Between(1, 17), Medium ClusterWide,
        "Compression level for batches that the broker compresses with lz4. Ottla uses the fast mode at every level.";
    Int "compression.zstd.level" = "3", Between(-131_072, 22), Medium ClusterWide,
        "Compression level for batches that the broker compresses with zstd.";
    Int "max.incremental.fetch.session.cache.slots" = "1000", AtLeast(0), Medium ReadOnly,
        "Maximum number of incremental fetch sessions, for consumers and followers together.";
    Int "fetch.max.bytes" = "57671680", AtLeast(1_024), Medium ReadOnly,
        "Maximum bytes of records in a fetch response, even if the client asks for more.";
    Int "max.request.partition.size.limit" = "2000", AtLeast(1), Medium ReadOnly,
        "Maximum number of partitions in a DescribeTopicPartitions response.";
    Boolean "unstable.api.versions.enable" = "false", Unchecked, High ReadOnly hidden,
        "Offer API versions that are not final yet.";
    Boolean "unstable.feature.versions.enable" = "false", Unchecked, High ReadOnly hidden,
        "Allow feature levels that are not final yet.";
}
