//! Client metrics subscriptions (KIP-714).

use super::rows;

rows! {
    List "metrics" = "", Items, Medium ClusterWide,
        "Name prefixes of the metrics that clients push; `*` for all, empty for none.";
    Int "interval.ms" = "300000", Unchecked, Medium ClusterWide,
        "Interval at which clients push their metrics.";
    List "match" = "", Items, Medium ClusterWide,
        "Selectors of the clients that push metrics, `attribute=pattern`; all must match.";
}
