//! Converts commands for a controller on another node to Kafka's requests, and its responses to replies.
//!
//! Not responsible for authorization: the node that forwards a client's command has checked the client's
//! permissions.

use std::{borrow::Cow, collections::BTreeMap};

use ottla_links::{OutgoingRequest, RawResponse};
use ottla_metadata::{
    ConfigKind, ConfigOperation, ConfigResource, CreatedTopic, DeletedTopic, ElectionKind,
    Endpoint, FeatureUpdateKind, HeartbeatReply, LevelRange, NewTopic, ProducerIdBlock, Refusal,
    TopicOutcome,
};
use ottla_protocol::messages::{
    AddRaftVoterRequest, AddRaftVoterResponse, AllocateProducerIdsRequest,
    AllocateProducerIdsResponse, AlterConfigsRequest, AlterConfigsResponse,
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
    AlterPartitionResponse, AssignReplicasToDirsRequest, AssignReplicasToDirsResponse,
    BrokerHeartbeatRequest, BrokerHeartbeatResponse, BrokerRegistrationRequest,
    BrokerRegistrationResponse, ControllerRegistrationRequest, ControllerRegistrationResponse,
    CreatePartitionsRequest, CreatePartitionsResponse, CreateTopicsRequest, CreateTopicsResponse,
    DeleteTopicsRequest, DeleteTopicsResponse, DescribeQuorumRequest, DescribeQuorumResponse,
    ElectLeadersRequest, ElectLeadersResponse, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse, RemoveRaftVoterRequest, RemoveRaftVoterResponse,
    UnregisterBrokerRequest, UnregisterBrokerResponse, UpdateFeaturesRequest,
    UpdateFeaturesResponse, UpdateRaftVoterRequest, UpdateRaftVoterResponse,
    add_raft_voter_request, alter_configs_request, alter_partition_reassignments_request,
    assign_replicas_to_dirs_request, broker_registration_request, controller_registration_request,
    create_partitions_request, create_topics_request, delete_topics_request,
    describe_quorum_request, describe_quorum_response, elect_leaders_request,
    incremental_alter_configs_request, update_features_request, update_raft_voter_request,
};
use ottla_types::{
    BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Offset, PartitionIndex, ProducerId, Uuid, WallMs,
};

use super::{
    alter_partition,
    command::{MetadataCommand, MetadataReply},
    raft_wire::TOPIC,
    status::{QuorumReplica, QuorumStatus},
    voters::{VoterChange, VoterChangeKind},
};

/// `ConfigSource` of a value that is set for the topic itself.
const TOPIC_CONFIG: i8 = 1;

/// Time limit of the commands that are forwarded.
pub(crate) const TIMEOUT_MS: i32 = 30_000;

/// Encodes a command for another node's controller. `None` if the command is for this node only.
#[expect(
    clippy::too_many_lines,
    reason = "one arm for each command, and nothing shared between them"
)]
pub(crate) fn encode(command: &MetadataCommand) -> Option<OutgoingRequest> {
    Some(match command {
        MetadataCommand::CreateTopics(command) => OutgoingRequest::new(CreateTopicsRequest {
            topics: command.topics.iter().map(new_topic).collect(),
            timeout_ms: TIMEOUT_MS,
            validate_only: command.validate_only,
            ..CreateTopicsRequest::default()
        }),
        MetadataCommand::DeleteTopics(command) => {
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
                    let topic = |it: &ottla_metadata::TopicSelector| {
                        delete_topics_request::DeleteTopicState {
                            name: it.name.clone().map(Cow::Owned),
                            topic_id: it.id,
                            ..delete_topics_request::DeleteTopicState::default()
                        }
                    };
                    request.topics = topics.iter().map(topic).collect();
                }
                request
            })
        }
        MetadataCommand::CreatePartitions(command) => {
            let topics = command.topics.iter().map(|topic| {
                let assignment = |brokers: &Vec<BrokerId>| {
                    create_partitions_request::CreatePartitionsAssignment {
                        broker_ids: brokers.iter().map(|id| id.0).collect(),
                        ..create_partitions_request::CreatePartitionsAssignment::default()
                    }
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
        MetadataCommand::IncrementalAlterConfigs(command) => {
            let resources = command.resources.iter().map(|(resource, changes)| {
                let changes = changes.iter().map(|change| {
                    incremental_alter_configs_request::AlterableConfig {
                        name: Cow::Owned(change.name.clone()),
                        config_operation: operation_code(change.operation),
                        value: change.value.clone().map(Cow::Owned),
                        ..incremental_alter_configs_request::AlterableConfig::default()
                    }
                });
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
        MetadataCommand::AlterConfigs(command) => {
            let resources = command.resources.iter().map(|(resource, entries)| {
                let entries =
                    entries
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
        MetadataCommand::ElectLeaders(command) => {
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
        MetadataCommand::ReassignPartitions(command) => {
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
        MetadataCommand::AllocateProducerIds(command) => {
            OutgoingRequest::new(AllocateProducerIdsRequest {
                broker_id: command.broker.0,
                broker_epoch: command.broker_epoch.0,
                ..AllocateProducerIdsRequest::default()
            })
        }
        MetadataCommand::AssignReplicasToDirs(command) => {
            use assign_replicas_to_dirs_request::{DirectoryData, PartitionData, TopicData};
            let mut directories: BTreeMap<Uuid, BTreeMap<Uuid, Vec<PartitionData<'static>>>> =
                BTreeMap::new();
            for assigned in &command.assignments {
                let topics = directories.entry(assigned.directory).or_default();
                let partitions = topics.entry(assigned.topic_id).or_default();
                partitions.push(PartitionData {
                    partition_index: assigned.partition.0,
                    ..PartitionData::default()
                });
            }
            let directories = directories.into_iter().map(|(id, topics)| DirectoryData {
                id,
                topics: topics
                    .into_iter()
                    .map(|(topic_id, partitions)| TopicData {
                        topic_id,
                        partitions,
                        ..TopicData::default()
                    })
                    .collect(),
                ..DirectoryData::default()
            });
            OutgoingRequest::new(AssignReplicasToDirsRequest {
                broker_id: command.broker.0,
                broker_epoch: command.broker_epoch.0,
                directories: directories.collect(),
                ..AssignReplicasToDirsRequest::default()
            })
        }
        MetadataCommand::AlterPartitions(command) => {
            let command = command.clone();
            OutgoingRequest::by_version(move |version| alter_partition::request(&command, version))
        }
        MetadataCommand::DescribeQuorum => OutgoingRequest::new(DescribeQuorumRequest {
            topics: vec![describe_quorum_request::TopicData {
                topic_name: Cow::Borrowed(TOPIC),
                partitions: vec![describe_quorum_request::PartitionData::default()],
                ..describe_quorum_request::TopicData::default()
            }],
            ..DescribeQuorumRequest::default()
        }),
        MetadataCommand::RegisterBroker(command) => {
            OutgoingRequest::new(BrokerRegistrationRequest {
                broker_id: command.broker.0,
                cluster_id: Cow::Owned(command.cluster_id.clone()),
                incarnation_id: command.incarnation_id,
                listeners: command.listeners.iter().map(broker_listener).collect(),
                features: command.features.iter().map(broker_feature).collect(),
                rack: command.rack.clone().map(Cow::Owned),
                log_dirs: command.log_dirs.clone(),
                previous_broker_epoch: command.previous_broker_epoch.0,
                ..BrokerRegistrationRequest::default()
            })
        }
        MetadataCommand::Heartbeat(command) => {
            let command = command.clone();
            OutgoingRequest::by_version(move |version| {
                let cordoned = command.cordoned_log_dirs.clone();
                BrokerHeartbeatRequest {
                    broker_id: command.broker.0,
                    broker_epoch: command.broker_epoch.0,
                    current_metadata_offset: command.metadata_offset.0,
                    want_fence: command.want_fence,
                    want_shut_down: command.want_shut_down,
                    offline_log_dirs: command.offline_log_dirs.clone(),
                    cordoned_log_dirs: cordoned.filter(|_| version >= WITH_CORDONED_DIRS),
                    ..BrokerHeartbeatRequest::default()
                }
            })
        }
        MetadataCommand::RegisterController(command) => {
            OutgoingRequest::new(ControllerRegistrationRequest {
                controller_id: command.controller.0,
                incarnation_id: command.incarnation_id,
                listeners: command.listeners.iter().map(controller_listener).collect(),
                features: command.features.iter().map(controller_feature).collect(),
                ..ControllerRegistrationRequest::default()
            })
        }
        MetadataCommand::UpdateFeatures(command) => {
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
        MetadataCommand::UnregisterBroker(command) => {
            OutgoingRequest::new(UnregisterBrokerRequest {
                broker_id: command.broker.0,
                ..UnregisterBrokerRequest::default()
            })
        }
        MetadataCommand::ChangeVoters(change) => encode_voter_change(change),
        // The active controller notices closed connections itself, and probes the brokers when it starts.
        MetadataCommand::LostContact(..) | MetadataCommand::Raft(_) => return None,
    })
}

/// Encodes a change of the voter set.
fn encode_voter_change(change: &VoterChange) -> OutgoingRequest {
    let listener = |(name, host, port): &(String, String, u16)| add_raft_voter_request::Listener {
        name: Cow::Owned(name.clone()),
        host: Cow::Owned(host.clone()),
        port: *port,
        ..add_raft_voter_request::Listener::default()
    };
    match change.kind {
        VoterChangeKind::Add => OutgoingRequest::new(AddRaftVoterRequest {
            cluster_id: None,
            timeout_ms: TIMEOUT_MS,
            voter_id: change.voter.id.0,
            voter_directory_id: change.voter.directory,
            listeners: change.endpoints.iter().map(listener).collect(),
            ..AddRaftVoterRequest::default()
        }),
        VoterChangeKind::Remove => OutgoingRequest::new(RemoveRaftVoterRequest {
            cluster_id: None,
            voter_id: change.voter.id.0,
            voter_directory_id: change.voter.directory,
            ..RemoveRaftVoterRequest::default()
        }),
        VoterChangeKind::Update => {
            let listener =
                |(name, host, port): &(String, String, u16)| update_raft_voter_request::Listener {
                    name: Cow::Owned(name.clone()),
                    host: Cow::Owned(host.clone()),
                    port: *port,
                    ..update_raft_voter_request::Listener::default()
                };
            let (min, max) = change.levels;
            OutgoingRequest::new(UpdateRaftVoterRequest {
                cluster_id: None,
                current_leader_epoch: change.epoch.0,
                voter_id: change.voter.id.0,
                voter_directory_id: change.voter.directory,
                listeners: change.endpoints.iter().map(listener).collect(),
                k_raft_version_feature: update_raft_voter_request::KRaftVersionFeature {
                    min_supported_version: min,
                    max_supported_version: max,
                    ..update_raft_voter_request::KRaftVersionFeature::default()
                },
                ..UpdateRaftVoterRequest::default()
            })
        }
    }
}

/// First version of DeleteTopics with topic ids.
const WITH_TOPIC_IDS: i16 = 6;
/// First version of BrokerHeartbeat with cordoned log directories.
const WITH_CORDONED_DIRS: i16 = 2;

const fn operation_code(operation: ConfigOperation) -> i8 {
    match operation {
        ConfigOperation::Set => 0,
        ConfigOperation::Delete => 1,
        ConfigOperation::Append => 2,
        ConfigOperation::Subtract => 3,
    }
}

fn new_topic(topic: &NewTopic) -> create_topics_request::CreatableTopic<'static> {
    let assignments = topic.assignments.iter().map(|assignment| {
        create_topics_request::CreatableReplicaAssignment {
            partition_index: assignment.partition,
            broker_ids: assignment.replicas.iter().map(|id| id.0).collect(),
            ..create_topics_request::CreatableReplicaAssignment::default()
        }
    });
    let configs = topic.configs.iter();
    let configs = configs.map(
        |(name, value)| create_topics_request::CreatableTopicConfig {
            name: Cow::Owned(name.clone()),
            value: value.clone().map(Cow::Owned),
            ..create_topics_request::CreatableTopicConfig::default()
        },
    );
    create_topics_request::CreatableTopic {
        name: Cow::Owned(topic.name.clone()),
        num_partitions: topic.num_partitions,
        replication_factor: topic.replication_factor,
        assignments: assignments.collect(),
        configs: configs.collect(),
        ..create_topics_request::CreatableTopic::default()
    }
}

fn broker_listener(it: &Endpoint) -> broker_registration_request::Listener<'static> {
    broker_registration_request::Listener {
        name: Cow::Owned(it.name.clone()),
        host: Cow::Owned(it.host.clone()),
        port: it.port,
        security_protocol: it.security_protocol,
        ..broker_registration_request::Listener::default()
    }
}

fn broker_feature(
    (name, range): (&String, &LevelRange),
) -> broker_registration_request::Feature<'static> {
    broker_registration_request::Feature {
        name: Cow::Owned(name.clone()),
        min_supported_version: range.min,
        max_supported_version: range.max,
        ..broker_registration_request::Feature::default()
    }
}

fn controller_listener(it: &Endpoint) -> controller_registration_request::Listener<'static> {
    controller_registration_request::Listener {
        name: Cow::Owned(it.name.clone()),
        host: Cow::Owned(it.host.clone()),
        port: it.port,
        security_protocol: it.security_protocol,
        ..controller_registration_request::Listener::default()
    }
}

fn controller_feature(
    (name, range): (&String, &LevelRange),
) -> controller_registration_request::Feature<'static> {
    controller_registration_request::Feature {
        name: Cow::Owned(name.clone()),
        min_supported_version: range.min,
        max_supported_version: range.max,
        ..controller_registration_request::Feature::default()
    }
}

fn outcome(code: ErrorCode, message: Option<&str>) -> Result<(), Refusal> {
    if code.is_none() {
        return Ok(());
    }
    Err(Refusal {
        code,
        message: message.map(str::to_owned),
    })
}

/// Decodes the response of another node's controller. `None` if it is malformed.
#[expect(
    clippy::too_many_lines,
    reason = "one arm for each command, and nothing shared between them"
)]
pub(crate) fn decode(command: &MetadataCommand, answer: &RawResponse) -> Option<MetadataReply> {
    let (mut body, version) = (answer.body()?, answer.version);
    let body = &mut body;
    Some(match command {
        MetadataCommand::CreateTopics(_) => {
            let response = CreateTopicsResponse::decode(body, version).ok()?;
            let topics = response.topics.iter().map(|topic| {
                let own = topic.configs.iter().flatten();
                let own = own.filter(|config| config.config_source == TOPIC_CONFIG);
                let own = own
                    .filter_map(|it| Some((it.name.to_string(), it.value.as_ref()?.to_string())));
                let outcome = outcome(topic.error_code, topic.error_message.as_deref());
                TopicOutcome {
                    name: topic.name.to_string(),
                    outcome: outcome.map(|()| CreatedTopic {
                        id: topic.topic_id,
                        num_partitions: topic.num_partitions,
                        replication_factor: topic.replication_factor,
                        configs: own.collect(),
                    }),
                }
            });
            MetadataReply::CreateTopics(topics.collect())
        }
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
        MetadataCommand::AllocateProducerIds(_) => {
            let response = AllocateProducerIdsResponse::decode(body, version).ok()?;
            let outcome = outcome(response.error_code, None);
            MetadataReply::ProducerIds(outcome.map(|()| ProducerIdBlock {
                first: ProducerId(response.producer_id_start),
                len: response.producer_id_len,
            }))
        }
        MetadataCommand::AssignReplicasToDirs(command) => {
            let response = AssignReplicasToDirsResponse::decode(body, version).ok()?;
            let mut codes = BTreeMap::new();
            for directory in &response.directories {
                for topic in &directory.topics {
                    for partition in &topic.partitions {
                        let key = (directory.id, topic.topic_id, partition.partition_index);
                        codes.insert(key, partition.error_code);
                    }
                }
            }
            let outcomes = command.assignments.iter().map(|assigned| {
                let key = (assigned.directory, assigned.topic_id, assigned.partition.0);
                match codes.get(&key) {
                    Some(code) if code.is_none() => Ok(()),
                    Some(code) => Err(*code),
                    None => Err(ErrorCode::UNKNOWN_SERVER_ERROR),
                }
            });
            let outcome = outcome(response.error_code, None);
            MetadataReply::AssignedReplicas(outcome.map(|()| outcomes.collect()))
        }
        MetadataCommand::AlterPartitions(_) => {
            let response = AlterPartitionResponse::decode(body, version).ok()?;
            MetadataReply::AlteredPartitions(alter_partition::decode(&response))
        }
        MetadataCommand::DescribeQuorum => {
            let response = DescribeQuorumResponse::decode(body, version).ok()?;
            MetadataReply::Quorum(status(&response))
        }
        MetadataCommand::RegisterBroker(_) => {
            let response = BrokerRegistrationResponse::decode(body, version).ok()?;
            let outcome = outcome(response.error_code, None);
            MetadataReply::RegisteredBroker(outcome.map(|()| BrokerEpoch(response.broker_epoch)))
        }
        MetadataCommand::Heartbeat(_) => {
            let response = BrokerHeartbeatResponse::decode(body, version).ok()?;
            let outcome = outcome(response.error_code, None);
            MetadataReply::Heartbeat(outcome.map(|()| HeartbeatReply {
                is_caught_up: response.is_caught_up,
                is_fenced: response.is_fenced,
                should_shut_down: response.should_shut_down,
            }))
        }
        MetadataCommand::RegisterController(_) => {
            let response = ControllerRegistrationResponse::decode(body, version).ok()?;
            let outcome = outcome(response.error_code, response.error_message.as_deref());
            MetadataReply::Done(outcome)
        }
        MetadataCommand::UpdateFeatures(_) => {
            let response = UpdateFeaturesResponse::decode(body, version).ok()?;
            let outcome = outcome(response.error_code, response.error_message.as_deref());
            MetadataReply::Done(outcome)
        }
        MetadataCommand::UnregisterBroker(_) => {
            let response = UnregisterBrokerResponse::decode(body, version).ok()?;
            let outcome = outcome(response.error_code, response.error_message.as_deref());
            MetadataReply::Done(outcome)
        }
        MetadataCommand::ChangeVoters(change) => {
            let outcome = match change.kind {
                VoterChangeKind::Add => {
                    let response = AddRaftVoterResponse::decode(body, version).ok()?;
                    outcome(response.error_code, response.error_message.as_deref())
                }
                VoterChangeKind::Remove => {
                    let response = RemoveRaftVoterResponse::decode(body, version).ok()?;
                    outcome(response.error_code, response.error_message.as_deref())
                }
                VoterChangeKind::Update => {
                    let response = UpdateRaftVoterResponse::decode(body, version).ok()?;
                    outcome(response.error_code, None)
                }
            };
            MetadataReply::Done(outcome)
        }
        MetadataCommand::LostContact(..) | MetadataCommand::Raft(_) => return None,
    })
}

fn resource(kind: i8, name: &str) -> ConfigResource {
    ConfigResource {
        kind: ConfigKind(kind),
        name: name.to_owned(),
    }
}

/// The outcome of every resource, with those that this node has refused itself.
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
