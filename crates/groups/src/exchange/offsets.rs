//! The conversions of OffsetFetch and TxnOffsetCommit.

use ottla_protocol::messages::{
    OffsetFetchRequest, OffsetFetchResponse, TxnOffsetCommitRequest, TxnOffsetCommitResponse,
    offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics},
    offset_fetch_response::{
        OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponseTopic,
    },
    txn_offset_commit_request::{TxnOffsetCommitRequestPartition, TxnOffsetCommitRequestTopic},
    v4_4::{
        self,
        txn_offset_commit_response::{
            TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic,
        },
    },
};
use ottla_types::TopicId;

use crate::topic_ids::FIRST_WITH_TOPIC_IDS;

/// First version of OffsetFetch with an error code for the group.
const FIRST_WITH_GROUP_ERROR: i16 = 2;
/// First version of OffsetFetch with several groups.
const FIRST_WITH_GROUPS: i16 = 8;

pub(super) fn fetched_groups(
    request: &OffsetFetchRequest<'_>,
    version: i16,
) -> Vec<OffsetFetchRequestGroup<'static>> {
    let request = request.clone().into_owned();
    if version >= FIRST_WITH_GROUPS {
        return request.groups;
    }
    let topics = request.topics.map(|topics| {
        let topics = topics.into_iter().map(|it| OffsetFetchRequestTopics {
            name: it.name,
            partition_indexes: it.partition_indexes,
            ..OffsetFetchRequestTopics::default()
        });
        topics.collect()
    });
    vec![OffsetFetchRequestGroup {
        group_id: request.group_id,
        topics,
        ..OffsetFetchRequestGroup::default()
    }]
}

/// `first` is the first group of the request.
pub(super) fn fetch_response(
    first: &OffsetFetchRequestGroup<'static>,
    mut groups: Vec<OffsetFetchResponseGroup<'static>>,
    version: i16,
) -> OffsetFetchResponse<'static> {
    let mut response = OffsetFetchResponse::default();
    if version >= FIRST_WITH_GROUPS {
        for group in groups
            .iter_mut()
            .filter(|_| version >= FIRST_WITH_TOPIC_IDS)
        {
            // These versions cannot name a deleted topic.
            group
                .topics
                .retain(|it| !it.topic_id.is_zero() || it.name.is_empty());
        }
        response.groups = groups;
        return response;
    }
    let group = groups.pop().unwrap_or_default();
    response.error_code = group.error_code;
    for topic in group.topics {
        let partitions = topic
            .partitions
            .into_iter()
            .map(|it| OffsetFetchResponsePartition {
                partition_index: it.partition_index,
                committed_offset: it.committed_offset,
                committed_leader_epoch: it.committed_leader_epoch,
                metadata: it.metadata,
                error_code: it.error_code,
                unknown_tags: it.unknown_tags,
            });
        response.topics.push(OffsetFetchResponseTopic {
            name: topic.name,
            partitions: partitions.collect(),
            unknown_tags: topic.unknown_tags,
        });
    }
    if version < FIRST_WITH_GROUP_ERROR && !group.error_code.is_none() {
        let refused = |index: &i32| OffsetFetchResponsePartition {
            partition_index: *index,
            committed_offset: -1,
            metadata: Some("".into()),
            error_code: group.error_code,
            ..OffsetFetchResponsePartition::default()
        };
        let topics = first
            .topics
            .iter()
            .flatten()
            .map(|it| OffsetFetchResponseTopic {
                name: it.name.clone(),
                partitions: it.partition_indexes.iter().map(refused).collect(),
                ..OffsetFetchResponseTopic::default()
            });
        response.topics = topics.collect();
    }
    response
}

/// The request without its topic ids.
pub(super) fn transactional_commit(
    request: &v4_4::TxnOffsetCommitRequest<'_>,
) -> TxnOffsetCommitRequest<'static> {
    let request = request.clone().into_owned();
    let topics = request.topics.into_iter().map(|topic| {
        let partitions = topic
            .partitions
            .into_iter()
            .map(|it| TxnOffsetCommitRequestPartition {
                partition_index: it.partition_index,
                committed_offset: it.committed_offset,
                committed_leader_epoch: it.committed_leader_epoch,
                committed_metadata: it.committed_metadata,
                unknown_tags: it.unknown_tags,
            });
        TxnOffsetCommitRequestTopic {
            name: topic.name,
            partitions: partitions.collect(),
            unknown_tags: topic.unknown_tags,
        }
    });
    TxnOffsetCommitRequest {
        transactional_id: request.transactional_id,
        group_id: request.group_id,
        producer_id: request.producer_id,
        producer_epoch: request.producer_epoch,
        generation_id: request.generation_id_or_member_epoch,
        member_id: request.member_id,
        group_instance_id: request.group_instance_id,
        topics: topics.collect(),
        unknown_tags: request.unknown_tags,
    }
}

/// The reply has the topics of the request, in their order.
pub(super) fn transactional_response(
    reply: TxnOffsetCommitResponse<'static>,
    topic_ids: &[TopicId],
) -> v4_4::TxnOffsetCommitResponse<'static> {
    let topics = reply.topics.into_iter().zip(topic_ids).map(|(topic, id)| {
        let partitions = topic
            .partitions
            .into_iter()
            .map(|it| TxnOffsetCommitResponsePartition {
                partition_index: it.partition_index,
                error_code: it.error_code,
                unknown_tags: it.unknown_tags,
            });
        TxnOffsetCommitResponseTopic {
            name: topic.name,
            topic_id: *id,
            partitions: partitions.collect(),
            unknown_tags: topic.unknown_tags,
        }
    });
    v4_4::TxnOffsetCommitResponse {
        topics: topics.collect(),
        ..v4_4::TxnOffsetCommitResponse::default()
    }
}
