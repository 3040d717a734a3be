//! ShareAcknowledge (key 79), versions 1-2: members of share groups acknowledge records.
//!
//! KIPs: 932, 1222 (renewal, from version 2 on).

use std::sync::Arc;

use ottla_protocol::messages::{
    ShareAcknowledgeRequest, ShareAcknowledgeResponse,
    share_acknowledge_response::{
        LeaderIdAndEpoch, NodeEndpoint, PartitionData, ShareAcknowledgeTopicResponse,
    },
};
use ottla_shares::{AcknowledgementBatch, FINAL_EPOCH, SessionKey, TopicIdPartition};
use ottla_types::{ErrorCode, Mono, Offset, PartitionIndex, RequestToken};

use crate::{
    admission::TopicKey,
    node::Node,
    partitions::{Partition, PartitionError},
    request::{Call, Reply, WaitingRequest, node_endpoints},
    shares::PendingAcknowledgement,
};

/// The acknowledgements of a request.
#[derive(Debug, Default)]
pub(crate) struct Acknowledged(Vec<(TopicIdPartition, PendingAcknowledgement, Option<Leader>)>);

/// Node id and epoch of a leader.
type Leader = (i32, i32);

/// The outcome for a partition, with the leader if another broker leads it.
pub(crate) type Outcome = (TopicIdPartition, ErrorCode, Option<Leader>);

impl Acknowledged {
    /// Passes a member's acknowledgements for a partition on, if there are any.
    pub(crate) fn add(
        &mut self,
        call: &mut Call<'_>,
        session: &SessionKey,
        place: TopicIdPartition,
        batches: Vec<AcknowledgementBatch>,
        is_renewal: bool,
    ) {
        if batches.is_empty() {
            return;
        }
        let (pending, leader) = match find(call, place) {
            Ok(partition) => {
                let of = (session, &*partition);
                let sent = (batches, is_renewal);
                let pending = call
                    .node
                    .share_partitions()
                    .acknowledge(call.now, call.token, of, sent, call.out);
                (pending, None)
            }
            Err(error) => {
                let pending = PendingAcknowledgement::Done(error.error_code);
                (pending, error.leader)
            }
        };
        self.0.push((place, pending, leader));
    }

    /// Takes the outcomes that are known. Returns `true` if all have arrived.
    pub(crate) fn is_complete(&mut self, node: &Node) -> bool {
        for (_, pending, _) in &mut self.0 {
            if let Some(code) = node.share_partitions().outcome(*pending) {
                *pending = PendingAcknowledgement::Done(code);
            }
        }
        let waits = |pending: &PendingAcknowledgement| {
            matches!(pending, PendingAcknowledgement::Waiting(_))
        };
        !self.0.iter().any(|(_, pending, _)| waits(pending))
    }

    pub(crate) fn outcomes(&self) -> impl Iterator<Item = Outcome> {
        self.0.iter().map(|(place, pending, leader)| {
            let code = match pending {
                PendingAcknowledgement::Done(code) => *code,
                PendingAcknowledgement::Waiting(_) => ErrorCode::REQUEST_TIMED_OUT,
            };
            (*place, code, *leader)
        })
    }

    pub(crate) fn forget(&self, node: &Node) {
        for (_, pending, _) in &self.0 {
            node.share_partitions().forget(*pending);
        }
    }
}

/// Finds a partition that this broker leads, and that the client may read.
pub(crate) fn find(
    call: &Call<'_>,
    place: TopicIdPartition,
) -> Result<Arc<Partition>, PartitionError> {
    let refused = |error_code| PartitionError {
        error_code,
        leader: None,
    };
    let topic = call.access().topic(TopicKey::Id(place.topic_id));
    call.node
        .partitions()
        .leader(topic.map_err(refused)?, place.partition.0)
}

/// The session of a request, if the client may use the group.
pub(crate) fn session_of(
    call: &Call<'_>,
    group: Option<&str>,
    member: Option<&str>,
) -> Result<SessionKey, ErrorCode> {
    if call.node.image().features().level("share.version") < 1 {
        return Err(ErrorCode::UNSUPPORTED_VERSION);
    }
    let group = group.unwrap_or_default();
    call.access().group(group)?;
    let member = member.unwrap_or_default();
    if group.is_empty() || member.is_empty() {
        return Err(ErrorCode::INVALID_REQUEST);
    }
    Ok(SessionKey {
        group: group.into(),
        member: member.into(),
    })
}

pub(crate) fn handle(call: &mut Call<'_>, request: ShareAcknowledgeRequest<'_>) -> Reply {
    let session = session_of(
        call,
        request.group_id.as_deref(),
        request.member_id.as_deref(),
    );
    let epoch = request.share_session_epoch;
    let session = session.and_then(|session| {
        let mut sessions = call.node.share_partitions().sessions();
        sessions.acknowledge(&session, epoch)?;
        Ok(session)
    });
    let session = match session {
        Ok(session) => session,
        Err(error_code) => {
            return call.respond(ShareAcknowledgeResponse {
                error_code,
                ..ShareAcknowledgeResponse::default()
            });
        }
    };
    let mut acknowledged = Acknowledged::default();
    for topic in request.topics {
        for partition in topic.partitions {
            let place = TopicIdPartition {
                topic_id: topic.topic_id,
                partition: PartitionIndex(partition.partition_index),
            };
            let batches = partition.acknowledgement_batches.into_iter();
            let batches = batches.map(|batch| AcknowledgementBatch {
                first_offset: Offset(batch.first_offset),
                last_offset: Offset(batch.last_offset),
                types: batch.acknowledge_types,
            });
            acknowledged.add(
                call,
                &session,
                place,
                batches.collect(),
                request.is_renew_ack,
            );
        }
    }
    if epoch == FINAL_EPOCH {
        call.node
            .share_partitions()
            .session_ended(&session, call.out);
    }
    let lock_ms = call
        .node
        .share_partitions()
        .share_settings(&session.group)
        .lock_ms();
    finish_or_park(call, acknowledged, lock_ms)
}

/// A request whose acknowledgements are being stored.
#[derive(Debug)]
struct AcknowledgeState {
    acknowledged: Acknowledged,
    lock_ms: i32,
}

fn finish_or_park(call: &Call<'_>, mut acknowledged: Acknowledged, lock_ms: i32) -> Reply {
    if !acknowledged.is_complete(call.node) {
        let state = AcknowledgeState {
            acknowledged,
            lock_ms,
        };
        return call.park(None, Box::new(state));
    }
    let mut response = ShareAcknowledgeResponse {
        acquisition_lock_timeout_ms: lock_ms,
        ..ShareAcknowledgeResponse::default()
    };
    let mut leaders = Vec::new();
    for (place, error_code, leader) in acknowledged.outcomes() {
        leaders.extend(leader.map(|(leader, _)| leader));
        let data = PartitionData {
            partition_index: place.partition.0,
            error_code,
            current_leader: leader.map_or_else(LeaderIdAndEpoch::default, |(id, epoch)| {
                LeaderIdAndEpoch {
                    leader_id: id,
                    leader_epoch: epoch,
                    ..LeaderIdAndEpoch::default()
                }
            }),
            ..PartitionData::default()
        };
        match response.responses.last_mut() {
            Some(last) if last.topic_id == place.topic_id => last.partitions.push(data),
            _ => response.responses.push(ShareAcknowledgeTopicResponse {
                topic_id: place.topic_id,
                partitions: vec![data],
                ..ShareAcknowledgeTopicResponse::default()
            }),
        }
    }
    response.node_endpoints = node_endpoints!(call, &leaders);
    call.respond(response)
}

impl WaitingRequest for AcknowledgeState {
    fn resume(self: Box<Self>, call: &mut Call<'_>, _: Mono) -> Reply {
        finish_or_park(call, self.acknowledged, self.lock_ms)
    }

    fn cancel(self: Box<Self>, node: &Node, _: RequestToken) {
        self.acknowledged.forget(node);
    }
}
