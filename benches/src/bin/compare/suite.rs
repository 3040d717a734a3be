//! The workloads of the comparison.

use ottla_benches::{
    contestant::{Contestant, Durability},
    fetch::Fetching,
    load::{Fill, Pace, Work},
};
use ottla_types::Saturate;

/// A named workload.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Workload {
    /// Name in the tables, and of the topic.
    pub(crate) name: &'static str,
    /// Number of connections.
    pub(crate) connections: u32,
    /// Number of partitions of the topic. Connection `i` uses partition `i`, or begins with it.
    pub(crate) partitions: i32,
    /// The requests of the connections.
    pub(crate) work: Work,
}

impl Workload {
    /// Whether the workload is useful for this server: syncs have an effect only with `acks=all`.
    pub(crate) fn is_for(&self, contestant: &Contestant) -> bool {
        let synced = matches!(
            contestant,
            Contestant::Null {
                durability: Durability::Synced,
                ..
            } | Contestant::Ottla {
                durability: Durability::Synced,
                ..
            }
        );
        !synced || matches!(self.work, Work::Produce { acks: -1, .. })
    }
}

/// The workloads of the normal comparison. The number of requests in flight is that of Apache Kafka's clients (5 for a
/// producer, 1 for a consumer), except in the two workloads that measure the cost of a single request.
pub(crate) fn suite() -> Vec<Workload> {
    let closed = |in_flight| Pace::Closed { in_flight };
    let produce = |name, connections, batch: usize, acks, pace| Workload {
        name,
        connections,
        partitions: connections.saturate(),
        work: Work::Produce {
            batch,
            value: if batch <= 1024 && batch > 1 {
                100
            } else {
                1000
            },
            acks,
            pace,
        },
    };
    let fetch = |name, connections: u32, size| Workload {
        name,
        connections,
        partitions: connections.saturate(),
        work: Work::Fetch {
            fetching: Fetching {
                partition_max: size,
                answer_max: size,
                in_flight: 1,
                partitions: 1,
                rate: None,
            },
            fill: Fill {
                bytes: 128 << 20,
                batch: 16 << 10,
            },
        },
    };
    // A consumer of several partitions fetches all of them with one request.
    let fetch_of_four = |name, batch, answer_max| Workload {
        name,
        connections: 2,
        partitions: 4,
        work: Work::Fetch {
            fetching: Fetching {
                partition_max: 64 << 10,
                answer_max,
                in_flight: 1,
                partitions: 4,
                rate: None,
            },
            fill: Fill {
                bytes: 16 << 20,
                batch,
            },
        },
    };
    // A batch with a limit of one byte has one record.
    let single = 1;
    vec![
        produce("single-1k", 1, single, 1, closed(1)),
        produce("single-1k-16-connections", 16, single, 1, closed(1)),
        produce("single-1k-pipelined", 1, single, 1, closed(64)),
        produce("produce-1k", 4, 1 << 10, 1, closed(5)),
        produce("produce-16k", 4, 16 << 10, 1, closed(5)),
        produce("produce-128k", 4, 128 << 10, 1, closed(5)),
        produce("produce-16k-all", 4, 16 << 10, -1, closed(5)),
        fetch("fetch-64k", 4, 64 << 10),
        fetch("fetch-1m", 2, 1 << 20),
        fetch_of_four("fetch-64k-of-4-in-1k", 1 << 10, 64 << 10),
        fetch_of_four("fetch-64k-of-4-in-16k", 16 << 10, 64 << 10),
        fetch_of_four("fetch-64k-of-4-in-128k", 128 << 10, 64 << 10),
        fetch_of_four("fetch-4x64k-in-16k", 16 << 10, 256 << 10),
        fetch_of_four("fetch-4x64k-in-128k", 128 << 10, 256 << 10),
        produce("open-16k", 4, 16 << 10, 1, Pace::Open { rate: 1000 }),
        produce("open-128k", 4, 128 << 10, 1, Pace::Open { rate: 1000 }),
        produce("open-16k-all", 4, 16 << 10, -1, Pace::Open { rate: 1000 }),
    ]
}

/// Workloads with `acks=all` for several numbers of partitions. In the closed loops many connections wait at a time: with
/// few, the time that a disk takes for a flush is all that is measured.
pub(crate) fn acks_all() -> Vec<Workload> {
    let produce = |name, partitions, connections, (batch, value), pace| Workload {
        name,
        connections,
        partitions,
        work: Work::Produce {
            batch,
            value,
            acks: -1,
            pace,
        },
    };
    let (small, large) = ((1 << 10, 100), (16 << 10, 1000));
    let closed = |in_flight| Pace::Closed { in_flight };
    let open = |rate| Pace::Open { rate };
    vec![
        produce("all-1k-to-4", 4, 64, small, closed(1)),
        produce("all-1k-to-100", 100, 16, small, closed(1)),
        produce("all-1k-to-1000", 1000, 64, small, closed(1)),
        produce("all-1k-to-9999", 9_999, 64, small, closed(1)),
        produce("all-16k-to-4", 4, 64, large, closed(1)),
        produce("all-16k-to-100", 100, 16, large, closed(1)),
        produce("all-16k-to-1000", 1000, 64, large, closed(1)),
        produce("open-1k-to-4", 4, 4, small, open(2000)),
        produce("open-1k-to-100", 100, 16, small, open(2000)),
        produce("open-1k-to-1000", 1000, 64, small, open(2000)),
        produce("open-1k-to-9999", 9_999, 64, small, open(2000)),
        produce("open-16k-to-4", 4, 4, large, open(1000)),
        produce("open-16k-to-100", 100, 16, large, open(1000)),
        produce("open-16k-to-1000", 1000, 64, large, open(1000)),
    ]
}
