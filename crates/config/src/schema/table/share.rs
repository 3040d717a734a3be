//! Share groups and the share coordinator.

use super::rows;

rows! {
    Int "group.share.delivery.count.limit" = "5", Between(2, 10), Medium ReadOnly,
        "Maximum delivery attempts for a record in a share group, after which it is archived.";
    Int "group.share.max.delivery.count.limit" = "10", Between(5, 25), Medium ReadOnly,
        "Upper limit for the group setting `share.delivery.count.limit`.";
    Int "group.share.min.delivery.count.limit" = "2", Between(2, 5), Medium ReadOnly,
        "Lower limit for the group setting `share.delivery.count.limit`.";
    Int "group.share.record.lock.duration.ms" = "30000", Between(1_000, 3_600_000), Medium ReadOnly,
        "How long a delivered record of a share group is locked to its consumer.";
    Int "group.share.min.record.lock.duration.ms" = "15000", Between(1_000, 30_000), Medium ReadOnly,
        "Lower limit for the group setting `share.record.lock.duration.ms`.";
    Int "group.share.max.record.lock.duration.ms" = "60000", Between(30_000, 3_600_000), Medium ReadOnly,
        "Upper limit for the group setting `share.record.lock.duration.ms`.";
    Int "group.share.partition.max.record.locks" = "2000", Between(100, 10_000), Medium ReadOnly,
        "Maximum number of records in flight per share partition.";
    Int "group.share.max.partition.max.record.locks" = "4000", Between(2_000, 10_000), Medium ReadOnly,
        "Upper limit for the group setting `share.partition.max.record.locks`.";
    Int "group.share.min.partition.max.record.locks" = "100", Between(100, 2_000), Medium ReadOnly,
        "Lower limit for the group setting `share.partition.max.record.locks`.";
    Int "share.fetch.purgatory.purge.interval.requests" = "1000", Unchecked, Medium ReadOnly,
        "Purge interval of the share fetch purgatory, in requests.";
    Int "group.share.max.share.sessions" = "2000", AtLeast(1), Medium ReadOnly,
        "Maximum number of share sessions on a broker.";
    String "group.share.persister.class.name" = "org.apache.kafka.server.share.persister.DefaultStatePersister", Unchecked, Medium ReadOnly hidden,
        "Class that stores the state of share groups.";
    Boolean "errors.deadletterqueue.auto.create.topics.enable" = "false", Unchecked, Medium ClusterWide,
        "Whether the dead-letter topic of a share group is created when it is first needed.";
    String "errors.deadletterqueue.topic.name.prefix" = "dlq.", Unchecked, Medium ClusterWide,
        "Prefix that the names of dead-letter topics must have; empty allows all names.";
    Int "share.coordinator.state.topic.num.partitions" = "50", AtLeast(1), High ReadOnly,
        "Partitions of `__share_group_state`; must not change once it exists.";
    Short "share.coordinator.state.topic.replication.factor" = "3", AtLeast(1), High ReadOnly,
        "Replication factor of `__share_group_state`. Unless it is set, the topic gains one replica per broker, up to three.";
    Short "share.coordinator.state.topic.min.isr" = "2", AtLeast(1), High ReadOnly,
        "`min.insync.replicas` of `__share_group_state`. Unless it is set, it is 1 while the topic has fewer than three replicas.";
    Int "share.coordinator.state.topic.segment.bytes" = "104857600", AtLeast(1), High ReadOnly,
        "Segment size of `__share_group_state`.";
    Int "share.coordinator.threads" = "1", AtLeast(1), Medium ReadOnly,
        "Added to `group.coordinator.threads`, since all coordinators share their threads.";
    Int "share.coordinator.snapshot.update.records.per.snapshot" = "500", Between(0, 500), Medium ReadOnly,
        "Updates written between two snapshots of a share partition's state.";
    Int "share.coordinator.load.buffer.size" = "5242880", AtLeast(1), High ReadOnly,
        "Bytes read at a time when share state is loaded.";
    Int "share.coordinator.state.topic.compression.codec" = "0", Unchecked, High ReadOnly,
        "Codec id of batches in `__share_group_state`: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.";
    Int "share.coordinator.append.linger.ms" = "-1", AtLeast(-1), Medium ReadOnly,
        "How long the share coordinator batches writes; -1 adapts to the load.";
    Int "share.coordinator.write.timeout.ms" = "5000", AtLeast(1), High ReadOnly,
        "How long a share state write waits for its replicas.";
    Int "share.coordinator.state.topic.prune.interval.ms" = "300000", AtLeast(1), Low ReadOnly hidden,
        "How often superseded share state is deleted.";
    Int "share.coordinator.cold.partition.snapshot.interval.ms" = "300000", AtLeast(1), Low ReadOnly hidden,
        "How often idle share partitions get a snapshot.";
    Int "share.coordinator.cached.buffer.max.bytes" = "1048588", AtLeast(524_288), Medium ClusterWide,
        "Largest write buffer the share coordinator keeps for reuse.";
}
