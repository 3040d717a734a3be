//! The election that begins a log.
//!
//! A majority of voters with new disks cannot tell by itself whether the quorum is new, or whether their disks were replaced.
//! If they elected one of themselves in the second case, they would begin a second log. So a voter with an empty log first
//! gives the other nodes time to show that a log exists.

use std::time::Duration;

use ottla_types::{BrokerId, Mono, Offset};

use super::Raft;
use crate::role::{Ballot, Election, Role};

/// How long a majority of empty voters waits for the answers of the other voters.
const ABSENT_VOTERS_WAIT: Duration = Duration::from_secs(10);

/// How long the only voter listens for other nodes. Apache Kafka pauses for up to 500 ms between two connection attempts.
const SOLE_VOTER_WAIT: Duration = Duration::from_secs(1);

/// How long a request counts that has shown the log of another node. A node that runs repeats its requests sooner.
const EVIDENCE_LIFETIME: Duration = Duration::from_secs(10);

/// The end of the control records that a first leader writes before anything is committed. A log that is no longer than
/// this may belong to an election that every voter has forgotten.
const FIRST_RECORDS_END: Offset = Offset(3);

/// The precautions of a voter with an empty log against beginning a second log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FirstElection {
    /// None: a majority elects the first leader.
    Unguarded,
    /// Every voter that answers within 10 s must have an empty log, and no other node may ask with records in its log.
    Guarded {
        /// Whether other nodes may exist even if this node is the only voter. It then listens for them, and asks the
        /// bootstrap servers, for a second.
        has_peers: bool,
    },
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Guard {
    is_on: bool,
    /// Whether the first leader needs the vote of every voter, however long that takes.
    needs_all: bool,
    /// Since when a majority would vote for this node.
    majority_since: Option<Mono>,
    /// The end of the only voter's wait.
    listens_until: Mono,
    /// The node that has last shown a log, and the time until which that counts.
    evidence: Option<(BrokerId, Mono)>,
    /// Whether the only voter has learnt of another log.
    is_overruled: bool,
}

impl Guard {
    pub(super) fn new(kind: FirstElection, now: Mono) -> Self {
        match kind {
            FirstElection::Unguarded => Self::default(),
            FirstElection::Guarded { has_peers } => Self {
                is_on: true,
                listens_until: if has_peers {
                    now + SOLE_VOTER_WAIT
                } else {
                    now
                },
                ..Self::default()
            },
        }
    }
}

impl Raft {
    /// Makes a [guarded](FirstElection::Guarded) first election wait for every voter. Call it before the first input.
    pub const fn await_all_voters(&mut self) {
        self.guard.needs_all = true;
    }

    /// Whether this voter does not begin a log until every voter has shown an empty one.
    #[must_use]
    pub fn awaits_all_voters(&self) -> bool {
        self.is_guarding() && self.guard.needs_all
    }

    /// The node whose log keeps this voter from beginning one.
    #[must_use]
    pub fn holder_of_existing_log(&self) -> Option<BrokerId> {
        let evidence = self.guard.evidence.filter(|_| self.is_guarding());
        evidence.and_then(|(node, until)| (self.now < until).then_some(node))
    }

    /// Whether this node is the only voter of an empty log, and has learnt that its cluster has a log already. It will never
    /// lead or follow, so its process should end.
    #[must_use]
    pub const fn would_begin_second_log(&self) -> bool {
        self.guard.is_overruled
    }

    fn is_guarding(&self) -> bool {
        self.guard.is_on && self.log.end() == Offset(0) && self.is_voter()
    }

    /// Whether this node is the only voter, and still waits for signs of an existing log.
    pub(super) fn listens_for_log(&self) -> bool {
        self.is_guarding() && self.is_sole_voter() && self.now < self.guard.listens_until
    }

    /// When this node may next stand for election, if that is not now.
    pub(super) fn first_election_delay(&self) -> Option<Mono> {
        if self.listens_for_log() {
            Some(self.guard.listens_until)
        } else if self.guard.is_overruled || self.holder_of_existing_log().is_some() {
            Some(self.now + self.timing.election_timeout)
        } else {
            None
        }
    }

    /// Takes note of a request from `node`, whose log ends at `end`.
    pub(super) fn note_log_of(&mut self, node: BrokerId, end: Offset) {
        if self.is_guarding() && end > FIRST_RECORDS_END {
            self.guard.evidence = Some((node, self.now + EVIDENCE_LIFETIME));
            self.guard.needs_all = true;
            self.guard.is_overruled |= self.is_sole_voter();
        }
    }

    /// Takes note of a response from a later epoch, and returns whether to ignore it. The only voter must not follow the
    /// leader of another quorum, because it would elect itself as soon as that leader is silent.
    pub(super) fn refuses_later_epoch(&mut self) -> bool {
        self.guard.is_overruled |= self.is_guarding() && self.is_sole_voter();
        self.guard.is_overruled
    }

    /// Takes note of a voter that has compared the logs and refused its vote. It refuses a pre-vote for an empty log only if
    /// it has or knows of another one.
    pub(super) fn note_refused_vote(&mut self) {
        self.guard.needs_all |= self.is_guarding() && matches!(self.role, Role::Prospective(_));
    }

    /// Takes note of the time at which a pre-vote first has a majority.
    pub(super) fn note_majority(&mut self) {
        if let Role::Prospective(election) = &self.role
            && self.is_guarding()
            && election.is_won()
        {
            self.guard.majority_since.get_or_insert(self.now);
        }
    }

    /// Whether this node may become a candidate, after a majority has granted the pre-vote `election`.
    pub(super) fn may_begin_log(&self, election: &Election) -> bool {
        let is_unanimous = election.voters_with(Ballot::Granted).len() == election.ballots.len();
        let has_waited = |since| self.now.since(since) >= ABSENT_VOTERS_WAIT;
        !self.is_guarding()
            || self.holder_of_existing_log().is_none()
                && (is_unanimous
                    || !self.guard.needs_all && self.guard.majority_since.is_some_and(has_waited))
    }
}
