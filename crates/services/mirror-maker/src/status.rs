//! The counters, lag and errors that the tasks of a flow report. Nothing here logs: the caller does.

mod snapshot;

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use ottla_client::TopicPartition;
use ottla_metrics::Histogram;
use parking_lot::Mutex;
use tokio::time::Instant;

pub use self::snapshot::{
    ClusterSnapshot, FlowCounts, FlowSnapshot, PartitionSnapshot, Snapshot, TopicCounts,
    TopicSnapshot,
};

/// The age at which an end offset or a [`Survey`] no longer counts as current.
const MAX_AGE: Duration = Duration::from_secs(15);

/// The live status of one flow in this process.
#[derive(Debug)]
pub(crate) struct FlowStatus {
    name: String,
    state: Mutex<State>,
    /// The time from a record's timestamp to its commit on the target, once for each report.
    pub(crate) latency: Histogram,
    next_owner: AtomicU64,
}

#[derive(Debug, Default)]
struct State {
    counts: FlowCounts,
    slots: usize,
    topics: BTreeMap<Arc<str>, Topic>,
    survey: Option<Survey>,
    /// The last error of each activity that is failing.
    problems: BTreeMap<String, String>,
    retention_warnings: Vec<(String, String)>,
    /// The recently logged failures, by kind of activity and error.
    logged: BTreeMap<(String, String), Instant>,
}

#[derive(Debug, Default)]
struct Topic {
    counts: TopicCounts,
    latency: Option<Duration>,
    /// The partitions that this process copies.
    partitions: BTreeMap<i32, Partition>,
}

#[derive(Debug)]
struct Partition {
    /// The id of its [`PartitionStatus`].
    owner: u64,
    shown: PartitionSnapshot,
    /// The time at which the position was last set.
    position_at: Instant,
    /// The time at which the leader last reported the end; `None` if a request has failed since.
    end_at: Option<Instant>,
}

/// The result of comparing all selected source partitions with their stored positions.
#[derive(Debug)]
pub(crate) struct Survey {
    /// The time before its first request.
    pub(crate) at: Instant,
    /// See [`FlowSnapshot::flow_lag`].
    pub(crate) lag: Option<u64>,
    /// The partitions in the slots of this process that are not being copied, or whose position belongs to a deleted
    /// topic.
    pub(crate) pending: BTreeMap<TopicPartition, PartitionSnapshot>,
}

impl State {
    fn topic_snapshots(&self) -> Vec<TopicSnapshot> {
        let mut topics = BTreeMap::new();
        for (name, topic) in &self.topics {
            let partitions = topic.partitions.values().map(|it| PartitionSnapshot {
                is_stale: it.end_at.is_none_or(|at| at.elapsed() > MAX_AGE),
                ..it.shown.clone()
            });
            let snapshot = TopicSnapshot {
                name: name.to_string(),
                counts: topic.counts,
                latency: topic.latency,
                partitions: partitions.collect(),
                waiting: Vec::new(),
            };
            topics.insert(name, snapshot);
        }
        let Some(survey) = &self.survey else {
            return topics.into_values().collect();
        };
        for (source, pending) in &survey.pending {
            let topic = topics
                .entry(&source.topic)
                .or_insert_with(|| TopicSnapshot {
                    name: source.topic.to_string(),
                    ..TopicSnapshot::default()
                });
            let is_stale = survey.at.elapsed() > MAX_AGE;
            let Ok(index) = topic
                .partitions
                .binary_search_by_key(&pending.index, |it| it.index)
            else {
                topic.waiting.push(PartitionSnapshot {
                    is_stale,
                    ..pending.clone()
                });
                continue;
            };
            // An idle slot takes minutes to notice that a topic was deleted.
            if self.topics[&source.topic].partitions[&pending.index].position_at < survey.at {
                topic.partitions[index].position = pending.position;
            }
        }
        topics.into_values().collect()
    }
}

/// Records that have been committed on the target.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Copied {
    pub(crate) records: u64,
    /// The size of their batches as written.
    pub(crate) bytes: u64,
    /// The part of `bytes` whose records were not encoded or compressed again.
    pub(crate) passed_through_bytes: u64,
    /// The age of the newest record, by its timestamp.
    pub(crate) latency: Option<Duration>,
}

impl FlowStatus {
    /// `name` is `SOURCE->TARGET`.
    pub(crate) fn new(name: impl Into<String>) -> Arc<Self> {
        Arc::new(Self {
            name: name.into(),
            state: Mutex::default(),
            latency: Histogram::default(),
            next_owner: AtomicU64::new(0),
        })
    }

    /// The name of the flow. Log lines start with it, in brackets.
    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    /// Changes the counters of the flow, as in `status.count(|it| it.heartbeats += 1)`.
    pub(crate) fn count(&self, change: impl FnOnce(&mut FlowCounts)) {
        change(&mut self.state.lock().counts);
    }

    /// Sets the number of slots that this process owns.
    pub(crate) fn set_slots(&self, slots: usize) {
        self.state.lock().slots = slots;
    }

    /// Replaces the survey.
    pub(crate) fn set_survey(&self, survey: Survey) {
        self.state.lock().survey = Some(survey);
    }

    /// Makes the lag of the flow unknown until the next survey.
    pub(crate) fn survey_failed(&self) {
        if let Some(survey) = &mut self.state.lock().survey {
            survey.lag = None;
        }
    }

    /// See [`FlowSnapshot::retention_warnings`].
    pub(crate) fn set_retention_warnings(&self, warnings: Vec<(String, String)>) {
        self.state.lock().retention_warnings = warnings;
    }

    /// Counts that the source topic was deleted and created again.
    pub(crate) fn topic_recreated(&self, topic: &str) {
        let mut state = self.state.lock();
        let topic = state.topics.entry(topic.into()).or_default();
        topic.counts.recreations += 1;
    }

    /// Counts offsets that are missing in the middle of a source partition.
    pub(crate) fn offsets_lost(&self, topic: &str, offsets: u64) {
        let mut state = self.state.lock();
        let counts = &mut state.topics.entry(topic.into()).or_default().counts;
        counts.lost = counts.lost.saturating_add(offsets);
    }

    /// Sets or clears the error of an activity. [`Retry`](crate::retry::Retry) does this for its activity.
    pub(crate) fn set_problem(&self, activity: &str, error: Option<String>) {
        let mut state = self.state.lock();
        match error {
            Some(error) => {
                state.counts.errors += 1;
                state.problems.insert(activity.to_owned(), error)
            }
            None => state.problems.remove(activity),
        };
    }

    /// Whether this failure has not been logged within `interval`. If so, it now counts as logged.
    pub(crate) fn is_new_failure(&self, kind: &str, error: &str, interval: Duration) -> bool {
        let logged = &mut self.state.lock().logged;
        logged.retain(|_, time| time.elapsed() < interval);
        let key = (kind.to_owned(), error.to_owned());
        !logged.contains_key(&key) && logged.insert(key, Instant::now()).is_none()
    }

    /// Lists a source partition as copied by this process, until the result is dropped.
    pub(crate) fn partition(self: &Arc<Self>, topic: &str, index: i32) -> PartitionStatus {
        let topic: Arc<str> = topic.into();
        let owner = self.next_owner.fetch_add(1, Ordering::Relaxed);
        let partition = Partition {
            owner,
            shown: PartitionSnapshot {
                index,
                ..PartitionSnapshot::default()
            },
            position_at: Instant::now(),
            end_at: None,
        };
        let mut state = self.state.lock();
        let partitions = &mut state.topics.entry(topic.clone()).or_default().partitions;
        partitions.insert(index, partition);
        PartitionStatus {
            flow: Arc::clone(self),
            topic,
            index,
            owner,
        }
    }

    pub(crate) fn snapshot(&self, source: &str, target: &str, is_enabled: bool) -> FlowSnapshot {
        let state = self.state.lock();
        let survey = state
            .survey
            .as_ref()
            .filter(|it| it.at.elapsed() <= MAX_AGE);
        FlowSnapshot {
            source: source.to_owned(),
            target: target.to_owned(),
            is_enabled,
            slots: state.slots,
            counts: state.counts,
            topics: state.topic_snapshots(),
            flow_lag: survey.and_then(|it| it.lag),
            problems: state.problems.clone().into_iter().collect(),
            retention_warnings: state.retention_warnings.clone(),
        }
    }
}

/// The status of a source partition that this process copies. Each call takes the flow's lock, so report once for each
/// fetch or commit, not for each batch.
#[derive(Debug)]
pub(crate) struct PartitionStatus {
    flow: Arc<FlowStatus>,
    topic: Arc<str>,
    index: i32,
    /// Distinguishes this value from a later one for the same partition.
    owner: u64,
}

impl PartitionStatus {
    /// Sets the source offset below which everything has been committed on the target, or needs no copy.
    pub(crate) fn set_position(&self, next_offset: i64) {
        self.change(|it| (it.shown.position, it.position_at) = (Some(next_offset), Instant::now()));
    }

    /// Sets the high watermark that the leader had at the time `at`.
    pub(crate) fn set_end(&self, end_offset: i64, at: Instant) {
        self.change(|it| (it.shown.end, it.end_at) = (Some(end_offset), Some(at)));
    }

    /// Takes in the high watermark of a follower, which may be far behind the leader's.
    pub(crate) fn raise_end(&self, end_offset: i64) {
        self.change(|it| it.shown.end = it.shown.end.max(Some(end_offset)));
    }

    /// Marks the end as outdated until it is set again.
    pub(crate) fn set_stale(&self) {
        self.change(|it| it.end_at = None);
    }

    /// Sets the first offset of the open transaction for which the partition waits, or clears it.
    pub(crate) fn set_blocked_at(&self, offset: Option<i64>) {
        self.change(|it| it.shown.blocked_at = offset);
    }

    /// Sets the reason for which the partition is stopped, or clears it.
    pub(crate) fn set_stopped(&self, reason: Option<String>) {
        self.change(|it| it.shown.stopped = reason);
    }

    pub(crate) fn copied(&self, copied: Copied) {
        if let Some(latency) = copied.latency {
            self.flow.latency.record(latency);
        }
        self.change_topic(|topic| {
            topic.counts.records += copied.records;
            topic.counts.bytes += copied.bytes;
            topic.counts.passed_through_bytes += copied.passed_through_bytes;
            topic.latency = copied.latency.or(topic.latency);
        });
    }

    /// Counts offsets that the source deleted before they were copied.
    pub(crate) fn lost(&self, offsets: u64) {
        self.change_topic(|topic| topic.counts.lost = topic.counts.lost.saturating_add(offsets));
    }

    fn change(&self, change: impl FnOnce(&mut Partition)) {
        self.change_topic(|topic| match topic.partitions.get_mut(&self.index) {
            Some(partition) if partition.owner == self.owner => change(partition),
            _ => {}
        });
    }

    fn change_topic(&self, change: impl FnOnce(&mut Topic)) {
        if let Some(topic) = self.flow.state.lock().topics.get_mut(&self.topic) {
            change(topic);
        }
    }
}

impl Drop for PartitionStatus {
    fn drop(&mut self) {
        self.change_topic(|topic| {
            if topic.partitions.get(&self.index).map(|it| it.owner) == Some(self.owner) {
                topic.partitions.remove(&self.index);
            }
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_outdated_end_or_survey_never_gives_a_lag_of_zero() {
        let status = FlowStatus::new("A->B");
        let partition = status.partition("t", 0);
        partition.set_position(7);
        let now = Instant::now();
        let (recent, old) = (now + Duration::from_secs(3600), now - MAX_AGE * 2);
        let lag = || status.snapshot("A", "B", true).topics[0].partitions[0].lag();
        for (end, at, expected) in [
            (7, recent, Some(0)),
            (6, recent, None),
            (9, old, Some(2)),
            (7, old, None),
        ] {
            partition.set_end(end, at);
            assert_eq!(lag(), expected, "{end}");
        }
        // A follower's end neither confirms nor lowers the leader's.
        for (end, expected) in [(7, None), (9, Some(2)), (7, Some(2))] {
            partition.raise_end(end);
            assert_eq!(lag(), expected, "{end}");
        }
        for (at, expected) in [(recent, Some(0)), (old, None)] {
            let (lag, pending) = (Some(0), BTreeMap::new());
            status.set_survey(Survey { at, lag, pending });
            assert_eq!(status.snapshot("A", "B", true).flow_lag, expected);
        }
    }
}
