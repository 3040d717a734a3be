//! Links to other clusters.

use crate::metric::declare;

declare! {
    title: "Links to other clusters",
    introduction: "Served by the brokers of a [link](../guide/linking.md)'s target. Each broker reports the partitions that it leads, \
        and the active broker with the lowest id reports every copy. The sum of `ottla_link_lag` is a copy's whole lag only while the sum \
        of `ottla_link_measured_partitions` equals `ottla_link_partitions`. Copied bytes count in `kafka_server_brokertopicmetrics_bytesin_total`.",

    /// 1 for the state of the copy: `MIRRORING`, `PAUSED`, `STOPPING`, `STOPPED` or `FAILED`. The other states are left out. Only its leader reports a failed partition, so a copy has failed if any broker says so.
    STATE: Gauge ["link", "topic", "state"] = Ottla "ottla_link_copy_state";
    /// Partitions of the copy on all brokers. Left out once the copy is stopped.
    PARTITIONS: Gauge ["link", "topic"] = Ottla "ottla_link_partitions";
    /// Partitions that this broker leads, and whose lag is known.
    MEASURED_PARTITIONS: Gauge ["link", "topic"] = Ottla "ottla_link_measured_partitions";
    /// Source offsets that the partitions led by this broker lack. Left out while the lag of any of them is unknown.
    LAG: Gauge ["link", "topic"] = Ottla "ottla_link_lag";
    /// Offsets between the high watermarks of the copy and of the source, which was read at most 10 s ago. Left out while that is unknown, as during a pause, a failure or an outage.
    PARTITION_LAG: Gauge ["link", "topic", "partition"] = Ottla "ottla_link_partition_lag";
    /// The longest time since the source last answered for a partition that this broker leads. Left out while one has had no answer since the broker's start.
    SOURCE_AGE: Gauge ["link", "topic"] = Ottla "ottla_link_source_age_seconds";
    /// The longest time since a partition that this broker leads last got records, or was found to lack none. Left out while one has done neither since the broker's start.
    PROGRESS_AGE: Gauge ["link", "topic"] = Ottla "ottla_link_progress_age_seconds";
    /// The longest time since the offsets of a group were last copied, or found unchanged. Served only by the active broker with the lowest id. Left out without groups, and while that time is unknown for one.
    GROUP_AGE: Gauge ["link"] = Ottla "ottla_link_group_offsets_age_seconds";
    /// Offsets that the source deleted before they were copied, in the partitions that this broker leads.
    LOST: Gauge ["link", "topic"] = Ottla "ottla_link_lost_offsets";
    /// Reasons why topics, settings, ACLs or groups are not copied, which `ottla health` names. Served only by the active broker with the lowest id.
    PROBLEMS: Gauge ["link"] = Ottla "ottla_link_problems";
}
