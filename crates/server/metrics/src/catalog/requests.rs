//! Requests and their times.

use crate::metric::declare;

declare! {
    title: "Requests",
    introduction: "Served by every node. A request counts when its response is sent, and its series begin then. A fetch counts as `Fetch`, and also as `FetchConsumer` or `FetchFollower`. Produce requests that arrive together are handled together, and each has the times of the whole group.",

    /// Completed requests.
    REQUESTS: Counter ["request", "version"] =
        Jmx "kafka_network_requestmetrics_requests_total",
        Confluent "kafka_network_requestmetrics_requestspersec";

    /// Completed requests per second.
    REQUEST_RATE: Gauge ["request"] =
        Legacy "kafka_network_requestmetrics_oneminuterate".fixed(&[("name", "RequestsPerSec")]);

    /// Error codes in responses: one for each partition or other part that has a code. `NONE` is success. The codes
    /// of a forwarded request count under its own name, not under `Envelope`.
    ERRORS: Counter ["request", "error"] =
        Jmx "kafka_network_requestmetrics_errors_total",
        Confluent "kafka_network_requestmetrics_errorspersec";

    /// Times that writes with `acks=0` were dropped: a request was refused, or a former leader truncated them. Each may
    /// stand for many records. After 64 client ids, further ones count as `(others)`.
    DROPPED_WRITES: Counter ["client_id"] = Ottla "ottla_produce_acks_zero_drops_total";

    /// Milliseconds from the moment that the connection turns to a request until its handler is called. Time that
    /// the connection waits for a thread is not included.
    QUEUE_TIME: Gauge ["request", "quantile"] = Core "kafka_network_requestmetrics_requestqueuetimems";

    /// Requests whose queue time was measured.
    QUEUE_COUNT: Counter ["request"] =
        Reporter "kafka_network_requestmetrics_requestqueuetimems_count",
        Jmx "kafka_network_requestmetrics_requestqueuetimems_count_total";

    /// Milliseconds in the handler. This includes a commit of the journal if the handler makes it itself.
    LOCAL_TIME: Gauge ["request", "quantile"] = Core "kafka_network_requestmetrics_localtimems";

    /// Requests whose local time was measured.
    LOCAL_COUNT: Counter ["request"] =
        Reporter "kafka_network_requestmetrics_localtimems_count",
        Jmx "kafka_network_requestmetrics_localtimems_count_total";

    /// Milliseconds that a request was parked: for replicas, a commit by another thread, new records or a
    /// rebalance.
    REMOTE_TIME: Gauge ["request", "quantile"] = Core "kafka_network_requestmetrics_remotetimems";

    /// Requests whose remote time was measured.
    REMOTE_COUNT: Counter ["request"] =
        Reporter "kafka_network_requestmetrics_remotetimems_count",
        Jmx "kafka_network_requestmetrics_remotetimems_count_total";

    /// Milliseconds that a response has waited behind earlier ones.
    RESPONSE_QUEUE_TIME: Gauge ["request", "quantile"] = Core "kafka_network_requestmetrics_responsequeuetimems";

    /// Requests whose response queue time was measured.
    RESPONSE_QUEUE_COUNT: Counter ["request"] =
        Reporter "kafka_network_requestmetrics_responsequeuetimems_count",
        Jmx "kafka_network_requestmetrics_responsequeuetimems_count_total";

    /// Milliseconds from the first write of a response until the socket has accepted its last byte.
    SEND_TIME: Gauge ["request", "quantile"] = Core "kafka_network_requestmetrics_responsesendtimems";

    /// Requests whose send time was measured.
    SEND_COUNT: Counter ["request"] =
        Reporter "kafka_network_requestmetrics_responsesendtimems_count",
        Jmx "kafka_network_requestmetrics_responsesendtimems_count_total";

    /// Milliseconds of all five stages together.
    TOTAL_TIME: Gauge ["request", "quantile"] = Core "kafka_network_requestmetrics_totaltimems";

    /// Requests whose total time was measured.
    TOTAL_COUNT: Counter ["request"] =
        Reporter "kafka_network_requestmetrics_totaltimems_count",
        Jmx "kafka_network_requestmetrics_totaltimems_count_total";

    /// Received requests that wait for an earlier request of their connection, for the end of a throttle, or for
    /// memory.
    REQUEST_QUEUE_SIZE: Gauge [] = Core "kafka_network_requestchannel_requestqueuesize";

    /// Responses that the socket has not accepted completely. The series with `processor` repeats the total.
    RESPONSE_QUEUE_SIZE: Gauge ["processor"] = Core "kafka_network_requestchannel_responsequeuesize";

    /// Parked requests, by kind: `Produce`, `Fetch`, `ShareFetch`, `Rebalance`, `DeleteRecords`, `ElectLeader`,
    /// `Raft` and `Other`.
    PURGATORY_SIZE: Gauge ["delayedOperation"] = Core "kafka_server_delayedoperationpurgatory_purgatorysize";
}
