//! The messages that one part of the node sends to another broker, as data. The `Messenger` sends them.

use std::{
    any::Any,
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_shares::{Request, SharePartitionKey, StateWriteId};
use ottla_transactions::{Markers, Producer};
use ottla_types::{ErrorCode, LeaderEpoch, PartitionIndex, RequestToken, TopicId, TopicPartition};

mod dead_letters;
pub(crate) mod repair;
mod reply_collector;

pub(crate) use dead_letters::{LetterBatch, LetterFault, LetterRoute};
pub(crate) use reply_collector::{Receiver, ReplyCollector};

/// The end of the client id with which a broker sends its messages.
pub(crate) const CLIENT_ID_SUFFIX: &str = "-messenger";

/// A message to other brokers: pass it to [`Messenger`](crate::Messenger).
#[derive(Debug)]
pub struct Message(pub(crate) Content);

#[derive(Debug)]
pub(crate) enum Content {
    Question(Question),
    Markers(MarkerOrder),
    ShareState(StateRequest),
    EndOffset(EndOffsetQuestion),
    Members(MembersQuestion),
    /// A share partition has dead letters to write.
    LettersWaiting(ShareHandle),
    /// The batch for a route, or the reason why there is none.
    Letters(LetterRoute, Result<LetterBatch, LetterFault>),
    /// The background work of tiered storage has events to process.
    RemoteEvents,
}

impl Message {
    pub(crate) const fn remote_events() -> Self {
        Self(Content::RemoteEvents)
    }

    pub(crate) const fn letters_waiting(sender: ShareHandle) -> Self {
        Self(Content::LettersWaiting(sender))
    }

    pub(crate) const fn letters(
        route: LetterRoute,
        batch: Result<LetterBatch, LetterFault>,
    ) -> Self {
        Self(Content::Letters(route, batch))
    }

    pub(crate) const fn end_offset(question: EndOffsetQuestion) -> Self {
        Self(Content::EndOffset(question))
    }

    pub(crate) const fn members(question: MembersQuestion) -> Self {
        Self(Content::Members(question))
    }

    pub(crate) const fn share_state(request: StateRequest) -> Self {
        Self(Content::ShareState(request))
    }

    pub(crate) const fn question(question: Question) -> Self {
        Self(Content::Question(question))
    }

    pub(crate) const fn markers(order: MarkerOrder) -> Self {
        Self(Content::Markers(order))
    }
}

/// A question to a transaction coordinator: whether partitions belong to the open transaction of a producer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Question {
    pub(crate) transactional_id: Arc<str>,
    pub(crate) producer: Producer,
    pub(crate) partitions: BTreeSet<TopicPartition>,
    /// Whether to add the partitions that do not belong to the transaction yet.
    pub(crate) adds: bool,
    /// The requests that wait for the verdict.
    pub(crate) tokens: Vec<RequestToken>,
}

/// The coordinator's answer to a [`Question`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Verdict {
    /// The outcome for all partitions.
    All(ErrorCode),
    /// The outcome for each partition.
    Each(BTreeMap<TopicPartition, ErrorCode>),
}

impl Verdict {
    /// `NONE` if the partition belongs to the transaction.
    pub(crate) fn of(&self, partition: &TopicPartition) -> ErrorCode {
        match self {
            Self::All(code) => *code,
            Self::Each(codes) => {
                let code = codes.get(partition);
                code.copied().unwrap_or(ErrorCode::UNKNOWN_SERVER_ERROR)
            }
        }
    }

    /// Whether the previous transaction of the producer is still being completed.
    pub(crate) fn says_concurrent(&self) -> bool {
        let concurrent = ErrorCode::CONCURRENT_TRANSACTIONS;
        match self {
            Self::All(code) => *code == concurrent,
            Self::Each(codes) => codes.values().any(|code| *code == concurrent),
        }
    }
}

/// The partition of a coordinator, and the leader epoch that it serves.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct CoordinatorPlace {
    pub(crate) index: PartitionIndex,
    pub(crate) leader_epoch: LeaderEpoch,
}

/// The order of a transaction coordinator to write the markers of a transaction.
#[derive(Clone, Debug)]
pub(crate) struct MarkerOrder {
    pub(crate) coordinator: CoordinatorPlace,
    pub(crate) transactional_id: Arc<str>,
    pub(crate) markers: Markers,
}

/// A request for the end offset of a partition's log.
#[derive(Clone, Debug)]
pub(crate) struct EndOffsetQuestion {
    pub(crate) topic_id: TopicId,
    pub(crate) partition: TopicPartition,
    pub(crate) asker: Arc<ReplyCollector>,
}

/// A request of a share partition for the members of its group.
#[derive(Debug)]
pub(crate) struct MembersQuestion {
    pub(crate) key: SharePartitionKey,
    pub(crate) sender: ShareHandle,
}

/// The answer to a [`MembersQuestion`].
#[derive(Debug, Default)]
pub(crate) struct GroupMembers {
    pub(crate) all: BTreeSet<Arc<str>>,
    /// The members that are assigned the partition.
    pub(crate) assigned: BTreeSet<Arc<str>>,
}

/// A request to a share coordinator.
#[derive(Debug)]
pub(crate) struct StateRequest {
    pub(crate) request: Request,
    pub(crate) sender: StateSender,
}

/// The sender of a [`StateRequest`], which gets the reply.
#[derive(Debug)]
pub(crate) enum StateSender {
    /// The leader of a share partition, which reads the state.
    Reader(ShareHandle),
    /// The leader of a share partition, which stores changes.
    Writer(ShareHandle, StateWriteId),
    /// The sender of several requests that belong together.
    OneOf(Arc<ReplyCollector>),
}

/// The share partition that has sent a request. Only the share partitions look inside.
///
/// A key and a leader epoch would not identify it: a share partition can be reloaded within one epoch, and the
/// replaced one still needs its replies to answer the acknowledgements that wait for them.
pub(crate) type ShareHandle = Arc<dyn Any + Send + Sync>;
