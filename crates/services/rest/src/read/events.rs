//! Server-sent events with the records of a topic or a partition.
//!
//! The stream fetches only when the connection takes more bytes, so a client that has stopped reading costs a constant amount of memory.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use axum::response::Response;
use futures_util::{StreamExt, stream};
use ottla_client::{AutoOffsetReset, Consumer, ConsumerConfig, Isolation, admin::OffsetQuery};
use serde::Deserialize;
use tokio::{task::coop::consume_budget, time::Instant};

use super::{Feed, IsolationLevel, Renderer, event_id::EventId};
use crate::{
    call::{Call, Pass},
    caller::Caller,
    error::{Refusal, Result, refusal},
    limits::Claim,
    media::{self, Format},
    proxy::Shared,
    response,
    topics::Topic,
};

pub(crate) const LAST_EVENT_ID: &str = "last-event-id";
/// The number of partitions of a stream. Their offsets must fit into the header Last-Event-ID.
const MAX_PARTITIONS: usize = 1000;
/// The number of partitions up to which each event has an id. With more, only the last event of each chunk has one.
const MAX_PARTITIONS_FOR_ALL_IDS: usize = 100;
const CHUNK_BYTES: usize = 64 << 10;
/// The longest silence. Proxies close connections without traffic.
const HEARTBEAT: Duration = Duration::from_secs(15);
/// The interval in which the topic is checked for new partitions, and for its deletion.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
const POLL_TIME: Duration = Duration::from_secs(1);
/// The pauses before a client connects again: usually, and after an error that is likely to recur.
const RETRY_MS: [u32; 2] = [500, 10_000];

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Parameters {
    from: Option<String>,
    format: Option<Format>,
    #[serde(default)]
    headers: bool,
    #[serde(default)]
    isolation_level: IsolationLevel,
}

struct Events {
    shared: Arc<Shared>,
    caller: Arc<Caller>,
    topic: Topic,
    /// `None` for all partitions.
    partition: Option<i32>,
    isolation: Isolation,
    consumer: Consumer,
    feed: Feed,
    renderer: Renderer,
    /// The position after the events so far.
    id: EventId,
    checked: Instant,
    pass: Pass,
    /// The memory of the last chunk, which the connection may not have taken yet.
    unread: Claim,
    _claim: Claim,
}

pub(crate) async fn open(call: &Call<'_>, name: &str, partition: Option<i32>) -> Result<Response> {
    let (parameters, caller) = (call.query::<Parameters>()?, &call.caller);
    let (claim, topic) = (call.stream_claim()?, caller.topics.describe(name).await?);
    partition.map(|it| topic.partition(it)).transpose()?;
    let last_id = call
        .head
        .headers
        .get(LAST_EVENT_ID)
        .filter(|it| !it.is_empty());
    let from = last_id
        .map(|it| it.to_str().unwrap_or_default())
        .or(parameters.from.as_deref());
    let (offsets, others) = start(from.unwrap_or("latest"), &topic, partition)?;
    let config = ConsumerConfig {
        // A position that no longer exists is an error, since any other would skip records or repeat them.
        auto_offset_reset: AutoOffsetReset::None,
        ..super::consumer_config(parameters.isolation_level)
    };
    let format = parameters.format.or_else(|| call.accept.formats().next());
    let mut events = Box::new(Events {
        shared: Arc::clone(call.shared),
        caller: Arc::clone(caller),
        partition,
        isolation: config.isolation,
        consumer: Consumer::new(caller.connector(), config),
        feed: Feed::new(&call.shared.limits),
        renderer: Renderer::new(caller, format.unwrap_or_default(), parameters.headers)?,
        id: EventId {
            topic: topic.id,
            offsets,
        },
        topic,
        checked: Instant::now(),
        pass: call.pass(),
        unread: call
            .shared
            .limits
            .response_bytes
            .claim(&caller.account, 0)?,
        _claim: claim,
    });
    events.assign(others).await?;
    // The first id fixes the start, so that a client which reconnects before the first record misses none.
    let first = format!("retry: {}\nid: {}\n\n", RETRY_MS[0], events.id);
    let chunks = stream::unfold(Some(events), async |events| {
        let mut events = events?;
        Some(match events.next_chunk().await {
            Ok(chunk) => (chunk, Some(events)),
            Err(refusal) => (failure(&refusal), None),
        })
    });
    Ok(response::stream(
        media::EVENTS,
        stream::iter([first]).chain(chunks),
    ))
}

/// The last event of a stream that has failed.
pub(crate) fn failure(refusal: &Refusal) -> String {
    let retry = RETRY_MS[usize::from(!refusal.is_temporary())];
    format!(
        "retry: {retry}\nevent: failure\ndata: {}\n\n",
        refusal.to_json()
    )
}

/// The offsets that `from` names, and the start of the other partitions.
fn start(
    from: &str,
    topic: &Topic,
    partition: Option<i32>,
) -> Result<(BTreeMap<i32, i64>, OffsetQuery)> {
    let offsets = match (
        from,
        partition.zip(from.parse().ok().filter(|it| *it >= 0)),
        EventId::parse(from),
    ) {
        ("latest", ..) => return Ok((BTreeMap::new(), OffsetQuery::Latest)),
        ("earliest", ..) => BTreeMap::new(),
        (_, Some(offset), _) => BTreeMap::from([offset]),
        (_, _, Some(id)) if id.topic != topic.id => {
            return Err(refusal!(
                ILLEGAL_STATE,
                "The event id is from another topic, or the topic was deleted and created again"
            ));
        }
        (_, _, Some(mut id)) => {
            id.offsets
                .retain(|index, _| partition.is_none_or(|it| it == *index));
            id.offsets
                .keys()
                .try_for_each(|it| topic.partition(*it).map(drop))?;
            id.offsets
        }
        _ => {
            return Err(refusal!(
                BAD_REQUEST,
                "A stream starts from earliest, latest or the id of an event. That of one partition also takes an offset"
            ));
        }
    };
    Ok((offsets, OffsetQuery::Earliest))
}

impl Events {
    /// Begins to read the partitions that the consumer lacks. Those without an offset in the id begin at `start`.
    async fn assign(&mut self, start: OffsetQuery) -> Result<()> {
        let indexes = self.topic.partitions.iter().map(|it| it.index);
        let indexes = indexes.filter(|index| self.partition.is_none_or(|it| it == *index));
        let partitions = Vec::from_iter(indexes.map(|it| self.topic.key(it)));
        if partitions.len() > MAX_PARTITIONS {
            return Err(refusal!(
                INVALID,
                "A stream has at most {MAX_PARTITIONS} partitions. Read the events of single partitions"
            ));
        }
        if partitions.len() <= self.consumer.assignment().count() {
            return Ok(());
        }
        let unknown = partitions
            .iter()
            .filter(|it| !self.id.offsets.contains_key(&it.partition.0));
        let queries = unknown.map(|it| (it.clone(), start)).collect();
        let found = self.caller.topics.offsets(queries, self.isolation).await?;
        self.id
            .offsets
            .extend(found.iter().map(|(key, offset)| (key.partition.0, *offset)));
        self.consumer.assign(partitions);
        for (index, offset) in &self.id.offsets {
            let partition = self.topic.key(*index);
            if self.consumer.position(&partition).is_none() {
                self.consumer.seek(&partition, *offset);
            }
        }
        Ok(())
    }

    /// The next events, or a heartbeat.
    async fn next_chunk(&mut self) -> Result<String> {
        let start = Instant::now();
        loop {
            self.pass.renew(&self.shared).await?;
            let chunk = self.render().await?;
            self.unread.resize(chunk.len())?;
            if !chunk.is_empty() {
                return Ok(chunk);
            }
            // The feed is empty, so only markers and aborted records are between the last event and the consumer's positions.
            for (partition, position) in self.consumer.positions() {
                self.id
                    .offsets
                    .insert(partition.partition.0, position.offset);
            }
            if start.elapsed() >= HEARTBEAT {
                return Ok(format!("id: {}\n\n", self.id));
            }
            if self.checked.elapsed() >= CHECK_INTERVAL {
                self.check_topic().await?;
            }
            self.feed.extend(self.consumer.poll(POLL_TIME).await?);
        }
    }

    async fn check_topic(&mut self) -> Result<()> {
        let topic = self.caller.topics.describe(&self.topic.name).await?;
        if topic.id != self.topic.id {
            return Err(refusal!(
                ILLEGAL_STATE,
                "The topic was deleted and created again"
            ));
        }
        (self.topic, self.checked) = (topic, Instant::now());
        self.assign(OffsetQuery::Earliest).await
    }

    /// The events for the first records of the feed. A record that cannot be read is an error once it is the first (H2).
    async fn render(&mut self) -> Result<String> {
        let has_all_ids = self.id.offsets.len() <= MAX_PARTITIONS_FOR_ALL_IDS;
        let (mut chunk, mut count) = (String::new(), 0);
        while chunk.len() < CHUNK_BYTES {
            let length = chunk.len();
            match self.write_data(&mut chunk).await {
                Ok(true) => count += 1,
                Err(refusal) if count == 0 => return Err(refusal),
                Ok(false) | Err(_) => {
                    chunk.truncate(length);
                    break;
                }
            }
            match has_all_ids {
                true => chunk.extend(["id: ", &self.id.to_string(), "\n\n"]),
                false => chunk.push('\n'),
            }
            consume_budget().await;
        }
        if !has_all_ids && chunk.pop().is_some() {
            chunk.extend(["id: ", &self.id.to_string(), "\n\n"]);
        }
        self.shared.metrics.consumed.add(count);
        Ok(chunk)
    }

    /// Writes the line with the next record, and moves past it. Returns false if the feed is empty.
    async fn write_data(&mut self, chunk: &mut String) -> Result<bool> {
        let Some((partition, record)) = self.feed.peek()? else {
            return Ok(false);
        };
        chunk.push_str("data: ");
        self.renderer.write(chunk, partition, record).await?;
        chunk.push('\n');
        self.id
            .offsets
            .insert(partition.partition.0, record.offset.saturating_add(1));
        self.feed.advance();
        Ok(true)
    }
}
