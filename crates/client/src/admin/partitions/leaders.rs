//! Calls that go to the leaders of partitions: one request per leader, all at the same time, and
//! again for the partitions whose leader has changed.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures_util::future::join_all;
use ottla_types::{ErrorCode, TopicPartition};
use tokio::time::{Instant, sleep, timeout_at};

use super::{
    PartitionResults,
    requests::{longer, unassigned},
};
use crate::{
    Admin, Awaited, ClientConfig, ClientError, ClusterMetadata, Connection, TimedOut, clock,
};

/// A kind of request that the leaders of partitions answer.
#[derive(Clone, Copy, Debug)]
pub struct LeaderCall {
    /// Name of the call in the text of a timeout.
    pub(crate) name: &'static str,
    /// Name of the API in that text.
    pub(crate) api: &'static str,
    /// The class of Apache's clients that reports its failures. If it is empty, they are only returned.
    pub(crate) logger: &'static str,
    /// Whether an unknown topic may still appear. Otherwise its partitions fail at once.
    pub(crate) waits_for_topics: bool,
}

impl LeaderCall {
    /// Reports a leader's refusal, in the words of Apache's clients.
    fn log_failure(self, config: &ClientConfig, partition: &TopicPartition, code: ErrorCode) {
        if self.logger.is_empty() {
            return;
        }
        let class = self.logger.rsplit('.').next().unwrap_or_default();
        let (request, code) = (class.trim_end_matches("Handler"), code.name());
        let text = format_args!(
            "{request} request for topic partition {partition} failed due to an unexpected error {code}"
        );
        config.error(self.logger, text);
    }

    /// The error of a partition when the time has run out, after `lookups` metadata responses.
    fn timeout(self, has_leader: bool, lookups: usize) -> ClientError {
        let api = if has_leader { self.api } else { "METADATA" };
        let call = format!("{}(api={api})", self.name);
        if has_leader || lookups == 0 {
            return unassigned(&call);
        }
        let now = clock::wall_ms();
        let text = format!(
            "Call(callName={call}, deadlineMs={now}, tries={lookups}, nextAllowedTryMs={now}) timed out at {now} after {lookups} attempt(s)"
        );
        ClientError::Timeout(TimedOut::new(Awaited::Leader, text))
    }
}

/// A leader's answers for the partitions in one request.
pub type Answers<T> = Vec<(TopicPartition, Result<T, ClientError>)>;

impl Admin {
    /// Runs `ask` for each leader of `partitions`, with its partitions in their order. Repeats it
    /// for those that fail with a transient error, until the API timeout has passed.
    #[doc(hidden)]
    pub async fn ask_partition_leaders<I: Copy, T, F>(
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
        let mut pause = config.retry_backoff;
        let mut results = PartitionResults::new();
        let (mut lookups, mut asked) = (0, BTreeSet::new());
        let mut last_codes = BTreeMap::new();
        while !pending.is_empty() {
            let topics = topics_of(&pending);
            let mut batches: BTreeMap<i32, Vec<(TopicPartition, I)>> = BTreeMap::new();
            let Ok(metadata) = timeout_at(deadline, self.describe_partitions(&topics)).await else {
                break;
            };
            lookups += usize::from(metadata.is_ok());
            for (partition, input) in &pending {
                let metadata = metadata.as_ref().map_err(Clone::clone);
                match metadata.and_then(|metadata| leader_of(metadata, partition, call)) {
                    Ok(Some(leader)) => {
                        let batch = batches.entry(leader).or_default();
                        batch.push((partition.clone(), *input));
                        asked.insert(partition.clone());
                    }
                    Ok(None) | Err(ClientError::Timeout(_) | ClientError::Disconnected) => {
                        asked.remove(partition);
                    }
                    Err(error) => drop(results.insert(partition.clone(), Err(error))),
                }
            }
            let mut requests = Vec::new();
            for (leader, batch) in batches {
                requests.push(timeout_at(deadline, self.ask_leader(leader, batch, &ask)));
            }
            for (partition, result) in join_all(requests).await.into_iter().flatten().flatten() {
                let error = result.as_ref().err();
                if pending.contains_key(&partition) && !error.is_some_and(|it| it.is_transient()) {
                    if let Some(code) = error.and_then(ClientError::code) {
                        call.log_failure(config, &partition, code);
                    }
                    results.insert(partition, result);
                } else {
                    last_codes.insert(partition, error.and_then(ClientError::code));
                }
            }
            pending.retain(|partition, _| !results.contains_key(partition));
            if pending.is_empty() || timeout_at(deadline, sleep(pause)).await.is_err() {
                break;
            }
            pause = longer(pause);
        }
        for partition in pending.into_keys() {
            let has_leader = asked.contains(&partition);
            let error = match last_codes.get(&partition) {
                Some(Some(code)) if has_leader => {
                    let text = format!("Timed out. The leader last answered with {}.", code.name());
                    ClientError::Timeout(text.into())
                }
                _ => call.timeout(has_leader, lookups),
            };
            results.insert(partition, Err(error));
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
