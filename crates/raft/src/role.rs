//! The role of a node in its epoch, with the state that only this role needs.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::{BrokerId, LeaderEpoch, Mono, Offset, RequestToken};

use crate::{io::RequestId, log::SnapshotId, message::FetchRequest, replica::ReplicaKey};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Role {
    Unattached(Unattached),
    Prospective(Election),
    Candidate(Election),
    Leader(Leader),
    Follower(Follower),
    Resigned(Resigned),
}

/// Knows no leader to follow. A voter starts an election when its timer fires.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Unattached {
    /// `None` for an observer.
    pub(crate) election_deadline: Option<Mono>,
}

/// Collects votes as a candidate, and pre-votes (KIP-996) as a prospective one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Election {
    pub(crate) deadline: Mono,
    pub(crate) ballots: BTreeMap<BrokerId, Ballot>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Ballot {
    Unanswered,
    Granted,
    Rejected,
}

impl Election {
    pub(crate) fn new(voters: &[ReplicaKey], deadline: Mono) -> Self {
        let ballots = voters
            .iter()
            .map(|voter| (voter.id, Ballot::Unanswered))
            .collect();
        Self { deadline, ballots }
    }

    pub(crate) fn record(&mut self, voter: BrokerId, ballot: Ballot) {
        if let Some(recorded) = self.ballots.get_mut(&voter) {
            *recorded = ballot;
        }
    }

    pub(crate) fn is_won(&self) -> bool {
        self.count(Ballot::Granted) > self.ballots.len() / 2
    }

    /// Whether the election can no longer be won, however the remaining voters answer.
    pub(crate) fn is_lost(&self) -> bool {
        self.ballots.len() - self.count(Ballot::Rejected) <= self.ballots.len() / 2
    }

    pub(crate) fn voters_with(&self, wanted: Ballot) -> Vec<BrokerId> {
        self.ballots
            .iter()
            .filter(|(_, ballot)| **ballot == wanted)
            .map(|(voter, _)| *voter)
            .collect()
    }

    fn count(&self, wanted: Ballot) -> usize {
        self.ballots
            .values()
            .filter(|ballot| **ballot == wanted)
            .count()
    }
}

/// Leads the epoch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Leader {
    pub(crate) epoch: LeaderEpoch,
    /// End of the log before this leader's first record.
    pub(crate) epoch_start: Offset,
    pub(crate) since: Mono,
    pub(crate) progress: BTreeMap<ReplicaKey, Progress>,
    /// When each other voter is next told that the epoch began, unless it fetches before.
    pub(crate) next_begin: BTreeMap<BrokerId, Mono>,
    pub(crate) parked: BTreeMap<RequestToken, ParkedFetch>,
}

/// The progress of a replica, as the leader knows it from its fetches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Progress {
    /// End of its log, which it has synced up to there.
    pub(crate) end: Offset,
    pub(crate) last_fetch: Mono,
    pub(crate) leader_end_at_last_fetch: Offset,
    pub(crate) last_caught_up: Option<Mono>,
}

/// A fetch that is answered when there are new records, or at its deadline.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ParkedFetch {
    pub(crate) request: FetchRequest,
    pub(crate) deadline: Mono,
}

/// Follows the leader of the epoch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Follower {
    pub(crate) leader: BrokerId,
    pub(crate) deadline: Mono,
    /// Whether this leader has answered a fetch.
    pub(crate) has_fetched: bool,
    pub(crate) leader_high_watermark: Offset,
    pub(crate) work: Work,
}

/// The work that a follower must finish before it fetches again.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Work {
    Nothing,
    Appending(RequestId),
    Truncating(Offset),
    Downloading(Download),
    Installing(SnapshotId),
}

/// A snapshot that is being fetched part by part.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Download {
    pub(crate) snapshot: SnapshotId,
    /// Bytes stored so far.
    pub(crate) position: u64,
    /// Size of the snapshot in bytes; 0 until a part was received.
    pub(crate) size: u64,
    /// The request whose answer's bytes are being written, if any are.
    pub(crate) storing: Option<RequestId>,
}

/// Led this epoch and has resigned, or was restarted: it cannot lead the same epoch again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Resigned {
    pub(crate) deadline: Mono,
    /// Voters that have not acknowledged the EndQuorumEpoch request yet.
    pub(crate) to_tell: BTreeSet<BrokerId>,
    /// Preferred successors, best first.
    pub(crate) preferred: Vec<ReplicaKey>,
}
