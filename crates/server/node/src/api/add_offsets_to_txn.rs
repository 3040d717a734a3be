//! AddOffsetsToTxn (key 25), versions 0-4: adds the committed offsets of a group to an open transaction.
//!
//! KIPs: 98, 890. The request adds the group's partition of `__consumer_offsets` to the transaction. Producers that use
//! `transaction.version` 2 do not send this request.

use ottla_protocol::{
    hash::coordinator_partition,
    messages::{AddOffsetsToTxnRequest, AddOffsetsToTxnResponse},
};
use ottla_transactions::{Producer, Reply as Answer, Request, TransactionVersion};
use ottla_types::{ErrorCode, PartitionIndex, ProducerEpoch, ProducerId, Saturate, TopicPartition};

use crate::{
    admission::OffsetsCall,
    api::transactions::{CoordinatorRequest, ask_one, spelled},
    request::{Call, Reply},
    topics::{OFFSETS_TOPIC, group_coordinator_index},
};

/// First version that knows `PRODUCER_FENCED`.
const KNOWS_FENCED: i16 = 2;

pub(crate) fn handle(call: &mut Call<'_>, request: AddOffsetsToTxnRequest<'_>) -> Reply {
    // The topic may not exist yet: the producer looks for the coordinator of the group after this request.
    let partition = group_coordinator_index(&call.node.image(), &request.group_id);
    let partition = partition.unwrap_or_else(|| {
        let count = call.node.static_config().offsets.topic_num_partitions;
        PartitionIndex(coordinator_partition(&request.group_id, count.saturate()))
    });
    let producer = ProducerId(request.producer_id);
    let asked = coordinator_request(call, &request, partition);
    ask_one(call, asked, move |call, answer| {
        let error_code = match answer {
            Answer::Refused(code) => spelled(code, call.version(), KNOWS_FENCED),
            _ => ErrorCode::NONE,
        };
        let begun = OffsetsCall {
            producer,
            partition,
            answered_at: call.now.mono,
        };
        call.connection
            .set_offsets_call(error_code.is_none().then_some(begun));
        call.respond(AddOffsetsToTxnResponse {
            error_code,
            ..AddOffsetsToTxnResponse::default()
        })
    })
}

fn coordinator_request(
    call: &Call<'_>,
    request: &AddOffsetsToTxnRequest<'_>,
    partition: PartitionIndex,
) -> CoordinatorRequest {
    let admitted = call.access().transactional_id(&*request.transactional_id)?;
    call.access().group(&*request.group_id)?;
    Ok(admitted.with(Request::AddPartitions {
        transactional_id: request.transactional_id.as_ref().into(),
        producer: Producer {
            id: ProducerId(request.producer_id),
            epoch: ProducerEpoch(request.producer_epoch),
        },
        partitions: vec![TopicPartition {
            topic: OFFSETS_TOPIC.into(),
            partition,
        }],
        verify_only: false,
        version: TransactionVersion(0),
    }))
}
