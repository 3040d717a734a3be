//! Apache Kafka's KRaft consensus protocol: elections with pre-vote, replication by fetching, and snapshots.
//!
//! [`DurableNode`] is a complete node with its log in a directory: you deliver its packets, and apply its committed records.
//! The example `counter` runs three of them. To use your own storage, drive the state machine in [`machine`].
//!
//! # The transport
//!
//! A transport may lose, delay, repeat and reorder messages, also across restarts of either node. It must not change them.
//! Only members of the quorum may send messages: nodes do not authenticate each other. With the feature `serde`, all messages
//! implement `Serialize` and `Deserialize`.
#![warn(clippy::wildcard_enum_match_arm)]

mod durable;
mod io;
mod log;
pub mod machine;
mod message;
mod peers;
mod raft;
mod replica;
mod role;
mod start;
mod timing;

pub use durable::{DurableNode, Event, NodeError, Packet, ReadId, RecordId};
pub use timing::Timing;

// Re-exports, so that programs need only this crate.
#[doc(inline)]
pub use ottla_types::{BrokerId, LeaderEpoch, Mono, Offset};

/// Runs the program in the README as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
