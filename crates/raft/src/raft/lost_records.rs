//! A node whose log has lost records that it may have acknowledged (Q8).

use ottla_types::{BrokerId, Offset};

use super::Raft;
use crate::{
    io::Output,
    log::{EpochEnd, LogState, LogView},
    message::{Response, VoteRequest},
    replica::{ReplicaKey, VoterHistory},
    role::{Ballot, Role},
};

/// The records that a log has lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct LostRecords {
    /// The last epoch and the end of the log before the loss, or an upper bound of them.
    pub former_end: EpochEnd,
    /// Whether each other voter has all committed records, as in a quorum of two.
    pub are_others_complete: bool,
}

impl LostRecords {
    /// The loss of records before `former_end`.
    #[must_use]
    pub const fn before(former_end: EpochEnd) -> Self {
        Self {
            former_end,
            are_others_complete: false,
        }
    }
}

impl Raft {
    /// Whether this node still lacks records that it has lost.
    #[must_use]
    pub const fn lacks_records(&self) -> bool {
        self.lost.is_some()
    }

    /// Declares that this node may have run with another log since it wrote this one. It then votes, but does not stand
    /// for election until it has caught up with a leader. Call it before the first input. Returns false, and has no effect,
    /// on an observer, the only voter or an empty log.
    #[doc(hidden)]
    pub fn doubt_log(&mut self) -> bool {
        self.doubts_log = self.is_voter() && !self.is_sole_voter() && self.log.end() > Offset(0);
        self.doubts_log
    }

    /// Continues with a log that the caller has rebuilt, which must be synced. A leader resigns. `voters` and
    /// `voter_changes` are as in [`RaftStart`](crate::machine::RaftStart).
    ///
    /// # Panics
    /// In the same cases as [`Self::new`].
    pub fn replace_log(
        &mut self,
        log: LogState,
        voters: Vec<ReplicaKey>,
        voter_changes: Vec<(Offset, Vec<ReplicaKey>)>,
        lost: Option<LostRecords>,
    ) {
        self.outputs
            .retain(|it| !matches!(it, Output::HighWatermark(_)));
        for output in &mut self.outputs {
            if let Output::Respond {
                response: Response::Fetch(fetch),
                ..
            } = output
            {
                fetch.records_from = None;
            }
        }
        match &self.role {
            Role::Leader(_) => self.resign(),
            Role::Follower(follower) => self.follow(follower.leader),
            Role::Prospective(_) | Role::Candidate(_) => self.wait_for_election(),
            Role::Unattached(_) | Role::Resigned(_) => {}
        }
        self.log = LogView::checked(log);
        self.high_watermark = self.log.latest_snapshot().map(|it| it.end_offset);
        self.voters = VoterHistory::new(voters);
        for (offset, set) in voter_changes {
            self.voters.appended(offset, set);
        }
        self.lost = lost;
        self.proceed();
    }

    /// Declares that the records before `end` were known to be committed before this start, so that Q6 covers them.
    pub(crate) fn restore_high_watermark(&mut self, end: Offset) {
        self.high_watermark = self
            .high_watermark
            .max(Some(end).filter(|it| *it > Offset(0)));
    }

    /// Stops counting the vote and the acknowledged records of a voter whose log is lost.
    pub(crate) fn forget_promises_of(&mut self, voter: BrokerId) {
        match &mut self.role {
            Role::Prospective(election) | Role::Candidate(election) => {
                election.record(voter, Ballot::Unanswered);
            }
            Role::Leader(leader) => {
                let replicas = leader.progress.iter_mut().filter(|it| it.0.id == voter);
                replicas.for_each(|(_, progress)| progress.end = Offset(0));
            }
            Role::Unattached(_) | Role::Follower(_) | Role::Resigned(_) => {}
        }
    }

    /// Whether a candidate may lack committed records that this node has lost.
    pub(super) fn may_lack_lost_records(&self, candidate: &VoteRequest) -> bool {
        self.lost.is_some_and(|lost| {
            let EpochEnd { epoch, end } = lost.former_end;
            let is_complete = lost.are_others_complete && candidate.last_offset > Offset(0);
            !is_complete && (candidate.last_epoch, candidate.last_offset) < (epoch, end)
        })
    }

    /// Ends the loss once the log is as up to date as before, or has all that a leader has committed.
    pub(super) fn check_lost_records(&mut self) {
        if self.doubts_log && self.log.is_synced() && self.is_caught_up() {
            self.doubts_log = false;
            self.on_voters_changed();
        }
        let Some(lost) = self.lost.filter(|_| self.log.is_synced()) else {
            return;
        };
        let EpochEnd { epoch, end } = lost.former_end;
        if (self.log.last_epoch(), self.log.end()) >= (epoch, end) || self.is_caught_up() {
            self.lost = None;
            self.on_voters_changed();
        }
    }
}
