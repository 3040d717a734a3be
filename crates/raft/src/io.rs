//! Inputs and outputs of the state machine: an [`Input`] reports an event, an [`Output`] asks the
//! caller for an action.

use ottla_types::{BrokerId, LeaderEpoch, Offset, RequestToken};

use crate::{
    log::SnapshotId,
    message::{Request, Response},
    replica::{ElectionState, ReplicaKey},
};

/// Id of a request that this state machine sent; the response to it carries the same id. The ids of a run begin at a
/// number below 2^47 that depends on [`RaftStart::seed`](crate::machine::RaftStart::seed), so a transport must keep all bits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct RequestId(pub u64);

/// Where a request is sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub enum Destination {
    /// A node by its id. The caller knows its endpoint from the voter set, or from a response that
    /// named it.
    Node(BrokerId),
    /// One of the bootstrap servers, whose ids are not known; the caller takes the next one each
    /// time.
    Bootstrap,
}

/// An event that the caller reports to the state machine.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Input {
    /// Time passed: [`crate::machine::Raft::next_deadline`] was reached.
    Tick,
    /// The state of the last [`Output::PersistElection`] is on the disk.
    ElectionPersisted,
    /// A batch of `epoch` was appended, and the log ends at `end` now. Reported for every batch, in
    /// order: those that an [`Output`] asked for, and those that the controller appends.
    Appended {
        /// Offset after the batch.
        end: Offset,
        /// The batch's leader epoch.
        epoch: LeaderEpoch,
    },
    /// The appended batch at `offset` holds a new voter set. Reported after its [`Input::Appended`].
    VotersAppended {
        /// Offset of the voters record.
        offset: Offset,
        /// The new set.
        voters: Vec<ReplicaKey>,
    },
    /// The log is durable up to `end`.
    Synced {
        /// First offset that a power cut may lose.
        end: Offset,
    },
    /// The log was cut back, as [`Output::Truncate`] asked: it ends at `end`.
    Truncated {
        /// New end of the log.
        end: Offset,
    },
    /// None of the records in the response to `id` could be appended, since they are damaged or of too high
    /// an epoch.
    AppendRefused {
        /// The id of the fetch request.
        id: RequestId,
    },
    /// Snapshots were created or deleted, and perhaps records before them.
    SnapshotsChanged {
        /// First offset of the log.
        log_start: Offset,
        /// The oldest snapshot kept.
        oldest: Option<SnapshotId>,
        /// The latest snapshot kept.
        latest: Option<SnapshotId>,
    },
    /// A part of a snapshot was stored; the file holds `position` bytes now.
    SnapshotPartStored {
        /// The snapshot being downloaded.
        snapshot: SnapshotId,
        /// The number of bytes stored so far.
        position: u64,
    },
    /// The log was emptied and restarted at the end of this snapshot, durably; `voters` is the set
    /// that the snapshot holds, if it holds one.
    SnapshotInstalled {
        /// The installed snapshot.
        snapshot: SnapshotId,
        /// Voter set in it.
        voters: Option<Vec<ReplicaKey>>,
    },
    /// A request from a peer has arrived.
    Request {
        /// Identifies the request in the matching [`Output::Respond`].
        token: RequestToken,
        /// The peer's request.
        request: Request,
    },
    /// A peer answered.
    Response {
        /// The id of the answered request, from [`Output::Send`].
        id: RequestId,
        /// Its answer.
        response: Response,
    },
    /// A request got no answer (disconnected, refused, `BROKER_NOT_AVAILABLE`).
    RequestFailed {
        /// The id of the failed request, from [`Output::Send`].
        id: RequestId,
    },
    /// Give up leadership: the controller failed, or the node shuts down. The only voter goes on leading, since no
    /// other node could be elected.
    Resign,
}

/// An action that the caller must carry out. Outputs must be carried out in order.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Output {
    /// Write and sync the election state, then report [`Input::ElectionPersisted`]. There is no further
    /// output until then.
    PersistElection(ElectionState),
    /// This node leads now. Records may be appended once [`crate::machine::Raft::append_epoch`] says so.
    BecameLeader {
        /// The epoch it leads in.
        epoch: LeaderEpoch,
        /// End of the log: with everything before it applied, the leader's state is complete.
        epoch_start: Offset,
    },
    /// This node follows `leader`.
    BecameFollower {
        /// The leader's epoch.
        epoch: LeaderEpoch,
        /// The leader that this node follows.
        leader: BrokerId,
    },
    /// No leader of `epoch` is known.
    BecameUnattached {
        /// The current epoch.
        epoch: LeaderEpoch,
    },
    /// This node no longer leads `epoch`. Its uncommitted records may be lost.
    Resigned {
        /// The epoch it led.
        epoch: LeaderEpoch,
    },
    /// Append a LeaderChange control batch in `epoch`.
    AppendLeaderChange {
        /// Epoch of the batch.
        epoch: LeaderEpoch,
        /// This node.
        leader: BrokerId,
        /// All voters.
        voters: Vec<BrokerId>,
        /// The voters that voted for this node.
        granting_voters: Vec<BrokerId>,
    },
    /// Append the records that came with the answer to `id`, batch by batch, if the log ends at
    /// `at`; stop at a batch of an epoch above `max_epoch`.
    AppendFetched {
        /// The id of the fetch request.
        id: RequestId,
        /// Where the records must begin.
        at: Offset,
        /// The last epoch that may be appended.
        max_epoch: LeaderEpoch,
    },
    /// Make the log durable up to its end, then report [`Input::Synced`].
    SyncLog,
    /// Truncate the log to `to`, durably, then report [`Input::Truncated`].
    Truncate {
        /// New end.
        to: Offset,
    },
    /// Store the bytes that came with the answer to `id` at `position`, then report
    /// [`Input::SnapshotPartStored`].
    StoreSnapshotPart {
        /// The id of the FetchSnapshot request.
        id: RequestId,
        /// The snapshot being downloaded.
        snapshot: SnapshotId,
        /// Where the part goes.
        position: u64,
    },
    /// The snapshot is complete: sync it, empty the log, restart it there, load it, then report
    /// [`Input::SnapshotInstalled`].
    InstallSnapshot {
        /// The snapshot to install.
        snapshot: SnapshotId,
    },
    /// Records before this offset are committed.
    HighWatermark(Offset),
    /// Send a request.
    Send {
        /// Identifies the request in [`Input::Response`] or [`Input::RequestFailed`].
        id: RequestId,
        /// The node to send the request to.
        to: Destination,
        /// The request to send.
        request: Request,
    },
    /// Answer a request.
    Respond {
        /// The token from [`Input::Request`].
        token: RequestToken,
        /// The answer.
        response: Response,
    },
    /// A violation of the protocol was seen.
    Fault(Fault),
}

/// A violation of the protocol: a bug in some node, or lost data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The leader's log lacks records that are committed here, so that this node would have to truncate them.
    /// The state machine has halted and the process must end.
    TruncationBelowHighWatermark {
        /// End of the log after the truncation.
        to: Offset,
        /// High watermark of this node.
        high_watermark: Offset,
    },
    /// A message names another leader than the known one for the same epoch. The message was ignored.
    ConflictingLeader {
        /// The epoch.
        epoch: LeaderEpoch,
        /// The leader that this node knows.
        known: BrokerId,
        /// The leader that the message names.
        named: BrokerId,
    },
}

impl std::fmt::Display for Fault {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::TruncationBelowHighWatermark { to, high_watermark } => {
                write!(
                    f,
                    "the log would end at offset {to}, below its high watermark {high_watermark}"
                )
            }
            Self::ConflictingLeader {
                epoch,
                known,
                named,
            } => {
                write!(
                    f,
                    "epoch {epoch} has the leader {known}, but a message names {named}"
                )
            }
        }
    }
}
