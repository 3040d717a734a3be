//! The dead letters of a share partition on their way to the dead-letter topic, and the reasons why they do not arrive.

use std::{fmt, sync::Arc};

use bytes::Bytes;
use ottla_shares::DeadLetter;
use ottla_types::{
    BrokerId, ErrorCode, PartitionIndex, TopicId, Uuid,
    text::{Escaped, Quoted},
};

use super::ShareHandle;

/// The source and the destination of one batch of dead letters.
#[derive(Debug)]
pub(crate) struct LetterRoute {
    pub(crate) sender: ShareHandle,
    /// The log directory of the source partition.
    pub(crate) directory: Uuid,
    pub(crate) topic: Arc<str>,
    pub(crate) topic_id: TopicId,
    pub(crate) partition: PartitionIndex,
    pub(crate) leader: BrokerId,
    /// The size of the largest batch that the topic accepts.
    pub(crate) max_bytes: usize,
    /// Whether the letters get the key and value of their records.
    pub(crate) copies: bool,
}

/// A record batch of dead letters.
#[derive(Debug)]
pub(crate) struct LetterBatch {
    pub(crate) records: Bytes,
    /// The letters in `records`.
    pub(crate) letters: Vec<DeadLetter>,
    /// The number of letters that lack the copy which the group asks for.
    pub(crate) missing_copies: u64,
}

/// The reason why dead letters were not written. It is displayed with its remedy.
#[derive(Debug)]
pub(crate) enum LetterFault {
    /// The share partition has no letters any more, or is closed.
    Obsolete,
    /// The name of the topic starts with `__`.
    InternalName,
    /// The name of the topic lacks this prefix.
    Prefix(String),
    MissingTopic,
    /// The topic does not exist, and may be created automatically.
    NotCreatedYet(Arc<str>),
    NotEnabled,
    NoLeader(PartitionIndex),
    /// The records cannot be read from the source partition.
    Unreadable(ErrorCode),
    /// The group reads only committed records, and the next one is behind an open transaction.
    OpenTransaction,
    /// The records are still being read from the object store.
    Remote,
    /// The letters do not form a valid batch.
    Unbuildable(String),
    /// The Produce request has got no valid response.
    NoAnswer(BrokerId),
    /// The leader has refused the Produce request, with this error message.
    Refused(BrokerId, ErrorCode, String),
}

impl LetterFault {
    /// Whether the fault usually ends without an operator.
    pub(crate) const fn is_transient(&self) -> bool {
        matches!(
            self,
            Self::Obsolete
                | Self::OpenTransaction
                | Self::Remote
                | Self::NotCreatedYet(_)
                | Self::NoLeader(_)
                | Self::NoAnswer(_)
                | Self::Refused(
                    _,
                    ErrorCode::NOT_LEADER_OR_FOLLOWER
                        | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                        | ErrorCode::UNKNOWN_TOPIC_ID
                        | ErrorCode::REQUEST_TIMED_OUT,
                    _
                )
        )
    }

    /// Whether the settings of the group or of its topic can be the cause. Their owner must not be able to change the
    /// health of the cluster, and a broker that is down is reported anyway.
    pub(crate) const fn is_of_settings(&self) -> bool {
        match self {
            Self::InternalName
            | Self::Prefix(_)
            | Self::MissingTopic
            | Self::NotCreatedYet(_)
            | Self::NotEnabled => true,
            Self::Refused(..) => !self.is_transient(),
            _ => false,
        }
    }

    /// Whether a Produce request was made.
    pub(crate) const fn is_of_request(&self) -> bool {
        matches!(self, Self::NoAnswer(_) | Self::Refused(..))
    }
}

impl fmt::Display for LetterFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        const RENAME: &str = "Change the group's errors.deadletterqueue.topic.name";
        const ENABLE: &str = "errors.deadletterqueue.group.enable=true";
        match self {
            Self::Obsolete => write!(f, "The letters are no longer needed"),
            Self::InternalName => write!(f, "The name starts with '__'. {RENAME}"),
            Self::Prefix(prefix) => write!(
                f,
                "The name does not start with {}. {RENAME}, or the brokers' errors.deadletterqueue.topic.name.prefix",
                Quoted(prefix)
            ),
            Self::MissingTopic => write!(
                f,
                "The topic does not exist. Create it with {ENABLE}, or set \
                 errors.deadletterqueue.auto.create.topics.enable=true on the brokers"
            ),
            Self::NotCreatedYet(_) => write!(
                f,
                "The controller has not created the topic. Create it with {ENABLE}, or look for the cause in this log"
            ),
            Self::NotEnabled => write!(
                f,
                "The topic does not accept dead letters. Set {ENABLE} on it"
            ),
            Self::NoLeader(index) => write!(
                f,
                "Its partition {} has no leader. Start a broker that has a replica",
                index.0
            ),
            Self::OpenTransaction => write!(f, "The next record waits for an open transaction"),
            Self::Unreadable(code) => write!(
                f,
                "The records cannot be read ({code}). Check the disk, or move the leadership to another replica"
            ),
            Self::Remote => f.write_str(
                "The records are being read from the object store. If this lasts, check that store",
            ),
            Self::Unbuildable(reason) => {
                write!(f, "The letters form no batch: {reason}. This is a bug")
            }
            Self::NoAnswer(broker) => write!(
                f,
                "Broker {broker} does not answer. Check that it can be reached on the inter-broker listener"
            ),
            Self::Refused(broker, code, message) => {
                write!(f, "Broker {broker} answers {code}")?;
                if !message.is_empty() {
                    write!(f, " ({})", Escaped(message))?;
                }
                write!(f, ". {}", remedy(*code, message))
            }
        }
    }
}

fn remedy(code: ErrorCode, message: &str) -> &'static str {
    match code {
        ErrorCode::TOPIC_AUTHORIZATION_FAILED => {
            "Allow the principal of this broker to write to the topic"
        }
        ErrorCode::MESSAGE_TOO_LARGE | ErrorCode::RECORD_LIST_TOO_LARGE => {
            "Raise max.message.bytes of the topic"
        }
        ErrorCode::INVALID_RECORD if message.contains("schema") => {
            "Turn the schema validation of the topic off"
        }
        ErrorCode::INVALID_RECORD => {
            "A compacted topic refuses letters without a key, so set cleanup.policy=delete on it"
        }
        ErrorCode::INVALID_TIMESTAMP => {
            "Check the clocks of the brokers, and the topic's limits on timestamps"
        }
        _ => "Check that the topic has leaders and enough in-sync replicas",
    }
}
