//! The usage of client quotas.

use crate::metric::declare;

declare! {
    title: "Quotas",
    introduction: "Served by brokers, for clients that have a quota and were active or throttled in its window (`quota.window.num` samples). A label is left out if the quota does not depend on it. Each kind of quota has at most 1,000 series, and none for a name of more than 255 bytes.",

    /// Bytes produced per second.
    PRODUCE_RATE: Gauge ["user", "client_id"] = Confluent "kafka_server_produce_byte_rate";

    /// Mean milliseconds of the throttles for `producer_byte_rate`; 0 without any.
    PRODUCE_THROTTLE: Gauge ["user", "client_id"] = Confluent "kafka_server_produce_throttle_time";

    /// Bytes fetched per second.
    FETCH_RATE: Gauge ["user", "client_id"] = Confluent "kafka_server_fetch_byte_rate";

    /// Mean milliseconds of the throttles for `consumer_byte_rate`; 0 without any.
    FETCH_THROTTLE: Gauge ["user", "client_id"] = Confluent "kafka_server_fetch_throttle_time";

    /// Time in handlers, in percent of one thread.
    REQUEST_TIME: Gauge ["user", "client_id"] = Confluent "kafka_server_request_request_time";

    /// Mean milliseconds of the throttles for `request_percentage`; 0 without any.
    REQUEST_THROTTLE: Gauge ["user", "client_id"] = Confluent "kafka_server_request_throttle_time";
}
