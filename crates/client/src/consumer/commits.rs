//! The offsets that a group has committed: the requests OffsetCommit and OffsetFetch.

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::messages::{
    OffsetCommitRequest, OffsetCommitResponse, OffsetFetchRequest, OffsetFetchResponse,
    offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
    offset_fetch_request::{
        OffsetFetchRequestGroup, OffsetFetchRequestTopic, OffsetFetchRequestTopics,
    },
};
use ottla_types::{ErrorCode, LeaderEpoch, TopicPartition, Uuid};
use tokio::time::Instant;

use crate::{
    ClientError, Reply,
    coordinator::{Coordinator, by_topic},
};

/// The last version of OffsetCommit and OffsetFetch that names topics instead of giving their ids.
const LAST_BY_NAME: i16 = 9;

/// An offset to commit: that of the next record to read.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct OffsetAndMetadata {
    /// The offset.
    pub offset: i64,
    /// Epoch of the leader that wrote the record before the offset, if it is known.
    pub leader_epoch: Option<LeaderEpoch>,
    /// Text that the group stores with the offset.
    pub metadata: String,
}

impl OffsetAndMetadata {
    /// `offset`, without a leader epoch or metadata.
    #[must_use]
    pub const fn new(offset: i64) -> Self {
        Self {
            offset,
            leader_epoch: None,
            metadata: String::new(),
        }
    }
}

/// The identity of a consumer in its group. The coordinator uses it to refuse the commits of a
/// member whose partitions have moved.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct GroupMetadata {
    /// Id of the group.
    pub group_id: String,
    /// The generation of a classic group, or the member epoch; -1 for a consumer that is no member.
    pub generation: i32,
    /// Id of the member; empty for a consumer that is no member.
    pub member_id: String,
    /// `group.instance.id` of a static member.
    pub instance_id: Option<String>,
}

impl GroupMetadata {
    /// The identity of a consumer that commits offsets for `group_id` without being a member.
    #[must_use]
    pub fn new(group_id: impl Into<String>) -> Self {
        Self {
            group_id: group_id.into(),
            generation: -1,
            member_id: String::new(),
            instance_id: None,
        }
    }
}

/// The result of a commit for each partition.
pub type CommitResults = BTreeMap<TopicPartition, Result<(), ClientError>>;

/// Sends one request to commit `offsets`. With the topic ids in `ids`, the coordinator refuses offsets of a topic that
/// has been replaced.
pub(super) async fn commit(
    coordinator: &Coordinator,
    member: &GroupMetadata,
    offsets: &BTreeMap<TopicPartition, OffsetAndMetadata>,
    ids: &BTreeMap<Arc<str>, Uuid>,
    deadline: Instant,
) -> Result<CommitResults, ClientError> {
    let id_of = |topic: &str| ids.get(topic).copied().unwrap_or(Uuid::ZERO);
    let has_ids = offsets.keys().all(|key| !id_of(&key.topic).is_zero());
    let partitions = offsets.iter().map(|(partition, offset)| {
        let entry = OffsetCommitRequestPartition {
            partition_index: partition.partition.0,
            committed_offset: offset.offset,
            committed_leader_epoch: offset.leader_epoch.unwrap_or(LeaderEpoch::NONE).0,
            committed_metadata: Some(offset.metadata.as_str().into()),
            ..OffsetCommitRequestPartition::default()
        };
        (&*partition.topic, entry)
    });
    let topics = by_topic(partitions).map(|(name, partitions)| OffsetCommitRequestTopic {
        name: name.into(),
        topic_id: id_of(name),
        partitions,
        ..OffsetCommitRequestTopic::default()
    });
    let request = OffsetCommitRequest {
        group_id: member.group_id.as_str().into(),
        generation_id_or_member_epoch: member.generation,
        member_id: member.member_id.as_str().into(),
        group_instance_id: member.instance_id.as_deref().map(Into::into),
        topics: topics.collect(),
        ..OffsetCommitRequest::default()
    };
    let read = |reply: &Reply| {
        let response = reply.decode(OffsetCommitResponse::decode)?;
        let mut codes = BTreeMap::new();
        for topic in &response.topics {
            for partition in &topic.partitions {
                let key = (&*topic.name, topic.topic_id, partition.partition_index);
                codes.insert(key, partition.error_code);
            }
        }
        let results = offsets.keys().map(|key| {
            let id = if reply.version() > LAST_BY_NAME {
                ("", id_of(&key.topic), key.partition.0)
            } else {
                (&*key.topic, Uuid::ZERO, key.partition.0)
            };
            let code = codes.get(&id).unwrap_or(&ErrorCode::UNKNOWN_SERVER_ERROR);
            let result = ClientError::check(*code, None);
            (
                key.clone(),
                result.inspect_err(|it| coordinator.observe(it)),
            )
        });
        Ok(results.collect())
    };
    let max_version = if has_ids { i16::MAX } else { LAST_BY_NAME };
    coordinator
        .call_once(deadline, max_version, |_| request, read)
        .await
}

/// Sends one request for the committed offsets of `partitions`; `None` stands for no offset.
///
/// The result leaves out partitions for which an open transaction has sent an offset: reading from
/// the older offset would repeat the records of that transaction.
pub(super) async fn fetch_stable(
    coordinator: &Coordinator,
    partitions: &[TopicPartition],
    deadline: Instant,
) -> Result<BTreeMap<TopicPartition, Option<OffsetAndMetadata>>, ClientError> {
    let request = |version| offset_fetch(coordinator.key(), version, partitions);
    coordinator
        .call_once(deadline, LAST_BY_NAME, request, read_offsets)
        .await
}

fn offset_fetch<'a>(
    group: &'a str,
    version: i16,
    partitions: &'a [TopicPartition],
) -> OffsetFetchRequest<'a> {
    let topics = by_topic(partitions.iter().map(|it| (&*it.topic, it.partition.0)));
    let mut request = OffsetFetchRequest {
        require_stable: version >= 7,
        ..OffsetFetchRequest::default()
    };
    if version < 8 {
        let topics = topics.map(|(name, partition_indexes)| OffsetFetchRequestTopic {
            name: name.into(),
            partition_indexes,
            ..OffsetFetchRequestTopic::default()
        });
        request.group_id = group.into();
        request.topics = Some(topics.collect());
    } else {
        let topics = topics.map(|(name, partition_indexes)| OffsetFetchRequestTopics {
            name: name.into(),
            partition_indexes,
            ..OffsetFetchRequestTopics::default()
        });
        request.groups = vec![OffsetFetchRequestGroup {
            group_id: group.into(),
            topics: Some(topics.collect()),
            ..OffsetFetchRequestGroup::default()
        }];
    }
    request
}

fn read_offsets(
    reply: &Reply,
) -> Result<BTreeMap<TopicPartition, Option<OffsetAndMetadata>>, ClientError> {
    let response = reply.decode(OffsetFetchResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    let mut found = BTreeMap::new();
    let mut add = |partition, code, offset, epoch, metadata: Option<&str>| {
        if code != ErrorCode::UNSTABLE_OFFSET_COMMIT {
            ClientError::check(code, None)?;
            let committed = (offset >= 0).then(|| OffsetAndMetadata {
                offset,
                leader_epoch: (epoch >= 0).then_some(LeaderEpoch(epoch)),
                metadata: metadata.unwrap_or_default().to_owned(),
            });
            found.insert(partition, committed);
        }
        Ok::<_, ClientError>(())
    };
    for topic in &response.topics {
        for it in &topic.partitions {
            let partition = TopicPartition::new(&*topic.name, it.partition_index);
            let (offset, epoch) = (it.committed_offset, it.committed_leader_epoch);
            add(
                partition,
                it.error_code,
                offset,
                epoch,
                it.metadata.as_deref(),
            )?;
        }
    }
    for group in &response.groups {
        ClientError::check(group.error_code, None)?;
        for topic in &group.topics {
            for it in &topic.partitions {
                let partition = TopicPartition::new(&*topic.name, it.partition_index);
                let (offset, epoch) = (it.committed_offset, it.committed_leader_epoch);
                add(
                    partition,
                    it.error_code,
                    offset,
                    epoch,
                    it.metadata.as_deref(),
                )?;
            }
        }
    }
    Ok(found)
}
