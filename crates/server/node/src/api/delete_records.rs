//! DeleteRecords (key 21), versions 0-2: raises the log start offset of partitions.
//!
//! KIPs: 107, 204. The request is answered when all live replicas have stored the new offset.

use std::{borrow::Cow, collections::BTreeMap, sync::Arc, time::Duration};

use ottla_protocol::messages::{
    DeleteRecordsRequest, DeleteRecordsResponse,
    delete_records_response::{DeleteRecordsPartitionResult, DeleteRecordsTopicResult},
};
use ottla_types::{ErrorCode, Mono, Offset, RequestToken, Saturate, system_topics::SystemTopic};

use crate::{
    admission::TopicKey,
    node::Node,
    partitions::Partition,
    request::{Call, Reply, WaitingRequest},
    topics::is_internal_topic,
};

/// The offset that stands for the high watermark.
const HIGH_WATERMARK: i64 = -1;
/// The least wait for the leader's own disk. A request's timeout concerns the followers, and may be 0.
const LOCAL_WAIT: Duration = Duration::from_secs(5);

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
        deadline: call.now.mono + Duration::from_millis(request.timeout_ms.saturate()),
        local_deadline: call.now.mono + LOCAL_WAIT,
        topics: Vec::with_capacity(asked.len()),
    };
    for (topic, partitions) in asked {
        let outcomes = partitions.into_iter();
        let outcomes = outcomes.map(|(index, offset)| (index, delete(call, topic, index, offset)));
        deletion.topics.push((topic.to_owned(), outcomes.collect()));
    }
    finish_or_park(call, deletion)
}

/// A request whose records this node has deleted, and its followers perhaps not yet.
#[derive(Debug)]
struct Deletion {
    deadline: Mono,
    /// Until when it waits for this node's checkpoint, even after its timeout.
    local_deadline: Mono,
    topics: Vec<(String, Vec<(i32, Outcome)>)>,
}

/// The partition and its new log start offset on this node, or the error.
type Outcome = Result<(Arc<Partition>, Offset), ErrorCode>;

impl Deletion {
    fn is_stored_locally(&self) -> bool {
        let mut outcomes = self.topics.iter().flat_map(|(_, partitions)| partitions);
        !outcomes.any(|(_, it)| {
            it.as_ref()
                .is_ok_and(|(partition, start)| partition.stored_start() < *start)
        })
    }

    fn is_done(&self) -> bool {
        let mut outcomes = self.topics.iter().flat_map(|(_, partitions)| partitions);
        outcomes.all(|(_, outcome)| match outcome {
            Ok((partition, start)) => !partition.low_watermark().is_ok_and(|low| low < *start),
            Err(_) => true,
        })
    }
}

impl WaitingRequest for Deletion {
    fn resume(self: Box<Self>, call: &mut Call<'_>, _: Mono) -> Reply {
        finish_or_park(call, *self)
    }

    fn cancel(self: Box<Self>, node: &Node, token: RequestToken) {
        node.partitions().deletions().remove(token);
    }
}

/// Answers the request if all live replicas have deleted the records, or if the deadline has passed.
fn finish_or_park(call: &Call<'_>, deletion: Deletion) -> Reply {
    // This must precede the check of the followers: see `WaitingDeletions::add`.
    call.node.partitions().deletions().add(call.token);
    let deadline = if deletion.is_stored_locally() {
        deletion.deadline
    } else {
        deletion.deadline.max(deletion.local_deadline)
    };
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
    let partition = found.map_err(|error| error.error_code)?;
    let row = ottla_metadata::system_topics::find(&call.node.image(), partition.topic());
    let is_protected = row.is_some_and(SystemTopic::is_protected);
    // The start of such a log cannot be deleted, so this is its only way past records that no replica has.
    let keeps_start =
        is_protected || !partition.config().cleanup.delete || is_internal_topic(partition.topic());
    if keeps_start
        && call.node.partitions().scrubber().give_up_lost(
            call.now,
            &partition,
            Offset(offset),
            call.out,
        )
    {
        let start = partition.stored_start();
        return Ok((partition, start));
    }
    if is_protected {
        return Err(ErrorCode::POLICY_VIOLATION);
    }
    let partition = not_internal(partition)?;
    let deleted = partition.delete_records(call.now, before, call.out);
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
