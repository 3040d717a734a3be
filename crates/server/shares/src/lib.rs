//! Share groups (KIP-932): several consumers read one partition as a queue, and acknowledge each record.
//!
//! Three state machines without I/O, clock or threads:
//!
//! - [`SharePartition`]: the delivery state of one partition for one group, on the partition's
//!   leader. It tracks which member has acquired which records and until when, and which records
//!   are finished or wait for their dead letter (KIP-1191). With a [`QueueConfig`], it also delays
//!   retries and keeps the order of each key.
//! - [`ShareSessions`]: the share sessions of one broker.
//! - [`Coordinator`]: keeps the state of share partitions in one partition of
//!   `__share_group_state`, so that the next leader of a partition continues where the last one
//!   stopped.
//!
//! Not responsible for the members of a share group and their assignment, nor for reading the log, nor for
//! carrying requests to the share coordinator.
//!
//! ```
//! use ottla_shares::{
//!     Acknowledge, AcknowledgementBatch, AcquireLimits, AcquireMode, LogBatch, LogRead, PartitionOutput,
//!     ShareConfig, SharePartition, StoredState,
//! };
//! use ottla_types::{ErrorCode, LeaderEpoch, Mono, Offset, RequestToken};
//!
//! let state = StoredState { state_epoch: 1, start_offset: Offset(0), batches: Vec::new() };
//! let mut partition = SharePartition::new(ShareConfig::default(), LeaderEpoch(0), &state);
//!
//! // A member fetches, and acquires the five records that the log returns.
//! let from = partition.fetch_offset().unwrap();
//! let batch = LogBatch { first_offset: Offset(0), last_offset: Offset(4), is_aborted: false };
//! let read = LogRead { from, batches: &[batch] };
//! let limits = AcquireLimits { mode: AcquireMode::BatchOptimized, max_records: 500, batch_size: 500 };
//! let acquired = partition.acquire(Mono(0), &"alice".into(), read, limits);
//! assert_eq!((acquired[0].first_offset, acquired[0].last_offset), (Offset(0), Offset(4)));
//!
//! // It accepts them (type 1), and gets the answer once the share coordinator has stored that.
//! let batch = AcknowledgementBatch { first_offset: Offset(0), last_offset: Offset(4), types: vec![1] };
//! let (token, member) = (RequestToken(7), "alice".into());
//! let request = Acknowledge { token, member, batches: vec![batch], is_renewal: false };
//! partition.acknowledge(Mono(0), &request);
//! let Some(PartitionOutput::WriteState { write, .. }) = partition.poll_output() else { panic!() };
//! assert_eq!(partition.poll_output(), None);
//! partition.stored(write);
//! let answer = PartitionOutput::Acknowledged { token, code: ErrorCode::NONE };
//! assert_eq!(partition.poll_output(), Some(answer));
//! assert_eq!(partition.start_offset(), Offset(5));
//! ```

#![warn(clippy::wildcard_enum_match_arm)]

mod batch;
mod coordinator;
mod partition;
mod request;
mod sessions;

pub use batch::{DeliveryState, StateBatch, merge};
pub use coordinator::{Coordinator, CoordinatorConfig, KeyValue, Output, WriteId};
pub use partition::{
    Acknowledge, AcknowledgementBatch, AcquireLimits, AcquireMode, AcquiredRecords, Blocker,
    DeadLetter, DeadLetterCause, LogBatch, LogRead, PartitionOutput, QueueConfig, QueueWaits,
    RetryTimes, ShareConfig, SharePartition, StateWriteId,
};
pub use request::{Call, Reply, Request, SharePartitionKey, StateSummary, StateWrite, StoredState};
pub use sessions::{
    ConnectionId, FINAL_EPOCH, SessionFetch, SessionKey, SessionRequest, ShareSessions,
    TopicIdPartition,
};
