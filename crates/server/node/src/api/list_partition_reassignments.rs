//! ListPartitionReassignments (key 46), version 0: the partitions that are being reassigned.
//!
//! KIPs: 455. The controller answers, since a broker's image may lack a reassignment that has just begun, and tools
//! take a missing one for complete. The response leaves out partitions that do not exist or are not being reassigned.

use std::borrow::Cow;

use ottla_metadata::{commands::ListReassignments, state::Partition};
use ottla_protocol::messages::{
    ListPartitionReassignmentsRequest, ListPartitionReassignmentsResponse,
    list_partition_reassignments_response::{
        OngoingPartitionReassignment, OngoingTopicReassignment,
    },
};
use ottla_quorum::MetadataCommand;
use ottla_types::{ErrorCode, PartitionIndex};

use crate::{
    admission::Admitted,
    api::metadata::ids,
    request::{CLUSTER_REFUSED, Call, Reply},
};

pub(crate) fn refuse(call: &Call<'_>, _: &ListPartitionReassignmentsRequest<'_>) -> Reply {
    call.respond(ListPartitionReassignmentsResponse {
        error_code: ErrorCode::CLUSTER_AUTHORIZATION_FAILED,
        error_message: Some(Cow::Borrowed(CLUSTER_REFUSED)),
        ..ListPartitionReassignmentsResponse::default()
    })
}

pub(crate) fn handle(
    call: &mut Call<'_>,
    request: Admitted<ListPartitionReassignmentsRequest<'_>>,
) -> Reply {
    let asked = request.topics.as_ref().map(|topics| {
        let topics = topics.iter().map(|topic| {
            let indexes = topic.partition_indexes.iter().copied().map(PartitionIndex);
            (topic.name.to_string(), indexes.collect())
        });
        topics.collect()
    });
    let (command, timeout_ms) = (
        MetadataCommand::generic(ListReassignments::new(asked)),
        request.timeout_ms,
    );
    let request = request.map(ListPartitionReassignmentsRequest::into_owned);
    call.forward(request, command, timeout_ms, |call, reply| {
        let listed = reply.into_generic::<ListReassignments>();
        let error_code = listed.as_ref().err().copied().unwrap_or(ErrorCode::NONE);
        let topics =
            listed
                .into_iter()
                .flatten()
                .map(|(name, partitions)| OngoingTopicReassignment {
                    name: Cow::Owned(name),
                    partitions: partitions
                        .iter()
                        .map(|(index, it)| describe(*index, it))
                        .collect(),
                    ..OngoingTopicReassignment::default()
                });
        call.respond(ListPartitionReassignmentsResponse {
            error_code,
            topics: topics.collect(),
            ..ListPartitionReassignmentsResponse::default()
        })
    })
}

fn describe(index: PartitionIndex, partition: &Partition) -> OngoingPartitionReassignment<'static> {
    OngoingPartitionReassignment {
        partition_index: index.0,
        replicas: ids(&partition.replicas),
        adding_replicas: ids(&partition.adding_replicas),
        removing_replicas: ids(&partition.removing_replicas),
        ..OngoingPartitionReassignment::default()
    }
}
