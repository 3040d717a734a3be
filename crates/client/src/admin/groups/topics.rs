//! The partitions of the topics that groups read.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_protocol::messages::{
    MetadataRequest, MetadataResponse, metadata_request::MetadataRequestTopic,
};
use ottla_types::{ErrorCode, TopicPartition};

use super::coordinators::{after_retries, within};
use crate::{Admin, ClientError, ClusterMetadata, Connection, PartitionMetadata};

impl Admin {
    /// The partitions of each of `topics`, in order, or the error of the topic.
    ///
    /// # Errors
    /// [`ClientError::Timeout`] if no broker answers in time.
    pub async fn partitions_by_topic(
        &self,
        topics: &[String],
    ) -> Result<BTreeMap<String, Result<Vec<TopicPartition>, ClientError>>, ClientError> {
        let names: BTreeSet<_> = topics.iter().map(String::as_str).collect();
        let metadata = self.topic_metadata(&names).await?;
        let results = names.into_iter().map(|name| {
            let topic: Arc<str> = name.into();
            let partition = |it: &PartitionMetadata| TopicPartition::new(topic.clone(), it.index);
            let partitions = partitions_in(&metadata, name);
            let partitions = partitions.map(|all| all.iter().map(partition).collect());
            (name.to_owned(), partitions)
        });
        Ok(results.collect())
    }

    /// Requests the metadata of `topics`, without a warning about those that do not exist.
    pub(super) async fn topic_metadata(
        &self,
        topics: &BTreeSet<&str>,
    ) -> Result<ClusterMetadata, ClientError> {
        if topics.is_empty() {
            return Ok(ClusterMetadata::default());
        }
        let retries = self.retries();
        let attempt = async || {
            let connection = self.cluster().any(retries.deadline, "listNodes").await?;
            within(
                "describeTopics",
                retries.deadline,
                request(&connection, topics),
            )
            .await
        };
        let result = retries.run(ClientError::is_transient, attempt).await;
        result.map_err(|error| after_retries("describeTopics", error))
    }
}

async fn request(
    connection: &Connection,
    topics: &BTreeSet<&str>,
) -> Result<ClusterMetadata, ClientError> {
    let topics = topics.iter().map(|name| MetadataRequestTopic {
        name: Some((*name).into()),
        ..MetadataRequestTopic::default()
    });
    let request = MetadataRequest {
        topics: Some(topics.collect()),
        allow_auto_topic_creation: false,
        ..MetadataRequest::default()
    };
    let reply = connection.call(&request).await?;
    let response = reply.decode(MetadataResponse::decode)?;
    ClientError::check(response.error_code, None)?;
    Ok(ClusterMetadata::of(&response))
}

/// The partitions of `topic`, or the reason why `metadata` has none.
pub(super) fn partitions_in<'a>(
    metadata: &'a ClusterMetadata,
    topic: &str,
) -> Result<&'a [PartitionMetadata], ClientError> {
    if topic.is_empty() {
        let text = "The given topic name '' cannot be represented in a request.";
        let code = ErrorCode::INVALID_TOPIC_EXCEPTION;
        return Err(ClientError::api_with(code, Some(text)));
    }
    let unknown = ClientError::api(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION);
    let topic = metadata.topics.get(topic).ok_or(unknown)?;
    ClientError::check(topic.error, None)?;
    Ok(&topic.partitions)
}

/// Whether `partition` has a leader; `None` if its topic has no such partition.
pub(super) fn has_leader(
    metadata: &ClusterMetadata,
    partition: &TopicPartition,
) -> Result<Option<bool>, ClientError> {
    partitions_in(metadata, &partition.topic)?;
    let found = metadata.partition(&partition.topic, partition.partition.0);
    Ok(found.map(|it| metadata.brokers.contains_key(&it.leader)))
}
