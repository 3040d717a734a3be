//! Requests of brokers and controllers to the active controller: BrokerRegistration (key 62), BrokerHeartbeat
//! (63), UnregisterBroker (64), AllocateProducerIds (67), ControllerRegistration (70), AssignReplicasToDirs
//! (73).
//!
//! KIPs: 631 (registration and heartbeats), 730 (producer ids in blocks), 858 (log directories), 919
//! (registration of controllers).

use std::{borrow::Cow, collections::BTreeMap};

use ottla_metadata::{
    Refusal, ReportLogs,
    commands::{
        AllocateProducerIds, AssignReplicasToDirs, BrokerHeartbeat, DirectoryAssignment,
        RegisterBroker, RegisterController, UnregisterBroker, UnregisterController,
    },
    state::{Endpoint, LevelRange},
};
use ottla_protocol::messages::{
    AllocateProducerIdsRequest, AllocateProducerIdsResponse, AssignReplicasToDirsRequest,
    AssignReplicasToDirsResponse, BrokerHeartbeatRequest, BrokerHeartbeatResponse,
    BrokerRegistrationRequest, BrokerRegistrationResponse, ControllerRegistrationRequest,
    ControllerRegistrationResponse, UnregisterBrokerRequest, UnregisterBrokerResponse,
    UnregisterControllerRequest, UnregisterControllerResponse,
    assign_replicas_to_dirs_response::{DirectoryData, PartitionData, TopicData},
};
use ottla_quorum::{MetadataCommand, MetadataReply};
use ottla_types::{BrokerEpoch, BrokerId, ErrorCode, Offset, PartitionIndex};

use crate::{
    admission::Admitted,
    request::{CLUSTER_REFUSED, Call, Reply},
};

/// Timeout for the controller's reply.
const TIMEOUT_MS: i32 = 30_000;

const REFUSED: ErrorCode = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;

pub(crate) fn register_broker(
    call: &mut Call<'_>,
    request: Admitted<BrokerRegistrationRequest<'_>>,
) -> Reply {
    let listeners = request.listeners.iter().map(|it| Endpoint {
        name: it.name.to_string(),
        host: it.host.to_string(),
        port: it.port,
        security_protocol: it.security_protocol,
    });
    let features = request.features.iter().map(|it| {
        let range = LevelRange::new(it.min_supported_version, it.max_supported_version);
        (it.name.to_string(), range)
    });
    let command = MetadataCommand::RegisterBroker(RegisterBroker {
        cluster_id: request.cluster_id.to_string(),
        broker: BrokerId(request.broker_id),
        incarnation_id: request.incarnation_id,
        listeners: listeners.collect(),
        features: features.collect(),
        rack: request.rack.as_ref().map(ToString::to_string),
        log_dirs: request.log_dirs.clone(),
        previous_broker_epoch: BrokerEpoch(request.previous_broker_epoch),
    });
    call.ask_controller(request.with(command), TIMEOUT_MS, respond_register_broker)
}

pub(crate) fn refuse_register_broker(call: &Call<'_>, _: &BrokerRegistrationRequest<'_>) -> Reply {
    call.respond(BrokerRegistrationResponse {
        error_code: REFUSED,
        ..BrokerRegistrationResponse::default()
    })
}

fn respond_register_broker(call: &Call<'_>, reply: MetadataReply) -> Reply {
    let MetadataReply::RegisteredBroker(outcome) = reply else {
        return Reply::Close;
    };
    call.respond(match outcome {
        Ok(epoch) => BrokerRegistrationResponse {
            broker_epoch: epoch.0,
            ..BrokerRegistrationResponse::default()
        },
        Err(refusal) => BrokerRegistrationResponse {
            error_code: refusal.code,
            ..BrokerRegistrationResponse::default()
        },
    })
}

pub(crate) fn unregister_broker(
    call: &mut Call<'_>,
    request: Admitted<UnregisterBrokerRequest<'_>>,
) -> Reply {
    let broker = BrokerId(request.broker_id);
    let command = MetadataCommand::UnregisterBroker(UnregisterBroker { broker });
    let request = request.map(UnregisterBrokerRequest::into_owned);
    call.forward(request, command, TIMEOUT_MS, respond_unregister_broker)
}

pub(crate) fn refuse_unregister_broker(call: &Call<'_>, _: &UnregisterBrokerRequest<'_>) -> Reply {
    call.respond(UnregisterBrokerResponse {
        error_code: REFUSED,
        error_message: Some(Cow::Borrowed(CLUSTER_REFUSED)),
        ..UnregisterBrokerResponse::default()
    })
}

pub(crate) fn unregister_controller(
    call: &mut Call<'_>,
    request: Admitted<UnregisterControllerRequest<'_>>,
) -> Reply {
    let command = UnregisterController::new(BrokerId(request.controller_id));
    let request = request.map(UnregisterControllerRequest::into_owned);
    call.decide(request, command, |_, outcome| {
        let refusal = outcome.map_err(Refusal::bare).flatten().err();
        UnregisterControllerResponse {
            error_code: refusal.as_ref().map_or(ErrorCode::NONE, |it| it.code),
            error_message: refusal.map_or(Some(Cow::Borrowed("")), |it| it.message.map(Cow::Owned)),
            ..UnregisterControllerResponse::default()
        }
    })
}

pub(crate) fn refuse_unregister_controller(
    call: &Call<'_>,
    _: &UnregisterControllerRequest<'_>,
) -> Reply {
    call.respond(UnregisterControllerResponse {
        error_code: REFUSED,
        error_message: Some(Cow::Borrowed(CLUSTER_REFUSED)),
        ..UnregisterControllerResponse::default()
    })
}

fn respond_unregister_broker(call: &Call<'_>, reply: MetadataReply) -> Reply {
    let MetadataReply::Done(outcome) = reply else {
        return Reply::Close;
    };
    let refusal = outcome.err();
    call.respond(UnregisterBrokerResponse {
        error_code: refusal
            .as_ref()
            .map_or(ErrorCode::NONE, |refusal| refusal.code),
        error_message: refusal.and_then(|refusal| refusal.message).map(Cow::Owned),
        ..UnregisterBrokerResponse::default()
    })
}

pub(crate) fn heartbeat(
    call: &mut Call<'_>,
    request: Admitted<BrokerHeartbeatRequest<'_>>,
) -> Reply {
    let sender = (
        BrokerId(request.broker_id),
        BrokerEpoch(request.broker_epoch),
    );
    *call.connection.broker.lock() = Some(sender);
    let command = MetadataCommand::Heartbeat(BrokerHeartbeat {
        broker: BrokerId(request.broker_id),
        broker_epoch: BrokerEpoch(request.broker_epoch),
        metadata_offset: Offset(request.current_metadata_offset),
        want_fence: request.want_fence,
        want_shut_down: request.want_shut_down,
        offline_log_dirs: request.offline_log_dirs.clone(),
        cordoned_log_dirs: request.cordoned_log_dirs.clone(),
    });
    call.ask_controller(request.with(command), TIMEOUT_MS, respond_heartbeat)
}

pub(crate) fn refuse_heartbeat(call: &Call<'_>, _: &BrokerHeartbeatRequest<'_>) -> Reply {
    call.respond(BrokerHeartbeatResponse {
        error_code: REFUSED,
        ..BrokerHeartbeatResponse::default()
    })
}

fn respond_heartbeat(call: &Call<'_>, reply: MetadataReply) -> Reply {
    let MetadataReply::Heartbeat(outcome) = reply else {
        return Reply::Close;
    };
    call.respond(match outcome {
        Ok(reply) => BrokerHeartbeatResponse {
            is_caught_up: reply.is_caught_up,
            is_fenced: reply.is_fenced,
            should_shut_down: reply.should_shut_down,
            ..BrokerHeartbeatResponse::default()
        },
        Err(refusal) => BrokerHeartbeatResponse {
            error_code: refusal.code,
            ..BrokerHeartbeatResponse::default()
        },
    })
}

pub(crate) fn allocate_producer_ids(
    call: &mut Call<'_>,
    request: Admitted<AllocateProducerIdsRequest<'_>>,
) -> Reply {
    let command = MetadataCommand::AllocateProducerIds(AllocateProducerIds {
        broker: BrokerId(request.broker_id),
        broker_epoch: BrokerEpoch(request.broker_epoch),
    });
    call.ask_controller(
        request.with(command),
        TIMEOUT_MS,
        respond_allocate_producer_ids,
    )
}

pub(crate) fn refuse_allocate_producer_ids(
    call: &Call<'_>,
    _: &AllocateProducerIdsRequest<'_>,
) -> Reply {
    call.respond(AllocateProducerIdsResponse {
        error_code: REFUSED,
        ..AllocateProducerIdsResponse::default()
    })
}

fn respond_allocate_producer_ids(call: &Call<'_>, reply: MetadataReply) -> Reply {
    let MetadataReply::ProducerIds(outcome) = reply else {
        return Reply::Close;
    };
    call.respond(match outcome {
        Ok(block) => AllocateProducerIdsResponse {
            producer_id_start: block.first.0,
            producer_id_len: block.len,
            ..AllocateProducerIdsResponse::default()
        },
        Err(refusal) => AllocateProducerIdsResponse {
            error_code: refusal.code,
            ..AllocateProducerIdsResponse::default()
        },
    })
}

pub(crate) fn register_controller(
    call: &mut Call<'_>,
    request: Admitted<ControllerRegistrationRequest<'_>>,
) -> Reply {
    let listeners = request.listeners.iter().map(|it| Endpoint {
        name: it.name.to_string(),
        host: it.host.to_string(),
        port: it.port,
        security_protocol: it.security_protocol,
    });
    let features = request.features.iter().map(|it| {
        let range = LevelRange::new(it.min_supported_version, it.max_supported_version);
        (it.name.to_string(), range)
    });
    let command = MetadataCommand::RegisterController(RegisterController {
        controller: BrokerId(request.controller_id),
        incarnation_id: request.incarnation_id,
        listeners: listeners.collect(),
        features: features.collect(),
    });
    call.ask_controller(
        request.with(command),
        TIMEOUT_MS,
        respond_register_controller,
    )
}

pub(crate) fn refuse_register_controller(
    call: &Call<'_>,
    _: &ControllerRegistrationRequest<'_>,
) -> Reply {
    call.respond(ControllerRegistrationResponse {
        error_code: REFUSED,
        ..ControllerRegistrationResponse::default()
    })
}

fn respond_register_controller(call: &Call<'_>, reply: MetadataReply) -> Reply {
    let MetadataReply::Done(outcome) = reply else {
        return Reply::Close;
    };
    let (error_code, message) = match outcome {
        Ok(()) => (ErrorCode::NONE, None),
        Err(refusal) => (refusal.code, refusal.message),
    };
    call.respond(ControllerRegistrationResponse {
        error_code,
        error_message: message.map(Cow::Owned),
        ..ControllerRegistrationResponse::default()
    })
}

pub(crate) fn assign_directories(
    call: &mut Call<'_>,
    request: Admitted<AssignReplicasToDirsRequest<'_>>,
) -> Reply {
    if let Some(bytes) = request.unknown_tags.get(ReportLogs::TAG) {
        let respond = |call: &Call<'_>, error_code| {
            call.respond(AssignReplicasToDirsResponse {
                error_code,
                ..AssignReplicasToDirsResponse::default()
            })
        };
        let (broker, epoch) = (
            BrokerId(request.broker_id),
            BrokerEpoch(request.broker_epoch),
        );
        let Some(report) = ReportLogs::decode(broker, epoch, bytes) else {
            return respond(call, ErrorCode::INVALID_REQUEST);
        };
        return call.ask_controller(
            request.with(MetadataCommand::generic(report)),
            TIMEOUT_MS,
            move |call, reply| {
                let error = reply.into_generic::<ReportLogs>().flatten().err();
                respond(call, error.unwrap_or(ErrorCode::NONE))
            },
        );
    }
    let assignments = request.directories.iter().flat_map(|directory| {
        let topics = directory.topics.iter();
        topics.flat_map(|topic| {
            let partitions = topic.partitions.iter();
            partitions.map(|partition| DirectoryAssignment {
                topic_id: topic.topic_id,
                partition: PartitionIndex(partition.partition_index),
                directory: directory.id,
            })
        })
    });
    let assignments: Vec<_> = assignments.collect();
    let command = AssignReplicasToDirs {
        broker: BrokerId(request.broker_id),
        broker_epoch: BrokerEpoch(request.broker_epoch),
        assignments: assignments.clone(),
    };
    call.ask_controller(
        request.with(MetadataCommand::AssignReplicasToDirs(command)),
        TIMEOUT_MS,
        move |call, reply| respond_assign_directories(call, &assignments, reply),
    )
}

pub(crate) fn refuse_assign_directories(
    call: &Call<'_>,
    _: &AssignReplicasToDirsRequest<'_>,
) -> Reply {
    call.respond(AssignReplicasToDirsResponse {
        error_code: REFUSED,
        ..AssignReplicasToDirsResponse::default()
    })
}

/// `assignments` are those of the request. The controller's reply has their outcomes in the same order.
fn respond_assign_directories(
    call: &Call<'_>,
    assignments: &[DirectoryAssignment],
    reply: MetadataReply,
) -> Reply {
    let MetadataReply::AssignedReplicas(outcome) = reply else {
        return Reply::Close;
    };
    let outcomes = match outcome {
        Ok(outcomes) => outcomes,
        Err(refusal) => {
            return call.respond(AssignReplicasToDirsResponse {
                error_code: refusal.code,
                ..AssignReplicasToDirsResponse::default()
            });
        }
    };
    let mut directories: BTreeMap<_, BTreeMap<_, Vec<PartitionData<'static>>>> = BTreeMap::new();
    for (assigned, outcome) in assignments.iter().zip(outcomes) {
        let topics = directories.entry(assigned.directory).or_default();
        topics
            .entry(assigned.topic_id)
            .or_default()
            .push(PartitionData {
                partition_index: assigned.partition.0,
                error_code: outcome.err().unwrap_or(ErrorCode::NONE),
                ..PartitionData::default()
            });
    }
    let topic = |(topic_id, partitions)| TopicData {
        topic_id,
        partitions,
        ..TopicData::default()
    };
    let directories = directories.into_iter().map(|(id, topics)| DirectoryData {
        id,
        topics: topics.into_iter().map(topic).collect(),
        ..DirectoryData::default()
    });
    call.respond(AssignReplicasToDirsResponse {
        directories: directories.collect(),
        ..AssignReplicasToDirsResponse::default()
    })
}
