//! Internal topics, and topics that are created without a request for it.

use ottla_config::{ConfigSource, describe_broker};
use ottla_metadata::{CreateTopics, Image, ManualAssignment, NewTopic};
use ottla_protocol::{
    hash::coordinator_partition, messages::create_topics_request::CreatableTopic,
};
use ottla_quorum::{MetadataCommand, MetadataRequest};
use ottla_shares::SharePartitionKey;
use ottla_types::{BrokerId, PartitionIndex};

use crate::{node::Node, partitions::output::Output};

/// Topics with state of the cluster. Clients may not write to them.
const INTERNAL_TOPICS: [&str; 3] = [OFFSETS_TOPIC, TRANSACTION_TOPIC, SHARE_STATE_TOPIC];

/// Group metadata and committed offsets.
pub const OFFSETS_TOPIC: &str = "__consumer_offsets";
/// State of transactional ids.
pub(crate) const TRANSACTION_TOPIC: &str = "__transaction_state";
/// State of share partitions.
pub(crate) const SHARE_STATE_TOPIC: &str = "__share_group_state";

/// Whether `name` is an internal topic.
#[must_use]
pub fn is_internal_topic(name: &str) -> bool {
    INTERNAL_TOPICS.contains(&name)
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

impl Node {
    /// Asks the controller to create a topic that somebody needs, unless it is being created. Does not wait.
    pub(crate) fn auto_create_topic(&self, name: &str, out: &mut Vec<Output>) {
        if !self.auto_creations().begin(name) {
            return;
        }
        let topic = self
            .internal_topic(name)
            .unwrap_or_else(|| self.default_topic(name));
        let command = MetadataCommand::CreateTopics(CreateTopics {
            topics: vec![topic],
            validate_only: false,
        });
        out.push(Output::Metadata(MetadataRequest {
            token: None,
            command,
            may_forward: true,
        }));
    }

    /// A topic with this broker's `num.partitions` and `default.replication.factor` where they are set, and with
    /// the controller's otherwise.
    fn default_topic(&self, name: &str) -> NewTopic {
        let config = self.config();
        let if_set = |key: &str, value: i32| {
            let described = describe_broker(&config, Some(&[key]));
            if described
                .iter()
                .any(|it| it.source != ConfigSource::Default)
            {
                value
            } else {
                -1
            }
        };
        let factor = if_set(
            "default.replication.factor",
            config.topics.default_replication_factor,
        );
        NewTopic {
            name: name.to_owned(),
            num_partitions: if_set("num.partitions", config.topics.num_partitions),
            replication_factor: i16::try_from(factor).unwrap_or(i16::MAX),
            ..NewTopic::default()
        }
    }

    /// Partitions, replication factor and configuration with which an internal topic is created. `None` for other
    /// topics.
    fn internal_topic(&self, name: &str) -> Option<NewTopic> {
        let config = |key: &str, value: &dyn ToString| (key.to_owned(), Some(value.to_string()));
        let (num_partitions, replication_factor, configs) = match name {
            OFFSETS_TOPIC => {
                let offsets = &self.static_config().offsets;
                let configs = vec![
                    config("cleanup.policy", &"compact"),
                    config("segment.bytes", &offsets.topic_segment_bytes),
                    config("compression.type", &"producer"),
                ];
                (
                    offsets.topic_num_partitions,
                    offsets.topic_replication_factor,
                    configs,
                )
            }
            TRANSACTION_TOPIC => {
                let transactions = &self.static_config().transactions;
                let configs = vec![
                    config("unclean.leader.election.enable", &false),
                    config("compression.type", &"uncompressed"),
                    config("cleanup.policy", &"compact"),
                    config("min.insync.replicas", &transactions.topic_min_isr),
                    config("segment.bytes", &transactions.topic_segment_bytes),
                ];
                (
                    transactions.topic_num_partitions,
                    transactions.topic_replication_factor,
                    configs,
                )
            }
            SHARE_STATE_TOPIC => {
                let shares = &self.static_config().shares;
                let configs = vec![
                    config("cleanup.policy", &"delete"),
                    config("compression.type", &"producer"),
                    config("min.insync.replicas", &shares.topic_min_isr),
                    config("segment.bytes", &shares.topic_segment_bytes),
                    config("retention.ms", &-1),
                ];
                (
                    shares.topic_num_partitions,
                    shares.topic_replication_factor,
                    configs,
                )
            }
            _ => return None,
        };
        Some(NewTopic {
            name: name.to_owned(),
            num_partitions,
            replication_factor,
            assignments: Vec::new(),
            configs,
        })
    }
}
