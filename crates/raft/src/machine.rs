//! Only for programs that drive the state machine themselves, with their own storage. Others use
//! [`DurableNode`](crate::DurableNode).
//!
//! 1. Call [`Raft::try_new`] with a [`RaftStart`], which has the voters and the state on the disk.
//! 2. Report each event to [`Raft::handle`], as an [`Input`].
//! 3. Carry out each [`Output`] of [`Raft::poll_output`], and wake up at [`Raft::next_deadline`].
//!
//! The crate's README has this loop for one voter, and the example `three_nodes` for three.
//!
//! The [transport](crate#the-transport) must also give a response the [`RequestId`] of its request.
//!
//! # Scope and guarantees
//!
//! [`Raft`] is responsible for electing the leader, for deciding which records are committed, and for the order
//! of disk writes and messages. It is not responsible for records, files or sockets: the state machine
//! deals in offsets and epochs, and its caller (in Ottla, `crates/server/quorum`) appends, reads,
//! syncs and sends. The only record contents that it knows are the voter sets.
//!
//! - Q1: a node votes at most once in an epoch, and only for a candidate whose log is as up to date as its own
//! - Q2: no vote, answer or append is output before the election state that it depends on is on the
//!   disk
//! - Q3: records count as replicated on a node, the leader included, only once its log is synced past them
//! - Q4: only records of the leader's own epoch move the high watermark
//! - Q5: a leader never leads the same epoch again after a restart
//! - Q6: committed records are never truncated: the state machine halts instead
//! - Q7: a voter that has lost its election state votes only in epochs above those of the other voters
//! - Q8: a node that has lost records does not stand for election, and votes for no log that may lack committed ones
//!
//! Every build asserts Q1, Q3, Q4 and Q6. A failed assertion is a bug of this crate or of its caller, never of a peer.
//!
//! Spec: KIP-595 (Raft), KIP-630 (snapshots), KIP-853 (voter sets in the log), KIP-996 (pre-vote).

// Re-exports, so that programs need only this crate.
#[doc(inline)]
pub use ottla_types::{ErrorCode, RequestToken, Uuid};

pub use crate::{
    io::{Destination, Fault, Input, Output, RequestId},
    log::{EpochEnd, EpochStart, LogState, SnapshotId},
    message::{
        BeginQuorumEpochRequest, EndQuorumEpochRequest, FetchRequest, FetchResponse,
        FetchSnapshotRequest, FetchSnapshotResponse, Outcome, Request, Response, VoteRequest,
    },
    raft::{Detection, FirstElection, LostRecords, Raft, ReplicaStatus},
    replica::{ElectionState, ReplicaKey},
    start::{RaftStart, StartError},
};
