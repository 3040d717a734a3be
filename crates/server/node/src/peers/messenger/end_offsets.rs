//! Asks the leaders of partitions where their logs end (ListOffsets).

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_interbroker::{OutgoingRequest, RequestResult};
use ottla_protocol::messages::{
    ListOffsetsRequest, ListOffsetsResponse,
    list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
};
use ottla_types::{BrokerId, ErrorCode, Offset, PartitionIndex, TopicPartition};

use super::{notify_receiver, questions::by_topic};
use crate::{messages::EndOffsetQuestion, node::Node, partitions::Output};

/// The timestamp that stands for the end of the log.
const LATEST: i64 = -1;

fn answer(
    node: &Node,
    question: &EndOffsetQuestion,
    outcome: Result<Offset, ErrorCode>,
    out: &mut Vec<Output>,
) {
    let place = (question.topic_id, question.partition.partition);
    if question.asker.add_end_offset(place, outcome) {
        notify_receiver(node, &question.asker, out);
    }
}

/// The questions that are not asked yet. Each is asked once.
#[derive(Debug, Default)]
pub(super) struct EndOffsetQueue(pub(super) Vec<EndOffsetQuestion>);

impl EndOffsetQueue {
    /// Takes the questions that can be asked now, by the leader of their partition.
    pub(super) fn take_due(
        &mut self,
        node: &Node,
        is_busy: impl Fn(BrokerId) -> bool,
        out: &mut Vec<Output>,
    ) -> BTreeMap<BrokerId, Vec<EndOffsetQuestion>> {
        let mut due: BTreeMap<BrokerId, Vec<EndOffsetQuestion>> = BTreeMap::new();
        let image = node.image();
        for question in std::mem::take(&mut self.0) {
            let topic = image.topics().by_id(question.topic_id);
            let partition = topic.and_then(|topic| topic.partition(question.partition.partition));
            match partition.map(|partition| partition.leader) {
                None => answer(
                    node,
                    &question,
                    Err(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
                    out,
                ),
                Some(None) => answer(node, &question, Err(ErrorCode::LEADER_NOT_AVAILABLE), out),
                Some(Some(leader)) if is_busy(leader) => self.0.push(question),
                Some(Some(leader)) => due.entry(leader).or_default().push(question),
            }
        }
        due
    }
}

pub(super) fn request(questions: &[EndOffsetQuestion]) -> OutgoingRequest {
    // Several requests may ask about one partition, and a leader refuses a partition that is listed twice.
    let partitions = BTreeSet::from_iter(questions.iter().map(|question| &question.partition));
    let topics = by_topic(partitions).into_iter();
    let topics = topics.map(|(name, partitions)| ListOffsetsTopic {
        name: name.to_owned().into(),
        partitions: partitions
            .into_iter()
            .map(|partition_index| ListOffsetsPartition {
                partition_index,
                timestamp: LATEST,
                ..ListOffsetsPartition::default()
            })
            .collect(),
        ..ListOffsetsTopic::default()
    });
    OutgoingRequest::new(ListOffsetsRequest {
        replica_id: -1,
        topics: topics.collect(),
        ..ListOffsetsRequest::default()
    })
}

pub(super) fn on_answer(
    node: &Node,
    questions: &[EndOffsetQuestion],
    result: &RequestResult,
    out: &mut Vec<Output>,
) {
    let response = match result {
        RequestResult::Answered(answer) => answer.read(ListOffsetsResponse::decode),
        _ => None,
    };
    let topics = response.into_iter().flat_map(|response| response.topics);
    let found = topics.flat_map(|topic| {
        let name: Arc<str> = topic.name.as_ref().into();
        let partitions = topic.partitions.into_iter();
        partitions.map(move |found| {
            let partition = TopicPartition {
                topic: Arc::clone(&name),
                partition: PartitionIndex(found.partition_index),
            };
            let outcome = match found.error_code {
                ErrorCode::NONE => Ok(Offset(found.offset)),
                code => Err(code),
            };
            (partition, outcome)
        })
    });
    let found: BTreeMap<TopicPartition, Result<Offset, ErrorCode>> = found.collect();
    for question in questions {
        let outcome = found.get(&question.partition).copied();
        let outcome = outcome.unwrap_or(Err(ErrorCode::NETWORK_EXCEPTION));
        answer(node, question, outcome, out);
    }
}
