//! The series of topics and partitions, and their totals.

use std::{collections::BTreeSet, time::Duration};

use ottla_metrics::{
    Metric, Scrape, Value,
    catalog::{logs, replicas, topics},
};
use ottla_node::metrics::{LeaderMetrics, ReplicaMetrics, Snapshot, Traffic};

use super::{Collector, Subject};

/// A metric, and the function that takes its value from a `T`.
type Column<T, V> = (&'static Metric, fn(&T) -> V);

static TRAFFIC: [Column<Traffic, u64>; 9] = [
    (&topics::MESSAGES_IN, |it| it.messages_in),
    (&topics::BYTES_IN, |it| it.bytes_in),
    (&topics::BYTES_OUT, |it| it.bytes_out),
    (&topics::PRODUCE_REQUESTS, |it| it.appends),
    (&topics::FETCH_REQUESTS, |it| {
        it.leader_reads + it.reads_from_follower + it.follower_reads
    }),
    (&topics::FOLLOWER_FETCH_REQUESTS, |it| it.follower_reads),
    (&topics::FETCH_FROM_FOLLOWER_REQUESTS, |it| {
        it.reads_from_follower
    }),
    (&topics::PRODUCE_CONVERSIONS, |it| it.conversions),
    (&topics::FETCH_CONVERSIONS, |_| 0),
];

static FAILURES: [Column<Traffic, u64>; 8] = [
    (&topics::INVALID_CHECKSUMS, |it| it.invalid_checksums),
    (&topics::KEYLESS_BATCHES, |it| it.keyless_batches),
    (&topics::BYTES_REJECTED, |it| it.bytes_rejected),
    (&topics::FAILED_PRODUCE_REQUESTS, |it| it.failed_appends),
    (&topics::FAILED_FETCH_REQUESTS, |it| it.failed_reads),
    (&topics::SCHEMA_INVALID_BATCHES, |it| {
        it.schema_invalid_batches
    }),
    (&topics::SCHEMA_UNCHECKED_BATCHES, |it| {
        it.schema_unchecked_batches
    }),
    (&topics::SKIPPED_OFFSETS, |it| it.skipped_offsets),
];

/// Each rate has a key for its meters, since rates share their names, and its time constant in minutes.
static RATES: [(&str, u64, Column<Traffic, u64>); 5] = [
    (
        "records",
        1,
        (&topics::MESSAGES_IN_RATE, |it| it.messages_in),
    ),
    ("in", 1, (&topics::BYTES_IN_RATE, |it| it.bytes_in)),
    ("out", 1, (&topics::BYTES_OUT_RATE, |it| it.bytes_out)),
    (
        "slow in",
        15,
        (&topics::SLOW_BYTES_IN_RATE, |it| it.bytes_in),
    ),
    (
        "slow out",
        15,
        (&topics::SLOW_BYTES_OUT_RATE, |it| it.bytes_out),
    ),
];

static PARTITIONS: [Column<ReplicaMetrics, Value>; 10] = [
    (&logs::SIZE, |it| it.bytes.into()),
    (&logs::START_OFFSET, |it| it.log_start.0.into()),
    (&logs::END_OFFSET, |it| it.log_end.0.into()),
    (&logs::SEGMENTS, |it| it.segments.into()),
    (&logs::LAST_STABLE_LAG, |it| it.unstable_offsets.into()),
    (&replicas::REPLICAS, |it| led(it).replicas.into()),
    (&replicas::IN_SYNC_REPLICAS, |it| led(it).in_sync.into()),
    (&replicas::UNDER_REPLICATED, |it| {
        led(it).is_under_replicated().into()
    }),
    (&replicas::UNDER_MIN_ISR, |it| {
        led(it).is_under_min_isr.into()
    }),
    (&replicas::AT_MIN_ISR, |it| led(it).is_at_min_isr.into()),
];

static COUNTS: [Column<ReplicaMetrics, bool>; 7] = [
    (&replicas::PARTITION_COUNT, |_| true),
    (&replicas::LEADER_COUNT, |it| it.leader.is_some()),
    (&replicas::UNDER_REPLICATED_PARTITIONS, |it| {
        led(it).is_under_replicated()
    }),
    (&replicas::UNDER_MIN_ISR_PARTITIONS, |it| {
        led(it).is_under_min_isr
    }),
    (&replicas::AT_MIN_ISR_PARTITIONS, |it| led(it).is_at_min_isr),
    (&replicas::REASSIGNING_PARTITIONS, |it| {
        led(it).is_reassigning
    }),
    (&replicas::LATE_TRANSACTION_PARTITIONS, |it| {
        it.leader.is_some() && it.has_late_transaction
    }),
];

/// The leader's view of a partition; all zero on a follower.
fn led(replica: &ReplicaMetrics) -> LeaderMetrics {
    replica.leader.unwrap_or_default()
}

pub(super) fn collect_traffic(out: &mut Collector<'_>, node: &Snapshot) {
    let used = node
        .topics
        .iter()
        .filter(|it| it.traffic != Traffic::default());
    let used: Vec<_> = used.collect();
    for (columns, shows_zero) in [(&TRAFFIC[..], true), (&FAILURES[..], false)] {
        for (metric, value) in columns {
            let mut series = out.scrape.series(metric);
            series.add(&[], value(&node.traffic));
            for topic in used
                .iter()
                .filter(|it| shows_zero || value(&it.traffic) > 0)
            {
                series.add(&[&topic.name], value(&topic.traffic));
            }
        }
    }
    for (key, minutes, (metric, value)) in &RATES {
        let decay = Duration::from_secs(60 * minutes);
        let mut rate =
            |subject, traffic| out.meters.rate_over(decay, (key, subject), value(traffic));
        let mut series = out.scrape.series(metric);
        series.add(&[], rate(Subject::Node, &node.traffic));
        for topic in &used {
            series.add(
                &[&topic.name],
                rate(Subject::Topic(topic.id), &topic.traffic),
            );
        }
    }
    out.scrape.set(
        &topics::REPLICATION_BYTES_IN,
        node.traffic.replication_bytes_in,
    );
    out.scrape.set(
        &topics::REPLICATION_BYTES_OUT,
        node.traffic.replication_bytes_out,
    );
}

pub(super) fn collect_replicas(out: &mut Collector<'_>, node: &Snapshot) {
    let all = || node.topics.iter().flat_map(|topic| &topic.replicas);
    for (metric, counts) in &COUNTS {
        out.scrape
            .set(metric, all().filter(|it| counts(it)).count());
    }
    let producers: usize = all().map(|it| it.producers).sum();
    out.scrape.set(&logs::PRODUCER_IDS, producers);
    let max_lag = all().filter_map(|it| it.lag).max();
    out.scrape.set(&replicas::MAX_LAG, max_lag.unwrap_or(0));
    collect_fetch_rate(out, node);
    if out.scrape.selection().has_partitions() {
        collect_partitions(out.scrape, node);
    }
}

fn collect_fetch_rate(out: &mut Collector<'_>, node: &Snapshot) {
    let mut active = BTreeSet::new();
    for topic in &node.topics {
        let followed = topic.replicas.iter();
        active.extend(followed.filter_map(|it| Some((it.follows?, topic.fetcher_of(it.index)))));
    }
    let mut slowest: Option<f64> = None;
    let known: BTreeSet<_> = node.fetches.keys().chain(&active).collect();
    for fetcher @ &(leader, number) in known {
        let total = node.fetches.get(fetcher).copied().unwrap_or(0);
        let rate = out.rate(
            &replicas::MIN_FETCH_RATE,
            Subject::Fetcher(leader, number),
            total,
        );
        if active.contains(fetcher) {
            slowest = Some(slowest.map_or(rate, |slowest| slowest.min(rate)));
        }
    }
    out.scrape
        .set(&replicas::MIN_FETCH_RATE, slowest.unwrap_or(0.0));
}

fn collect_partitions(scrape: &mut Scrape, node: &Snapshot) {
    let rows = node.topics.iter().flat_map(|topic| {
        let replicas = topic.replicas.iter();
        replicas.map(move |replica| (topic, replica.index.0.to_string(), replica))
    });
    let rows: Vec<_> = rows.collect();
    for (metric, value) in &PARTITIONS {
        let mut series = scrape.series(metric);
        for (topic, index, replica) in &rows {
            series.add(&[&topic.name, index], value(replica));
        }
    }
    let mut series = scrape.series(&replicas::FOLLOWER_LAG);
    for (topic, index, replica) in &rows {
        if let (Some(leader), Some(lag)) = (replica.follows, replica.lag) {
            let fetcher = format!(
                "ReplicaFetcherThread-{}-{}",
                topic.fetcher_of(replica.index),
                leader.0
            );
            series.add(&[&fetcher, &topic.name, index], lag);
        }
    }
}
