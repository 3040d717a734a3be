//! The dead letters and the other waiting records of share groups.

use crate::metric::declare;

declare! {
    title: "Dead letters",
    introduction: "Served by brokers, for the partitions that they lead. A share group has series from its first fetch with a dead-letter topic until it no longer has that topic.",

    /// Dead letters that were written.
    WRITTEN: Counter ["group"] =
        Jmx "kafka_server_sharegroupmetrics_deadletterqueuerecordcount_total",
        Confluent "kafka_server_sharegroupmetrics_deadletterqueuerecordcount";

    /// Produce requests with dead letters.
    REQUESTS: Counter ["group"] =
        Jmx "kafka_server_sharegroupmetrics_deadletterqueuetotalproducerequests_total",
        Confluent "kafka_server_sharegroupmetrics_deadletterqueuetotalproducerequestspersec";

    /// Produce requests with dead letters that have failed.
    FAILED_REQUESTS: Counter ["group"] =
        Jmx "kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequests_total",
        Confluent "kafka_server_sharegroupmetrics_deadletterqueuefailedproducerequestspersec";

    /// Failed attempts to write dead letters, including those that a wrong setting stops before a request.
    FAILED_ATTEMPTS: Counter ["group"] = Ottla "ottla_dead_letter_failures_total";

    /// Dead letters without the copy of key and value that their group asks for.
    MISSING_COPIES: Counter ["group"] = Ottla "ottla_dead_letter_missing_copies_total";

    /// Records that wait for their dead letter.
    WAITING: Gauge ["group"] = Ottla "ottla_dead_letter_waiting_records";

    /// Records that wait for their dead letter, in the share state that this broker coordinates. It also counts those of
    /// partitions from which no member has fetched since their change of leader.
    STORED: Gauge [] = Ottla "ottla_dead_letter_stored_records";

    /// Records in flight that wait for their retry backoff (`retry`), or for an earlier record with their key (`key`). A share
    /// group with one of these settings has the series while its members fetch, also without a dead-letter topic.
    QUEUED: Gauge ["group", "reason"] = Ottla "ottla_share_waiting_records";
}
