//! The description of a group and its members.

use std::sync::Arc;

use ottla_types::TopicPartition;

use super::kinds::{GroupKind, GroupState};
use crate::BrokerNode;

/// A group with its members.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct GroupDescription {
    /// Id of the group.
    pub id: String,
    /// Kind of the group.
    pub kind: GroupKind,
    /// The protocol type, as in [`GroupListing`](super::GroupListing).
    pub protocol_type: String,
    /// State of the group.
    pub state: GroupState,
    /// The broker that coordinates the group. Its rack is not known.
    pub coordinator: BrokerNode,
    /// Name of the assignor, if the group has one.
    pub assignor: Option<String>,
    /// The group epoch. Classic groups have none.
    pub epoch: Option<i32>,
    /// Epoch of the target assignment. Classic groups have none.
    pub target_epoch: Option<i32>,
    /// The members, in the coordinator's order.
    pub members: Vec<GroupMember>,
    /// The topology of a streams group, once a member has sent it.
    pub topology: Option<Topology>,
}

/// A member of a group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupMember {
    /// The member id.
    pub id: String,
    /// The `group.instance.id` of a static member.
    pub instance_id: Option<String>,
    /// The member's rack, if it has one. Classic groups do not report it.
    pub rack: Option<String>,
    /// The member's `client.id`.
    pub client_id: String,
    /// The member's address as the coordinator reports it, such as `/10.0.0.7`.
    pub host: String,
    /// The member epoch. Members of classic groups have none.
    pub epoch: Option<i32>,
    /// The partitions that the member reads, in order. In a streams group these are the input
    /// partitions of its active tasks.
    pub assignment: Vec<TopicPartition>,
    /// The partitions that the member will read, in consumer and streams groups.
    pub target_assignment: Option<Vec<TopicPartition>>,
    /// Whether a member of a consumer or streams group uses that group's protocol rather than the
    /// classic one, if the coordinator reports it.
    pub is_upgraded: Option<bool>,
    /// The details of a member of a streams group.
    pub streams: Option<StreamsMember>,
}

/// The details of a member of a streams group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct StreamsMember {
    /// Id of the application instance that runs the member.
    pub process_id: String,
    /// Epoch of the member's topology.
    pub topology_epoch: i32,
    /// The tasks that the member runs.
    pub tasks: TaskAssignment,
    /// The tasks that the member will run.
    pub target_tasks: TaskAssignment,
}

/// The tasks of a member of a streams group.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct TaskAssignment {
    /// The tasks that process records.
    pub active: Vec<Tasks>,
    /// The tasks that keep a copy of another member's state.
    pub standby: Vec<Tasks>,
    /// The tasks that restore state before they become active.
    pub warmup: Vec<Tasks>,
}

/// The tasks of one subtopology.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Tasks {
    /// Id of the subtopology.
    pub subtopology: String,
    /// The partition index of each task.
    pub partitions: Vec<i32>,
}

/// The topology of a streams group.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Topology {
    /// Epoch of the topology.
    pub epoch: i32,
    /// The subtopologies. The list is empty while source topics are missing.
    pub subtopologies: Vec<Subtopology>,
}

/// A subtopology, with the names of its topics.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Subtopology {
    /// Id of the subtopology.
    pub id: String,
    /// The input topics.
    pub source_topics: Vec<String>,
    /// The repartition topics that it reads.
    pub repartition_source_topics: Vec<String>,
    /// The repartition topics that it writes.
    pub repartition_sink_topics: Vec<String>,
    /// The changelog topics of its state stores.
    pub changelog_topics: Vec<String>,
}

impl Subtopology {
    /// The topics that the subtopology reads: input topics, then repartition topics.
    pub fn read_topics(&self) -> impl Iterator<Item = &String> {
        self.source_topics
            .iter()
            .chain(&self.repartition_source_topics)
    }
}

impl Topology {
    /// Whether `topic` is an input topic of the application.
    #[must_use]
    pub fn is_input(&self, topic: &str) -> bool {
        let mut topics = self.subtopologies.iter().flat_map(|it| &it.source_topics);
        topics.any(|name| name == topic)
    }

    /// Whether `topic` is an input or repartition topic.
    #[must_use]
    pub fn reads(&self, topic: &str) -> bool {
        let mut topics = self.subtopologies.iter().flat_map(Subtopology::read_topics);
        topics.any(|name| name == topic)
    }

    /// The repartition and changelog topics that are not also input topics, each once.
    #[must_use]
    pub fn internal_topics(&self) -> Vec<String> {
        let mut topics = Vec::new();
        for subtopology in &self.subtopologies {
            let repartition = subtopology.repartition_source_topics.iter();
            for topic in repartition.chain(&subtopology.changelog_topics) {
                if !self.is_input(topic) && !topics.contains(topic) {
                    topics.push(topic.clone());
                }
            }
        }
        topics
    }
}

/// The partitions in lists of indexes by topic, in order and each once.
pub(super) fn partitions_of<'a>(
    topics: impl Iterator<Item = (&'a str, &'a Vec<i32>)>,
) -> Vec<TopicPartition> {
    let mut partitions = Vec::new();
    for (topic, indexes) in topics {
        let topic: Arc<str> = topic.into();
        let partition = |index: &i32| TopicPartition::new(Arc::clone(&topic), *index);
        partitions.extend(indexes.iter().map(partition));
    }
    partitions.sort_unstable();
    partitions.dedup();
    partitions
}
