//! The traffic of topics.

use crate::metric::declare;

declare! {
    title: "Topics",
    introduction: "Served by every node. The series without `topic` is the total of the node, and includes deleted topics. A topic has series from its first request until the node has no replica of it; those of failures begin with the first failure.",

    /// Records appended as the leader, by clients and coordinators, including transaction markers. Duplicates of
    /// idempotent producers do not count.
    MESSAGES_IN: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_messagesin_total",
        Confluent "kafka_server_brokertopicmetrics_messagesinpersec",
        Reporter "kafka_server_brokertopicmetrics_messagesinpersec_total",
        Bitnami "kafka_server_brokertopicmetrics_messagesinpersec_count".without_total();

    /// Bytes of the batches appended as the leader, as they were sent.
    BYTES_IN: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_bytesin_total",
        Confluent "kafka_server_brokertopicmetrics_bytesinpersec",
        Reporter "kafka_server_brokertopicmetrics_bytesinpersec_total",
        Bitnami "kafka_server_brokertopicmetrics_bytesinpersec_count".without_total();

    /// Bytes of records in responses to consumers and share consumers.
    BYTES_OUT: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_bytesout_total",
        Confluent "kafka_server_brokertopicmetrics_bytesoutpersec",
        Reporter "kafka_server_brokertopicmetrics_bytesoutpersec_total",
        Bitnami "kafka_server_brokertopicmetrics_bytesoutpersec_count".without_total();

    /// Bytes of batches that exceeded `max.message.bytes`.
    BYTES_REJECTED: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_bytesrejected_total",
        Confluent "kafka_server_brokertopicmetrics_bytesrejectedpersec";

    /// Batches that were refused for a wrong checksum.
    INVALID_CHECKSUMS: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_invalidmessagecrcrecords_total",
        Confluent "kafka_server_brokertopicmetrics_invalidmessagecrcrecordspersec",
        Reporter "kafka_server_brokertopicmetrics_invalidmessagecrcrecordspersec_total";

    /// Batches that a compacted topic has refused for a record without a key.
    KEYLESS_BATCHES: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_nokeycompactedtopicrecords_total",
        Confluent "kafka_server_brokertopicmetrics_nokeycompactedtopicrecordspersec",
        Reporter "kafka_server_brokertopicmetrics_nokeycompactedtopicrecordspersec_total";

    /// Batches that schema validation has refused with `INVALID_RECORD`.
    SCHEMA_INVALID_BATCHES: Counter ["topic"] = Ottla "ottla_schema_validation_invalid_batches_total";

    /// Batches that were refused with a retriable error, because their schemas could not be checked.
    SCHEMA_UNCHECKED_BATCHES: Counter ["topic"] = Ottla "ottla_schema_validation_unchecked_batches_total";

    /// Offsets that retention or DeleteRecords had deleted when a consumer or a share group tried to read them.
    SKIPPED_OFFSETS: Counter ["topic"] = Ottla "ottla_consumer_skipped_offsets_total";

    /// Bytes appended as a follower.
    REPLICATION_BYTES_IN: Counter [] =
        Jmx "kafka_server_brokertopicmetrics_replicationbytesin_total",
        Confluent "kafka_server_brokertopicmetrics_replicationbytesinpersec";

    /// Bytes of records in responses to followers.
    REPLICATION_BYTES_OUT: Counter [] =
        Jmx "kafka_server_brokertopicmetrics_replicationbytesout_total",
        Confluent "kafka_server_brokertopicmetrics_replicationbytesoutpersec";

    /// Appends to a partition, including refused ones. A request for ten partitions counts ten times.
    PRODUCE_REQUESTS: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_totalproducerequests_total",
        Confluent "kafka_server_brokertopicmetrics_totalproducerequestspersec",
        Reporter "kafka_server_brokertopicmetrics_totalproducerequestspersec_total";

    /// Refused appends, except for an unknown topic, another leader, a batch that is too large or corrupt, and disk
    /// errors.
    FAILED_PRODUCE_REQUESTS: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_failedproducerequests_total",
        Confluent "kafka_server_brokertopicmetrics_failedproducerequestspersec",
        Reporter "kafka_server_brokertopicmetrics_failedproducerequestspersec_total";

    /// Reads of a partition for Fetch requests, including those of followers and the repeated reads after a wait.
    FETCH_REQUESTS: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_totalfetchrequests_total",
        Confluent "kafka_server_brokertopicmetrics_totalfetchrequestspersec",
        Reporter "kafka_server_brokertopicmetrics_totalfetchrequestspersec_total";

    /// Failed reads, except for an unknown topic, another leader or epoch, an offset out of range, and disk errors.
    FAILED_FETCH_REQUESTS: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_failedfetchrequests_total",
        Confluent "kafka_server_brokertopicmetrics_failedfetchrequestspersec",
        Reporter "kafka_server_brokertopicmetrics_failedfetchrequestspersec_total";

    /// Reads of a partition for followers.
    FOLLOWER_FETCH_REQUESTS: Counter ["topic"] =
        Extra "kafka_server_brokertopicmetrics_totalfollowerfetchrequestspersec";

    /// Reads of a partition for consumers that fetch from this broker as a follower.
    FETCH_FROM_FOLLOWER_REQUESTS: Counter ["topic"] =
        Extra "kafka_server_brokertopicmetrics_fetchfromfollowerfetchrequestspersec";

    /// Records whose batch was rewritten before the append, usually to the topic's `compression.type`.
    PRODUCE_CONVERSIONS: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_producemessageconversions_total",
        Confluent "kafka_server_brokertopicmetrics_producemessageconversionspersec",
        Bitnami "kafka_server_brokertopicmetrics_producemessageconversionspersec_count".without_total();

    /// Always 0: as in Apache Kafka 4, records are never converted for a consumer.
    FETCH_CONVERSIONS: Counter ["topic"] =
        Jmx "kafka_server_brokertopicmetrics_fetchmessageconversions_total",
        Confluent "kafka_server_brokertopicmetrics_fetchmessageconversionspersec",
        Bitnami "kafka_server_brokertopicmetrics_fetchmessageconversionspersec_count".without_total();

    /// Records appended per second.
    MESSAGES_IN_RATE: Gauge ["topic"] =
        Legacy "kafka_server_brokertopicmetrics_oneminuterate".fixed(&[("name", "MessagesInPerSec")]);

    /// Bytes appended per second.
    BYTES_IN_RATE: Gauge ["topic"] =
        Legacy "kafka_server_brokertopicmetrics_oneminuterate".fixed(&[("name", "BytesInPerSec")]);

    /// Bytes sent to consumers per second.
    BYTES_OUT_RATE: Gauge ["topic"] =
        Legacy "kafka_server_brokertopicmetrics_oneminuterate".fixed(&[("name", "BytesOutPerSec")]);

    /// Bytes appended per second, with a time constant of 15 minutes.
    SLOW_BYTES_IN_RATE: Gauge ["topic"] =
        Legacy "kafka_server_brokertopicmetrics_fifteenminuterate".fixed(&[("name", "BytesInPerSec")]);

    /// Bytes sent to consumers per second, with a time constant of 15 minutes.
    SLOW_BYTES_OUT_RATE: Gauge ["topic"] =
        Legacy "kafka_server_brokertopicmetrics_fifteenminuterate".fixed(&[("name", "BytesOutPerSec")]);
}
