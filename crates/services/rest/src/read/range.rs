//! Reads a range of a partition by offset. The proxy keeps no position, so any proxy can answer, and a request can be repeated.

use std::{
    sync::{Arc, Weak},
    time::Duration,
};

use axum::response::Response;
use ottla_client::{
    ClientError, ConsumerConfig, ErrorCode, Isolation, TopicPartition, Uuid,
    admin::OffsetQuery,
    relay::{BatchFetcher, FetchOutcome, FetchPosition, Retries},
};
use parking_lot::Mutex;
use serde::Deserialize;
use tokio::time::{Instant, sleep};

use super::{
    DEFAULT_TIMEOUT, FETCH_BYTES, Feed, IsolationLevel, NEXT_OFFSET, Page, Renderer, TOPIC_ID,
};
use crate::{
    backend::CALL_TIMEOUT,
    call::Call,
    caller::Caller,
    error::{Refusal, Result, code, refusal},
    media::{Format, Notation},
    topics::BACKOFF,
};

/// The number of unused fetchers that a login keeps, with their connections.
const MAX_IDLE_FETCHERS: usize = 16;
/// The time after which an unused fetcher is closed. Until then, brokers count it as a reader of its topic, which delays a repartition.
const IDLE_TIME: Duration = Duration::from_secs(2);
/// The longest wait of one Fetch request. A leader that has been replaced is noticed after it.
const MAX_FETCH_WAIT: Duration = Duration::from_secs(2);

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Parameters {
    offset: Option<i64>,
    topic_id: Option<String>,
    count: Option<usize>,
    max_bytes: Option<i64>,
    timeout: Option<i64>,
    format: Option<Format>,
    #[serde(default)]
    headers: bool,
    #[serde(default)]
    notation: Notation,
    #[serde(default)]
    isolation_level: IsolationLevel,
}

/// The unused fetchers of one login. Each read has one of its own, since a waiting Fetch request blocks its connection.
#[derive(Debug, Default)]
pub(crate) struct Fetchers(Mutex<Pool>);

#[derive(Debug, Default)]
struct Pool {
    idle: Vec<Idle>,
    /// Whether a task closes the fetchers that stay unused.
    is_watched: bool,
}

#[derive(Debug)]
struct Idle {
    topic: Uuid,
    isolation: Isolation,
    fetcher: BatchFetcher,
    since: Instant,
}

impl Fetchers {
    fn take(caller: &Caller, topic: Uuid, config: ConsumerConfig) -> BatchFetcher {
        let idle = &mut caller.fetchers.0.lock().idle;
        match idle
            .iter()
            .rposition(|it| it.topic == topic && it.isolation == config.isolation)
        {
            Some(place) => idle.remove(place).fetcher,
            None => BatchFetcher::new(caller.readers.clone(), config),
        }
    }

    fn put(caller: &Arc<Caller>, topic: Uuid, isolation: Isolation, fetcher: BatchFetcher) {
        let mut pool = caller.fetchers.0.lock();
        if pool.idle.len() == MAX_IDLE_FETCHERS {
            pool.idle.remove(0);
        }
        pool.idle.push(Idle {
            topic,
            isolation,
            fetcher,
            since: Instant::now(),
        });
        if !std::mem::replace(&mut pool.is_watched, true) {
            tokio::spawn(Self::close_unused(Arc::downgrade(caller)));
        }
    }

    async fn close_unused(caller: Weak<Caller>) {
        loop {
            sleep(IDLE_TIME / 4).await;
            let Some(caller) = caller.upgrade() else {
                return;
            };
            let mut pool = caller.fetchers.0.lock();
            pool.idle.retain(|it| it.since.elapsed() < IDLE_TIME);
            pool.is_watched = !pool.idle.is_empty();
            if !pool.is_watched {
                return;
            }
        }
    }
}

pub(crate) async fn read(call: &Call<'_>, name: &str, index: i32) -> Result<Response> {
    let (parameters, caller) = (call.query::<Parameters>()?, &call.caller);
    if parameters.count == Some(0) {
        return Err(refusal!(BAD_REQUEST, "count must be at least 1"));
    }
    let format = parameters
        .format
        .or_else(|| call.accept.formats().next())
        .unwrap_or_default();
    call.accept.check_format(format)?;
    let (_claim, config) = (
        call.stream_claim()?,
        super::consumer_config(parameters.isolation_level),
    );
    let (topic, isolation) = (caller.topics.describe(name).await?, config.isolation);
    let topic_id = topic.metadata.id;
    let id = topic.metadata.id.to_string();
    if parameters.topic_id.is_some_and(|it| it != id) {
        return Err(refusal!(
            ILLEGAL_STATE,
            "Topic {name} has the id {id}. It may have been repartitioned, or deleted and created again"
        ));
    }
    let partition = topic.key(topic.partition(index)?.index);
    let offset = match parameters.offset {
        Some(offset) => offset,
        None => {
            caller
                .topics
                .offset(&partition, OffsetQuery::Earliest, isolation)
                .await?
        }
    };
    let mut page = Page::new(call, parameters.max_bytes, parameters.count)?;
    let mut renderer = Renderer::new(call, format)?;
    renderer.configure(parameters.headers, parameters.notation);
    let mut reader = Reader {
        renderer,
        feed: Feed::new(call)?,
        fetcher: Fetchers::take(caller, topic_id, config),
        topic_id,
        deadline: Instant::now() + super::timeout(parameters.timeout, DEFAULT_TIMEOUT),
        partition,
        offset,
    };
    let filled = reader.fill(&mut page).await;
    reader.feed.clear();
    Fetchers::put(caller, topic_id, isolation, reader.fetcher);
    if filled
        .as_ref()
        .is_err_and(|it| it.code == code::OUT_OF_RANGE)
    {
        let find = |query| caller.topics.offset(&reader.partition, query, isolation);
        let (first, next) = (
            find(OffsetQuery::Earliest).await?,
            find(OffsetQuery::Latest).await?,
        );
        let refusal = refusal!(
            OUT_OF_RANGE,
            "The partition begins at offset {first}, and ends at {next}"
        );
        return Err(refusal.at(&reader.partition, reader.offset));
    }
    filled?;
    let mut response = page.into_response(format, &call.shared.metrics);
    let (headers, id) = (response.headers_mut(), id.try_into());
    headers.insert(NEXT_OFFSET, reader.offset.into());
    headers.insert(
        TOPIC_ID,
        id.map_err(|error| Refusal::new(code::INTERNAL, error))?,
    );
    Ok(response)
}

struct Reader {
    feed: Feed,
    topic_id: Uuid,
    fetcher: BatchFetcher,
    renderer: Renderer,
    partition: TopicPartition,
    /// The first offset that the page does not cover.
    offset: i64,
    /// The end of the wait for the first record.
    deadline: Instant,
}

impl Reader {
    /// Reads until the page is full or the partition ends. At the end of the partition, an empty page waits for a record.
    async fn fill(&mut self, page: &mut Page) -> Result<()> {
        loop {
            let outcome = match self.fetch(page.is_empty()).await {
                Ok(outcome) => outcome,
                Err(refusal) => return page.end_with(refusal),
            };
            let start = self.offset;
            let feed = &mut self.feed;
            // Markers and aborted transactions move the offset without a record.
            let end = outcome.batches.as_ref().and_then(|it| it.next_offset());
            feed.extend(outcome.batches);
            page.fill(feed, &mut self.renderer).await?;
            let unread = feed.first_offsets().next().map(|(_, offset)| offset);
            self.offset = unread.or(end).unwrap_or(start).max(start);
            let has_more = self.offset > start && outcome.end.is_some_and(|end| self.offset < end);
            let is_late = Instant::now()
                >= self.deadline
                    + if has_more {
                        MAX_FETCH_WAIT
                    } else {
                        Duration::ZERO
                    };
            if page.is_full || is_late || (!page.is_empty() && !has_more) {
                return Ok(());
            }
        }
    }

    /// Fetches once. The first fetch of a response is repeated after transient errors, such as a change of the leader.
    async fn fetch(&self, is_first: bool) -> Result<FetchOutcome> {
        let attempt = async || {
            let left = self.deadline.saturating_duration_since(Instant::now());
            let wait = if is_first {
                MAX_FETCH_WAIT
            } else {
                Duration::ZERO
            };
            self.fetch_once(wait.min(left)).await
        };
        let retries = Retries::new(CALL_TIMEOUT, BACKOFF);
        let fetched = retries
            .run(|error| is_first && may_pass(error), attempt)
            .await;
        fetched.map_err(|error| Refusal::from(error).at(&self.partition, self.offset))
    }

    async fn fetch_once(&self, wait: Duration) -> std::result::Result<FetchOutcome, ClientError> {
        if self.offset < 0 {
            return Err(ClientError::api(ErrorCode::OFFSET_OUT_OF_RANGE));
        }
        let TopicPartition { topic, partition } = &self.partition;
        let metadata = self.fetcher.metadata(&[Arc::clone(topic)]).await?;
        ClientError::check(
            metadata
                .topics
                .get(topic)
                .map_or(ErrorCode::NONE, |it| it.error),
            None,
        )?;
        if metadata
            .topics
            .get(topic)
            .is_some_and(|it| it.id != self.topic_id)
        {
            return Err(ClientError::api_with(
                ErrorCode::INCONSISTENT_TOPIC_ID,
                Some("The topic was replaced during the read"),
            ));
        }
        let leader = metadata
            .partition(topic, partition.0)
            .map(|it| it.leader)
            .filter(|it| *it >= 0);
        let leader = leader.ok_or(ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE))?;
        let wanted = [FetchPosition::new(
            self.partition.clone(),
            self.offset,
            None,
        )];
        let fetcher = self.fetcher.with_max_wait(wait);
        let mut outcomes = fetcher
            .fetch(&metadata, leader, &wanted, FETCH_BYTES)
            .await?;
        outcomes.pop().unwrap_or(Err(ClientError::Disconnected))
    }
}

fn may_pass(error: &ClientError) -> bool {
    match error.code() {
        Some(ErrorCode::OFFSET_OUT_OF_RANGE | ErrorCode::INCONSISTENT_TOPIC_ID) => false,
        Some(ErrorCode::FENCED_LEADER_EPOCH) => true,
        // The code is retriable for a producer, but a damaged log stays damaged.
        Some(ErrorCode::CORRUPT_MESSAGE) => false,
        _ => error.is_transient(),
    }
}
