//! Requests to a share coordinator, and its replies.

use std::sync::Arc;

use ottla_types::{ErrorCode, LeaderEpoch, Offset, PartitionIndex, RequestToken, TopicId};

use crate::batch::StateBatch;

/// Identifies a share partition: a partition together with the group that consumes it.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct SharePartitionKey {
    /// The share group.
    pub group: Arc<str>,
    /// The topic.
    pub topic_id: TopicId,
    /// The partition.
    pub partition: PartitionIndex,
}

/// The context of a request to the coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Call {
    /// Returned with the reply.
    pub token: RequestToken,
    /// Whether the cluster's metadata has the partition.
    pub partition_exists: bool,
}

/// A request to a share coordinator, about one share partition. One Kafka request can name several
/// share partitions; each is handled separately and gets its own error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Resets the state to `start_offset` (InitializeShareGroupState). The reply is
    /// [`Reply::Done`].
    Initialize {
        /// The share partition.
        key: SharePartitionKey,
        /// Leaders with a lower state epoch may no longer write.
        state_epoch: i32,
        /// `NONE` to let the leader choose.
        start_offset: Offset,
    },
    /// Reads the state, when a leader begins to serve the partition (ReadShareGroupState). The reply is
    /// [`Reply::State`].
    Read {
        /// The share partition.
        key: SharePartitionKey,
        /// Leaders with a lower epoch may no longer write. `NONE` changes nothing.
        leader_epoch: LeaderEpoch,
    },
    /// Stores changes (WriteShareGroupState). The reply is [`Reply::Done`].
    Write {
        /// The share partition.
        key: SharePartitionKey,
        /// The changes.
        state: StateWrite,
    },
    /// Deletes the state (DeleteShareGroupState). The reply is [`Reply::Done`].
    Delete {
        /// The share partition.
        key: SharePartitionKey,
    },
    /// Reads the committed state without its batches (ReadShareGroupStateSummary). The reply is
    /// [`Reply::Summary`].
    Summary {
        /// The share partition.
        key: SharePartitionKey,
    },
}

impl Request {
    /// The share partition that the request is about.
    #[must_use]
    pub const fn key(&self) -> &SharePartitionKey {
        match self {
            Self::Initialize { key, .. }
            | Self::Read { key, .. }
            | Self::Write { key, .. }
            | Self::Delete { key }
            | Self::Summary { key } => key,
        }
    }

    /// Whether a leader epoch or state epoch is negative. Apache Kafka refuses such a request from 4.4 on; before, -1
    /// turned off the check of that epoch.
    #[must_use]
    pub const fn has_negative_epoch(&self) -> bool {
        match self {
            Self::Initialize { state_epoch, .. } => *state_epoch < 0,
            Self::Read { leader_epoch, .. } => leader_epoch.0 < 0,
            Self::Write { state, .. } => state.state_epoch < 0 || state.leader_epoch.0 < 0,
            Self::Delete { .. } | Self::Summary { .. } => false,
        }
    }
}

/// Changes of a share partition's state, which its leader sends to the share coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateWrite {
    /// State epoch that the leader has read.
    pub state_epoch: i32,
    /// Epoch of the leader.
    pub leader_epoch: LeaderEpoch,
    /// All records below it are finished. `NONE` if it has not changed.
    pub start_offset: Offset,
    /// How many records from the start offset on are finished; -1 if unknown.
    pub delivery_complete_count: i32,
    /// Records whose state has changed.
    pub batches: Vec<StateBatch>,
}

/// The state with which a leader begins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredState {
    /// Rises whenever the state is initialized again.
    pub state_epoch: i32,
    /// All records below it are finished. `NONE` if no leader has written yet: the leader then begins where
    /// the group's setting `share.auto.offset.reset` says.
    pub start_offset: Offset,
    /// States of records from the start offset on. Records without a state were never delivered.
    pub batches: Vec<StateBatch>,
}

/// The state without its batches. Before a share partition is initialized, its offset is `NONE`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateSummary {
    /// The state epoch.
    pub state_epoch: i32,
    /// The leader epoch.
    pub leader_epoch: LeaderEpoch,
    /// The start offset of the last write.
    pub start_offset: Offset,
    /// How many records from the start offset on are finished; -1 if unknown.
    pub delivery_complete_count: i32,
}

/// The reply to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// The error code for the caller. With `COORDINATOR_NOT_AVAILABLE` the request may still take effect.
    Refused(ErrorCode),
    /// The change is committed.
    Done,
    /// The state.
    State(StoredState),
    /// The state without its batches.
    Summary(StateSummary),
}

impl Reply {
    /// `NONE` unless the request was refused.
    #[must_use]
    pub const fn error_code(&self) -> ErrorCode {
        match self {
            Self::Refused(code) => *code,
            Self::Done | Self::State(_) | Self::Summary(_) => ErrorCode::NONE,
        }
    }
}
