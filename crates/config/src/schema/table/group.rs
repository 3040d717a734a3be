//! Group coordinator: offsets, classic, consumer, share and streams groups.

use super::rows;

rows! {
    List "group.coordinator.rebalance.protocols" = "classic,consumer,streams", SomeOf(&["consumer", "classic", "share", "streams"]), Medium ReadOnly,
        "Enabled group protocols; `classic` is always enabled.";
    Int "group.coordinator.threads" = "4", AtLeast(1), High ReadOnly,
        "Threads per log directory for the timers of all coordinators, and for requests that find theirs busy. `share.coordinator.threads` is added, and the sum is raised to the number of processors.";
    Int "group.coordinator.background.threads" = "2", AtLeast(1), High ReadOnly,
        "Threads per log directory that match the subscription patterns of groups against topics.";
    Int "group.coordinator.append.linger.ms" = "-1", AtLeast(-1), Medium ReadOnly,
        "How long the group coordinator batches writes; -1 adapts to the load.";
    Int "offsets.commit.timeout.ms" = "5000", AtLeast(1), High ReadOnly,
        "How long an offset commit waits for its replicas.";
    Int "offsets.load.buffer.size" = "5242880", AtLeast(1), High ReadOnly,
        "Bytes read at a time when committed offsets are loaded.";
    Short "offsets.topic.replication.factor" = "3", AtLeast(1), High ReadOnly,
        "Replication factor of `__consumer_offsets`. Unless it is set, the topic gains one replica per broker, up to three.";
    Int "offsets.topic.num.partitions" = "50", AtLeast(1), High ReadOnly,
        "Partitions of `__consumer_offsets`; must not change once it exists.";
    Int "offsets.topic.segment.bytes" = "104857600", AtLeast(1), High ReadOnly,
        "Segment size of `__consumer_offsets`.";
    Int "offsets.topic.compression.codec" = "0", Unchecked, High ReadOnly,
        "Codec id of batches in `__consumer_offsets`: 0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd.";
    Int "group.coordinator.cached.buffer.max.bytes" = "1048588", AtLeast(524_288), Medium ClusterWide,
        "Largest write buffer the group coordinator keeps for reuse.";
    Int "offset.metadata.max.bytes" = "4096", Unchecked, High ReadOnly,
        "Maximum size of the metadata stored with a committed offset.";
    Int "offsets.retention.minutes" = "10080", AtLeast(1), High ReadOnly,
        "How long committed offsets are kept after their group becomes empty or unsubscribes from the topic.";
    Long "offsets.retention.check.interval.ms" = "600000", AtLeast(1), High ReadOnly,
        "Interval between checks for expired offsets.";
    Int "group.min.session.timeout.ms" = "6000", Unchecked, Medium ReadOnly,
        "Minimum session timeout that a member of a classic group may request.";
    Int "group.max.session.timeout.ms" = "1800000", Unchecked, Medium ReadOnly,
        "Maximum session timeout that a member of a classic group may request.";
    Int "group.initial.rebalance.delay.ms" = "3000", Unchecked, Medium ReadOnly,
        "How long the first rebalance of an empty classic group waits for more members.";
    Int "group.max.size" = "2147483647", AtLeast(1), Medium ReadOnly,
        "Maximum number of members in a classic group.";
    Int "group.consumer.session.timeout.ms" = "45000", AtLeast(1), Medium ReadOnly,
        "Time without a heartbeat after which a member of a consumer group is removed.";
    Int "group.consumer.min.session.timeout.ms" = "45000", AtLeast(1), Medium ReadOnly,
        "Lower limit for the group setting `consumer.session.timeout.ms`.";
    Int "group.consumer.max.session.timeout.ms" = "60000", AtLeast(1), Medium ReadOnly,
        "Upper limit for the group setting `consumer.session.timeout.ms`.";
    Int "group.consumer.heartbeat.interval.ms" = "5000", AtLeast(1), Medium ReadOnly,
        "Heartbeat interval for members of consumer groups.";
    Int "group.consumer.min.heartbeat.interval.ms" = "5000", AtLeast(1), Medium ReadOnly,
        "Lower limit for the group setting `consumer.heartbeat.interval.ms`.";
    Int "group.consumer.max.heartbeat.interval.ms" = "15000", AtLeast(1), Medium ReadOnly,
        "Upper limit for the group setting `consumer.heartbeat.interval.ms`.";
    Int "group.consumer.max.size" = "2147483647", AtLeast(1), Medium ReadOnly,
        "Maximum number of members in a consumer group.";
    List "group.consumer.assignors" = "uniform,range", SomeItems, Medium ReadOnly,
        "Server-side assignors of consumer groups; the first is the default.";
    String "group.consumer.migration.policy" = "bidirectional", OneOfIgnoringCase(&["DISABLED", "DOWNGRADE", "UPGRADE", "BIDIRECTIONAL"]), Medium ReadOnly,
        "Directions in which a running group may switch protocols: `upgrade` is from classic to consumer, `downgrade` the reverse.";
    Int "group.consumer.assignment.interval.ms" = "1000", AtLeast(0), Medium ClusterWide,
        "Minimum interval between assignments of a consumer group.";
    Int "group.consumer.min.assignment.interval.ms" = "0", AtLeast(0), Medium ReadOnly,
        "Lower limit for the group setting `consumer.assignment.interval.ms`.";
    Int "group.consumer.max.assignment.interval.ms" = "15000", AtLeast(0), Medium ReadOnly,
        "Upper limit for the group setting `consumer.assignment.interval.ms`.";
    Int "group.consumer.regex.refresh.interval.ms" = "600000", AtLeast(10_000), Medium ReadOnly hidden,
        "How often subscriptions by pattern are matched against the topics again.";
    Int "group.share.session.timeout.ms" = "45000", AtLeast(1), Medium ReadOnly,
        "Time without a heartbeat after which a member of a share group is removed.";
    Int "group.share.min.session.timeout.ms" = "45000", AtLeast(1), Medium ReadOnly,
        "Lower limit for the group setting `share.session.timeout.ms`.";
    Int "group.share.max.session.timeout.ms" = "60000", AtLeast(1), Medium ReadOnly,
        "Upper limit for the group setting `share.session.timeout.ms`.";
    Int "group.share.heartbeat.interval.ms" = "5000", AtLeast(1), Medium ReadOnly,
        "Heartbeat interval for members of share groups.";
    Int "group.share.min.heartbeat.interval.ms" = "5000", AtLeast(1), Medium ReadOnly,
        "Lower limit for the group setting `share.heartbeat.interval.ms`.";
    Int "group.share.max.heartbeat.interval.ms" = "15000", AtLeast(1), Medium ReadOnly,
        "Upper limit for the group setting `share.heartbeat.interval.ms`.";
    Int "group.share.max.size" = "200", Between(1, 1_000), Medium ReadOnly,
        "Maximum number of members in a share group.";
    List "group.share.assignors" = "simple", SomeItems, Medium ReadOnly,
        "The assignor of share groups; exactly one.";
    Int "group.share.assignment.interval.ms" = "1000", AtLeast(0), Medium ClusterWide,
        "Minimum interval between assignments of a share group.";
    Int "group.share.min.assignment.interval.ms" = "0", AtLeast(0), Medium ReadOnly,
        "Lower limit for the group setting `share.assignment.interval.ms`.";
    Int "group.share.max.assignment.interval.ms" = "15000", AtLeast(0), Medium ReadOnly,
        "Upper limit for the group setting `share.assignment.interval.ms`.";
    Int "group.share.initialize.retry.interval.ms" = "30000", AtLeast(1), Low ReadOnly hidden,
        "Delay before the initialization of a share partition's state is retried.";
    Int "group.streams.session.timeout.ms" = "45000", AtLeast(1), Medium ReadOnly,
        "Time without a heartbeat after which a member of a streams group is removed.";
    Int "group.streams.min.session.timeout.ms" = "45000", AtLeast(1), Medium ReadOnly,
        "Lower limit for the group setting `streams.session.timeout.ms`.";
    Int "group.streams.max.session.timeout.ms" = "60000", AtLeast(1), Medium ReadOnly,
        "Upper limit for the group setting `streams.session.timeout.ms`.";
    Int "group.streams.heartbeat.interval.ms" = "5000", AtLeast(1), Medium ReadOnly,
        "Heartbeat interval for members of streams groups.";
    Int "group.streams.min.heartbeat.interval.ms" = "5000", AtLeast(1), Medium ReadOnly,
        "Lower limit for the group setting `streams.heartbeat.interval.ms`.";
    Int "group.streams.max.heartbeat.interval.ms" = "15000", AtLeast(1), Medium ReadOnly,
        "Upper limit for the group setting `streams.heartbeat.interval.ms`.";
    Int "group.streams.max.size" = "2147483647", AtLeast(1), Medium ReadOnly,
        "Maximum number of members in a streams group.";
    Int "group.streams.num.standby.replicas" = "0", AtLeast(0), Medium ReadOnly,
        "Standby tasks per stateful task of a streams group.";
    Int "group.streams.max.standby.replicas" = "2", AtLeast(0), Medium ReadOnly,
        "Upper limit for the group setting `streams.num.standby.replicas`.";
    List "group.streams.assignors" = "sticky", SomeItems, Medium ReadOnly,
        "Task assignors of streams groups.";
    List "group.streams.rack.aware.assignment.tags" = "", Items, Low ReadOnly,
        "Keys of the client tags that each member of a streams group should have. A member that lacks one is told so.";
    Int "group.streams.task.offset.interval.ms" = "60000", AtLeast(1), Medium ReadOnly hidden,
        "Interval at which members of a streams group report the offsets of their tasks' states.";
    Int "group.streams.min.task.offset.interval.ms" = "15000", AtLeast(1), Medium ReadOnly hidden,
        "Lower limit for the group setting `streams.task.offset.interval.ms`.";
    Long "group.streams.acceptable.recovery.lag" = "10000", AtLeast(0), Medium ReadOnly hidden,
        "Lag of a task's state up to which members of a streams group count it as caught up.";
    Int "group.streams.num.warmup.replicas" = "2", AtLeast(0), Medium ReadOnly hidden,
        "Maximum number of warm-up tasks in a streams group.";
    Int "group.streams.max.warmup.replicas" = "20", AtLeast(0), Medium ReadOnly hidden,
        "Upper limit for the group setting `streams.num.warmup.replicas`.";
    Class "group.streams.topology.description.plugin.class" = null, Unchecked, Medium ReadOnly,
        "Plugin that stores the descriptions of topologies.";
    Boolean "group.consumer.assignor.offload.enable" = "true", Unchecked, Medium ClusterWide hidden,
        "Whether a background thread may compute the assignments of consumer groups.";
    Boolean "group.share.assignor.offload.enable" = "true", Unchecked, Medium ClusterWide hidden,
        "Whether a background thread may compute the assignments of share groups.";
    Boolean "group.streams.assignor.offload.enable" = "true", Unchecked, Medium ClusterWide hidden,
        "Whether a background thread may compute the assignments of streams groups.";
    Int "group.streams.initial.rebalance.delay.ms" = "3000", AtLeast(0), Medium ReadOnly,
        "How long a new streams group waits for more members.";
    Int "group.streams.assignment.interval.ms" = "1000", AtLeast(0), Medium ClusterWide,
        "Minimum interval between assignments of a streams group.";
    Int "group.streams.min.assignment.interval.ms" = "0", AtLeast(0), Medium ReadOnly,
        "Lower limit for the group setting `streams.assignment.interval.ms`.";
    Int "group.streams.max.assignment.interval.ms" = "15000", AtLeast(0), Medium ReadOnly,
        "Upper limit for the group setting `streams.assignment.interval.ms`.";
}
