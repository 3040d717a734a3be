//! TxnOffsetCommit (key 28), versions 0-6: commits offsets of a group as part of a transaction.
//!
//! KIPs: 98, 447 (checks the member), 890 (verified transactions). Topics and partitions that do not exist are refused
//! here, so the coordinator gets only existing ones. From version 5 on, the offsets are added to the transaction;
//! before, the producer has done so. From version 6 on, topics are named by their ids.

use std::{sync::Arc, time::Duration};

use ottla_groups::{GroupReply, GroupRequest};
use ottla_protocol::messages::{
    TxnOffsetCommitRequest, TxnOffsetCommitResponse,
    txn_offset_commit_request::TxnOffsetCommitRequestTopic,
    txn_offset_commit_response::{TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic},
};
use ottla_storage::broker::{UnverifiedBatch, Verification, VerificationGuard};
use ottla_transactions::Producer;
use ottla_types::{ErrorCode, PartitionIndex, ProducerEpoch, ProducerId, Saturate};

use crate::{
    admission::TopicKey,
    api::groups::{call_coordinator, coordinator_of, replies_of},
    coordinators::{
        PartitionCoordinator,
        groups::{Groups, RequestDetails},
    },
    messages::Question,
    request::{Call, Reply, answer_when_complete, confirm_coordinators},
};

/// First version whose offsets are added to the transaction.
const ADDS_OFFSETS: i16 = 5;
/// First version with topic ids instead of names.
const BY_ID: i16 = 6;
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
        return respond(call, Vec::new(), refused);
    }
    let coordinator = match coordinator_of(call.node, &group) {
        Ok(coordinator) => coordinator,
        Err(code) => return refuse(call, &request, code, refused),
    };
    verify_and_commit(call, request, coordinator, refused, None)
}

/// Removes the partitions that do not exist or that the client may not read. Returns their errors. Each
/// remaining topic gets both its name and its id.
fn take_refused(
    call: &Call<'_>,
    request: &mut TxnOffsetCommitRequest<'static>,
) -> Vec<TxnOffsetCommitResponseTopic<'static>> {
    let image = call.node.image();
    let mut refused = Vec::new();
    for topic in &mut request.topics {
        let found = if call.version() >= BY_ID {
            image.topics().by_id(topic.topic_id)
        } else {
            image.topics().by_name(&topic.name)
        };
        if let Some(found) = found {
            (topic.name, topic.topic_id) = (found.name.to_string().into(), found.id);
        }
        let access = if found.is_none() && call.version() >= BY_ID {
            Err(ErrorCode::UNKNOWN_TOPIC_ID)
        } else {
            call.access().topic(TopicKey::Name(&topic.name)).map(drop)
        };
        let check = |index: i32| match access {
            Err(code) => code,
            Ok(()) if found.is_some_and(|it| it.partition(PartitionIndex(index)).is_some()) => {
                ErrorCode::NONE
            }
            Ok(()) => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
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
            refused.push(results(topic, partitions));
        }
    }
    request.topics.retain(|topic| !topic.partitions.is_empty());
    refused
}

fn results(
    topic: &TxnOffsetCommitRequestTopic<'static>,
    partitions: Vec<TxnOffsetCommitResponsePartition<'static>>,
) -> TxnOffsetCommitResponseTopic<'static> {
    TxnOffsetCommitResponseTopic {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partitions,
        ..TxnOffsetCommitResponseTopic::default()
    }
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
    let details = RequestDetails {
        verification,
        ..RequestDetails::default()
    };
    let request = GroupRequest::TxnOffsetCommit(request);
    let pending = call_coordinator(call, coordinator, request, details);
    let coordinator = Arc::clone(coordinator);
    answer_when_complete(call, vec![pending], |call, answers| {
        let Some(GroupReply::TxnOffsetCommit(reply)) = replies_of(answers).into_iter().next()
        else {
            return Reply::Close;
        };
        let mut topics = reply.topics;
        let results = topics.iter().flat_map(|it| &it.partitions);
        if !results.map(|it| it.error_code).any(denies_membership) {
            return respond(call, topics, refused);
        }
        confirm_coordinators(call, [Arc::clone(&coordinator)], move |call, confirmed| {
            if !confirmed.includes(&coordinator) {
                let results = topics.iter_mut().flat_map(|it| &mut it.partitions);
                results.for_each(|it| it.error_code = ErrorCode::NOT_COORDINATOR);
            }
            respond(call, topics, refused)
        })
    })
}

/// Whether an error says that the consumer is not a current member of its group, which makes the producer abort. A deposed
/// coordinator gives these errors for members that have joined at its successor.
const fn denies_membership(code: ErrorCode) -> bool {
    matches!(
        code,
        ErrorCode::UNKNOWN_MEMBER_ID
            | ErrorCode::ILLEGAL_GENERATION
            | ErrorCode::STALE_MEMBER_EPOCH
            | ErrorCode::FENCED_INSTANCE_ID
            | ErrorCode::GROUP_ID_NOT_FOUND
    )
}

fn refuse(
    call: &Call<'_>,
    request: &TxnOffsetCommitRequest<'static>,
    code: ErrorCode,
    refused: Vec<TxnOffsetCommitResponseTopic<'static>>,
) -> Reply {
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter();
        results(
            topic,
            partitions
                .map(|it| result(it.partition_index, code))
                .collect(),
        )
    });
    respond(call, topics.collect(), refused)
}

/// Answers with the results of the admitted and of the refused partitions, with one entry for each topic.
fn respond(
    call: &Call<'_>,
    mut topics: Vec<TxnOffsetCommitResponseTopic<'static>>,
    refused: Vec<TxnOffsetCommitResponseTopic<'static>>,
) -> Reply {
    for topic in refused {
        let mut known = topics.iter_mut();
        match known.find(|it| (&it.name, it.topic_id) == (&topic.name, topic.topic_id)) {
            Some(known) => known.partitions.extend(topic.partitions),
            None => topics.push(topic),
        }
    }
    call.respond(TxnOffsetCommitResponse {
        topics,
        ..TxnOffsetCommitResponse::default()
    })
}
