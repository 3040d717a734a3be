//! The progress of the quorum's replicas, for DescribeQuorum.

use ottla_raft::machine::ReplicaStatus;
use ottla_types::{BrokerId, LeaderEpoch, Mono, Now, Offset, Saturate, Uuid, WallMs};

use super::Quorum;

/// The state of the quorum as its leader knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumStatus {
    /// The leader.
    pub leader: BrokerId,
    /// Its epoch.
    pub epoch: LeaderEpoch,
    /// Its high watermark.
    pub high_watermark: Offset,
    /// The voters, then the observers.
    pub replicas: Vec<QuorumReplica>,
}

/// The progress of one replica of the metadata log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct QuorumReplica {
    /// The node.
    pub id: BrokerId,
    /// Id of its metadata log directory; zero with `kraft.version` 0.
    pub directory: Uuid,
    /// Whether it is a voter, else an observer.
    pub is_voter: bool,
    /// Its log end offset, if known.
    pub log_end: Option<Offset>,
    /// When it last fetched.
    pub last_fetch: Option<WallMs>,
    /// When its log last had all records of the leader's log.
    pub last_caught_up: Option<WallMs>,
}

impl Quorum {
    /// The state of the quorum, if this node leads it.
    pub(crate) fn status(&self, now: Now) -> QuorumStatus {
        let wall = |time: Mono| {
            let ago: i64 = now.mono.since(time).as_millis().saturate();
            WallMs(now.wall.0.saturating_sub(ago))
        };
        let replica = |status: ReplicaStatus| QuorumReplica {
            id: status.replica.id,
            directory: status.replica.directory,
            is_voter: status.is_voter,
            log_end: status.log_end,
            last_fetch: status.last_fetch.map(wall),
            last_caught_up: status.last_caught_up.map(wall),
        };
        QuorumStatus {
            leader: self.raft.leader().unwrap_or(BrokerId::NONE),
            epoch: self.raft.epoch(),
            high_watermark: self.raft.high_watermark().unwrap_or(Offset::NONE),
            replicas: self
                .raft
                .replicas(now.mono)
                .into_iter()
                .map(replica)
                .collect(),
        }
    }
}
