//! Copies the partitions of one link that this broker leads.
//!
//! Each broker of the source has a lane with one fetch session, and one Fetch at a time. A partition is in the lane of its
//! leader, or waits outside for a retry, where it delays no other. An idle partition costs nothing until a response names it.

mod answers;
mod batches;
mod deletions;
mod gaps;
mod holes;
mod lane;
mod partition;
mod progress;
mod reader;
mod source;
mod starts;
mod window;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use futures_util::{
    FutureExt as _, StreamExt as _, future::LocalBoxFuture, stream::FuturesUnordered,
};
use ottla_client::{Decompressor, TopicPartition};
use ottla_types::{Saturate, cluster_mirror::MirrorState};
use tokio::time::{Instant, sleep, sleep_until};
use tracing::{debug, warn};

use self::{
    answers::Fetched,
    lane::Lane,
    partition::Partition,
    reader::Request,
    source::{BROKERS_INTERVAL, Described, Source},
    window::USUAL_BYTES,
};
pub(crate) use self::{
    deletions::RISK_ACCEPTED,
    holes::may_stand_in,
    partition::{is_damage, other_cluster},
    progress::Progress,
    starts::first_lost,
};
use crate::{
    AppendKind, Host, LocalTopic, Problem, View,
    service::{Context, TICK},
    store::Binding,
};

/// The bytes that all fetches together ask for. Beyond that, each may still ask for [`USUAL_BYTES`].
const MEMORY_BYTES: u64 = 32 << 20;
/// The least size of a fetch under a rate limit.
const MIN_FETCH_BYTES: u64 = 16 << 10;
/// The bounds of a partition's pause after an error. It grows with the time since the copy last advanced.
const MIN_BACKOFF: Duration = Duration::from_millis(200);
const MAX_BACKOFF: Duration = Duration::from_secs(4);
/// The time between two searches for idle partitions whose time has to be stored.
const SWEEP_INTERVAL: Duration = Duration::from_secs(5);

enum Event {
    Described(Described),
    Fetched(Box<Fetched>),
}

/// Partitions with a stored failure.
type Failed = Vec<(Arc<Binding>, i32)>;

struct Copier<'a> {
    context: &'a Context<'a>,
    partitions: BTreeMap<TopicPartition, Partition>,
    /// The view and the revision of the state to which `partitions` corresponds.
    seen: Option<(Arc<View>, i64)>,
    failed: Failed,
    /// The offset of the state at which `failed` was last compared with it.
    failed_offset: i64,
    foreign_broker: Option<i32>,
    source: Source,
    lanes: BTreeMap<i32, Lane>,
    /// The times at which partitions look for their lane. An entry counts only if it matches [`Partition::retry_at`].
    retries: BTreeSet<(Instant, TopicPartition)>,
    swept_at: Instant,
    /// The end of the pause that the rate limit imposes.
    limited_until: Instant,
    /// This broker's share of the rate limit.
    bytes_per_second: Option<u64>,
    decompressor: Decompressor,
    pending: FuturesUnordered<LocalBoxFuture<'static, Event>>,
}

/// Never returns.
pub(crate) async fn run(context: &Context<'_>) {
    let mut copier = Copier {
        context,
        partitions: BTreeMap::new(),
        seen: None,
        failed: Vec::new(),
        failed_offset: 0,
        foreign_broker: None,
        source: Source::default(),
        lanes: BTreeMap::new(),
        retries: BTreeSet::new(),
        swept_at: Instant::now(),
        limited_until: Instant::now(),
        bytes_per_second: None,
        decompressor: Decompressor::new(),
        pending: FuturesUnordered::new(),
    };
    loop {
        copier.follow_view().await;
        copier.route_due();
        copier.ask_metadata().await;
        let wake_at = copier.start_fetches();
        let event = tokio::select! {
            () = sleep_until(wake_at) => continue,
            Some(event) = copier.pending.next() => event,
        };
        match event {
            Event::Described(described) => copier.take_metadata(described),
            Event::Fetched(fetched) => copier.take_fetched(*fetched).await,
        }
    }
}

impl Copier<'_> {
    /// Adds and removes partitions after a change of the metadata or of the links' state.
    async fn follow_view(&mut self) {
        let Context { service, store, .. } = self.context;
        let Some(view) = service.host.view() else {
            self.seen = None;
            return self.replace_partitions(Vec::new(), false);
        };
        let revision = store.read().revision;
        if (self.seen.as_ref()).is_some_and(|it| Arc::ptr_eq(&it.0, &view) && it.1 == revision)
            && !self.has_withdrawn_failure()
        {
            return;
        }
        let (mut wanted, mut failed) = self.wanted(&view);
        let has_new = !wanted.iter().all(|it| self.has(it));
        // An earlier leader may have stored epochs and failures that this broker has not read.
        let may_add = has_new && store.refresh().await.is_ok();
        if may_add {
            (wanted, failed) = self.wanted(&view);
        }
        self.failed = failed;
        self.replace_partitions(wanted, may_add);
        if std::mem::replace(&mut self.foreign_broker, view.foreign_broker) != view.foreign_broker {
            self.names(|_| true).iter().for_each(|it| self.route(it));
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

    /// Whether an operator has let a failed partition continue.
    fn has_withdrawn_failure(&mut self) -> bool {
        let records = self.context.store.read();
        std::mem::replace(&mut self.failed_offset, records.offset) != records.offset
            && (self.failed.iter()).any(|it| records.failure(&it.0.run, it.1).is_none())
    }

    fn has(&self, new: &Partition) -> bool {
        let old = self.partitions.get(&new.name);
        old.is_some_and(|old| old.epoch == new.epoch && old.binding == new.binding)
    }

    fn names(&self, is_wanted: impl Fn(&Partition) -> bool) -> Vec<TopicPartition> {
        let wanted = self.partitions.values().filter(|it| is_wanted(it));
        wanted.map(|it| it.name.clone()).collect()
    }

    fn wanted(&self, view: &View) -> (Vec<Partition>, Failed) {
        let (records, mut wanted, mut failed) = (self.context.store.read(), Vec::new(), Vec::new());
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
                let binding = Arc::clone(&binding);
                if records.failure(&binding.run, index).is_some() {
                    failed.push((binding, index));
                } else if let Some(at) = replica.position() {
                    let name = TopicPartition::new(Arc::clone(name), index);
                    wanted.push(Partition::new(
                        name,
                        binding,
                        (Arc::clone(replica), at),
                        &records,
                    ));
                }
            }
        }
        (wanted, failed)
    }

    fn replace_partitions(&mut self, wanted: Vec<Partition>, may_add: bool) {
        let (kept, new): (Vec<_>, Vec<_>) = wanted.into_iter().partition(|it| self.has(it));
        let kept = BTreeMap::from_iter(kept.into_iter().map(|it| (it.name, it.replica)));
        for name in self.names(|it| !kept.contains_key(&it.name)) {
            self.leave_lane(&name);
            self.partitions.remove(&name);
        }
        let now_ms = self.context.now_ms();
        for (partition, replica) in self.partitions.values_mut().zip(kept.into_values()) {
            partition.refresh(replica, now_ms);
        }
        // A new partition waits for a description of its topic, since the known one may be outdated.
        let retry_at = Instant::now() + BROKERS_INTERVAL;
        for mut partition in new.into_iter().filter(|_| may_add) {
            progress::attach(self.context, &partition, None);
            partition.retry_at = Some(retry_at);
            self.retries.insert((retry_at, partition.name.clone()));
            self.source.stale.insert(Arc::clone(&partition.name.topic));
            self.partitions.insert(partition.name.clone(), partition);
        }
    }

    async fn ask_metadata(&mut self) {
        let topics = self.partitions.keys().map(|it| &it.topic);
        let asked = self.source.ask(self.context, topics).await;
        match asked {
            Ok(None) => {}
            Ok(Some(request)) => self
                .pending
                .push(request.map(Event::Described).boxed_local()),
            Err(problem) => self.lack_metadata(&problem),
        }
    }

    fn take_metadata(&mut self, described: Described) {
        let topics = match self.source.take(described) {
            Ok(topics) => topics,
            Err(problem) => return self.lack_metadata(&problem),
        };
        for (topic, has_changed) in topics {
            let [first, last] = [0, i32::MAX].map(|it| TopicPartition::new(Arc::clone(&topic), it));
            let due = (self.partitions.range(first..=last))
                .filter(|(_, it)| has_changed || it.lane.is_none() && it.failing_since.is_none());
            for name in Vec::from_iter(due.map(|it| it.0.clone())) {
                self.route(&name);
            }
        }
    }

    /// Copying goes on with the known metadata for as long as any broker answers fetches.
    fn lack_metadata(&mut self, problem: &Problem) {
        let is_working = |it: &Lane| it.is_answering && !it.members.is_empty();
        if self.source.metadata.is_some() && self.lanes.values().any(is_working) {
            return debug!(
                "The link {} keeps its metadata: {}",
                self.context.name, problem.text
            );
        }
        self.source.forget();
        for name in self.names(|_| true) {
            self.fail(&name, problem.clone(), MAX_BACKOFF);
        }
    }

    /// Routes the partitions whose pause is over, and the idle ones whose time has to be stored.
    fn route_due(&mut self) {
        let now = Instant::now();
        while self.retries.first().is_some_and(|it| it.0 <= now)
            && let Some((time, name)) = self.retries.pop_first()
        {
            if (self.partitions.get(&name)).is_some_and(|it| it.retry_at == Some(time)) {
                self.route(&name);
            }
        }
        if now >= self.swept_at + SWEEP_INTERVAL {
            self.swept_at = now;
            let now_ms = self.context.now_ms();
            for name in self.names(|it| it.is_idle && it.guard.store_at <= now_ms) {
                self.route(&name);
            }
        }
    }

    /// Puts a partition in the lane of its leader, and asks for its next answer. Without metadata, its arrival does that.
    fn route(&mut self, name: &TopicPartition) {
        let Some((partition, metadata)) = self
            .partitions
            .get_mut(name)
            .zip(self.source.metadata.as_ref())
        else {
            return;
        };
        partition.retry_at = None;
        if let Some(id) = self.foreign_broker {
            return self.fail(
                name,
                Problem::passing(crate::sync::foreign_broker(id)),
                MAX_BACKOFF,
            );
        }
        let (broker, epoch) = match partition.leader(metadata) {
            Ok(leader) => leader,
            Err(problem) => {
                self.source.stale.insert(Arc::clone(&name.topic));
                return self.fail(name, problem, MAX_BACKOFF);
            }
        };
        if partition.follow_leader((broker, epoch)) {
            self.leave_lane(name);
        }
        let lane = self
            .lanes
            .entry(broker)
            .or_insert_with(|| Lane::new(broker));
        lane.active.insert(name.clone());
        if let Some(partition) = self.partitions.get_mut(name).filter(|it| it.lane.is_none()) {
            partition.lane = Some(broker);
            lane.members.insert(name.clone());
            progress::attach(self.context, partition, Some(&lane.contact));
        }
    }

    fn leave_lane(&mut self, name: &TopicPartition) {
        if let Some(partition) = self.partitions.get_mut(name)
            && let Some(lane) = partition.lane.take().and_then(|it| self.lanes.get_mut(&it))
        {
            lane.remove(name);
            partition.asked = None;
            partition.end_idle(lane.contact.lock().heard.map(|it| it.1));
            progress::attach(self.context, partition, None);
        }
    }

    /// Reports a problem, and takes the partition out of its lane for a while.
    fn fail(&mut self, name: &TopicPartition, problem: Problem, max_backoff: Duration) {
        self.leave_lane(name);
        let Some(partition) = self.partitions.get_mut(name) else {
            return;
        };
        partition.guard.interrupt();
        let since = partition.failing_since.get_or_insert_with(Instant::now);
        let retry_at = Instant::now() + (since.elapsed() / 8).clamp(MIN_BACKOFF, max_backoff);
        partition.retry_at = Some(retry_at);
        self.retries.insert((retry_at, name.clone()));
        progress::failed(self.context, partition, problem);
    }

    /// Sends the fetches that are due. Returns the time at which more may be.
    fn start_fetches(&mut self) -> Instant {
        let now = Instant::now();
        let (Some(metadata), Some(clients)) = (&self.source.metadata, &self.source.clients) else {
            return now + TICK;
        };
        if now < self.limited_until {
            return self.limited_until.min(now + TICK);
        }
        let used = || self.lanes.values().filter(|it| !it.members.is_empty());
        let lanes: u64 = used().count().max(1).saturate();
        let behind: u64 = used().filter(|it| it.is_behind).count().max(1).saturate();
        let rate = (self.bytes_per_second).map_or(u64::MAX, |it| (it / lanes).max(MIN_FETCH_BYTES));
        let mut free = MEMORY_BYTES.saturating_sub(self.lanes.values().map(|it| it.reserved).sum());
        for (&broker, lane) in &mut self.lanes {
            let allowed = free.min(MEMORY_BYTES / behind).max(USUAL_BYTES).min(rate);
            if lane.due_at().is_some_and(|it| it <= now)
                && let Some((mut reader, wait)) =
                    lane.begin(&mut self.partitions, metadata, allowed)
            {
                free = free.saturating_sub(lane.reserved);
                let request = Request {
                    broker,
                    clients: clients.clone(),
                    metadata: Arc::clone(metadata),
                    max_bytes: lane.reserved,
                    wait,
                    began: (now, self.context.now_ms()),
                    follows_start: self.context.settings.follows_start,
                };
                self.pending.push(Box::pin(async move {
                    let result = reader.fetch(&request).await;
                    Event::Fetched(Box::new(Fetched {
                        reader,
                        request,
                        result,
                    }))
                }));
            }
        }
        let due = self.lanes.values().filter_map(Lane::due_at);
        due.fold(now + TICK, Instant::min)
    }
}

/// Aborts the source's open transactions in the copies that are being stopped. This needs neither the source nor a link.
pub(crate) async fn abort_when_stopping(host: &dyn Host) {
    let mut without_any = std::sync::Weak::new();
    loop {
        sleep(TICK).await;
        let Some(view) = host
            .view()
            .filter(|it| Arc::as_ptr(it) != without_any.as_ptr())
        else {
            continue;
        };
        let stopping = (view.closed.iter()).filter(|it| it.1.state == MirrorState::Stopping);
        if stopping.clone().next().is_none() {
            without_any = Arc::downgrade(&view);
        }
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
