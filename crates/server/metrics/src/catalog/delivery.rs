//! Delayed delivery.

use crate::metric::declare;

declare! {
    title: "Delayed delivery",
    introduction: "Each broker reports the partitions of [waiting topics](../guide/delayed-delivery.md) that it leads.",

    /// Records that wait. Left out until the broker has read the partition. It is an upper bound if `ottla topics describe` says "at most".
    WAITING: Gauge ["topic", "partition"] = Ottla "ottla_delivery_waiting_records";
    /// The time for which the most overdue record has been due. It is 0 in a paused topic and in a link's copy.
    LATENESS: Gauge ["topic", "partition"] = Ottla "ottla_delivery_lateness_seconds";
    /// 1 if the delivery has stalled, for a reason that `ottla health` names.
    STALLED: Gauge ["topic", "partition"] = Ottla "ottla_delivery_stalled";
}
