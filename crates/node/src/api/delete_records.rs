//! DeleteRecords (key 21), versions 0-2: raises the log start offset of partitions.
//!
//! KIPs: 107, 204. The request is answered when all live replicas have stored the new offset.

use std::{borrow::Cow, collections::BTreeMap, sync::Arc, time::Duration};

use ottla_protocol::messages::{
    DeleteRecordsRequest, DeleteRecordsResponse,
    delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult},
};
use ottla_types::{ErrorCode, Mono, Offset, RequestToken, Saturate};

use crate::{
    admission::TopicKey,
    node::Node,
    partitions::Partition,
    request::{Call, Reply, WaitingRequest},
    topics::is_internal_topic,
};

/// The offset that stands for the high watermark.
const HIGH_WATERMARK: i64 = -1;

pub(crate) fn handle(call: &mut Call<'_>, request: DeleteRecordsRequest<'_>) -> Reply {
    // As in Apache Kafka, the last offset counts if a partition is named several times.
    let mut asked = BTreeMap::<&str, BTreeMap<i32, i64>>::new();
    for topic in &request.topics {
        for partition in &topic.partitions {
            let of_topic = asked.entry(&topic.name).or_default();
            of_topic.insert(partition.partition_index, partition.offset);
        }
    }
    let mut deletion = Deletion {
        topics: Vec::with_capacity(asked.len()),
    };
    for (topic, partitions) in asked {
        let outcomes = partitions.into_iter();
        let outcomes = outcomes.map(|(index, offset)| (index, delete(call, topic, index, offset)));
        deletion.topics.push((topic.to_owned(), outcomes.collect()));
    }
    let timeout_ms: u64 = request.timeout_ms.saturate();
    let deadline = call.now.mono + Duration::from_millis(timeout_ms);
    finish_or_park(call, deletion, deadline)
}

/// A request whose records this node has deleted, and its followers perhaps not yet.
#[derive(Debug)]
struct Deletion {
    topics: Vec<(String, Vec<(i32, Outcome)>)>,
}

/// The partition and its new log start offset on this node, or the error.
type Outcome = Result<(Arc<Partition>, Offset), ErrorCode>;

impl Deletion {
    fn is_done(&self) -> bool {
        let mut outcomes = self.topics.iter().flat_map(|(_, partitions)| partitions);
        outcomes.all(|(_, outcome)| match outcome {
            Ok((partition, start)) => !partition.low_watermark().is_ok_and(|low| low < *start),
            Err(_) => true,
        })
    }
}

impl WaitingRequest for Deletion {
    fn resume(self: Box<Self>, call: &mut Call<'_>, deadline: Mono) -> Reply {
        finish_or_park(call, *self, deadline)
    }

    fn cancel(self: Box<Self>, node: &Node, token: RequestToken) {
        node.partitions().deletions().remove(token);
    }
}

/// Answers the request if all live replicas have deleted the records, or if the deadline has passed.
fn finish_or_park(call: &Call<'_>, deletion: Deletion, deadline: Mono) -> Reply {
    // This must precede the check of the followers: see `WaitingDeletions::add`.
    call.node.partitions().deletions().add(call.token);
    if call.now.mono < deadline && !deletion.is_done() {
        return call.park(Some(deadline), Box::new(deletion));
    }
    call.node.partitions().deletions().remove(call.token);
    let topics = deletion.topics.into_iter().map(|(name, partitions)| {
        let partitions = partitions.into_iter();
        let partitions = partitions.map(|(index, outcome)| result(index, outcome));
        DeleteRecordsTopicResult {
            name: Cow::Owned(name),
            partitions: partitions.collect(),
            ..DeleteRecordsTopicResult::default()
        }
    });
    call.respond(DeleteRecordsResponse {
        topics: topics.collect(),
        ..DeleteRecordsResponse::default()
    })
}

fn result(index: i32, outcome: Outcome) -> DeleteRecordsPartitionResult<'static> {
    let low = outcome.and_then(|(partition, start)| Ok((partition.low_watermark()?, start)));
    let (low_watermark, error_code) = match low {
        Ok((low, start)) if low >= start => (low.0, ErrorCode::NONE),
        Ok((low, _)) => (low.0, ErrorCode::REQUEST_TIMED_OUT),
        Err(error_code) => (-1, error_code),
    };
    DeleteRecordsPartitionResult {
        partition_index: index,
        low_watermark,
        error_code,
        ..DeleteRecordsPartitionResult::default()
    }
}

fn delete(call: &mut Call<'_>, topic: &str, index: i32, offset: i64) -> Outcome {
    let before = (offset != HIGH_WATERMARK).then_some(Offset(offset));
    let topic = call.access().topic(TopicKey::Name(topic))?;
    let found = call.node.partitions().leader(topic, index);
    let partition = not_internal(found.map_err(|error| error.error_code)?)?;
    let deleted = partition.delete_records(before);
    partition.finish_role_change(call.now, call.out);
    partition.report_log_failure(call.out);
    partition.store_start(call.out);
    Ok((partition, deleted?))
}

/// Refuses internal topics.
fn not_internal(partition: Arc<Partition>) -> Result<Arc<Partition>, ErrorCode> {
    if is_internal_topic(partition.topic()) {
        Err(ErrorCode::INVALID_TOPIC_EXCEPTION)
    } else {
        Ok(partition)
    }
}
