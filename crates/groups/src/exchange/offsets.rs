//! The conversions of OffsetFetch.

use ottla_protocol::messages::{
    OffsetFetchRequest, OffsetFetchResponse,
    offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics},
    offset_fetch_response::{
        OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponseTopic,
    },
};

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
