//! The replica fetchers: they fetch the partitions that this broker follows from their leaders.
//!
//! Responsible for the fetch sessions with each leader, and for the responses. `ottla_replication` decides from which offset a
//! partition is fetched and where its log is truncated. `partitions::fetcher_routes` divides the partitions among the
//! [`FetcherGroup`]s. The caller that drives a group passes the time, and owns its sockets.
//!
//! L1  each partition belongs to one fetcher; each fetcher has its own connection, and one Fetch request at a
//!     time
//! L2  the fetch session of a fetcher has exactly the partitions that it fetches
//! L3  a partition that must sync its log first is not fetched until then, and delays the others of its fetcher
//!     by 100 ms at most

mod all_groups;
mod fetcher;
mod gap_check;
mod paused;
mod repairs;
mod restarts;
mod stalls;
mod start_check;

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use ottla_config::BrokerConfig;
use ottla_interbroker::{
    LinkEvent, LinkId, LinkOrder, Links, OutgoingRequest, RawResponse, RequestResult,
};
use ottla_protocol::messages::{
    ListOffsetsRequest, ListOffsetsResponse,
    list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
};
use ottla_types::{
    BrokerId, ErrorCode, LeaderEpoch, Mono, Now, Offset, PartitionIndex, Saturate, TopicId,
};

pub use self::all_groups::ReplicaFetchers;
use self::{
    fetcher::Fetcher,
    paused::{LogStartQuery, PausedFollowers},
    repairs::{Question, Repairs},
    restarts::{Outcome, Restarts, TIME_LIMIT, may_skip_uploaded},
    stalls::Cause,
};
use super::PeerClient;
use crate::{
    node::Node,
    partitions::{Output, Partition},
};

/// Id of a partition.
type Id = (TopicId, PartitionIndex);

/// The number of connection ids of each group. The quorum uses the first such range, and the `Messenger` far higher ids.
const LINKS_PER_GROUP: u64 = 1 << 32;

const FETCH_CONNECTION: i32 = 0;
/// The connection for the questions of [`Restarts`], which must not wait behind a fetch.
const RESTART_CONNECTION: i32 = -1;
/// The connection for the questions of [`Repairs`].
const REPAIR_CONNECTION: i32 = -2;

/// The reason for a request to a leader, kept until its response arrives.
#[derive(Debug)]
enum RequestContext {
    Fetch(BrokerId),
    /// ListOffsets for the log end of the leader, or for the log start once the end is known.
    Bounds(Assignment, Id, Option<Offset>),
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

/// The assignment of a partition to the fetcher of a leader.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Assignment {
    leader: BrokerId,
    /// Tells it from earlier assignments, between which another group may have changed the log.
    serial: u64,
}

/// The fetchers that one thread drives: at most one for each leader, and all for the same log directory.
#[derive(Debug)]
pub struct FetcherGroup {
    id: usize,
    /// The number of its fetchers among those of their leaders.
    number: i32,
    settings: FetchSettings,
    links: Links<i32, RequestContext>,
    /// The value of `num.replica.fetchers` by which its partitions were routed.
    configured: Option<usize>,
    fetchers: BTreeMap<BrokerId, Fetcher>,
    /// All partitions of the group, including the paused ones.
    owned: BTreeMap<Id, Arc<Partition>>,
    assigned: BTreeMap<Id, Assignment>,
    last_serial: u64,
    paused: PausedFollowers,
    restarts: Restarts,
    repairs: Repairs,
    /// Its part of the node's count of failing fetches.
    failing: usize,
}

impl FetcherGroup {
    /// Creates the group with an id from [`Node::take_due_fetchers`].
    #[must_use]
    pub fn new(config: &BrokerConfig, id: usize) -> Self {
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
            id,
            number: 0,
            links: Links::new(
                format!("broker-{local}-fetcher-0"),
                (id as u64 + 1) * LINKS_PER_GROUP,
            ),
            configured: None,
            fetchers: BTreeMap::new(),
            owned: BTreeMap::new(),
            assigned: BTreeMap::new(),
            last_serial: 0,
            paused: PausedFollowers::default(),
            restarts: Restarts::default(),
            repairs: Repairs::default(),
            failing: 0,
        }
    }

    /// The id of the group to which a connection belongs, if any.
    #[must_use]
    pub fn of_link(link: LinkId) -> Option<usize> {
        ReplicaFetchers::owns(link).then(|| (link.0 / LINKS_PER_GROUP - 1).saturate())
    }

    /// The partitions whose logs the group may change.
    pub fn partitions(&self) -> impl ExactSizeIterator<Item = &Arc<Partition>> {
        self.owned.values()
    }

    /// Assigns the `changed` partitions again, and all others too if `num.replica.fetchers` has changed.
    fn review(
        &mut self,
        node: &Node,
        now: Mono,
        mut changed: Vec<Arc<Partition>>,
        out: &mut Vec<Output>,
    ) {
        let configured = node.partitions().fetcher_routes().configured_fetchers();
        if std::mem::replace(&mut self.configured, configured) != configured {
            changed.extend(self.owned.values().cloned());
        }
        for partition in &changed {
            self.assign(node, now, partition, out);
        }
    }

    /// Stops all work on a partition. Responses to earlier requests for it are discarded.
    fn unassign(&mut self, id: Id) {
        if let Some(partition) = self.owned.remove(&id) {
            partition.bounds_unknown();
        }
        self.paused.set(id, None);
        self.restarts.cancel(id);
        if let Some(fetcher) = self.fetcher_of(id) {
            fetcher.remove(id);
            fetcher.stalls.end(id);
        }
        self.assigned.remove(&id);
    }

    /// Assigns a partition to the fetcher of its current leader, unless it leaves the group or must pause.
    fn assign(
        &mut self,
        node: &Node,
        now: Mono,
        partition: &Arc<Partition>,
        out: &mut Vec<Output>,
    ) {
        let (id, hosted) = (partition.id(), node.partitions());
        if self
            .owned
            .get(&id)
            .is_some_and(|it| Arc::ptr_eq(it, partition))
        {
            self.unassign(id);
        }
        let Some(route) = hosted.fetcher_routes().reroute(self.id, partition, out) else {
            return;
        };
        // The group may still have an earlier replica of this partition.
        self.unassign(id);
        self.owned.insert(id, Arc::clone(partition));
        self.number = hosted.fetcher_routes().fetcher_number(route);
        // An append to a disk that hangs would block the group, and all groups if they share a thread.
        if hosted.watch().is_disk_hanging(partition) {
            return;
        }
        if partition.waits_for_space() {
            return self.paused.set(id, Some(partition));
        }
        self.last_serial += 1;
        let (leader, serial) = (route.leader, self.last_serial);
        self.assigned.insert(id, Assignment { leader, serial });
        let fetcher = self.fetchers.entry(leader).or_default();
        fetcher.add(id, Arc::clone(partition));
        if may_skip_uploaded(node, partition) {
            fetcher.hold(id, now + TIME_LIMIT);
            self.restarts.begin(now, partition);
        }
    }

    /// Advances the followers that start after the uploaded records.
    fn step_restarts(&mut self, node: &Node, now: Now, out: &mut Vec<Output>) {
        let mut ended = Vec::new();
        for ((id, attempt), request) in self.restarts.step(node, now, &mut ended, out) {
            let context = RequestContext::Restart(id, attempt);
            let leader = self.assigned.get(&id).map(|it| it.leader);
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
            if let Some(fetcher) = fetcher.and_then(|it| self.fetchers.get_mut(&it.leader)) {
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
            .and_then(|it| self.fetchers.get_mut(&it.leader));
        if let Some(fetcher) = fetcher {
            fetcher.release(id, now, outcome, &self.settings);
        }
    }

    fn fetcher_of(&mut self, id: Id) -> Option<&mut Fetcher> {
        self.fetchers.get_mut(&self.assigned.get(&id)?.leader)
    }

    fn send_fetch(&mut self, node: &Node, now: Now, leader: BrokerId, out: &mut Vec<Output>) {
        let Some(fetcher) = self.fetchers.get_mut(&leader) else {
            return;
        };
        if !fetcher.may_send(now.mono) {
            return;
        }
        let Some(address) = node.context().address_of(leader) else {
            fetcher.fail(now.mono, self.settings.backoff, &Cause::NoAddress);
            return;
        };
        let throttle = node.partitions().follower_throttle();
        if let Some(until) =
            throttled_rate(node).and_then(|rate| throttle.lock().exceeded_until(now.mono, rate))
        {
            fetcher.pause_throttled(until.min(now.mono + THROTTLE_CHECK));
        }
        let to = (now.mono, &address);
        let Some(request) = fetcher.request(node, to, &self.settings, out) else {
            return;
        };
        let to = (FETCH_CONNECTION, &address);
        let context = RequestContext::Fetch(leader);
        self.links
            .send(now.mono, to, request, context, self.settings.limit);
    }

    fn on_fetched(
        &mut self,
        node: &Node,
        now: Now,
        leader: BrokerId,
        result: RequestResult,
        out: &mut Vec<Output>,
    ) {
        let Some(fetcher) = self.fetchers.get_mut(&leader) else {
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
            .entry((leader, self.number))
            .or_default() += 1;
        let out_of_range = fetcher.on_response(node, now, &self.settings, &answer, out);
        for partition in fetcher.take_moved() {
            fetcher.hold(partition.id(), now.mono + TIME_LIMIT);
            self.restarts.begin(now.mono, &partition);
        }
        let bytes = fetcher.take_throttled_bytes();
        if throttled_rate(node).is_some() {
            node.partitions()
                .follower_throttle()
                .lock()
                .passed(now.mono, bytes);
        }
        for (id, offset) in fetcher.take_damaged() {
            let request = repairs::request(&[id], Some((offset, LeaderEpoch::NONE)));
            self.ask_replica(node, now.mono, (leader, request, Question::Hint));
        }
        for id in out_of_range {
            if let Some(assignment) = self.assigned.get(&id) {
                self.request_bounds(node, now, (*assignment, id, None));
            }
        }
    }

    /// Requests the log end offset of a leader, and then its log start offset.
    fn request_bounds(
        &mut self,
        node: &Node,
        now: Now,
        (assignment, id, latest): (Assignment, Id, Option<Offset>),
    ) {
        let leader = assignment.leader;
        let Some(fetcher) = self.fetchers.get_mut(&leader) else {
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
        let to = (FETCH_CONNECTION, &address);
        let context = RequestContext::Bounds(assignment, id, latest);
        self.links
            .send(now.mono, to, request, context, self.settings.limit);
    }

    fn on_bounds(
        &mut self,
        node: &Node,
        now: Now,
        (assignment, id, latest): (Assignment, Id, Option<Offset>),
        result: &RequestResult,
        out: &mut Vec<Output>,
    ) {
        let found = match result {
            RequestResult::Answered(answer) => read_offset(answer),
            _ => None,
        };
        let current = self.assigned.get(&id).filter(|it| **it == assignment);
        let Some(fetcher) = current.and_then(|it| self.fetchers.get_mut(&it.leader)) else {
            return;
        };
        match (found, latest) {
            (None, _) => fetcher.bounds_unknown(id, now.mono, &self.settings),
            (Some(latest), None) => self.request_bounds(node, now, (assignment, id, Some(latest))),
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

impl PeerClient for FetcherGroup {
    /// The partitions to fetch may have changed.
    type Message = ();

    fn receive(&mut self, _: Now, (): ()) {}

    /// Appends the fetched records, so it blocks on the disk of its log directory.
    fn turn(&mut self, node: &Node, now: Now, out: &mut Vec<Output>) -> Vec<LinkOrder> {
        let news = node
            .partitions()
            .fetcher_routes()
            .take_fetcher_news(self.id);
        self.review(node, now.mono, news.partitions, out);
        self.links.expire(now.mono);
        for fetcher in self.fetchers.values_mut() {
            if let Some(address) = fetcher.interrupt(now.mono) {
                self.links.close(FETCH_CONNECTION, &address);
            }
        }
        while let Some((context, result)) = self.links.take_completed() {
            match context {
                RequestContext::Fetch(leader) => self.on_fetched(node, now, leader, result, out),
                RequestContext::Repair(question) => {
                    self.repairs.on_answer(node, now, question, &result, out)
                }
                RequestContext::LogStarts(query) => query.on_result(now, &result, out),
                RequestContext::Restart(id, attempt) => {
                    if let Some(outcome) = self.restarts.on_answer(node, (id, attempt), &result) {
                        self.restart_ended(now.mono, id, outcome);
                    }
                }
                RequestContext::Bounds(assignment, id, latest) => {
                    self.on_bounds(node, now, (assignment, id, latest), &result, out);
                }
            }
        }
        if node.context().serves_tiering() {
            self.step_restarts(node, now, out);
        }
        for request in self.repairs.step(node, now, news.repairs, out) {
            self.ask_replica(node, now.mono, request);
        }
        for (leader, query) in self.paused.take_due(now.mono) {
            if let Some(address) = node.context().address_of(leader) {
                let (to, request) = (
                    (FETCH_CONNECTION, &address),
                    query.request(self.settings.local),
                );
                self.links.send(
                    now.mono,
                    to,
                    request,
                    RequestContext::LogStarts(query),
                    self.settings.limit,
                );
            }
        }
        let leaders: Vec<BrokerId> = self.fetchers.keys().copied().collect();
        for leader in leaders {
            self.send_fetch(node, now, leader, out);
        }
        self.fetchers.retain(|leader, fetcher| {
            fetcher.stalls.report(now.mono, *leader);
            !fetcher.is_idle()
        });
        let stalled: usize = self.fetchers.values().map(|it| it.stalls.count()).sum();
        let failing = stalled + self.paused.count();
        if failing != self.failing {
            let change = failing.wrapping_sub(std::mem::replace(&mut self.failing, failing));
            node.partitions()
                .counters()
                .failing_fetches
                .fetch_add(change, Ordering::Relaxed);
        }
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

/// Timestamps of ListOffsets that mean the end and the start of a log.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

/// The offset in a ListOffsets response for one partition.
fn read_offset(answer: &RawResponse) -> Option<Offset> {
    let response = answer.read(ListOffsetsResponse::decode)?;
    let found = response.topics.first()?.partitions.first()?;
    (found.error_code == ErrorCode::NONE && found.offset >= 0).then_some(Offset(found.offset))
}
