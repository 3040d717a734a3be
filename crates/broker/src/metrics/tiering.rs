//! The node's view of tiered storage: traffic, sizes and lags of topics, and the state of the store.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_config::{ConfigMap, TopicConfig};
use ottla_metrics::{Metric, Scrape, catalog::tiering};
use ottla_node::{Node, RemoteCounts, TieredPartition, TieringStatus, metrics::Snapshot};
use ottla_types::Now;

/// A metric, and the function that takes its value from a `T`.
type Column<T> = (&'static Metric, fn(&T) -> u64);

/// The partitions that the broker leads, by topic.
type Led<'a> = BTreeMap<&'a str, Vec<&'a TieredPartition>>;

static TRAFFIC: [Column<RemoteCounts>; 10] = [
    (&tiering::COPY_BYTES, |it| it.copy_bytes),
    (&tiering::COPY_REQUESTS, |it| it.copy_requests),
    (&tiering::COPY_ERRORS, |it| it.copy_errors),
    (&tiering::FETCH_BYTES, |it| it.fetch_bytes),
    (&tiering::FETCH_REQUESTS, |it| it.fetch_requests),
    (&tiering::FETCH_ERRORS, |it| it.fetch_errors),
    (&tiering::DELETE_REQUESTS, |it| it.delete_requests),
    (&tiering::DELETE_ERRORS, |it| it.delete_errors),
    (&tiering::RESTART_REQUESTS, |it| it.restart_requests),
    (&tiering::RESTART_ERRORS, |it| it.restart_errors),
];

static SIZES: [Column<TieredPartition>; 6] = [
    (&tiering::SIZE, |it| it.remote_bytes),
    (&tiering::SEGMENTS, |it| it.remote_segments),
    (&tiering::COPY_LAG_BYTES, |it| it.copy_lag_bytes),
    (&tiering::COPY_LAG_SEGMENTS, |it| it.copy_lag_segments),
    (&tiering::DELETE_LAG_BYTES, |it| it.delete_lag_bytes),
    (&tiering::DELETE_LAG_SEGMENTS, |it| it.delete_lag_segments),
];

/// The traffic of all topics. The node forgets deleted topics, but a counter must not decrease.
#[derive(Debug, Default)]
pub(super) struct Totals {
    /// The counts at the previous scrape.
    topics: BTreeMap<Arc<str>, RemoteCounts>,
    /// The traffic of the topics that were deleted since the start, for each row of [`TRAFFIC`].
    of_deleted: [u64; TRAFFIC.len()],
}

impl Totals {
    fn update(&mut self, topics: &[(Arc<str>, RemoteCounts)]) {
        let previous = std::mem::replace(&mut self.topics, topics.iter().cloned().collect());
        for (name, before) in &previous {
            let now = self.topics.get(name).copied().unwrap_or_default();
            // A count that has decreased belongs to a new topic with the same name, or to none.
            if TRAFFIC.iter().any(|(_, value)| value(&now) < value(before)) {
                for (total, (_, value)) in self.of_deleted.iter_mut().zip(&TRAFFIC) {
                    *total += value(before);
                }
            }
        }
    }

    /// The total of a metric of [`TRAFFIC`].
    fn of(&self, metric: &Metric) -> u64 {
        let mut rows = TRAFFIC.iter().zip(self.of_deleted);
        let row = rows.find(|((it, _), _)| std::ptr::eq(*it, metric));
        row.map_or(0, |((_, value), deleted)| {
            deleted + self.topics.values().map(value).sum::<u64>()
        })
    }
}

pub(super) fn collect(
    scrape: &mut Scrape,
    totals: &mut Totals,
    (node, snapshot): (&Node, &Snapshot),
    now: Now,
) {
    let status = node.tiering_status(now);
    totals.update(status.as_ref().map_or(&[], |it| &it.topics));
    scrape.set(&tiering::TOTAL_COPY_BYTES, totals.of(&tiering::COPY_BYTES));
    scrape.set(
        &tiering::TOTAL_COPY_ERRORS,
        totals.of(&tiering::COPY_ERRORS),
    );
    collect_required(scrape, snapshot, status.as_ref());
    let Some(status) = status else {
        return;
    };
    let mut led = Led::new();
    for partition in status.partitions.iter().filter(|it| it.is_leader) {
        led.entry(&partition.topic).or_default().push(partition);
    }
    collect_store(scrape, &status);
    collect_traffic(scrape, totals);
    collect_sizes(scrape, &led);
    if scrape.wants(&tiering::RETENTION_USED) {
        collect_retention(scrape, node, &led);
    }
}

/// The gauges that dashboards expect from every broker. They are 0 without tiered storage.
fn collect_required(scrape: &mut Scrape, snapshot: &Snapshot, status: Option<&TieringStatus>) {
    let partitions = || status.iter().flat_map(|it| &it.partitions);
    let led = partitions().filter(|it| it.is_leader);
    let lag: u64 = led.map(|it| it.copy_lag_bytes).sum();
    scrape.set(&tiering::TOTAL_COPY_LAG, lag);
    let problems = partitions().filter(|it| it.problem.is_some());
    scrape.set(&tiering::PROBLEM_PARTITIONS, problems.count());
    if !scrape.wants(&tiering::PARTITION_SIZE) {
        return;
    }
    let sizes: BTreeMap<_, _> = partitions()
        .map(|it| ((&*it.topic, it.partition), it.remote_bytes))
        .collect();
    let mut series = scrape.series(&tiering::PARTITION_SIZE);
    for topic in &snapshot.topics {
        for replica in &topic.replicas {
            let size = sizes.get(&(&*topic.name, replica.index)).copied();
            let labels = [&*topic.name, &replica.index.0.to_string()];
            series.add(&labels, size.unwrap_or(0));
        }
    }
}

fn seconds(time: Option<Duration>) -> f64 {
    time.unwrap_or_default().as_secs_f64()
}

fn collect_store(scrape: &mut Scrape, status: &TieringStatus) {
    let is_ready = status.is_catalogue_loaded && status.catalogue_problem.is_none();
    scrape.set(&tiering::METADATA_READY, is_ready);
    let failing = status.store_failure.as_ref().map(|(time, _)| *time);
    for (metric, time) in [
        (&tiering::STORE_FAILURE, failing),
        (&tiering::OLDEST_CALL, status.oldest_call),
        (&tiering::COPY_THROTTLE, Some(status.copy_throttle_time)),
        (&tiering::FETCH_THROTTLE, Some(status.fetch_throttle_time)),
    ] {
        scrape.set(metric, seconds(time));
    }
    scrape.set(&tiering::PENDING_READS, status.pending_reads);
    scrape.set(&tiering::EXPIRED_FETCHES, status.expired_fetches);
    scrape.set(&tiering::EXPIRED_SEARCHES, status.expired_searches);
    let overdue = status.partitions.iter().filter(|it| it.is_upload_overdue);
    scrape.set(&tiering::OVERDUE_PARTITIONS, overdue.count());
}

fn collect_traffic(scrape: &mut Scrape, totals: &Totals) {
    for (metric, value) in &TRAFFIC {
        let mut series = scrape.series(metric);
        series.add(&[], totals.of(metric));
        for (topic, counts) in &totals.topics {
            series.add(&[topic], value(counts));
        }
    }
}

fn collect_sizes(scrape: &mut Scrape, led: &Led<'_>) {
    for (metric, value) in &SIZES {
        let mut series = scrape.series(metric);
        let total: u64 = led.values().flatten().map(|it| value(it)).sum();
        series.add(&[], total);
        for (topic, partitions) in led {
            let sum: u64 = partitions.iter().map(|it| value(it)).sum();
            series.add(&[topic], sum);
        }
    }
    let mut series = scrape.series(&tiering::UPLOAD_LAG);
    let longest = led.values().flatten().filter_map(|it| it.upload_lag).max();
    series.add(&[], seconds(longest));
    for (topic, partitions) in led {
        let longest = partitions.iter().filter_map(|it| it.upload_lag).max();
        series.add(&[topic], seconds(longest));
    }
}

fn collect_retention(scrape: &mut Scrape, node: &Node, led: &Led<'_>) {
    let (image, broker, none) = (node.image(), node.config(), ConfigMap::new());
    for (topic, partitions) in led {
        let own = image.configs().topic(topic).map_or(&none, |it| &**it);
        let (config, _) = TopicConfig::resolve_lenient(&broker, own);
        let local_limit = config.tiering().map_or(-1, |it| it.local_retention_bytes);
        for it in partitions {
            let total = it.remote_bytes + it.copy_lag_bytes;
            for (metric, bytes, limit) in [
                (&tiering::LOCAL_RETENTION_USED, it.local_bytes, local_limit),
                (&tiering::RETENTION_USED, total, config.retention_bytes),
            ] {
                let limit = u64::try_from(limit).unwrap_or(0);
                if let Some(percent) = bytes.saturating_mul(100).checked_div(limit) {
                    scrape.add(metric, &[topic, &it.partition.0.to_string()], percent);
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_total_includes_deleted_and_recreated_topics() {
        let mut totals = Totals::default();
        for (topics, expected) in [
            (&[("a", 5), ("b", 7)][..], 12),
            (&[("a", 6), ("b", 7)], 13),
            (&[("a", 6)], 13),
            (&[("a", 1), ("b", 2)], 16),
        ] {
            let counts = topics.iter().map(|&(name, bytes)| {
                let counts = RemoteCounts {
                    copy_bytes: bytes,
                    ..RemoteCounts::default()
                };
                (name.into(), counts)
            });
            totals.update(&Vec::from_iter(counts));
            assert_eq!(totals.of(&tiering::COPY_BYTES), expected);
        }
    }
}
