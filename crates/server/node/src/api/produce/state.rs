//! The unfinished response to a produce request, which may have to wait for commits.

use std::{borrow::Cow, sync::Arc};

use ottla_protocol::messages::{
    ProduceResponse,
    produce_response::{
        BatchIndexAndErrorMessage, LeaderIdAndEpoch, NodeEndpoint, PartitionProduceResponse,
        TopicProduceResponse,
    },
};
use ottla_types::{BrokerId, ErrorCode, Mono, RequestToken, TopicId};

use super::pacing::Pacing;
use crate::{
    node::Node,
    partitions::{Acks, CommitWait, Partition, ProduceRefusal, Produced},
    request::{Call, Reply, WaitingRequest, node_endpoints},
};

/// The response to a request, and the appends that have to be committed before it is sent.
#[derive(Debug, Default)]
pub(crate) struct ProduceState<'a> {
    responses: Vec<TopicProduceResponse<'a>>,
    waits: Vec<Wait>,
    pub(super) pacing: Pacing,
}

/// Indexes of a partition in the response.
#[derive(Clone, Copy, Debug)]
pub(super) struct ResponsePosition {
    pub(super) topic: usize,
    pub(super) partition: usize,
}

#[derive(Debug)]
struct Wait {
    position: ResponsePosition,
    partition: Arc<Partition>,
    commit: CommitWait,
}

impl<'a> ProduceState<'a> {
    pub(super) const fn new(responses: Vec<TopicProduceResponse<'a>>) -> Self {
        Self {
            responses,
            waits: Vec::new(),
            pacing: Pacing::Unneeded,
        }
    }

    pub(super) fn has_errors(&self) -> bool {
        self.responses
            .iter()
            .flat_map(|topic| &topic.partition_responses)
            .any(|response| response.error_code != ErrorCode::NONE)
    }

    /// Reports the first error of a request with `acks=0`.
    pub(super) fn report_dropped(&self, call: &Call<'_>) {
        let first = self.responses.iter().find_map(|topic| {
            let mut partitions = topic.partition_responses.iter();
            Some((topic, partitions.find(|it| !it.error_code.is_none())?))
        });
        let Some((topic, refused)) = first else {
            return;
        };
        let name = match call.node.image().topics().by_id(topic.topic_id) {
            Some(known) => known.name.to_string(),
            None if topic.name.is_empty() => topic.topic_id.to_string(),
            None => topic.name.to_string(),
        };
        let cause = format!(
            "a request was refused with {}, which closes the connection from {}",
            refused.error_code, call.connection.peer
        );
        let dropped = &call.node.partitions().dropped_writes;
        dropped.note(
            call.now.mono,
            call.connection.first_client_id(),
            (&name, refused.index),
            &cause,
        );
    }

    /// Refuses the whole request.
    pub(super) fn refuse_all(&mut self, code: ErrorCode) {
        let topics = self.responses.iter_mut();
        for response in topics.flat_map(|topic| &mut topic.partition_responses) {
            *response = PartitionProduceResponse {
                index: response.index,
                ..ProduceRefusal::bare(code).into()
            };
        }
    }

    /// The id and the name of a topic, as the request has them.
    pub(super) fn topic_at(&self, position: ResponsePosition) -> Option<(TopicId, &str)> {
        let topic = self.responses.get(position.topic)?;
        Some((topic.topic_id, &topic.name))
    }

    /// Adds the outcome of an append.
    pub(super) fn appended(
        &mut self,
        position: ResponsePosition,
        partition: &Arc<Partition>,
        outcome: Result<Produced, ProduceRefusal>,
    ) {
        let produced = match outcome {
            Ok(produced) => produced,
            Err(refusal) => return self.refuse(position, refused_by(partition, refusal)),
        };
        let Some(response) = self.response_at(position) else {
            return;
        };
        response.base_offset = produced.base_offset.0;
        response.log_append_time_ms = produced.log_append_time.0;
        response.log_start_offset = produced.log_start_offset.0;
        self.waits.extend(produced.wait_for.map(|commit| Wait {
            position,
            partition: Arc::clone(partition),
            commit,
        }));
    }

    /// Answers the request, or parks it until its appends are committed.
    pub(super) fn finish_or_park(mut self, call: &Call<'_>, deadline: Mono) -> Reply {
        let waiting = self.take_acknowledged(call.now.mono);
        if waiting && call.now.mono < deadline {
            let state = Box::new(self.into_owned());
            return call.park(Some(deadline), state);
        }
        if waiting {
            self.time_out(call.token);
        }
        std::mem::take(&mut self.pacing).finish_or_park(call, deadline, self)
    }

    /// Ends the waits of the request.
    pub(super) fn stop_waiting(&mut self, token: RequestToken) {
        for wait in self.waits.drain(..) {
            wait.partition.stop_waiting(token);
        }
    }

    /// Removes the waits that have ended, and sets their errors. `true` if others are left.
    fn take_acknowledged(&mut self, now: Mono) -> bool {
        let has_synced = matches!(self.pacing, Pacing::Exempt);
        for wait in std::mem::take(&mut self.waits) {
            match wait.partition.acknowledged(&wait.commit) {
                None => self.waits.push(wait),
                Some(Ok(())) if has_synced && wait.partition.syncs_for(Acks::All) => {
                    wait.partition.note_synced_write(now);
                }
                Some(Ok(())) => {}
                Some(Err(code)) => self.refuse(wait.position, ProduceRefusal::bare(code).into()),
            }
        }
        !self.waits.is_empty()
    }

    fn time_out(&mut self, token: RequestToken) {
        for wait in std::mem::take(&mut self.waits) {
            wait.partition.stop_waiting(token);
            let refusal = ProduceRefusal::bare(ErrorCode::REQUEST_TIMED_OUT);
            self.refuse(wait.position, refusal.into());
        }
    }

    fn refuse(&mut self, position: ResponsePosition, refused: PartitionProduceResponse<'static>) {
        if let Some(response) = self.response_at(position) {
            *response = PartitionProduceResponse {
                index: response.index,
                ..refused
            };
        }
    }

    fn response_at(
        &mut self,
        position: ResponsePosition,
    ) -> Option<&mut PartitionProduceResponse<'a>> {
        let topic = self.responses.get_mut(position.topic)?;
        topic.partition_responses.get_mut(position.partition)
    }

    pub(super) fn into_owned(self) -> ProduceState<'static> {
        let responses = self.responses.into_iter();
        ProduceState {
            responses: responses.map(TopicProduceResponse::into_owned).collect(),
            waits: self.waits,
            pacing: self.pacing,
        }
    }

    pub(super) fn respond(self, call: &Call<'_>) -> Reply {
        let mut response = ProduceResponse {
            responses: self.responses,
            ..ProduceResponse::default()
        };
        if call.version() >= FIRST_WITH_LEADERS {
            response.node_endpoints = endpoints(call, &response.responses);
        } else {
            let topics = response.responses.iter_mut();
            for partition in topics.flat_map(|topic| &mut topic.partition_responses) {
                partition.current_leader = LeaderIdAndEpoch::default();
            }
        }
        call.respond(response)
    }
}

/// Counts and returns the error of a partition of which this node has a replica.
pub(super) fn refused_by(
    partition: &Partition,
    refusal: ProduceRefusal,
) -> PartitionProduceResponse<'static> {
    partition.count_refused_append(refusal.code);
    let leader =
        (refusal.code == ErrorCode::NOT_LEADER_OR_FOLLOWER).then(|| partition.leader_and_epoch());
    refused(refusal, leader)
}

/// The error of a partition, with the current leader and its epoch if another broker leads it.
pub(super) fn refused(
    refusal: ProduceRefusal,
    leader: Option<(i32, i32)>,
) -> PartitionProduceResponse<'static> {
    let mut response = PartitionProduceResponse::from(refusal);
    if let Some((leader_id, leader_epoch)) = leader {
        response.current_leader = LeaderIdAndEpoch {
            leader_id,
            leader_epoch,
            ..LeaderIdAndEpoch::default()
        };
    }
    response
}

impl From<ProduceRefusal> for PartitionProduceResponse<'static> {
    fn from(refusal: ProduceRefusal) -> Self {
        Self {
            error_code: refusal.code,
            base_offset: -1,
            record_errors: refusal
                .record_errors
                .into_iter()
                .map(|(batch_index, message)| BatchIndexAndErrorMessage {
                    batch_index,
                    batch_index_error_message: message.map(Cow::Owned),
                    ..BatchIndexAndErrorMessage::default()
                })
                .collect(),
            error_message: refusal.message.map(Cow::Owned),
            log_start_offset: refusal.log_start_offset.0,
            ..Self::default()
        }
    }
}

/// The endpoints of the leaders that the responses name.
fn endpoints(
    call: &Call<'_>,
    responses: &[TopicProduceResponse<'_>],
) -> Vec<NodeEndpoint<'static>> {
    let leaders: Vec<i32> = responses
        .iter()
        .flat_map(|topic| &topic.partition_responses)
        .map(|response| response.current_leader.leader_id)
        .filter(|leader| *leader != BrokerId::NONE.0)
        .collect();
    if leaders.is_empty() {
        return Vec::new();
    }
    node_endpoints!(call, &leaders)
}

/// First version with the current leader in errors.
const FIRST_WITH_LEADERS: i16 = 10;

impl WaitingRequest for ProduceState<'static> {
    fn resume(self: Box<Self>, call: &mut Call<'_>, deadline: Mono) -> Reply {
        self.finish_or_park(call, deadline)
    }

    fn cancel(mut self: Box<Self>, _: &Node, token: RequestToken) {
        self.stop_waiting(token);
    }
}
