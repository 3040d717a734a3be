//! The partitions of many topics, in one request.

use std::sync::Arc;

use ottla_protocol::{
    ApiKey,
    messages::{MetadataRequest, MetadataResponse, metadata_request::MetadataRequestTopic},
};

use crate::TopicMetadata;
use crate::{Admin, ClientError, ClusterMetadata, Connection, cluster::Topics};

impl Admin {
    /// The brokers that are not fenced, and all topics with their partitions.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`].
    pub async fn describe_all_partitions(&self) -> Result<ClusterMetadata, ClientError> {
        self.fetch_metadata("listTopics", None).await
    }

    /// The brokers that are not fenced, and `topics` with their partitions. A topic that cannot be
    /// described has its [`error`](crate::TopicMetadata::error) set. No topic is created.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`].
    pub async fn describe_partitions(
        &self,
        topics: &[Arc<str>],
    ) -> Result<ClusterMetadata, ClientError> {
        self.fetch_metadata("describeTopics", Some(topics)).await
    }

    async fn fetch_metadata(
        &self,
        call: &str,
        topics: Option<&[Arc<str>]>,
    ) -> Result<ClusterMetadata, ClientError> {
        self.retry(call, async |connection| {
            self.fetch_metadata_at(&connection, topics).await
        })
        .await
    }

    async fn fetch_metadata_at(
        &self,
        connection: &Connection,
        topics: Option<&[Arc<str>]>,
    ) -> Result<ClusterMetadata, ClientError> {
        let version = connection.version_of(ApiKey::METADATA)?;
        let mut request = MetadataRequest {
            topics: topics.map(named),
            // Older versions cannot forbid it.
            allow_auto_topic_creation: version < 4,
            ..MetadataRequest::default()
        };
        TopicMetadata::ask_for_partitioner(&mut request, version);
        let reply = connection.call(&request).await?;
        let response = reply.decode(MetadataResponse::decode)?;
        ClientError::check(response.error_code, None)?;
        let metadata = ClusterMetadata::of(&response);
        // The cluster's own refresh would warn of each unknown topic, so it gets only the brokers.
        let cluster = self.cluster();
        if metadata.brokers != cluster.metadata().brokers {
            cluster
                .refresh_from(connection, Topics::Named(&[]), false)
                .await?;
        }
        Ok(metadata)
    }
}

fn named(topics: &[Arc<str>]) -> Vec<MetadataRequestTopic<'_>> {
    let topics = topics.iter().map(|name| MetadataRequestTopic {
        name: Some(name.as_ref().into()),
        ..MetadataRequestTopic::default()
    });
    topics.collect()
}
