//! The hold of commits, and the report on them, which the backup asks for in a tagged field. It needs CLUSTER_ACTION.

use std::time::Duration;

use ottla_protocol::messages::ListTransactionsResponse;
use ottla_tiering::cut::{COMMITS_TAG, CommitQuestion, CommitReport, Field};
use ottla_types::ErrorCode;
use ottla_wire::UnknownTags;
use tracing::{debug, error};

use crate::{
    coordinators::transactions::TransactionEvent,
    request::{Call, Reply},
};

/// The response, if the request has the field. It lists no transactions, so it waits for no coordinator.
pub(super) fn answer(call: &mut Call<'_>, tags: &UnknownTags<'_>) -> Option<Reply> {
    let question = tags.get(COMMITS_TAG)?;
    let mut response = ListTransactionsResponse::default();
    match report(call, question) {
        Ok(report) => response.unknown_tags.push(COMMITS_TAG, &report),
        Err(code) => response.error_code = code,
    }
    Some(call.respond(response))
}

fn report(call: &mut Call<'_>, question: &[u8]) -> Result<Vec<u8>, ErrorCode> {
    let question = call.access().broker(question)?;
    let question = CommitQuestion::decode(&question)
        .inspect_err(|error| debug!("A request for the state of commits is invalid: {error}"))
        .map_err(|_| ErrorCode::INVALID_REQUEST)?;
    let coordinators = &call.node.coordinators().transactions;
    let (gate, now) = (&coordinators.settings().gate, call.now.mono);
    if let CommitQuestion::Hold { id, lease_ms } = question {
        gate.hold(now, id, Duration::from_millis(lease_ms.into()))?;
    }
    let stamps = gate.stamps(now).into_iter();
    if let CommitQuestion::Release(id) = question {
        for place in gate.release(id) {
            coordinators.tell(place, TransactionEvent::Released, call.out);
        }
    }
    let image = call.node.image();
    let report = CommitReport {
        metadata_offset: image.position().offset.0,
        next_producer_id: image.producer_ids().next().0,
        coordinators: stamps
            .filter_map(|(place, it)| coordinators.has(place).then_some(it))
            .collect(),
    };
    report
        .encode()
        .inspect_err(|error| error!("The commits cannot be reported to the backup: {error}"))
        .map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)
}
