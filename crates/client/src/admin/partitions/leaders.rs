//! Calls that go to the leaders of partitions: one request per leader, all at the same time, and
//! again for the partitions whose leader has changed.

use std::{collections::BTreeMap, sync::Arc};

use futures_util::future::join_all;
use ottla_protocol::{
    ApiKey,
    messages::{MetadataRequest, MetadataResponse, metadata_request::MetadataRequestTopic},
};
use ottla_types::{ErrorCode, TopicPartition};
use tokio::time::{Instant, sleep_until, timeout_at};

use super::{
    PartitionResults,
    requests::{longer, unassigned},
};
use crate::{Admin, ClientError, ClusterMetadata, Connection, cluster::Topics};

/// A kind of request that the leaders of partitions answer.
#[derive(Clone, Copy, Debug)]
pub(crate) struct LeaderCall {
    /// Name of the call in the text of a timeout.
    pub(crate) name: &'static str,
    pub(crate) api: ApiKey,
    /// Whether an unknown topic may still appear. Otherwise its partitions fail at once.
    pub(crate) waits_for_topics: bool,
}

/// A leader's answers for the partitions in one request.
pub(crate) type Answers<T> = Vec<(TopicPartition, Result<T, ClientError>)>;

impl Admin {
    /// Runs `ask` for each leader of `partitions`, with its partitions in their order. Repeats it
    /// for those that fail with a transient error, until the API timeout has passed.
    pub(crate) async fn ask_partition_leaders<I: Copy, T, F>(
        &self,
        call: LeaderCall,
        mut pending: BTreeMap<TopicPartition, I>,
        ask: impl Fn(Arc<Connection>, Vec<(TopicPartition, I)>) -> F,
    ) -> PartitionResults<T>
    where
        F: Future<Output = Result<Answers<T>, ClientError>>,
    {
        let config = self.cluster().config();
        let deadline = Instant::now() + config.api_timeout;
        let no_leader = unassigned(&format!("{}(api=METADATA)", call.name));
        let no_answer = unassigned(&format!("{}(api={})", call.name, call.api.name()));
        let mut pause = config.retry_backoff;
        // A pending partition has the error that it gets if the time runs out.
        let mut results: PartitionResults<T> = PartitionResults::new();
        results.extend(
            pending
                .keys()
                .map(|it| (it.clone(), Err(no_leader.clone()))),
        );
        while !pending.is_empty() {
            let topics = topics_of(&pending);
            let mut answers = Answers::new();
            let mut batches: BTreeMap<i32, Vec<(TopicPartition, I)>> = BTreeMap::new();
            match timeout_at(deadline, self.look_up_leaders(&topics, deadline)).await {
                Ok(Ok(metadata)) => {
                    for (partition, input) in &pending {
                        match leader_of(&metadata, partition, call) {
                            Ok(Some(leader)) => {
                                let batch = batches.entry(leader).or_default();
                                batch.push((partition.clone(), *input));
                                results.insert(partition.clone(), Err(no_answer.clone()));
                            }
                            Ok(None) => {}
                            Err(error) => answers.push((partition.clone(), Err(error))),
                        }
                    }
                }
                Ok(Err(error)) if !error.is_transient() => {
                    answers.extend(pending.keys().map(|it| (it.clone(), Err(error.clone()))));
                }
                Ok(Err(_)) | Err(_) => {}
            }
            let mut requests = Vec::new();
            for (leader, batch) in batches {
                requests.push(timeout_at(deadline, self.ask_leader(leader, batch, &ask)));
            }
            for batch in join_all(requests).await.into_iter().flatten() {
                let is_final = |result: &Result<T, ClientError>| {
                    !result.as_ref().is_err_and(ClientError::is_transient)
                };
                answers.extend(batch.into_iter().filter(|(_, result)| is_final(result)));
            }
            for (partition, result) in answers {
                if pending.remove(&partition).is_some() {
                    results.insert(partition, result);
                }
            }
            if pending.is_empty() || Instant::now() >= deadline {
                break;
            }
            sleep_until(deadline.min(Instant::now() + pause)).await;
            pause = longer(pause);
        }
        results
    }

    /// The answers of one leader. If its request fails, each partition has that error.
    async fn ask_leader<I, T, F>(
        &self,
        leader: i32,
        batch: Vec<(TopicPartition, I)>,
        ask: &impl Fn(Arc<Connection>, Vec<(TopicPartition, I)>) -> F,
    ) -> Answers<T>
    where
        F: Future<Output = Result<Answers<T>, ClientError>>,
    {
        let asked: Vec<_> = batch.iter().map(|entry| entry.0.clone()).collect();
        let answers = match self.cluster().connect(leader).await {
            Ok(connection) => ask(connection, batch).await,
            Err(error) => Err(error),
        };
        answers.unwrap_or_else(|error| {
            let failed = asked.into_iter().map(|it| (it, Err(error.clone())));
            failed.collect()
        })
    }

    /// Requests the metadata of `topics`, without a warning for those that do not exist.
    async fn look_up_leaders(
        &self,
        topics: &[Arc<str>],
        deadline: Instant,
    ) -> Result<ClusterMetadata, ClientError> {
        let cluster = self.cluster();
        let connection = cluster.any(deadline, "fetchMetadata").await?;
        let topics = topics.iter().map(|name| MetadataRequestTopic {
            name: Some(name.as_ref().into()),
            ..MetadataRequestTopic::default()
        });
        let request = MetadataRequest {
            topics: Some(topics.collect()),
            // Older versions cannot forbid it.
            allow_auto_topic_creation: connection.version_of(ApiKey::METADATA)? < 4,
            ..MetadataRequest::default()
        };
        let reply = connection.call(&request).await?;
        let response = reply.decode(MetadataResponse::decode)?;
        ClientError::check(response.error_code, None)?;
        let metadata = ClusterMetadata::of(&response);
        if metadata.brokers != cluster.metadata().brokers {
            let brokers_only = Topics::Named(&[]);
            cluster
                .refresh_from(&connection, brokers_only, false)
                .await?;
        }
        Ok(metadata)
    }
}

fn topics_of<I>(partitions: &BTreeMap<TopicPartition, I>) -> Vec<Arc<str>> {
    let mut topics: Vec<_> = partitions.keys().map(|it| Arc::clone(&it.topic)).collect();
    topics.dedup();
    topics
}

/// The leader of `partition`; `None` if it may get one later.
fn leader_of(
    metadata: &ClusterMetadata,
    partition: &TopicPartition,
    call: LeaderCall,
) -> Result<Option<i32>, ClientError> {
    let name = &partition.topic;
    let code = metadata.topics.get(name).map(|topic| topic.error);
    let code = code.unwrap_or(ErrorCode::LEADER_NOT_AVAILABLE);
    let reason = match code {
        ErrorCode::NONE => {
            let known = metadata.partition(name, partition.partition.0);
            return Ok(known.map(|it| it.leader).filter(|leader| *leader >= 0));
        }
        ErrorCode::LEADER_NOT_AVAILABLE | ErrorCode::BROKER_NOT_AVAILABLE => return Ok(None),
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION if call.waits_for_topics => return Ok(None),
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => {
            format!("because metadata for topic `{name}` could not be found")
        }
        ErrorCode::TOPIC_AUTHORIZATION_FAILED => "due to topic authorization failure".to_owned(),
        ErrorCode::INVALID_TOPIC_EXCEPTION => format!("due to invalid topic `{name}`"),
        _ => format!("due to unexpected error for topic `{name}`"),
    };
    let text = format!("Failed to fetch metadata for partition {partition} {reason}");
    Err(ClientError::api_with(code, Some(&text)))
}
