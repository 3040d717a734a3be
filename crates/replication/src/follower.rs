//! Follower side of one partition.
//!
//! Responsible for the position of the next fetch, for the offset to truncate to, and for the follower's high
//! watermark. Not responsible for the log itself: the caller appends, truncates and syncs it, and reports
//! that here.
//!
//! F1  the fetch offset is the log end; with `sync_before_fetch`, there is no fetch until the log is synced
//!     to its end
//! F2  the high watermark never exceeds the log end
//!
//! Spec: KIP-101, KIP-279, KIP-595 (diverging epochs), KIP-320 (fencing).

use ottla_types::{BrokerId, ErrorCode, LeaderEpoch, Offset};

use crate::start::StartError;

/// Where an epoch ends in a log: the epoch and the offset after its last record.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct EpochEnd {
    /// Epoch; `NONE` if the log has no epoch as old as the one asked for.
    pub epoch: LeaderEpoch,
    /// Offset after the epoch's last record; `NONE` when unknown.
    pub end: Offset,
}

/// The initial state of a [`Follower`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FollowerStart {
    /// Leader to fetch from.
    pub leader: BrokerId,
    /// Its epoch.
    pub leader_epoch: LeaderEpoch,
    /// First offset of the local log.
    pub log_start: Offset,
    /// End of the local log.
    pub log_end: Offset,
    /// Up to where the local log is durable.
    pub synced_end: Offset,
    /// Epoch of the last local record, `NONE` when there is none.
    pub last_epoch: LeaderEpoch,
    /// High watermark known locally.
    pub high_watermark: Offset,
    /// Whether the log must be synced up to the fetch offset before a fetch, since the leader takes it as
    /// durable.
    pub sync_before_fetch: bool,
}

/// The parameters of the next fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchPosition {
    /// Leader to ask.
    pub leader: BrokerId,
    /// Its leader epoch, as far as this follower knows.
    pub leader_epoch: LeaderEpoch,
    /// First offset wanted.
    pub offset: Offset,
    /// Epoch of the record before it, `NONE` when there is none.
    pub last_fetched_epoch: LeaderEpoch,
    /// First offset held.
    pub log_start: Offset,
}

/// The caller's next step after a refused fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reaction {
    /// Fetch the same again at once.
    Retry,
    /// Fetch again after `replica.fetch.backoff.ms`.
    RetryLater,
    /// Ask the leader where its log starts and ends, then call [`Follower::out_of_range`].
    AskBounds,
    /// Do not fetch until metadata names another leader epoch.
    AwaitMetadata,
}

/// A follower of one partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Follower {
    leader: BrokerId,
    leader_epoch: LeaderEpoch,
    log_start: Offset,
    log_end: Offset,
    synced_end: Offset,
    last_epoch: LeaderEpoch,
    high_watermark: Offset,
    /// The high watermark of the leader, once it has told it in this leader epoch.
    leader_high_watermark: Option<Offset>,
    sync_before_fetch: bool,
    state: State,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Fetching,
    Truncating,
    AskingBounds,
    AwaitingMetadata,
}

impl Follower {
    /// A new follower.
    ///
    /// # Errors
    /// [`StartError`] if an offset is outside the log, or the log has records but no `last_epoch`.
    pub fn try_new(start: FollowerStart) -> Result<Self, StartError> {
        start.check().map(|()| Self::new(start))
    }

    /// Like [`Self::try_new`], but accepts any state. Offsets are limited to the log. Without `last_epoch`, the leader cannot
    /// find a divergence, so use that only for records from before Kafka 0.11.
    #[doc(hidden)]
    #[must_use]
    pub fn new(start: FollowerStart) -> Self {
        Self {
            leader: start.leader,
            leader_epoch: start.leader_epoch,
            log_start: start.log_start,
            log_end: start.log_end,
            synced_end: start.synced_end.min(start.log_end),
            last_epoch: start.last_epoch,
            high_watermark: start.high_watermark.max(start.log_start).min(start.log_end),
            leader_high_watermark: None,
            sync_before_fetch: start.sync_before_fetch,
            state: State::Fetching,
        }
    }

    /// Leader to fetch from.
    #[must_use]
    pub const fn leader(&self) -> BrokerId {
        self.leader
    }

    /// Epoch it leads in.
    #[must_use]
    pub const fn leader_epoch(&self) -> LeaderEpoch {
        self.leader_epoch
    }

    /// The leader's high watermark as last reported, or the end of the local log if that is lower.
    #[must_use]
    pub const fn high_watermark(&self) -> Offset {
        self.high_watermark
    }

    /// End of the local log.
    #[must_use]
    pub const fn log_end(&self) -> Offset {
        self.log_end
    }

    /// Whether this follower may lack committed records. True until the leader has reported its
    /// high watermark.
    #[must_use]
    pub fn is_behind(&self) -> bool {
        self.leader_high_watermark
            .is_none_or(|committed| committed > self.log_end)
    }

    /// The number of committed records that this follower lacks, by the leader's last response. `None` before the
    /// first response in this leader epoch.
    #[must_use]
    pub fn lag(&self) -> Option<i64> {
        let committed = self.leader_high_watermark?;
        Some(committed.0.saturating_sub(self.log_end.0).max(0))
    }

    /// Whether the log must be synced before the next fetch.
    #[must_use]
    pub fn needs_sync(&self) -> bool {
        self.sync_before_fetch && self.synced_end < self.log_end
    }

    /// The position of the next fetch; `None` while this follower waits for a truncation, a sync,
    /// the bounds of the leader's log, or metadata. If the position is not in the leader's log, the
    /// leader answers where the logs diverge.
    #[must_use]
    pub fn next_fetch(&self) -> Option<FetchPosition> {
        if self.state != State::Fetching || self.needs_sync() {
            return None;
        }
        Some(FetchPosition {
            leader: self.leader,
            leader_epoch: self.leader_epoch,
            offset: self.log_end,
            last_fetched_epoch: self.last_epoch,
            log_start: self.log_start,
        })
    }

    /// Fetched records were appended: the log ends at `end`, its last record is of `last_epoch`.
    pub fn appended(&mut self, end: Offset, last_epoch: LeaderEpoch) {
        self.log_end = self.log_end.max(end);
        self.last_epoch = last_epoch;
    }

    /// The local log is durable up to `end`.
    pub fn synced(&mut self, end: Offset) {
        self.synced_end = self.synced_end.max(end.min(self.log_end));
        self.assert_within_log();
    }

    /// A fetch response has the leader's high watermark and log start. To be called after its records were
    /// appended. Returns the high watermark of this follower if it has risen.
    pub fn leader_reported(&mut self, high_watermark: Offset, log_start: Offset) -> Option<Offset> {
        self.leader_high_watermark = Some(high_watermark);
        self.log_start = self.log_start.max(log_start.min(self.log_end));
        let reached = high_watermark.max(self.log_start).min(self.log_end);
        if reached <= self.high_watermark {
            return None;
        }
        self.high_watermark = reached;
        self.assert_within_log();
        Some(reached)
    }

    /// The leader's log diverges from this one. `leader` is the largest epoch in the leader's log up to the
    /// epoch that was fetched, and where it ends. `local` is the same for the local log and `leader.epoch`:
    /// the largest epoch up to it, and its end; if all local epochs are newer, `leader.epoch` and the start
    /// of the first one; `None` if the local log has no epochs.
    ///
    /// Returns the offset to truncate to. The caller truncates the log, calls [`Follower::truncated`] and
    /// fetches again; the logs may diverge again at an older epoch.
    pub fn diverged(&mut self, leader: EpochEnd, local: Option<EpochEnd>) -> Offset {
        self.state = State::Truncating;
        let target = if leader.end == Offset::NONE {
            self.high_watermark
        } else {
            match local {
                // The local log lacks the leader's epoch: truncate to the end of the local epoch before it.
                Some(local) if local.epoch < leader.epoch => local.end,
                Some(local) => local.end.min(leader.end),
                None => leader.end,
            }
        };
        // The log start may belong to the discarded history, so it is no lower bound.
        target.min(self.log_end).max(Offset(0))
    }

    /// The log was truncated: it ends at `end`, and its last record is of `last_epoch`, `NONE` if it is
    /// empty. The high watermark is lowered to `end` if it is above.
    pub fn truncated(&mut self, end: Offset, last_epoch: LeaderEpoch) {
        self.log_end = end;
        self.log_start = self.log_start.min(end);
        self.last_epoch = last_epoch;
        self.synced_end = self.synced_end.min(end);
        self.high_watermark = self.high_watermark.min(end);
        self.state = State::Fetching;
        self.assert_within_log();
    }

    /// The truncation has failed, or the leader has not said where its log starts and ends.
    /// Fetching resumes, and will run into the same condition again.
    pub fn not_truncated(&mut self) {
        if matches!(self.state, State::Truncating | State::AskingBounds) {
            self.state = State::Fetching;
        }
    }

    /// The log was emptied, and begins at `start` now, where the leader's log starts.
    pub fn restarted(&mut self, start: Offset) {
        self.log_start = start;
        self.log_end = start;
        self.synced_end = start;
        self.high_watermark = start;
        self.last_epoch = LeaderEpoch::NONE;
        self.state = State::Fetching;
    }

    /// The leader refused a fetch.
    pub fn refused(&mut self, code: ErrorCode) -> Reaction {
        match code {
            ErrorCode::CORRUPT_MESSAGE => Reaction::Retry,
            ErrorCode::OFFSET_OUT_OF_RANGE => {
                self.state = State::AskingBounds;
                Reaction::AskBounds
            }
            ErrorCode::FENCED_LEADER_EPOCH => {
                self.state = State::AwaitingMetadata;
                Reaction::AwaitMetadata
            }
            _ => Reaction::RetryLater,
        }
    }

    /// Where the leader's log starts and ends, after [`Reaction::AskBounds`]. An answer that comes when
    /// another leader epoch has begun changes nothing.
    pub fn out_of_range(&mut self, leader_start: Offset, leader_end: Offset) -> OutOfRange {
        if self.state != State::AskingBounds {
            return OutOfRange::FetchAgain;
        }
        self.state = State::Truncating;
        if leader_end < self.log_end {
            OutOfRange::TruncateTo(leader_end)
        } else if self.log_end < leader_start {
            OutOfRange::RestartAt(leader_start)
        } else {
            self.state = State::Fetching;
            OutOfRange::FetchAgain
        }
    }

    /// The metadata has this leader and epoch. With a newer epoch, fetching starts again at the end of the
    /// local log; an older one is ignored.
    pub fn leader_changed(&mut self, leader: BrokerId, leader_epoch: LeaderEpoch) {
        if leader_epoch > self.leader_epoch {
            self.leader = leader;
            self.leader_epoch = leader_epoch;
            self.leader_high_watermark = None;
            self.state = State::Fetching;
        }
    }

    /// The setting [`FollowerStart::sync_before_fetch`] has changed.
    pub fn sync_before_fetch_changed(&mut self, sync_before_fetch: bool) {
        self.sync_before_fetch = sync_before_fetch;
    }

    fn assert_within_log(&self) {
        assert!(self.synced_end <= self.log_end, "F1");
        assert!(self.high_watermark <= self.log_end, "F2");
    }
}

/// The caller's next step after the leader's answer to [`Reaction::AskBounds`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OutOfRange {
    /// The leader's log is shorter: truncate to its end, then call [`Follower::truncated`].
    TruncateTo(Offset),
    /// The leader's log starts later: empty the log, let it begin there, then call [`Follower::restarted`].
    RestartAt(Offset),
    /// The fetch offset is within the leader's log by now, or this follower no longer waits for the
    /// bounds.
    FetchAgain,
}

#[cfg(test)]
mod tests;
