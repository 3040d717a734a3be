//! The fetch of a replica that repairs its log, or asks for the progress of compaction. It needs CLUSTER_ACTION.

use bytes::Bytes;
use ottla_protocol::{
    Records,
    messages::{
        FetchRequest, FetchResponse,
        fetch_request::FetchPartition,
        fetch_response::{AbortedTransaction, FetchableTopicResponse, PartitionData},
    },
};
use ottla_types::{ErrorCode, LeaderEpoch, Offset, Saturate, TopicId};

use crate::{
    admission::TopicKey,
    messages::repair::RepairAnswer,
    request::{Call, Reply},
};

/// The bytes of records after which a response gets no more.
const MAX_BYTES: usize = 1 << 20;

pub(super) fn handle(call: &Call<'_>, request: &FetchRequest<'_>) -> Reply {
    let mut budget = MAX_BYTES;
    let mut response = FetchResponse::default();
    for topic in &request.topics {
        let answer = |asked: &FetchPartition<'_>| PartitionData {
            partition_index: asked.partition,
            ..read(call, topic.topic_id, asked, &mut budget).unwrap_or_else(|error_code| {
                PartitionData {
                    error_code,
                    ..PartitionData::default()
                }
            })
        };
        response.responses.push(FetchableTopicResponse {
            topic_id: topic.topic_id,
            partitions: topic.partitions.iter().map(answer).collect(),
            ..FetchableTopicResponse::default()
        });
    }
    call.respond(response)
}

fn read(
    call: &Call<'_>,
    topic: TopicId,
    asked: &FetchPartition<'_>,
    budget: &mut usize,
) -> Result<PartitionData<'static>, ErrorCode> {
    let (hosted, topic) = (
        call.node.partitions(),
        call.access().topic_as_broker(TopicKey::Id(topic))?,
    );
    let partition = hosted
        .replica(topic, asked.partition)
        .map_err(|it| it.error_code)?;
    let max_bytes = (*budget).min(asked.partition_max_bytes.saturate());
    let high_watermark = partition.high_watermark().0;
    let (patch, aborted) = partition.read_intact(
        Offset(asked.fetch_offset),
        LeaderEpoch(asked.last_fetched_epoch),
        max_bytes,
    )?;
    *budget = budget.saturating_sub(patch.records.len());
    let aborted = aborted.iter().map(|it| AbortedTransaction {
        producer_id: it.producer_id.0,
        first_offset: it.first_offset.0,
        ..AbortedTransaction::default()
    });
    let answer = RepairAnswer {
        offsets: patch.offsets,
        cleaned: hosted.cleaning().cleaned_offset(&partition),
    };
    Ok(PartitionData {
        high_watermark,
        aborted_transactions: Some(aborted.collect()),
        records: Some(Records::Shared(vec![Bytes::from(patch.records).into()])),
        unknown_tags: answer.to_tags(),
        ..PartitionData::default()
    })
}
