//! Finds the coordinator of a transactional id and passes requests to it, for all transaction APIs.
//!
//! A request may concern several transactional ids. It is split into one call for each, and parked until all of
//! them are answered. An answer that would fail a producer is sent only if its coordinator has not been replaced.

use std::sync::Arc;

use ottla_transactions::{Reply as Answer, Request};
use ottla_types::ErrorCode;

use crate::{
    admission::Admitted,
    coordinators::{PartitionCoordinator, PendingCall, transactions::Transactions},
    node::Node,
    request::{Call, Reply, answer_when_complete, confirm_coordinators},
    topics::transaction_coordinator_index,
};

/// A request for the coordinator of its transactional id, or the error if it was refused before.
pub(crate) type CoordinatorRequest = Result<Admitted<Request>, ErrorCode>;

/// Passes requests to their coordinators. `respond` gets the answers in the order of the requests.
pub(crate) fn ask(
    call: &mut Call<'_>,
    requests: Vec<CoordinatorRequest>,
    respond: impl FnOnce(&mut Call<'_>, Vec<Answer>) -> Reply + Send + 'static,
) -> Reply {
    let (mut calls, mut asked) = (Vec::new(), Vec::new());
    for request in requests {
        let found = request.and_then(|request| {
            let coordinator = coordinator_of(call.node, &request)?;
            Ok((coordinator, request.into_inner()))
        });
        asked.push(found.as_ref().ok().map(|it| Arc::clone(&it.0)));
        calls.push(match found {
            Ok((coordinator, request)) => {
                let coordinators = &call.node.coordinators().transactions;
                coordinators.ask(&coordinator, call.now, call.token, request, call.out)
            }
            Err(code) => PendingCall::Answered(Answer::Refused(code)),
        });
    }
    answer_when_complete(call, calls, move |call, mut answers| {
        for (coordinator, answer) in asked.iter_mut().zip(&answers) {
            coordinator.take_if(|_| !fails_producer(answer));
        }
        let doubted = Vec::from_iter(asked.iter().flatten().cloned());
        confirm_coordinators(call, doubted, move |call, confirmed| {
            for (coordinator, answer) in asked.iter().zip(&mut answers) {
                if coordinator
                    .as_ref()
                    .is_some_and(|it| !confirmed.includes(it))
                {
                    *answer = Answer::Refused(ErrorCode::NOT_COORDINATOR);
                }
            }
            respond(call, answers)
        })
    })
}

/// Whether an answer makes a producer abort or stop. Coordinators give these answers from memory, which is outdated in a
/// deposed one.
fn fails_producer(answer: &Answer) -> bool {
    match answer {
        Answer::Refused(code) => matches!(
            *code,
            ErrorCode::PRODUCER_FENCED
                | ErrorCode::INVALID_PRODUCER_ID_MAPPING
                | ErrorCode::INVALID_TXN_STATE
        ),
        Answer::Partitions { missing } => !missing.is_empty(),
        Answer::NeedsProducerId
        | Answer::Producer(_)
        | Answer::Described(_)
        | Answer::Listed(_) => false,
    }
}

/// Passes one request to its coordinator.
pub(crate) fn ask_one(
    call: &mut Call<'_>,
    request: CoordinatorRequest,
    respond: impl FnOnce(&mut Call<'_>, Answer) -> Reply + Send + 'static,
) -> Reply {
    ask(call, vec![request], |call, answers| {
        let answer = answers.into_iter().next();
        answer.map_or(Reply::Close, |answer| respond(call, answer))
    })
}

fn coordinator_of(
    node: &Node,
    request: &Admitted<Request>,
) -> Result<Arc<PartitionCoordinator<Transactions>>, ErrorCode> {
    let id = request.transactional_id().map_or("", |id| &**id);
    if id.is_empty() {
        return Err(ErrorCode::INVALID_REQUEST);
    }
    let index = transaction_coordinator_index(&node.image(), id);
    let coordinator = index.and_then(|index| node.coordinators().transactions.get(index));
    coordinator.ok_or(ErrorCode::NOT_COORDINATOR)
}

/// The error code for a client that does not know `PRODUCER_FENCED` yet, before version `first` of the API.
pub(crate) fn spelled(code: ErrorCode, version: i16, first: i16) -> ErrorCode {
    if code == ErrorCode::PRODUCER_FENCED && version < first {
        ErrorCode::INVALID_PRODUCER_EPOCH
    } else {
        code
    }
}
