//! Requests to a transaction coordinator, its replies, and the markers that it asks the caller to
//! write.

use std::sync::Arc;

use ottla_types::{ErrorCode, ProducerId, RequestToken, TopicPartition, WallMs};

use crate::transaction::{Producer, Transaction, TransactionState, TransactionVersion};

/// The context of a request to the coordinator.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Call {
    /// Returned with the answer.
    pub token: RequestToken,
    /// A producer id that was never used. Pass one only if the coordinator has answered the same request
    /// with [`Reply::NeedsProducerId`]: an id that it does not need is lost.
    pub unused_id: Option<ProducerId>,
}

/// A request to a transaction coordinator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Request {
    /// Gives the transactional id to a producer, and fences the producers that had it before.
    /// The reply is [`Reply::Producer`].
    InitProducerId {
        /// The transactional id.
        transactional_id: Arc<str>,
        /// Transaction timeout in milliseconds.
        timeout_ms: i32,
        /// The id and epoch that the producer already has, if it only needs a new epoch (KIP-360).
        expected: Option<Producer>,
    },
    /// Adds partitions to the producer's transaction. The reply is [`Reply::Partitions`].
    AddPartitions {
        /// The transactional id.
        transactional_id: Arc<str>,
        /// The producer's id and epoch.
        producer: Producer,
        /// The partitions.
        partitions: Vec<TopicPartition>,
        /// Whether to look the partitions up without adding them (KIP-890).
        verify_only: bool,
        /// The level of the feature `transaction.version` that the version of the request implies.
        version: TransactionVersion,
    },
    /// Commits or aborts the producer's transaction. The reply is [`Reply::Producer`].
    EndTransaction {
        /// The transactional id.
        transactional_id: Arc<str>,
        /// The producer's id and epoch.
        producer: Producer,
        /// True to commit, false to abort.
        commit: bool,
        /// The level of the feature `transaction.version` that the version of the request implies.
        version: TransactionVersion,
    },
    /// Describes one transactional id. The reply is [`Reply::Described`].
    Describe {
        /// The transactional id.
        transactional_id: Arc<str>,
    },
    /// Lists all transactional ids of the coordinator. The reply is [`Reply::Listed`].
    List,
}

impl Request {
    /// The transactional id that the request is about; `None` for [`List`](Self::List).
    #[must_use]
    pub const fn transactional_id(&self) -> Option<&Arc<str>> {
        match self {
            Self::InitProducerId {
                transactional_id, ..
            }
            | Self::AddPartitions {
                transactional_id, ..
            }
            | Self::EndTransaction {
                transactional_id, ..
            }
            | Self::Describe { transactional_id } => Some(transactional_id),
            Self::List => None,
        }
    }
}

/// The reply to a [`Request`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Reply {
    /// The error code for the client. With `COORDINATOR_NOT_AVAILABLE` the request may still take effect.
    Refused(ErrorCode),
    /// Send the same request again, with a [`Call::unused_id`].
    NeedsProducerId,
    /// The id and epoch for the producer's next request.
    Producer(Producer),
    /// The partitions of the request belong to the transaction, except for the missing ones.
    Partitions {
        /// Partitions that do not belong to the transaction. Always empty unless `verify_only` was set.
        missing: Vec<TopicPartition>,
    },
    /// The transactional id's producer and transaction.
    Described(Transaction),
    /// All transactional ids.
    Listed(Vec<Listed>),
}

/// An entry of [`Reply::Listed`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    /// The transactional id.
    pub transactional_id: Arc<str>,
    /// The producer id.
    pub producer_id: ProducerId,
    /// The state of the transactional id.
    pub state: TransactionState,
    /// When the transaction began; `NONE` in the state [`Empty`](TransactionState::Empty).
    pub started: WallMs,
}

/// The markers that end a transaction: one control batch for each of its partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Markers {
    /// Producer id and epoch of the markers.
    pub producer: Producer,
    /// The level of the feature `transaction.version`, which decides how partitions check the epoch
    /// (KIP-1228).
    pub version: TransactionVersion,
    /// True for commit markers, false for abort markers.
    pub commit: bool,
    /// The partitions of the transaction.
    pub partitions: Vec<TopicPartition>,
}
