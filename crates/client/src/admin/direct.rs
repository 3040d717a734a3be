//! Reads from one connection, without retries, for callers that know which broker to ask.

use std::sync::Arc;

use futures_util::future::try_join_all;
use ottla_protocol::messages::{
    ListGroupsRequest, ListGroupsResponse, ListOffsetsRequest, ListOffsetsResponse,
    list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
};
use ottla_types::{ErrorCode, TopicPartition};

use super::{
    groups::{GROUPS_PER_REQUEST, GroupKind, GroupResults, fetch_offsets, fetch_share_offsets},
    partitions::{PartitionResults, requests::by_topic},
};
use crate::{ClientConfig, ClientError, Connection, OffsetSpec};

/// The partition, offset and metadata of each commit of a group.
pub type GroupOffsets = Vec<(TopicPartition, i64, String)>;

/// The offset of each of the partitions that `leader` leads.
pub async fn list_offsets(
    leader: Arc<Connection>,
    partitions: Vec<TopicPartition>,
    spec: OffsetSpec,
    leader_epoch: impl Fn(&TopicPartition) -> i32,
) -> Result<PartitionResults<i64>, ClientError> {
    let entries = partitions.iter().map(|it| {
        let entry = ListOffsetsPartition {
            partition_index: it.partition.0,
            current_leader_epoch: leader_epoch(it),
            timestamp: spec.wire(),
            ..ListOffsetsPartition::default()
        };
        (it, entry)
    });
    let topics = by_topic(entries).map(|(name, partitions)| ListOffsetsTopic {
        name: name.into(),
        partitions,
        ..ListOffsetsTopic::default()
    });
    let request = ListOffsetsRequest {
        replica_id: -1,
        topics: topics.collect(),
        ..ListOffsetsRequest::default()
    };
    let reply = leader.call(&request).await?;
    let mut offsets = PartitionResults::new();
    for topic in reply.decode(ListOffsetsResponse::decode)?.topics {
        let name: Arc<str> = Arc::from(&*topic.name);
        for it in topic.partitions {
            let offset = match (it.error_code, it.offset) {
                (ErrorCode::NONE, 0..) => Ok(it.offset),
                (ErrorCode::NONE, _) => Err(ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE)),
                (code, _) => Err(ClientError::api(code)),
            };
            offsets.insert(
                TopicPartition::new(Arc::clone(&name), it.partition_index),
                offset,
            );
        }
    }
    Ok(offsets)
}

/// The share groups that `broker` coordinates, or its other groups.
pub async fn list_groups(
    broker: Arc<Connection>,
    is_share: bool,
) -> Result<Vec<String>, ClientError> {
    let reply = broker.call(&ListGroupsRequest::default()).await?;
    let response = reply.decode(ListGroupsResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    let groups = response
        .groups
        .iter()
        .filter(|it| it.group_type.eq_ignore_ascii_case(GroupKind::Share.name()) == is_share);
    Ok(groups.map(|it| it.group_id.to_string()).collect())
}

/// The offsets of groups. Sends all requests before it waits for the first response. With `shares`, the groups are share groups, and
/// it selects the topics that are needed.
pub async fn group_offsets(
    broker: Arc<Connection>,
    ids: Vec<String>,
    shares: Option<&(dyn Fn(&str) -> bool + Sync)>,
    config: &ClientConfig,
) -> Result<GroupResults<GroupOffsets>, ClientError> {
    let mut requests = Vec::new();
    for ids in ids.chunks(GROUPS_PER_REQUEST) {
        requests.push(fetch_batch(&broker, ids, shares, config));
    }
    Ok(try_join_all(requests)
        .await?
        .into_iter()
        .flatten()
        .collect())
}

async fn fetch_batch(
    broker: &Connection,
    ids: &[String],
    shares: Option<&(dyn Fn(&str) -> bool + Sync)>,
    config: &ClientConfig,
) -> Result<GroupResults<GroupOffsets>, ClientError> {
    fn convert<T>(
        groups: GroupResults<Vec<T>>,
        each: fn(T) -> Option<(TopicPartition, i64, String)>,
    ) -> GroupResults<GroupOffsets> {
        let all = |offsets: Vec<T>| offsets.into_iter().filter_map(each).collect();
        groups
            .into_iter()
            .map(|(id, it)| (id, it.map(all)))
            .collect()
    }
    Ok(if let Some(is_needed) = shares {
        // An unreadable partition fails its group. Otherwise the group would seem to have no offset there.
        let groups = fetch_share_offsets(broker, ids, config, &is_needed).await?;
        convert(groups, |(of, it)| {
            Some((of, it.start_offset?, String::new()))
        })
    } else {
        let groups = fetch_offsets(broker, ids, config).await?;
        convert(groups, |(of, it)| Some((of, it.offset, it.metadata)))
    })
}
