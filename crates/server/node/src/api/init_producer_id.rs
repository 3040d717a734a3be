//! InitProducerId (key 22), versions 0-5: a producer id and epoch for an idempotent or transactional producer.
//!
//! KIPs: 98, 360 (a producer that recovers), 730 (ids in blocks). The id of a transactional producer comes from the
//! coordinator of its transactional id.

use ottla_metadata::commands::AllocateProducerIds;
use ottla_protocol::messages::{InitProducerIdRequest, InitProducerIdResponse};
use ottla_quorum::{MetadataCommand, MetadataReply};
use ottla_transactions::{Producer, Reply as Answer, Request};
use ottla_types::{ErrorCode, ProducerEpoch, ProducerId};

use crate::{
    api::transactions::{ask_one, spelled},
    request::{Call, Reply},
};

/// First version that knows `PRODUCER_FENCED`.
const KNOWS_FENCED: i16 = 4;

/// Longest wait for a broker's first block of ids. The wait saves the first producer a retry.
const TIMEOUT_MS: i32 = 500;

pub(crate) fn handle(call: &mut Call<'_>, request: InitProducerIdRequest<'_>) -> Reply {
    let access = call.access();
    let admitted = match &request.transactional_id {
        Some(id) => access.transactional_id(id).map(|id| id.with(())),
        None => access.idempotent_producer(()),
    };
    let admitted = match admitted {
        Ok(admitted) => admitted,
        Err(error_code) => return call.respond(refused(error_code)),
    };
    let has_id = request.producer_id != ProducerId::NONE.0;
    let has_epoch = request.producer_epoch != ProducerEpoch::NONE.0;
    if has_id != has_epoch {
        return call.respond(refused(ErrorCode::INVALID_REQUEST));
    }
    if let Some(id) = &request.transactional_id {
        let expected = has_id.then_some(Producer {
            id: ProducerId(request.producer_id),
            epoch: ProducerEpoch(request.producer_epoch),
        });
        let request = admitted.with(Request::InitProducerId {
            transactional_id: id.as_ref().into(),
            timeout_ms: request.transaction_timeout_ms,
            expected,
        });
        call.node.keep_producer_ids(call.out);
        return ask_one(call, Ok(request), |call, answer| {
            call.respond(match answer {
                Answer::Producer(producer) => granted(producer),
                Answer::Refused(code) => refused(spelled(code, call.version(), KNOWS_FENCED)),
                _ => refused(ErrorCode::UNKNOWN_SERVER_ERROR),
            })
        });
    }
    if call.node.producer_ids().awaits_floor() {
        return call.respond(refused(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS));
    }
    if let Some(id) = call.node.producer_ids().take() {
        call.node.keep_producer_ids(call.out);
        return call.respond(granted(new(id)));
    }
    if call.node.producer_ids().has_failed() {
        call.node.keep_producer_ids(call.out);
        return call.respond(refused(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS));
    }
    let command = AllocateProducerIds {
        broker: call.node.node_id(),
        broker_epoch: call.node.broker_epoch(),
    };
    let command = admitted.with(MetadataCommand::AllocateProducerIds(command));
    call.ask_controller(command, TIMEOUT_MS, respond)
}

/// Answers when the controller has allocated a block of producer ids.
fn respond(call: &Call<'_>, reply: MetadataReply) -> Reply {
    let MetadataReply::ProducerIds(outcome) = reply else {
        return Reply::Close;
    };
    let response = match outcome {
        Ok(block) => match call.node.producer_ids().add_and_take(block) {
            Some(id) => granted(new(id)),
            None => refused(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS),
        },
        Err(refusal) => {
            call.node.producer_ids().failed(&refusal);
            // Older clients treat the controller's errors, such as a timeout, as fatal.
            refused(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)
        }
    };
    call.respond(response)
}

/// An idempotent producer with a new id.
const fn new(id: ProducerId) -> Producer {
    let epoch = ProducerEpoch(0);
    Producer { id, epoch }
}

fn granted(producer: Producer) -> InitProducerIdResponse<'static> {
    InitProducerIdResponse {
        producer_id: producer.id.0,
        producer_epoch: producer.epoch.0,
        ..InitProducerIdResponse::default()
    }
}

fn refused(error_code: ErrorCode) -> InitProducerIdResponse<'static> {
    InitProducerIdResponse {
        error_code,
        producer_epoch: -1,
        ..InitProducerIdResponse::default()
    }
}
