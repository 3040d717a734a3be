//! Mirroring between clusters.

use crate::metric::declare;

declare! {
    title: "Mirroring",
    introduction: "Served by `ottla mirror-maker --metrics-listener`. Each process reports the partitions that it copies, \
        so add up the processes of a flow, except for `ottla_mirror_flow_lag`. `topic` is the name on the source.",

    /// 1 if a broker of the cluster responded to the last check, else 0.
    CLUSTER_UP: Gauge ["cluster"] = Ottla "ottla_mirror_cluster_up";
    /// Slots of the flow that this process owns. The processes of a flow own 16 in all.
    SLOTS: Gauge ["source", "target"] = Ottla "ottla_mirror_slots";
    /// Partitions that this process copies, including stopped ones.
    PARTITIONS: Gauge ["source", "target", "topic"] = Ottla "ottla_mirror_partitions";
    /// Partitions that are stopped by an error, such as a record that the target refuses.
    STOPPED_PARTITIONS: Gauge ["source", "target", "topic"] = Ottla "ottla_mirror_stopped_partitions";
    /// Partitions whose next records are behind an open transaction on the source.
    BLOCKED_PARTITIONS: Gauge ["source", "target", "topic"] = Ottla "ottla_mirror_blocked_partitions";
    /// Source offsets that all processes together have yet to copy, in all selected topics except heartbeats. At most 15 s old. Left out while the lag of any partition is unknown, and in place of 0 while a remote partition is missing.
    FLOW_LAG: Gauge ["source", "target"] = Ottla "ottla_mirror_flow_lag";
    /// Source offsets up to the high watermark that are not committed on the target. Left out while it is unknown. While the partition's leader does not respond, it is a lower bound, and left out in place of 0.
    LAG: Gauge ["source", "target", "topic", "partition"] = Ottla "ottla_mirror_lag";
    /// Records committed on the target.
    RECORDS: Counter ["source", "target", "topic"] = Ottla "ottla_mirror_records_total";
    /// Bytes of the batches committed on the target.
    BYTES: Counter ["source", "target", "topic"] = Ottla "ottla_mirror_bytes_total";
    /// The part of `ottla_mirror_bytes_total` that was copied without encoding or compressing the records again.
    PASSED_THROUGH_BYTES: Counter ["source", "target", "topic"] = Ottla "ottla_mirror_passed_through_bytes_total";
    /// Offsets that the source deleted or lost before they were copied.
    LOST: Counter ["source", "target", "topic"] = Ottla "ottla_mirror_lost_offsets_total";
    /// Topics whose copy may lose records sooner than the source does, or whose retention cannot be read. The log names them.
    RETENTION_WARNINGS: Gauge ["source", "target"] = Ottla "ottla_mirror_retention_warnings";
    /// Times that the source topic was found to be deleted and created again.
    RECREATIONS: Counter ["source", "target", "topic"] = Ottla "ottla_mirror_topic_recreations_total";
    /// Time from a record's timestamp to its commit on the target, for the newest record of each partition in a commit.
    LATENCY: Histogram ["source", "target"] = Ottla "ottla_mirror_replication_latency_seconds";
    /// The same time for the topic's last copied record.
    LAST_LATENCY: Gauge ["source", "target", "topic"] = Ottla "ottla_mirror_last_replication_latency_seconds";
    /// Commits of records and positions.
    COMMITS: Counter ["source", "target"] = Ottla "ottla_mirror_commits_total";
    /// Heartbeats written.
    HEARTBEATS: Counter ["source", "target"] = Ottla "ottla_mirror_heartbeats_total";
    /// Offset syncs written.
    OFFSET_SYNCS: Counter ["source", "target"] = Ottla "ottla_mirror_offset_syncs_total";
    /// Checkpoints written.
    CHECKPOINTS: Counter ["source", "target"] = Ottla "ottla_mirror_checkpoints_total";
    /// Translated group offsets committed on the target.
    GROUP_OFFSETS: Counter ["source", "target"] = Ottla "ottla_mirror_group_offsets_total";
    /// Failed attempts of any activity of the flow.
    ERRORS: Counter ["source", "target"] = Ottla "ottla_mirror_errors_total";
    /// Activities whose last attempt failed. The log names them.
    FAILING: Gauge ["source", "target"] = Ottla "ottla_mirror_failing_activities";
}
