//! Group coordinator: members, rebalances and committed offsets, decided without I/O.
//!
//! 1. Create a [`Coordinator`], pass it the stored records with [`Coordinator::load`], and call [`Coordinator::loaded`].
//! 2. Pass each [`GroupRequest`] to [`Coordinator::handle`], and call [`Coordinator::tick`] at [`Coordinator::next_deadline`].
//! 3. Carry out each [`Output`] of [`Coordinator::poll_output`], and confirm appends with [`Coordinator::committed`].
//!
//! The example `rebalance` runs this loop for a group. To serve real clients, convert their requests with [`Exchange`], as the
//! example `group_proxy` does.
//!
//! Responsible for the classic group protocol (JoinGroup, SyncGroup, Heartbeat, LeaveGroup), for the consumer
//! protocol (ConsumerGroupHeartbeat) with its assignors, for share groups (ShareGroupHeartbeat) and
//! streams groups (StreamsGroupHeartbeat), for committed offsets, and for the records of all in
//! `__consumer_offsets`.
//! Not responsible for the log, for authorisation, nor for whether a topic exists; it never learns
//! which connection a request came from.
//!
//! ```
//! use ottla_groups::{Call, Coordinator, ErrorCode, GroupConfig, GroupReply, GroupRequest, Now, Output, RequestToken};
//! use ottla_groups::messages::{
//!     OffsetCommitRequest, offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
//! };
//!
//! let mut coordinator = Coordinator::try_new(GroupConfig::default(), 42)?;
//! coordinator.loaded(Now::default());
//!
//! // A client that is not a member of a group commits an offset.
//! let request = GroupRequest::OffsetCommit(OffsetCommitRequest {
//!     group_id: "reports".into(),
//!     topics: vec![OffsetCommitRequestTopic {
//!         name: "orders".into(),
//!         partitions: vec![OffsetCommitRequestPartition {
//!             committed_offset: 7,
//!             ..Default::default()
//!         }],
//!         ..Default::default()
//!     }],
//!     ..Default::default()
//! });
//! let call = Call { token: RequestToken(1), api_version: 9, client_id: "c", client_host: "/127.0.0.1" };
//! coordinator.handle(Now::default(), call, &request);
//!
//! // The offset is appended to the log first. The answer follows once the append is committed.
//! let Some(Output::Append { write, records, .. }) = coordinator.poll_output() else { panic!() };
//! assert_eq!(records.len(), 1);
//! assert_eq!(coordinator.poll_output(), None);
//! coordinator.committed(Now::default(), write);
//! let Some(Output::Reply { reply: GroupReply::OffsetCommit(reply), .. }) = coordinator.poll_output() else { panic!() };
//! assert_eq!(reply.topics[0].partitions[0].error_code, ErrorCode::NONE);
//! # Ok::<(), ottla_groups::ConfigError>(())
//! ```

#![warn(clippy::wildcard_enum_match_arm)]

// Rustdoc lists methods in the order of their modules, and the constructor belongs first.
mod coordinator;

mod admin;
mod appends;
mod assignment;
mod assignor;
pub mod broker;
mod census;
mod change;
mod classic;
mod commit;
mod config;
mod consumer;
mod epochs;
mod exchange;
mod fetch;
mod journal;
mod load;
mod member_ids;
mod occupancy;
mod offsets;
mod partition_set;
mod record;
mod recorded;
mod refusals;
mod request;
mod reset;
mod rewrite;
mod saved;
mod share;
mod streams;
mod timeline;
mod timers;
mod topic_ids;
mod topics;

pub use assignor::Assignor;
pub use census::GroupCounts;
pub use config::{
    ConfigError, ConsumerGroupConfig, ConsumerGroupSettings, GroupConfig, MigrationPolicy,
    ShareGroupConfig, ShareGroupSettings, StreamsGroupConfig, StreamsGroupSettings,
};
pub use consumer::{RegexJob, RegexMatches, TopicFilter};
pub use coordinator::Coordinator;
pub use exchange::{Exchange, ExchangeError};
pub use journal::{Output, Transaction, WriteId};
pub use record::{KeyValue, OFFSETS_TOPIC, RecordFault};
pub use request::{Call, CallDetails, GroupReply, GroupRequest};
pub use share::{ShareCallId, ShareStateCall, ShareStateRequest, ShareStateResult};
pub use topics::{Topic, Topics};

// Re-exports, so that programs need only this crate.
#[doc(no_inline)]
pub use ottla_protocol::{AnyRequest, AnyResponse, messages};
#[doc(inline)]
pub use ottla_types::{
    ErrorCode, Mono, Now, Offset, ProducerEpoch, ProducerId, RequestToken, TopicId, TopicPartition,
    Uuid, WallMs,
};

/// Runs the program in the README as a doctest.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
