//! The assertions of the invariants. They run in every build, and no message of a peer can fail them.

use ottla_types::{BrokerId, LeaderEpoch, Offset};

use super::Raft;
use crate::{message::VoteRequest, replica::ElectionState, role::Role};

impl Raft {
    /// Checks the invariants that hold after every input: the high watermark and the synced end lie
    /// within the log; a leader is the one that its election state names, and a follower follows
    /// that leader. [`Raft::handle`] calls it.
    ///
    /// # Panics
    /// When it does not hold: a bug of this crate, or of a caller that reported something that did
    /// not happen.
    pub fn check_invariants(&self) {
        let end = self.log.end();
        assert!(self.log.synced() <= end, "synced past the log end");
        assert!(
            self.high_watermark.is_none_or(|committed| committed <= end),
            "high watermark past the log end"
        );
        match &self.role {
            Role::Leader(leader) => {
                assert_eq!(leader.epoch, self.election.epoch);
                assert_eq!(self.election.leader, Some(self.local.id));
                assert_eq!(self.election.voted, Some(self.local));
            }
            Role::Follower(follower) => {
                assert_eq!(self.election.leader, Some(follower.leader));
                assert_ne!(follower.leader, self.local.id);
            }
            Role::Candidate(_) => assert_eq!(self.election.voted, Some(self.local)),
            Role::Unattached(_) | Role::Prospective(_) | Role::Resigned(_) => {}
        }
    }

    /// Precedes each change of the election state (Q1, Q5).
    pub(super) fn assert_next_election(&self, next: &ElectionState) {
        let last = &self.election;
        assert!(
            next.epoch >= last.epoch,
            "the election epoch falls from {} to {}",
            last.epoch,
            next.epoch
        );
        // A peer can name the highest epoch, which elections then have to reuse.
        if next.epoch > last.epoch || next.epoch == LeaderEpoch(i32::MAX) {
            return;
        }
        let vote = |state: &ElectionState| state.voted.map(|it| it.id);
        assert!(
            last.voted.is_none() || vote(last) == vote(next),
            "Q1: the vote in epoch {} changes",
            last.epoch
        );
        assert!(
            last.leader.is_none() || last.leader == next.leader,
            "the leader of epoch {} changes",
            last.epoch
        );
    }

    /// Precedes the first vote in an epoch (Q1).
    pub(super) fn assert_up_to_date(&self, candidate: &VoteRequest) {
        let own = (self.log.last_epoch(), self.log.end());
        assert!(
            (candidate.last_epoch, candidate.last_offset) >= own,
            "Q1: a vote for node {}, whose log is behind",
            candidate.replica.id
        );
    }

    /// Precedes the start of a leadership.
    pub(super) fn assert_elected(&self, granting: &[BrokerId]) {
        let voter_count = match &self.role {
            Role::Candidate(election) => election.ballots.len(),
            Role::Unattached(_)
            | Role::Prospective(_)
            | Role::Leader(_)
            | Role::Follower(_)
            | Role::Resigned(_) => self.voters().len(),
        };
        assert!(
            granting.len() * 2 > voter_count,
            "elected by {granting:?}, of {voter_count} voters"
        );
    }

    /// Precedes each move of the high watermark (Q3, Q4).
    pub(super) fn assert_committed(&self, offset: Offset) {
        assert!(
            self.high_watermark < Some(offset),
            "the high watermark falls to {offset}"
        );
        let Role::Leader(leader) = &self.role else {
            return;
        };
        assert!(
            offset > leader.epoch_start,
            "Q4: offset {offset} is committed without a record of epoch {}",
            leader.epoch
        );
        let voters = self.voters();
        let holders = voters
            .iter()
            .filter(|voter| match voter.covers(&self.local) {
                true => self.log.synced() >= offset,
                false => leader.progress_of(voter).is_some_and(|it| it.end >= offset),
            });
        assert!(
            holders.count() * 2 > voters.len(),
            "Q3: offset {offset} is committed before a majority has synced it"
        );
    }
}
