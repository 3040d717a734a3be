//! Partitions of which this node is a replica, but whose logs are not created or opened yet.
//!
//! Responsible for the creation and opening of their logs, and for serving them afterwards ("hosting"). Each log
//! directory has a thread for this, so that a disk that hangs delays only its own partitions.
//!
//! ```text
//!            thread of its log directory             thread that publishes images
//!   queued ------------------------------> finished ---------------------------> hosted
//!     ^                                        |
//!     +-------- lacking space <----------------+
//! ```
//!
//! C1  a partition has at most one pending creation; until it is hosted, requests for it get a retriable error
//! C2  if its topic is deleted meanwhile, its log is retired before the log directory creates another one, which
//!     may have the same name
//! C3  a partition that is hosted after newer images were published applies their changes to it

use std::{
    collections::{BTreeMap, BTreeSet},
    panic::resume_unwind,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    thread::ScopedJoinHandle,
    time::Duration,
};

use ottla_metadata::{
    Image,
    state::{Partition as PartitionRecord, Topic},
};
use ottla_replication::LeaderUpdate;
use ottla_storage::broker::{ReplicaState, directory::PartitionDirectory};
use ottla_types::{
    BrokerId, Now, Offset, PartitionIndex, Saturate, TopicId, TopicPartition, Uuid,
    text::{Escaped, by_count, counted},
};
use parking_lot::Mutex;
use tracing::{error, warn};

use super::{
    Component,
    directories::{DirectoryError, Plan},
    map::Partitions,
    output::Output,
    partition::{LeaderAndIsr, Partition, PartitionIdentity},
    tiered::Tiering,
    topic_changes::{TopicConfigs, update_of},
};
use crate::{
    health::{Problem, Raised, Severity},
    support::{Summary, with_causes},
};

type Id = (TopicId, PartitionIndex);

/// Least number of items for another thread.
const MIN_ITEMS_PER_THREAD: usize = 8;

/// An error while a partition was created for a new image. The node continues without the partition.
#[derive(Debug, thiserror::Error)]
#[error("{topic}-{}: {source}", index.0)]
pub struct ApplyFault {
    /// The topic.
    pub topic: Arc<str>,
    /// The partition.
    pub index: PartitionIndex,
    /// The error.
    pub source: DirectoryError,
}

impl ApplyFault {
    pub(crate) fn of(topic: &Topic, index: PartitionIndex, source: DirectoryError) -> Self {
        Self {
            topic: Arc::clone(&topic.name),
            index,
            source,
        }
    }
}

/// Pending creations: logs to create or to open.
#[derive(Debug, Default)]
pub(crate) struct PendingCreations {
    state: Mutex<State>,
    /// Number of creations since the start that have succeeded or failed.
    finished_count: AtomicU64,
}

#[derive(Debug, Default)]
struct State {
    /// Creations that no thread has begun, by log directory.
    queued: BTreeMap<Uuid, Vec<Creation>>,
    /// All partitions that are not hosted yet.
    pending: BTreeMap<Id, Pending>,
    /// Creations that have succeeded or failed. A vector, since many small allocations, made and freed between
    /// those of the partitions, would fragment the memory.
    finished: Vec<Finished>,
    /// Partitions whose creation is to be repeated, usually because it lacked space.
    lacking_space: BTreeSet<Id>,
    /// The health problems of the partitions whose own files keep them from opening.
    unopened: BTreeMap<Id, Raised>,
}

#[derive(Debug)]
struct Pending {
    /// Id of the log directory.
    directory: Uuid,
    stage: Stage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    /// Queued, or a thread creates or opens the log.
    Unfinished,
    /// A thread creates or opens the log, but its topic was deleted.
    Cancelled,
    /// The log is open, or has failed to open.
    Finished,
    /// The partition is being hosted.
    Hosting,
}

/// A log to create or to open.
#[derive(Debug)]
pub(crate) struct Creation {
    pub(crate) image: Arc<TopicAtCreation>,
    pub(crate) index: PartitionIndex,
    /// Its leader.
    pub(crate) leader: BrokerId,
    /// Shared by partitions with equal records, to save memory.
    pub(crate) record: Arc<LeaderUpdate>,
    pub(crate) plan: Plan,
}

/// The topic of a creation, as in the metadata image that has caused it.
#[derive(Debug)]
pub(crate) struct TopicAtCreation {
    pub(crate) topic: Arc<Topic>,
    pub(crate) configs: TopicConfigs,
    tiering: Tiering,
    /// Offset of the image.
    offset: Offset,
    /// Whether an earlier attempt has failed for lack of space.
    is_retry: bool,
}

/// A partition whose log was opened.
#[derive(Debug)]
pub(crate) struct OpenedPartition {
    pub(crate) partition: Arc<Partition>,
    /// The destination of a move that an earlier process has not finished: the index of the log directory, and
    /// the directory of the copy.
    pub(crate) moving_to: Result<Option<(usize, PartitionDirectory)>, DirectoryError>,
}

#[derive(Debug)]
struct Finished {
    creation: Creation,
    outcome: Result<OpenedPartition, DirectoryError>,
}

impl Creation {
    fn id(&self) -> Id {
        (self.image.topic.id, self.index)
    }
}

impl PendingCreations {
    /// Whether a creation of the partition is pending.
    pub(crate) fn contains(&self, topic: TopicId, index: PartitionIndex) -> bool {
        self.state.lock().pending.contains_key(&(topic, index))
    }

    /// Ends the health problem of a replica that this node no longer has.
    pub(super) fn forget_failure(&self, id: Id) {
        self.state.lock().unopened.remove(&id);
    }

    fn queue(&self, creation: Creation) {
        let directory = creation.plan.directory;
        let pending = Pending {
            directory,
            stage: Stage::Unfinished,
        };
        let mut state = self.state.lock();
        state.unopened.remove(&creation.id());
        state.pending.insert(creation.id(), pending);
        state.queued.entry(directory).or_default().push(creation);
    }

    fn take_queued(&self, directory: Uuid) -> Vec<Creation> {
        let queued = self.state.lock().queued.remove(&directory);
        queued.unwrap_or_default()
    }

    /// Stores the outcomes of creations. Returns the partitions whose topics were deleted meanwhile.
    fn finish(&self, all: impl Iterator<Item = Finished>) -> Vec<Arc<Partition>> {
        let mut cancelled = Vec::new();
        let mut state = self.state.lock();
        state.finished.reserve(all.size_hint().0);
        for finished in all {
            let id = finished.creation.id();
            match state.pending.get_mut(&id) {
                Some(pending) if pending.stage == Stage::Unfinished => {
                    pending.stage = Stage::Finished;
                    state.finished.push(finished);
                }
                _ => {
                    state.pending.remove(&id);
                    cancelled.extend(finished.outcome.ok().map(|opened| opened.partition));
                }
            }
        }
        cancelled
    }

    fn take_finished(&self) -> Vec<Finished> {
        let mut state = self.state.lock();
        let finished = std::mem::take(&mut state.finished);
        for Finished { creation, .. } in &finished {
            if let Some(pending) = state.pending.get_mut(&creation.id()) {
                pending.stage = Stage::Hosting;
            }
        }
        finished
    }

    /// Removes the creations that [`Self::take_finished`] has returned, since they are hosted or have failed.
    fn end_hosting(&self, lacking_space: Vec<Id>) {
        let mut state = self.state.lock();
        let is_pending = |pending: &Pending| pending.stage != Stage::Hosting;
        state.pending.retain(|_, pending| is_pending(pending));
        state.lacking_space.extend(lacking_space);
    }

    /// Cancels the creations of a deleted topic. Returns those that no thread has begun, and the partitions that
    /// were opened but not hosted.
    fn cancel(&self, topic: TopicId) -> (Vec<Creation>, Vec<Arc<Partition>>) {
        let mut state = self.state.lock();
        state.unopened.retain(|(id, _), _| *id != topic);
        state.lacking_space.retain(|(id, _)| *id != topic);
        let is_of_topic = |creation: &Creation| creation.image.topic.id == topic;
        let queued = state.queued.values_mut();
        let queued = queued.flat_map(|queued| queued.extract_if(.., |it| is_of_topic(it)));
        let queued: Vec<_> = queued.collect();
        let finished = state
            .finished
            .extract_if(.., |it| is_of_topic(&it.creation));
        let finished: Vec<_> = finished.collect();
        for creation in queued.iter().chain(finished.iter().map(|it| &it.creation)) {
            state.pending.remove(&creation.id());
        }
        let under_way = state.pending.iter_mut().filter(|((id, _), _)| *id == topic);
        under_way.for_each(|(_, pending)| pending.stage = Stage::Cancelled);
        let opened = finished.into_iter().filter_map(|it| it.outcome.ok());
        (queued, opened.map(|opened| opened.partition).collect())
    }
}

impl Component<'_, PendingCreations> {
    /// Implements [`Node::directories_with_creations`](crate::Node::directories_with_creations).
    pub(crate) fn directories_with_creations(&self) -> BTreeSet<Uuid> {
        let state = self.own.state.lock();
        let pending = state.pending.values();
        let is_unfinished =
            |pending: &&Pending| matches!(pending.stage, Stage::Unfinished | Stage::Cancelled);
        let unfinished = pending.filter(is_unfinished);
        let creating = unfinished.map(|pending| pending.directory);
        (creating.chain(self.hosted.directories.directories_with_change())).collect()
    }

    /// Implements [`Node::directories_creating`](crate::Node::directories_creating).
    pub(crate) fn directories_creating(&self, topics: &[TopicId]) -> BTreeSet<Uuid> {
        let state = self.own.state.lock();
        let ranges = topics
            .iter()
            .map(|id| (*id, PartitionIndex(0))..=(*id, PartitionIndex(i32::MAX)));
        let pending = ranges.flat_map(|it| state.pending.range(it));
        pending.map(|(_, it)| it.directory).collect()
    }

    /// Implements [`Node::finished_creations`](crate::Node::finished_creations).
    pub(crate) fn finished_creations(&self) -> u64 {
        let creations = &self.own;
        creations.finished_count.load(Ordering::Acquire)
    }

    /// Implements [`Node::make_partitions`](crate::Node::make_partitions).
    pub(crate) fn make_partitions(&self, now: Now, directory: Uuid, out: &mut Vec<Output>) {
        if let Some(directory) = self.hosted.directories.by_id(directory) {
            self.hosted.directories.store_change(directory);
        }
        let pending = &self.own;
        let creations = pending.take_queued(directory);
        let topics = BTreeSet::from_iter(creations.iter().map(|it| &*it.image.topic.name));
        self.hosted.directories.free_names(directory, &topics);
        for Creation {
            image, index, plan, ..
        } in &creations
        {
            let name = TopicPartition {
                topic: Arc::clone(&image.topic.name),
                partition: *index,
            };
            self.hosted
                .directories
                .keep_renamed(image.topic.id, &name, *plan);
        }
        let outcomes = self.in_parallel(&creations, |creation| {
            let outcome = self.open(now, creation);
            pending.finished_count.fetch_add(1, Ordering::AcqRel);
            outcome
        });
        let opened = outcomes.iter().flatten().map(|it| &*it.partition);
        self.hosted.directories.store_opening_cuts(opened);
        let finished = creations.into_iter().zip(outcomes);
        let finished = finished.map(|(creation, outcome)| Finished { creation, outcome });
        for partition in pending.finish(finished) {
            let id = partition.id();
            self.retire_created(partition, out);
            // The undelete queued no creation, since this cancelled one was still pending.
            if self.hosted.directories.is_undeleted(id.0) {
                pending.state.lock().lacking_space.insert(id);
            }
        }
        self.hosted.process_disk_failures(out);
    }

    /// Implements [`Node::host_created`](crate::Node::host_created).
    pub(crate) fn host_created(&self, now: Now, out: &mut Vec<Output>) -> Vec<ApplyFault> {
        let faults = self.host_finished(now, &self.hosted.context.image(), None, out);
        self.hosted.assignments().send_assignments(now.mono, out);
        faults
    }

    /// Implements [`Node::lacks_space`](crate::Node::lacks_space).
    pub(crate) fn lacks_space(&self) -> bool {
        let state = self.own.state.lock();
        !state.lacking_space.is_empty()
    }

    /// Implements [`Node::retry_creations`](crate::Node::retry_creations).
    pub(crate) fn retry_creations(&self) {
        let creations = &self.own;
        let lacking_space = std::mem::take(&mut creations.state.lock().lacking_space);
        let image = self.hosted.context.image();
        let partitions = self.hosted.map.load();
        let wanted = lacking_space.iter().filter_map(|(id, index)| {
            let topic = image.topics().by_id(*id)?;
            let record = topic.partition(*index)?;
            let is_missing =
                partitions.by_id(*id, index.0).is_none() && !creations.contains(*id, *index);
            (is_missing && self.hosted.must_host(&image, topic, *index, record))
                .then_some((topic, *index, record))
        });
        self.create(&image, &wanted.collect::<Vec<_>>(), true);
    }

    /// Queues the creation of the `missing` partitions, each in the log directory that has or will have its log.
    pub(super) fn create(
        &self,
        image: &Image,
        missing: &[(&Arc<Topic>, PartitionIndex, &PartitionRecord)],
        is_retry: bool,
    ) {
        let (mut recreated, mut without_copy) = (Summary::default(), Summary::default());
        // All partitions of a topic share one configuration.
        for of_topic in missing.chunk_by(|(a, ..), (b, ..)| a.id == b.id) {
            let Some((topic, _, first)) = of_topic.first() else {
                continue;
            };
            let at_creation = Arc::new(TopicAtCreation {
                topic: Arc::clone(topic),
                configs: self.hosted.topic_configs(image, &topic.name),
                tiering: Tiering::of(image, &topic.name),
                offset: image.position().offset,
                is_retry,
            });
            let mut shared = Arc::new(update_of(first));
            for (topic, index, record) in of_topic {
                let update = update_of(record);
                if *shared != update {
                    shared = Arc::new(update);
                }
                let name = TopicPartition {
                    topic: Arc::clone(&topic.name),
                    partition: *index,
                };
                let assigned = record.directory_of(self.hosted.context.node_id());
                let assigned = assigned.unwrap_or(Uuid::UNASSIGNED_DIR);
                let plan = self.hosted.directories.plan(topic.id, &name, assigned);
                // Once this broker serves, `LOST` means that the log could not be created earlier.
                let is_starting = || {
                    self.hosted
                        .context
                        .own_registration(image)
                        .is_none_or(|own| own.fenced)
                };
                let was_full = plan.is_new() && assigned == Uuid::LOST_DIR && is_starting();
                if was_full {
                    self.hosted.assignments.note_recreated((topic.id, *index));
                }
                if plan.is_new()
                    && !is_retry
                    && (was_full || self.hosted.directories.was_in_lost_directory(assigned))
                {
                    if !was_full {
                        self.hosted.losses().note_emptied((topic.id, *index));
                    }
                    match record.replicas.len() {
                        1 => without_copy.add(&name),
                        _ => recreated.add(&name),
                    }
                }
                self.own.queue(Creation {
                    image: Arc::clone(&at_creation),
                    index: *index,
                    leader: self.hosted.assignment(image, record).leader,
                    record: Arc::clone(&shared),
                    plan,
                });
            }
        }
        if let Some(count) = recreated.count() {
            warn!(
                "Recreating {} whose log directory was replaced or removed, or whose files are gone ({recreated}). Such \
                 replicas are copied from their leaders; wait until they are in the ISR before replacing another disk.",
                counted(count, "replica")
            );
        }
        if let Some(count) = without_copy.count() {
            error!(
                "{} had the only replica in a log directory that is gone, or its files were removed ({without_copy}). The \
                 loss was confirmed, so {} empty.",
                counted(count, "partition"),
                by_count(count, "it starts", "they start")
            );
        }
    }

    /// Cancels the creations of a deleted topic.
    pub(super) fn cancel_creations(&self, topic: TopicId, out: &mut Vec<Output>) {
        let (queued, opened) = self.own.cancel(topic);
        for creation in queued {
            self.hosted.directories.release_plan(creation.plan);
        }
        for partition in opened {
            self.retire_created(partition, out);
        }
    }

    /// Retires a partition that was never hosted, since its topic was deleted or its replica was moved.
    fn retire_created(&self, partition: Arc<Partition>, out: &mut Vec<Output>) {
        partition.retire(out);
        let directory = self.hosted.directories.retire(partition);
        out.extend(directory.map(Output::RemovePartitions));
    }

    /// Hosts the partitions whose logs are open, in addition to `others`, or to the currently hosted ones without
    /// `others`.
    pub(crate) fn host_finished(
        &self,
        now: Now,
        image: &Image,
        others: Option<Partitions>,
        out: &mut Vec<Output>,
    ) -> Vec<ApplyFault> {
        let finished = self.own.take_finished();
        if finished.is_empty() && others.is_none() {
            return Vec::new();
        }
        let mut partitions = others.unwrap_or_else(|| Partitions::clone(&self.hosted.map.load()));
        let ids: Vec<Id> = finished.iter().map(|it| it.creation.id()).collect();
        let mut faults = Vec::new();
        let mut lacking_space = Vec::new();
        let hosted = finished.into_iter().filter_map(|finished| {
            let Finished { creation, outcome } = finished;
            let of_topic = &creation.image;
            let record = image.topics().partition(of_topic.topic.id, creation.index);
            let has_left = record
                .is_some_and(|it| !it.replicas.contains(&self.hosted.context.node_id()))
                && of_topic.offset < image.position().offset;
            match outcome {
                Ok(opened) if has_left => self.retire_created(opened.partition, out),
                Ok(opened) => return Some((creation, opened)),
                // The end of the start reports lost replicas.
                Err(DirectoryError::Lost) => {}
                Err(source) if source.is_shortage() && of_topic.is_retry => {
                    lacking_space.push(creation.id());
                }
                Err(source) => {
                    self.raise_unopened(&creation, &source);
                    lacking_space.extend(source.is_shortage().then(|| creation.id()));
                    faults.push(ApplyFault::of(&of_topic.topic, creation.index, source));
                }
            }
            None
        });
        let hosted: Vec<_> = hosted.collect();
        for (creation, opened) in &hosted {
            self.apply_newer_image(now, image, creation, &opened.partition, out);
            self.hosted.role_changed(now, &opened.partition, out);
        }
        let partition = |(_, opened): &(_, OpenedPartition)| Arc::clone(&opened.partition);
        partitions.extend(hosted.iter().map(partition));
        self.hosted.map.store(Arc::new(partitions));
        self.own.end_hosting(lacking_space);
        self.hosted.assignments.review(ids);
        if !hosted.is_empty() {
            self.hosted.scrubber().start_scrub(now.mono, out);
        }
        self.hosted.process_disk_failures(out);
        for (creation, opened) in hosted {
            let partition = opened.partition;
            match opened.moving_to {
                Ok(None) => {}
                // An earlier process has not finished a move: continue it.
                Ok(Some((dir_index, directory))) => self
                    .hosted
                    .moves()
                    .start_move(&partition, dir_index, directory, out),
                Err(source) => {
                    faults.push(ApplyFault::of(
                        &creation.image.topic,
                        creation.index,
                        source,
                    ));
                }
            }
            // The log directory may have failed between the opening of the log and the hosting of the partition.
            if let Some(cause) = self.hosted.directories.fault_of(partition.directory()) {
                self.hosted.take_out_of_service(&partition, cause, out);
            }
        }
        faults
    }

    /// Raises a health problem for an existing log that cannot be opened. Failed and full disks have their own.
    fn raise_unopened(&self, creation: &Creation, error: &DirectoryError) {
        let (plan, topic) = (creation.plan, &creation.image.topic.name);
        if plan.is_new()
            || error.is_shortage()
            || self.hosted.directories.fault_of(plan.directory).is_some()
        {
            return;
        }
        let text = format!(
            "The replica of {topic}-{} is offline: {}. Correct that, and restart the broker.",
            creation.index.0,
            Escaped(with_causes(error))
        );
        let problem = Problem::new(Severity::Degraded, "a replica cannot be opened", text);
        let raised = self
            .hosted
            .context
            .problems()
            .raise(problem.of_topic(topic));
        let mut state = self.own.state.lock();
        state.unopened.insert(creation.id(), raised);
    }

    /// Applies the changes of newer images to a new partition (C3).
    fn apply_newer_image(
        &self,
        now: Now,
        image: &Image,
        creation: &Creation,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) {
        let name = &creation.image.topic.name;
        let topic = image.topics().by_id(creation.image.topic.id);
        let Some(record) = topic.and_then(|topic| topic.partition(creation.index)) else {
            return;
        };
        let local = self.hosted.context.node_id();
        let has_left = record.adding_replicas.contains(&local)
            && !self
                .hosted
                .directories
                .was_adding_in(partition, record.leader_epoch)
            || self.hosted.directories.is_outdated(partition.directory());
        if has_left
            && !record.isr.contains(&local)
            && !record.eligible_leader_replicas.contains(&local)
        {
            partition.note_outdated();
        }
        self.hosted
            .log_reports()
            .follow_membership(image, record, partition, out);
        if creation.image.offset < image.position().offset {
            self.hosted
                .isr_proposals()
                .raise_min_isr(image, &[partition], out);
            self.hosted
                .follow_record(now, image, record, partition, out);
            let (config, log_config) = self.hosted.topic_configs(image, name);
            partition.follow_tiering(Tiering::of(image, name));
            partition.reconfigure(config, log_config, out);
        }
    }

    /// Creates or opens the log of a partition. Blocks on the disk.
    fn open(&self, now: Now, creation: &Creation) -> Result<OpenedPartition, DirectoryError> {
        let (topic, index) = (&creation.image.topic, creation.index);
        let record = &creation.record;
        let (config, log_config) = creation.image.configs.clone();
        let directories = &self.hosted.directories;
        let name = TopicPartition {
            topic: Arc::clone(&topic.name),
            partition: index,
        };
        // Opening it as a plain log would raise its start past any remote segments, which would later be deleted.
        let may_be_tiered = creation.image.tiering == Tiering::Unset
            && self.hosted.context.serves_tiering()
            && directories.has_log_start(creation.plan, &name);
        let replica = ReplicaState {
            is_tiered: creation.image.tiering == Tiering::On || may_be_tiered,
            committed: Offset(0),
            syncs: config.acks_all_sync,
            leader_epoch: record.leader_epoch,
            // Compaction leaves no gap in the active segment.
            has_gaps: config.is_being_restored() || config.mirror_state().is_copy(),
        };
        let kind = (log_config, replica);
        let opened = directories.open_log(now, topic, index, kind, creation.plan)?;
        let log = &opened.log.log;
        let assigned = LeaderAndIsr {
            leader: creation.leader,
            update: LeaderUpdate::clone(record),
        };
        if assigned.leader == self.hosted.context.node_id() {
            log.assign_epoch(record.leader_epoch)?;
        }
        let lag_time_max = Duration::from_millis(
            self.hosted
                .context
                .config()
                .replication
                .lag_time_max_ms
                .saturate(),
        );
        let identity = PartitionIdentity {
            topic: Arc::clone(&topic.name),
            topic_id: topic.id,
            index,
            local: self.hosted.context.node_id(),
            counters: self.hosted.counters.of_topic(topic.id),
        };
        let start = (now, &assigned, opened.high_watermark);
        let partition = Partition::new(identity, opened.log, config, start, lag_time_max);
        partition.note_opened(opened.has_crashed);
        if may_be_tiered {
            partition.hold_remote_start();
        }
        Ok(OpenedPartition {
            moving_to: self.hosted.moves().find_move(topic, &partition),
            partition: Arc::new(partition),
        })
    }

    /// Runs `work` for every item of one log directory, on `num.recovery.threads.per.data.dir` threads. The
    /// results are in the order of the items.
    fn in_parallel<T: Sync, R: Send>(&self, items: &[T], work: impl Fn(&T) -> R + Sync) -> Vec<R> {
        let threads: usize = self
            .hosted
            .context
            .config()
            .logs
            .recovery_threads
            .max(1)
            .saturate();
        let share = items.len().div_ceil(threads).max(MIN_ITEMS_PER_THREAD);
        if items.len() <= share {
            return items.iter().map(work).collect();
        }
        let work = &work;
        std::thread::scope(|scope| {
            let running: Vec<_> = items
                .chunks(share)
                .map(|items| {
                    let run = move || items.iter().map(work).collect::<Vec<R>>();
                    // The share of a thread that the system refuses is done on this one.
                    std::thread::Builder::new()
                        .spawn_scoped(scope, run)
                        .map_err(|_| run())
                })
                .collect();
            let finished = running
                .into_iter()
                .map(|it| it.map_or_else(Ok, ScopedJoinHandle::join));
            finished
                .flat_map(|results| results.unwrap_or_else(|panic| resume_unwind(panic)))
                .collect()
        })
    }
}
