//! Group keys: what one group may set for itself.

use super::rows;

rows! {
    Int "consumer.session.timeout.ms" = "45000", AtLeast(1), Medium ClusterWide ["group.consumer.session.timeout.ms"],
        "Time without a heartbeat after which a member of the consumer group is removed.";
    Int "consumer.heartbeat.interval.ms" = "5000", AtLeast(1), Medium ClusterWide ["group.consumer.heartbeat.interval.ms"],
        "Heartbeat interval for members of the consumer group.";
    Int "consumer.assignment.interval.ms" = "1000", AtLeast(0), Medium ClusterWide ["group.consumer.assignment.interval.ms"],
        "Minimum interval between assignments of the consumer group.";
    Int "share.session.timeout.ms" = "45000", AtLeast(1), Medium ClusterWide ["group.share.session.timeout.ms"],
        "Time without a heartbeat after which a member of the share group is removed.";
    Int "share.heartbeat.interval.ms" = "5000", AtLeast(1), Medium ClusterWide ["group.share.heartbeat.interval.ms"],
        "Heartbeat interval for members of the share group.";
    Int "share.record.lock.duration.ms" = "30000", AtLeast(1_000), Medium ClusterWide ["group.share.record.lock.duration.ms"],
        "How long a delivered record is locked to its consumer.";
    Int "share.delivery.count.limit" = "5", AtLeast(2), Medium ClusterWide ["group.share.delivery.count.limit"],
        "Maximum delivery attempts for a record in the share group, after which it is archived.";
    Int "share.partition.max.record.locks" = "2000", AtLeast(100), Medium ClusterWide ["group.share.partition.max.record.locks"],
        "Maximum number of records in flight per partition of the share group.";
    String "share.auto.offset.reset" = "latest", OffsetReset, Medium ClusterWide,
        "Start offset of the share group in a partition that it has not read yet: `earliest`, `latest`, or `by_duration:` with an ISO 8601 duration.";
    String "share.isolation.level" = "read_committed", OneOf(&["read_committed", "read_uncommitted"]), Medium ClusterWide,
        "Whether the share group waits for open transactions and skips aborted ones (`read_committed`), or reads all records (`read_uncommitted`, Kafka's default).";
    Boolean "share.renew.acknowledge.enable" = "true", Unchecked, Medium ClusterWide,
        "Whether a member of the share group may renew the lock on a record.";
    Int "share.assignment.interval.ms" = "1000", AtLeast(0), Medium ClusterWide ["group.share.assignment.interval.ms"],
        "Minimum interval between assignments of the share group.";
    String "errors.deadletterqueue.topic.name" = "", Unchecked, Medium ClusterWide,
        "Topic that gets a dead letter for each record that the share group rejects or delivers too often; empty for none. Needs `share.version` 2.";
    Boolean "errors.deadletterqueue.copy.record.enable" = "false", Unchecked, Medium ClusterWide,
        "Whether a dead letter of the share group has the key and value of its record.";
    Int "streams.session.timeout.ms" = "45000", AtLeast(1), Medium ClusterWide ["group.streams.session.timeout.ms"],
        "Time without a heartbeat after which a member of the streams group is removed.";
    Int "streams.heartbeat.interval.ms" = "5000", AtLeast(1), Medium ClusterWide ["group.streams.heartbeat.interval.ms"],
        "Heartbeat interval for members of the streams group.";
    Int "streams.num.standby.replicas" = "0", AtLeast(0), Medium ClusterWide ["group.streams.num.standby.replicas"],
        "Standby tasks per stateful task of the streams group.";
    String "streams.assignor.name" = "sticky", OneOf(&["sticky"]), Medium ClusterWide ["group.streams.assignors"],
        "Task assignor of the streams group.";
    List "streams.rack.aware.assignment.tags" = "", Items, Low ClusterWide ["group.streams.rack.aware.assignment.tags"],
        "Keys of the client tags that each member of the streams group should have.";
    Int "streams.task.offset.interval.ms" = "60000", AtLeast(1), Medium ClusterWide hidden ["group.streams.task.offset.interval.ms"],
        "Interval at which members of the streams group report the offsets of their tasks' states.";
    Long "streams.acceptable.recovery.lag" = "10000", AtLeast(0), Medium ClusterWide hidden ["group.streams.acceptable.recovery.lag"],
        "Lag of a task's state up to which members of the streams group count it as caught up.";
    Int "streams.num.warmup.replicas" = "2", AtLeast(0), Medium ClusterWide hidden ["group.streams.num.warmup.replicas"],
        "Maximum number of warm-up tasks in the streams group.";
    Boolean "consumer.assignor.offload.enable" = "true", Unchecked, Medium ClusterWide hidden ["group.consumer.assignor.offload.enable"],
        "Whether a background thread may compute the assignments of the consumer group.";
    Boolean "share.assignor.offload.enable" = "true", Unchecked, Medium ClusterWide hidden ["group.share.assignor.offload.enable"],
        "Whether a background thread may compute the assignments of the share group.";
    Boolean "streams.assignor.offload.enable" = "true", Unchecked, Medium ClusterWide hidden ["group.streams.assignor.offload.enable"],
        "Whether a background thread may compute the assignments of the streams group.";
    Int "streams.initial.rebalance.delay.ms" = "3000", AtLeast(0), Medium ClusterWide ["group.streams.initial.rebalance.delay.ms"],
        "How long a new streams group waits for more members.";
    Int "streams.assignment.interval.ms" = "1000", AtLeast(0), Medium ClusterWide ["group.streams.assignment.interval.ms"],
        "Minimum interval between assignments of the streams group.";
}
