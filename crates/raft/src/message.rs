//! Requests and responses between the nodes of the quorum, without their wire format, which
//! `crates/server/quorum/src/raft_wire.rs` adds.
//!
//! The cluster id and the topic-partition of a request are checked there too.
//!
//! Spec: KIP-595 (Raft), KIP-630 (snapshots), KIP-853 (voter keys), KIP-996 (pre-vote).

use std::time::Duration;

use ottla_types::{BrokerId, ErrorCode, LeaderEpoch, Offset};

use crate::{
    log::{EpochEnd, SnapshotId},
    replica::ReplicaKey,
};

/// Asks for a vote; with `pre_vote`, asks whether the receiver would give one (KIP-996).
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct VoteRequest {
    /// Epoch to be elected in; with `pre_vote` the sender's current one.
    pub epoch: LeaderEpoch,
    /// The candidate that asks for the vote.
    pub replica: ReplicaKey,
    /// The voter that the request is meant for, if the sender names it.
    pub voter: Option<ReplicaKey>,
    /// Epoch of the sender's last record.
    pub last_epoch: LeaderEpoch,
    /// End of the sender's log.
    pub last_offset: Offset,
    /// Whether this is a pre-vote: the receiver records no vote.
    pub pre_vote: bool,
}

/// Announces the leader of an epoch.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct BeginQuorumEpochRequest {
    /// The leader, which sends it.
    pub leader: BrokerId,
    /// Its epoch.
    pub epoch: LeaderEpoch,
    /// The voter that the request is meant for, if the sender names it.
    pub voter: Option<ReplicaKey>,
}

/// Announces that the leader of an epoch has resigned.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct EndQuorumEpochRequest {
    /// The leader, which sends it.
    pub leader: BrokerId,
    /// Its epoch.
    pub epoch: LeaderEpoch,
    /// Its preferred successors, best first.
    pub preferred: Vec<ReplicaKey>,
}

/// Asks for records, and reports how far the sender has synced its log.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct FetchRequest {
    /// The fetching replica; its id is `NONE` for a reader that is not a replica.
    pub replica: ReplicaKey,
    /// The sender's epoch.
    pub epoch: LeaderEpoch,
    /// End of the sender's log.
    pub offset: Offset,
    /// Epoch of the sender's last record.
    pub last_epoch: LeaderEpoch,
    /// High watermark that the sender knows. With `None`, the leader does not answer before
    /// `max_wait` merely because its high watermark is higher.
    pub high_watermark: Option<Offset>,
    /// How long the answer may wait for records.
    pub max_wait: Duration,
}

/// Asks for a part of a snapshot.
#[derive(Clone, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct FetchSnapshotRequest {
    /// The fetching replica.
    pub replica: ReplicaKey,
    /// The sender's epoch.
    pub epoch: LeaderEpoch,
    /// The requested snapshot.
    pub snapshot: SnapshotId,
    /// First byte wanted.
    pub position: u64,
}

/// A request between peers.
#[derive(Clone, Debug, PartialEq, Eq)]
#[allow(missing_docs, reason = "each variant is the request of the same name")]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Request {
    Vote(VoteRequest),
    BeginQuorumEpoch(BeginQuorumEpochRequest),
    EndQuorumEpoch(EndQuorumEpochRequest),
    Fetch(FetchRequest),
    FetchSnapshot(FetchSnapshotRequest),
}

/// The part that all responses have in common: the error, and the leader as far as the responder knows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct Outcome {
    /// Error of the partition, or of the whole response.
    pub error: ErrorCode,
    /// Leader of the epoch, if known.
    pub leader: Option<BrokerId>,
    /// The responder's epoch.
    pub epoch: LeaderEpoch,
}

/// Answer to [`FetchRequest`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct FetchResponse {
    /// The error code, and the leader and epoch that the responder knows.
    pub outcome: Outcome,
    /// The leader's high watermark; `NONE` until it knows one.
    pub high_watermark: Offset,
    /// Start of the leader's log.
    pub log_start: Offset,
    /// Set if the follower's log diverges from the leader's: the last epoch in the leader's log that is not
    /// above the follower's last one, and where it ends there. The follower truncates its log.
    pub diverging: Option<EpochEnd>,
    /// Set if the follower must load this snapshot first, since the records after its log end are gone.
    pub snapshot: Option<SnapshotId>,
    /// Offset of the first record in the response, if it has any. The machine that answers a fetch
    /// leaves the records to its caller, which reads them from here up to the log end, committed or
    /// not, as many bytes as the request allows.
    pub records_from: Option<Offset>,
}

/// Answer to [`FetchSnapshotRequest`].
///
/// The machine that answers leaves the bytes to its caller. If there is no error, the caller adds
/// the bytes at `position`, or replaces the error with `SNAPSHOT_NOT_FOUND` or
/// `POSITION_OUT_OF_RANGE`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct FetchSnapshotResponse {
    /// The error code, and the leader and epoch that the responder knows.
    pub outcome: Outcome,
    /// The snapshot that the part belongs to.
    pub snapshot: SnapshotId,
    /// Its size in bytes; 0 until the caller adds it.
    pub size: u64,
    /// First byte of the part.
    pub position: u64,
    /// Bytes in the part; 0 until the caller adds them.
    pub length: u64,
}

/// A response between peers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[allow(
    missing_docs,
    reason = "each variant answers the request of the same name"
)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Response {
    Vote { outcome: Outcome, granted: bool },
    BeginQuorumEpoch(Outcome),
    EndQuorumEpoch(Outcome),
    Fetch(FetchResponse),
    FetchSnapshot(FetchSnapshotResponse),
}

impl Response {
    /// The error code, and the leader and epoch that the responder knows.
    #[must_use]
    pub const fn outcome(&self) -> &Outcome {
        match self {
            Self::Vote { outcome, .. }
            | Self::BeginQuorumEpoch(outcome)
            | Self::EndQuorumEpoch(outcome) => outcome,
            Self::Fetch(fetch) => &fetch.outcome,
            Self::FetchSnapshot(part) => &part.outcome,
        }
    }
}
