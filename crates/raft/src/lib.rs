//! The KRaft quorum as one node sees it: elections with pre-vote, replication by fetching,
//! snapshots, the high watermark.
//!
//! [`DurableNode`] is a complete node with its log in a directory: you deliver its packets, and apply its committed records.
//! The example `counter` runs three of them. To use your own storage, drive the state machine yourself:
//!
//! 1. Call [`Raft::try_new`] with a [`RaftStart`], which has the voters and the state on the disk.
//! 2. Report each event to [`Raft::handle`], as an [`Input`].
//! 3. Carry out each [`Output`] of [`Raft::poll_output`], and wake up at [`Raft::next_deadline`].
//!
//! The crate's README has this loop for one voter, and the example `three_nodes` for three.
//!
//! # The transport
//!
//! A transport may lose, delay, repeat and reorder messages, also across restarts of either node. It must not change them, and
//! it must give a response the [`RequestId`] of its request. Only members of the quorum may send messages: nodes do not
//! authenticate each other. With the feature `serde`, all messages implement `Serialize` and `Deserialize`.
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
#![warn(clippy::wildcard_enum_match_arm)]

mod durable;
mod io;
mod log;
mod message;
mod peers;
mod raft;
mod replica;
mod role;
mod start;
mod timing;

pub use durable::{DurableNode, Event, NodeError, Packet, RecordId};
pub use io::{Destination, Fault, Input, Output, RequestId};
pub use log::{EpochEnd, EpochStart, LogState, SnapshotId};
pub use message::{
    BeginQuorumEpochRequest, EndQuorumEpochRequest, FetchRequest, FetchResponse,
    FetchSnapshotRequest, FetchSnapshotResponse, Outcome, Request, Response, VoteRequest,
};
pub use raft::{Detection, FirstElection, LostRecords, Raft, ReplicaStatus};
pub use replica::{ElectionState, ReplicaKey};
pub use start::{RaftStart, StartError};
pub use timing::Timing;

// Re-exports, so that programs need only this crate.
#[doc(inline)]
pub use ottla_types::{BrokerId, ErrorCode, LeaderEpoch, Mono, Offset, RequestToken, Uuid};

/// Runs the program in the README as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
