//! Copies the partitions of one link that this broker leads.
//!
//! One Fetch at a time goes to each broker of the source, and all of them together ask for at most [`MEMORY_BYTES`].

mod batches;
mod partition;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{Arc, Weak},
    time::Duration,
};

use futures_util::{
    FutureExt as _, StreamExt as _, future::LocalBoxFuture, stream::FuturesUnordered,
};
use ottla_client::{
    Admin, ClientError, ClusterMetadata, ConfigResource, Connection, ConsumerConfig, Decompressor,
    ErrorCode, Isolation, OffsetSpec, TopicPartition,
    relay::{BatchFetcher, FetchPosition},
};
use ottla_types::{Saturate, cluster_mirror::MirrorState, text::Escaped};
use tokio::time::{Instant, sleep, sleep_until};
use tracing::{debug, warn};

pub(crate) use self::partition::other_cluster;
use self::partition::{Answer, Partition, Round, source_error};
use crate::{
    AppendKind, Cause, Host, LocalTopic, Position, Problem, View,
    service::{Context, TICK},
    store::{Fact, Value},
};

const MEMORY_BYTES: u64 = 32 << 20;
const MAX_FETCH_BYTES: u64 = 8 << 20;
const MIN_FETCH_BYTES: u64 = 16 << 10;
/// The source's wait for records, and that while other partitions wait for their followers.
const FETCH_WAIT: (Duration, Duration) = (Duration::from_millis(500), Duration::from_millis(5));
/// The pause for each partition of a small response, since a request costs time in proportion to its partitions.
const PAUSE_PER_PARTITION: Duration = Duration::from_micros(20);
/// The time between two requests for the source's metadata: normally, and after an error.
const METADATA_INTERVAL: (Duration, Duration) =
    (Duration::from_secs(5), Duration::from_millis(200));
/// The time without metadata after which the client is created again, with the present secrets and certificates.
const RECONNECT_TIME: Duration = Duration::from_secs(10);
/// The length of a series of errors after which lower leader epochs are accepted. The source may have been rolled back.
const DOUBT_TIME: Duration = Duration::from_secs(5);

/// The state of a partition for the report.
#[derive(Debug, Default)]
pub(crate) struct Progress {
    /// The target's leader epoch in which `is_checked` and `problem` hold.
    pub(crate) epoch: i32,
    pub(crate) is_checked: bool,
    /// The source's high watermark, and the time at which it was asked for.
    pub(crate) source: Option<(i64, Instant)>,
    pub(crate) problem: Option<(Problem, Instant)>,
}

enum Event {
    Metadata(Result<Arc<ClusterMetadata>, ClientError>),
    Fetched(Fetched),
}

struct Fetched {
    broker: i32,
    began: (Instant, i64),
    answers: Vec<(TopicPartition, Position, Answer)>,
    connection: Option<Weak<Connection>>,
    delete_retentions: BTreeMap<Arc<str>, Result<i64, Problem>>,
}

struct Copier<'a> {
    context: &'a Context<'a>,
    partitions: BTreeMap<TopicPartition, Partition>,
    /// The view and the revision of the state to which `partitions` corresponds.
    seen: Option<(Arc<View>, i64)>,
    /// The clients of the source, and the time of their creation.
    fetcher: Option<((BatchFetcher, Admin), Instant)>,
    metadata: Option<Arc<ClusterMetadata>>,
    /// The time of the last request for metadata; `None` while one is under way.
    asked_at: Option<Instant>,
    is_stale: bool,
    /// The time since which each request for metadata has followed an error.
    stale_since: Option<Instant>,
    /// The earliest time of the next fetch from each broker; `None` while one is under way.
    brokers: BTreeMap<i32, Option<Instant>>,
    /// The end of the pause that the rate limit imposes.
    throttled_until: Instant,
    /// This broker's share of the rate limit.
    bytes_per_second: Option<u64>,
    /// The number of fetches so far, by which their order of partitions rotates.
    turn: usize,
    decompressor: Decompressor,
    pending: FuturesUnordered<LocalBoxFuture<'static, Event>>,
}

/// Never returns.
pub(crate) async fn run(context: &Context<'_>) {
    let mut copier = Copier {
        context,
        partitions: BTreeMap::new(),
        seen: None,
        fetcher: None,
        metadata: None,
        asked_at: Some(Instant::now() - METADATA_INTERVAL.1),
        is_stale: true,
        stale_since: None,
        brokers: BTreeMap::new(),
        throttled_until: Instant::now(),
        bytes_per_second: None,
        turn: 0,
        decompressor: Decompressor::new(),
        pending: FuturesUnordered::new(),
    };
    loop {
        copier.follow_view().await;
        copier.ask_metadata().await;
        let wake_at = copier.start_fetches();
        let event = tokio::select! {
            () = sleep_until(wake_at) => continue,
            Some(event) = copier.pending.next() => event,
        };
        match event {
            Event::Metadata(metadata) => copier.take_metadata(metadata),
            Event::Fetched(fetched) => copier.take_fetched(fetched).await,
        }
    }
}

impl Copier<'_> {
    /// Adds and removes partitions after a change of the metadata or of the links' state.
    async fn follow_view(&mut self) {
        let Context { service, store, .. } = self.context;
        let Some(view) = service.host.view() else {
            self.seen = None;
            return self.partitions.clear();
        };
        let revision = store.read().revision;
        if (self.seen.as_ref()).is_some_and(|it| Arc::ptr_eq(&it.0, &view) && it.1 == revision) {
            return;
        }
        let is_kept =
            |old: &Partition, new: &Partition| old.epoch == new.epoch && old.binding == new.binding;
        let is_known =
            |new: &Partition| (self.partitions.get(&new.name)).is_some_and(|it| is_kept(it, new));
        let mut wanted = self.wanted(&view);
        let has_new = !wanted.iter().all(is_known);
        // An earlier leader may have stored epochs and failures that this broker has not read.
        let may_add = has_new && store.refresh().await.is_ok();
        if may_add {
            (wanted, self.is_stale) = (self.wanted(&view), true);
        }
        let mut old = std::mem::take(&mut self.partitions);
        for new in wanted {
            let kept = old.remove(&new.name).filter(|it| is_kept(it, &new));
            let partition = kept.or_else(|| may_add.then_some(new));
            (self.partitions).extend(partition.map(|it| (it.name.clone(), it)));
        }
        let of_link =
            |it: &&LocalTopic| (it.copy_of.as_ref()).is_some_and(|it| it.link == self.context.name);
        let leaders = BTreeSet::from_iter(
            view.closed
                .values()
                .filter(of_link)
                .flat_map(|it| &it.leaders),
        );
        let share = |rate| rate / leaders.len().max(1) as u64;
        self.bytes_per_second = self.context.settings.bytes_per_second.map(share);
        self.seen = (may_add || !has_new).then_some((view, revision));
    }

    fn wanted(&self, view: &View) -> Vec<Partition> {
        let (records, mut wanted) = (self.context.store.read(), Vec::new());
        for (name, topic) in &view.closed {
            let Some(binding) = records.binding(name).filter(|it| {
                it.link == self.context.name
                    && topic.state == MirrorState::Copy
                    && it.id == topic.id.to_string()
                    && records.fork(&it.run).is_none()
            }) else {
                continue;
            };
            let binding = Arc::new(binding.clone());
            for (&index, replica) in &topic.led {
                let at = replica.position();
                if let Some(at) = at.filter(|_| records.failure(&binding.run, index).is_none()) {
                    let name = TopicPartition::new(Arc::clone(name), index);
                    let replica = (Arc::clone(replica), at);
                    wanted.push(Partition::new(
                        name,
                        Arc::clone(&binding),
                        replica,
                        &records,
                    ));
                }
            }
        }
        wanted
    }

    async fn ask_metadata(&mut self) {
        let (normal, short) = METADATA_INTERVAL;
        let interval = if self.is_stale { short } else { normal };
        if self.partitions.is_empty() || self.asked_at.is_none_or(|it| it.elapsed() < interval) {
            return;
        }
        let is_outdated =
            |it: &(_, Instant)| self.metadata.is_none() && it.1.elapsed() > RECONNECT_TIME;
        if self.fetcher.as_ref().is_none_or(is_outdated) {
            let config = ConsumerConfig {
                isolation: Isolation::ReadUncommitted,
                ..ConsumerConfig::default()
            };
            match self.context.connect().await {
                Ok(client) => {
                    let clients = (
                        BatchFetcher::new(client.clone(), config),
                        Admin::new(client),
                    );
                    self.fetcher = Some((clients, Instant::now()));
                }
                Err(reason) => {
                    self.asked_at = Some(Instant::now() + normal);
                    return self.fail_all(&Problem::passing(reason));
                }
            }
        }
        let Some(((fetcher, _), _)) = self.fetcher.clone() else {
            return;
        };
        let is_in_doubt = |since: &mut Instant| since.elapsed() > DOUBT_TIME;
        if !self.is_stale {
            self.stale_since = None;
        } else if self.stale_since.take_if(is_in_doubt).is_some() {
            fetcher.forget_epochs();
        } else {
            self.stale_since.get_or_insert_with(Instant::now);
        }
        let topics = BTreeSet::from_iter(self.partitions.keys().map(|it| Arc::clone(&it.topic)));
        let ask = async move { Event::Metadata(fetcher.metadata(&Vec::from_iter(topics)).await) };
        self.pending.push(ask.boxed_local());
        (self.asked_at, self.is_stale) = (None, false);
    }

    fn take_metadata(&mut self, metadata: Result<Arc<ClusterMetadata>, ClientError>) {
        self.asked_at = Some(Instant::now());
        match metadata {
            Ok(metadata) => self.metadata = Some(metadata),
            Err(error) => {
                (self.metadata, self.is_stale) = (None, true);
                self.fail_all(&source_error(error));
            }
        }
    }

    fn fail_all(&self, problem: &Problem) {
        for partition in self.partitions.values() {
            note(self.context, partition, Err(problem.clone()));
        }
    }

    /// Sends a Fetch to each idle broker. Returns the time at which more may be due.
    fn start_fetches(&mut self) -> Instant {
        let now = Instant::now();
        let (Some(metadata), Some(((fetcher, admin), _))) =
            (self.metadata.clone(), self.fetcher.clone())
        else {
            return now + TICK;
        };
        if let Some(id) = self.seen.as_ref().and_then(|it| it.0.foreign_broker) {
            self.fail_all(&Problem::passing(crate::sync::foreign_broker(id)));
            return now + TICK;
        }
        let mut wake_at = now + TICK;
        if now < self.throttled_until {
            return wake_at.min(self.throttled_until);
        }
        // The partitions of each broker that are ready, and whether others have to wait.
        let mut plans = BTreeMap::<i32, (Vec<(FetchPosition, Position)>, bool)>::new();
        for partition in (self.partitions.values_mut()).filter(|it| it.fetching_from.is_none()) {
            let leader = match partition.leader(&metadata) {
                Ok(leader) => leader,
                Err(problem) => {
                    self.is_stale |= !problem.is_failure();
                    note(self.context, partition, Err(problem));
                    continue;
                }
            };
            match *self.brokers.entry(leader).or_insert(Some(now)) {
                None => continue,
                Some(time) if time > now => wake_at = wake_at.min(time),
                Some(_) => {
                    let (plan, next) =
                        (plans.entry(leader).or_default(), partition.next_fetch(now));
                    partition.fetching_from = next.is_some().then_some(leader);
                    plan.1 |= next.is_none();
                    plan.0.extend(next);
                }
            }
        }
        let all_bytes = self.bytes_per_second.unwrap_or(u64::MAX).min(MEMORY_BYTES);
        let max_bytes = all_bytes / metadata.brokers.len().max(1) as u64;
        let max_bytes = max_bytes.clamp(MIN_FETCH_BYTES, MAX_FETCH_BYTES).saturate();
        for (broker, (mut ready, has_waiting)) in plans {
            let wait = if has_waiting {
                FETCH_WAIT.1
            } else {
                FETCH_WAIT.0
            };
            if ready.is_empty() {
                wake_at = wake_at.min(now + wait);
                continue;
            }
            // A response that is full leaves out the last partitions.
            self.turn = self.turn.wrapping_add(1);
            let first = self.turn.wrapping_mul(7919) % ready.len();
            ready.rotate_left(first);
            self.brokers.insert(broker, None);
            let (fetcher, metadata) = (fetcher.with_max_wait(wait), Arc::clone(&metadata));
            let began = (now, self.context.now_ms());
            let asked = ready
                .iter()
                .filter_map(|it| self.partitions.get(&it.0.partition));
            let compacted = asked
                .filter(|it| it.expects_gaps)
                .map(|it| Arc::clone(&it.name.topic));
            let (admin, compacted) = (admin.clone(), BTreeSet::from_iter(compacted));
            let fetch = async move {
                let answers = fetch(&fetcher, &metadata, (broker, max_bytes), ready).await;
                Event::Fetched(Fetched {
                    broker,
                    began,
                    answers,
                    connection: fetcher.connection_to(broker),
                    delete_retentions: delete_retentions(&admin, compacted).await,
                })
            };
            self.pending.push(fetch.boxed_local());
        }
        wake_at
    }

    async fn take_fetched(&mut self, fetched: Fetched) {
        let size = |answer: &Answer| match answer {
            Answer::Fetched(outcome) => outcome.batches.as_ref().map_or(0, |it| it.bytes().len()),
            _ => 0,
        };
        let bytes: u64 = (fetched.answers.iter().map(|it| size(&it.2)).sum::<usize>()).saturate();
        self.pace(&fetched, bytes);
        let (context, now_ms) = (self.context, self.context.now_ms());
        let (mut changes, mut outcomes) = (Vec::new(), Vec::new());
        for (name, at, answer) in fetched.answers {
            let has_asked = |it: &&mut Partition| it.fetching_from == Some(fetched.broker);
            let Some(partition) = self.partitions.get_mut(&name).filter(has_asked) else {
                continue;
            };
            partition.fetching_from = None;
            self.is_stale |= matches!(answer, Answer::Failed(_));
            let mut round = Round {
                records: &context.store.read(),
                decompressor: &mut self.decompressor,
                changes: &mut changes,
                connection: fetched.connection.as_ref(),
                delete_retention_ms: fetched.delete_retentions.get(&name.topic),
                began_ms: fetched.began.1,
                now_ms,
                is_empty: bytes == 0,
                newest_epoch: None,
            };
            partition.source = None;
            let outcome = partition.decide((at, answer), &mut round);
            if let Some(failure) = outcome.as_ref().err().filter(|it| it.is_failure()) {
                let value = Some(Value::Failure(failure.clone()));
                changes.push(
                    partition
                        .binding
                        .fact(Fact::Failure(partition.index()), value),
                );
            }
            outcomes.push((name, outcome));
        }
        let stored = context.store.write(&changes, now_ms).await;
        for (name, outcome) in outcomes {
            let Some(partition) = self.partitions.get_mut(&name) else {
                continue;
            };
            let outcome = outcome.and_then(|append| {
                stored.clone().map_err(Problem::passing)?;
                append.map_or(Ok(()), |it| partition.append(it))?;
                follow_start(context, partition)
            });
            let has_failed = outcome.as_ref().is_err_and(Problem::is_failure) && stored.is_ok();
            if outcome.is_err() {
                partition.back_off();
            }
            note(context, partition, outcome.map(|()| fetched.began.0));
            if has_failed {
                self.partitions.remove(&name);
            }
        }
    }

    /// Sets the time of the next fetch, after a response with `bytes`.
    fn pace(&mut self, fetched: &Fetched, bytes: u64) {
        let now = Instant::now();
        let pause = match bytes < MIN_FETCH_BYTES * 16 {
            true => PAUSE_PER_PARTITION * fetched.answers.len().saturate(),
            false => Duration::ZERO,
        };
        self.brokers.insert(fetched.broker, Some(now + pause));
        if let Some(rate) = self.bytes_per_second {
            let cost = Duration::from_micros(bytes.saturating_mul(1_000_000) / rate.max(1));
            self.throttled_until = self.throttled_until.max(fetched.began.0) + cost;
        }
    }
}

/// Sends one Fetch, and looks up the range of each partition whose offset is refused.
async fn fetch(
    fetcher: &BatchFetcher,
    metadata: &ClusterMetadata,
    (broker, max_bytes): (i32, i32),
    ready: Vec<(FetchPosition, Position)>,
) -> Vec<(TopicPartition, Position, Answer)> {
    let (wanted, positions): (Vec<_>, Vec<_>) = ready.into_iter().unzip();
    let outcomes = fetcher.fetch(metadata, broker, &wanted, max_bytes).await;
    let outcomes = outcomes.unwrap_or_else(|error| vec![Err(error); wanted.len()]);
    let is_outside = |error: &ClientError| error.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE);
    let outside = wanted
        .iter()
        .zip(&outcomes)
        .filter(|it| it.1.as_ref().is_err_and(is_outside));
    let outside = Vec::from_iter(outside.map(|it| &it.0.partition));
    let mut ranges = Ok((BTreeMap::new(), BTreeMap::new()));
    if !outside.is_empty() {
        let ask = |spec| fetcher.offsets(broker, &outside, spec, Isolation::ReadUncommitted);
        ranges = tokio::try_join!(ask(OffsetSpec::Earliest), ask(OffsetSpec::Latest));
    }
    let answer = |name: &TopicPartition, outcome| match (outcome, &ranges) {
        (Ok(outcome), _) => Answer::Fetched(outcome),
        (Err(error), Err(cause)) if is_outside(&error) => Answer::Failed(cause.clone()),
        (Err(error), Err(_)) => Answer::Failed(error),
        (Err(error), Ok((starts, ends))) => match starts.get(name).zip(ends.get(name)) {
            Some((&start, &end)) if start >= 0 && end >= 0 => Answer::OutOfRange(start, end),
            _ => Answer::Failed(error),
        },
    };
    let all = wanted.iter().zip(positions).zip(outcomes);
    all.map(|((it, at), outcome)| (it.partition.clone(), at, answer(&it.partition, outcome)))
        .collect()
}

/// The source's `delete.retention.ms` of each topic.
async fn delete_retentions(
    source: &Admin,
    topics: BTreeSet<Arc<str>>,
) -> BTreeMap<Arc<str>, Result<i64, Problem>> {
    const KEY: &str = "delete.retention.ms";
    if topics.is_empty() {
        return BTreeMap::new();
    }
    let resources = Vec::from_iter(topics.iter().map(|it| ConfigResource::topic(&**it)));
    let described = source.describe_config_keys(&resources, &[KEY]).await;
    let values = described.into_iter().map(|entries| {
        let entries = entries
            .map_err(|it| Problem::passing(format!("Cannot read the source's {KEY}: {it}")))?;
        let value = entries
            .into_iter()
            .find(|it| it.name == KEY)
            .and_then(|it| it.value?.parse().ok());
        value.ok_or_else(|| Problem::passing(format!("The source names no {KEY}.")))
    });
    topics.into_iter().zip(values).collect()
}

/// Deletes the committed records that the source has deleted.
fn follow_start(context: &Context<'_>, partition: &Partition) -> Result<(), Problem> {
    let known = partition.source.zip(partition.position());
    let Some(((start, _), at)) = known.filter(|_| context.settings.follows_start) else {
        return Ok(());
    };
    if start.min(at.committed) <= at.start {
        return Ok(());
    }
    let raised = partition.replica.raise_start(start.min(at.committed));
    raised.map_err(|it| Problem::passing(format!("Cannot follow the source's log start: {it}")))
}

/// Records the outcome of a step for the report, and logs a new failure. A success has the time of its request.
fn note(context: &Context<'_>, partition: &Partition, outcome: Result<Instant, Problem>) {
    let key = (Arc::from(&*partition.binding.run), partition.index());
    let mut all = context.service.progress.lock();
    let progress = all.entry(key).or_default();
    if std::mem::replace(&mut progress.epoch, partition.epoch) != partition.epoch {
        progress.problem = None;
    }
    progress.is_checked = partition.is_checked && partition.source.is_some();
    match outcome {
        Ok(time) => {
            progress.problem = None;
            progress.source = partition.source.map(|it| (it.1, time)).or(progress.source);
        }
        Err(problem) => {
            let earlier = progress.problem.take();
            let (link, name, text) = (&context.name, &partition.name, Escaped(&problem.text));
            match problem.cause {
                cause if earlier.as_ref().is_some_and(|it| it.0.cause == cause) => {}
                Cause::Passing => debug!("The link {link} waits with {name}: {text}"),
                _ => warn!("The link {link} has stopped copying {name}: {text}"),
            }
            progress.problem = Some((problem, earlier.map_or_else(Instant::now, |it| it.1)));
        }
    }
}

/// Aborts the source's open transactions in the copies that are being stopped. This needs neither the source nor a link.
pub(crate) async fn abort_when_stopping(host: &dyn Host) {
    loop {
        sleep(TICK).await;
        let Some(view) = host.view() else { continue };
        let stopping = (view.closed.iter()).filter(|it| it.1.state == MirrorState::Stopping);
        for (name, topic) in stopping {
            for (index, replica) in &topic.led {
                let (at, open) = (replica.position(), replica.open_transactions());
                let Some(at) = at.filter(|it| it.state == topic.state && !open.is_empty()) else {
                    continue;
                };
                let markers = batches::aborts(&open, at.end).map_err(|it| it.to_string());
                if let Err(reason) =
                    markers.and_then(|it| replica.append(at, AppendKind::Aborts, it))
                {
                    warn!("Cannot abort the open transactions of {name}-{index} yet: {reason}");
                }
            }
        }
    }
}
