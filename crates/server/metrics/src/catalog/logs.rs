//! Logs and log directories.

use crate::metric::declare;

declare! {
    title: "Logs",
    introduction: "Served by brokers. Every node serves the sync times, and the series of the topic `__cluster_metadata`.",

    /// Bytes of the log's segments.
    SIZE: Gauge ["topic", "partition"] = Core "kafka_log_log_size";

    /// The first offset of the log.
    START_OFFSET: Gauge ["topic", "partition"] =
        Core "kafka_log_log_logstartoffset",
        Legacy "kafka_log_log_value".fixed(&[("name", "LogStartOffset")]);

    /// The offset of the next record.
    END_OFFSET: Gauge ["topic", "partition"] =
        Core "kafka_log_log_logendoffset",
        Legacy "kafka_log_log_value".fixed(&[("name", "LogEndOffset")]);

    /// Segments of the log.
    SEGMENTS: Gauge ["topic", "partition"] = Core "kafka_log_log_numlogsegments";

    /// Offsets between the last stable offset and the high watermark, which `read_committed` consumers cannot read yet.
    LAST_STABLE_LAG: Gauge ["topic", "partition"] = Core "kafka_cluster_partition_laststableoffsetlag";

    /// Idempotent and transactional producers whose state the broker keeps. Each counts once for each replica.
    PRODUCER_IDS: Gauge [] = Core "kafka_server_replicamanager_produceridcount";

    /// Milliseconds for the sync of a segment file. Most appends are made durable by the journal instead, which has
    /// its own metrics.
    FLUSH_TIME: Gauge ["quantile"] = Core "kafka_log_logflushstats_logflushrateandtimems";

    /// Syncs of segment files.
    FLUSHES: Counter [] =
        Reporter "kafka_log_logflushstats_logflushrateandtimems_count",
        Jmx "kafka_log_logflushstats_logflushrateandtimems_count_total";

    /// The 99.9th percentile of the milliseconds for a write to a segment file. One in eight writes is timed.
    APPEND_LATENCY: Gauge [] = Extra "kafka_server_brokertopicmetrics_logappendlatencymspercentile999";

    /// The 99.9th percentile of the milliseconds for a read from a segment file. One in eight reads is timed;
    /// `sendfile` counts as response send time.
    FETCH_LATENCY: Gauge [] = Extra "kafka_server_brokertopicmetrics_logfetchlatencymspercentile999";

    /// Log directories that have failed, or could not be opened.
    OFFLINE_DIRECTORIES: Gauge [] = Core "kafka_log_logmanager_offlinelogdirectorycount";

    /// Partition directories that were renamed to `-stray` because they belong to no replica of this broker.
    STRAYS: Gauge [] = Extra "kafka_server_replicamanager_straypartitionscount";

    /// Bytes in the stray directories, measured at least once a minute.
    STRAY_BYTES: Gauge [] = Extra "kafka_server_replicamanager_straypartitionstotalsize";

    /// Seconds of the last compaction, for the cleaner thread that took longest.
    MAX_CLEAN_TIME: Gauge [] = Core "kafka_log_logcleaner_max_clean_time_secs";

    /// Milliseconds since a cleaner thread has last looked for a log to compact.
    SINCE_CLEANER_RUN: Gauge [] = Core "kafka_log_logcleanermanager_time_since_last_run_ms";

    /// Compacted logs that the cleaner skips after an error, or until their damage is repaired. The label has the path in
    /// quotes, as in Apache Kafka.
    UNCLEANABLE: Gauge ["logDirectory"] = Core "kafka_log_logcleanermanager_uncleanable_partitions_count";

    /// Cleaner threads that have ended in a panic. In the `ottla` binary, a panic ends the process instead.
    DEAD_CLEANERS: Gauge [] = Core "kafka_log_logcleaner_deadthreadcount";
}
