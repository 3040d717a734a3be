//! The requests of a slot to the source. Each broker has at most one, which runs while earlier batches are written.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_client::{
    AutoOffsetReset, ClientError, ClusterMetadata, ErrorCode, Isolation, OffsetSpec,
    TopicPartition, relay::BatchFetcher,
};
use ottla_types::Saturate;
use tokio::{
    task::JoinSet,
    time::{Instant, sleep_until},
};

use super::partition::{Answer, Partition, Question};
use crate::config::Flow;

/// The size that the responses of all brokers share, unless `max.partition.fetch.bytes` is raised.
const SLOT_BYTES: i32 = 1_000_000;
const MIN_RESPONSE_BYTES: i32 = 128 << 10;

/// The time between the starts of two fetches from a broker that has no backlog, unless `linger.ms` is longer. It makes
/// the cost of a trickle of records independent of its rate.
const PACE: Duration = Duration::from_millis(25);

pub(super) type Partitions = BTreeMap<TopicPartition, Partition>;

/// A finished request.
#[derive(Debug)]
pub(super) enum Response {
    Metadata(Result<Arc<ClusterMetadata>, ClientError>),
    Broker {
        broker: i32,
        answers: Vec<(Question, Answer)>,
        /// The earliest time for the next request.
        next_at: Instant,
    },
}

#[derive(Debug)]
pub(super) struct Reader {
    flow: Arc<Flow>,
    fetcher: BatchFetcher,
    requests: JoinSet<Response>,
    busy: BTreeSet<i32>,
    next_at: BTreeMap<i32, Instant>,
    metadata: Option<Arc<ClusterMetadata>>,
    /// The time of the next metadata request; `None` while one is running.
    refresh_at: Option<Instant>,
    /// The earliest time for that request.
    refresh_from: Instant,
}

impl Reader {
    pub(super) fn new(flow: &Arc<Flow>) -> Self {
        let settings = &flow.source.consumer;
        Self {
            flow: Arc::clone(flow),
            fetcher: BatchFetcher::new(settings.connector.clone(), settings.config.clone()),
            requests: JoinSet::new(),
            busy: BTreeSet::new(),
            next_at: BTreeMap::new(),
            metadata: None,
            refresh_at: Some(Instant::now()),
            refresh_from: Instant::now(),
        }
    }

    /// The time at which [`Self::send`] has to be called for the metadata's sake.
    pub(super) const fn refresh_at(&self) -> Option<Instant> {
        self.refresh_at
    }

    fn refresh_soon(&mut self) {
        self.refresh_at = self.refresh_at.map(|at| at.min(self.refresh_from));
    }

    /// Starts the requests that are due.
    pub(super) fn send(&mut self, partitions: &mut Partitions, now: Instant) {
        if !partitions.is_empty() && self.refresh_at.take_if(|at| *at <= now).is_some() {
            let mut topics: Vec<_> = partitions.keys().map(|it| Arc::clone(&it.topic)).collect();
            topics.dedup();
            let fetcher = self.fetcher.clone();
            self.requests
                .spawn(async move { Response::Metadata(fetcher.metadata(&topics).await) });
        }
        let Some(metadata) = self.metadata.clone() else {
            return;
        };
        let mut by_broker: BTreeMap<i32, Vec<Question>> = BTreeMap::new();
        for partition in partitions.values_mut() {
            if !metadata.topics.contains_key(&partition.source.topic) {
                self.refresh_soon();
                continue;
            }
            match partition.question(&metadata, now) {
                Ok(Some((broker, question))) => by_broker.entry(broker).or_default().push(question),
                Ok(None) => {}
                Err(error) => {
                    partition.unreadable(&error);
                    self.refresh_soon();
                }
            }
        }
        let config = &self.flow.source.consumer.config;
        let brokers: i32 = by_broker.len().max(1).saturate();
        let is_raised = config.max_partition_fetch_bytes > 1 << 20;
        let slot_bytes = if is_raised {
            config.max_partition_fetch_bytes
        } else {
            SLOT_BYTES
        };
        let max_bytes = (slot_bytes / brokers)
            .max(MIN_RESPONSE_BYTES)
            .min(config.fetch_max_bytes);
        for (broker, questions) in by_broker {
            if self.busy.insert(broker) {
                let request = Request {
                    flow: Arc::clone(&self.flow),
                    fetcher: self.fetcher.clone(),
                    metadata: Arc::clone(&metadata),
                    broker,
                    max_bytes,
                };
                self.requests
                    .spawn(request.run(questions, self.next_at.remove(&broker)));
            }
        }
    }

    /// Waits for a response. Cancel safe.
    pub(super) async fn next(&mut self) -> Response {
        match self.requests.join_next().await {
            Some(Ok(response)) => response,
            // The runtime is shutting down, or there is no request.
            Some(Err(_)) | None => std::future::pending().await,
        }
    }

    /// Passes `first` and all other responses that have arrived to their partitions, which must have no batches left.
    pub(super) fn receive(&mut self, mut first: Option<Response>, partitions: &mut Partitions) {
        while let Some(response) = first.take().or_else(|| self.requests.try_join_next()?.ok()) {
            match response {
                Response::Metadata(result) => self.refreshed(result, partitions),
                Response::Broker {
                    broker,
                    answers,
                    next_at,
                } => {
                    self.busy.remove(&broker);
                    self.next_at.insert(broker, next_at);
                    for (question, answer) in answers {
                        if matches!(answer, Answer::Failed(_) | Answer::OutOfRange { .. }) {
                            self.refresh_soon();
                        }
                        // While a leader changes, two brokers may have been asked for the partition.
                        let partition = partitions.get_mut(&question.position.partition);
                        if let Some(partition) = partition.filter(|it| !it.has_fetched()) {
                            partition.answered(&question, answer);
                        }
                    }
                }
            }
        }
    }

    fn refreshed(
        &mut self,
        result: Result<Arc<ClusterMetadata>, ClientError>,
        partitions: &mut Partitions,
    ) {
        let config = &self.flow.source.consumer.connector.config;
        let now = Instant::now();
        match result {
            Ok(metadata) => {
                self.metadata = Some(metadata);
                self.refresh_from = now + config.retry_backoff;
                self.refresh_at = Some(self.refresh_from.max(now + config.metadata_max_age));
            }
            Err(error) => {
                // The other partitions go on with the old metadata, and report their own errors.
                let is_known = |topic: &str| {
                    self.metadata
                        .as_ref()
                        .is_some_and(|it| it.topics.contains_key(topic))
                };
                let unknown = partitions
                    .values_mut()
                    .filter(|it| !is_known(&it.source.topic));
                unknown.for_each(|it| it.unreadable(&error));
                self.refresh_from = now + config.reconnect_backoff_max;
                self.refresh_at = Some(self.refresh_from);
            }
        }
    }
}

/// A request to one broker.
struct Request {
    flow: Arc<Flow>,
    fetcher: BatchFetcher,
    metadata: Arc<ClusterMetadata>,
    broker: i32,
    max_bytes: i32,
}

impl Request {
    async fn run(self, mut questions: Vec<Question>, not_before: Option<Instant>) -> Response {
        if let Some(time) = not_before.filter(|time| *time > Instant::now()) {
            sleep_until(time).await;
        }
        let mut next_at = Instant::now();
        let result = if questions.iter().any(|it| it.is_start) {
            questions.retain(|it| it.is_start);
            self.find_starts(&questions).await
        } else {
            questions.sort_by_key(|it| it.served);
            let result = self.fetch(&questions).await;
            if !result
                .as_ref()
                .is_ok_and(|answers| self.has_backlog(answers))
            {
                next_at += self.flow.writer.config.linger.max(PACE);
            }
            result
        };
        let failed = |error: ClientError| {
            questions
                .iter()
                .map(|_| Answer::Failed(error.clone()))
                .collect()
        };
        let answers = result.unwrap_or_else(failed);
        Response::Broker {
            broker: self.broker,
            answers: questions.into_iter().zip(answers).collect(),
            next_at,
        }
    }

    /// Whether the response was limited by its size, or nearly so.
    fn has_backlog(&self, answers: &[Answer]) -> bool {
        let sizes = answers.iter().filter_map(|answer| match answer {
            Answer::Fetched(outcome) => Some(outcome.batches.as_ref()?.bytes().len()),
            _ => None,
        });
        let limit = self
            .max_bytes
            .min(self.flow.source.consumer.config.max_partition_fetch_bytes);
        sizes.sum::<usize>() >= (limit / 2).saturate()
    }

    async fn find_starts(&self, questions: &[Question]) -> Result<Vec<Answer>, ClientError> {
        let config = &self.flow.source.consumer.config;
        let spec = match config.auto_offset_reset {
            AutoOffsetReset::Latest => OffsetSpec::Latest,
            AutoOffsetReset::Earliest | AutoOffsetReset::None => OffsetSpec::Earliest,
        };
        let partitions: Vec<_> = questions.iter().map(|it| &it.position.partition).collect();
        let found = self
            .fetcher
            .offsets(self.broker, &partitions, spec, config.isolation)
            .await?;
        let committed = super::start_group::offsets(&self.flow).await?;
        let answer = |partition| match (committed.get(partition), found.get(partition)) {
            (Some(offset), _) => Answer::Committed(*offset),
            (None, Some(offset)) => Answer::Start(*offset),
            (None, None) => no_offset(),
        };
        Ok(partitions.into_iter().map(answer).collect())
    }

    async fn fetch(&self, questions: &[Question]) -> Result<Vec<Answer>, ClientError> {
        let wanted: Vec<_> = questions.iter().map(|it| it.position.clone()).collect();
        let outcomes = self
            .fetcher
            .fetch(&self.metadata, self.broker, &wanted, self.max_bytes)
            .await?;
        let is_outside = |error: &ClientError| error.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE);
        let outside = wanted
            .iter()
            .zip(&outcomes)
            .filter(|(_, it)| it.as_ref().is_err_and(is_outside));
        let outside: Vec<_> = outside.map(|(position, _)| &position.partition).collect();
        let bounds = self.bounds(&outside).await;
        let answers =
            wanted
                .iter()
                .zip(outcomes)
                .map(|(position, outcome)| match (outcome, &bounds) {
                    (Ok(outcome), _) => Answer::Fetched(outcome),
                    (Err(error), _) if !is_outside(&error) => Answer::Failed(error),
                    (Err(_), Err(error)) => Answer::Failed(error.clone()),
                    (Err(_), Ok([starts, ends])) => {
                        let range = starts
                            .get(&position.partition)
                            .zip(ends.get(&position.partition));
                        range.map_or_else(no_offset, |(&start, &end)| Answer::OutOfRange {
                            start,
                            end,
                        })
                    }
                });
        Ok(answers.collect())
    }

    /// The log start offsets and high watermarks of `partitions`.
    async fn bounds(
        &self,
        partitions: &[&TopicPartition],
    ) -> Result<[BTreeMap<TopicPartition, i64>; 2], ClientError> {
        if partitions.is_empty() {
            return Ok(Default::default());
        }
        let find = |spec| {
            self.fetcher
                .offsets(self.broker, partitions, spec, Isolation::ReadUncommitted)
        };
        Ok([
            find(OffsetSpec::Earliest).await?,
            find(OffsetSpec::Latest).await?,
        ])
    }
}

const fn no_offset() -> Answer {
    Answer::Failed(ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE))
}
