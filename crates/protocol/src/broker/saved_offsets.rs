//! The messages about the groups of a deleted topic. They travel in ListGroups v3+, by the rules of
//! [`deleted_topics`](crate::broker::deleted_topics), and need ALTER on the cluster.

use ottla_types::{PartitionIndex, TopicId};

/// A question to all group coordinators of one broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupsQuestion {
    /// The deleted topic.
    pub topic: TopicId,
    /// The name under which the topic is about to return. For up to 30 seconds, an OffsetFetch for that name then waits
    /// until the saved offsets are back.
    pub returns_as: Option<String>,
}

/// One broker's answer to a [`GroupsQuestion`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupsReport {
    /// The number of partitions of `__consumer_offsets`.
    pub coordinators: i32,
    /// The partitions whose coordinators have answered.
    pub answered: Vec<PartitionIndex>,
    /// The groups that the client may describe.
    pub groups: Vec<SavedGroup>,
}

/// A group with saved offsets in the topic, or a share group with a state in it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SavedGroup {
    /// The group id.
    pub id: String,
    /// Whether the group is a share group.
    pub is_share: bool,
    /// Whether the group has members.
    pub has_members: bool,
    /// The number of partitions with an offset.
    pub partitions: i32,
}
