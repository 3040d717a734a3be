//! Replication of one partition: the state machine of its leader, and that of a follower.
//!
//! Create a [`Leader`] from a [`LeaderStart`], or a [`Follower`] from a [`FollowerStart`], and report appends, syncs and
//! fetches to it. [`Leader::completed`] returns the requests to answer, and [`Follower::next_fetch`] the position to
//! fetch from. The example `failover` connects both.
//!
//! The in-sync set changes only if you ask for it. Call [`Leader::time_passed`] and [`Leader::propose_isr`] after fetches and
//! every half of [`Settings::lag_time_max`], and send each proposal to your controller. Report the partition record that it
//! commits to [`Leader::update`], or its refusal to [`Leader::isr_refused`]. [`Leader::isr_accepted`] is only a shortcut for a
//! set that grows.
//!
//! Responsible for the in-sync set, the high watermark, `acks=all` requests that wait for
//! replication, the truncation of followers, and replication throttles. Not responsible for
//! records, sockets, files or the choice of leaders: this crate deals in offsets and epochs, and
//! never learns which topic it works for.
//!
//! ```
//! use ottla_replication::{BrokerId, Leader, LeaderEpoch, LeaderStart, Offset, RequestToken, Settings};
//!
//! // The only replica of a partition. With `sync_for_ack`, acknowledged records are on the disk.
//! let mut leader = Leader::try_new(LeaderStart {
//!     local: BrokerId(1),
//!     leader_epoch: LeaderEpoch(0),
//!     replicas: vec![BrokerId(1)],
//!     isr: vec![BrokerId(1)],
//!     settings: Settings { sync_for_ack: true, ..Settings::default() },
//!     ..LeaderStart::default()
//! })?;
//!
//! // A produce request with acks=all was appended at offsets 0 to 9, and waits until they are replicated.
//! leader.check_enough_replicas().unwrap();
//! leader.appended(Offset(10), true);
//! leader.wait(RequestToken(7), Offset(10));
//! assert_eq!(leader.high_watermark(), Offset(0));
//!
//! // The records are synced: the high watermark passes them, and the request can be answered.
//! assert_eq!(leader.synced(Offset(10)), Some(Offset(10)));
//! assert_eq!(leader.completed(), [(RequestToken(7), Ok(()))]);
//! # Ok::<(), ottla_replication::StartError>(())
//! ```
//!
//! Spec: KIP-101 and KIP-279 (truncation by leader epoch), KIP-497 (AlterPartition), KIP-595
//! (diverging epochs in Fetch), KIP-841 (fenced replicas), KIP-903 (stale broker epochs), KIP-966
//! (the high watermark stops under `min.insync.replicas`).
#![warn(clippy::wildcard_enum_match_arm)]

mod follower;
mod in_sync;
mod leader;
mod progress;
mod start;
mod throttle;
mod unsynced_appends;
mod waits;

pub use follower::{EpochEnd, FetchPosition, Follower, FollowerStart, OutOfRange, Reaction};
pub use in_sync::{IsrProposal, IsrRefusal};
pub use leader::{Leader, LeaderStart, LeaderUpdate, Settings};
pub use progress::{FollowerFetch, FollowerProgress};
pub use start::StartError;

/// The parts that only a broker needs: replication quotas, and the early removal of stalled followers.
pub mod broker {
    pub use crate::{leader::stalls::Stalls, throttle::Throttle};
}

// Re-exports, so that programs need only this crate.
#[doc(inline)]
pub use ottla_types::{BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Mono, Offset, RequestToken};

/// Runs the program in the README as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
