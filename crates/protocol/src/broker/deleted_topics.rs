//! The messages with which Ottla's tools list, undelete and purge deleted topics.
//!
//! All travel in the tagged field [`TAG`]. A response without it is from a node that keeps no deleted topics.
//!
//! | API | request | response | right on the cluster |
//! |---|---|---|---|
//! | DescribeLogDirs v2+, to each broker | [`Question`] | [`Report`] | DESCRIBE, and ALTER to pin |
//! | DeleteTopics v4+ without topics | [`Change`] | [`Outcome`] | ALTER; DESCRIBE_CONFIGS is enough for [`Action::Describe`] |
//!
//! A topic is closed between its undelete and its opening. A WriteTxnMarkers request takes effect in a closed topic only
//! with the tag, and in any other topic only without it. The tag's value is ignored there.
//!
//! A message starts with a version byte. Within a version, each struct may grow at its end.

mod codec;

use ottla_types::{
    BrokerId, ErrorCode, LeaderEpoch, Offset, PartitionIndex, TopicId, WallMs, extensions::tags,
};

pub use codec::{Message, MessageError};

/// The tag in requests and responses.
pub const TAG: u32 = tags::DELETED_TOPICS;
/// The most topics in one [`Report`].
pub const PAGE_TOPICS: usize = 2000;

/// A request for the deleted topics that one broker knows.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Question {
    /// The topic to report with its settings and copies, even if it is open again. Zero lists all other deleted topics
    /// without these details.
    pub topic: TopicId,
    /// The id after which the list starts.
    pub after: TopicId,
    /// Whether the broker holds its copies of `topic` for five minutes. A full disk erases pinned copies last.
    pub pin: bool,
}

/// One broker's answer to a [`Question`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Report {
    /// The error of the whole question.
    pub error: ErrorCode,
    /// The topics that the client may describe, in the order of their ids.
    pub topics: Vec<KeptTopic>,
    /// Whether more topics follow the last one.
    pub has_more: bool,
}

/// A deleted or undeleted topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeptTopic {
    /// The topic id.
    pub id: TopicId,
    /// The topic's name at the deletion.
    pub name: String,
    /// The time of the deletion.
    pub deleted_at: WallMs,
    /// The name under which the topic last took records.
    pub written_as: String,
    /// The time of the deletion that ended those writes.
    pub written_until: WallMs,
    /// The time at which this broker erases its copies.
    pub expires_at: WallMs,
    /// The number of partitions.
    pub partitions: i32,
    /// Whether the topic may have remote segments.
    pub is_tiered: bool,
    /// Whether a broker that keeps no deleted topics was registered at the deletion.
    pub had_other_brokers: bool,
    /// Whether an undelete has accepted a loss, or has aborted a transaction whose outcome was unknown.
    pub may_lack_records: bool,
    /// The topic's current name, if it is undeleted.
    pub undeleted_as: Option<String>,
    /// Whether the undelete is finished.
    pub is_open: bool,
    /// Whether the topic is purged or expired. Such a topic is reported only until this broker has erased its copies.
    pub is_purged: bool,
    /// Whether this broker is still closing replicas of the topic, so that its copies are not all listed yet.
    pub is_pending: bool,
    /// The number of copies on this broker.
    pub copy_count: i32,
    /// The size of the copies on this broker.
    pub bytes: i64,
    /// The topic's own settings, if the client may describe them.
    pub settings: Vec<(String, String)>,
    /// The readable copies on this broker.
    pub copies: Vec<KeptCopy>,
    /// The partitions of which this broker has an intact copy that was in sync. `None` if the broker cannot tell.
    pub complete_partitions: Option<Vec<PartitionIndex>>,
    /// The coordinators' topics whose deletion may have erased offsets in this topic. `None` from an older release, and
    /// without [`Question::pin`].
    pub lost_offset_topics: Option<Vec<String>>,
}

/// One replica of a deleted topic.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct KeptCopy {
    /// The broker that has the replica.
    pub broker: BrokerId,
    /// The partition.
    pub partition: PartitionIndex,
    /// The log start offset.
    pub start: Offset,
    /// The log end offset.
    pub end: Offset,
    /// The high watermark that the replica knew.
    pub high_watermark: Offset,
    /// The leader epoch of the last record.
    pub last_epoch: LeaderEpoch,
    /// Whether the broker knows of no damaged or missing records.
    pub is_intact: bool,
}

/// A request to the controller about one deleted topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Change {
    /// The topic.
    pub topic: TopicId,
    /// The action. Repeating it changes nothing more.
    pub action: Action,
}

/// The action of a [`Change`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Action {
    /// Brings the topic back, closed to producers and without retention.
    Undelete(Undelete),
    /// Opens an undeleted topic.
    Open,
    /// Erases the topic's copies and remote segments.
    Purge,
    /// Sets [`KeptTopic::may_lack_records`] for a closed topic.
    NoteLoss,
    /// Changes nothing, and accepts any topic id.
    Describe,
    /// Undeletes the copy of a repartition, and in the same step deletes the sealed topic with this id, whose name and
    /// settings it gets. Also needs DELETE on that topic.
    Replace(Undelete, TopicId),
}

/// The terms of an undelete.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Undelete {
    /// The name that the topic gets.
    pub name: String,
    /// The copies in the reports of all brokers.
    pub copies: Vec<KeptCopy>,
    /// The partitions that may come back with records missing.
    pub accept_loss: Vec<PartitionIndex>,
    /// Whether only the plan is wanted. A plan needs no consent to a loss.
    pub validate_only: bool,
}

/// The controller's answer to a [`Change`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Outcome {
    /// The error.
    pub error: ErrorCode,
    /// The reason for the error, with the remedy.
    pub message: Option<String>,
    /// The plan of an undelete. Empty if the topic was undeleted before.
    pub partitions: Vec<PartitionPlan>,
    /// For [`Action::Describe`]: whether the topic is closed.
    pub is_closed: bool,
    /// For [`Action::Describe`]: the controller's `ottla.deleted.topic.retention.ms`.
    pub retention_ms: i64,
}

/// The source of one partition in an undelete.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionPlan {
    /// The partition.
    pub partition: PartitionIndex,
    /// The copy of the first leader. Without one, the partition starts empty.
    pub source: Option<KeptCopy>,
    /// Whether the source has every committed record.
    pub is_complete: bool,
    /// The brokers that had every committed record at the deletion.
    pub in_sync: Vec<BrokerId>,
    /// The number of replicas at the deletion. An older controller reports 0.
    pub former_replicas: i32,
    /// The number of replicas after the undelete. An older controller reports 0.
    pub replicas: i32,
}
