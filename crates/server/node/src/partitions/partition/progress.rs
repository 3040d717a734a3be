//! The replication state of a partition, and the requests that wait for it to change.

use std::{collections::VecDeque, ops::Range, sync::Arc};

use ottla_metadata::LogCondition;
use ottla_types::{ErrorCode, LeaderEpoch, Mono, Offset};

use super::{
    ReadBound,
    arrivals::Arrivals,
    in_sync::Confirmations,
    role::{LeaderAndIsr, Role},
    tail::Tail,
    uncommitted_bytes::UncommittedBytes,
};
use crate::partitions::{fetch_wait::FetchWait, output::Output};

/// The most uncommitted appends of a partition for which P3 is asserted. It bounds the memory while a follower stalls.
const MAX_CHECKED_APPENDS: usize = 256;

/// A waiting fetch, and the offset up to which it reads.
type Waiter = (Arc<FetchWait>, ReadBound);

/// The state machine of the leader or follower, and the waiting fetches. The lock of this value is never held
/// during a call that may wait for a disk.
pub(super) struct Progress {
    pub(super) role: Role,
    /// A change of the role that waits for the end of an append.
    pub(super) next_role: Option<Box<LeaderAndIsr>>,
    /// Fetches of consumers, which wait for the high watermark.
    fetches: Vec<Waiter>,
    /// Fetches of followers, which wait for the log end.
    followers: Vec<Waiter>,
    pub(super) confirmations: Confirmations,
    /// The last stable offset when the high watermark last rose.
    pub(super) stable_end: Offset,
    pub(super) uncommitted: UncommittedBytes,
    /// The client ids of recent writers with `acks=0`, each with the offset of its last batch.
    pub(super) unacknowledged: Vec<(Box<str>, Offset)>,
    pub(super) tail: Tail,
    pub(super) arrivals: Arrivals,
    pub(super) condition: LogCondition,
    /// Whether the log dates from a time when the other replicas did not keep their tombstones for it.
    pub(super) may_lack_deletions: bool,
    /// The offsets that no replica has.
    pub(super) lost: Box<[Range<Offset>]>,
    /// Whether the loss of other offsets is acknowledged, so that they are about to become a gap.
    pub(super) is_giving_up: bool,
    /// The end of the last pause of the process, and the log end at the first `acks=1` write after it.
    pub(super) after_pause: (Mono, Offset),
    /// The end offsets of the uncommitted appends that have to be synced, for the assertion of P3.
    pub(super) awaiting_sync: VecDeque<Offset>,
}

/// The conditions that the leader state machine sets for an append.
#[derive(Clone, Copy, Debug)]
pub(super) struct AppendTerms {
    /// Leader epoch for the batch headers.
    pub(super) leader_epoch: LeaderEpoch,
    /// The error for appends with `acks=all`, if there are fewer in-sync replicas than `min.insync.replicas`.
    pub(super) for_acks_all: Result<(), ErrorCode>,
}

/// An append with `acks=all` is committed when the high watermark reaches `offset` in `leader_epoch`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct CommitWait {
    pub(crate) offset: Offset,
    pub(crate) leader_epoch: LeaderEpoch,
}

impl Progress {
    pub(super) fn new(now: Mono, role: Role) -> Self {
        Self {
            role,
            next_role: None,
            fetches: Vec::new(),
            followers: Vec::new(),
            confirmations: Confirmations::default(),
            stable_end: Offset::NONE,
            uncommitted: UncommittedBytes::default(),
            unacknowledged: Vec::new(),
            tail: Tail::Unknown,
            arrivals: Arrivals::new(now),
            condition: LogCondition::Intact,
            may_lack_deletions: false,
            lost: Box::default(),
            is_giving_up: false,
            after_pause: (Mono(0), Offset::NONE),
            awaiting_sync: VecDeque::new(),
        }
    }

    pub(super) fn append_terms(&self) -> Result<AppendTerms, ErrorCode> {
        match &self.role {
            Role::Leader(leader) => Ok(AppendTerms {
                leader_epoch: leader.leader_epoch(),
                for_acks_all: leader.check_enough_replicas(),
            }),
            Role::Follower(_) => Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
        }
    }

    /// Reports an append of `bytes` after which the log ends at `end`. With `waits_for_sync`, the high
    /// watermark does not pass the append before it is synced.
    pub(super) fn appended(
        &mut self,
        end: Offset,
        bytes: i64,
        waits_for_sync: bool,
        out: &mut Vec<Output>,
    ) {
        self.uncommitted.add(end, bytes);
        if let Some(leader) = self.role.leader() {
            leader.appended(end, waits_for_sync);
        }
        if waits_for_sync && self.awaiting_sync.len() < MAX_CHECKED_APPENDS {
            self.awaiting_sync.push_back(end);
        }
        wake_satisfied(&mut self.followers, bytes, out);
    }

    /// Asserts that the high watermark acknowledges no append that has to be synced and ends after `durable_end` (P3).
    pub(super) fn assert_commits_are_durable(&mut self, durable_end: impl Fn() -> Offset) {
        if !matches!(&self.role, Role::Leader(leader) if leader.settings().sync_for_ack) {
            return self.awaiting_sync.clear();
        }
        let watermark = self.role.high_watermark();
        while let Some(end) = self.awaiting_sync.pop_front_if(|end| *end <= watermark) {
            let durable_end = durable_end();
            assert!(
                end <= durable_end,
                "P3: an append up to {end} is acknowledged, but the log is durable only up to {durable_end}"
            );
        }
    }

    const fn waiting_for(&mut self, bound: ReadBound) -> &mut Vec<Waiter> {
        match bound {
            ReadBound::LogEnd => &mut self.followers,
            ReadBound::HighWatermark | ReadBound::LastStable => &mut self.fetches,
        }
    }

    pub(super) fn subscribe(&mut self, wait: &Arc<FetchWait>, bound: ReadBound) {
        self.waiting_for(bound).push((Arc::clone(wait), bound));
    }

    /// Wakes the fetches that read up to `bound`, however many bytes they lack. `condition` is evaluated only if there
    /// are any.
    pub(super) fn wake_fetches_if(
        &mut self,
        bound: ReadBound,
        condition: impl FnOnce() -> bool,
        out: &mut Vec<Output>,
    ) {
        let waiting = self.waiting_for(bound);
        if waiting.iter().any(|(_, it)| *it == bound) && condition() {
            let woken = waiting.extract_if(.., |(_, it)| *it == bound);
            out.extend(woken.filter_map(|(wait, _)| wait.wake()).map(Output::Wake));
        }
    }

    pub(super) fn unsubscribe(&mut self, wait: &Arc<FetchWait>) {
        for waiting in [&mut self.fetches, &mut self.followers] {
            waiting.retain(|(other, _)| !Arc::ptr_eq(other, wait));
        }
    }

    /// Wakes the consumers' fetches that have enough bytes to read, after the high watermark has risen.
    pub(super) fn wake_satisfied_fetches(&mut self, out: &mut Vec<Output>) {
        let bytes = self.uncommitted.committed(self.role.high_watermark());
        wake_satisfied(&mut self.fetches, bytes, out);
    }

    /// Wakes all fetches.
    pub(super) fn wake_all_fetches(&mut self, out: &mut Vec<Output>) {
        let waiting = self.fetches.drain(..).chain(self.followers.drain(..));
        let woken = waiting.filter_map(|(wait, _)| wait.wake());
        out.extend(woken.map(Output::Wake));
    }

    /// Wakes the produce requests whose appends are committed or have failed.
    pub(super) fn wake_completed_appends(&mut self, out: &mut Vec<Output>) {
        if let Some(leader) = self.role.leader() {
            let completed = leader.completed().into_iter();
            out.extend(completed.map(|(token, _)| Output::Wake(token)));
        }
    }
}

/// Counts `bytes` for each fetch, and wakes those that have enough.
fn wake_satisfied(waiting: &mut Vec<Waiter>, bytes: i64, out: &mut Vec<Output>) {
    waiting.retain(|(wait, _)| match wait.arrived(bytes) {
        Some(token) => {
            out.push(Output::Wake(token));
            false
        }
        None => true,
    });
}
