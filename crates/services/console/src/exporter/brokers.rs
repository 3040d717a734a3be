//! Requests to single brokers. Unlike the calls of `Admin`, they are not repeated, so a dead broker costs one timeout.

use std::{collections::BTreeMap, sync::Arc};

use ottla_client::{
    Admin, ClientError, Connection, Reply, TopicPartition,
    admin::groups::GroupKind,
    protocol::{
        Request,
        messages::{
            DescribeConfigsRequest, DescribeConfigsResponse, DescribeLogDirsRequest,
            DescribeLogDirsResponse, ListGroupsRequest, ListGroupsResponse, ListOffsetsRequest,
            ListOffsetsResponse,
            describe_configs_request::DescribeConfigsResource,
            list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
        },
    },
};
use tokio::time::timeout;

use super::BROKER_TIMEOUT;

/// The special timestamps of ListOffsets.
pub(super) const LATEST: i64 = -1;
pub(super) const EARLIEST: i64 = -2;
pub(super) const MAX_TIMESTAMP: i64 = -3;

/// An offset with the timestamp of its record. Either is -1 if there is none.
pub(super) type Found = Result<(i64, i64), ClientError>;

/// The connection to one broker.
#[derive(Clone, Debug)]
pub(super) struct Broker(Arc<Connection>);

impl Broker {
    pub(super) async fn connect(admin: &Admin, id: i32) -> Result<Self, ClientError> {
        let connected = timeout(BROKER_TIMEOUT, admin.cluster().node(id)).await;
        let late = |_| ClientError::Timeout("Timed out waiting for a connection.".into());
        connected.map_err(late)?.map(Self)
    }

    pub(super) fn knows_max_timestamp(&self) -> bool {
        let version = self.0.version_of(ListOffsetsRequest::API_KEY);
        version.is_ok_and(|version| version >= 7)
    }

    async fn call(&self, request: &impl Request) -> Result<Reply, ClientError> {
        self.0.call(request).await
    }

    /// The groups that the broker coordinates.
    pub(super) async fn groups(&self) -> Result<Vec<(GroupKind, String)>, ClientError> {
        let reply = self.call(&ListGroupsRequest::default()).await?;
        let response = reply.decode(ListGroupsResponse::decode)?;
        ClientError::check(response.error_code, None)?;
        let groups = response.groups.into_iter().map(|group| {
            let kind = match &*group.group_type {
                "" => GroupKind::Classic,
                name => GroupKind::parse(name),
            };
            (kind, group.group_id.into_owned())
        });
        Ok(groups.collect())
    }

    /// Looks up `timestamp` in `partitions`, of which those of one topic are adjacent.
    pub(super) async fn offsets(
        &self,
        partitions: &[TopicPartition],
        timestamp: i64,
    ) -> Result<Vec<(String, Vec<(i32, Found)>)>, ClientError> {
        if partitions.is_empty() {
            return Ok(Vec::new());
        }
        let entry = |it: &TopicPartition| ListOffsetsPartition {
            partition_index: it.partition.0,
            timestamp,
            ..ListOffsetsPartition::default()
        };
        let topics = partitions.chunk_by(|a, b| a.topic == b.topic);
        let topics = topics.map(|partitions| ListOffsetsTopic {
            name: (*partitions[0].topic).into(),
            partitions: partitions.iter().map(entry).collect(),
            ..ListOffsetsTopic::default()
        });
        let request = ListOffsetsRequest {
            replica_id: -1,
            topics: topics.collect(),
            ..ListOffsetsRequest::default()
        };
        let reply = self.call(&request).await?;
        let topics = reply.decode(ListOffsetsResponse::decode)?.topics;
        let topics = topics.into_iter().map(|topic| {
            let answers = topic.partitions.iter().map(|it| {
                let checked = ClientError::check(it.error_code, None);
                (
                    it.partition_index,
                    checked.map(|()| (it.offset, it.timestamp)),
                )
            });
            (topic.name.to_string(), answers.collect())
        });
        Ok(topics.collect())
    }

    /// The bytes of the broker's replicas, by topic.
    pub(super) async fn sizes(&self) -> Result<BTreeMap<String, i64>, ClientError> {
        let request = DescribeLogDirsRequest {
            topics: None,
            ..DescribeLogDirsRequest::default()
        };
        let reply = self.call(&request).await?;
        let response = reply.decode(DescribeLogDirsResponse::decode)?;
        ClientError::check(response.error_code, None)?;
        let mut sizes = BTreeMap::<String, i64>::new();
        for topic in response.results.iter().flat_map(|it| &it.topics) {
            let size = sizes.entry(topic.name.to_string()).or_default();
            let partitions = topic.partitions.iter().map(|it| it.partition_size);
            *size = partitions.fold(*size, i64::saturating_add);
        }
        Ok(sizes)
    }

    /// The `cleanup.policy` of those of `topics` whose configuration may be read.
    pub(super) async fn cleanup_policies(
        &self,
        topics: impl Iterator<Item = &Arc<str>>,
    ) -> Result<BTreeMap<String, String>, ClientError> {
        let resources = topics.map(|name| DescribeConfigsResource {
            resource_type: ottla_client::ConfigResource::TOPIC,
            resource_name: (**name).into(),
            configuration_keys: Some(vec!["cleanup.policy".into()]),
            ..DescribeConfigsResource::default()
        });
        let request = DescribeConfigsRequest {
            resources: resources.collect(),
            ..DescribeConfigsRequest::default()
        };
        let reply = self.call(&request).await?;
        let results = reply.decode(DescribeConfigsResponse::decode)?.results;
        let policies = results.iter().filter_map(|topic| {
            let policy = topic.configs.first()?.value.as_deref()?;
            Some((topic.resource_name.to_string(), policy.to_owned()))
        });
        Ok(policies.collect())
    }
}
