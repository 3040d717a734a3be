//! Groups and transactions.

use crate::metric::declare;

declare! {
    title: "Coordinators",
    introduction: "Served by brokers, for the groups and transactional ids that they coordinate.",

    /// Classic groups.
    CLASSIC_GROUPS: Gauge [] = Core "kafka_coordinator_group_groupmetadatamanager_numgroups";

    /// Classic groups in the state `Empty`.
    EMPTY_GROUPS: Gauge [] = Core "kafka_coordinator_group_groupmetadatamanager_numgroupsempty";

    /// Classic groups in the state `PreparingRebalance`.
    PREPARING_GROUPS: Gauge [] = Core "kafka_coordinator_group_groupmetadatamanager_numgroupspreparingrebalance";

    /// Classic groups in the state `CompletingRebalance`.
    COMPLETING_GROUPS: Gauge [] = Core "kafka_coordinator_group_groupmetadatamanager_numgroupscompletingrebalance";

    /// Classic groups in the state `Stable`.
    STABLE_GROUPS: Gauge [] = Core "kafka_coordinator_group_groupmetadatamanager_numgroupsstable";

    /// Groups by protocol: `classic`, `consumer`, `share` and `streams`.
    GROUPS: Gauge ["protocol"] = Core "kafka_server_group_coordinator_metrics_group_count";

    /// Classic groups by state: `Empty`, `PreparingRebalance`, `CompletingRebalance`, `Stable` and `Dead`.
    CLASSIC_GROUPS_BY_STATE: Gauge ["state"] = Core "kafka_server_group_coordinator_metrics_classic_group_count";

    /// Committed offsets.
    OFFSETS: Gauge [] =
        Core "kafka_server_group_coordinator_metrics_offset_count",
        Core "kafka_coordinator_group_groupmetadatamanager_numoffsets";

    /// Transactional ids.
    TRANSACTIONAL_IDS: Gauge [] = Extra "kafka_server_transaction_coordinator_metrics_transactional_id_count";

    /// Milliseconds since the start of the oldest open transaction; 0 if none is open.
    LONGEST_TRANSACTION: Gauge [] =
        Extra "kafka_server_transaction_coordinator_metrics_active_transaction_total_time_max";

    /// Transactions that were aborted because they had timed out. A total, although its type is gauge.
    TIMEOUTS: Gauge [] = Extra "kafka_server_transaction_coordinator_metrics_transaction_timeout_count";

    /// Transaction timeouts per second.
    TIMEOUT_RATE: Gauge [] = Extra "kafka_server_transaction_coordinator_metrics_transaction_timeout_rate";

    /// Mean milliseconds from `PrepareCommit` to `CompleteCommit`.
    COMMIT_LATENCY: Gauge [] =
        Extra "kafka_server_transaction_coordinator_metrics_prepare_commit_to_complete_commit_latency";

    /// Changes of a transaction's state that could not be written to `__transaction_state`.
    STATE_ERRORS: Counter [] = Extra "kafka_server_transaction_coordinator_metrics_transaction_state_error_count";

    /// Bytes of the partitions of `__transaction_state` that this broker leads.
    STATE_BYTES: Gauge [] = Extra "kafka_server_transaction_coordinator_metrics_partitions_total_size";

    /// Mean milliseconds for loading a partition of `__transaction_state` in the last five minutes; NaN without
    /// any.
    LOAD_TIME_MEAN: Gauge [] = Core "kafka_server_transaction_coordinator_metrics_partition_load_time_avg";

    /// The longest of these loads, in milliseconds; NaN without any.
    LOAD_TIME_MAX: Gauge [] = Core "kafka_server_transaction_coordinator_metrics_partition_load_time_max";
}
