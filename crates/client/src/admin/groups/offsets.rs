//! The committed offsets of classic, consumer and streams groups.

use std::{collections::BTreeMap, sync::Arc};

use futures_util::future::try_join_all;
use ottla_protocol::{
    ApiKey,
    messages::{
        OffsetCommitRequest, OffsetCommitResponse, OffsetDeleteRequest, OffsetDeleteResponse,
        OffsetFetchRequest, OffsetFetchResponse,
        offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
        offset_delete_request::{OffsetDeleteRequestPartition, OffsetDeleteRequestTopic},
        offset_fetch_request::OffsetFetchRequestGroup,
    },
};
use ottla_types::{ErrorCode, TopicPartition};

use super::coordinators::{GroupResults, is_coordinator_error, left_out};
use crate::{Admin, ClientConfig, ClientError, Connection, admin::partitions::PartitionResults};

/// The last version of OffsetFetch and OffsetCommit that identifies topics by name.
const LAST_BY_NAME: i16 = 9;
/// The first version of OffsetFetch that can ask about several groups.
const FIRST_BATCHED: i16 = 8;

const LOGGER: &str = "org.apache.kafka.clients.admin.internals.ListConsumerGroupOffsetsHandler";

type Offsets = Vec<(TopicPartition, CommittedOffset)>;

/// An offset that a group has committed.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct CommittedOffset {
    /// Offset of the next record that the group reads.
    pub offset: i64,
    /// Leader epoch of the last record that the group has read, if it is known.
    pub leader_epoch: Option<i32>,
    /// The text that the consumer has stored with the offset.
    pub metadata: String,
}

impl CommittedOffset {
    /// An offset without a leader epoch or metadata.
    #[must_use]
    pub const fn new(offset: i64) -> Self {
        Self {
            offset,
            leader_epoch: None,
            metadata: String::new(),
        }
    }
}

impl Admin {
    /// All committed offsets of classic, consumer or streams groups, in the coordinator's order. A
    /// group that does not exist has none. A partition that has an error is left out, with a warning.
    pub async fn group_offsets(
        &self,
        groups: &[String],
    ) -> GroupResults<Vec<(TopicPartition, CommittedOffset)>> {
        let config = self.cluster().config();
        self.ask_coordinators("offsetFetch", groups, |batch| async move {
            fetch_offsets(&batch.connection, &batch.groups, config).await
        })
        .await
    }

    /// Like [`Self::group_offsets`], for the topics that `is_wanted` selects. A group fails if one of those offsets has an
    /// error, or a transaction has yet to end that commits one.
    #[doc(hidden)]
    pub async fn complete_group_offsets(
        &self,
        groups: &[String],
        is_wanted: impl Fn(&str) -> bool,
    ) -> GroupResults<Vec<(TopicPartition, CommittedOffset)>> {
        let is_wanted = &is_wanted;
        self.ask_coordinators("offsetFetch", groups, |batch| async move {
            let all = fetch_all(&batch.connection, &batch.groups, true).await?;
            let complete = |offsets: Vec<Fetched>| {
                let wanted = offsets.into_iter().filter(|it| is_wanted(&it.0.topic));
                let wanted = wanted.filter_map(|(partition, offset)| {
                    Some(offset.transpose()?.map(|it| (partition, it)))
                });
                wanted.collect::<Result<_, _>>().map_err(ClientError::api)
            };
            Ok(all
                .into_iter()
                .map(|(group, offsets)| (group, offsets.and_then(complete)))
                .collect())
        })
        .await
    }

    /// Commits offsets for a classic, consumer or streams group without members. Creates the
    /// group if it does not exist. While it has members, each partition has the error
    /// `UNKNOWN_MEMBER_ID`.
    ///
    /// # Errors
    /// [`ClientError::Timeout`] if the coordinator does not answer in time.
    pub async fn alter_group_offsets(
        &self,
        group: &str,
        offsets: &BTreeMap<TopicPartition, CommittedOffset>,
    ) -> Result<PartitionResults<()>, ClientError> {
        self.ask_coordinator("offsetCommit", group, |connection| {
            commit(connection, group, offsets)
        })
        .await
    }

    /// Deletes committed offsets of a classic, consumer or streams group. A partition of a topic
    /// to which a member subscribes has the error `GROUP_SUBSCRIBED_TO_TOPIC`.
    ///
    /// # Errors
    /// [`ClientError::Api`] if the coordinator refuses the whole request, for example with
    /// `GROUP_ID_NOT_FOUND`; [`ClientError::Timeout`] if it does not answer in time.
    pub async fn delete_group_offsets(
        &self,
        group: &str,
        partitions: &[TopicPartition],
    ) -> Result<PartitionResults<()>, ClientError> {
        let mut partitions = partitions.to_vec();
        partitions.sort_unstable();
        partitions.dedup();
        self.ask_coordinator("offsetDelete", group, |connection| {
            delete(connection, group, &partitions)
        })
        .await
    }
}

pub(crate) async fn fetch_offsets(
    connection: &Connection,
    groups: &[String],
    config: &ClientConfig,
) -> Result<GroupResults<Offsets>, ClientError> {
    let known = |(partition, offset): Fetched| {
        let warn = |error: &ErrorCode| {
            let error = error.name();
            config.warn(
                LOGGER,
                format_args!("Skipping return offset for {partition} due to error {error}."),
            );
        };
        let offset = offset.inspect_err(warn).ok()??;
        Some((partition, offset))
    };
    let all = fetch_all(connection, groups, false).await?.into_iter();
    Ok(all
        .map(|(group, offsets)| {
            (
                group,
                offsets.map(|it| it.into_iter().filter_map(known).collect()),
            )
        })
        .collect())
}

/// A partition of an OffsetFetch response, with its offset if it has one.
type Fetched = (TopicPartition, Result<Option<CommittedOffset>, ErrorCode>);

async fn fetch_all(
    connection: &Connection,
    groups: &[String],
    require_stable: bool,
) -> Result<GroupResults<Vec<Fetched>>, ClientError> {
    let version = connection.version_of(ApiKey::OFFSET_FETCH)?;
    let version = version.min(LAST_BY_NAME);
    if version < FIRST_BATCHED {
        let mut requests = Vec::new();
        for group in groups {
            requests.push(fetch_one(connection, version, group, require_stable));
        }
        let results = try_join_all(requests).await?;
        return Ok(groups.iter().cloned().zip(results).collect());
    }
    let mut request = OffsetFetchRequest {
        require_stable,
        ..OffsetFetchRequest::default()
    };
    for group in groups {
        request.groups.push(OffsetFetchRequestGroup {
            group_id: group.into(),
            topics: None,
            ..OffsetFetchRequestGroup::default()
        });
    }
    let reply = connection.call_at(version, &request).await?;
    let response = reply.decode(OffsetFetchResponse::decode)?;
    let results = response.groups.iter().map(|group| {
        let mut offsets = Vec::new();
        for topic in &group.topics {
            let name: Arc<str> = Arc::from(&*topic.name);
            offsets.extend(topic.partitions.iter().map(|it| {
                let partition = TopicPartition::new(Arc::clone(&name), it.partition_index);
                let position = (it.committed_offset, it.committed_leader_epoch);
                fetched(partition, it.error_code, position, it.metadata.as_deref())
            }));
        }
        let result = ClientError::check(group.error_code, None).map(|()| offsets);
        (group.group_id.to_string(), result)
    });
    Ok(results.collect())
}

/// OffsetFetch for brokers before Kafka 3.0. The inner error is that of the group.
async fn fetch_one(
    connection: &Connection,
    version: i16,
    group: &str,
    require_stable: bool,
) -> Result<Result<Vec<Fetched>, ClientError>, ClientError> {
    let request = OffsetFetchRequest {
        group_id: group.into(),
        topics: None,
        require_stable,
        ..OffsetFetchRequest::default()
    };
    let reply = connection.call_at(version, &request).await?;
    let response = reply.decode(OffsetFetchResponse::decode)?;
    let mut offsets = Vec::new();
    for topic in &response.topics {
        offsets.extend(topic.partitions.iter().map(|it| {
            let partition = TopicPartition::new(&*topic.name, it.partition_index);
            let position = (it.committed_offset, it.committed_leader_epoch);
            fetched(partition, it.error_code, position, it.metadata.as_deref())
        }));
    }
    Ok(ClientError::check(response.error_code, None).map(|()| offsets))
}

fn fetched(
    partition: TopicPartition,
    error: ErrorCode,
    (offset, leader_epoch): (i64, i32),
    metadata: Option<&str>,
) -> Fetched {
    if !error.is_none() {
        return (partition, Err(error));
    }
    let committed = CommittedOffset {
        offset,
        leader_epoch: (leader_epoch >= 0).then_some(leader_epoch),
        metadata: metadata.unwrap_or_default().to_owned(),
    };
    (partition, Ok((offset >= 0).then_some(committed)))
}

async fn commit(
    connection: Arc<Connection>,
    group: &str,
    offsets: &BTreeMap<TopicPartition, CommittedOffset>,
) -> Result<PartitionResults<()>, ClientError> {
    let topics = by_topic(offsets, |index, committed| OffsetCommitRequestPartition {
        partition_index: index,
        committed_offset: committed.offset,
        committed_leader_epoch: committed.leader_epoch.unwrap_or(-1),
        committed_metadata: Some(committed.metadata.as_str().into()),
        ..OffsetCommitRequestPartition::default()
    });
    let mut request = OffsetCommitRequest {
        group_id: group.into(),
        ..OffsetCommitRequest::default()
    };
    for (name, partitions) in topics {
        request.topics.push(OffsetCommitRequestTopic {
            name: name.into(),
            partitions,
            ..OffsetCommitRequestTopic::default()
        });
    }
    let version = connection.version_of(ApiKey::OFFSET_COMMIT)?;
    let reply = connection.call_at(version.min(LAST_BY_NAME), &request);
    let reply = reply.await?;
    let response = reply.decode(OffsetCommitResponse::decode)?;
    let mut results = unanswered(offsets.keys());
    for topic in &response.topics {
        for partition in &topic.partitions {
            let code = partition.error_code;
            // This response reports the errors of the group with each partition.
            if is_coordinator_error(code) || code == ErrorCode::REBALANCE_IN_PROGRESS {
                return Err(ClientError::api(code));
            }
            let partition = TopicPartition::new(&*topic.name, partition.partition_index);
            results.insert(partition, ClientError::check(code, None));
        }
    }
    Ok(results)
}

async fn delete(
    connection: Arc<Connection>,
    group: &str,
    partitions: &[TopicPartition],
) -> Result<PartitionResults<()>, ClientError> {
    let topics = by_topic(partitions.iter().map(|it| (it, ())), |index, ()| {
        OffsetDeleteRequestPartition {
            partition_index: index,
        }
    });
    let mut request = OffsetDeleteRequest {
        group_id: group.into(),
        topics: Vec::new(),
    };
    for (name, partitions) in topics {
        let name = name.into();
        request
            .topics
            .push(OffsetDeleteRequestTopic { name, partitions });
    }
    let reply = connection.call(&request).await?;
    let response = reply.decode(OffsetDeleteResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    let mut results = unanswered(partitions.iter());
    for topic in &response.topics {
        for partition in &topic.partitions {
            let result = ClientError::check(partition.error_code, None);
            let partition = TopicPartition::new(&*topic.name, partition.partition_index);
            results.insert(partition, result);
        }
    }
    Ok(results)
}

/// Groups the partitions of a request by topic. `entry` gets the index of each.
pub(super) fn by_topic<'a, V, P>(
    partitions: impl IntoIterator<Item = (&'a TopicPartition, V)>,
    entry: impl Fn(i32, V) -> P,
) -> BTreeMap<&'a str, Vec<P>> {
    let mut topics: BTreeMap<&str, Vec<P>> = BTreeMap::new();
    for (partition, value) in partitions {
        let entry = entry(partition.partition.0, value);
        topics.entry(&partition.topic).or_default().push(entry);
    }
    topics
}

/// An error for each partition, to be replaced by its result in the response.
pub(super) fn unanswered<'a>(
    partitions: impl Iterator<Item = &'a TopicPartition>,
) -> PartitionResults<()> {
    let error = left_out("this partition");
    let failed = |partition: &TopicPartition| (partition.clone(), Err(error.clone()));
    partitions.map(failed).collect()
}
