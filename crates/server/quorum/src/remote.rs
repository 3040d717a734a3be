//! Converts the node's own commands to Kafka's requests for a controller on another node, and its responses to
//! replies. The requests of clients are forwarded in an [`Envelope`](crate::Envelope) instead.

mod admin;

use std::{borrow::Cow, collections::BTreeMap, sync::Arc};

use ottla_interbroker::OutgoingRequest;
use ottla_metadata::{
    Refusal, ReportLogs,
    commands::{
        AssignReplicasToDirs, CreateTopics, CreatedTopic, HeartbeatReply, NewTopic,
        ProducerIdBlock, TopicOutcome,
    },
    state::{Endpoint, LevelRange},
};
use ottla_protocol::broker::resignation::Resignation;
use ottla_protocol::{
    Reader,
    messages::{
        AddRaftVoterRequest, AddRaftVoterResponse, AllocateProducerIdsRequest,
        AllocateProducerIdsResponse, AlterPartitionResponse, AssignReplicasToDirsRequest,
        AssignReplicasToDirsResponse, BrokerHeartbeatRequest, BrokerHeartbeatResponse,
        BrokerRegistrationRequest, BrokerRegistrationResponse, ControllerRegistrationRequest,
        ControllerRegistrationResponse, CreateTopicsRequest, CreateTopicsResponse,
        RemoveRaftVoterRequest, RemoveRaftVoterResponse, UpdateRaftVoterRequest,
        UpdateRaftVoterResponse, add_raft_voter_request, assign_replicas_to_dirs_request,
        broker_registration_request, controller_registration_request, create_topics_request,
        update_raft_voter_request,
    },
};
use ottla_types::{BrokerEpoch, ErrorCode, ProducerId, Uuid};

use super::{
    alter_partition,
    command::{MetadataCommand, MetadataReply},
    voters::{VoterChange, VoterChangeKind},
};

/// `ConfigSource` of a value that is set for the topic itself.
const TOPIC_CONFIG: i8 = 1;

/// Time limit of the commands that are forwarded.
pub(crate) const TIMEOUT_MS: i32 = 30_000;

/// Encodes a command for another node's controller. `None` if it is for this node only, or needs an envelope.
pub(crate) fn encode(command: &MetadataCommand) -> Option<OutgoingRequest> {
    if let Some(report) = command.as_generic::<ReportLogs>() {
        let mut request = AssignReplicasToDirsRequest {
            broker_id: report.broker.0,
            broker_epoch: report.broker_epoch.0,
            ..AssignReplicasToDirsRequest::default()
        };
        request.unknown_tags.push(ReportLogs::TAG, &report.encode());
        return Some(OutgoingRequest::new(request));
    }
    Some(match command {
        MetadataCommand::CreateTopics(command) => {
            OutgoingRequest::new(create_topics_request(command))
        }
        MetadataCommand::AllocateProducerIds(command) => {
            OutgoingRequest::new(AllocateProducerIdsRequest {
                broker_id: command.broker.0,
                broker_epoch: command.broker_epoch.0,
                ..AllocateProducerIdsRequest::default()
            })
        }
        MetadataCommand::AssignReplicasToDirs(command) => encode_assignments(command),
        MetadataCommand::AlterPartitions(command) => {
            let command = command.clone();
            OutgoingRequest::by_version(move |version| alter_partition::request(&command, version))
        }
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
        MetadataCommand::ChangeVoters(change) => encode_voter_change(change),
        _ => return admin::encode(command),
    })
}

fn decode_report_reply(body: &mut Reader<'_>, version: i16) -> Option<MetadataReply> {
    let reply = match AssignReplicasToDirsResponse::decode(body, version)
        .ok()?
        .error_code
    {
        ErrorCode::NONE => MetadataReply::Generic(Ok(Arc::new(Ok::<(), ErrorCode>(())))),
        code => MetadataReply::Generic(Err(code)),
    };
    Some(reply)
}

fn encode_assignments(command: &AssignReplicasToDirs) -> OutgoingRequest {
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

pub(crate) fn create_topics_request(command: &CreateTopics) -> CreateTopicsRequest<'static> {
    CreateTopicsRequest {
        topics: command.topics.iter().map(new_topic).collect(),
        timeout_ms: TIMEOUT_MS,
        validate_only: command.validate_only,
        ..CreateTopicsRequest::default()
    }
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
        VoterChangeKind::Resign => OutgoingRequest::new(
            Resignation {
                epoch: change.epoch,
                successor: change.voter.id,
            }
            .to_request(),
        ),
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

/// First version of BrokerHeartbeat with cordoned log directories.
const WITH_CORDONED_DIRS: i16 = 2;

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
pub(crate) fn decode(
    command: &MetadataCommand,
    body: &mut Reader<'_>,
    version: i16,
) -> Option<MetadataReply> {
    if command.as_generic::<ReportLogs>().is_some() {
        return decode_report_reply(body, version);
    }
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
        MetadataCommand::ChangeVoters(change) => {
            let outcome = match change.kind {
                VoterChangeKind::Add => {
                    let response = AddRaftVoterResponse::decode(body, version).ok()?;
                    outcome(response.error_code, response.error_message.as_deref())
                }
                VoterChangeKind::Remove | VoterChangeKind::Resign => {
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
        _ => return admin::decode(command, body, version),
    })
}
