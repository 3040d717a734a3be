//! [`CommitGate`]: lets the backup hold back the commits of transactions, and see whether any has run.
//!
//! Responsible for the holds, and for a stamp of each transaction coordinator that can be read while its disk hangs. The
//! requests that are held back wait in their coordinators.
//!
//! H1  a coordinator's sequence changes before a commit begins, and the commit is unfinished until all its markers are
//!     committed. So no marker of another commit is written between two stamps with the same sequence
//! H2  H1 does not depend on the holds, so a lease may end at any time
//! H3  a commit waits for one lease at most, however many holds follow each other

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_tiering::cut::CommitStamp;
use ottla_types::{ErrorCode, Mono, TopicPartition};
use parking_lot::Mutex;

use crate::messages::CoordinatorPlace;

/// The most holds at a time. A cluster has one writer of backups, or two during a takeover.
const MAX_HOLDS: usize = 16;
/// The age from which a commit counts as stuck, as with a partition that has no leader.
const STUCK_AFTER: Duration = Duration::from_secs(2);

#[derive(Debug, Default)]
pub(crate) struct CommitGate(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    /// The end of each hold's lease.
    holds: BTreeMap<i64, Mono>,
    coordinators: BTreeMap<CoordinatorPlace, Commits>,
}

#[derive(Debug, Default)]
struct Commits {
    sequence: i64,
    /// The start and the partitions of each unfinished commit, by transactional id.
    unfinished: BTreeMap<Arc<str>, (Mono, Vec<TopicPartition>)>,
    /// Whether the coordinator has met a hold since the last release.
    is_waiting: bool,
}

impl CommitGate {
    /// Begins a hold. Repeating the call does not extend its lease.
    pub(crate) fn hold(&self, now: Mono, id: i64, lease: Duration) -> Result<(), ErrorCode> {
        let holds = &mut self.0.lock().holds;
        holds.retain(|_, end| *end > now);
        if holds.len() >= MAX_HOLDS {
            return Err(ErrorCode::THROTTLING_QUOTA_EXCEEDED);
        }
        holds.entry(id).or_insert(now + lease);
        Ok(())
    }

    /// Ends a hold, and returns the coordinators that must be told.
    pub(crate) fn release(&self, id: i64) -> Vec<CoordinatorPlace> {
        let mut state = self.0.lock();
        state.holds.remove(&id);
        let all = state.coordinators.iter_mut();
        all.filter_map(|(place, it)| std::mem::take(&mut it.is_waiting).then_some(*place))
            .collect()
    }

    /// The stamps of the loaded coordinators.
    pub(crate) fn stamps(&self, now: Mono) -> Vec<(CoordinatorPlace, CommitStamp)> {
        let state = self.0.lock();
        let stamps = state.coordinators.iter().map(|(place, commits)| {
            let unfinished = || commits.unfinished.values();
            let partitions = BTreeSet::from_iter(unfinished().flat_map(|it| &it.1));
            let stamp = CommitStamp {
                partition: place.index.0,
                leader_epoch: place.leader_epoch.0,
                sequence: commits.sequence,
                unfinished: partitions.into_iter().cloned().collect(),
                is_draining: unfinished().any(|it| now < it.0 + STUCK_AFTER),
            };
            (*place, stamp)
        });
        stamps.collect()
    }

    /// Adds a coordinator that has been loaded, with the commits that its predecessor had begun.
    pub(super) fn add(
        &self,
        now: Mono,
        place: CoordinatorPlace,
        sequence: i64,
        unfinished: impl Iterator<Item = (Arc<str>, Vec<TopicPartition>)>,
    ) {
        let commits = Commits {
            sequence,
            unfinished: unfinished.map(|(id, it)| (id, (now, it))).collect(),
            is_waiting: false,
        };
        self.0.lock().coordinators.insert(place, commits);
    }

    pub(super) fn remove(&self, place: CoordinatorPlace) {
        self.0.lock().coordinators.remove(&place);
    }

    /// The end of the last lease, if commits are held back. The next release then returns this coordinator.
    pub(super) fn held_until(&self, now: Mono, place: CoordinatorPlace) -> Option<Mono> {
        let mut state = self.0.lock();
        let end = *state.holds.values().max().filter(|end| **end > now)?;
        state.coordinators.get_mut(&place)?.is_waiting = true;
        Some(end)
    }

    /// Notes a commit, before its first record is appended (H1).
    pub(super) fn begin(
        &self,
        now: Mono,
        place: CoordinatorPlace,
        id: &Arc<str>,
        partitions: Vec<TopicPartition>,
    ) {
        if let Some(commits) = self.0.lock().coordinators.get_mut(&place)
            && !commits.unfinished.contains_key(id)
        {
            commits.sequence = commits.sequence.wrapping_add(1);
            commits.unfinished.insert(Arc::clone(id), (now, partitions));
        }
    }

    /// Drops the commits that have all their markers, or have failed.
    pub(super) fn retain(&self, place: CoordinatorPlace, is_unfinished: impl Fn(&str) -> bool) {
        if let Some(commits) = self.0.lock().coordinators.get_mut(&place) {
            commits.unfinished.retain(|id, _| is_unfinished(id));
        }
    }
}
