//! Transitions between the roles: the state that each one persists, and its outputs.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::{BrokerId, ErrorCode, LeaderEpoch, Offset};

use super::Raft;
use crate::{
    io::{Fault, Output},
    replica::{ElectionState, ReplicaKey},
    role::{Ballot, Election, Follower, Leader, Resigned, Role, Unattached, Work},
};

impl Raft {
    pub(super) fn set_election(&mut self, election: ElectionState) {
        if election != self.election {
            self.assert_next_election(&election);
            self.election = election;
            self.output(Output::PersistElection(election));
        }
    }

    /// Replaces the role. The parked fetches of a leader are answered with an error.
    pub(super) fn switch(&mut self, role: Role) {
        let old = std::mem::replace(&mut self.role, role);
        self.peers.forget();
        if let Role::Leader(leader) = old {
            self.output(Output::Resigned {
                epoch: leader.epoch,
            });
            for token in leader.parked.into_keys() {
                let response = self.refused_fetch(ErrorCode::NOT_LEADER_OR_FOLLOWER);
                self.respond(token, response);
            }
        }
    }

    /// Stays in the current epoch without following a leader. An election timer that runs already
    /// is kept.
    pub(super) fn wait_for_election(&mut self) {
        let fresh = self.election_deadline();
        let election_deadline = self.is_voter().then(|| match &self.role {
            Role::Unattached(state) => state.election_deadline.unwrap_or(fresh),
            Role::Resigned(state) if state.deadline > self.now => state.deadline,
            Role::Follower(state) if state.deadline > self.now => state.deadline,
            Role::Resigned(_)
            | Role::Follower(_)
            | Role::Prospective(_)
            | Role::Candidate(_)
            | Role::Leader(_) => fresh,
        });
        self.switch(Role::Unattached(Unattached { election_deadline }));
    }

    pub(super) fn become_unattached(&mut self, epoch: LeaderEpoch) {
        self.set_election(ElectionState::new(epoch));
        self.wait_for_election();
        self.output(Output::BecameUnattached { epoch });
    }

    /// Votes for `candidate`, and restarts the election timer, so that the candidate has time to win.
    pub(super) fn vote_for(&mut self, candidate: ReplicaKey) {
        self.set_election(ElectionState {
            voted: Some(candidate),
            ..self.election
        });
        let election_deadline = self.is_voter().then(|| self.election_deadline());
        self.switch(Role::Unattached(Unattached { election_deadline }));
    }

    /// Starts a pre-vote: asks whether this node would be elected before it begins a new epoch, which would
    /// depose the leader.
    pub(super) fn become_prospective(&mut self) {
        if !self.is_voter() || self.awaits_existing_log() || self.lacks_records() || self.doubts_log
        {
            self.switch(Role::Unattached(Unattached {
                election_deadline: None,
            }));
            return;
        }
        if let election_deadline @ Some(_) = self.first_election_delay() {
            self.switch(Role::Unattached(Unattached { election_deadline }));
            return;
        }
        let wait = self.jitter.up_to_twice(self.timing.election_timeout);
        let mut election = Election::new(self.voters.current(), self.now + wait);
        election.record(self.local.id, Ballot::Granted);
        let is_won = election.is_won();
        self.switch(Role::Prospective(election));
        if is_won {
            self.become_candidate();
        }
    }

    /// Ends a pre-vote that is lost or has timed out: follows the leader of the epoch again, if one is known.
    pub(super) fn abandon_pre_vote(&mut self) {
        match self
            .election
            .leader
            .filter(|leader| *leader != self.local.id)
        {
            Some(leader) => self.follow(leader),
            None => self.wait_for_election(),
        }
    }

    /// Asks for votes in a new epoch. This node's own vote counts once it is on the disk. If no other node votes,
    /// the vote and its result are written together.
    pub(super) fn become_candidate(&mut self) {
        let epoch = LeaderEpoch(self.election.epoch.0.saturating_add(1));
        let is_elected = self.is_sole_voter();
        self.set_election(ElectionState {
            epoch,
            leader: is_elected.then_some(self.local.id),
            voted: Some(self.local),
        });
        if is_elected {
            self.become_leader(vec![self.local.id]);
            return;
        }
        let wait = self.jitter.up_to_twice(self.timing.election_timeout);
        let election = Election::new(self.voters.current(), self.now + wait);
        self.switch(Role::Candidate(election));
        self.output(Output::BecameUnattached { epoch });
    }

    pub(super) fn on_election_persisted(&mut self) {
        let Some(persisted) = self.persisting.take() else {
            return;
        };
        if persisted != self.election {
            return;
        }
        if let Role::Candidate(election) = &mut self.role {
            election.record(self.local.id, Ballot::Granted);
            self.count_votes();
        }
    }

    pub(super) fn become_leader(&mut self, granting_voters: Vec<BrokerId>) {
        self.assert_elected(&granting_voters);
        let epoch = self.election.epoch;
        self.set_election(ElectionState {
            leader: Some(self.local.id),
            ..self.election
        });
        self.end_suspicion();
        let epoch_start = self.log.end();
        let others = self.other_voters();
        self.switch(Role::Leader(Leader {
            epoch,
            epoch_start,
            since: self.now,
            progress: BTreeMap::new(),
            next_begin: others.iter().map(|voter| (voter.id, self.now)).collect(),
            parked: BTreeMap::new(),
        }));
        self.output(Output::BecameLeader { epoch, epoch_start });
        self.output(Output::AppendLeaderChange {
            epoch,
            leader: self.local.id,
            voters: self.voters.current().iter().map(|voter| voter.id).collect(),
            granting_voters,
        });
    }

    pub(super) fn become_follower(&mut self, epoch: LeaderEpoch, leader: BrokerId) {
        let voted = self.election.voted.filter(|_| epoch == self.election.epoch);
        self.set_election(ElectionState {
            epoch,
            leader: Some(leader),
            voted,
        });
        self.follow(leader);
        self.output(Output::BecameFollower { epoch, leader });
    }

    pub(super) fn follow(&mut self, leader: BrokerId) {
        self.end_suspicion();
        let deadline = self.first_fetch_deadline();
        self.switch(Role::Follower(Follower {
            leader,
            deadline,
            has_fetched: false,
            leader_high_watermark: Offset::NONE,
            work: Work::Nothing,
        }));
    }

    pub(super) fn become_resigned(&mut self, preferred: Vec<ReplicaKey>) {
        let to_tell: BTreeSet<_> = self.other_voters().iter().map(|voter| voter.id).collect();
        let deadline = self.election_deadline();
        self.switch(Role::Resigned(Resigned {
            deadline,
            to_tell,
            preferred,
        }));
    }

    /// A message names the leader of `epoch`, which is not lower than this node's epoch. Returns false if
    /// that cannot be: another leader is known, or the message names this node, which does not lead `epoch`.
    pub(super) fn heard_of_leader(&mut self, epoch: LeaderEpoch, leader: BrokerId) -> bool {
        if epoch == self.election.epoch
            && let Some(known) = self.election.leader
        {
            if known != leader {
                self.output(Output::Fault(Fault::ConflictingLeader {
                    epoch,
                    known,
                    named: leader,
                }));
                return false;
            }
            let waits = matches!(self.role, Role::Unattached(_) | Role::Prospective(_));
            if waits && leader != self.local.id {
                self.follow(leader);
                self.output(Output::BecameFollower { epoch, leader });
            }
            return true;
        }
        if leader == self.local.id {
            // This node led that epoch before it was restarted, and cannot lead it again.
            if epoch > self.election.epoch {
                self.become_unattached(epoch);
            }
            return false;
        }
        self.become_follower(epoch, leader);
        true
    }
}
