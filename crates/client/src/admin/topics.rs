//! Creation, listing, description and deletion of topics.

mod describe;
mod validate;

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::{
    ApiKey,
    messages::{
        CreatePartitionsRequest, CreatePartitionsResponse, CreateTopicsRequest,
        CreateTopicsResponse, DeleteTopicsRequest, DeleteTopicsResponse,
        create_partitions_request::{CreatePartitionsAssignment, CreatePartitionsTopic},
        create_topics_request::{CreatableReplicaAssignment, CreatableTopic, CreatableTopicConfig},
        delete_topics_request::DeleteTopicState,
    },
};
use ottla_types::{ErrorCode, Uuid};

pub use self::validate::ValidatedTopic;
use super::Admin;
use crate::{ClientError, cluster::Topics, coordinator::millis};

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
        self.submit_topics(topics, false).await
    }

    /// Like [`Admin::create_topics`]. With `validate_only`, nothing changes.
    #[doc(hidden)]
    pub async fn submit_topics(
        &self,
        topics: &[NewTopic],
        validate_only: bool,
    ) -> Result<Vec<TopicResult>, ClientError> {
        let timeout_ms = self.timeout_ms();
        self.retry("createTopics", async |connection| {
            let request = CreateTopicsRequest {
                topics: topics.iter().map(NewTopic::as_request).collect(),
                timeout_ms,
                validate_only,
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
        self.submit_partitions(topics, false).await
    }

    /// Like [`Admin::create_partitions`]. With `validate_only`, nothing changes.
    #[doc(hidden)]
    pub async fn submit_partitions(
        &self,
        topics: &[NewPartitions],
        validate_only: bool,
    ) -> Result<Vec<TopicResult>, ClientError> {
        let timeout_ms = self.timeout_ms();
        self.retry("createPartitions", async |connection| {
            let request = CreatePartitionsRequest {
                topics: topics.iter().map(partitions_of).collect(),
                timeout_ms,
                validate_only,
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
