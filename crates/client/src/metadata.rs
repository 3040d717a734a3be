//! The brokers, topics and leaders of a cluster, as a metadata response describes them.

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::messages::{
    DescribeClusterResponse, MetadataRequest, MetadataResponse, metadata_response,
};
use ottla_types::{
    ErrorCode, Uuid,
    delivery::{Delays, Label, Mistake, Outline},
    extensions::tags,
    repartition::Partitioner,
};

use crate::{BrokerNode, ProduceRecord, producer::home_of_key};

/// The brokers of a cluster, and the topics that a metadata request asked about.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterMetadata {
    /// The brokers, by node id.
    pub brokers: BTreeMap<i32, BrokerNode>,
    /// Node id of the controller, or of a broker that forwards requests to it; -1 if unknown.
    pub controller_id: i32,
    /// Id of the cluster, if the broker names it.
    pub cluster_id: Option<String>,
    /// The topics, by name.
    pub topics: BTreeMap<Arc<str>, TopicMetadata>,
}

/// A topic in a metadata response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicMetadata {
    /// The reason why the topic cannot be described, or `NONE`.
    pub error: ErrorCode,
    /// Id of the topic; [`Uuid::ZERO`] from brokers that do not know topic ids.
    pub id: Uuid,
    /// Whether the topic is one that Kafka uses itself, such as `__consumer_offsets`.
    pub is_internal: bool,
    /// The partitions, ordered by index.
    pub partitions: Vec<PartitionMetadata>,
    /// The topic's setting `ottla.partitioner`, which a repartition records. Only a request that names the topic returns it.
    pub partitioner: Option<Partitioner>,
    /// The target and the delays of a waiting topic. Only a request that names the topic returns them.
    #[doc(hidden)]
    pub delays: Option<Delays>,
}

impl TopicMetadata {
    /// The partition for records with `key`: by the topic's partitioner if it has one, and otherwise as in Apache's clients.
    /// `None` if the key may go to any partition.
    #[must_use]
    pub fn partition_for_key(&self, key: &[u8]) -> Option<usize> {
        home_of_key(self.partitioner, key, self.partitions.len())
    }

    /// The topic after which the subjects of this topic's schemas are named: the target of a waiting topic, or else `name`.
    #[doc(hidden)]
    #[must_use]
    pub fn schema_topic<'a>(&'a self, name: &'a str) -> &'a str {
        self.delays.as_ref().map_or(name, |it| &it.target)
    }

    /// Checks a record as the leader of a waiting topic would, at `now_ms`. Other topics accept every record.
    ///
    /// # Errors
    /// The first reason against the record.
    #[doc(hidden)]
    pub fn check_time(&self, record: &ProduceRecord<'_>, now_ms: i64) -> Result<(), Mistake> {
        let Some(delays) = &self.delays else {
            return Ok(());
        };
        let outline = Outline {
            timestamp: record.timestamp.unwrap_or(now_ms),
            has_key: record.key.is_some(),
            has_value: record.value.is_some(),
        };
        let label = Label::read(record.headers.iter().map(|it| (it.key, it.value)));
        delays.check(label, outline, self.partitions.len(), now_ms)
    }

    /// Makes a `request` that names topics ask for their [`partitioner`](Self::partitioner) and their delays.
    #[doc(hidden)]
    pub fn ask_for_partitioner(request: &mut MetadataRequest<'_>, version: i16) {
        /// The first version with tagged fields.
        const FLEXIBLE: i16 = 9;
        if version >= FLEXIBLE && request.topics.as_ref().is_some_and(|it| !it.is_empty()) {
            request.unknown_tags.push(tags::PARTITIONER, &[]);
        }
    }
}

/// A partition in a metadata response. Replicas are given by the node ids of their brokers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionMetadata {
    /// Index of the partition, from 0.
    pub index: i32,
    /// The reason why the partition cannot be used, or `NONE`.
    pub error: ErrorCode,
    /// The leader; -1 if there is none.
    pub leader: i32,
    /// Epoch of the leader; -1 if unknown.
    pub leader_epoch: i32,
    /// All replicas, the preferred leader first.
    pub replicas: Vec<i32>,
    /// The in-sync replicas.
    pub isr: Vec<i32>,
}

impl ClusterMetadata {
    #[doc(hidden)]
    pub fn of(response: &MetadataResponse<'_>) -> Self {
        Self {
            brokers: response.brokers.iter().map(broker).collect(),
            controller_id: response.controller_id,
            cluster_id: response.cluster_id.as_deref().map(str::to_owned),
            topics: response
                .topics
                .iter()
                .filter_map(|topic| Some((Arc::from(topic.name.as_deref()?), topic_of(topic))))
                .collect(),
        }
    }

    /// The brokers or controllers in `response`, without topics.
    #[doc(hidden)]
    pub fn of_nodes(response: &DescribeClusterResponse<'_>) -> Self {
        let nodes = response.brokers.iter().map(|node| BrokerNode {
            id: node.broker_id,
            host: node.host.clone().into_owned(),
            port: node.port,
            rack: node.rack.as_deref().map(str::to_owned),
            is_fenced: node.is_fenced,
        });
        Self {
            brokers: nodes.map(|node| (node.id, node)).collect(),
            controller_id: response.controller_id,
            cluster_id: Some(response.cluster_id.clone().into_owned()),
            topics: BTreeMap::new(),
        }
    }

    /// The partition of `topic` with the given index, if the metadata contain it.
    #[must_use]
    pub fn partition(&self, topic: &str, index: i32) -> Option<&PartitionMetadata> {
        let partitions = &self.topics.get(topic)?.partitions;
        let place = partitions
            .binary_search_by_key(&index, |partition| partition.index)
            .ok()?;
        partitions.get(place)
    }
}

fn broker(broker: &metadata_response::MetadataResponseBroker<'_>) -> (i32, BrokerNode) {
    let node = BrokerNode {
        id: broker.node_id,
        host: broker.host.clone().into_owned(),
        port: broker.port,
        rack: broker.rack.as_deref().map(str::to_owned),
        is_fenced: false,
    };
    (broker.node_id, node)
}

fn topic_of(topic: &metadata_response::MetadataResponseTopic<'_>) -> TopicMetadata {
    let mut partitions: Vec<_> = topic
        .partitions
        .iter()
        .map(|partition| PartitionMetadata {
            index: partition.partition_index,
            error: partition.error_code,
            leader: partition.leader_id,
            leader_epoch: partition.leader_epoch,
            replicas: partition.replica_nodes.clone(),
            isr: partition.isr_nodes.clone(),
        })
        .collect();
    partitions.sort_by_key(|partition| partition.index);
    TopicMetadata {
        error: topic.error_code,
        id: topic.topic_id,
        is_internal: topic.is_internal,
        partitions,
        partitioner: (topic.unknown_tags.get(tags::PARTITIONER))
            .and_then(|name| Partitioner::named(str::from_utf8(name).ok()?)),
        delays: (topic.unknown_tags.get(tags::DELIVERY))
            .and_then(|text| Delays::parse(str::from_utf8(text).ok()?)),
    }
}
