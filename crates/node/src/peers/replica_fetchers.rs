//! The replica fetchers: they fetch the partitions that this broker follows from their leaders.
//!
//! Responsible for `num.replica.fetchers` fetch sessions with each leader, and for the responses.
//! `ottla_replication` decides from which offset a partition is fetched and where its log is truncated. One
//! caller drives the fetchers; it passes the time, and owns the sockets.
//!
//! L1  each partition belongs to one fetcher; each fetcher has its own connection, and one Fetch request at a
//!     time
//! L2  the fetch session of a fetcher has exactly the partitions that it fetches
//! L3  a partition that must sync its log first is not fetched until then, and delays the others of its fetcher
//!     by 100 ms at most

mod fetcher;
mod paused;
mod repairs;
mod restarts;
mod stalls;

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use ottla_config::BrokerConfig;
use ottla_links::{
    LinkEvent, LinkId, LinkOrder, Links, OutgoingRequest, RawResponse, RequestResult,
};
use ottla_protocol::messages::{
    ListOffsetsRequest, ListOffsetsResponse,
    list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
};
use ottla_replication::Throttle;
use ottla_types::{
    BrokerId, ErrorCode, LeaderEpoch, Mono, Now, Offset, PartitionIndex, Saturate, TopicId,
};

use self::{
    fetcher::Fetcher,
    paused::{LogStartQuery, PausedFollowers},
    repairs::{Question, Repairs},
    restarts::{Outcome, Restarts, TIME_LIMIT, may_skip_uploaded},
    stalls::Cause,
};
use super::{PeerClient, messenger::Messenger};
use crate::{
    node::Node,
    partitions::{Output, Partition, replication_throttle},
};

/// Id of a partition.
type Id = (TopicId, PartitionIndex);

/// Id of a fetcher: the leader, and the number among the fetchers of this leader.
type FetcherId = (BrokerId, i32);

/// First connection id of the fetchers. The quorum uses lower ones, and the
/// `Messenger` higher ones.
const FIRST_LINK: u64 = 1 << 32;

/// The connection for the questions of [`Restarts`], which must not wait behind a fetch.
const RESTART_CONNECTION: i32 = -1;
/// The connection for the questions of [`Repairs`].
const REPAIR_CONNECTION: i32 = -2;

/// The reason for a request to a leader, kept until its response arrives.
#[derive(Debug)]
enum RequestContext {
    Fetch(FetcherId),
    /// ListOffsets for the log end of the leader, or for the log start once the end is known.
    Bounds(BrokerId, Id, Option<Offset>),
    LogStarts(LogStartQuery),
    /// A request of this attempt to start after the uploaded records.
    Restart(Id, u64),
    Repair(Question),
}

/// The configuration of the fetchers.
#[derive(Clone, Debug)]
struct FetchSettings {
    local: BrokerId,
    max_wait_ms: i32,
    min_bytes: i32,
    max_bytes: i32,
    partition_max_bytes: i32,
    /// Pause after a failed fetch (`replica.fetch.backoff.ms`).
    backoff: Duration,
    /// Time limit of a response (`replica.socket.timeout.ms`).
    limit: Duration,
}

/// The fetchers of one broker.
#[derive(Debug)]
pub struct ReplicaFetchers {
    settings: FetchSettings,
    /// Each fetcher has its own connection, identified by its number.
    links: Links<i32, RequestContext>,
    /// `num.replica.fetchers`: number of fetchers for each leader.
    per_leader: i32,
    fetchers: BTreeMap<FetcherId, Fetcher>,
    /// The fetcher of each partition.
    assigned: BTreeMap<Id, FetcherId>,
    paused: PausedFollowers,
    restarts: Restarts,
    repairs: Repairs,
    /// The usage of `follower.replication.throttled.rate`.
    throttle: Throttle,
}

impl ReplicaFetchers {
    /// Creates the fetchers, without partitions.
    #[must_use]
    pub fn new(config: &BrokerConfig) -> Self {
        let millis = |ms: i32| Duration::from_millis(ms.saturate());
        let (local, replication) = (config.identity.node_id, &config.replication);
        Self {
            settings: FetchSettings {
                local,
                max_wait_ms: replication.fetch_wait_max_ms,
                min_bytes: replication.fetch_min_bytes,
                max_bytes: replication.fetch_response_max_bytes,
                partition_max_bytes: replication.fetch_max_bytes,
                backoff: millis(replication.fetch_backoff_ms),
                limit: millis(replication.socket_timeout_ms),
            },
            links: Links::new(format!("broker-{local}-fetcher-0"), FIRST_LINK),
            per_leader: replication.fetchers,
            fetchers: BTreeMap::new(),
            assigned: BTreeMap::new(),
            paused: PausedFollowers::default(),
            restarts: Restarts::default(),
            repairs: Repairs::default(),
            throttle: replication_throttle(config),
        }
    }

    /// Whether a connection belongs to the fetchers.
    #[must_use]
    pub const fn owns(link: LinkId) -> bool {
        link.0 >= FIRST_LINK && !Messenger::owns(link)
    }

    /// Changes the number of fetchers for each leader, and reassigns the partitions.
    fn set_fetchers_per_leader(&mut self, node: &Node, now: Mono) {
        let per_leader = node.config().replication.fetchers;
        if per_leader == self.per_leader {
            return;
        }
        self.per_leader = per_leader;
        let partitions = self.fetchers.values().flat_map(Fetcher::partitions);
        let partitions: Vec<Arc<Partition>> = partitions.cloned().collect();
        for partition in partitions {
            self.assign_fetcher(node, now, &partition);
        }
    }

    /// Assigns a partition to a fetcher of its current leader, or to none if this broker does not follow it.
    fn assign_fetcher(&mut self, node: &Node, now: Mono, partition: &Arc<Partition>) {
        let id = (partition.topic_id(), partition.index());
        let leader = BrokerId(partition.leader_and_epoch().0);
        let is_in_service = !partition.is_retired() && partition.log().fault().is_none();
        let follows = is_in_service && !partition.is_led() && leader != BrokerId::NONE;
        // An append to a disk that hangs would stop the fetchers of all other disks.
        let hangs = node.partitions().is_disk_hanging(partition);
        let is_paused = follows && (hangs || partition.waits_for_space());
        self.paused
            .set(id, (is_paused && !hangs).then_some(partition));
        if is_paused {
            // Without a fetcher, the response to a request for the leader's log start and end is discarded.
            partition.bounds_unknown();
        }
        self.restarts.cancel(id);
        if let Some(before) = self.assigned.remove(&id)
            && let Some(fetcher) = self.fetchers.get_mut(&before)
        {
            fetcher.remove(id);
            fetcher.stalls.end(id);
        }
        if follows && !is_paused {
            let fetcher_id = (leader, fetcher_number(id, self.per_leader));
            self.assigned.insert(id, fetcher_id);
            let fetcher = self.fetchers.entry(fetcher_id).or_default();
            fetcher.add(id, Arc::clone(partition));
            if may_skip_uploaded(node, partition) {
                fetcher.hold(id, now + TIME_LIMIT);
                self.restarts.begin(now, partition);
            }
        }
    }

    /// Advances the followers that start after the uploaded records.
    fn step_restarts(&mut self, node: &Node, now: Now, out: &mut Vec<Output>) {
        let mut ended = Vec::new();
        for ((id, attempt), request) in self.restarts.step(node, now, &mut ended, out) {
            let context = RequestContext::Restart(id, attempt);
            let leader = self.assigned.get(&id).map(|(leader, _)| *leader);
            match leader.and_then(|leader| node.context().address_of(leader)) {
                Some(address) => {
                    let to = (RESTART_CONNECTION, &address);
                    self.links
                        .send(now.mono, to, request, context, self.settings.limit);
                }
                None => self.links.fail(context),
            }
        }
        for (id, until) in self.restarts.extended() {
            let fetcher = self.assigned.get(&id);
            if let Some(fetcher) = fetcher.and_then(|it| self.fetchers.get_mut(it)) {
                fetcher.hold(id, until);
            }
        }
        for (id, outcome) in ended {
            self.restart_ended(now.mono, id, outcome);
        }
    }

    fn ask_replica(
        &mut self,
        node: &Node,
        now: Mono,
        (broker, request, question): (BrokerId, OutgoingRequest, Question),
    ) {
        let context = RequestContext::Repair(question);
        match node.context().address_of(broker) {
            Some(address) => self.links.send(
                now,
                (REPAIR_CONNECTION, &address),
                request,
                context,
                repairs::TIME_LIMIT,
            ),
            None => self.links.fail(context),
        }
    }

    fn restart_ended(&mut self, now: Mono, id: Id, outcome: Outcome) {
        let fetcher = self
            .assigned
            .get(&id)
            .and_then(|it| self.fetchers.get_mut(it));
        if let Some(fetcher) = fetcher {
            fetcher.release(id, now, outcome, &self.settings);
        }
    }

    /// The fetcher of a partition, if `leader` still is its leader.
    fn fetcher_of(&self, leader: BrokerId, id: Id) -> Option<FetcherId> {
        let fetcher_id = self.assigned.get(&id).copied();
        fetcher_id.filter(|(present, _)| *present == leader)
    }

    fn send_fetch(&mut self, node: &Node, now: Now, id: FetcherId, out: &mut Vec<Output>) {
        let Some(fetcher) = self.fetchers.get_mut(&id) else {
            return;
        };
        if !fetcher.may_send(now.mono) {
            return;
        }
        let (leader, number) = id;
        let Some(address) = node.context().address_of(leader) else {
            fetcher.fail(now.mono, self.settings.backoff, &Cause::NoAddress);
            return;
        };
        if let Some(rate) = throttled_rate(node)
            && let Some(until) = self.throttle.exceeded_until(now.mono, rate)
        {
            fetcher.pause_throttled(until.min(now.mono + THROTTLE_CHECK));
        }
        let to = (now.mono, &address);
        let Some(request) = fetcher.request(to, &self.settings, node.broker_epoch(), out) else {
            return;
        };
        let to = (number, &address);
        let context = RequestContext::Fetch(id);
        self.links
            .send(now.mono, to, request, context, self.settings.limit);
    }

    fn on_fetched(
        &mut self,
        node: &Node,
        now: Now,
        fetcher_id: FetcherId,
        result: RequestResult,
        out: &mut Vec<Output>,
    ) {
        let Some(fetcher) = self.fetchers.get_mut(&fetcher_id) else {
            return;
        };
        let RequestResult::Answered(answer) = result else {
            let cause = match result {
                RequestResult::Unsupported => Cause::UnusableResponse,
                _ => Cause::NoResponse,
            };
            fetcher.fail(now.mono, self.settings.backoff, &cause);
            return;
        };
        *node
            .partitions()
            .counters()
            .fetches
            .lock()
            .entry(fetcher_id)
            .or_default() += 1;
        let out_of_range = fetcher.on_response(node, now, &self.settings, &answer, out);
        for partition in fetcher.take_moved() {
            fetcher.hold(partition.id(), now.mono + TIME_LIMIT);
            self.restarts.begin(now.mono, &partition);
        }
        let bytes = fetcher.take_throttled_bytes();
        if throttled_rate(node).is_some() {
            self.throttle.passed(now.mono, bytes);
        }
        for (id, offset) in fetcher.take_damaged() {
            let request = repairs::request(&[id], Some((offset, LeaderEpoch::NONE)));
            self.ask_replica(node, now.mono, (fetcher_id.0, request, Question::Hint));
        }
        for id in out_of_range {
            self.request_bounds(node, now, (fetcher_id.0, id, None));
        }
    }

    /// Requests the log end offset of a leader, and then its log start offset.
    fn request_bounds(
        &mut self,
        node: &Node,
        now: Now,
        (leader, id, latest): (BrokerId, Id, Option<Offset>),
    ) {
        let Some(fetcher_id) = self.fetcher_of(leader, id) else {
            return;
        };
        let Some(fetcher) = self.fetchers.get_mut(&fetcher_id) else {
            return;
        };
        let (Some(partition), Some(address)) =
            (fetcher.partition(id), node.context().address_of(leader))
        else {
            fetcher.bounds_unknown(id, now.mono, &self.settings);
            return;
        };
        let requested = ListOffsetsPartition {
            partition_index: id.1.0,
            current_leader_epoch: partition.leader_epoch().0,
            timestamp: if latest.is_none() { LATEST } else { EARLIEST },
            ..ListOffsetsPartition::default()
        };
        let request = OutgoingRequest::new(ListOffsetsRequest {
            replica_id: self.settings.local.0,
            topics: vec![ListOffsetsTopic {
                name: partition.topic().to_owned().into(),
                partitions: vec![requested],
                ..ListOffsetsTopic::default()
            }],
            ..ListOffsetsRequest::default()
        });
        let to = (fetcher_id.1, &address);
        let context = RequestContext::Bounds(leader, id, latest);
        self.links
            .send(now.mono, to, request, context, self.settings.limit);
    }

    fn on_bounds(
        &mut self,
        node: &Node,
        now: Now,
        (leader, id, latest): (BrokerId, Id, Option<Offset>),
        result: &RequestResult,
        out: &mut Vec<Output>,
    ) {
        let found = match result {
            RequestResult::Answered(answer) => read_offset(answer),
            _ => None,
        };
        let fetcher_id = self.fetcher_of(leader, id);
        let Some(fetcher) = fetcher_id.and_then(|fetcher_id| self.fetchers.get_mut(&fetcher_id))
        else {
            return;
        };
        match (found, latest) {
            (None, _) => fetcher.bounds_unknown(id, now.mono, &self.settings),
            (Some(latest), None) => self.request_bounds(node, now, (leader, id, Some(latest))),
            (Some(start), Some(end)) => {
                let cut = fetcher
                    .partition(id)
                    .and_then(|partition| Some((partition.out_of_range(start, end)?, partition)));
                match cut.map(|(cut, partition)| {
                    node.partitions().truncate_replica(now, partition, cut, out)
                }) {
                    Some(Err(error)) => {
                        fetcher.log_refused(now.mono, id, &error);
                        fetcher.try_later(id, now.mono, &self.settings);
                    }
                    _ => fetcher.include(id),
                }
            }
        }
    }
}

impl PeerClient for ReplicaFetchers {
    /// The partitions to fetch may have changed.
    type Message = ();

    fn receive(&mut self, _: Now, (): ()) {}

    /// Appends the fetched records, so it blocks on the disks of the partitions.
    fn turn(&mut self, node: &Node, now: Now, out: &mut Vec<Output>) -> Vec<LinkOrder> {
        self.set_fetchers_per_leader(node, now.mono);
        for partition in node.partitions().take_followed() {
            self.assign_fetcher(node, now.mono, &partition);
        }
        self.links.expire(now.mono);
        for ((_, number), fetcher) in &mut self.fetchers {
            if let Some(address) = fetcher.interrupt(now.mono) {
                self.links.close(*number, &address);
            }
        }
        while let Some((context, result)) = self.links.take_completed() {
            match context {
                RequestContext::Fetch(fetcher) => self.on_fetched(node, now, fetcher, result, out),
                RequestContext::Repair(question) => {
                    self.repairs.on_answer(node, now, question, &result, out)
                }
                RequestContext::LogStarts(query) => query.on_result(now, &result, out),
                RequestContext::Restart(id, attempt) => {
                    if let Some(outcome) = self.restarts.on_answer(node, (id, attempt), &result) {
                        self.restart_ended(now.mono, id, outcome);
                    }
                }
                RequestContext::Bounds(leader, id, latest) => {
                    self.on_bounds(node, now, (leader, id, latest), &result, out);
                }
            }
        }
        if node.context().serves_tiering() {
            self.step_restarts(node, now, out);
        }
        for request in self.repairs.step(node, now, out) {
            self.ask_replica(node, now.mono, request);
        }
        for (leader, query) in self.paused.take_due(now.mono) {
            if let Some(address) = node.context().address_of(leader) {
                let (to, request) = ((0, &address), query.request(self.settings.local));
                self.links.send(
                    now.mono,
                    to,
                    request,
                    RequestContext::LogStarts(query),
                    self.settings.limit,
                );
            }
        }
        let fetchers: Vec<FetcherId> = self.fetchers.keys().copied().collect();
        for fetcher in fetchers {
            self.send_fetch(node, now, fetcher, out);
        }
        self.fetchers.retain(|(leader, _), fetcher| {
            fetcher.stalls.report(now.mono, *leader);
            !fetcher.is_idle()
        });
        let stalled: usize = self.fetchers.values().map(|it| it.stalls.count()).sum();
        let failing = stalled + self.paused.count();
        node.partitions()
            .counters()
            .failing_fetches
            .store(failing, Ordering::Relaxed);
        self.links.take_orders()
    }

    fn link_event(&mut self, now: Now, link: LinkId, event: LinkEvent) {
        self.links.on_event(now.mono, link, event);
    }

    fn next_deadline(&self) -> Option<Mono> {
        let fetchers = self.fetchers.values().filter_map(Fetcher::next_deadline);
        let reports = self
            .fetchers
            .values()
            .filter_map(|it| it.stalls.next_report());
        fetchers
            .chain(reports)
            .chain(self.paused.next_deadline())
            .chain(self.restarts.next_deadline())
            .chain(self.repairs.next_deadline())
            .chain(self.links.next_deadline())
            .min()
    }
}

/// Longest pause of throttled partitions before the quota is checked again, since it may have changed.
const THROTTLE_CHECK: Duration = Duration::from_millis(500);

/// `follower.replication.throttled.rate`; `None` without a limit.
fn throttled_rate(node: &Node) -> Option<u64> {
    let rate = node.config().replication.follower_throttled_rate;
    (rate < i64::MAX).then(|| rate.saturate())
}

/// The number of a partition's fetcher, below `per_leader`. The partitions of a topic are spread evenly.
pub(crate) fn fetcher_number((topic, index): Id, per_leader: i32) -> i32 {
    let [.., a, b, c, d] = topic.0;
    let topic = i32::from_be_bytes([a, b, c, d]);
    topic.wrapping_add(index.0).rem_euclid(per_leader.max(1))
}

/// Timestamps of ListOffsets that mean the end and the start of a log.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

/// The offset in a ListOffsets response for one partition.
fn read_offset(answer: &RawResponse) -> Option<Offset> {
    let response = answer.read(ListOffsetsResponse::decode)?;
    let found = response.topics.first()?.partitions.first()?;
    (found.error_code == ErrorCode::NONE && found.offset >= 0).then_some(Offset(found.offset))
}
