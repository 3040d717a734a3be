//! The start offsets of share groups.

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::messages::{
    AlterShareGroupOffsetsRequest, AlterShareGroupOffsetsResponse, DeleteShareGroupOffsetsRequest,
    DeleteShareGroupOffsetsResponse, DescribeShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsResponse,
    alter_share_group_offsets_request::{
        AlterShareGroupOffsetsRequestPartition, AlterShareGroupOffsetsRequestTopic,
    },
    delete_share_group_offsets_request::DeleteShareGroupOffsetsRequestTopic,
    describe_share_group_offsets_request::DescribeShareGroupOffsetsRequestGroup,
    describe_share_group_offsets_response::DescribeShareGroupOffsetsResponseGroup,
};
use ottla_types::TopicPartition;

use super::{
    coordinators::{GroupResults, left_out},
    offsets::{by_topic, unanswered},
};
use crate::{Admin, ClientConfig, ClientError, Connection, admin::partitions::PartitionResults};

const LOGGER: &str = "org.apache.kafka.clients.admin.internals.ListShareGroupOffsetsHandler";

type Offsets = Vec<(TopicPartition, ShareOffset)>;

/// The position of a share group in a partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ShareOffset {
    /// Offset of the first record that the group has not finished with. `None` until the group
    /// has read the partition.
    pub start_offset: Option<i64>,
    /// Leader epoch of the partition, if it is known.
    pub leader_epoch: Option<i32>,
    /// Number of records that remain to be processed. Brokers before Kafka 4.2 do not report it.
    pub lag: Option<i64>,
}

impl Admin {
    /// The positions of share groups in all their partitions, in the coordinator's order. A
    /// partition that has an error is left out, with a warning.
    pub async fn share_group_offsets(
        &self,
        groups: &[String],
    ) -> GroupResults<Vec<(TopicPartition, ShareOffset)>> {
        self.complete_share_group_offsets(groups, |_: &str| false)
            .await
    }

    /// Like [`Self::share_group_offsets`], but a group fails if a partition has an error in a topic that `is_needed` selects.
    #[doc(hidden)]
    pub async fn complete_share_group_offsets(
        &self,
        groups: &[String],
        is_needed: impl Fn(&str) -> bool,
    ) -> GroupResults<Vec<(TopicPartition, ShareOffset)>> {
        let (config, is_needed) = (self.cluster().config(), &is_needed);
        self.ask_coordinators("describeShareGroupOffsets", groups, |batch| async move {
            fetch_share_offsets(&batch.connection, &batch.groups, config, is_needed).await
        })
        .await
    }

    /// Sets start offsets of a share group without members. Creates the group if it does not
    /// exist.
    ///
    /// # Errors
    /// [`ClientError::Api`] if the coordinator refuses the whole request, for example with
    /// `NON_EMPTY_GROUP`; [`ClientError::Timeout`] if it does not answer in time.
    pub async fn alter_share_group_offsets(
        &self,
        group: &str,
        offsets: &BTreeMap<TopicPartition, i64>,
    ) -> Result<PartitionResults<()>, ClientError> {
        self.ask_coordinator("alterShareGroupOffsets", group, |connection| {
            alter(connection, group, offsets)
        })
        .await
    }

    /// Deletes the state of a share group without members for whole topics. Returns the result
    /// for each topic.
    ///
    /// # Errors
    /// The errors of [`alter_share_group_offsets`](Self::alter_share_group_offsets).
    pub async fn delete_share_group_offsets(
        &self,
        group: &str,
        topics: &[String],
    ) -> Result<BTreeMap<String, Result<(), ClientError>>, ClientError> {
        self.ask_coordinator("deleteShareGroupOffsets", group, |connection| {
            delete(connection, group, topics)
        })
        .await
    }
}

pub(crate) async fn fetch_share_offsets(
    connection: &Connection,
    groups: &[String],
    config: &ClientConfig,
    is_needed: &impl Fn(&str) -> bool,
) -> Result<GroupResults<Offsets>, ClientError> {
    let mut request = DescribeShareGroupOffsetsRequest::default();
    for group in groups {
        request.groups.push(DescribeShareGroupOffsetsRequestGroup {
            group_id: group.into(),
            topics: None,
            ..DescribeShareGroupOffsetsRequestGroup::default()
        });
    }
    let reply = connection.call(&request).await?;
    let response = reply.decode(DescribeShareGroupOffsetsResponse::decode)?;
    let groups = response.groups.iter();
    Ok(groups
        .map(|it| (it.group_id.to_string(), offsets_of(it, config, is_needed)))
        .collect())
}

fn offsets_of(
    group: &DescribeShareGroupOffsetsResponseGroup<'_>,
    config: &ClientConfig,
    is_needed: &impl Fn(&str) -> bool,
) -> Result<Offsets, ClientError> {
    ClientError::check(group.error_code, group.error_message.as_deref())?;
    let mut offsets = Offsets::new();
    for topic in &group.topics {
        let name: Arc<str> = Arc::from(&*topic.topic_name);
        for it in &topic.partitions {
            let partition = TopicPartition::new(Arc::clone(&name), it.partition_index);
            if let Err(error) = ClientError::check(it.error_code, it.error_message.as_deref()) {
                if is_needed(&name) {
                    return Err(error);
                }
                let code = it.error_code.0;
                let text = format_args!(
                    "Skipping return offset for {partition} due to error {code}: {error}."
                );
                config.warn(LOGGER, text);
                continue;
            }
            let offset = (it.start_offset >= 0).then(|| ShareOffset {
                start_offset: Some(it.start_offset),
                leader_epoch: (it.leader_epoch >= 0).then_some(it.leader_epoch),
                lag: (it.lag >= 0).then_some(it.lag),
            });
            offsets.push((partition, offset.unwrap_or_default()));
        }
    }
    Ok(offsets)
}

async fn alter(
    connection: Arc<Connection>,
    group: &str,
    offsets: &BTreeMap<TopicPartition, i64>,
) -> Result<PartitionResults<()>, ClientError> {
    let topics = by_topic(offsets, |index, offset| {
        AlterShareGroupOffsetsRequestPartition {
            partition_index: index,
            start_offset: *offset,
            ..AlterShareGroupOffsetsRequestPartition::default()
        }
    });
    let mut request = AlterShareGroupOffsetsRequest {
        group_id: group.into(),
        ..AlterShareGroupOffsetsRequest::default()
    };
    for (name, partitions) in topics {
        request.topics.push(AlterShareGroupOffsetsRequestTopic {
            topic_name: name.into(),
            partitions,
            ..AlterShareGroupOffsetsRequestTopic::default()
        });
    }
    let reply = connection.call(&request).await?;
    let response = reply.decode(AlterShareGroupOffsetsResponse::decode)?;
    ClientError::check(response.error_code, response.error_message.as_deref())?;
    let mut results = unanswered(offsets.keys());
    for topic in &response.responses {
        for it in &topic.partitions {
            let partition = TopicPartition::new(&*topic.topic_name, it.partition_index);
            let result = ClientError::check(it.error_code, it.error_message.as_deref());
            results.insert(partition, result);
        }
    }
    Ok(results)
}

async fn delete(
    connection: Arc<Connection>,
    group: &str,
    topics: &[String],
) -> Result<BTreeMap<String, Result<(), ClientError>>, ClientError> {
    let mut results = BTreeMap::new();
    let mut request = DeleteShareGroupOffsetsRequest {
        group_id: group.into(),
        ..DeleteShareGroupOffsetsRequest::default()
    };
    for topic in topics {
        let unanswered = Err(left_out("this topic"));
        if results.insert(topic.clone(), unanswered).is_none() {
            request.topics.push(DeleteShareGroupOffsetsRequestTopic {
                topic_name: topic.into(),
                ..DeleteShareGroupOffsetsRequestTopic::default()
            });
        }
    }
    let reply = connection.call(&request).await?;
    let response = reply.decode(DeleteShareGroupOffsetsResponse::decode)?;
    ClientError::check(response.error_code, response.error_message.as_deref())?;
    for topic in &response.responses {
        let result = ClientError::check(topic.error_code, topic.error_message.as_deref());
        results.insert(topic.topic_name.to_string(), result);
    }
    Ok(results)
}
