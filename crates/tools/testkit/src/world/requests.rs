//! Administrative requests, with the error code of their response.

use ottla_protocol::{Request, messages as m};
use ottla_types::{BrokerId, ErrorCode, TopicId};

use super::{clients::check, tasks::Client};
use crate::Response;

/// A request for one change.
pub(super) struct Change<R> {
    pub(super) version: i16,
    pub(super) request: R,
    pub(super) outcome: fn(&Response) -> ErrorCode,
}

impl Client {
    /// Sends a change to a random broker, once. Fails if none serves: the operator may have stopped the node that the
    /// brokers wait for.
    pub(super) async fn change<R: Request>(&self, change: &Change<R>) -> Result<(), ErrorCode> {
        let serving = self.world().serving_brokers();
        let place = self.choose(serving).unwrap_or(0);
        let broker = self.world().machines[place].config.identity.node_id;
        self.change_at(broker, change).await
    }

    pub(super) async fn change_at<R: Request>(
        &self,
        broker: BrokerId,
        change: &Change<R>,
    ) -> Result<(), ErrorCode> {
        let response = self.call(broker, change.version, &change.request).await?;
        check((change.outcome)(&response))
    }
}

const TIMEOUT_MS: i32 = 5_000;

/// Creates a topic with one partition for each list of replicas.
pub(super) fn create_topic(
    name: &str,
    partitions: &[&[i32]],
    configs: &[(&str, &str)],
) -> Change<impl Request + use<>> {
    use m::create_topics_request::{
        CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig,
    };
    let assignments =
        (0..)
            .zip(partitions)
            .map(|(partition_index, replicas)| CreatableReplicaAssignment {
                partition_index,
                broker_ids: replicas.to_vec(),
                ..Default::default()
            });
    let configs = configs.iter().map(|&(name, value)| CreatableTopicConfig {
        name: name.to_owned().into(),
        value: Some(value.to_owned().into()),
        ..Default::default()
    });
    Change {
        version: 7,
        request: m::CreateTopicsRequest {
            topics: vec![CreatableTopic {
                name: name.to_owned().into(),
                num_partitions: -1,
                replication_factor: -1,
                assignments: assignments.collect(),
                configs: configs.collect(),
                ..Default::default()
            }],
            timeout_ms: TIMEOUT_MS,
            ..Default::default()
        },
        outcome: |response| response.read(m::CreateTopicsResponse::decode).topics[0].error_code,
    }
}

/// The target replicas of a partition.
pub(super) struct Move {
    topic: String,
    index: i32,
    replicas: Vec<i32>,
}

impl Move {
    pub(super) fn new(topic: &str, index: i32, replicas: impl Iterator<Item = i32>) -> Self {
        Self {
            topic: topic.to_owned(),
            index,
            replicas: replicas.collect(),
        }
    }
}

/// The outcome is that of the first move.
pub(super) fn reassign(moves: &[Move]) -> Change<impl Request + use<>> {
    use m::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
    let topics = moves.iter().map(|it| ReassignableTopic {
        name: it.topic.clone().into(),
        partitions: vec![ReassignablePartition {
            partition_index: it.index,
            replicas: Some(it.replicas.clone()),
            ..Default::default()
        }],
        ..Default::default()
    });
    Change {
        version: 1,
        request: m::AlterPartitionReassignmentsRequest {
            topics: topics.collect(),
            timeout_ms: TIMEOUT_MS,
            ..Default::default()
        },
        outcome: |response| {
            let response = response.read(m::AlterPartitionReassignmentsResponse::decode);
            let topic = response.responses.first();
            topic.map_or(response.error_code, |topic| topic.partitions[0].error_code)
        },
    }
}

pub(super) fn elect_preferred_leaders() -> Change<impl Request> {
    Change {
        version: 2,
        request: m::ElectLeadersRequest {
            topic_partitions: None,
            timeout_ms: TIMEOUT_MS,
            ..Default::default()
        },
        outcome: |response| response.read(m::ElectLeadersResponse::decode).error_code,
    }
}

pub(super) fn elect_unclean_leader(topic: &str, index: i32) -> Change<impl Request + use<>> {
    Change {
        version: 2,
        request: m::ElectLeadersRequest {
            election_type: 1,
            topic_partitions: Some(vec![m::elect_leaders_request::TopicPartitions {
                topic: topic.to_owned().into(),
                partitions: vec![index],
                ..Default::default()
            }]),
            timeout_ms: TIMEOUT_MS,
            ..Default::default()
        },
        outcome: |response| {
            let response = response.read(m::ElectLeadersResponse::decode);
            let topic = response.replica_election_results.first();
            topic.map_or(response.error_code, |it| it.partition_result[0].error_code)
        },
    }
}

/// The owner of a dynamic configuration.
#[derive(Clone, Copy)]
pub(super) enum Resource<'a> {
    Topic(&'a str),
    /// The default of all brokers.
    Brokers,
    Group(&'a str),
}

pub(super) fn configure(
    resource: Resource<'_>,
    settings: &[(&str, &str)],
) -> Change<impl Request + use<>> {
    use m::incremental_alter_configs_request::{AlterConfigsResource, AlterableConfig};
    let (resource_type, name) = match resource {
        Resource::Topic(name) => (2, name),
        Resource::Brokers => (4, ""),
        Resource::Group(name) => (32, name),
    };
    let configs = settings.iter().map(|&(name, value)| AlterableConfig {
        name: name.to_owned().into(),
        value: Some(value.to_owned().into()),
        ..Default::default()
    });
    Change {
        version: 1,
        request: m::IncrementalAlterConfigsRequest {
            resources: vec![AlterConfigsResource {
                resource_type,
                resource_name: name.to_owned().into(),
                configs: configs.collect(),
                ..Default::default()
            }],
            ..Default::default()
        },
        outcome: |response| {
            response
                .read(m::IncrementalAlterConfigsResponse::decode)
                .responses[0]
                .error_code
        },
    }
}

pub(super) fn unregister(broker_id: i32) -> Change<impl Request> {
    Change {
        version: 0,
        request: m::UnregisterBrokerRequest {
            broker_id,
            ..Default::default()
        },
        outcome: |response| {
            response
                .read(m::UnregisterBrokerResponse::decode)
                .error_code
        },
    }
}

/// Must be sent to the leader of the partition.
pub(super) fn delete_records(topic: &str, index: i32, before: i64) -> Change<impl Request + use<>> {
    use m::delete_records_request::{DeleteRecordsPartition, DeleteRecordsTopic};
    Change {
        version: 2,
        request: m::DeleteRecordsRequest {
            topics: vec![DeleteRecordsTopic {
                name: topic.to_owned().into(),
                partitions: vec![DeleteRecordsPartition {
                    partition_index: index,
                    offset: before,
                    ..Default::default()
                }],
                ..Default::default()
            }],
            timeout_ms: TIMEOUT_MS,
            ..Default::default()
        },
        outcome: |response| {
            response.read(m::DeleteRecordsResponse::decode).topics[0].partitions[0].error_code
        },
    }
}

pub(super) fn delete_topic(name: &str) -> Change<impl Request + use<>> {
    deletion(Some(name), TopicId::ZERO)
}

pub(super) fn delete_topic_by_id(id: TopicId) -> Change<impl Request + use<>> {
    deletion(None, id)
}

fn deletion(name: Option<&str>, topic_id: TopicId) -> Change<impl Request + use<>> {
    Change {
        version: 6,
        request: m::DeleteTopicsRequest {
            topics: vec![m::delete_topics_request::DeleteTopicState {
                name: name.map(|it| it.to_owned().into()),
                topic_id,
                ..Default::default()
            }],
            timeout_ms: TIMEOUT_MS,
            ..Default::default()
        },
        outcome: |response| response.read(m::DeleteTopicsResponse::decode).responses[0].error_code,
    }
}

/// Moves the replica of the broker that gets the request to the log directory `path`.
pub(super) fn move_replica(topic: &str, index: i32, path: &str) -> Change<impl Request + use<>> {
    use m::alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic};
    Change {
        version: 2,
        request: m::AlterReplicaLogDirsRequest {
            dirs: vec![AlterReplicaLogDir {
                path: path.to_owned().into(),
                topics: vec![AlterReplicaLogDirTopic {
                    name: topic.to_owned().into(),
                    partitions: vec![index],
                    ..Default::default()
                }],
                ..Default::default()
            }],
            ..Default::default()
        },
        outcome: |response| {
            let response = response.read(m::AlterReplicaLogDirsResponse::decode);
            response.results[0].partitions[0].error_code
        },
    }
}
