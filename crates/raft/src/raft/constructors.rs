//! The constructors, and the first role. Rustdoc lists methods in the order of their modules, so these come first.

use std::collections::VecDeque;

use ottla_types::LeaderEpoch;

use super::{Detection, FirstElection, LostRecords, Raft, first_election};
use crate::{
    log::LogView,
    peers::Peers,
    replica::{ElectionState, VoterHistory},
    role::{Role, Unattached},
    start::{RaftStart, StartError},
    timing::Jitter,
};

impl Raft {
    /// A state machine in the role that follows from the stored election state.
    ///
    /// A node that led the stored epoch, or voted for itself in it, does not resume that role, since it may
    /// have lost records of that epoch. It can lead in a later epoch only (Q5).
    ///
    /// # Errors
    /// [`StartError`] if the parts of `start` contradict each other, or the timeouts cannot work.
    pub fn try_new(start: RaftStart) -> Result<Self, StartError> {
        start.check().map(|()| Self::new(start))
    }

    /// Like [`Self::try_new`], but accepts any state that is safe. A voter that is listed twice counts once. With records
    /// and the default election state, the node [recovers its lost vote](Self::recover_lost_vote).
    ///
    /// # Panics
    /// If the epochs or snapshots of the log contradict its offsets, since the node could then lose committed records.
    #[doc(hidden)]
    #[must_use]
    pub fn new(start: RaftStart) -> Self {
        Self::with_precautions(start, None, FirstElection::Unguarded)
    }

    /// Like [`Self::new`], for a log that may have lost records. Until they are back, the node does not stand for
    /// election, and votes as if it still had them (Q8). The caller must remember the loss across restarts.
    /// `first` guards the election that begins the log.
    ///
    /// # Panics
    /// In the same cases as [`Self::new`].
    #[must_use]
    pub fn with_precautions(
        start: RaftStart,
        lost: Option<LostRecords>,
        first: FirstElection,
    ) -> Self {
        let first_id = start.first_request_id();
        let has_lost_vote =
            start.election == ElectionState::default() && start.log.last_epoch() > LeaderEpoch(0);
        let mut voters = VoterHistory::new(start.voters);
        for (offset, set) in start.voter_changes {
            voters.appended(offset, set);
        }
        let log = LogView::checked(start.log);
        let mut raft = Self {
            local: start.local,
            voters,
            timing: start.timing,
            jitter: Jitter::new(start.seed),
            now: start.now,
            election: start.election,
            persisting: None,
            high_watermark: log.latest_snapshot().map(|snapshot| snapshot.end_offset),
            log,
            sync_queued: false,
            role: Role::Unattached(Unattached {
                election_deadline: None,
            }),
            peers: Peers::new(first_id),
            last_asked: 0,
            outputs: VecDeque::new(),
            halted: false,
            expects_log: false,
            guard: first_election::Guard::new(first, start.now),
            doubts_log: false,
            lost,
            survey: None,
            detection: Detection::default(),
            suspected_epoch: None,
            ended_epoch: None,
            split_votes: 0,
        };
        raft.begin();
        if has_lost_vote {
            raft.recover_lost_vote();
        }
        raft
    }

    fn begin(&mut self) {
        let stored = self.election;
        if stored.epoch < self.log.last_epoch() {
            self.become_unattached(self.log.last_epoch());
        } else if self.is_sole_voter() {
            self.become_prospective();
        } else if stored.leader == Some(self.local.id) {
            self.become_resigned(Vec::new());
        } else if let Some(leader) = stored.leader {
            self.become_follower(stored.epoch, leader);
        } else {
            self.wait_for_election();
        }
        self.proceed();
    }
}
