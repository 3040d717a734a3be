//! Schedules the [`Task`]s of all partitions for one cut.
//!
//! Quiet partitions come first, and share their Fetch requests. Larger copies follow within the budget, and then the work that
//! can wait for a later round.

use std::collections::BTreeMap;

use futures_util::{StreamExt as _, stream};
use ottla_client::{ClusterMetadata, TopicPartition};
use ottla_tiering::StoreError;

use super::{
    Key, Round, cut,
    log::{Log, prefetch},
    partition::{Policy, Status, Task},
};
use crate::{
    Error,
    state::{Bounds, Partition, State},
};

/// The partitions that share Fetch requests.
const PREFETCHED_PARTITIONS: usize = 256;
const CONCURRENT_SMALL_COPIES: usize = 32;
const CONCURRENT_LARGE_COPIES: usize = 8;

#[derive(Debug, Default)]
pub(super) struct Copied {
    /// The result for each partition. One that is absent was not read.
    pub(super) statuses: BTreeMap<Key, Status>,
    pub(super) losses: Vec<(Key, String)>,
    pub(super) next_checks: Vec<(Key, usize)>,
    pub(super) wants_new_cut: bool,
}

impl Round<'_> {
    /// Brings the partitions of `state` up to `bounds`. `metadata` is from before the cut.
    pub(super) async fn copy_records(
        &self,
        state: &mut State,
        metadata: &ClusterMetadata,
        bounds: &BTreeMap<Key, Bounds>,
        is_last_cut: bool,
    ) -> Copied {
        let (before, mut copied) = (state.clone(), Copied::default());
        let tasks = self.tasks(state, metadata, bounds, &mut copied).into_iter();
        let (mut tiered, mut tasks): (Vec<_>, Vec<_>) = tasks.partition(|it| it.policy.is_tiered);
        let wants_new_cut =
            |tasks: &[Task<'_>]| !is_last_cut && tasks.iter().any(Task::wants_new_cut);
        // Compaction goes on, so neither the other topics nor a new cut wait for the uploads.
        self.reach_cut(&mut tasks, &before).await;
        if !wants_new_cut(&tasks) && !tiered.is_empty() {
            let wanted =
                BTreeMap::from_iter(tiered.iter().map(|it| (it.log.key, it.unnamed_offsets())));
            let mut answers = cut::uploads(self.admin, &before, &wanted).await;
            for task in &mut tiered {
                task.uploads = answers
                    .remove(&task.log.key)
                    .and_then(|it| self.succeeded(it));
            }
            self.reach_cut(&mut tiered, &before).await;
        }
        tasks.append(&mut tiered);
        copied.wants_new_cut = wants_new_cut(&tasks);
        if !copied.wants_new_cut {
            let deadline = self.deadline();
            run(&mut tasks, CONCURRENT_LARGE_COPIES, async |it| {
                it.maintain(deadline).await
            })
            .await;
        }
        for task in tasks {
            let key = task.log.key;
            copied.statuses.insert(key, task.status);
            copied.losses.extend(task.loss.map(|it| (key, it)));
            copied
                .next_checks
                .extend(task.next_check.map(|it| (key, it)));
            if let Some(failure) = task.failure.filter(|_| !copied.wants_new_cut) {
                self.report(failure.reworded(format!("Cannot copy {}: {failure}", task.log.name)));
            }
        }
        copied
    }

    async fn reach_cut(&self, tasks: &mut [Task<'_>], state: &State) {
        for group in tasks.chunks_mut(PREFETCHED_PARTITIONS) {
            let wanted = group.iter_mut().filter_map(|task| {
                let offset = task.first_offset()?;
                Some((&mut task.log, offset))
            });
            prefetch(wanted.collect()).await;
            run(group, CONCURRENT_SMALL_COPIES, async |it| {
                it.begin(state).await
            })
            .await;
            for fetched in group.iter_mut().flat_map(|it| &mut it.log.prefetched) {
                *fetched = None;
            }
        }
        tasks.sort_by_cached_key(Task::rank);
        let deadline = self.deadline();
        run(tasks, CONCURRENT_LARGE_COPIES, async |it| {
            it.copy(deadline).await
        })
        .await;
    }

    /// The tasks of the partitions in `bounds`. A partition whose records are not backed up has none, and only gets its bounds.
    fn tasks<'a>(
        &'a self,
        state: &'a mut State,
        metadata: &'a ClusterMetadata,
        bounds: &BTreeMap<Key, Bounds>,
        copied: &mut Copied,
    ) -> Vec<Task<'a>> {
        let mut tasks = Vec::new();
        for topic in &mut state.topics {
            let policy = Policy::of(topic, self.is_clock_behind());
            for (index, partition) in (0..).zip(&mut topic.partitions) {
                let key = (topic.id, index);
                let Some((policy, &bounds)) = policy.zip(bounds.get(&key)) else {
                    continue;
                };
                if !policy.is_protected && !policy.is_tiered {
                    self.set_only_bounds(partition, bounds);
                    copied.statuses.insert(key, Status::Exact);
                    continue;
                }
                let name = TopicPartition::new(&*topic.name, index);
                tasks.push(Task {
                    log: Log {
                        round: self,
                        metadata,
                        name,
                        key,
                        bounds,
                        prefetched: Ok(None),
                    },
                    partition,
                    policy,
                    uploads: None,
                    next_check: self.next_checks.get(&key).copied(),
                    status: Status::Unread,
                    loss: None,
                    failure: None,
                });
            }
        }
        tasks
    }

    fn set_only_bounds(&self, partition: &mut Partition, bounds: Bounds) {
        // Without its anchor, no later backup can prove that it continues the earlier ones.
        let before = partition.bounds.as_ref();
        let has_ended =
            partition.anchor.is_some() || before.is_some_and(|it| it.value.end > bounds.end);
        *partition = Partition {
            seen_at: partition.seen_at,
            history_since: if has_ended {
                self.time
            } else {
                partition.history_since
            },
            bounds: Some(self.part(bounds)),
            ..Partition::default()
        };
    }
}

/// Runs `step` for each task, and notes its failure there. After a failure of the store, a task takes no further steps.
async fn run<'a>(
    tasks: &mut [Task<'a>],
    concurrency: usize,
    step: impl AsyncFn(&mut Task<'a>) -> Result<(), Error>,
) {
    let step = &step;
    let is_of_store = |it: &Error| it.cause_as::<StoreError>().is_some();
    let tasks = tasks
        .iter_mut()
        .filter(|it| !it.failure.as_ref().is_some_and(is_of_store));
    let steps = stream::iter(tasks).for_each_concurrent(concurrency, |task| async move {
        if let Err(failure) = step(task).await {
            task.failure = Some(failure);
        }
    });
    steps.await;
}
