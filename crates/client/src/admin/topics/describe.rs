//! Description of topics, page by page, or from the metadata for topic ids and older brokers.

use ottla_protocol::{
    ApiKey,
    messages::{
        DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, MetadataRequest,
        MetadataResponse,
        describe_topic_partitions_request::{Cursor, TopicRequest},
        describe_topic_partitions_response::{
            DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
        },
        metadata_request::MetadataRequestTopic,
        metadata_response::MetadataResponseTopic,
    },
};
use ottla_types::Uuid;

use super::{DescribedPartition, DescribedTopic};
use crate::{Admin, ClientError, Connection};

impl Admin {
    /// The topics `names` with their partitions. A topic that cannot be described, for example
    /// because it does not exist, is an error within the result.
    ///
    /// `page` is the number of partitions that the client requests at once; brokers may return
    /// fewer.
    ///
    /// # Errors
    /// If the request as a whole fails: as [`Admin::brokers`].
    pub async fn describe_topics(
        &self,
        names: &[String],
        page: i32,
    ) -> Result<Vec<Result<DescribedTopic, ClientError>>, ClientError> {
        self.retry("describeTopicPartitions", async |connection| {
            if connection
                .version_of(ApiKey::DESCRIBE_TOPIC_PARTITIONS)
                .is_err()
            {
                return describe_by_metadata(&connection, names.iter().map(|name| by_name(name)))
                    .await;
            }
            describe_in_pages(&connection, names, page).await
        })
        .await
    }

    /// The topics with the ids `ids`, with their partitions. A topic that cannot be described is an
    /// error within the result.
    ///
    /// # Errors
    /// If the request as a whole fails: as [`Admin::brokers`].
    pub async fn describe_topics_by_id(
        &self,
        ids: &[Uuid],
    ) -> Result<Vec<Result<DescribedTopic, ClientError>>, ClientError> {
        self.retry("describeTopicsWithIds", async |connection| {
            let topics = ids.iter().map(|id| MetadataRequestTopic {
                topic_id: *id,
                name: None,
                ..MetadataRequestTopic::default()
            });
            describe_by_metadata(&connection, topics).await
        })
        .await
    }
}

fn by_name(name: &str) -> MetadataRequestTopic<'_> {
    MetadataRequestTopic {
        name: Some(name.into()),
        ..MetadataRequestTopic::default()
    }
}

async fn describe_by_metadata<'a>(
    connection: &Connection,
    topics: impl Iterator<Item = MetadataRequestTopic<'a>>,
) -> Result<Vec<Result<DescribedTopic, ClientError>>, ClientError> {
    let request = MetadataRequest {
        topics: Some(topics.collect()),
        allow_auto_topic_creation: false,
        ..MetadataRequest::default()
    };
    let reply = connection.call(&request).await?;
    let response = reply.decode(MetadataResponse::decode)?;
    Ok(response.topics.iter().map(described_by_metadata).collect())
}

fn described_by_metadata(topic: &MetadataResponseTopic<'_>) -> Result<DescribedTopic, ClientError> {
    ClientError::check(topic.error_code, None)?;
    let mut partitions: Vec<_> = topic
        .partitions
        .iter()
        .map(|partition| DescribedPartition {
            index: partition.partition_index,
            leader: known(partition.leader_id),
            replicas: partition.replica_nodes.clone(),
            isr: partition.isr_nodes.clone(),
            elr: None,
            last_known_elr: None,
        })
        .collect();
    partitions.sort_by_key(|partition| partition.index);
    Ok(DescribedTopic {
        name: topic.name.as_deref().unwrap_or_default().to_owned(),
        id: topic.topic_id,
        is_internal: topic.is_internal,
        partitions,
    })
}

fn known(id: i32) -> Option<i32> {
    (id >= 0).then_some(id)
}

async fn describe_in_pages(
    connection: &Connection,
    names: &[String],
    page: i32,
) -> Result<Vec<Result<DescribedTopic, ClientError>>, ClientError> {
    let mut described: Vec<Result<DescribedTopic, ClientError>> = Vec::new();
    let mut left: Vec<&str> = names.iter().map(String::as_str).collect();
    left.sort_unstable();
    let mut cursor: Option<(String, i32)> = None;
    while !left.is_empty() {
        let request = page_request(&left, page, cursor.as_ref());
        let reply = connection.call(&request).await?;
        let response = reply.decode(DescribeTopicPartitionsResponse::decode)?;
        for topic in &response.topics {
            merge(&mut described, topic);
        }
        let Some(next) = &response.next_cursor else {
            break;
        };
        let next = (next.topic_name.clone().into_owned(), next.partition_index);
        if cursor.as_ref() == Some(&next) {
            break;
        }
        left.retain(|name| *name >= next.0.as_str());
        cursor = Some(next);
    }
    Ok(described)
}

fn page_request<'a>(
    names: &[&'a str],
    page: i32,
    cursor: Option<&(String, i32)>,
) -> DescribeTopicPartitionsRequest<'a> {
    let topic = |name: &&'a str| TopicRequest {
        name: (*name).into(),
        ..TopicRequest::default()
    };
    DescribeTopicPartitionsRequest {
        topics: names.iter().map(topic).collect(),
        response_partition_limit: page,
        cursor: cursor.map(|(topic, partition)| Cursor {
            topic_name: topic.clone().into(),
            partition_index: *partition,
            ..Cursor::default()
        }),
        ..DescribeTopicPartitionsRequest::default()
    }
}

/// Adds a topic from the next page to `described`. A topic whose partitions are on two pages comes
/// twice.
fn merge(
    described: &mut Vec<Result<DescribedTopic, ClientError>>,
    topic: &DescribeTopicPartitionsResponseTopic<'_>,
) {
    let name = topic.name.as_deref().unwrap_or_default();
    if !topic.error_code.is_none() {
        described.push(Err(ClientError::api(topic.error_code)));
        return;
    }
    let partitions = topic.partitions.iter().map(described_partition);
    if let Some(Ok(last)) = described.last_mut()
        && last.name == name
    {
        last.partitions.extend(partitions);
        return;
    }
    described.push(Ok(DescribedTopic {
        name: name.to_owned(),
        id: topic.topic_id,
        is_internal: topic.is_internal,
        partitions: partitions.collect(),
    }));
}

fn described_partition(
    partition: &DescribeTopicPartitionsResponsePartition<'_>,
) -> DescribedPartition {
    DescribedPartition {
        index: partition.partition_index,
        leader: known(partition.leader_id),
        replicas: partition.replica_nodes.clone(),
        isr: partition.isr_nodes.clone(),
        elr: partition.eligible_leader_replicas.clone(),
        last_known_elr: partition.last_known_elr.clone(),
    }
}
