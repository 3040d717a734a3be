//! The REST proxy.

use crate::metric::declare;

declare! {
    title: "REST proxy",
    introduction: "Served by a broker with the [REST proxy](../guide/http.md), and by `ottla rest-proxy` on its own port.",

    /// Requests that were answered. `operation` is `produce`, `records`, `events`, `instance`, `metadata` or `other`.
    REQUESTS: Counter ["operation", "status"] = Ottla "ottla_rest_requests_total";
    /// Records that were sent to Kafka. `result` is `written` or `failed`.
    PRODUCED: Counter ["result"] = Ottla "ottla_rest_produced_records_total";
    /// Records in responses and events.
    CONSUMED: Counter [] = Ottla "ottla_rest_consumed_records_total";
    /// Responses of consumer instances whose records were read again, because the response had failed or was not committed.
    REWINDS: Counter [] = Ottla "ottla_rest_rewinds_total";
    /// Use of a limited resource: `instances`, `streams`, `request_bytes`, `response_bytes` or `fetched_bytes`.
    USED: Gauge ["resource"] = Ottla "ottla_rest_resource_used";
    /// Limit of the resource. Requests beyond it get status 429, but readers wait for `fetched_bytes`.
    LIMIT: Gauge ["resource"] = Ottla "ottla_rest_resource_limit";
}
