//! The lag of a whole flow.
//!
//! The slots of a process know only their own partitions, and only those that discovery has published. A survey depends
//! on neither: it lists the source's topics itself, and compares their high watermarks with the positions that all
//! processes have committed on the target. So each process reports the same lag, and a lag of 0 covers every record.

use std::{
    collections::{BTreeMap, BTreeSet},
    convert::Infallible,
    sync::Arc,
    time::Duration,
};

use ottla_client::{
    Admin, ClusterMetadata, Isolation, TopicMetadata, TopicPartition, Uuid, admin::OffsetQuery,
};
use tokio::time::{Instant, sleep};

use super::{
    Shared, is_valid,
    lag::impatient,
    position::{self, Position, differ},
    report::{Progress, Report},
    slot_of,
    store::Values,
    wall_ms,
};
use crate::{
    config::Flow,
    status::{PartitionSnapshot, Survey},
};

/// The time between two surveys. A shorter `refresh.topics.interval.seconds` lowers it, down to [`MIN_INTERVAL`].
const INTERVAL: Duration = Duration::from_secs(5);
const MIN_INTERVAL: Duration = Duration::from_secs(1);

/// A selected source partition.
#[derive(Debug)]
struct Measured {
    has_leader: bool,
    has_remote: bool,
    /// Whether its stored position belongs to a source or remote topic that has been deleted.
    starts_over: bool,
    /// The stored position, or else the log start offset.
    position: Option<i64>,
    end: Option<i64>,
    /// The target offset of the last copied record.
    last_copy: Option<i64>,
}

impl Measured {
    fn snapshot(&self, source: &TopicPartition) -> PartitionSnapshot {
        PartitionSnapshot {
            index: source.partition.0,
            position: self.position,
            end: self.end,
            ..PartitionSnapshot::default()
        }
    }
}

type Partitions = BTreeMap<TopicPartition, Measured>;

struct Surveyor<'a> {
    shared: &'a Shared,
    source: Admin,
    target: Admin,
    /// The topics that were not being copied in the last survey, and whether that has been logged.
    waiting: BTreeMap<Arc<str>, bool>,
    /// The first reason for which the lag of the current survey is unknown.
    failure: Option<String>,
    progress: Progress,
    /// The report of the current survey, once the positions topic has proved usable.
    report: Option<Report>,
}

/// Keeps the lag of the flow in its status.
pub(super) async fn run(shared: &Shared) -> Infallible {
    let (context, flow) = (&shared.context, &shared.context.flow);
    let mut surveyor = Surveyor {
        shared,
        source: impatient(&flow.source.admin),
        target: impatient(&flow.target.admin),
        waiting: BTreeMap::new(),
        failure: None,
        progress: Progress::default(),
        report: None,
    };
    let interval = flow
        .topics
        .refresh
        .map_or(INTERVAL, |it| it.clamp(MIN_INTERVAL, INTERVAL));
    let mut retry = context.retry("Measuring the lag of the flow");
    // The positions topic is not touched before this process has joined the group. The sender lives as long as `shared`.
    drop(shared.lease.subscribe().wait_for(is_valid).await);
    let mut has_failed = false;
    loop {
        match surveyor.survey().await {
            Ok(survey) => context.status.set_survey(survey),
            Err(error) => {
                context.status.survey_failed();
                surveyor.failure = Some(error);
            }
        }
        let failure = surveyor.failure.take();
        match &failure {
            Some(failure) if has_failed => {
                retry.report(failure);
            }
            // A new topic or a change of leaders can fail a single survey.
            Some(failure) => tracing::debug!("[{flow}] The lag of the flow is unknown: {failure}"),
            None => retry.succeeded(),
        }
        has_failed = failure.is_some();
        if let Some(report) = surveyor.report.take() {
            shared.report.send_replace(Report { failure, ..report });
        }
        sleep(interval).await;
    }
}

impl Surveyor<'_> {
    async fn survey(&mut self) -> Result<Survey, String> {
        let (shared, flow) = (self.shared, &self.shared.context.flow);
        // The positions are read before the ends, so that only a truncation puts a position beyond its end.
        let (at, time) = (Instant::now(), wall_ms());
        let stored = shared.store.read(at).await;
        let stored = stored.map_err(|error| format!("reading the positions: {error}"))?;
        self.report = Some(Report {
            time,
            ..Report::default()
        });
        let listed = self.source.describe_all_partitions().await;
        let mut topics = listed
            .map_err(|error| format!("listing the topics of {}: {error}", flow.source.name))?
            .topics;
        topics.retain(|name, topic| !topic.is_internal && flow.copies(name));
        let names: Vec<_> = topics
            .keys()
            .map(|it| flow.remote_topic(it).into())
            .collect();
        let remotes = self.target.describe_partitions(&names).await;
        let remotes = remotes
            .map_err(|error| format!("looking up topics on {}: {error}", flow.target.name))?;

        let mut partitions = self.partitions(&topics, &remotes, &stored);
        for (source, start) in self.offsets(&partitions, OffsetQuery::Earliest).await {
            partitions
                .entry(source)
                .and_modify(|it| it.position = Some(start));
        }
        for (source, end) in self.offsets(&partitions, OffsetQuery::Latest).await {
            partitions.entry(source).and_modify(|it| it.end = Some(end));
        }
        self.check_targets(&partitions).await;
        let lag = self.total(&partitions);
        let counted = partitions
            .iter()
            .filter(|it| shared.context.counts_as_lag(&it.0.topic));
        let counted = counted.map(|(source, it)| (source, it.snapshot(source)));
        let topics = self.progress.observe(counted, at);
        self.report = Some(Report {
            time,
            lag,
            failure: None,
            topics,
        });
        Ok(Survey {
            at,
            lag,
            pending: self.pending(&partitions),
        })
    }

    fn fail(&mut self, reason: impl FnOnce() -> String) {
        self.failure.get_or_insert_with(reason);
    }

    /// The partitions of `topics`, with the stored positions that are still valid.
    fn partitions(
        &mut self,
        topics: &BTreeMap<Arc<str>, TopicMetadata>,
        remotes: &ClusterMetadata,
        stored: &Values,
    ) -> Partitions {
        let flow = &self.shared.context.flow;
        let copies: BTreeSet<_> = remotes.topics.values().map(|it| it.id).collect();
        let (mut partitions, mut replaced) = (Partitions::new(), BTreeSet::new());
        for (name, topic) in topics {
            let remote = remotes.topics.get(&*flow.remote_topic(name));
            let (remote_id, remote_count) =
                remote.map_or((Uuid::ZERO, 0), |it| (it.id, it.partitions.len()));
            if !topic.id.is_zero() && topic.id != remote_id && copies.contains(&topic.id) {
                // Both aliases name one cluster, and this topic is a copy.
                continue;
            }
            if topic.partitions.is_empty() {
                self.fail(|| format!("the partitions of {name} are unknown"));
            }
            for (count, partition) in topic.partitions.iter().enumerate() {
                let source = TopicPartition::new(Arc::clone(name), partition.index);
                let position = stored_position(flow, stored, &source).unwrap_or_else(|cause| {
                    self.fail(|| format!("the position of {source} is invalid: {cause}"));
                    None
                });
                let (has_leader, has_remote) = (partition.leader >= 0, count < remote_count);
                if !has_leader {
                    self.fail(|| format!("{source} has no leader on {}", flow.source.name));
                }
                let starts_over = position.is_some_and(|it| {
                    !has_remote || differ(it.source_id, topic.id) || differ(it.target_id, remote_id)
                });
                if position.is_some_and(|it| differ(it.source_id, topic.id)) {
                    replaced.insert(Arc::clone(name));
                }
                let position = position.filter(|_| !starts_over);
                let measured = Measured {
                    has_leader,
                    has_remote,
                    starts_over,
                    position: position.map(|it| it.cursor.next),
                    last_copy: position.and_then(|it| it.last_copy).map(|it| it.1),
                    end: None,
                };
                partitions.insert(source, measured);
            }
        }
        *self.shared.context.replaced_sources.lock() = replaced;
        partitions
    }

    /// Fails the survey if a remote partition has lost copied records. Its slot notices that only at its next write.
    async fn check_targets(&mut self, partitions: &Partitions) {
        let flow = &self.shared.context.flow;
        let copies = BTreeMap::from_iter(partitions.iter().filter_map(|(source, it)| {
            let remote = TopicPartition::new(flow.remote_topic(&source.topic), source.partition.0);
            Some((remote, it.last_copy?))
        }));
        let queries = Vec::from_iter(copies.keys().map(|it| (it.clone(), OffsetQuery::Latest)));
        let ends = self
            .target
            .partition_offsets(&queries, Isolation::ReadUncommitted);
        for (remote, end) in ends.await {
            match (end, copies.get(&remote)) {
                (Ok(Some(end)), Some(last)) if end.offset <= *last => self.fail(|| {
                    format!(
                        "{remote} on {} ends at offset {}, but records were copied up to offset {last}. To copy them \
                         again, delete the remote topic",
                        flow.target.name, end.offset
                    )
                }),
                (Err(error), _) => tracing::debug!("[{flow}] The end of {remote} is unknown: {error}"),
                _ => {}
            }
        }
    }

    /// The high watermarks of all `partitions`, or the log start offsets of those without a position.
    async fn offsets(
        &mut self,
        partitions: &Partitions,
        query: OffsetQuery,
    ) -> Vec<(TopicPartition, i64)> {
        let is_needed = |it: &Measured| {
            it.has_leader && (query == OffsetQuery::Latest || it.position.is_none())
        };
        let asked = partitions.iter().filter(|it| is_needed(it.1));
        let queries: Vec<_> = asked.map(|it| (it.0.clone(), query)).collect();
        let mut offsets = Vec::new();
        for (source, result) in self
            .source
            .partition_offsets(&queries, Isolation::ReadUncommitted)
            .await
        {
            match result {
                Ok(Some(listed)) => offsets.push((source, listed.offset)),
                Ok(None) => self.fail(|| format!("the leader of {source} reports no offset")),
                Err(error) => self.fail(|| format!("reading the offsets of {source}: {error}")),
            }
        }
        offsets
    }

    /// The lag of the flow.
    fn total(&mut self, partitions: &Partitions) -> Option<u64> {
        let context = &self.shared.context;
        let counted = || {
            partitions
                .iter()
                .filter(|it| context.counts_as_lag(&it.0.topic))
        };
        let mut total = 0_u64;
        for (source, measured) in counted() {
            match measured.snapshot(source).lag() {
                Some(lag) => total = total.saturating_add(lag),
                None => self.fail(|| format!("the position of {source} is beyond its end")),
            }
        }
        let missing = counted().find(|it| !it.1.has_remote);
        if let Some((source, _)) = missing.filter(|_| total == 0) {
            self.fail(|| format!("{source} has no remote partition yet"));
        }
        self.failure.is_none().then_some(total)
    }

    /// See [`Survey::pending`]. Logs each topic that is not being copied in two surveys in a row.
    fn pending(&mut self, partitions: &Partitions) -> BTreeMap<TopicPartition, PartitionSnapshot> {
        let (shared, flow) = (self.shared, &self.shared.context.flow);
        let (published, slots) = (
            Arc::clone(&shared.topics.borrow()),
            shared.slots.lock().clone(),
        );
        let before = std::mem::take(&mut self.waiting);
        let mut pending = BTreeMap::new();
        for (source, measured) in partitions
            .iter()
            .filter(|it| slots.contains(&slot_of(it.0)))
        {
            let count = published.get(&source.topic).map_or(0, |it| it.partitions);
            let is_waiting = source.partition.0 >= count || !measured.has_remote;
            if is_waiting || measured.starts_over {
                pending.insert(source.clone(), measured.snapshot(source));
            }
            if !is_waiting || !shared.context.counts_as_lag(&source.topic) {
                continue;
            }
            let was_logged = before.get(&source.topic).copied();
            let is_first = self
                .waiting
                .insert(Arc::clone(&source.topic), was_logged.is_some())
                .is_none();
            if is_first && was_logged == Some(false) {
                let next = flow.topics.refresh.map_or_else(
                    || "only at the start".to_owned(),
                    |it| format!("every {} s", it.as_secs()),
                );
                tracing::warn!(
                    "[{flow}] {source} is not being copied: it is new, or its remote partition is missing. Topics are \
                     looked up {next}."
                );
            }
        }
        pending
    }
}

fn stored_position(
    flow: &Flow,
    stored: &Values,
    source: &TopicPartition,
) -> Result<Option<Position>, String> {
    let key = position::key(&flow.worker.connector_name, flow.source(), source);
    stored
        .get(key.as_slice())
        .map_or(Ok(None), |value| Position::decode(value))
}
