//! The whole cluster, as kafka_exporter and kminion describe it.

use crate::metric::declare;

declare! {
    title: "Cluster",
    introduction: "Served at `/metrics/cluster` by every broker, and by `ottla console`. Values from a broker that does not \
        answer are left out.",

    /// 1 for the status that `ottla health` reports, and 0 for the others: `healthy`, `degraded`, `failing`, or `unknown` if nothing was found but a check could not be made.
    HEALTH_STATUS: Gauge ["status"] = Ottla "ottla_health_status";
    /// 1 for the status of each check, and 0 for its other statuses. `check` is `quorum`, `brokers`, `disks`, `partitions`, `transactions`, `certificates`, `tiering` or `services`.
    HEALTH_CHECK: Gauge ["check", "status"] = Ottla "ottla_health_check";

    /// Brokers that are not fenced.
    BROKERS: Gauge [] = Cluster "kafka_brokers";
    /// Always 1, for each broker that is not fenced.
    BROKER_INFO: Gauge ["address", "id"] = Cluster "kafka_broker_info";
    /// Always 1, for each broker that is not fenced. `is_controller` is true for the active controller.
    BROKER_DETAILS: Gauge ["address", "broker_id", "port", "rack_id", "is_controller"] = Kminion "kminion_kafka_broker_info".with_empty_labels();
    /// Bytes of all replicas on the broker.
    BROKER_BYTES: Gauge ["address", "broker_id", "port", "rack_id"] = Kminion "kminion_kafka_broker_log_dir_size_total_bytes".with_empty_labels();
    /// Always 1. `cluster_version` is the Kafka release of the cluster's `metadata.version`.
    CLUSTER_INFO: Gauge ["broker_count", "cluster_id", "cluster_version", "controller_id"] = Kminion "kminion_kafka_cluster_info";

    /// Partitions of the topic.
    TOPIC_PARTITIONS: Gauge ["topic"] = Cluster "kafka_topic_partitions";
    /// Always 1.
    TOPIC_INFO: Gauge ["cleanup_policy", "partition_count", "replication_factor", "topic_name"] = Kminion "kminion_kafka_topic_info";
    /// Bytes of all replicas of the topic.
    TOPIC_BYTES: Gauge ["topic_name"] = Kminion "kminion_kafka_topic_log_dir_size_total_bytes";
    /// Sum of the topic's high watermarks. Left out while one is unknown.
    TOPIC_END_SUM: Gauge ["topic_name"] = Kminion "kminion_kafka_topic_high_water_mark_sum";
    /// Sum of the topic's log start offsets. Left out while one is unknown.
    TOPIC_START_SUM: Gauge ["topic_name"] = Kminion "kminion_kafka_topic_low_water_mark_sum";
    /// High watermark of the partition.
    PARTITION_END: Gauge ["partition", "topic"] =
        Cluster "kafka_topic_partition_current_offset",
        Kminion "kminion_kafka_topic_partition_high_water_mark".labels(&["partition_id", "topic_name"]);
    /// Log start offset of the partition.
    PARTITION_START: Gauge ["partition", "topic"] =
        Cluster "kafka_topic_partition_oldest_offset",
        Kminion "kminion_kafka_topic_partition_low_water_mark".labels(&["partition_id", "topic_name"]);
    /// Node id of the partition's leader, or -1.
    PARTITION_LEADER: Gauge ["partition", "topic"] = Cluster "kafka_topic_partition_leader";
    /// 1 if the partition's first replica leads it, else 0.
    PARTITION_LEADER_IS_PREFERRED: Gauge ["partition", "topic"] = Cluster "kafka_topic_partition_leader_is_preferred";
    /// Replicas of the partition.
    PARTITION_REPLICAS: Gauge ["partition", "topic"] = Cluster "kafka_topic_partition_replicas";
    /// In-sync replicas of the partition.
    PARTITION_IN_SYNC: Gauge ["partition", "topic"] = Cluster "kafka_topic_partition_in_sync_replica";
    /// 1 if a replica of the partition is not in sync, else 0.
    PARTITION_UNDER_REPLICATED: Gauge ["partition", "topic"] = Cluster "kafka_topic_partition_under_replicated_partition";

    /// Members of the group.
    GROUP_MEMBERS: Gauge ["consumergroup"] =
        Cluster "kafka_consumergroup_members",
        Kminion "kminion_kafka_consumer_group_members".labels(&["group_id"]);
    /// Members of the group that have no partition.
    GROUP_EMPTY_MEMBERS: Gauge ["group_id"] = Kminion "kminion_kafka_consumer_group_empty_members";
    /// 1 while the group is stable, else 0.
    GROUP_INFO: Gauge ["coordinator_id", "group_id", "protocol", "protocol_type", "state"] = Kminion "kminion_kafka_consumer_group_info".with_empty_labels();
    /// Members of the group that have partitions of the topic.
    GROUP_TOPIC_MEMBERS: Gauge ["group_id", "topic_name"] = Kminion "kminion_kafka_consumer_group_topic_members";
    /// Partitions of the topic that are assigned to members of the group.
    GROUP_TOPIC_ASSIGNED: Gauge ["group_id", "topic_name"] = Kminion "kminion_kafka_consumer_group_topic_assigned_partitions";
    /// Committed offset, or the start offset of a share group. -1 if the group has offsets only in other partitions of the topic.
    GROUP_OFFSET: Gauge ["consumergroup", "partition", "topic"] = Cluster "kafka_consumergroup_current_offset";
    /// Sum of `kafka_consumergroup_current_offset` over the topic, including the values of -1.
    GROUP_OFFSET_SUM: Gauge ["consumergroup", "topic"] = Cluster "kafka_consumergroup_current_offset_sum";
    /// Sum of the group's committed offsets in the topic.
    GROUP_COMMITTED_SUM: Gauge ["group_id", "topic_name"] = Kminion "kminion_kafka_consumer_group_topic_offset_sum";
    /// High watermark minus committed offset, or the records that remain for a share group. -1 without a committed offset.
    GROUP_LAG: Gauge ["consumergroup", "partition", "topic"] = Cluster "kafka_consumergroup_lag";
    /// The lag in records, at least 0. Left out without a committed offset.
    GROUP_RECORDS_BEHIND: Gauge ["consumergroup", "partition", "topic"] =
        Cluster "kafka_consumergroup_uncommitted_offsets",
        Kminion "kminion_kafka_consumer_group_topic_partition_lag".labels(&["group_id", "partition_id", "topic_name"]);
    /// Sum of the group's known lags in the topic, in records.
    GROUP_LAG_SUM: Gauge ["consumergroup", "topic"] =
        Cluster "kafka_consumergroup_lag_sum",
        Kminion "kminion_kafka_consumer_group_topic_lag".labels(&["group_id", "topic_name"]);
    /// Estimated age of the oldest record that the group has not committed, in milliseconds. Interpolated between the high watermarks of earlier scrapes, and before those between the timestamps of the oldest and newest records.
    GROUP_LAG_MILLIS: Gauge ["consumergroup", "partition", "topic"] = Cluster "kafka_consumer_lag_millis";
    /// Always 1, for the status of each group: `OK`, `UNKNOWN`, `RETIRED`, `WARN`, `STALL`, `STOP`, `EXPIRING` or `LOST`. It does not depend on earlier scrapes.
    GROUP_STATUS: Gauge ["consumergroup", "status"] = Ottla "ottla_group_status";
    /// Changes of the group's offsets from one scrape to the next. Several commits to a partition between two scrapes count once.
    GROUP_COMMITS: Counter ["group_id"] = Kminion "kminion_kafka_consumer_group_offset_commits_total";
    /// Records ever written to `__consumer_offsets`, most of which are offset commits.
    OFFSET_RECORDS: Counter [] = Kminion "kminion_exporter_offset_consumer_records_consumed_total";

    /// Always 1. A scrape fails if no broker answers.
    EXPORTER_UP: Gauge ["version"] = Kminion "kminion_exporter_up";
    /// Requests, partitions and groups that failed in this collection. The node's log names the first error.
    EXPORTER_ERRORS: Gauge [] = Ottla "ottla_cluster_metrics_errors";
}
