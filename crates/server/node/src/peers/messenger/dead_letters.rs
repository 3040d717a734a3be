//! Produces the dead letters of share partitions.
//!
//! A share partition reports that it has letters. When its lane has room, the thread of its log directory builds a
//! batch, which becomes one Produce request. The share partition gets the result, and decides when to try again.
//!
//! L1  a lane has at most `MAX_BATCHES` batches in memory. A lane is a log directory and a leader, so a disk or broker
//!     that hangs delays only its own letters
//!
//! Spec: KIP-1191.

use std::collections::{BTreeMap, VecDeque};

use ottla_interbroker::{OutgoingRequest, RequestResult};
use ottla_protocol::{
    Records,
    messages::{
        ProduceRequest, ProduceResponse,
        produce_request::{PartitionProduceData, TopicProduceData},
    },
};
use ottla_types::{BrokerId, ErrorCode, Mono, Uuid};

use crate::{
    messages::{LetterBatch, LetterFault, LetterRoute, ShareHandle},
    node::Node,
    partitions::Output,
};

const MAX_BATCHES: usize = 8;
/// The time that the leader waits for its followers.
const PRODUCE_TIMEOUT_MS: i32 = 15_000;

/// The letters from one log directory to one broker.
#[derive(Debug, Default)]
struct Lane {
    /// The number of batches that are being built or produced.
    batches: usize,
    waiting: VecDeque<ShareHandle>,
}

/// The share partitions with letters to write.
#[derive(Debug, Default)]
pub(super) struct LetterQueue {
    /// Share partitions that have no lane yet.
    unrouted: Vec<ShareHandle>,
    lanes: BTreeMap<(Uuid, BrokerId), Lane>,
    built: Vec<(LetterRoute, Result<LetterBatch, LetterFault>)>,
}

impl LetterQueue {
    pub(super) fn add_waiting(&mut self, sender: ShareHandle) {
        self.unrouted.push(sender);
    }

    pub(super) fn add_built(
        &mut self,
        route: LetterRoute,
        batch: Result<LetterBatch, LetterFault>,
    ) {
        self.built.push((route, batch));
    }

    /// Takes the batches that are built, and orders further ones.
    pub(super) fn take_due(
        &mut self,
        node: &Node,
        now: Mono,
        out: &mut Vec<Output>,
    ) -> Vec<(LetterRoute, LetterBatch)> {
        let mut due = Vec::new();
        for (route, batch) in std::mem::take(&mut self.built) {
            match batch {
                Ok(batch) => due.push((route, batch)),
                Err(fault) => self.finish(node, now, route, Err(fault), out),
            }
        }
        while let Some(sender) = self.next_with_room() {
            self.route(node, now, sender, out);
        }
        for sender in std::mem::take(&mut self.unrouted) {
            self.route(node, now, sender, out);
        }
        self.lanes.retain(|_, lane| lane.batches > 0);
        due
    }

    fn next_with_room(&mut self) -> Option<ShareHandle> {
        let mut with_room = self
            .lanes
            .values_mut()
            .filter(|lane| lane.batches < MAX_BATCHES);
        with_room.find_map(|lane| lane.waiting.pop_front())
    }

    /// Orders the batch of a share partition, or queues it in its lane (L1).
    fn route(&mut self, node: &Node, now: Mono, sender: ShareHandle, out: &mut Vec<Output>) {
        let shares = node.share_partitions();
        match shares.route_letters(&sender) {
            Ok(route) => {
                let lane = self
                    .lanes
                    .entry((route.directory, route.leader))
                    .or_default();
                if lane.batches < MAX_BATCHES {
                    lane.batches += 1;
                    shares.build_letters(route, out);
                } else {
                    lane.waiting.push_back(sender);
                }
            }
            Err(fault) => {
                if let LetterFault::NotCreatedYet(topic) = &fault {
                    node.auto_create_dead_letter_topic(topic, out);
                }
                shares.letters_answered(now, &sender, Err(fault), out);
            }
        }
    }

    pub(super) fn on_answer(
        &mut self,
        node: &Node,
        now: Mono,
        (route, batch): (LetterRoute, LetterBatch),
        result: &RequestResult,
        out: &mut Vec<Output>,
    ) {
        let outcome = outcome(route.leader, result).map(|()| batch);
        self.finish(node, now, route, outcome, out);
    }

    fn finish(
        &mut self,
        node: &Node,
        now: Mono,
        route: LetterRoute,
        outcome: Result<LetterBatch, LetterFault>,
        out: &mut Vec<Output>,
    ) {
        if let Some(lane) = self.lanes.get_mut(&(route.directory, route.leader)) {
            lane.batches = lane.batches.saturating_sub(1);
        }
        node.share_partitions()
            .letters_answered(now, &route.sender, outcome, out);
    }
}

pub(super) fn request(route: &LetterRoute, batch: &LetterBatch) -> OutgoingRequest {
    OutgoingRequest::new(ProduceRequest {
        acks: -1,
        timeout_ms: PRODUCE_TIMEOUT_MS,
        topic_data: vec![TopicProduceData {
            name: route.topic.to_string().into(),
            topic_id: route.topic_id,
            partition_data: vec![PartitionProduceData {
                index: route.partition.0,
                records: Some(Records::Shared(vec![batch.records.clone().into()])),
                ..PartitionProduceData::default()
            }],
            ..TopicProduceData::default()
        }],
        ..ProduceRequest::default()
    })
}

fn outcome(leader: BrokerId, result: &RequestResult) -> Result<(), LetterFault> {
    let response = match result {
        RequestResult::Answered(answer) => answer.read(ProduceResponse::decode),
        _ => None,
    };
    let topics = response.into_iter().flat_map(|response| response.responses);
    let partition = topics.flat_map(|topic| topic.partition_responses).next();
    let partition = partition.ok_or(LetterFault::NoAnswer(leader))?;
    match partition.error_code {
        ErrorCode::NONE => Ok(()),
        code => {
            let message = partition.error_message.unwrap_or_default();
            Err(LetterFault::Refused(leader, code, message.into_owned()))
        }
    }
}
