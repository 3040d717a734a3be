//! The replicas of a broker.

use crate::metric::declare;

declare! {
    title: "Replicas",
    introduction: "Served by brokers. The series of a partition are 0 unless the broker is its leader.",

    /// The state of the broker: 0 not running, 1 starting, 2 registered but fenced, 3 running, 6 in a controlled
    /// shutdown, 7 stopping.
    BROKER_STATE: Gauge [] =
        Core "kafka_server_kafkaserver_brokerstate",
        Bitnami "kafka_server_kafkaserver_total_brokerstate_value";

    /// Replicas on this broker.
    PARTITION_COUNT: Gauge [] =
        Core "kafka_server_replicamanager_partitioncount",
        Bitnami "kafka_server_replicamanager_total_partitioncount_value",
        Legacy "kafka_server_replicamanager_value".fixed(&[("name", "PartitionCount")]);

    /// Partitions that this broker leads.
    LEADER_COUNT: Gauge [] =
        Core "kafka_server_replicamanager_leadercount",
        Legacy "kafka_server_replicamanager_value".fixed(&[("name", "LeaderCount")]);

    /// Led partitions whose ISR is smaller than the replication factor. Replicas that a reassignment adds do not
    /// count.
    UNDER_REPLICATED_PARTITIONS: Gauge [] =
        Core "kafka_server_replicamanager_underreplicatedpartitions",
        Legacy "kafka_server_replicamanager_value".fixed(&[("name", "UnderReplicatedPartitions")]);

    /// Led partitions whose ISR is smaller than `min.insync.replicas`.
    UNDER_MIN_ISR_PARTITIONS: Gauge [] = Core "kafka_server_replicamanager_underminisrpartitioncount";

    /// Led partitions whose ISR has exactly `min.insync.replicas` members.
    AT_MIN_ISR_PARTITIONS: Gauge [] = Core "kafka_server_replicamanager_atminisrpartitioncount";

    /// Led partitions that are being reassigned.
    REASSIGNING_PARTITIONS: Gauge [] = Core "kafka_server_replicamanager_reassigningpartitions";

    /// Replicas of this broker that are out of service because a log directory has failed.
    OFFLINE_REPLICAS: Gauge [] = Core "kafka_server_replicamanager_offlinereplicacount";

    /// Led partitions with an open transaction whose producer has been silent for `transaction.max.timeout.ms` plus
    /// five minutes.
    LATE_TRANSACTION_PARTITIONS: Gauge [] = Core "kafka_server_replicamanager_partitionswithlatetransactionscount";

    /// ISR shrinks that this broker has made as a leader. As in Apache Kafka, the removal of a fenced broker by the
    /// controller does not count.
    ISR_SHRINKS: Counter [] =
        Jmx "kafka_server_replicamanager_isrshrinks_total",
        Confluent "kafka_server_replicamanager_isrshrinkspersec",
        Bitnami "kafka_server_replicamanager_total_isrshrinkspersec_count";

    /// ISR expansions that this broker has made as a leader.
    ISR_EXPANDS: Counter [] =
        Jmx "kafka_server_replicamanager_isrexpands_total",
        Confluent "kafka_server_replicamanager_isrexpandspersec",
        Bitnami "kafka_server_replicamanager_total_isrexpandspersec_count";

    /// ISR changes that the controller has refused or not answered.
    FAILED_ISR_UPDATES: Counter [] =
        Jmx "kafka_server_replicamanager_failedisrupdates_total",
        Confluent "kafka_server_replicamanager_failedisrupdatespersec";

    /// The replication factor of the partition.
    REPLICAS: Gauge ["topic", "partition"] = Core "kafka_cluster_partition_replicascount";

    /// The size of the partition's ISR.
    IN_SYNC_REPLICAS: Gauge ["topic", "partition"] = Core "kafka_cluster_partition_insyncreplicascount";

    /// 1 if the ISR is smaller than the replication factor.
    UNDER_REPLICATED: Gauge ["topic", "partition"] = Core "kafka_cluster_partition_underreplicated";

    /// 1 if the ISR is smaller than `min.insync.replicas`.
    UNDER_MIN_ISR: Gauge ["topic", "partition"] = Core "kafka_cluster_partition_underminisr";

    /// 1 if the ISR has exactly `min.insync.replicas` members.
    AT_MIN_ISR: Gauge ["topic", "partition"] = Core "kafka_cluster_partition_atminisr";

    /// Records by which a follower is behind the high watermark in its leader's last response. Only followed
    /// partitions have a series.
    FOLLOWER_LAG: Gauge ["clientId", "topic", "partition"] = Core "kafka_server_fetcherlagmetrics_consumerlag";

    /// The largest lag of a follower on this broker, in records.
    MAX_LAG: Gauge [] =
        Core "kafka_server_replicafetchermanager_maxlag".fixed(&[("clientId", "Replica"), ("clientid", "Replica")]),
        Legacy "kafka_server_replicafetchermanager_value".fixed(&[("clientId", "Replica"), ("name", "MaxLag")]);

    /// Responses per second of the slowest replica fetcher; 0 if the broker follows no partition.
    MIN_FETCH_RATE: Gauge [] =
        Core "kafka_server_replicafetchermanager_minfetchrate".fixed(&[("clientId", "Replica"), ("clientid", "Replica")]),
        Legacy "kafka_server_replicafetchermanager_value".fixed(&[("clientId", "Replica"), ("name", "MinFetchRate")]);

    /// Followed partitions whose last fetch has failed. Unlike Apache Kafka, Ottla keeps retrying them.
    FAILED_PARTITIONS: Gauge [] =
        Core "kafka_server_replicafetchermanager_failedpartitionscount".fixed(&[("clientId", "Replica"), ("clientid", "Replica")]);

    /// Threads for replication that have ended in a panic. In the `ottla` binary, a panic ends the process instead.
    DEAD_FETCHERS: Gauge [] =
        Core "kafka_server_replicafetchermanager_deadthreadcount".fixed(&[("clientId", "Replica"), ("clientid", "Replica")]);

    /// Incremental fetch sessions in the cache.
    FETCH_SESSIONS: Gauge [] = Core "kafka_server_fetchsessioncache_numincrementalfetchsessions";

    /// Partitions in these sessions.
    FETCH_SESSION_PARTITIONS: Gauge [] = Core "kafka_server_fetchsessioncache_numincrementalfetchpartitionscached";

    /// Fetch sessions that were evicted to make room for another one.
    FETCH_SESSION_EVICTIONS: Counter [] =
        Jmx "kafka_server_fetchsessioncache_incrementalfetchsessionevictions_total",
        Confluent "kafka_server_fetchsessioncache_incrementalfetchsessionevictionspersec";

    /// The offset of the last metadata record that the broker has applied.
    METADATA_OFFSET: Gauge [] =
        Jmx "kafka_server_brokermetadatametrics_last_applied_record_offset",
        Reporter "kafka_server_broker_metadata_metrics_last_applied_record_offset";

    /// The timestamp of that record, in milliseconds since 1970.
    METADATA_TIMESTAMP: Gauge [] =
        Jmx "kafka_server_brokermetadatametrics_last_applied_record_timestamp",
        Reporter "kafka_server_broker_metadata_metrics_last_applied_record_timestamp";

    /// Milliseconds since that timestamp. It grows in an idle cluster, up to `metadata.max.idle.interval.ms`.
    METADATA_LAG: Gauge [] =
        Jmx "kafka_server_brokermetadatametrics_last_applied_record_lag_ms",
        Reporter "kafka_server_broker_metadata_metrics_last_applied_record_lag_ms";
}
