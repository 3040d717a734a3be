//! EndTxn (key 26), versions 0-5: commits or aborts the transaction of a producer.
//!
//! KIPs: 98, 890 (from version 5 on, the producer gets a new epoch for its next transaction).

use ottla_protocol::messages::{EndTxnRequest, EndTxnResponse};
use ottla_transactions::{Producer, Reply as Answer, Request, TransactionVersion};
use ottla_types::{ErrorCode, ProducerEpoch, ProducerId};

use crate::{
    api::transactions::{ask_one, spelled},
    request::{Call, Reply},
};

/// First version with a new epoch for the next transaction.
const BUMPS_EPOCH: i16 = 5;
/// First version that knows `PRODUCER_FENCED`.
const KNOWS_FENCED: i16 = 2;

pub(crate) fn handle(call: &mut Call<'_>, request: EndTxnRequest<'_>) -> Reply {
    call.connection.set_offsets_call(None);
    let admitted = call.access().transactional_id(&*request.transactional_id);
    if admitted.is_ok() {
        call.node.keep_producer_ids(call.out);
    }
    let asked = admitted.map(|id| {
        id.with(Request::EndTransaction {
            transactional_id: request.transactional_id.as_ref().into(),
            producer: Producer {
                id: ProducerId(request.producer_id),
                epoch: ProducerEpoch(request.producer_epoch),
            },
            commit: request.committed,
            version: TransactionVersion(if call.version() >= BUMPS_EPOCH { 2 } else { 0 }),
        })
    });
    ask_one(call, asked, |call, answer| {
        call.respond(response(call.version(), &answer))
    })
}

fn response(version: i16, answer: &Answer) -> EndTxnResponse<'static> {
    let error_code = match answer {
        Answer::Refused(code) => spelled(*code, version, KNOWS_FENCED),
        _ => ErrorCode::NONE,
    };
    let next = match answer {
        Answer::Producer(next) if version >= BUMPS_EPOCH => *next,
        _ => Producer {
            id: ProducerId::NONE,
            epoch: ProducerEpoch::NONE,
        },
    };
    EndTxnResponse {
        error_code,
        producer_id: next.id.0,
        producer_epoch: next.epoch.0,
        ..EndTxnResponse::default()
    }
}
