//! The requests to a consumer instance.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, atomic::Ordering::Relaxed},
};

use axum::{
    http::StatusCode,
    response::{IntoResponse, Response},
};
use ottla_client::{OffsetAndMetadata, TopicPartition, admin::OffsetQuery};
use ottla_config::patterns::Patterns;
use serde::Deserialize;
use serde_json::{Value, json};
use tokio::time::Instant;

use super::{
    Instance,
    reader::{Offsets, Source, Wait, mixed_sources},
};
use crate::{
    call::Call,
    error::{Refusal, Result, code, refusal},
    json::{Lenient, List, Time},
    media::Notation,
    read::{self, Page},
    response,
    route::Action,
    topics::check_name,
    upload::Upload,
};

/// The number of topics or partitions in a request.
const MAX_ITEMS: usize = 10_000;
const MAX_PATTERN_BYTES: usize = 4096;
/// The size of a compiled pattern.
const MAX_REGEX_BYTES: usize = 256 << 10;

#[derive(Deserialize)]
#[serde(
    deny_unknown_fields,
    expecting = "an object with `topics` or `topic_pattern`"
)]
struct Subscription {
    topics: Option<List<String, MAX_ITEMS>>,
    topic_pattern: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `partitions`")]
struct Partitions {
    partitions: List<Partition, MAX_ITEMS>,
}

#[derive(Deserialize)]
#[serde(
    deny_unknown_fields,
    expecting = "an object with `topic` and `partition`"
)]
struct Partition {
    topic: String,
    partition: Lenient<i32>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `offsets`")]
struct Commit {
    offsets: Option<List<Position, MAX_ITEMS>>,
}

#[derive(Deserialize)]
#[serde(
    deny_unknown_fields,
    expecting = "an object with `offsets` or `timestamps`"
)]
struct Seek {
    offsets: Option<List<Position, MAX_ITEMS>>,
    timestamps: Option<List<Moment, MAX_ITEMS>>,
}

#[derive(Deserialize)]
#[serde(
    deny_unknown_fields,
    expecting = "an object with `topic`, `partition` and `offset`"
)]
struct Position {
    topic: String,
    partition: Lenient<i32>,
    offset: Lenient<i64>,
    metadata: Option<String>,
}

#[derive(Deserialize)]
#[serde(
    deny_unknown_fields,
    expecting = "an object with `topic`, `partition` and `timestamp`"
)]
struct Moment {
    topic: String,
    partition: Lenient<i32>,
    timestamp: Time,
    metadata: Option<String>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct ReadParameters {
    timeout: Option<i64>,
    max_bytes: Option<i64>,
    #[serde(default)]
    headers: bool,
    #[serde(default)]
    notation: Notation,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct CommitParameters {
    /// A client may allow an answer before the commit is stored. It gets one afterwards all the same.
    #[serde(rename = "async")]
    _may_answer_early: Option<bool>,
}

pub(crate) async fn answer(
    call: &Call<'_>,
    instance: &Arc<Instance>,
    action: Action,
    upload: Upload,
) -> Result<Response> {
    match action {
        Action::Records => return records(call, instance).await,
        Action::Subscription => return Ok(response::json(&subscription(call, instance).await?)),
        Action::Assignment => return Ok(response::json(&assignment(instance).await?)),
        Action::Committed => return Ok(response::json(&committed(call, instance, upload).await?)),
        Action::Commit => {
            call.query::<CommitParameters>()?;
            let arrived = Instant::now();
            let offsets = call
                .body::<Commit>(upload, code::INVALID)
                .await?
                .offsets()?;
            instance
                .run(async move |mut reader| reader.commit(offsets, arrived).await)
                .await?;
            return Ok(response::json(&json!([])));
        }
        Action::Delete => call.shared.instances.close(instance).await,
        Action::Subscribe => {
            subscribe(
                call,
                instance,
                call.body::<Subscription>(upload, code::INVALID)
                    .await?
                    .source()?,
            )
            .await?
        }
        Action::Unsubscribe => subscribe(call, instance, None).await?,
        Action::Assign => subscribe(call, instance, assigned(call, upload).await?).await?,
        Action::Seek => {
            let (offsets, queries) = call.body::<Seek>(upload, code::INVALID).await?.targets()?;
            seek(call, instance, offsets, queries, None).await?;
        }
        Action::SeekToBeginning | Action::SeekToEnd => {
            let query = if action == Action::SeekToEnd {
                OffsetQuery::Latest
            } else {
                OffsetQuery::Earliest
            };
            let partitions = partitions(call, upload).await?;
            let for_all = partitions.is_empty().then_some(query);
            let queries = partitions.into_iter().map(|it| (it, query)).collect();
            seek(call, instance, BTreeMap::new(), queries, for_all).await?;
        }
    }
    Ok(StatusCode::NO_CONTENT.into_response())
}

async fn records(call: &Call<'_>, instance: &Arc<Instance>) -> Result<Response> {
    let parameters: ReadParameters = call.query()?;
    call.accept.check_format(instance.format)?;
    let mut page = Page::new(call, parameters.max_bytes, None)?;
    // The server drops this request if its client goes away.
    let request = Arc::new(());
    let (watched, own, shared) = (
        Arc::downgrade(&request),
        Arc::clone(instance),
        Arc::clone(call.shared),
    );
    let wait = Wait {
        deadline: Instant::now() + read::timeout(parameters.timeout, instance.timeout),
        min_bytes: instance.min_bytes,
        is_abandoned: move || watched.strong_count() == 0 || own.is_closed.load(Relaxed),
    };
    let read = instance.run(async move |mut reader| {
        shared.metrics.rewinds.add(reader.settle().await.into());
        reader
            .renderer
            .configure(parameters.headers, parameters.notation);
        let receipt = reader.read(&mut page, wait).await?;
        Ok((page, receipt))
    });
    let (page, receipt) = read.await?;
    let mut response = page.into_response(instance.format, &call.shared.metrics);
    if let Some(receipt) = receipt {
        response.extensions_mut().insert(receipt);
    }
    Ok(response)
}

async fn subscribe(call: &Call<'_>, instance: &Instance, source: Option<Source>) -> Result<()> {
    let topics = &call.caller.topics;
    let counts = match source.as_ref().filter(|_| instance.starts_at_latest) {
        Some(Source::Topics(names)) => Some(topics.partition_counts(Some(names)).await?),
        Some(Source::Pattern(_)) => Some(topics.partition_counts(None).await?),
        Some(Source::Assigned(_)) | None => None,
    };
    let changed = instance.run(async move |mut reader| {
        match source {
            Some(source) => reader.subscribe(source, counts).await?,
            None => reader.unsubscribe().await,
        }
        Ok(())
    });
    changed.await
}

async fn subscription(call: &Call<'_>, instance: &Instance) -> Result<Value> {
    let topics = match instance
        .run(async |reader| Ok(reader.source.clone()))
        .await?
    {
        Some(Source::Topics(topics)) => topics.iter().map(|it| &**it).collect(),
        Some(Source::Pattern(pattern)) => {
            let listed = call.caller.admin.list_topics().await?.into_iter();
            listed
                .filter(|it| !it.is_internal && pattern.matches(&it.name))
                .map(|it| it.name)
                .collect()
        }
        Some(Source::Assigned(_)) | None => json!([]),
    };
    Ok(json!({"topics": topics}))
}

async fn assignment(instance: &Instance) -> Result<Value> {
    let describe = |it: &TopicPartition| json!({"topic": &*it.topic, "partition": it.partition.0});
    let partitions = instance
        .run(async move |reader| Ok(Value::from_iter(reader.consumer.assignment().map(describe))));
    Ok(json!({"partitions": partitions.await?}))
}

async fn committed(call: &Call<'_>, instance: &Instance, upload: Upload) -> Result<Value> {
    let partitions = partitions(call, upload).await?;
    let found =
        instance.run(async move |reader| Ok(reader.consumer.committed(&partitions).await?));
    let offsets = found.await?.into_iter().map(|(key, it)| {
        json!({"topic": &*key.topic, "partition": key.partition.0, "offset": it.offset, "metadata": it.metadata})
    });
    Ok(json!({"offsets": Value::from_iter(offsets)}))
}

/// Moves to `offsets`, and to the results of `queries`. `for_all` is a query for each partition of the instance.
async fn seek(
    call: &Call<'_>,
    instance: &Instance,
    mut offsets: BTreeMap<TopicPartition, i64>,
    mut queries: Vec<(TopicPartition, OffsetQuery)>,
    for_all: Option<OffsetQuery>,
) -> Result<()> {
    let caller = Arc::clone(&call.caller);
    let moved = instance.run(async move |mut reader| {
        if let Some(query) = for_all {
            queries.extend(reader.consumer.assignment().map(|it| (it.clone(), query)));
        }
        reader.check_assigned(offsets.keys())?;
        reader.check_assigned(queries.iter().map(|it| &it.0))?;
        offsets.extend(caller.topics.offsets(queries, reader.isolation).await?);
        reader.seek(&offsets);
        Ok(())
    });
    moved.await
}

/// The partitions in a body, in order and without repeats.
async fn partitions(call: &Call<'_>, upload: Upload) -> Result<Vec<TopicPartition>> {
    let named = call
        .body::<Partitions>(upload, code::INVALID)
        .await?
        .partitions
        .0;
    let partitions = named.iter().map(|it| key(&it.topic, it.partition));
    Ok(Vec::from_iter(partitions.collect::<Result<BTreeSet<_>>>()?))
}

/// The source for the partitions in a body, all of which must exist.
async fn assigned(call: &Call<'_>, upload: Upload) -> Result<Option<Source>> {
    let partitions = partitions(call, upload).await?;
    let highest = BTreeMap::from_iter(
        partitions
            .iter()
            .map(|it| (Arc::clone(&it.topic), it.partition.0)),
    );
    for (name, index) in highest {
        call.caller.topics.describe(&name).await?.partition(index)?;
    }
    Ok((!partitions.is_empty()).then_some(Source::Assigned(partitions)))
}

fn key(topic: &str, partition: Lenient<i32>) -> Result<TopicPartition> {
    check_name(topic)?;
    match partition.0 {
        index @ 0.. => Ok(TopicPartition::new(topic, index)),
        index => Err(refusal!(
            NO_PARTITION,
            "Partition {index} of topic {topic} not found"
        )),
    }
}

impl Subscription {
    /// `None` for an empty list, which ends the subscription.
    fn source(self) -> Result<Option<Source>> {
        match (self.topics, self.topic_pattern) {
            (Some(topics), None) => {
                topics.0.iter().try_for_each(|it| check_name(it))?;
                let topics = BTreeSet::from_iter(topics.0.into_iter().map(Arc::from));
                Ok((!topics.is_empty()).then(|| Source::Topics(Vec::from_iter(topics))))
            }
            (None, Some(pattern)) => Ok(Some(Source::Pattern(whole_names(&pattern)?))),
            (Some(_), Some(_)) => Err(mixed_sources()),
            (None, None) => Err(refusal!(
                INVALID,
                "A subscription needs topics or topic_pattern"
            )),
        }
    }
}

/// An expression that matches the names which `pattern` matches as a whole.
fn whole_names(pattern: &str) -> Result<Patterns> {
    if pattern.len() > MAX_PATTERN_BYTES {
        return Err(refusal!(
            INVALID,
            "topic_pattern exceeds {MAX_PATTERN_BYTES} bytes"
        ));
    }
    Patterns::single(pattern, MAX_REGEX_BYTES)
        .map_err(|reason| refusal!(INVALID, "topic_pattern is invalid: {reason}"))
}

impl Commit {
    /// The offsets to store. The request names the last record that was processed, and the group stores the next one.
    fn offsets(self) -> Result<Option<Offsets>> {
        let entry = |it: Position| {
            let next = it.offset.0.checked_add(1).filter(|it| *it >= 0);
            let mut offset =
                OffsetAndMetadata::new(next.ok_or_else(|| invalid_offset(it.offset.0))?);
            offset.metadata = it.metadata.unwrap_or_default();
            Ok((key(&it.topic, it.partition)?, offset))
        };
        self.offsets
            .map(|it| it.0.into_iter().map(entry).collect())
            .transpose()
    }
}

type Targets = (
    BTreeMap<TopicPartition, i64>,
    Vec<(TopicPartition, OffsetQuery)>,
);

impl Seek {
    fn targets(self) -> Result<Targets> {
        if self.offsets.is_none() && self.timestamps.is_none() {
            return Err(refusal!(INVALID, "A seek needs offsets or timestamps"));
        }
        let check = |metadata: Option<String>| match metadata.is_some_and(|it| !it.is_empty()) {
            true => Err(refusal!(INVALID, "Only a commit stores metadata")),
            false => Ok(()),
        };
        let mut targets = Targets::default();
        for it in self.offsets.into_iter().flat_map(|it| it.0) {
            check(it.metadata)?;
            if it.offset.0 < 0 {
                return Err(invalid_offset(it.offset.0));
            }
            targets.0.insert(key(&it.topic, it.partition)?, it.offset.0);
        }
        for it in self.timestamps.into_iter().flat_map(|it| it.0) {
            check(it.metadata)?;
            targets.1.push((
                key(&it.topic, it.partition)?,
                OffsetQuery::Timestamp(it.timestamp.0),
            ));
        }
        Ok(targets)
    }
}

fn invalid_offset(offset: i64) -> Refusal {
    refusal!(INVALID, "No record can have the offset {offset}")
}
