//! Administrative requests, with the error code of their response.

use ottla_protocol::{Request, messages as m};
use ottla_types::ErrorCode;

use crate::Response;

/// A request for one change.
pub(super) struct Change<R> {
    pub(super) version: i16,
    pub(super) request: R,
    pub(super) outcome: fn(&Response) -> ErrorCode,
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

pub(super) fn reassign(topic: &str, index: i32, replicas: &[i32]) -> Change<impl Request + use<>> {
    use m::alter_partition_reassignments_request::{ReassignablePartition, ReassignableTopic};
    Change {
        version: 1,
        request: m::AlterPartitionReassignmentsRequest {
            topics: vec![ReassignableTopic {
                name: topic.to_owned().into(),
                partitions: vec![ReassignablePartition {
                    partition_index: index,
                    replicas: Some(replicas.to_vec()),
                    ..Default::default()
                }],
                ..Default::default()
            }],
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
