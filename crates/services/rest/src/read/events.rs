//! Server-sent events with the records of a topic or a partition.
//!
//! A task fetches and renders the records, and passes the text to the connection in small pieces. While its client does not read, it gives
//! up the fetched records if memory is scarce, and fetches them again later (H4).

mod place;

use std::{io, sync::Arc, time::Duration};

use axum::response::Response;
use bytes::Bytes;
use futures_util::stream;
use ottla_client::{AutoOffsetReset, Consumer, ConsumerConfig};
use ottla_types::extensions::names::EVENT_STREAM;
use serde::Deserialize;
use serde_json::json;
use tokio::{
    sync::mpsc,
    task::coop::consume_budget,
    time::{Instant, timeout},
};

use self::place::Place;
use super::{Feed, IsolationLevel, Renderer};
use crate::{
    call::{Call, Pass},
    caller::Caller,
    error::{Refusal, Result},
    limits::Claim,
    media::{self, Format, Notation},
    proxy::Shared,
    response,
};

pub(crate) const LAST_EVENT_ID: &str = "last-event-id";
/// The number of partitions up to which each event has an id. With more, only the last event of each chunk has one.
const MAX_PARTITIONS_FOR_ALL_IDS: usize = 100;
const CHUNK_BYTES: usize = 24 << 10;
/// The size of the pieces that the connection gets.
const PIECE_BYTES: usize = 16 << 10;
/// The size of the text that a stream may keep however long its client does not read.
const KEPT_BYTES: usize = 128 << 10;
/// The longest silence. Proxies close connections without traffic.
const HEARTBEAT: Duration = Duration::from_secs(15);
/// The interval in which the topic is checked for new partitions, and for its deletion.
const CHECK_INTERVAL: Duration = Duration::from_secs(5);
const POLL_TIME: Duration = Duration::from_secs(1);
/// The interval in which a stream whose client does not read checks whether others need its memory.
const STALL_CHECK: Duration = Duration::from_millis(100);
/// The time after which such a stream is broken off if it has more than [`KEPT_BYTES`] while memory is scarce.
const STALL_LIMIT: Duration = Duration::from_secs(2);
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
    notation: Notation,
    #[serde(default)]
    isolation_level: IsolationLevel,
}

struct Events {
    shared: Arc<Shared>,
    caller: Arc<Caller>,
    place: Place,
    consumer: Consumer,
    feed: Feed,
    renderer: Renderer,
    /// The id in the last event that had one.
    sent_id: String,
    checked: Instant,
    pass: Pass,
    /// The memory of the chunk that the connection has not taken yet.
    unread: Claim,
    _claim: Claim,
}

/// The end of a stream that cannot be told to its client.
struct BrokenOff;

pub(crate) async fn open(call: &Call<'_>, name: &str, partition: Option<i32>) -> Result<Response> {
    let (parameters, caller) = (call.query::<Parameters>()?, &call.caller);
    let (claim, topic) = (call.stream_claim()?, caller.topics.describe(name).await?);
    let last_id = call
        .head
        .headers
        .get(LAST_EVENT_ID)
        .filter(|it| !it.is_empty());
    let from = last_id
        .map(|it| it.to_str().unwrap_or_default())
        .or(parameters.from.as_deref());
    let config = ConsumerConfig {
        // A position that no longer exists is an error, since any other would skip records or repeat them.
        auto_offset_reset: AutoOffsetReset::None,
        ..super::consumer_config(parameters.isolation_level)
    };
    let format = parameters.format.or_else(|| call.accept.formats().next());
    let mut renderer = Renderer::new(call, format.unwrap_or_default())?;
    renderer.configure(parameters.headers, parameters.notation);
    let mut events = Box::new(Events {
        shared: Arc::clone(call.shared),
        caller: Arc::clone(caller),
        place: Place::new(from.unwrap_or("latest"), topic, partition, config.isolation)?,
        consumer: Consumer::new(caller.readers.clone().with_library(EVENT_STREAM), config),
        feed: Feed::new(call)?,
        renderer,
        sent_id: String::new(),
        checked: Instant::now(),
        pass: call.pass(),
        unread: call.response_claim()?,
        _claim: claim,
    });
    // The first id fixes the start, so that a client which reconnects before the first record misses none.
    let first = events
        .follow_topic()
        .await?
        .unwrap_or_else(|| events.position());
    let first = format!("retry: {}\n{first}", RETRY_MS[0]);
    let (sender, receiver) = mpsc::channel(1);
    let task = tokio::spawn(async move {
        tokio::select! {
            biased;
            () = sender.closed() => Err(BrokenOff),
            ended = events.run(first, &sender) => ended,
        }
    });
    let pieces = stream::unfold(Some((receiver, task)), async |state| {
        let (mut receiver, task) = state?;
        match receiver.recv().await {
            Some(piece) => Some((Ok(piece), Some((receiver, task)))),
            None if matches!(task.await, Ok(Ok(()))) => None,
            None => Some((
                Err(io::Error::other("the client has stopped reading")),
                None,
            )),
        }
    });
    Ok(response::stream(media::EVENTS, pieces))
}

/// The last event of a stream that has failed.
pub(crate) fn failure(refusal: &Refusal) -> String {
    let retry = RETRY_MS[usize::from(!refusal.is_temporary())];
    format!(
        "retry: {retry}\nevent: failure\ndata: {}\n\n",
        refusal.to_json()
    )
}

impl Events {
    async fn run(
        &mut self,
        first: String,
        sender: &mpsc::Sender<Bytes>,
    ) -> std::result::Result<(), BrokenOff> {
        self.send(first, sender).await?;
        loop {
            match self.next_chunk().await {
                Ok(chunk) => self.send(chunk, sender).await?,
                Err(refusal) => {
                    self.rewind();
                    return self.send(failure(&refusal), sender).await;
                }
            }
        }
    }

    async fn send(
        &mut self,
        chunk: String,
        sender: &mpsc::Sender<Bytes>,
    ) -> std::result::Result<(), BrokenOff> {
        let mut is_rewound = false;
        for piece in chunk.as_bytes().chunks(PIECE_BYTES) {
            let start = Instant::now();
            let place = loop {
                if let Ok(place) = timeout(STALL_CHECK, sender.reserve()).await {
                    break place.map_err(|_| BrokenOff)?;
                }
                if chunk.len() > KEPT_BYTES
                    && start.elapsed() >= STALL_LIMIT
                    && self.unread.is_scarce()
                {
                    return Err(BrokenOff);
                }
                if !is_rewound && self.feed.is_memory_scarce(&self.shared.limits) {
                    self.rewind();
                    is_rewound = true;
                }
            };
            place.send(Bytes::copy_from_slice(piece));
        }
        self.unread.clear();
        Ok(())
    }

    /// Drops all fetched records, and makes the consumer continue at the id.
    fn rewind(&mut self) {
        let Place { topic, id, .. } = &self.place;
        self.feed.clear();
        self.consumer.discard_prefetched();
        for (index, offset) in &id.offsets {
            self.consumer
                .seek_in(&topic.key(*index), *offset, Some(id.topic));
        }
    }

    /// An event with the current id. Firefox and some libraries forget the id of an event without data.
    fn position(&mut self) -> String {
        self.sent_id = self.place.id.to_string();
        format!("event: position\nid: {}\ndata: {{}}\n\n", self.sent_id)
    }

    /// Reads all partitions that the topic has by now. Returns an event if it has been repartitioned.
    async fn follow_topic(&mut self) -> Result<Option<String>> {
        let time = self.place.follow_replacement()?;
        if self.place.complete(&self.caller.topics).await?
            || self.consumer.assignment().next().is_none()
        {
            let Place { topic, id, .. } = &self.place;
            self.consumer
                .assign(id.offsets.keys().map(|it| topic.key(*it)));
            self.rewind();
        }
        Ok(time.map(|time| {
            let message = "The topic was replaced, as by a repartition, so its offsets have changed. The stream goes on by time: it may \
                repeat records, and leaves out records with older timestamps.";
            self.sent_id = self.place.id.to_string();
            format!("event: repartition\nid: {}\ndata: {}\n\n", self.sent_id, json!({"message": message, "from": time}))
        }))
    }

    async fn check_topic(&mut self) -> Result<Option<String>> {
        self.place.topic = self.caller.topics.describe(&self.place.topic.name).await?;
        self.checked = Instant::now();
        self.follow_topic().await
    }

    /// The next events, or a heartbeat.
    async fn next_chunk(&mut self) -> Result<String> {
        let start = Instant::now();
        self.place.advance_time(&self.caller.topics).await;
        loop {
            self.pass.renew(&self.shared).await?;
            let chunk = self.render().await?;
            self.unread.resize(chunk.capacity())?;
            if !chunk.is_empty() {
                return Ok(chunk);
            }
            // The feed is empty, so only markers and aborted records are between the last event and the consumer's positions.
            for (partition, position) in self.consumer.positions() {
                self.place
                    .id
                    .offsets
                    .insert(partition.partition.0, position.offset);
            }
            self.place.advance_time(&self.caller.topics).await;
            let waited = start.elapsed();
            if waited >= POLL_TIME && self.place.id.to_string() != self.sent_id {
                return Ok(self.position());
            } else if waited >= HEARTBEAT {
                return Ok(":\n\n".to_owned());
            }
            if self.checked.elapsed() >= CHECK_INTERVAL
                && let Some(event) = self.check_topic().await?
            {
                return Ok(event);
            }
            match self.consumer.poll(POLL_TIME).await {
                Ok(fetched) => self.feed.extend(fetched),
                // The consumer fails if its topic has been replaced.
                Err(error) => return self.check_topic().await?.ok_or_else(|| error.into()),
            }
        }
    }

    /// The events for the first records of the feed. A record that cannot be read is an error once it is the first (H2).
    async fn render(&mut self) -> Result<String> {
        let has_all_ids = self.place.id.offsets.len() <= MAX_PARTITIONS_FOR_ALL_IDS;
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
                true => self.end_with_id(&mut chunk),
                false => chunk.push('\n'),
            }
            consume_budget().await;
        }
        if !has_all_ids && chunk.pop().is_some() {
            self.end_with_id(&mut chunk);
        }
        self.shared.metrics.consumed.add(count);
        chunk.shrink_to_fit();
        Ok(chunk)
    }

    fn end_with_id(&mut self, event: &mut String) {
        self.sent_id = self.place.id.to_string();
        event.extend(["id: ", &self.sent_id, "\n\n"]);
    }

    /// Writes the line with the next record, and moves past it. Returns false if the feed is empty.
    async fn write_data(&mut self, chunk: &mut String) -> Result<bool> {
        let Some((partition, record)) = self.feed.peek()? else {
            return Ok(false);
        };
        chunk.push_str("data: ");
        self.renderer.write(chunk, partition, record).await?;
        chunk.push('\n');
        self.place
            .pass(partition.partition.0, record.offset, record.timestamp);
        self.feed.advance();
        Ok(true)
    }
}
