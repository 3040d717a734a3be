//! The counters and the state of a node, for monitoring.
//!
//! Each part of the node owns its counters, and [`Node::metrics`] copies them. The names under which they are served
//! are not known here.

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

pub use ottla_groups::GroupCounts;
use ottla_metadata::Image;
use ottla_protocol::ApiKey;
use ottla_types::{BrokerId, ErrorCode, Now, PartitionIndex, Saturate, TopicId, WallMs};

pub use crate::{
    admission::QuotaUsage,
    partitions::{DirectoryMetrics, LeaderMetrics, ReplicaMetrics, Traffic},
    shares::QueueMetrics,
};
use crate::{node::Node, partitions::Partition, topics::TRANSACTION_TOPIC};

/// A transaction is late after `transaction.max.timeout.ms` and this margin (KIP-664).
const LATE_MARGIN_MS: i64 = 5 * 60 * 1000;

/// The figures of a node at one moment.
#[derive(Clone, Debug)]
pub struct Snapshot {
    /// The topics of which this node has replicas in service.
    pub topics: Vec<TopicMetrics>,
    /// The totals of all topics, including deleted ones.
    pub traffic: Traffic,
    /// The replicas that are assigned to a failed log directory of this broker.
    pub offline_replicas: usize,
    /// The ISR shrinks that this broker has proposed and the controller has accepted.
    pub isr_shrinks: u64,
    /// The same for expansions.
    pub isr_expands: u64,
    /// The proposals that were refused or not answered.
    pub failed_isr_updates: u64,
    /// The responses that each replica fetcher has received, by leader and number.
    pub fetches: BTreeMap<(BrokerId, i32), u64>,
    /// The followed partitions whose last fetch has failed.
    pub failing_fetches: usize,
    /// The fetch sessions in the cache.
    pub fetch_sessions: usize,
    /// The partitions in them.
    pub fetch_session_partitions: usize,
    /// The sessions that were evicted for another one.
    pub fetch_session_evictions: u64,
    /// The error codes in responses, including `NONE`.
    pub errors: BTreeMap<(ApiKey, ErrorCode), u64>,
    /// The times that writes with `acks=0` were dropped, by client id.
    pub dropped_writes: BTreeMap<String, u64>,
    /// The groups that this broker coordinates.
    pub groups: GroupCounts,
    /// The transactions that it coordinates.
    pub transactions: TransactionMetrics,
    /// The share groups with a dead-letter topic that it has served.
    pub dead_letters: Vec<DeadLetterMetrics>,
    /// The share groups with a retry backoff or key order whose members fetch from it.
    pub queues: BTreeMap<Arc<str>, QueueMetrics>,
    /// The records that wait for a dead letter, in the share state that this broker coordinates.
    pub stored_dead_letters: u64,
    /// The clients with a `producer_byte_rate`.
    pub produce_quotas: Vec<QuotaUsage>,
    /// The clients with a `consumer_byte_rate`.
    pub fetch_quotas: Vec<QuotaUsage>,
    /// The clients with a `request_percentage`.
    pub request_quotas: Vec<QuotaUsage>,
}

/// The figures of one topic on this node.
#[derive(Clone, Debug)]
pub struct TopicMetrics {
    /// The name.
    pub name: Arc<str>,
    /// The id.
    pub id: TopicId,
    /// The totals since this node has had a replica.
    pub traffic: Traffic,
    /// The replicas, by index.
    pub replicas: Vec<ReplicaMetrics>,
    /// The numbers of the fetchers of the followed partitions.
    fetchers: BTreeMap<PartitionIndex, i32>,
}

impl TopicMetrics {
    /// The number of the replica fetcher of a partition, among the fetchers of its leader.
    #[must_use]
    pub fn fetcher_of(&self, index: PartitionIndex) -> i32 {
        self.fetchers.get(&index).copied().unwrap_or(0)
    }
}

/// The figures of the transaction coordinators.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TransactionMetrics {
    /// The number of transactional ids.
    pub ids: usize,
    /// The age of the oldest open transaction; zero if none is open.
    pub longest_open: Duration,
    /// The bytes of the coordinators' partitions.
    pub log_bytes: u64,
    /// The transactions that were aborted because they had timed out.
    pub timeouts: u64,
    /// The completed commits.
    pub commits: u64,
    /// Their milliseconds from `PrepareCommit` to `CompleteCommit`, in total.
    pub commit_ms: u64,
    /// The changes of state that could not be written.
    pub failed_appends: u64,
}

/// The dead letters of one share group, for the partitions that this node leads.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeadLetterMetrics {
    /// The id of the group.
    pub group: Arc<str>,
    /// The letters that were written.
    pub written: u64,
    /// The written letters that lack the key and value of their record, although the group asks for a copy.
    pub missing_copies: u64,
    /// The Produce requests.
    pub requests: u64,
    /// The Produce requests that have failed.
    pub failed_requests: u64,
    /// The attempts that have failed, with or without a request.
    pub failed_attempts: u64,
    /// The records that wait for their letter.
    pub waiting: u64,
}

impl Partition {
    /// Whether this is a partition of `__transaction_state`.
    #[must_use]
    pub fn holds_transaction_state(&self) -> bool {
        self.topic() == TRANSACTION_TOPIC
    }
}

impl Node {
    /// Collects the current figures, in linear time. Holds one lock at a time, and never waits for a disk.
    #[must_use]
    pub fn metrics(&self, now: Now) -> Snapshot {
        let (counters, quotas) = (self.partitions().counters(), self.quotas());
        let image = self.image();
        let (fetch_sessions, fetch_session_partitions) = self.fetch_sessions().usage();
        let mut groups = GroupCounts::default();
        for coordinator in self.coordinators().groups.all() {
            groups.add(&coordinator.summary());
        }
        let fetches = counters.fetches.lock().clone();
        Snapshot {
            topics: self.topic_metrics(now, &image),
            traffic: counters.total(),
            offline_replicas: self.offline_replicas(&image),
            isr_shrinks: counters.isr_shrinks.get(),
            isr_expands: counters.isr_expands.get(),
            failed_isr_updates: counters.failed_isr_updates.get(),
            fetches,
            failing_fetches: counters.failing_fetches.load(Ordering::Relaxed),
            fetch_sessions,
            fetch_session_partitions,
            fetch_session_evictions: self.fetch_sessions().evictions.get(),
            errors: self.error_counts().totals(),
            dropped_writes: self.partitions().dropped_writes.counts(),
            groups,
            transactions: self.transaction_metrics(now),
            dead_letters: self.dead_letter_metrics(),
            queues: self.share_partitions().queue_metrics(),
            stored_dead_letters: self
                .coordinators()
                .shares
                .all()
                .iter()
                .map(|it| it.summary())
                .fold(0, u64::saturating_add),
            produce_quotas: quotas.produce.usage(now.mono),
            fetch_quotas: quotas.fetch.usage(now.mono),
            request_quotas: quotas.request_time.usage(now.mono),
        }
    }

    fn dead_letter_metrics(&self) -> Vec<DeadLetterMetrics> {
        let groups = self.share_partitions().letter_totals().into_iter();
        let metrics = groups.map(|(group, totals, waiting)| DeadLetterMetrics {
            group,
            written: totals.written,
            missing_copies: totals.missing_copies,
            requests: totals.requests,
            failed_requests: totals.failed_requests,
            failed_attempts: totals.failed_attempts,
            waiting: waiting.saturate(),
        });
        metrics.collect()
    }

    fn topic_metrics(&self, now: Now, image: &Image) -> Vec<TopicMetrics> {
        let config = self.config();
        let allowed_ms = i64::from(config.transactions.max_timeout_ms) + LATE_MARGIN_MS;
        let late_before = WallMs(now.wall.0.saturating_sub(allowed_ms));
        let hosted = Arc::clone(&self.partitions().map());
        let topics = hosted.topics().filter_map(|mut partitions| {
            partitions.retain(|it| it.log().fault().is_none());
            let first = partitions.first()?;
            let topic = image.topics().by_id(first.topic_id());
            let replicas = partitions.iter().map(|partition| {
                let record = topic.and_then(|topic| topic.partition(partition.index()));
                partition.metrics(record, late_before)
            });
            let fetchers = partitions
                .iter()
                .filter(|it| !it.is_led())
                .filter_map(|it| {
                    let route = self.partitions().fetcher_routes().route_of(it)?;
                    Some((
                        it.index(),
                        self.partitions().fetcher_routes().fetcher_number(route),
                    ))
                });
            Some(TopicMetrics {
                name: Arc::clone(first.topic_shared()),
                id: first.topic_id(),
                traffic: first.topic_traffic(),
                replicas: replicas.collect(),
                fetchers: fetchers.collect(),
            })
        });
        topics.collect()
    }

    fn offline_replicas(&self, image: &Image) -> usize {
        let directories = self.directories();
        if directories.failed().next().is_none()
            && directories.unopened().is_empty()
            && !directories.has_lost_replicas()
        {
            return 0;
        }
        let hosted = self.partitions().map();
        let offline = image
            .topics()
            .partitions()
            .filter(|(topic, index, record)| {
                let partition = hosted.by_id(topic.id, index.0);
                record.replicas.contains(&self.node_id())
                    && partition.is_none_or(|it| it.log().fault().is_some())
            });
        offline.count()
    }

    fn transaction_metrics(&self, now: Now) -> TransactionMetrics {
        let coordinators = &self.coordinators().transactions;
        let counters = &coordinators.settings().counters;
        let (mut ids, mut log_bytes, mut oldest) = (0, 0, now.wall);
        for coordinator in coordinators.all() {
            let (count, started) = coordinator.summary();
            ids += count;
            log_bytes += coordinator.partition().size_bytes();
            oldest = oldest.min(started.unwrap_or(oldest));
        }
        TransactionMetrics {
            ids,
            longest_open: Duration::from_millis(now.wall.0.saturating_sub(oldest.0).saturate()),
            log_bytes,
            timeouts: counters.timeouts.get(),
            commits: counters.commits.get(),
            commit_ms: counters.commit_ms.get(),
            failed_appends: counters.failed_appends.get(),
        }
    }
}
