//! The replicas of a broker.

use crate::metric::declare;

declare! {
    title: "Replicas",
    introduction: "Served by brokers.",

    /// Replicas on this broker.
    PARTITION_COUNT: Gauge [] =
        Core "kafka_server_replicamanager_partitioncount",
        Bitnami "kafka_server_replicamanager_total_partitioncount_value",
        Legacy "kafka_server_replicamanager_value".fixed(&[("name", "PartitionCount")]);
}
