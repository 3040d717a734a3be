//! Tiered storage (KIP-963).

use crate::metric::declare;

declare! {
    title: "Tiered storage",
    introduction: "Served by brokers with tiered storage; those with a name of the style `extra` by all brokers. The series without `topic` is the total of the node. Sizes and lags of topics count the partitions that the broker leads, and are updated every `remote.log.manager.task.interval.ms`.",

    /// Bytes of segments that were uploaded.
    COPY_BYTES: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_remotecopybytes_total",
        Confluent "kafka_server_brokertopicmetrics_remotecopybytespersec",
        Reporter "kafka_server_brokertopicmetrics_remotecopybytespersec_total";

    /// Uploads of segments.
    COPY_REQUESTS: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_remotecopyrequests_total",
        Confluent "kafka_server_brokertopicmetrics_remotecopyrequestspersec",
        Reporter "kafka_server_brokertopicmetrics_remotecopyrequestspersec_total";

    /// Uploads that have failed.
    COPY_ERRORS: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_remotecopyerrors_total",
        Confluent "kafka_server_brokertopicmetrics_remotecopyerrorspersec",
        Reporter "kafka_server_brokertopicmetrics_remotecopyerrorspersec_total";

    /// Bytes of records that were read from remote segments.
    FETCH_BYTES: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_remotefetchbytes_total",
        Confluent "kafka_server_brokertopicmetrics_remotefetchbytespersec",
        Reporter "kafka_server_brokertopicmetrics_remotefetchbytespersec_total";

    /// Reads and searches of remote segments.
    FETCH_REQUESTS: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_remotefetchrequests_total",
        Confluent "kafka_server_brokertopicmetrics_remotefetchrequestspersec",
        Reporter "kafka_server_brokertopicmetrics_remotefetchrequestspersec_total";

    /// Reads and searches of remote segments that have failed.
    FETCH_ERRORS: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_remotefetcherrors_total",
        Confluent "kafka_server_brokertopicmetrics_remotefetcherrorspersec",
        Reporter "kafka_server_brokertopicmetrics_remotefetcherrorspersec_total";

    /// Deletions of remote segments.
    DELETE_REQUESTS: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_remotedeleterequests_total",
        Confluent "kafka_server_brokertopicmetrics_remotedeleterequestspersec",
        Reporter "kafka_server_brokertopicmetrics_remotedeleterequestspersec_total";

    /// Deletions of remote segments that have failed.
    DELETE_ERRORS: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_remotedeleteerrors_total",
        Confluent "kafka_server_brokertopicmetrics_remotedeleteerrorspersec",
        Reporter "kafka_server_brokertopicmetrics_remotedeleteerrorspersec_total";

    /// Attempts of followers to continue after a remote segment, with its leader epochs and producer state.
    RESTART_REQUESTS: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_buildremotelogauxstaterequests_total",
        Confluent "kafka_server_brokertopicmetrics_buildremotelogauxstaterequestspersec",
        Reporter "kafka_server_brokertopicmetrics_buildremotelogauxstaterequestspersec_total";

    /// Attempts of followers to continue after a remote segment that have failed.
    RESTART_ERRORS: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_buildremotelogauxstateerrors_total",
        Confluent "kafka_server_brokertopicmetrics_buildremotelogauxstateerrorspersec",
        Reporter "kafka_server_brokertopicmetrics_buildremotelogauxstateerrorspersec_total";

    /// Bytes of the remote segments, before compression.
    SIZE: Gauge ["topic"] = Core "kafka_server_brokertopicmetrics_remotelogsizebytes";

    /// Remote segments, including those that are being uploaded or deleted.
    SEGMENTS: Gauge ["topic"] = Core "kafka_server_brokertopicmetrics_remotelogmetadatacount";

    /// Bytes of the closed segments that wait for their upload.
    COPY_LAG_BYTES: Gauge ["topic"] = Core "kafka_server_brokertopicmetrics_remotecopylagbytes";

    /// Closed segments that wait for their upload.
    COPY_LAG_SEGMENTS: Gauge ["topic"] = Core "kafka_server_brokertopicmetrics_remotecopylagsegments";

    /// Bytes of the remote segments that wait for their deletion.
    DELETE_LAG_BYTES: Gauge ["topic"] = Core "kafka_server_brokertopicmetrics_remotedeletelagbytes";

    /// Remote segments that wait for their deletion.
    DELETE_LAG_SEGMENTS: Gauge ["topic"] = Core "kafka_server_brokertopicmetrics_remotedeletelagsegments";

    /// Seconds for which the oldest record that is not in the store has waited; 0 if there is none.
    UPLOAD_LAG: Gauge ["topic"] = Ottla "ottla_tiering_upload_lag_seconds";

    /// Partitions whose upload is overdue.
    OVERDUE_PARTITIONS: Gauge [] = Ottla "ottla_tiering_overdue_partitions";

    /// Replicas whose uploads, deletions or reads are held back. `ottla health` names the cause.
    PROBLEM_PARTITIONS: Gauge [] =
        Extra "kafka_tier_tasks_tiertasks_numpartitionsinerror",
        Ottla "ottla_tiering_problem_partitions";

    /// Seconds for which calls of some kind to the store have failed; 0 while they succeed.
    STORE_FAILURE: Gauge [] = Ottla "ottla_tiering_store_failure_seconds";

    /// The age in seconds of the oldest call, other than an upload, that the store has not answered; 0 without one.
    OLDEST_CALL: Gauge [] = Ottla "ottla_tiering_oldest_call_seconds";

    /// The duration of calls to the store, including failed ones and those that the cache answers. The operations are
    /// `copy`, `check`, `delete`, `indexes`, `fetch` and `search`.
    CALL_TIME: Histogram ["operation"] = Ottla "ottla_tiering_call_duration_seconds";

    /// 1 if the broker has read all of `__remote_log_metadata`, and found no fault in it; otherwise 0.
    METADATA_READY: Gauge [] = Ottla "ottla_tiering_metadata_ready";

    /// Reads of manifests, indexes and blocks that found them in the cache, or being downloaded.
    CACHE_HITS: Counter [] = Ottla "ottla_tiering_cache_hits_total";

    /// Reads of manifests, indexes and blocks that started a download.
    CACHE_MISSES: Counter [] = Ottla "ottla_tiering_cache_misses_total";

    /// Bytes in the cache, including downloads in progress.
    CACHE_BYTES: Gauge [] = Ottla "ottla_tiering_cache_bytes";

    /// Seconds for which `remote.log.manager.copy.max.bytes.per.second` has delayed uploads.
    COPY_THROTTLE: Counter [] = Ottla "ottla_tiering_copy_throttle_seconds_total";

    /// Seconds for which `remote.log.manager.fetch.max.bytes.per.second` has delayed reads.
    FETCH_THROTTLE: Counter [] = Ottla "ottla_tiering_fetch_throttle_seconds_total";

    /// Fetches that were answered before their remote read had ended.
    EXPIRED_FETCHES: Counter [] =
        Jmx "kafka_server_delayedremotefetchmetrics_expires_total",
        Confluent "kafka_server_delayedremotefetchmetrics_expirespersec",
        Reporter "kafka_server_delayedremotefetchmetrics_expirespersec_total";

    /// ListOffsets requests whose search in remote segments has timed out.
    EXPIRED_SEARCHES: Counter [] =
        Jmx "kafka_server_delayedremotelistoffsetsmetrics_expires_total",
        Confluent "kafka_server_delayedremotelistoffsetsmetrics_expirespersec",
        Reporter "kafka_server_delayedremotelistoffsetsmetrics_expirespersec_total";

    /// Remote reads that wait for one of the `remote.log.reader.threads`.
    PENDING_READS: Gauge [] = Reporter "kafka_log_remote_remotestoragethreadpool_remotelogreadertaskqueuesize";

    /// The unused share of `remote.log.reader.threads` at the time of the scrape, from 0 to 1.
    READERS_IDLE: Gauge [] = Reporter "kafka_log_remote_remotestoragethreadpool_remotelogreaderavgidlepercent";

    /// The unused share of `remote.log.manager.copier.thread.pool.size` at the time of the scrape, from 0 to 1.
    COPIERS_IDLE: Gauge [] = Reporter "kafka_log_remote_remotelogmanager_remotelogmanagertasksavgidlepercent";

    /// Milliseconds for a read of records from a remote segment.
    FETCH_TIME: Gauge ["quantile"] = Reporter "kafka_log_remote_remotelogmanager_remotelogreaderfetchrateandtimems";

    /// The size of a led partition's local segments, in percent of its `local.retention.bytes`, if that is limited.
    LOCAL_RETENTION_USED: Gauge ["topic", "partition"] = Reporter "kafka_log_remote_remotelogmanager_localretentionsizeinpercent";

    /// The size of a led partition's remote segments and of those that wait for their upload, in percent of its
    /// `retention.bytes`, if that is limited.
    RETENTION_USED: Gauge ["topic", "partition"] = Reporter "kafka_log_remote_remotelogmanager_retentionsizeinpercent";

    /// Bytes of the partition's remote segments; 0 if it is not tiered.
    PARTITION_SIZE: Gauge ["topic", "partition"] = Extra "kafka_log_log_tiersize";

    /// Bytes of segments that were uploaded, of all topics.
    TOTAL_COPY_BYTES: Counter [] = Extra "kafka_tier_tasks_archive_tierarchiver_bytespersec";

    /// Uploads that have failed, of all topics.
    TOTAL_COPY_ERRORS: Counter [] = Extra "kafka_tier_tasks_archive_tierarchiver_retriespersec";

    /// Bytes of the closed segments that wait for their upload, of all topics.
    TOTAL_COPY_LAG: Gauge [] = Extra "kafka_tier_tasks_archive_tierarchiver_totallag";
}
