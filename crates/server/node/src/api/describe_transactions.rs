//! DescribeTransactions (key 65), version 0: the state of transactional ids.
//!
//! KIPs: 664.

use std::borrow::Cow;

use ottla_protocol::messages::{
    DescribeTransactionsRequest, DescribeTransactionsResponse,
    describe_transactions_response::{TopicData, TransactionState},
};
use ottla_transactions::{Reply as Answer, Request, Transaction};
use ottla_types::ErrorCode;

use crate::{
    admission::TopicKey,
    api::transactions::ask,
    request::{Call, Reply},
};

pub(crate) fn handle(call: &mut Call<'_>, request: DescribeTransactionsRequest<'_>) -> Reply {
    let ids: Vec<String> = super::groups::once_each(&request.transactional_ids)
        .map(ToString::to_string)
        .collect();
    let requests = ids.iter().map(|id| {
        let admitted = call.access().transactional_id(id)?;
        Ok(admitted.with(Request::Describe {
            transactional_id: id.as_str().into(),
        }))
    });
    let requests = requests.collect();
    ask(call, requests, |call, answers| {
        let states = ids.into_iter().zip(answers);
        let states = states.map(|(id, answer)| TransactionState {
            transactional_id: Cow::Owned(id),
            ..match answer {
                Answer::Described(transaction) => describe(call, &transaction),
                Answer::Refused(code) => refused(code),
                _ => refused(ErrorCode::UNKNOWN_SERVER_ERROR),
            }
        });
        call.respond(DescribeTransactionsResponse {
            transaction_states: states.collect(),
            ..DescribeTransactionsResponse::default()
        })
    })
}

fn refused(error_code: ErrorCode) -> TransactionState<'static> {
    TransactionState {
        error_code,
        ..TransactionState::default()
    }
}

/// Partitions of topics that the client may not describe are left out.
fn describe(call: &Call<'_>, transaction: &Transaction) -> TransactionState<'static> {
    let mut topics: Vec<TopicData<'static>> = Vec::new();
    for partition in &transaction.partitions {
        match topics.last_mut() {
            Some(last) if *last.topic == *partition.topic => {
                last.partitions.push(partition.partition.0);
            }
            _ => topics.push(TopicData {
                topic: Cow::Owned(partition.topic.to_string()),
                partitions: vec![partition.partition.0],
                ..TopicData::default()
            }),
        }
    }
    topics.retain(|topic| {
        call.access()
            .probing()
            .topic(TopicKey::Name(&topic.topic))
            .is_ok()
    });
    TransactionState {
        transaction_state: Cow::Borrowed(transaction.state.name()),
        transaction_timeout_ms: transaction.timeout_ms,
        transaction_start_time_ms: transaction.started.0,
        producer_id: transaction.producer.id.0,
        producer_epoch: transaction.producer.epoch.0,
        topics,
        ..TransactionState::default()
    }
}
