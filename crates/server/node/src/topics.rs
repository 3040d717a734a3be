//! Topics: the internal ones, the partition of each coordinator in them, and the description of a new topic.

pub use ottla_groups::OFFSETS_TOPIC;
use ottla_metadata::{
    Image,
    commands::{ManualAssignment, NewTopic},
};
use ottla_protocol::{
    hash::coordinator_partition, messages::create_topics_request::CreatableTopic,
};
use ottla_shares::SharePartitionKey;
pub(crate) use ottla_types::system_topics::{SHARE_STATE_TOPIC, TRANSACTION_TOPIC};
use ottla_types::{
    BrokerId, PartitionIndex, repartition::is_work_topic, system_topics::is_kafka_internal,
};

/// Whether `name` is an internal topic.
#[must_use]
pub fn is_internal_topic(name: &str) -> bool {
    is_kafka_internal(name)
}

/// Whether responses flag the topic as internal, so that the patterns of Java's consumer leave it out.
pub(crate) fn is_listed_as_internal(name: &str) -> bool {
    is_kafka_internal(name) || is_work_topic(name)
}

/// The partition of `__consumer_offsets` that a group belongs to; `None` if the topic does not exist yet.
pub(crate) fn group_coordinator_index(image: &Image, group: &str) -> Option<PartitionIndex> {
    coordinator_index(image, OFFSETS_TOPIC, group)
}

/// The partition of `__transaction_state` that a transactional id belongs to; `None` if the topic does not exist yet.
pub(crate) fn transaction_coordinator_index(
    image: &Image,
    transactional_id: &str,
) -> Option<PartitionIndex> {
    coordinator_index(image, TRANSACTION_TOPIC, transactional_id)
}

/// The partition of `__share_group_state` that a share partition belongs to; `None` if the topic does not exist yet.
pub(crate) fn share_coordinator_index(
    image: &Image,
    key: &SharePartitionKey,
) -> Option<PartitionIndex> {
    let key = format!("{}:{}:{}", key.group, key.topic_id, key.partition.0);
    coordinator_index(image, SHARE_STATE_TOPIC, &key)
}

fn coordinator_index(image: &Image, topic: &str, key: &str) -> Option<PartitionIndex> {
    let topic = image.topics().by_name(topic)?;
    Some(PartitionIndex(coordinator_partition(
        key,
        topic.partitions.len(),
    )))
}

/// Converts a topic of a CreateTopics request to that of the controller's command.
pub(crate) fn new_topic(topic: &CreatableTopic<'_>) -> NewTopic {
    NewTopic {
        name: topic.name.to_string(),
        num_partitions: topic.num_partitions,
        replication_factor: topic.replication_factor,
        assignments: topic
            .assignments
            .iter()
            .map(|assignment| ManualAssignment {
                partition: assignment.partition_index,
                replicas: assignment
                    .broker_ids
                    .iter()
                    .copied()
                    .map(BrokerId)
                    .collect(),
            })
            .collect(),
        configs: topic
            .configs
            .iter()
            .map(|config| {
                (
                    config.name.to_string(),
                    config.value.as_ref().map(ToString::to_string),
                )
            })
            .collect(),
    }
}
