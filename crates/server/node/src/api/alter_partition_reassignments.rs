//! AlterPartitionReassignments (key 45), versions 0-1: changes the replicas of partitions. The controller
//! decides.
//!
//! KIPs: 455, 860.

use std::borrow::Cow;

use ottla_metadata::commands::ReassignPartitions;
use ottla_protocol::messages::{
    AlterPartitionReassignmentsRequest, AlterPartitionReassignmentsResponse,
    alter_partition_reassignments_response::{
        ReassignablePartitionResponse, ReassignableTopicResponse,
    },
};
use ottla_quorum::{MetadataCommand, MetadataReply};
use ottla_types::{BrokerId, ErrorCode, PartitionIndex};

use crate::{
    admission::Admitted,
    request::{CLUSTER_REFUSED, Call, Reply},
};

pub(crate) fn handle(
    call: &mut Call<'_>,
    request: Admitted<AlterPartitionReassignmentsRequest<'_>>,
) -> Reply {
    let (command, timeout_ms) = (command(&request), request.timeout_ms);
    let request = request.map(AlterPartitionReassignmentsRequest::into_owned);
    call.forward(request, command, timeout_ms, respond)
}

pub(crate) fn refuse(call: &Call<'_>, request: &AlterPartitionReassignmentsRequest<'_>) -> Reply {
    respond(
        call,
        command(request).refuse(ErrorCode::CLUSTER_AUTHORIZATION_FAILED),
    )
}

fn command(request: &AlterPartitionReassignmentsRequest<'_>) -> MetadataCommand {
    let topics = request.topics.iter().map(|topic| {
        let partitions = topic.partitions.iter().map(|partition| {
            let replicas = partition.replicas.as_ref();
            let target = replicas.map(|ids| ids.iter().copied().map(BrokerId).collect());
            (PartitionIndex(partition.partition_index), target)
        });
        (topic.name.to_string(), partitions.collect())
    });
    MetadataCommand::ReassignPartitions(ReassignPartitions {
        topics: topics.collect(),
        allows_other_factor: request.allow_replication_factor_change,
    })
}

/// Answers with the controller's reply.
fn respond(call: &Call<'_>, reply: MetadataReply) -> Reply {
    let MetadataReply::ElectedLeaders(topics, error_code) = reply else {
        return Reply::Close;
    };
    let is_denied = error_code == ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    let topics = topics.into_iter().map(|(name, outcomes)| {
        let partitions = outcomes.into_iter().map(|(index, outcome)| {
            let refusal = outcome.err();
            ReassignablePartitionResponse {
                partition_index: index.0,
                error_code: refusal.as_ref().map_or(ErrorCode::NONE, |it| it.code),
                error_message: refusal.and_then(|it| it.message).map(Cow::Owned),
                ..ReassignablePartitionResponse::default()
            }
        });
        ReassignableTopicResponse {
            name: Cow::Owned(name),
            partitions: partitions.collect(),
            ..ReassignableTopicResponse::default()
        }
    });
    call.respond(AlterPartitionReassignmentsResponse {
        error_code,
        error_message: Some(Cow::Borrowed(if is_denied { CLUSTER_REFUSED } else { "" })),
        responses: topics.collect(),
        ..AlterPartitionReassignmentsResponse::default()
    })
}
