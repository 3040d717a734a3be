//! The Fetch and Produce requests: their versions, their lists of partitions, and single calls.

use std::time::Duration;

use ottla_protocol::{
    ApiKey, Records,
    messages::{
        FetchRequest, FetchResponse, ProduceRequest, ProduceResponse,
        fetch_request::{FetchPartition, FetchTopic},
        produce_request::{PartitionProduceData, TopicProduceData},
        produce_response::PartitionProduceResponse,
    },
};
use ottla_types::{ErrorCode, Uuid};

use crate::{Acks, ClientError, Connection, Isolation, Reply, coordinator::millis};

/// The last version of Fetch and Produce that names topics instead of giving their ids.
pub(crate) const LAST_BY_NAME: i16 = 12;

/// The newest version of Fetch or Produce that can address the topics with these ids. An unknown id is zero.
pub(crate) fn version_for(
    connection: &Connection,
    api: ApiKey,
    topic_ids: impl IntoIterator<Item = Uuid>,
) -> Result<i16, ClientError> {
    let version = connection.version_of(api)?;
    if topic_ids.into_iter().any(|id| id.is_zero()) {
        return Ok(version.min(LAST_BY_NAME));
    }
    Ok(version)
}

/// Adds a partition to `request`. Consecutive partitions of a topic share its entry.
pub(crate) fn add_fetch<'a>(
    request: &mut FetchRequest<'a>,
    topic: &'a str,
    topic_id: Uuid,
    partition: FetchPartition<'a>,
) {
    match request.topics.last_mut() {
        Some(last) if last.topic == topic => last.partitions.push(partition),
        _ => request.topics.push(FetchTopic {
            topic: topic.into(),
            topic_id,
            partitions: vec![partition],
            ..FetchTopic::default()
        }),
    }
}

/// Adds the records for a partition to `request`. Consecutive partitions of a topic share its entry.
pub(crate) fn add_produce<'a>(
    request: &mut ProduceRequest<'a>,
    topic: &'a str,
    topic_id: Uuid,
    partition: i32,
    records: Records<'a>,
) {
    let data = PartitionProduceData {
        index: partition,
        records: Some(records),
        ..PartitionProduceData::default()
    };
    match request.topic_data.last_mut() {
        Some(last) if last.name == topic => last.partition_data.push(data),
        _ => request.topic_data.push(TopicProduceData {
            name: topic.into(),
            topic_id,
            partition_data: vec![data],
            ..TopicProduceData::default()
        }),
    }
}

/// The base offset that the batch got, or the error of its partition.
pub(crate) fn result_of(
    response: &ProduceResponse<'_>,
    name: &str,
    id: Uuid,
    index: i32,
) -> Result<i64, ClientError> {
    let partition = answer_for(response, name, id, index).ok_or(ClientError::Disconnected)?;
    match partition.error_code {
        ErrorCode::NONE | ErrorCode::DUPLICATE_SEQUENCE_NUMBER => Ok(partition.base_offset),
        code @ ErrorCode::TOPIC_AUTHORIZATION_FAILED if partition.error_message.is_none() => {
            Err(ClientError::of_topic(code, name))
        }
        code => Err(refusal(partition, code)),
    }
}

/// The part of `response` that is about one partition.
pub(crate) fn answer_for<'a>(
    response: &'a ProduceResponse<'a>,
    name: &str,
    id: Uuid,
    index: i32,
) -> Option<&'a PartitionProduceResponse<'a>> {
    response
        .responses
        .iter()
        .filter(|topic| topic.name == name || (topic.name.is_empty() && topic.topic_id == id))
        .flat_map(|topic| &topic.partition_responses)
        .find(|partition| partition.index == index)
}

fn refusal(partition: &PartitionProduceResponse<'_>, code: ErrorCode) -> ClientError {
    let first = partition
        .record_errors
        .first()
        .and_then(|error| error.batch_index_error_message.as_deref());
    ClientError::api_with(code, first.or(partition.error_message.as_deref()))
}

/// Sends one Fetch request for `partitions` of a topic. The broker does not wait for records.
///
/// # Errors
/// The errors of [`Connection::call`].
pub async fn fetch_once<'a>(
    connection: &Connection,
    topic: &'a str,
    topic_id: Uuid,
    partitions: Vec<FetchPartition<'a>>,
    isolation: Isolation,
    max_bytes: i32,
) -> Result<Reply, ClientError> {
    let version = version_for(connection, ApiKey::FETCH, [topic_id])?;
    let mut request = FetchRequest {
        max_bytes,
        isolation_level: isolation.wire(),
        unknown_tags: ottla_protocol::broker::fetch_errors::request_tags(),
        ..FetchRequest::default()
    };
    for partition in partitions {
        add_fetch(&mut request, topic, topic_id, partition);
    }
    connection.call_at(version, &request).await
}

/// Whether a quota has kept the broker from answering a fetch. Apache Kafka then leaves out the partitions, and Ottla their
/// records. `offset` gives the lowest requested offset for the index of a partition.
pub(crate) fn is_withheld(response: &FetchResponse<'_>, offset: impl Fn(i32) -> i64) -> bool {
    let partitions = || response.responses.iter().flat_map(|it| &it.partitions);
    response.throttle_time_ms > 0
        && partitions().all(|it| {
            let records = it.records.as_ref().and_then(|it| it.as_slice());
            it.error_code.is_none()
                && it.diverging_epoch.end_offset < 0
                && records.is_none_or(<[u8]>::is_empty)
        })
        && (partitions().next().is_none()
            || partitions().any(|it| it.high_watermark > offset(it.partition_index)))
}

/// The retriable error of a fetch that a quota has kept unanswered.
pub(crate) fn throttled() -> ClientError {
    let text = "The broker returns no records, because the client exceeds its quota.";
    ClientError::api_with(ErrorCode::THROTTLING_QUOTA_EXCEEDED, Some(text))
}

/// Fetches one partition by the name of its topic. Returns its error code, its batches and its high watermark.
pub async fn fetch_partition(
    connection: &Connection,
    topic: &str,
    partition: i32,
    fetch_offset: i64,
    isolation: Isolation,
    max_bytes: i32,
) -> Result<(ErrorCode, Vec<u8>, i64), ClientError> {
    let wanted = vec![FetchPartition {
        partition,
        fetch_offset,
        partition_max_bytes: max_bytes,
        ..FetchPartition::default()
    }];
    let reply = fetch_once(connection, topic, Uuid::ZERO, wanted, isolation, max_bytes).await?;
    let response = reply.decode(FetchResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    if is_withheld(&response, |_| fetch_offset) {
        return Err(throttled());
    }
    let data = response
        .responses
        .iter()
        .flat_map(|it| &it.partitions)
        .next();
    let data = data.ok_or(ClientError::Disconnected)?;
    let bytes = data.records.as_ref().and_then(|it| it.as_slice());
    let bytes = bytes.unwrap_or_default().to_vec();
    Ok((data.error_code, bytes, data.high_watermark))
}

/// Sends one Produce request with `acks=all`, and returns the base offset of `batch`. The broker waits up to
/// `timeout` for the ISR.
///
/// # Errors
/// The errors of [`Connection::call`], and the error of the partition.
pub async fn produce_once(
    connection: &Connection,
    topic: &str,
    topic_id: Uuid,
    partition: i32,
    batch: &[u8],
    timeout: Duration,
) -> Result<i64, ClientError> {
    let version = version_for(connection, ApiKey::PRODUCE, [topic_id])?;
    let mut request = ProduceRequest {
        acks: Acks::All.wire(),
        timeout_ms: millis(timeout),
        ..ProduceRequest::default()
    };
    add_produce(
        &mut request,
        topic,
        topic_id,
        partition,
        Records::View(batch),
    );
    let reply = connection.call_at(version, &request).await?;
    let response = reply.decode(ProduceResponse::decode)?;
    result_of(&response, topic, topic_id, partition)
}
