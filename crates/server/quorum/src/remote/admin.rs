//! Converts administrative commands that an embedding program has built itself, such as `DeleteTopics`, to requests
//! for a controller on another node, and its responses to replies.
//!
//! The controller authorizes these requests for this node's own principal. No request of a client comes here: the
//! node forwards those in an [`Envelope`](crate::Envelope) or not at all.

use std::borrow::Cow;

use ottla_interbroker::OutgoingRequest;
use ottla_metadata::{
    Refusal,
    commands::{
        AlterConfigs, ConfigOperation, CreatePartitions, DeleteTopics, DeletedTopic, ElectLeaders,
        ElectionKind, FeatureUpdateKind, IncrementalAlterConfigs, ReassignPartitions,
        TopicSelector, UpdateFeatures,
    },
    state::{ConfigKind, ConfigResource},
};
use ottla_protocol::{
    Reader,
    messages::{
        AlterConfigsRequest, AlterConfigsResponse, AlterPartitionReassignmentsRequest,
        AlterPartitionReassignmentsResponse, CreatePartitionsRequest, CreatePartitionsResponse,
        DeleteTopicsRequest, DeleteTopicsResponse, DescribeQuorumRequest, DescribeQuorumResponse,
        ElectLeadersRequest, ElectLeadersResponse, IncrementalAlterConfigsRequest,
        IncrementalAlterConfigsResponse, UnregisterBrokerRequest, UnregisterBrokerResponse,
        UpdateFeaturesRequest, UpdateFeaturesResponse, alter_configs_request,
        alter_partition_reassignments_request, create_partitions_request, delete_topics_request,
        describe_quorum_request, describe_quorum_response, elect_leaders_request,
        incremental_alter_configs_request, update_features_request,
    },
};
use ottla_types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, WallMs};

use super::{TIMEOUT_MS, outcome};
use crate::{
    command::{MetadataCommand, MetadataReply},
    raft_wire::TOPIC,
    status::{QuorumReplica, QuorumStatus},
};

/// First version of DeleteTopics with topic ids.
const WITH_TOPIC_IDS: i16 = 6;

/// Encodes an administrative command. `None` for any other.
pub(super) fn encode(command: &MetadataCommand) -> Option<OutgoingRequest> {
    Some(match command {
        MetadataCommand::DeleteTopics(command) => delete_topics(command),
        MetadataCommand::CreatePartitions(command) => create_partitions(command),
        MetadataCommand::IncrementalAlterConfigs(command) => incremental_alter_configs(command),
        MetadataCommand::AlterConfigs(command) => alter_configs(command),
        MetadataCommand::ElectLeaders(command) => elect_leaders(command),
        MetadataCommand::ReassignPartitions(command) => reassign_partitions(command),
        MetadataCommand::UpdateFeatures(command) => update_features(command),
        MetadataCommand::DescribeQuorum => OutgoingRequest::new(DescribeQuorumRequest {
            topics: vec![describe_quorum_request::TopicData {
                topic_name: Cow::Borrowed(TOPIC),
                partitions: vec![describe_quorum_request::PartitionData::default()],
                ..describe_quorum_request::TopicData::default()
            }],
            ..DescribeQuorumRequest::default()
        }),
        MetadataCommand::UnregisterBroker(command) => {
            OutgoingRequest::new(UnregisterBrokerRequest {
                broker_id: command.broker.0,
                ..UnregisterBrokerRequest::default()
            })
        }
        _ => return None,
    })
}

fn delete_topics(command: &DeleteTopics) -> OutgoingRequest {
    let topics = command.topics.clone();
    OutgoingRequest::by_version(move |version| {
        let mut request = DeleteTopicsRequest {
            timeout_ms: TIMEOUT_MS,
            ..DeleteTopicsRequest::default()
        };
        if version < WITH_TOPIC_IDS {
            let names = topics.iter().filter_map(|topic| topic.name.clone());
            request.topic_names = names.map(Cow::Owned).collect();
        } else {
            let topic = |it: &TopicSelector| delete_topics_request::DeleteTopicState {
                name: it.name.clone().map(Cow::Owned),
                topic_id: it.id,
                ..delete_topics_request::DeleteTopicState::default()
            };
            request.topics = topics.iter().map(topic).collect();
        }
        request
    })
}

fn create_partitions(command: &CreatePartitions) -> OutgoingRequest {
    let topics = command.topics.iter().map(|topic| {
        let assignment =
            |brokers: &Vec<BrokerId>| create_partitions_request::CreatePartitionsAssignment {
                broker_ids: brokers.iter().map(|id| id.0).collect(),
                ..create_partitions_request::CreatePartitionsAssignment::default()
            };
        let assignments = topic.assignments.as_ref();
        create_partitions_request::CreatePartitionsTopic {
            name: Cow::Owned(topic.name.clone()),
            count: topic.count,
            assignments: assignments.map(|all| all.iter().map(assignment).collect()),
            ..create_partitions_request::CreatePartitionsTopic::default()
        }
    });
    OutgoingRequest::new(CreatePartitionsRequest {
        topics: topics.collect(),
        timeout_ms: TIMEOUT_MS,
        validate_only: command.validate_only,
        ..CreatePartitionsRequest::default()
    })
}

fn incremental_alter_configs(command: &IncrementalAlterConfigs) -> OutgoingRequest {
    let resources = command.resources.iter().map(|(resource, changes)| {
        let changes =
            changes.iter().map(
                |change| incremental_alter_configs_request::AlterableConfig {
                    name: Cow::Owned(change.name.clone()),
                    config_operation: operation_code(change.operation),
                    value: change.value.clone().map(Cow::Owned),
                    ..incremental_alter_configs_request::AlterableConfig::default()
                },
            );
        incremental_alter_configs_request::AlterConfigsResource {
            resource_type: resource.kind.0,
            resource_name: Cow::Owned(resource.name.clone()),
            configs: changes.collect(),
            ..incremental_alter_configs_request::AlterConfigsResource::default()
        }
    });
    OutgoingRequest::new(IncrementalAlterConfigsRequest {
        resources: resources.collect(),
        validate_only: command.validate_only,
        ..IncrementalAlterConfigsRequest::default()
    })
}

fn alter_configs(command: &AlterConfigs) -> OutgoingRequest {
    let resources = command.resources.iter().map(|(resource, entries)| {
        let entries = entries
            .iter()
            .map(|(name, value)| alter_configs_request::AlterableConfig {
                name: Cow::Owned(name.clone()),
                value: value.clone().map(Cow::Owned),
                ..alter_configs_request::AlterableConfig::default()
            });
        alter_configs_request::AlterConfigsResource {
            resource_type: resource.kind.0,
            resource_name: Cow::Owned(resource.name.clone()),
            configs: entries.collect(),
            ..alter_configs_request::AlterConfigsResource::default()
        }
    });
    OutgoingRequest::new(AlterConfigsRequest {
        resources: resources.collect(),
        validate_only: command.validate_only,
        ..AlterConfigsRequest::default()
    })
}

fn elect_leaders(command: &ElectLeaders) -> OutgoingRequest {
    let topic = |(name, partitions): &(String, Vec<PartitionIndex>)| {
        elect_leaders_request::TopicPartitions {
            topic: Cow::Owned(name.clone()),
            partitions: partitions.iter().map(|index| index.0).collect(),
            ..elect_leaders_request::TopicPartitions::default()
        }
    };
    let topics = command.topics.as_ref();
    OutgoingRequest::new(ElectLeadersRequest {
        election_type: i8::from(command.kind == ElectionKind::Unclean),
        topic_partitions: topics.map(|topics| topics.iter().map(topic).collect()),
        timeout_ms: TIMEOUT_MS,
        ..ElectLeadersRequest::default()
    })
}

fn reassign_partitions(command: &ReassignPartitions) -> OutgoingRequest {
    let topics = command.topics.iter().map(|(name, partitions)| {
        let partitions = partitions.iter().map(|(index, target)| {
            let target = target.as_ref();
            alter_partition_reassignments_request::ReassignablePartition {
                partition_index: index.0,
                replicas: target.map(|ids| ids.iter().map(|id| id.0).collect()),
                ..alter_partition_reassignments_request::ReassignablePartition::default()
            }
        });
        alter_partition_reassignments_request::ReassignableTopic {
            name: Cow::Owned(name.clone()),
            partitions: partitions.collect(),
            ..alter_partition_reassignments_request::ReassignableTopic::default()
        }
    });
    OutgoingRequest::new(AlterPartitionReassignmentsRequest {
        timeout_ms: TIMEOUT_MS,
        allow_replication_factor_change: command.allows_other_factor,
        topics: topics.collect(),
        ..AlterPartitionReassignmentsRequest::default()
    })
}

fn update_features(command: &UpdateFeatures) -> OutgoingRequest {
    let updates = command.updates.iter();
    let updates = updates.map(|update| update_features_request::FeatureUpdateKey {
        feature: Cow::Owned(update.name.clone()),
        max_version_level: update.level,
        upgrade_type: match update.kind {
            FeatureUpdateKind::Unknown => 0,
            FeatureUpdateKind::Upgrade => 1,
            FeatureUpdateKind::SafeDowngrade => 2,
            FeatureUpdateKind::UnsafeDowngrade => 3,
        },
        ..update_features_request::FeatureUpdateKey::default()
    });
    OutgoingRequest::new(UpdateFeaturesRequest {
        timeout_ms: TIMEOUT_MS,
        feature_updates: updates.collect(),
        validate_only: command.validate_only,
        ..UpdateFeaturesRequest::default()
    })
}

const fn operation_code(operation: ConfigOperation) -> i8 {
    match operation {
        ConfigOperation::Set => 0,
        ConfigOperation::Delete => 1,
        ConfigOperation::Append => 2,
        ConfigOperation::Subtract => 3,
    }
}

/// Decodes the response to an administrative command. `None` if it is malformed, or for any other command.
pub(super) fn decode(
    command: &MetadataCommand,
    body: &mut Reader<'_>,
    version: i16,
) -> Option<MetadataReply> {
    Some(match command {
        MetadataCommand::DeleteTopics(_) => {
            let response = DeleteTopicsResponse::decode(body, version).ok()?;
            let topics = response.responses.iter().map(|topic| DeletedTopic {
                name: topic.name.as_ref().map(ToString::to_string),
                id: topic.topic_id,
                outcome: outcome(topic.error_code, topic.error_message.as_deref()),
            });
            MetadataReply::DeleteTopics(topics.collect())
        }
        MetadataCommand::CreatePartitions(_) => {
            let response = CreatePartitionsResponse::decode(body, version).ok()?;
            let topics = response.results.iter().map(|topic| {
                let outcome = outcome(topic.error_code, topic.error_message.as_deref());
                (topic.name.to_string(), outcome)
            });
            MetadataReply::CreatePartitions(topics.collect())
        }
        MetadataCommand::IncrementalAlterConfigs(command) => {
            let response = IncrementalAlterConfigsResponse::decode(body, version).ok()?;
            let decided = response.responses.iter().map(|it| {
                let outcome = outcome(it.error_code, it.error_message.as_deref());
                (resource(it.resource_type, &it.resource_name), outcome)
            });
            altered(decided, &command.refused)
        }
        MetadataCommand::AlterConfigs(command) => {
            let response = AlterConfigsResponse::decode(body, version).ok()?;
            let decided = response.responses.iter().map(|it| {
                let outcome = outcome(it.error_code, it.error_message.as_deref());
                (resource(it.resource_type, &it.resource_name), outcome)
            });
            altered(decided, &command.refused)
        }
        MetadataCommand::ElectLeaders(_) => {
            let response = ElectLeadersResponse::decode(body, version).ok()?;
            let topics = response.replica_election_results.iter().map(|topic| {
                let partitions = topic.partition_result.iter().map(|it| {
                    let outcome = outcome(it.error_code, it.error_message.as_deref());
                    (PartitionIndex(it.partition_id), outcome)
                });
                (topic.topic.to_string(), partitions.collect())
            });
            MetadataReply::ElectedLeaders(topics.collect(), response.error_code)
        }
        MetadataCommand::ReassignPartitions(_) => {
            let response = AlterPartitionReassignmentsResponse::decode(body, version).ok()?;
            let topics = response.responses.iter().map(|topic| {
                let partitions = topic.partitions.iter().map(|it| {
                    let outcome = outcome(it.error_code, it.error_message.as_deref());
                    (PartitionIndex(it.partition_index), outcome)
                });
                (topic.name.to_string(), partitions.collect())
            });
            MetadataReply::ElectedLeaders(topics.collect(), response.error_code)
        }
        MetadataCommand::UpdateFeatures(_) => {
            let response = UpdateFeaturesResponse::decode(body, version).ok()?;
            let outcome = outcome(response.error_code, response.error_message.as_deref());
            MetadataReply::Done(outcome)
        }
        MetadataCommand::DescribeQuorum => {
            let response = DescribeQuorumResponse::decode(body, version).ok()?;
            MetadataReply::Quorum(status(&response))
        }
        MetadataCommand::UnregisterBroker(_) => {
            let response = UnregisterBrokerResponse::decode(body, version).ok()?;
            let outcome = outcome(response.error_code, response.error_message.as_deref());
            MetadataReply::Done(outcome)
        }
        _ => return None,
    })
}

fn resource(kind: i8, name: &str) -> ConfigResource {
    ConfigResource {
        kind: ConfigKind(kind),
        name: name.to_owned(),
    }
}

/// The outcome of every resource, with those that the command lists as refused.
fn altered(
    decided: impl Iterator<Item = (ConfigResource, Result<(), Refusal>)>,
    refused: &[(ConfigResource, Refusal)],
) -> MetadataReply {
    let refused = refused.iter().cloned();
    let refused = refused.map(|(resource, refusal)| (resource, Err(refusal)));
    MetadataReply::AlteredConfigs(decided.chain(refused).collect())
}

fn status(response: &DescribeQuorumResponse<'_>) -> Result<QuorumStatus, Refusal> {
    let partition = response
        .topics
        .first()
        .and_then(|topic| topic.partitions.first());
    let partition = partition.ok_or_else(|| Refusal::bare(response.error_code))?;
    outcome(partition.error_code, partition.error_message.as_deref())?;
    let time = |ms: i64| (ms >= 0).then_some(WallMs(ms));
    let replica = |it: &describe_quorum_response::ReplicaState<'_>, is_voter| QuorumReplica {
        id: BrokerId(it.replica_id),
        directory: it.replica_directory_id,
        is_voter,
        log_end: (it.log_end_offset >= 0).then_some(Offset(it.log_end_offset)),
        last_fetch: time(it.last_fetch_timestamp),
        last_caught_up: time(it.last_caught_up_timestamp),
    };
    let voters = partition.current_voters.iter().map(|it| replica(it, true));
    let observers = partition.observers.iter().map(|it| replica(it, false));
    Ok(QuorumStatus {
        leader: BrokerId(partition.leader_id),
        epoch: LeaderEpoch(partition.leader_epoch),
        high_watermark: Offset(partition.high_watermark),
        replicas: voters.chain(observers).collect(),
    })
}
