//! Creation, listing, description and deletion of topics.

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::{
    ApiKey,
    messages::{
        CreatePartitionsRequest, CreatePartitionsResponse, CreateTopicsRequest,
        CreateTopicsResponse, DeleteTopicsRequest, DeleteTopicsResponse,
        DescribeTopicPartitionsRequest, DescribeTopicPartitionsResponse, MetadataRequest,
        MetadataResponse,
        create_partitions_request::{CreatePartitionsAssignment, CreatePartitionsTopic},
        create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig},
        delete_topics_request::DeleteTopicState,
        describe_topic_partitions_request::{Cursor, TopicRequest},
        describe_topic_partitions_response::{
            DescribeTopicPartitionsResponsePartition, DescribeTopicPartitionsResponseTopic,
        },
        metadata_request::MetadataRequestTopic,
        metadata_response::MetadataResponseTopic,
    },
};
use ottla_types::{ErrorCode, Uuid};

use super::{Admin, partitions::requests::millis};
use crate::{ClientError, Connection, cluster::Topics};

/// A topic to create.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewTopic {
    name: String,
    partitions: i32,
    replication_factor: i16,
    assignments: BTreeMap<i32, Vec<i32>>,
    configs: Vec<(String, String)>,
}

impl NewTopic {
    /// A topic whose numbers of partitions and replicas are the broker's defaults.
    pub fn new(name: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            partitions: -1,
            replication_factor: -1,
            assignments: BTreeMap::new(),
            configs: Vec::new(),
        }
    }

    /// Sets the number of partitions.
    #[must_use]
    pub const fn partitions(mut self, count: i32) -> Self {
        self.partitions = count;
        self
    }

    /// Sets the number of replicas that each partition has.
    #[must_use]
    pub const fn replication_factor(mut self, factor: i16) -> Self {
        self.replication_factor = factor;
        self
    }

    /// Sets the brokers of each partition, by partition index. The preferred leader comes first.
    /// The broker refuses a topic that also has [`partitions`](Self::partitions) or
    /// [`replication_factor`](Self::replication_factor).
    #[must_use]
    pub fn assignments(mut self, assignments: BTreeMap<i32, Vec<i32>>) -> Self {
        self.assignments = assignments;
        self
    }

    /// Sets a key of the topic's configuration, such as `retention.ms`.
    #[must_use]
    pub fn config(mut self, key: impl Into<String>, value: impl Into<String>) -> Self {
        self.configs.push((key.into(), value.into()));
        self
    }

    fn as_request(&self) -> CreatableTopic<'_> {
        let assignment = |(partition, brokers): (&i32, &Vec<i32>)| CreatableReplicaAssignment {
            partition_index: *partition,
            broker_ids: brokers.clone(),
            ..CreatableReplicaAssignment::default()
        };
        let config = |(name, value): &'_ (String, String)| -> CreatableTopicConfig<'static> {
            CreatableTopicConfig {
                name: name.clone().into(),
                value: Some(value.clone().into()),
                ..CreatableTopicConfig::default()
            }
        };
        CreatableTopic {
            name: self.name.as_str().into(),
            num_partitions: self.partitions,
            replication_factor: self.replication_factor,
            assignments: self.assignments.iter().map(assignment).collect(),
            configs: self.configs.iter().map(config).collect(),
            ..CreatableTopic::default()
        }
    }
}

/// Partitions to add to a topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewPartitions {
    /// Name of the topic.
    pub topic: String,
    /// Number of partitions that the topic will have, with those that it has now.
    pub total: i32,
    /// The brokers of each new partition; `None` if the controller is to choose them.
    pub assignments: Option<Vec<Vec<i32>>>,
}

/// The result of a change to one topic.
#[derive(Clone, Debug)]
pub struct TopicResult {
    /// Name of the topic.
    pub name: String,
    /// `Ok` if the change was made, or why it was refused.
    pub result: Result<(), ClientError>,
}

/// A topic in the result of [`Admin::list_topics`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TopicListing {
    /// Name of the topic.
    pub name: String,
    /// Id of the topic; [`Uuid::ZERO`] from brokers that do not know topic ids.
    pub id: Uuid,
    /// Whether the topic is one that Kafka uses itself, such as `__consumer_offsets`.
    pub is_internal: bool,
}

/// A topic with its partitions.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DescribedTopic {
    /// Name of the topic.
    pub name: String,
    /// Id of the topic; [`Uuid::ZERO`] from brokers that do not know topic ids.
    pub id: Uuid,
    /// Whether the topic is one that Kafka uses itself, such as `__consumer_offsets`.
    pub is_internal: bool,
    /// The partitions, ordered by index.
    pub partitions: Vec<DescribedPartition>,
}

/// A partition with its replicas. Replicas are given by the node ids of their brokers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DescribedPartition {
    /// Index of the partition, from 0.
    pub index: i32,
    /// The leader, if there is one.
    pub leader: Option<i32>,
    /// All replicas, the preferred leader first.
    pub replicas: Vec<i32>,
    /// The in-sync replicas.
    pub isr: Vec<i32>,
    /// Replicas outside the in-sync set that may still become leader; `None` if the broker does not
    /// say.
    pub elr: Option<Vec<i32>>,
    /// The last replicas that were in `elr` or in sync before all were lost; `None` if the broker
    /// does not say.
    pub last_known_elr: Option<Vec<i32>>,
}

/// The reassignment of a partition to other brokers, which has not ended yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Reassignment {
    /// Node ids of the brokers that get a replica.
    pub adding: Vec<i32>,
    /// Node ids of the brokers that lose their replica.
    pub removing: Vec<i32>,
}

impl Admin {
    /// Creates topics. The result says for each topic whether it was created.
    ///
    /// # Errors
    /// If the request as a whole fails: as [`Admin::brokers`].
    pub async fn create_topics(
        &self,
        topics: &[NewTopic],
    ) -> Result<Vec<TopicResult>, ClientError> {
        let timeout_ms = self.timeout_ms();
        self.retry("createTopics", async |connection| {
            let request = CreateTopicsRequest {
                topics: topics.iter().map(NewTopic::as_request).collect(),
                timeout_ms,
                ..CreateTopicsRequest::default()
            };
            let reply = connection.call(&request).await?;
            let response = reply.decode(CreateTopicsResponse::decode)?;
            let outcomes = response.topics.iter().map(|topic| {
                (
                    topic.name.as_ref(),
                    topic.error_code,
                    topic.error_message.as_deref(),
                )
            });
            results(outcomes)
        })
        .await
    }

    /// Deletes the topics `names`. The result says for each topic whether it was deleted.
    ///
    /// # Errors
    /// If the request as a whole fails: as [`Admin::brokers`].
    pub async fn delete_topics(&self, names: &[String]) -> Result<Vec<TopicResult>, ClientError> {
        let timeout_ms = self.timeout_ms();
        self.retry("deleteTopics", async |connection| {
            let by_state = connection.version_of(ApiKey::DELETE_TOPICS)? >= 6;
            let state = |name: &String| DeleteTopicState {
                name: Some(name.clone().into()),
                ..DeleteTopicState::default()
            };
            let mut request = DeleteTopicsRequest {
                timeout_ms,
                ..DeleteTopicsRequest::default()
            };
            if by_state {
                request.topics = names.iter().map(state).collect();
            } else {
                request.topic_names = names.iter().map(|name| name.as_str().into()).collect();
            }
            let reply = connection.call(&request).await?;
            let response = reply.decode(DeleteTopicsResponse::decode)?;
            let outcomes = response.responses.iter().map(|topic| {
                (
                    topic.name.as_deref().unwrap_or_default(),
                    topic.error_code,
                    topic.error_message.as_deref(),
                )
            });
            results(outcomes)
        })
        .await
    }

    /// Adds partitions to topics. The result says for each topic whether they were added.
    ///
    /// # Errors
    /// If the request as a whole fails: as [`Admin::brokers`].
    pub async fn create_partitions(
        &self,
        topics: &[NewPartitions],
    ) -> Result<Vec<TopicResult>, ClientError> {
        let timeout_ms = self.timeout_ms();
        self.retry("createPartitions", async |connection| {
            let request = CreatePartitionsRequest {
                topics: topics.iter().map(partitions_of).collect(),
                timeout_ms,
                ..CreatePartitionsRequest::default()
            };
            let reply = connection.call(&request).await?;
            let response = reply.decode(CreatePartitionsResponse::decode)?;
            let outcomes = response.results.iter().map(|topic| {
                (
                    topic.name.as_ref(),
                    topic.error_code,
                    topic.error_message.as_deref(),
                )
            });
            results(outcomes)
        })
        .await
    }

    /// All topics, ordered by name.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`].
    pub async fn list_topics(&self) -> Result<Vec<TopicListing>, ClientError> {
        self.retry("listTopics", async |connection| {
            let metadata = self
                .cluster()
                .refresh_from(&connection, Topics::All, false)
                .await?;
            let listings = metadata.topics.iter().map(|(name, topic)| TopicListing {
                name: name.to_string(),
                id: topic.id,
                is_internal: topic.is_internal,
            });
            Ok(listings.collect())
        })
        .await
    }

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

    /// The reassignments that have not ended yet, by topic name and partition index.
    ///
    /// # Errors
    /// The errors of [`Admin::brokers`].
    pub async fn reassignments(
        &self,
    ) -> Result<BTreeMap<(Arc<str>, i32), Reassignment>, ClientError> {
        let ongoing = self.list_partition_reassignments().await?;
        let moves = ongoing.into_iter().map(|(partition, ongoing)| {
            let reassignment = Reassignment {
                adding: ongoing.adding,
                removing: ongoing.removing,
            };
            ((partition.topic, partition.partition.0), reassignment)
        });
        Ok(moves.collect())
    }

    pub(super) fn timeout_ms(&self) -> i32 {
        millis(self.cluster().config().request_timeout)
    }
}

/// The result for each topic. The error `NOT_CONTROLLER` fails the whole call, which is then
/// repeated.
fn results<'a>(
    outcomes: impl Iterator<Item = (&'a str, ErrorCode, Option<&'a str>)>,
) -> Result<Vec<TopicResult>, ClientError> {
    let mut results = Vec::new();
    for (name, code, message) in outcomes {
        if code == ErrorCode::NOT_CONTROLLER {
            return Err(ClientError::api(code));
        }
        results.push(TopicResult {
            name: name.to_owned(),
            result: ClientError::check(code, message),
        });
    }
    Ok(results)
}

fn partitions_of(topic: &NewPartitions) -> CreatePartitionsTopic<'_> {
    let assignment = |brokers: &Vec<i32>| CreatePartitionsAssignment {
        broker_ids: brokers.clone(),
        ..CreatePartitionsAssignment::default()
    };
    CreatePartitionsTopic {
        name: topic.topic.as_str().into(),
        count: topic.total,
        assignments: topic
            .assignments
            .as_ref()
            .map(|assignments| assignments.iter().map(assignment).collect()),
        ..CreatePartitionsTopic::default()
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
