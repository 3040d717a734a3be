//! TxnOffsetCommit (key 28), versions 0-5: commits offsets of a group as part of a transaction.
//!
//! KIPs: 98, 447 (checks the member), 890 (verified transactions). Topics and partitions that do not exist are refused
//! here, so the coordinator gets only existing ones. From version 5 on, the offsets are added to the transaction;
//! before, the producer has done so.

use std::{sync::Arc, time::Duration};

use ottla_groups::{GroupReply, GroupRequest};
use ottla_protocol::messages::{
    TxnOffsetCommitRequest, TxnOffsetCommitResponse,
    txn_offset_commit_response::{TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic},
};
use ottla_storage::{UnverifiedBatch, Verification, VerificationGuard};
use ottla_transactions::Producer;
use ottla_types::{ErrorCode, PartitionIndex, ProducerEpoch, ProducerId, Saturate};

use crate::{
    admission::TopicKey,
    api::groups::{call_coordinator, coordinator_of, replies_of},
    coordinators::{PartitionCoordinator, groups::Groups},
    messages::Question,
    request::{Call, Reply, answer_when_complete},
};

/// First version whose offsets are added to the transaction.
const ADDS_OFFSETS: i16 = 5;
/// First version that knows `TRANSACTION_ABORTABLE`.
const KNOWS_ABORTABLE: i16 = 4;

type Coordinator = Arc<PartitionCoordinator<Groups>>;

pub(crate) fn handle(call: &mut Call<'_>, request: TxnOffsetCommitRequest<'_>) -> Reply {
    let mut request = request.into_owned();
    let admitted = call.access().transactional_id(&*request.transactional_id);
    let admitted = admitted.and_then(|_| call.access().group(request.group_id.to_string()));
    let group = match admitted {
        Ok(group) => group,
        Err(code) => return refuse(call, &request, code, Vec::new()),
    };
    let refused = take_refused(call, &mut request);
    if request.topics.is_empty() {
        return respond(call, None, refused);
    }
    let coordinator = match coordinator_of(call.node, &group) {
        Ok(coordinator) => coordinator,
        Err(code) => return refuse(call, &request, code, refused),
    };
    verify_and_commit(call, request, coordinator, refused, None)
}

/// Removes the partitions that do not exist or that the client may not read. Returns their errors.
fn take_refused(
    call: &Call<'_>,
    request: &mut TxnOffsetCommitRequest<'static>,
) -> Vec<TxnOffsetCommitResponseTopic<'static>> {
    let image = call.node.image();
    let mut refused = Vec::new();
    for topic in &mut request.topics {
        let access = call.access().topic(TopicKey::Name(&topic.name));
        let found = image.topics().by_name(&topic.name);
        let check = |index: i32| match access {
            Err(code) => code,
            Ok(_) if found.is_some_and(|it| it.partition(PartitionIndex(index)).is_some()) => {
                ErrorCode::NONE
            }
            Ok(_) => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        };
        let mut partitions = Vec::new();
        topic.partitions.retain(|partition| {
            let code = check(partition.partition_index);
            if !code.is_none() {
                partitions.push(result(partition.partition_index, code));
            }
            code.is_none()
        });
        if !partitions.is_empty() {
            refused.push(TxnOffsetCommitResponseTopic {
                name: topic.name.clone(),
                partitions,
                ..TxnOffsetCommitResponseTopic::default()
            });
        }
    }
    request.topics.retain(|topic| !topic.partitions.is_empty());
    refused
}

fn result(
    partition_index: i32,
    error_code: ErrorCode,
) -> TxnOffsetCommitResponsePartition<'static> {
    TxnOffsetCommitResponsePartition {
        partition_index,
        error_code,
        ..TxnOffsetCommitResponsePartition::default()
    }
}

/// Passes the request to the group coordinator, once the transaction coordinator has confirmed that the transaction is
/// open. `confirmed` is the guard for which it has done so.
fn verify_and_commit(
    call: &mut Call<'_>,
    request: TxnOffsetCommitRequest<'static>,
    coordinator: Coordinator,
    refused: Vec<TxnOffsetCommitResponseTopic<'static>>,
    confirmed: Option<VerificationGuard>,
) -> Reply {
    let adds = call.version() >= ADDS_OFFSETS;
    if !adds && !call.node.config().transactions.partition_verification {
        return commit(call, request, &coordinator, Verification::Off, refused);
    }
    let producer = Producer {
        id: ProducerId(request.producer_id),
        epoch: ProducerEpoch(request.producer_epoch),
    };
    let first = UnverifiedBatch {
        producer_id: producer.id,
        epoch: producer.epoch,
        sequence: 0,
        supports_epoch_bump: adds,
    };
    let partition = coordinator.partition();
    // It changes if a marker of the producer's last transaction comes after the question.
    let guard = partition.log().start_verification(call.now, &first);
    if guard.is_none() || guard == confirmed {
        let verification = Verification::Required(guard);
        return commit(call, request, &coordinator, verification, refused);
    }
    let partition = partition.name();
    let question = Question {
        transactional_id: request.transactional_id.as_ref().into(),
        producer,
        partitions: [partition.clone()].into(),
        adds,
        tokens: Vec::new(),
    };
    let timeout_ms = call.node.config().network.request_timeout_ms.saturate();
    let deadline = call.now.mono + Duration::from_millis(timeout_ms);
    call.verify(question, deadline, move |call, verdict| {
        match verdict.of(&partition) {
            ErrorCode::NONE => verify_and_commit(call, request, coordinator, refused, guard),
            code => refuse(call, &request, client_code(code, call.version()), refused),
        }
    })
}

/// The error for a client if the transaction coordinator refuses the transaction.
fn client_code(code: ErrorCode, version: i16) -> ErrorCode {
    match code {
        ErrorCode::PRODUCER_FENCED => ErrorCode::INVALID_PRODUCER_EPOCH,
        ErrorCode::TRANSACTION_ABORTABLE if version < KNOWS_ABORTABLE => {
            ErrorCode::INVALID_TXN_STATE
        }
        ErrorCode::NETWORK_EXCEPTION => ErrorCode::COORDINATOR_LOAD_IN_PROGRESS,
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => ErrorCode::COORDINATOR_NOT_AVAILABLE,
        other => other,
    }
}

fn commit(
    call: &mut Call<'_>,
    request: TxnOffsetCommitRequest<'static>,
    coordinator: &Coordinator,
    verification: Verification,
    refused: Vec<TxnOffsetCommitResponseTopic<'static>>,
) -> Reply {
    let request = GroupRequest::TxnOffsetCommit(request);
    let pending = call_coordinator(call, coordinator, request, verification);
    answer_when_complete(call, vec![pending], |call, answers| {
        let reply = replies_of(answers).into_iter().next();
        respond(call, reply, refused)
    })
}

fn refuse(
    call: &Call<'_>,
    request: &TxnOffsetCommitRequest<'static>,
    code: ErrorCode,
    refused: Vec<TxnOffsetCommitResponseTopic<'static>>,
) -> Reply {
    let request = GroupRequest::TxnOffsetCommit(request.clone());
    respond(call, Some(request.refused(call.version(), code)), refused)
}

/// Answers with the coordinator's reply and the refused partitions, with one entry for each topic.
fn respond(
    call: &Call<'_>,
    reply: Option<GroupReply>,
    refused: Vec<TxnOffsetCommitResponseTopic<'static>>,
) -> Reply {
    let mut topics = match reply {
        Some(GroupReply::TxnOffsetCommit(response)) => response.topics,
        _ => Vec::new(),
    };
    for topic in refused {
        match topics.iter_mut().find(|known| known.name == topic.name) {
            Some(known) => known.partitions.extend(topic.partitions),
            None => topics.push(topic),
        }
    }
    call.respond(TxnOffsetCommitResponse {
        topics,
        ..TxnOffsetCommitResponse::default()
    })
}
