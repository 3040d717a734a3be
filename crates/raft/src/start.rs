//! The state from which a machine starts, and its validation.

use std::{collections::BTreeSet, time::Duration};

use ottla_types::{BrokerId, LeaderEpoch, Mono, Offset, SplitMix64};

use crate::{
    io::RequestId,
    log::{EpochStart, LogState, SnapshotId},
    replica::{ElectionState, ReplicaKey},
    timing::Timing,
};

/// The longest timeout, so that no deadline overflows.
const TIMEOUT_MAX: Duration = Duration::from_hours(365 * 24);

/// The initial state of a [`Raft`](crate::machine::Raft) machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RaftStart {
    /// The current time.
    pub now: Mono,
    /// Id of this node, and directory id of its metadata log.
    pub local: ReplicaKey,
    /// The voters before the first record of the log: those of the latest snapshot, else the configured ones.
    pub voters: Vec<ReplicaKey>,
    /// Voter sets in the log after that, with the offsets of their records, ascending.
    pub voter_changes: Vec<(Offset, Vec<ReplicaKey>)>,
    /// The state of the last [`Output::PersistElection`](crate::machine::Output::PersistElection); the default at the first start.
    pub election: ElectionState,
    /// The log, durable up to its end. [`LogState::from_epochs`] builds it.
    pub log: LogState,
    /// Timeouts.
    pub timing: Timing,
    /// Seed of the election timers and of the request ids. Use a new one for each node and each start, so that a late
    /// response to an earlier run matches no request.
    pub seed: u64,
}

/// Why a [`RaftStart`] or a [`LogState`] cannot be right.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum StartError {
    /// The offsets of the log are negative, or in the wrong order.
    #[error("the log cannot start at offset {start} and end at offset {end}")]
    Bounds {
        /// First offset of the log.
        start: Offset,
        /// End of the log.
        end: Offset,
    },
    /// Neither the epochs nor the snapshot cover the record at this offset.
    #[error("the record at offset {0} has no epoch. Build the state with LogState::from_epochs")]
    MissingEpoch(Offset),
    /// An epoch is negative, is lower than the one before it or than that of the snapshot, or starts outside the log.
    #[error("epoch {} cannot start at offset {} of this log", .0.epoch, .0.start)]
    MisplacedEpoch(EpochStart),
    /// A snapshot ends outside the log, or the oldest one is newer than the latest.
    #[error("the snapshot of epoch {} that ends at offset {} does not fit the log", .0.epoch, .0.end_offset)]
    MisplacedSnapshot(SnapshotId),
    /// The log starts at this offset, and no snapshot has the records before it.
    #[error("the log starts at offset {0}, but there is no snapshot")]
    MissingSnapshot(Offset),
    /// The election state is older than the log, so it may lack a vote.
    #[error(
        "the election state has epoch {election}, but the log has records of epoch {log}. Pass the stored state; \
         if it is lost, pass the default one to Raft::new"
    )]
    OutdatedElection {
        /// Epoch of the election state.
        election: LeaderEpoch,
        /// Epoch of the last record.
        log: LeaderEpoch,
    },
    /// The id of this node or of a voter is negative.
    #[error("{0} is not a valid node id")]
    InvalidId(BrokerId),
    /// A voter set names this node twice.
    #[error("node {0} is listed twice among the voters")]
    DuplicateVoter(BrokerId),
    /// The voter set at this offset is empty, is not in the log, or is not after the one before it.
    #[error("the change of the voters at offset {0} is empty, out of order or beyond the log")]
    MisplacedVoters(Offset),
    /// The field of [`Timing`] with this name is zero.
    #[error("Timing::{0} must not be zero")]
    ZeroTimeout(&'static str),
    /// The field of [`Timing`] with this name is longer than a year.
    #[error("Timing::{0} must not be longer than a year")]
    LongTimeout(&'static str),
    /// Followers would give up an idle leader, which answers only after [`Timing::fetch_max_wait`].
    #[error("Timing::fetch_max_wait must be shorter than fetch_timeout and request_timeout")]
    FetchWaitTooLong,
}

impl RaftStart {
    pub(crate) fn check(&self) -> Result<(), StartError> {
        self.log.check()?;
        let (election, log) = (self.election.epoch, self.log.last_epoch());
        if election < log {
            return Err(StartError::OutdatedElection { election, log });
        }
        check_ids(&[self.local])?;
        check_ids(&self.voters)?;
        let mut previous = Offset::NONE;
        for (offset, voters) in &self.voter_changes {
            if *offset <= previous || *offset >= self.log.end || voters.is_empty() {
                return Err(StartError::MisplacedVoters(*offset));
            }
            check_ids(voters)?;
            previous = *offset;
        }
        check_timing(&self.timing)
    }

    /// The id of the first request of this run. It also depends on the stored state, for callers that repeat a seed.
    pub(crate) fn first_request_id(&self) -> RequestId {
        let epoch = u64::from(self.election.epoch.0.cast_unsigned());
        let parts = [self.now.0, epoch, self.log.end.0.cast_unsigned()];
        let mix = |mixed: u64, part: u64| SplitMix64::new(mixed).next() ^ part;
        let mixed = parts.into_iter().fold(self.seed, mix);
        // Ids stay below 2^48, so that a JSON number holds one exactly.
        RequestId(SplitMix64::new(mixed).next() >> 17)
    }
}

fn check_ids(replicas: &[ReplicaKey]) -> Result<(), StartError> {
    let mut seen = BTreeSet::new();
    for ReplicaKey { id, .. } in replicas {
        if *id < BrokerId(0) {
            return Err(StartError::InvalidId(*id));
        }
        if !seen.insert(*id) {
            return Err(StartError::DuplicateVoter(*id));
        }
    }
    Ok(())
}

fn check_timing(timing: &Timing) -> Result<(), StartError> {
    let timeouts = [
        ("election_timeout", timing.election_timeout),
        ("fetch_timeout", timing.fetch_timeout),
        ("request_timeout", timing.request_timeout),
    ];
    if let Some((name, _)) = timeouts.iter().find(|it| it.1 == Duration::ZERO) {
        return Err(StartError::ZeroTimeout(name));
    }
    let backoffs = [
        ("election_backoff_max", timing.election_backoff_max),
        ("retry_backoff", timing.retry_backoff),
    ];
    if let Some((name, _)) = timeouts
        .iter()
        .chain(&backoffs)
        .find(|it| it.1 > TIMEOUT_MAX)
    {
        return Err(StartError::LongTimeout(name));
    }
    if timing.fetch_max_wait >= timing.fetch_timeout.min(timing.request_timeout) {
        return Err(StartError::FetchWaitTooLong);
    }
    Ok(())
}

impl LogState {
    /// The state of a log that has one record for each of `epochs`. The records follow `snapshot`, or begin at offset 0.
    ///
    /// ```
    /// use ottla_raft::{LeaderEpoch, Offset, machine::LogState};
    ///
    /// let stored = [(LeaderEpoch(1), "x = 1"), (LeaderEpoch(1), "x = 2"), (LeaderEpoch(3), "y = 1")];
    /// let log = LogState::from_epochs(None, stored.iter().map(|record| record.0))?;
    /// assert_eq!((log.end, log.epochs.len()), (Offset(3), 2));
    /// # Ok::<(), ottla_raft::machine::StartError>(())
    /// ```
    ///
    /// # Errors
    /// [`StartError::MisplacedEpoch`] if the epochs fall, [`StartError::Bounds`] if the snapshot ends at a negative offset.
    pub fn from_epochs(
        snapshot: Option<SnapshotId>,
        epochs: impl IntoIterator<Item = LeaderEpoch>,
    ) -> Result<Self, StartError> {
        let start = snapshot.map_or(Offset(0), |it| it.end_offset);
        let mut log = Self {
            start,
            end: start,
            epochs: Vec::new(),
            oldest_snapshot: snapshot,
            latest_snapshot: snapshot,
        };
        for epoch in epochs {
            if log.epochs.last().is_none_or(|last| last.epoch != epoch) {
                let start = log.end;
                log.epochs.push(EpochStart { epoch, start });
            }
            log.end = log.end.next();
        }
        log.check().map(|()| log)
    }

    /// Refuses the states with which a node would misjudge another log, and so could lose committed records.
    /// [`Raft::new`](crate::machine::Raft::new) panics on these.
    ///
    /// # Errors
    /// The first such fault.
    #[doc(hidden)]
    pub fn check_safety(&self) -> Result<(), StartError> {
        let (start, end) = (self.start, self.end);
        if end < start {
            return Err(StartError::Bounds { start, end });
        }
        let snapshot = self.snapshot();
        let covered = snapshot.map_or(Offset(0), |it| it.end_offset);
        if let Some(snapshot) = snapshot.filter(|_| covered > end) {
            return Err(StartError::MisplacedSnapshot(snapshot));
        }
        let falls = |pair: &&[EpochStart; 2]| {
            pair[1].epoch < pair[0].epoch || pair[1].start < pair[0].start
        };
        if let Some([_, later]) = self.epochs.array_windows().find(falls) {
            return Err(StartError::MisplacedEpoch(*later));
        }
        let (Some(first), Some(last)) = (self.epochs.first(), self.epochs.last()) else {
            return match end > covered {
                true => Err(StartError::MissingEpoch(end.plus(-1))),
                false => Ok(()),
            };
        };
        if first.start > start.max(covered) {
            return Err(StartError::MissingEpoch(start.max(covered)));
        }
        if last.start > end || end > covered && snapshot.is_some_and(|it| last.epoch < it.epoch) {
            return Err(StartError::MisplacedEpoch(*last));
        }
        Ok(())
    }

    /// Refuses every state that no log can have.
    fn check(&self) -> Result<(), StartError> {
        let (start, end) = (self.start, self.end);
        if start < Offset(0) {
            return Err(StartError::Bounds { start, end });
        }
        self.check_safety()?;
        let latest = self.snapshot();
        if latest.is_none() && start > Offset(0) {
            return Err(StartError::MissingSnapshot(start));
        }
        let mut snapshots = self.oldest_snapshot.into_iter().chain(latest);
        if let Some(it) = snapshots.find(|it| it.end_offset < start || Some(*it) > latest) {
            return Err(StartError::MisplacedSnapshot(it));
        }
        if start < end && self.epochs.first().is_none_or(|it| it.start > start) {
            return Err(StartError::MissingEpoch(start));
        }
        let is_misplaced = |it: &&EpochStart| {
            let is_too_old =
                |snapshot: SnapshotId| it.start >= snapshot.end_offset && it.epoch < snapshot.epoch;
            it.epoch < LeaderEpoch(0) || it.start >= end || latest.is_some_and(is_too_old)
        };
        let misplaced = self.epochs.iter().find(is_misplaced);
        misplaced.map_or(Ok(()), |it| Err(StartError::MisplacedEpoch(*it)))
    }

    fn snapshot(&self) -> Option<SnapshotId> {
        self.latest_snapshot.or(self.oldest_snapshot)
    }

    pub(crate) fn last_epoch(&self) -> LeaderEpoch {
        let of_snapshot = self.snapshot().map_or(LeaderEpoch(0), |it| it.epoch);
        self.epochs
            .last()
            .map_or(of_snapshot, |it| it.epoch.max(of_snapshot))
    }
}
