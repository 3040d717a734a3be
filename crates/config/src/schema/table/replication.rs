//! Replication between brokers and leader elections.

use super::rows;

rows! {
    Int "controller.socket.timeout.ms" = "30000", Unchecked, Medium ReadOnly,
        "Socket timeout of the channel from controller to brokers.";
    Int "default.replication.factor" = "1", Unchecked, Medium ReadOnly,
        "Replication factor of topics that are created without one. Unless it is set, they get one replica per registered broker, up to three.";
    Long "replica.lag.time.max.ms" = "30000", Unchecked, High ReadOnly,
        "Time after which a follower that has not caught up is removed from the ISR.";
    Int "replica.socket.timeout.ms" = "30000", Unchecked, High ReadOnly,
        "Socket timeout of replica fetches.";
    Int "replica.socket.receive.buffer.bytes" = "65536", Unchecked, High ReadOnly,
        "Socket receive buffer for follower fetches. With -1 or the default value, the operating system sizes it.";
    Int "replica.fetch.max.bytes" = "1048576", AtLeast(0), Medium ReadOnly,
        "Maximum bytes per partition in a follower's fetch.";
    Int "replica.fetch.wait.max.ms" = "500", Unchecked, High ReadOnly,
        "Maximum time that a follower's fetch waits for `replica.fetch.min.bytes`.";
    Int "replica.fetch.backoff.ms" = "1000", AtLeast(0), Medium ReadOnly,
        "Delay after a failed replica fetch.";
    Int "replica.fetch.min.bytes" = "1", Unchecked, High ReadOnly,
        "Minimum bytes that a follower's fetch waits for, up to `replica.fetch.wait.max.ms`.";
    Int "replica.fetch.response.max.bytes" = "10485760", AtLeast(0), Medium ReadOnly,
        "Maximum bytes of all partitions in a follower's fetch.";
    Int "num.replica.fetchers" = "1", AtLeast(1), High ClusterWide,
        "Number of connections over which a follower fetches from each leader broker. If it is not set, it grows with the processors.";
    Long "replica.high.watermark.checkpoint.interval.ms" = "5000", Unchecked, High ReadOnly,
        "How often high watermarks are written to disk.";
    Int "fetch.purgatory.purge.interval.requests" = "1000", Unchecked, Medium ReadOnly,
        "Purge interval of the fetch purgatory, in requests.";
    Int "producer.purgatory.purge.interval.requests" = "1000", Unchecked, Medium ReadOnly,
        "Purge interval of the produce purgatory, in requests.";
    Int "delete.records.purgatory.purge.interval.requests" = "1", Unchecked, Medium ReadOnly,
        "Purge interval of the DeleteRecords purgatory, in requests.";
    Boolean "auto.leader.rebalance.enable" = "true", Unchecked, High ReadOnly,
        "Whether the controller moves leadership back to preferred replicas.";
    Long "leader.imbalance.check.interval.seconds" = "300", AtLeast(1), High ReadOnly,
        "How often the controller looks for leaders that are not the preferred replica.";
    Long "unclean.leader.election.interval.ms" = "300000", AtLeast(1), Medium ReadOnly hidden,
        "How often the controller looks for partitions that need an unclean election.";
    Boolean "unclean.leader.election.enable" = "false", Unchecked, High ClusterWide,
        "Whether a replica outside the ISR may be elected leader, which can lose records.";
    String "security.inter.broker.protocol" = "PLAINTEXT", OneOf(&["PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"]), Medium ReadOnly,
        "Security protocol between brokers if `inter.broker.listener.name` is not set.";
    String "inter.broker.listener.name" = null, Unchecked, Medium ReadOnly,
        "Listener that brokers use among themselves.";
    String "replica.selector.class" = null, Unchecked, Medium ReadOnly,
        "Class that selects the replica a consumer reads from; by default consumers read from the leader. The only supported class, `org.apache.kafka.common.replica.RackAwareReplicaSelector`, selects a replica in the consumer's rack.";
    Boolean "follower.fetch.last.tiered.offset.enable" = "false", Unchecked, Medium ClusterWide,
        "Whether a new follower of a tiered topic starts at the last tiered offset.";
}
