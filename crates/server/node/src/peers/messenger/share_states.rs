//! Sends the requests to share coordinators that read, store and delete the state of share partitions.
//!
//! Spec: KIP-932.

use std::{
    collections::{BTreeMap, VecDeque, btree_map::Entry},
    mem::discriminant,
    sync::Arc,
    time::Duration,
};

use ottla_interbroker::{OutgoingRequest, RawResponse, RequestResult};
use ottla_metadata::state::Topic;
use ottla_protocol::messages::{
    DeleteShareGroupStateRequest, DeleteShareGroupStateResponse, InitializeShareGroupStateRequest,
    InitializeShareGroupStateResponse, ReadShareGroupStateRequest, ReadShareGroupStateResponse,
    ReadShareGroupStateSummaryRequest, ReadShareGroupStateSummaryResponse,
    WriteShareGroupStateRequest, WriteShareGroupStateResponse,
    delete_share_group_state_request as delete, initialize_share_group_state_request as initialize,
    read_share_group_state_request as read, read_share_group_state_summary_request as summary,
    write_share_group_state_request as write,
};
use ottla_shares::{
    DeliveryState, Reply, Request, SharePartitionKey, StateBatch, StateSummary, StoredState,
};
use ottla_types::{BrokerId, ErrorCode, LeaderEpoch, Mono, Offset, TopicId, text::Quoted};
use tracing::warn;

use super::notify_receiver;
use crate::{
    messages::{CoordinatorPlace, Receiver, StateRequest, StateSender},
    node::Node,
    partitions::Output,
    topics::{SHARE_STATE_TOPIC, share_coordinator_index},
};

/// First pause before a request is sent again. It doubles with each further one.
const FIRST_PAUSE: Duration = Duration::from_millis(20);
const LONGEST_PAUSE: Duration = Duration::from_secs(1);
/// After this time, the last error is the reply.
const PATIENCE: Duration = Duration::from_secs(15);
/// Time limit of an answer. Coordinators answer within 5 seconds, and a broker that is gone is soon replaced.
const ANSWER_LIMIT: Duration = Duration::from_secs(7);

/// Passes the reply to the sender of a request.
fn answer(node: &Node, now: Mono, asked: StateRequest, reply: Reply, out: &mut Vec<Output>) {
    match asked.sender {
        StateSender::OneOf(replies) => {
            if replies.add_state(asked.request.key().clone(), reply) {
                notify_receiver(node, &replies, out);
            }
        }
        StateSender::Reader(shared) => node
            .share_partitions()
            .share_state_answered(now, shared, None, reply, out),
        StateSender::Writer(shared, write) => {
            node.share_partitions()
                .share_state_answered(now, shared, Some(write), reply, out)
        }
    }
}

/// A request that was not answered yet.
#[derive(Debug)]
pub(super) struct Queued {
    asked: StateRequest,
    since: Mono,
    not_before: Mono,
    pause: Duration,
}

/// The broker of a coordinator, and a group.
type Place = (BrokerId, Arc<str>);

/// The requests that were not answered yet.
///
/// Each group has one request at a time on its way to a broker, so that a slow coordinator delays no other group.
#[derive(Debug, Default)]
pub(super) struct StateQueue {
    /// Requests to route, by the time of their next attempt.
    scheduled: BTreeMap<Mono, Vec<Queued>>,
    /// The places with an unanswered request, and the requests that wait for its answer.
    busy: BTreeMap<Place, Vec<Queued>>,
    /// The share partitions with a request under way, and their later requests in order.
    successors: BTreeMap<SharePartitionKey, VecDeque<Queued>>,
    /// The state of `__share_group_state` by which the waiting requests were routed.
    routed_by: Option<Arc<Topic>>,
    next_warning: Mono,
}

impl StateQueue {
    pub(super) fn add(&mut self, now: Mono, asked: StateRequest) {
        let key = asked.request.key().clone();
        let queued = Queued {
            asked,
            since: now,
            not_before: now,
            pause: FIRST_PAUSE,
        };
        match self.successors.entry(key) {
            Entry::Occupied(entry) => entry.into_mut().push_back(queued),
            Entry::Vacant(entry) => {
                entry.insert(VecDeque::new());
                self.schedule([queued]);
            }
        }
    }

    fn schedule(&mut self, requests: impl IntoIterator<Item = Queued>) {
        for queued in requests {
            self.scheduled
                .entry(queued.not_before)
                .or_default()
                .push(queued);
        }
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        self.scheduled.keys().next().copied()
    }

    /// Takes the requests that can be sent now, by the broker of their coordinator. Each list has requests of one
    /// kind and group, and becomes one Kafka request.
    pub(super) fn take_due(
        &mut self,
        node: &Node,
        now: Mono,
        out: &mut Vec<Output>,
    ) -> Vec<(BrokerId, Vec<Queued>)> {
        if self.successors.is_empty() {
            return Vec::new();
        }
        let image = node.image();
        let topic = image.topics().by_name(SHARE_STATE_TOPIC);
        if topic.map(Arc::as_ptr) != self.routed_by.as_ref().map(Arc::as_ptr) {
            self.routed_by = topic.cloned();
            let waiting: Vec<_> = self.busy.values_mut().flat_map(std::mem::take).collect();
            self.schedule(waiting);
        }
        let mut due: BTreeMap<Place, Vec<Queued>> = BTreeMap::new();
        while let Some(entry) = self.scheduled.first_entry().filter(|it| *it.key() <= now) {
            for queued in entry.remove() {
                if queued.is_abandoned(node, now) {
                    let reply = Reply::Refused(ErrorCode::COORDINATOR_NOT_AVAILABLE);
                    self.finish(node, now, queued, reply, out);
                    continue;
                }
                // Without the topic there is no state to delete, and its creation may be impossible.
                if topic.is_none() && matches!(queued.asked.request, Request::Delete { .. }) {
                    self.finish(node, now, queued, Reply::Done, out);
                    continue;
                }
                let key = queued.asked.request.key();
                let leader = share_coordinator_index(&image, key)
                    .and_then(|index| topic?.partition(index)?.leader);
                let Some(broker) = leader else {
                    if topic.is_none() {
                        node.auto_create_topic(SHARE_STATE_TOPIC, None, out);
                    }
                    self.try_again(node, now, queued, ErrorCode::COORDINATOR_NOT_AVAILABLE, out);
                    continue;
                };
                let place = (broker, Arc::clone(&key.group));
                match self.busy.get_mut(&place) {
                    Some(waiting) => waiting.push(queued),
                    None => due.entry(place).or_default().push(queued),
                }
            }
        }
        let batch = |(place, requests): (Place, Vec<Queued>)| {
            let kind = |queued: &Queued| discriminant(&queued.asked.request);
            let first = requests.first().map(kind);
            let (sent, waiting) = requests.into_iter().partition(|it| Some(kind(it)) == first);
            self.busy.insert(place.clone(), waiting);
            (place.0, sent)
        };
        due.into_iter().map(batch).collect()
    }

    pub(super) fn on_answer(
        &mut self,
        node: &Node,
        now: Mono,
        (broker, sent): (BrokerId, Vec<Queued>),
        result: &RequestResult,
        out: &mut Vec<Output>,
    ) {
        let first = sent.first().map(|queued| &queued.asked.request);
        let mut replies = match (result, first) {
            (RequestResult::Answered(answer), Some(first)) => replies(answer, first),
            _ => None,
        };
        if let Some(first) = first {
            let waiting = self.busy.remove(&(broker, Arc::clone(&first.key().group)));
            self.schedule(waiting.into_iter().flatten());
        }
        for queued in sent {
            let key = queued.asked.request.key();
            let place = (key.topic_id, key.partition.0);
            let reply = replies.as_mut().and_then(|replies| replies.remove(&place));
            match reply.unwrap_or(Reply::Refused(ErrorCode::NETWORK_EXCEPTION)) {
                Reply::Refused(
                    code @ (ErrorCode::NETWORK_EXCEPTION
                    | ErrorCode::NOT_COORDINATOR
                    | ErrorCode::COORDINATOR_NOT_AVAILABLE
                    | ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
                    | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION),
                ) => self.try_again(node, now, queued, code, out),
                reply => self.finish(node, now, queued, reply, out),
            }
        }
    }

    /// Queues a request again. If it was tried for long enough, it fails with `code`.
    fn try_again(
        &mut self,
        node: &Node,
        now: Mono,
        mut queued: Queued,
        code: ErrorCode,
        out: &mut Vec<Output>,
    ) {
        if queued.try_later(now) {
            return self.schedule([queued]);
        }
        if now >= self.next_warning {
            self.next_warning = now + PATIENCE;
            warn!(
                "The state of share group {} could not be read or stored for {} s: {code}. Check that \
                 {SHARE_STATE_TOPIC} has leaders and enough in-sync replicas.",
                Quoted(&queued.asked.request.key().group),
                PATIENCE.as_secs()
            );
        }
        self.finish(node, now, queued, Reply::Refused(code), out);
    }

    /// Answers a request, and schedules the next one of its share partition.
    fn finish(
        &mut self,
        node: &Node,
        now: Mono,
        queued: Queued,
        reply: Reply,
        out: &mut Vec<Output>,
    ) {
        let key = queued.asked.request.key();
        match self.successors.get_mut(key).and_then(VecDeque::pop_front) {
            Some(next) => self.schedule([next]),
            None => drop(self.successors.remove(key)),
        }
        answer(node, now, queued.asked, reply, out);
    }
}

impl Queued {
    /// The group coordinator that has made the request, if one has, and the deadline of its call.
    fn group_call(&self) -> Option<(CoordinatorPlace, Mono)> {
        let StateSender::OneOf(replies) = &self.asked.sender else {
            return None;
        };
        match replies.receiver() {
            Receiver::GroupCoordinator(place, call) => Some((*place, call.deadline())),
            Receiver::Request(_) => None,
        }
    }

    /// Whether the group coordinator no longer waits for the reply. The request could then undo a later call.
    fn is_abandoned(&self, node: &Node, now: Mono) -> bool {
        self.group_call().is_some_and(|(place, deadline)| {
            now >= deadline || !node.coordinators().groups.has(place)
        })
    }

    /// Sets the time of the next attempt. `false` if there were enough.
    fn try_later(&mut self, now: Mono) -> bool {
        self.not_before = now + self.pause;
        self.pause = (self.pause * 2).min(LONGEST_PAUSE);
        now.since(self.since) < PATIENCE
    }
}

/// The time limit of the Kafka request for `queued`. It ends with the deadlines of their calls at the latest, so that a
/// request that waits for its connection is not sent after them.
pub(super) fn time_limit(queued: &[Queued], now: Mono) -> Duration {
    let calls = queued.iter().filter_map(Queued::group_call);
    let remaining = calls.map(|(_, deadline)| deadline.since(now));
    remaining.fold(ANSWER_LIMIT, Duration::min)
}

/// The Kafka request for requests of one kind and one group.
pub(super) fn request(queued: &[Queued]) -> OutgoingRequest {
    let requests = queued.iter().map(|queued| &queued.asked.request);
    let group = queued
        .first()
        .map_or_else(String::new, |it| it.asked.request.key().group.to_string());
    /// Makes the request of an API, with the data of each partition by topic.
    macro_rules! of_partitions {
        ($request:ident, $module:ident::$topic:ident, $make:expr) => {{
            let mut topics: BTreeMap<TopicId, Vec<_>> = BTreeMap::new();
            for request in requests {
                let made: Option<$module::PartitionData<'static>> = $make(request);
                let of_topic = topics.entry(request.key().topic_id).or_default();
                of_topic.extend(made);
            }
            let topics = topics
                .into_iter()
                .map(|(topic_id, partitions)| $module::$topic {
                    topic_id,
                    partitions,
                    ..$module::$topic::default()
                });
            OutgoingRequest::new($request {
                group_id: group.into(),
                topics: topics.collect(),
                ..$request::default()
            })
        }};
    }
    match queued.first().map(|queued| &queued.asked.request) {
        Some(Request::Initialize { .. }) => of_partitions!(
            InitializeShareGroupStateRequest,
            initialize::InitializeStateData,
            |request: &Request| match request {
                Request::Initialize {
                    key,
                    state_epoch,
                    start_offset,
                } => Some(initialize::PartitionData {
                    partition: key.partition.0,
                    state_epoch: *state_epoch,
                    start_offset: start_offset.0,
                    ..initialize::PartitionData::default()
                }),
                _ => None,
            }
        ),
        Some(Request::Write { .. }) => of_partitions!(
            WriteShareGroupStateRequest,
            write::WriteStateData,
            |request: &Request| match request {
                Request::Write { key, state } => Some(write::PartitionData {
                    partition: key.partition.0,
                    state_epoch: state.state_epoch,
                    leader_epoch: state.leader_epoch.0,
                    start_offset: state.start_offset.0,
                    delivery_complete_count: state.delivery_complete_count,
                    state_batches: state.batches.iter().map(write_batch).collect(),
                    ..write::PartitionData::default()
                }),
                _ => None,
            }
        ),
        Some(Request::Delete { .. }) => of_partitions!(
            DeleteShareGroupStateRequest,
            delete::DeleteStateData,
            |request: &Request| Some(delete::PartitionData {
                partition: request.key().partition.0,
                ..delete::PartitionData::default()
            })
        ),
        Some(Request::Summary { .. }) => of_partitions!(
            ReadShareGroupStateSummaryRequest,
            summary::ReadStateSummaryData,
            |request: &Request| Some(summary::PartitionData {
                partition: request.key().partition.0,
                leader_epoch: LeaderEpoch::NONE.0,
                ..summary::PartitionData::default()
            })
        ),
        Some(Request::Read { .. }) | None => of_partitions!(
            ReadShareGroupStateRequest,
            read::ReadStateData,
            |request: &Request| match request {
                Request::Read { key, leader_epoch } => Some(read::PartitionData {
                    partition: key.partition.0,
                    leader_epoch: leader_epoch.0,
                    ..read::PartitionData::default()
                }),
                _ => None,
            }
        ),
    }
}

fn write_batch(batch: &StateBatch) -> write::StateBatch<'static> {
    write::StateBatch {
        first_offset: batch.first_offset.0,
        last_offset: batch.last_offset.0,
        delivery_state: batch.state.0,
        delivery_count: batch.delivery_count,
        ..write::StateBatch::default()
    }
}

/// The replies in a response, by topic and partition.
type Replies = BTreeMap<(TopicId, i32), Reply>;

/// Reads the response to a request of the same kind as `asked`.
fn replies(answer: &RawResponse, asked: &Request) -> Option<Replies> {
    let mut body = answer.body()?;
    macro_rules! of_response {
        ($response:ident, $reply:expr) => {{
            let response = $response::decode(&mut body, answer.version).ok()?;
            let mut replies = Replies::new();
            for topic in response.results {
                for result in topic.partitions {
                    let place = (topic.topic_id, result.partition);
                    let reply = match result.error_code {
                        ErrorCode::NONE => $reply(result),
                        code => Reply::Refused(code),
                    };
                    replies.insert(place, reply);
                }
            }
            Some(replies)
        }};
    }
    match asked {
        Request::Initialize { .. } => {
            of_response!(InitializeShareGroupStateResponse, |_| Reply::Done)
        }
        Request::Write { .. } => of_response!(WriteShareGroupStateResponse, |_| Reply::Done),
        Request::Delete { .. } => of_response!(DeleteShareGroupStateResponse, |_| Reply::Done),
        Request::Summary { .. } => of_response!(
            ReadShareGroupStateSummaryResponse,
            |result: ottla_protocol::messages::read_share_group_state_summary_response::PartitionResult<'_>| {
                Reply::Summary(StateSummary {
                    state_epoch: result.state_epoch,
                    leader_epoch: LeaderEpoch(result.leader_epoch),
                    start_offset: Offset(result.start_offset),
                    delivery_complete_count: result.delivery_complete_count,
                })
            }
        ),
        Request::Read { .. } => of_response!(
            ReadShareGroupStateResponse,
            |result: ottla_protocol::messages::read_share_group_state_response::PartitionResult<'_>| {
                let batches = result.state_batches.iter().map(|batch| StateBatch {
                    first_offset: Offset(batch.first_offset),
                    last_offset: Offset(batch.last_offset),
                    state: DeliveryState(batch.delivery_state),
                    delivery_count: batch.delivery_count,
                });
                Reply::State(StoredState {
                    state_epoch: result.state_epoch,
                    start_offset: Offset(result.start_offset),
                    batches: batches.collect(),
                })
            }
        ),
    }
}
