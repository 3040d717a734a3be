//! [`Round`]: reads the cluster into the next state.
//!
//! The records are copied after the cut, while the cluster goes on. If a change overtakes the copy, such as compaction,
//! retention, an election or a new topic, the round takes a new cut, and copies only the difference. What the last cut leaves
//! inexact is marked.

use std::{
    cell::RefCell,
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_client::{Admin, relay::BatchFetcher};
use ottla_types::{Saturate, TopicId, Uuid, WallMs};

use super::{
    Key, ListedTopic, Options,
    cut::{self, Cut, Wanted},
    losses::forget_outdated,
    marks::Marks,
    packer::Packer,
    records::Copied,
    topics::Scope,
};
use crate::{
    Error,
    archive::Archive,
    state::{MarkKind, Part, State, Version},
};

/// The largest difference between the clocks of two writers that is not reported.
const MAX_CLOCK_LAG_MS: i64 = 10_000;
const MAX_CUTS: usize = 3;

pub(super) struct Round<'a> {
    pub(super) archive: &'a Archive,
    pub(super) packer: &'a Packer<'a>,
    pub(super) admin: &'a Admin,
    pub(super) fetcher: BatchFetcher,
    /// The fetcher for requests with many partitions.
    pub(super) prefetcher: BatchFetcher,
    pub(super) options: &'a Options,
    pub(super) clock: &'a dyn Fn() -> WallMs,
    pub(super) budget: Duration,
    /// The time of the new state.
    pub(super) time: i64,
    /// The time up to which each topic was erased from the states.
    pub(super) erased: BTreeMap<TopicId, i64>,
    /// The chunks and segments that are missing or damaged in the bucket.
    pub(super) lost_chunks: &'a BTreeSet<String>,
    pub(super) lost_segments: &'a BTreeSet<Uuid>,
    /// The number of rounds until the history of each unchanged log is checked again. A log is absent until its first check.
    pub(super) next_checks: BTreeMap<Key, usize>,
    pub(super) problems: RefCell<Vec<Error>>,
}

impl Round<'_> {
    /// The clock, but never before the time of the state.
    pub(super) fn now(&self) -> i64 {
        self.wall().max(self.time)
    }

    pub(super) fn wall(&self) -> i64 {
        (self.clock)().0
    }

    /// The end of a budget that begins now.
    pub(super) fn deadline(&self) -> i64 {
        self.wall()
            .saturating_add(self.budget.as_millis().saturate())
    }

    pub(super) fn is_clock_behind(&self) -> bool {
        self.time.saturating_sub(self.wall()) > MAX_CLOCK_LAG_MS
    }

    pub(super) const fn part<T>(&self, value: T) -> Part<T> {
        Part {
            read_at: self.time,
            value,
        }
    }

    pub(super) fn report(&self, problem: Error) {
        self.problems.borrow_mut().push(problem);
    }

    /// The value of a step that has succeeded. A failure is reported.
    pub(super) fn succeeded<T>(&self, result: Result<T, Error>) -> Option<T> {
        result.map_err(|error| self.report(error)).ok()
    }

    /// The state that follows `previous`. `kept` has the times of the backups in the bucket.
    pub(super) async fn read(
        &mut self,
        previous: &State,
        topics: &[ListedTopic],
        kept: &[i64],
    ) -> State {
        let mut state = State {
            time: self.time,
            version: Version::V3,
            ..previous.clone()
        };
        let mut marks = Marks::new(previous, kept, self.time);
        let mut scope = Scope::new(topics, previous, self.options);
        let mut copied = Copied::default();
        for attempt in 1..=MAX_CUTS {
            let (is_last, reported) = (attempt == MAX_CUTS, self.problems.get_mut().len());
            let before = self.succeeded(self.metadata(&scope).await);
            if let Some(metadata) = &before {
                scope.update(metadata);
            }
            scope.apply(&mut state);
            self.read_settings(&mut state, scope.topics()).await;
            let mut cut = self.cut(&mut state, previous).await;
            // The ACLs and quotas are read after the cut, so that no record is newer than the rules that guard it.
            self.read_cluster_settings(&mut state, &mut marks).await;
            forget_outdated(&mut state, &marks);
            // The cut asks by name, so it holds only for the topics whose ids are the same before and after it.
            let Some((before, after)) = before.zip(self.succeeded(self.metadata(&scope).await))
            else {
                copied = Copied::default();
                marks.add(
                    MarkKind::Stale,
                    None,
                    None,
                    "the topics could not be listed",
                );
                break;
            };
            if scope.update(&after) && !is_last {
                self.problems.get_mut().truncate(reported);
                continue;
            }
            scope.apply(&mut state);
            self.check_metadata(&mut state, scope.topics(), &mut cut.bounds, &mut marks)
                .await;
            copied = Box::pin(self.copy_records(&mut state, &before, &cut.bounds, is_last)).await;
            self.read_losses_again(&mut marks).await;
            self.next_checks.extend(copied.next_checks.drain(..));
            for ((topic, partition), detail) in &copied.losses {
                marks.add(
                    MarkKind::RecordsLost,
                    Some(*topic),
                    Some(*partition),
                    detail,
                );
            }
            if !copied.wants_new_cut {
                Box::pin(self.check_offset_logs(&mut state, &after, &mut marks)).await;
                Box::pin(self.mark_copies(&state, &after, &mut marks)).await;
                if let Some(unproved) = &cut.unproved {
                    marks.add_unproved(unproved);
                }
                for topic in scope.topics().iter().filter(|it| it.is_being_undeleted) {
                    let detail = "its undelete may not have ended the transactions that were open at its deletion";
                    marks.add(MarkKind::UnprovedCut, Some(topic.id), None, detail);
                }
                break;
            }
        }
        let ids = BTreeSet::from_iter(state.topics.iter().map(|it| it.id));
        self.next_checks.retain(|key, _| ids.contains(&key.0));
        state.groups.retain_mut(|group| {
            group.offsets.value.retain(|it| ids.contains(&it.topic));
            !group.offsets.value.is_empty()
        });
        state.marks = marks.finish(&state, &copied.statuses);
        state
    }

    async fn cut(&self, state: &mut State, previous: &State) -> Cut {
        // Offsets from an earlier cut of this round would pass for current ones.
        state.groups.clone_from(&previous.groups);
        state.groups_listed_at = previous.groups_listed_at.min(Some(previous.time));
        for group in &mut state.groups {
            group.offsets.read_at = group.offsets.read_at.min(previous.time);
        }
        let registries = state.topics.iter().filter(|it| it.is_registry);
        let wanted = Wanted {
            last: registries.map(|it| it.id).collect(),
        };
        let (now, mut problems) = (|| self.now(), Vec::new());
        let cut = Box::pin(cut::take(self.admin, state, &wanted, &now, &mut problems)).await;
        self.problems.borrow_mut().append(&mut problems);
        state.cut_ended_at = cut.ended_at;
        state.next_producer_id = state.next_producer_id.max(cut.next_producer_id);
        cut
    }
}
