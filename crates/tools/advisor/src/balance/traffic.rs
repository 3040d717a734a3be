//! Estimates the bytes per second that are written to each partition, from offsets and sizes.
//!
//! The records of the last ten minutes are found by their timestamps, and have the mean size of the log's records.
//! Producers choose the timestamps, so a partition without plausible ones is judged by its growth in one second.
//! So is one whose search fails, or needs an object store that does not answer.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures_util::future::join_all;
use ottla_client::{
    Isolation,
    admin::{ListedOffset, OffsetQuery},
    internal::clock,
};
use ottla_types::{Saturate, TopicPartition};
use tokio::time::{Instant, sleep, timeout};

use super::{Balancer, Layout, throttle::is_deleted};
use crate::tiering::{self, store_trouble};

/// The time over which the traffic is averaged.
const WINDOW_MS: i64 = 600_000;
/// The most by which the clock of a producer may be ahead.
const CLOCK_ERROR_MS: i64 = 60_000;
/// The time between the two readings of the end offsets.
const SAMPLE: Duration = Duration::from_secs(1);
/// How long the leaders may take for one kind of offset.
const LOOKUP_LIMIT: Duration = Duration::from_secs(10);
/// How long they may take for searches that can reach the object store.
const STORE_LIMIT: Duration = Duration::from_secs(3);

/// The offsets of one partition.
#[derive(Clone, Copy, Debug)]
struct Offsets {
    start: i64,
    /// The first offset on the leader's disk. The size of a log does not include earlier records.
    local_start: i64,
    /// The end offset at the start of the sample.
    earlier_end: i64,
    end: i64,
    /// The offset of the first record in the window, and its age in ms.
    recent: Option<(i64, i64)>,
}

impl Offsets {
    /// Bytes per second, for a log of `size` bytes and a sample of `sample_ms`.
    fn traffic(self, size: u64, sample_ms: i64) -> u64 {
        let (first, span_ms) = match self.recent {
            // Retention has deleted the start of the window.
            Some((first, age)) if first <= self.start && self.start > 0 && age > 0 => (first, age),
            Some((first, age)) if age > -CLOCK_ERROR_MS => (first, WINDOW_MS),
            _ => (self.earlier_end, sample_ms),
        };
        let since =
            |offset: i64| u128::from(Saturate::<u64>::saturate(self.end.saturating_sub(offset)));
        let bytes = (u128::from(size) * since(first)).checked_div(since(self.local_start));
        let span_ms: u64 = span_ms.max(sample_ms).max(1).saturate();
        (bytes.unwrap_or(0).saturating_mul(1000) / u128::from(span_ms)).saturate()
    }
}

impl Balancer<'_> {
    /// Sets the traffic of the partitions of `layout`. A failure is recorded there, since a drain must work without.
    pub(super) async fn measure_traffic(self, layout: &mut Layout) {
        let partitions = layout.partitions.iter().filter(|(_, it)| {
            it.size > 0 && it.leader.is_some_and(|id| layout.brokers.contains_key(&id))
        });
        let mut asked: Vec<_> = partitions.map(|(key, _)| key.clone()).collect();
        if asked.is_empty() {
            return;
        }
        let error = &mut layout.traffic_error;
        let began = Instant::now();
        let earlier = self.look_up(&mut asked, OffsetQuery::Latest, error).await;
        let starts = self.look_up(&mut asked, OffsetQuery::Earliest, error).await;
        sleep(SAMPLE.saturating_sub(began.elapsed())).await;
        let (sample_ms, now) = (began.elapsed().as_millis().saturate(), clock::wall_ms());
        let ends = self.look_up(&mut asked, OffsetQuery::Latest, error).await;
        let since = OffsetQuery::Timestamp((now - WINDOW_MS).max(0));
        // A search that waits for the store would delay the others in its request.
        let (tiered, local): (Vec<_>, Vec<_>) = asked
            .iter()
            .partition(|it| layout.tiered.contains(&it.topic));
        let mut recent = self.try_look_up(&local, since, LOOKUP_LIMIT).await;
        let local_starts = self
            .try_look_up(&tiered, OffsetQuery::EarliestLocal, LOOKUP_LIMIT)
            .await;
        let searched = self.with_working_store(layout, tiered).await;
        recent.extend(self.try_look_up(&searched, since, STORE_LIMIT).await);
        for key in &asked {
            let found = [&starts, &earlier, &ends].map(|it| Some(it.get(key)?.offset));
            let state = layout.partitions.get_mut(key);
            if let ([Some(start), Some(earlier_end), Some(end)], Some(state)) = (found, state) {
                let aged = |it: &ListedOffset| Some((it.offset, now.saturating_sub(it.timestamp?)));
                let offsets = Offsets {
                    start,
                    local_start: local_starts.get(key).map_or(start, |it| it.offset),
                    earlier_end,
                    end,
                    recent: recent.get(key).and_then(aged),
                };
                state.traffic = offsets.traffic(state.size, sample_ms);
            }
        }
    }

    /// Those of `partitions` whose leaders report no trouble with the object store.
    async fn with_working_store<'a>(
        self,
        layout: &Layout,
        mut partitions: Vec<&'a TopicPartition>,
    ) -> Vec<&'a TopicPartition> {
        let leader = |key: &TopicPartition| layout.partitions.get(key)?.leader;
        let mut requests = Vec::new();
        for id in BTreeSet::from_iter(partitions.iter().filter_map(|it| leader(it))) {
            requests.push(async move {
                let report = timeout(STORE_LIMIT, tiering::describe(self.admin, id, &[])).await;
                store_trouble(id, &report.ok()?.ok()??).map(|_| id)
            });
        }
        let troubled = join_all(requests).await;
        partitions.retain(|it| !troubled.contains(&leader(it)));
        partitions
    }

    /// Looks up offsets that only refine the estimate, so a failure leaves them out.
    async fn try_look_up(
        self,
        partitions: &[&TopicPartition],
        query: OffsetQuery,
        limit: Duration,
    ) -> BTreeMap<TopicPartition, ListedOffset> {
        let queries = Vec::from_iter(partitions.iter().map(|it| ((*it).clone(), query)));
        let lookup = self
            .admin
            .partition_offsets(&queries, Isolation::ReadUncommitted);
        let results = timeout(limit, lookup).await.unwrap_or_default().into_iter();
        results
            .filter_map(|(key, it)| Some((key, it.ok()??)))
            .collect()
    }

    /// Looks up one offset of each of `partitions`, and removes those for which that fails.
    async fn look_up(
        self,
        partitions: &mut Vec<TopicPartition>,
        query: OffsetQuery,
        first_error: &mut Option<String>,
    ) -> BTreeMap<TopicPartition, ListedOffset> {
        let queries: Vec<_> = partitions.drain(..).map(|it| (it, query)).collect();
        let lookup = self
            .admin
            .partition_offsets(&queries, Isolation::ReadUncommitted);
        let results = timeout(LOOKUP_LIMIT, lookup).await.unwrap_or_else(|_| {
            *first_error = Some("a leader has not listed its offsets in time".to_owned());
            BTreeMap::new()
        });
        let mut found = BTreeMap::new();
        for (partition, result) in results {
            match result {
                Ok(offset) => {
                    found.extend(offset.map(|it| (partition.clone(), it)));
                    partitions.push(partition);
                }
                Err(error) if is_deleted(&error) => {}
                Err(error) => {
                    first_error.get_or_insert_with(|| format!("{partition}: {error}"));
                }
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The traffic of a log with records of 100 bytes that ends at offset 12,000, and grew by 5 in the last second.
    fn traffic(start: i64, recent: Option<(i64, i64)>) -> u64 {
        let offsets = Offsets {
            start,
            local_start: start,
            earlier_end: 11_995,
            end: 12_000,
            recent,
        };
        offsets.traffic(((12_000 - start) * 100).saturate(), 1000)
    }

    #[test]
    fn traffic_is_the_mean_over_the_window_or_over_the_retained_part_of_it() {
        assert_eq!(traffic(0, Some((6000, 599_000))), 1000);
        assert_eq!(traffic(0, Some((0, 5000))), 2000);
        assert_eq!(traffic(6000, Some((6000, 60_000))), 10_000);
        assert_eq!(traffic(12_000, None), 0);
    }

    #[test]
    fn old_or_future_timestamps_give_way_to_the_sample() {
        assert_eq!(traffic(0, None), 500);
        assert_eq!(traffic(0, Some((0, -3_600_000))), 500);
    }

    #[test]
    fn the_size_of_a_tiered_log_is_that_of_its_local_records() {
        let mut offsets = Offsets {
            start: 0,
            local_start: 11_000,
            earlier_end: 11_995,
            end: 12_000,
            recent: Some((6000, 599_000)),
        };
        assert_eq!(offsets.traffic(100_000, 1000), 1000);
        offsets.recent = None;
        assert_eq!(offsets.traffic(100_000, 1000), 500);
    }
}
