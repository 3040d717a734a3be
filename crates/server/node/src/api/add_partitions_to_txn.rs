//! AddPartitionsToTxn (key 24), versions 0-5: adds partitions to open transactions, or looks them up there.
//!
//! KIPs: 98, 890 (several transactions, only for brokers, from version 4 on).

use std::{borrow::Cow, sync::Arc};

use ottla_protocol::messages::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse,
    add_partitions_to_txn_request::{AddPartitionsToTxnTopic, AddPartitionsToTxnTransaction},
    add_partitions_to_txn_response::{
        AddPartitionsToTxnPartitionResult, AddPartitionsToTxnResult, AddPartitionsToTxnTopicResult,
    },
};
use ottla_transactions::{Producer, Reply as Answer, Request, TransactionVersion};
use ottla_types::{ErrorCode, PartitionIndex, ProducerEpoch, ProducerId, TopicPartition};

use crate::{
    admission::TopicKey,
    api::transactions::{CoordinatorRequest, ask, spelled},
    request::{Call, Reply},
    topics::is_internal_topic,
};

/// First version for brokers, with several transactions.
const FOR_BROKERS: i16 = 4;
/// First version that knows `PRODUCER_FENCED`.
const KNOWS_FENCED: i16 = 2;

/// The outcome for each partition of a transaction, in the order of the request.
type Outcomes = Vec<(TopicPartition, ErrorCode)>;

pub(crate) fn handle(call: &mut Call<'_>, request: AddPartitionsToTxnRequest<'_>) -> Reply {
    let only_verifies =
        call.version() >= FOR_BROKERS && request.transactions.iter().all(|it| it.verify_only);
    call.connection.set_internal(only_verifies);
    let transactions = if call.version() >= FOR_BROKERS {
        if call.access().broker(()).is_err() {
            return call.respond(AddPartitionsToTxnResponse {
                error_code: ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
                ..AddPartitionsToTxnResponse::default()
            });
        }
        request.transactions
    } else {
        vec![AddPartitionsToTxnTransaction {
            transactional_id: request.v3_and_below_transactional_id,
            producer_id: request.v3_and_below_producer_id,
            producer_epoch: request.v3_and_below_producer_epoch,
            topics: request.v3_and_below_topics,
            ..AddPartitionsToTxnTransaction::default()
        }]
    };
    let (mut requests, mut asked) = (Vec::new(), Vec::new());
    for transaction in transactions {
        let partitions = partitions(&transaction.topics);
        let outcomes = check(call, partitions);
        let id: Arc<str> = transaction.transactional_id.as_ref().into();
        requests.push(coordinator_request(call, &transaction, &id, &outcomes));
        asked.push((id, outcomes));
    }
    ask(call, requests, |call, answers| {
        let outcomes = asked.into_iter().zip(answers);
        let outcomes = outcomes
            .map(|((id, outcomes), answer)| (id, conclude(call.version(), outcomes, &answer)));
        respond(call, outcomes.collect())
    })
}

fn partitions(topics: &[AddPartitionsToTxnTopic<'_>]) -> Vec<TopicPartition> {
    let partitions = topics.iter().flat_map(|topic| {
        let name: Arc<str> = topic.name.as_ref().into();
        let indexes = topic.partitions.iter();
        indexes.map(move |index| TopicPartition {
            topic: Arc::clone(&name),
            partition: PartitionIndex(*index),
        })
    });
    partitions.collect()
}

/// Checks whether the partitions exist, and may be written to. If one cannot be added, none is.
fn check(call: &Call<'_>, partitions: Vec<TopicPartition>) -> Outcomes {
    let image = call.node.image();
    let is_client = call.version() < FOR_BROKERS;
    let check = |partition: &TopicPartition| {
        let name = &*partition.topic;
        if is_client
            && (is_internal_topic(name) || call.access().topic(TopicKey::Name(name)).is_err())
        {
            return ErrorCode::TOPIC_AUTHORIZATION_FAILED;
        }
        let topic = image.topics().by_name(name);
        match topic.and_then(|topic| topic.partition(partition.partition)) {
            Some(_) => ErrorCode::NONE,
            None => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        }
    };
    let checked = partitions.into_iter().map(|partition| {
        let code = check(&partition);
        (partition, code)
    });
    let mut outcomes: Outcomes = checked.collect();
    if outcomes.iter().any(|(_, code)| !code.is_none()) {
        let others = outcomes.iter_mut().filter(|(_, code)| code.is_none());
        others.for_each(|(_, code)| *code = ErrorCode::OPERATION_NOT_ATTEMPTED);
    }
    outcomes
}

fn coordinator_request(
    call: &Call<'_>,
    transaction: &AddPartitionsToTxnTransaction<'_>,
    id: &Arc<str>,
    outcomes: &Outcomes,
) -> CoordinatorRequest {
    let (admitted, version) = if call.version() >= FOR_BROKERS {
        (call.access().broker(())?, TransactionVersion(2))
    } else {
        let id = call.access().transactional_id(id)?;
        (id.with(()), TransactionVersion(0))
    };
    if outcomes.iter().any(|(_, code)| !code.is_none()) {
        return Err(ErrorCode::OPERATION_NOT_ATTEMPTED);
    }
    Ok(admitted.with(Request::AddPartitions {
        transactional_id: Arc::clone(id),
        producer: Producer {
            id: ProducerId(transaction.producer_id),
            epoch: ProducerEpoch(transaction.producer_epoch),
        },
        partitions: outcomes.iter().map(|(name, _)| name.clone()).collect(),
        verify_only: transaction.verify_only,
        version,
    }))
}

/// The outcomes after the coordinator's answer.
fn conclude(version: i16, mut outcomes: Outcomes, answer: &Answer) -> Outcomes {
    match answer {
        // Each partition has its own error already.
        Answer::Refused(ErrorCode::OPERATION_NOT_ATTEMPTED) => {}
        Answer::Refused(refusal) => {
            let refusal = spelled(*refusal, version, KNOWS_FENCED);
            outcomes.iter_mut().for_each(|(_, code)| *code = refusal);
        }
        Answer::Partitions { missing } => {
            let absent = outcomes
                .iter_mut()
                .filter(|(partition, _)| missing.contains(partition));
            absent.for_each(|(_, code)| *code = ErrorCode::TRANSACTION_ABORTABLE);
        }
        _ => {}
    }
    outcomes
}

fn respond(call: &Call<'_>, outcomes: Vec<(Arc<str>, Outcomes)>) -> Reply {
    if call.version() < FOR_BROKERS {
        let only = outcomes.into_iter().next();
        return call.respond(AddPartitionsToTxnResponse {
            results_by_topic_v3_and_below: only
                .map_or_else(Vec::new, |(_, outcomes)| by_topic(outcomes)),
            ..AddPartitionsToTxnResponse::default()
        });
    }
    let results = outcomes
        .into_iter()
        .map(|(id, outcomes)| AddPartitionsToTxnResult {
            transactional_id: Cow::Owned(id.to_string()),
            topic_results: by_topic(outcomes),
            ..AddPartitionsToTxnResult::default()
        });
    call.respond(AddPartitionsToTxnResponse {
        results_by_transaction: results.collect(),
        ..AddPartitionsToTxnResponse::default()
    })
}

fn by_topic(outcomes: Outcomes) -> Vec<AddPartitionsToTxnTopicResult<'static>> {
    let mut topics: Vec<AddPartitionsToTxnTopicResult<'static>> = Vec::new();
    for (partition, code) in outcomes {
        let result = AddPartitionsToTxnPartitionResult {
            partition_index: partition.partition.0,
            partition_error_code: code.0,
            ..AddPartitionsToTxnPartitionResult::default()
        };
        match topics.last_mut() {
            Some(last) if *last.name == *partition.topic => last.results_by_partition.push(result),
            _ => topics.push(AddPartitionsToTxnTopicResult {
                name: Cow::Owned(partition.topic.to_string()),
                results_by_partition: vec![result],
                ..AddPartitionsToTxnTopicResult::default()
            }),
        }
    }
    topics
}
