//! ShareFetch (key 78), versions 1-2: members of share groups acquire records, and acknowledge earlier ones.
//!
//! KIPs: 932, 1206 (record limit), 1222 (renewal).
//!
//! A request without records to acquire is parked. It is woken by new records of the log, by records that another member
//! has released, and by its own acknowledgements when they are stored.

use std::{sync::Arc, time::Duration};

use ottla_protocol::{
    Records,
    messages::{
        ShareFetchRequest, ShareFetchResponse,
        share_fetch_response::{
            AcquiredRecords, LeaderIdAndEpoch, NodeEndpoint, PartitionData,
            ShareFetchableTopicResponse,
        },
    },
};
use ottla_shares::{
    AcknowledgementBatch, AcquireLimits, AcquireMode, ConnectionId, FINAL_EPOCH, SessionKey,
    SessionRequest, TopicIdPartition,
};
use ottla_types::{ErrorCode, Mono, Offset, PartitionIndex, RequestToken, Saturate};

use super::share_acknowledge::{Acknowledged, find, session_of};
use crate::{
    clients::Transfer,
    node::Node,
    partitions::FetchWait,
    request::{Call, Reply, WaitingRequest, node_endpoints},
    shares::{Acquired, SharedPartition},
};

/// A request that was not answered yet.
#[derive(Debug)]
struct ShareFetchState {
    member: Arc<str>,
    partitions: Vec<PartitionState>,
    acknowledged: Acknowledged,
    limits: AcquireLimits,
    /// Limit for each partition, in bytes.
    max_bytes: usize,
    /// Whether the response has every partition.
    is_new: bool,
    /// The error for the whole request, which is told when its time is over.
    refusal: Option<ErrorCode>,
    wait: Option<Arc<FetchWait>>,
    lock_ms: i32,
}

/// A partition of a fetch, and what was found there.
#[derive(Debug)]
struct PartitionState {
    place: TopicIdPartition,
    shared: Option<Arc<SharedPartition>>,
    acquired: Option<Acquired>,
    error: ErrorCode,
    leader: Option<(i32, i32)>,
    /// How far records could be read when some were last looked for.
    seen_end: Offset,
}

pub(crate) fn handle(call: &mut Call<'_>, request: ShareFetchRequest<'_>) -> Reply {
    let wait_ms: u64 = request.max_wait_ms.saturate();
    let deadline = call.now.mono + Duration::from_millis(wait_ms);
    match begin(call, request) {
        Ok(state) => finish_or_park(call, state, deadline),
        Err(error_code) => call.respond(ShareFetchResponse {
            error_code,
            ..ShareFetchResponse::default()
        }),
    }
}

/// Handles the session and the acknowledgements of a request.
fn begin(
    call: &mut Call<'_>,
    request: ShareFetchRequest<'_>,
) -> Result<ShareFetchState, ErrorCode> {
    let session = session_of(
        call,
        request.group_id.as_deref(),
        request.member_id.as_deref(),
    )?;
    let limits = [
        request.max_wait_ms,
        request.min_bytes,
        request.max_bytes,
        request.max_records,
    ];
    if request.is_renew_ack && limits.iter().any(|limit| *limit != 0) {
        return Err(ErrorCode::INVALID_REQUEST);
    }
    let (mut added, mut batches) = (Vec::new(), Vec::new());
    for topic in request.topics {
        for partition in topic.partitions {
            let place = TopicIdPartition {
                topic_id: topic.topic_id,
                partition: PartitionIndex(partition.partition_index),
            };
            let of_partition = partition.acknowledgement_batches.into_iter();
            let of_partition = of_partition.map(|batch| AcknowledgementBatch {
                first_offset: Offset(batch.first_offset),
                last_offset: Offset(batch.last_offset),
                types: batch.acknowledge_types,
            });
            added.push(place);
            batches.push((place, of_partition.collect::<Vec<_>>()));
        }
    }
    let forgotten = request.forgotten_topics_data.iter().flat_map(|topic| {
        let partitions = topic.partitions.iter();
        partitions.map(|index| TopicIdPartition {
            topic_id: topic.topic_id,
            partition: PartitionIndex(*index),
        })
    });
    let asked = SessionRequest {
        epoch: request.share_session_epoch,
        connection: ConnectionId(call.connection.id),
        added,
        forgotten: forgotten.collect(),
        acknowledges: batches.iter().any(|(_, batches)| !batches.is_empty()),
    };
    let planned = call
        .node
        .share_partitions()
        .sessions()
        .fetch(&session, asked);
    let (planned, refusal) = match planned {
        Err(code @ ErrorCode::SHARE_SESSION_LIMIT_REACHED) => (None, Some(code)),
        planned => (Some(planned?), None),
    };
    let mut acknowledged = Acknowledged::default();
    for (place, batches) in batches {
        acknowledged.add(call, &session, place, batches, request.is_renew_ack);
    }
    if request.share_session_epoch == FINAL_EPOCH {
        call.node
            .share_partitions()
            .session_ended(&session, call.out);
    }
    let is_new = planned.as_ref().is_some_and(|planned| planned.is_new);
    if is_new {
        (call.node.share_partitions()).session_began(&session, call.out);
    }
    let partitions = planned.map(|planned| planned.partitions);
    let partitions = partitions.filter(|_| !request.is_renew_ack);
    let partitions: Vec<_> = partitions
        .unwrap_or_default()
        .into_iter()
        .map(|place| PartitionState::find(call, &session, place))
        .collect();
    let limit = call.fetch_limit();
    let max_bytes: usize = request.max_bytes.clamp(0, limit).saturate();
    Ok(ShareFetchState {
        max_bytes: (max_bytes / partitions.len().max(1)).min(READ_SIZE),
        member: session.member,
        lock_ms: call
            .node
            .share_partitions()
            .share_settings(&session.group)
            .lock_ms(),
        partitions,
        acknowledged,
        limits: AcquireLimits {
            mode: if request.share_acquire_mode == RECORD_LIMIT {
                AcquireMode::RecordLimit
            } else {
                AcquireMode::BatchOptimized
            },
            max_records: request.max_records,
            batch_size: request.batch_size,
        },
        is_new,
        refusal,
        wait: None,
    })
}

/// Most bytes that are read of one partition, unless its next batch is larger. Members ask for some hundred records at a
/// time, in far more bytes than these have.
const READ_SIZE: usize = 1 << 20;
/// The acquire mode in which MaxRecords is exact.
const RECORD_LIMIT: i8 = 1;

impl PartitionState {
    fn find(call: &mut Call<'_>, session: &SessionKey, place: TopicIdPartition) -> Self {
        let mut found = Self {
            place,
            shared: None,
            acquired: None,
            error: ErrorCode::NONE,
            leader: None,
            seen_end: Offset::NONE,
        };
        match find(call, place) {
            Ok(partition) => {
                let shared = call.node.share_partitions().shared_partition(
                    &session.group,
                    &partition,
                    call.out,
                );
                found.shared = Some(shared);
            }
            Err(error) => (found.error, found.leader) = (error.error_code, error.leader),
        }
        found
    }
}

/// Maximum number of attempts per call. After the last one, the request is answered with what was found.
const MAX_ATTEMPTS: usize = 4;

fn finish_or_park(call: &mut Call<'_>, mut state: ShareFetchState, deadline: Mono) -> Reply {
    let is_due = call.now.mono >= deadline;
    let is_stored = state.acknowledged.is_complete(call.node);
    for _ in 0..MAX_ATTEMPTS {
        if !state.has_something() {
            state.acquire(call);
        }
        let asks_nothing = state.refusal.is_none() && state.partitions.is_empty();
        if is_due || asks_nothing || state.has_something() {
            break;
        }
        if state.subscribe(call.token) {
            return call.park(Some(deadline), Box::new(state));
        }
    }
    if !is_stored {
        // Acknowledgements are stored or refused in time, whatever the client's limit is.
        return call.park(None, Box::new(state));
    }
    state.unsubscribe(call.token);
    respond(call, state)
}

impl ShareFetchState {
    /// Whether there is something to answer before the time is over.
    fn has_something(&self) -> bool {
        let mut partitions = self.partitions.iter();
        partitions.any(|it| it.acquired.is_some() || !it.error.is_none())
    }

    fn acquire(&mut self, call: &mut Call<'_>) {
        let mut left = self.limits.max_records;
        for partition in &mut self.partitions {
            let Some(shared) = &partition.shared else {
                continue;
            };
            partition.seen_end = shared.partition().visible_end(shared.bound());
            if left <= 0 {
                continue;
            }
            let limits = AcquireLimits {
                max_records: left,
                ..self.limits
            };
            let limits = (limits, self.max_bytes);
            let member = (shared, &self.member);
            match call
                .node
                .share_partitions()
                .acquire(call.now, member, limits, call.token, call.out)
            {
                Ok(acquired) => {
                    let ranges = acquired.iter().flat_map(|acquired| &acquired.ranges);
                    let counts = ranges.map(|it| it.last_offset.0 - it.first_offset.0 + 1);
                    let count: i32 = counts.sum::<i64>().saturate();
                    left = left.saturating_sub(count);
                    partition.acquired = acquired;
                }
                Err(code) => {
                    partition.error = code;
                    if code == ErrorCode::NOT_LEADER_OR_FOLLOWER {
                        partition.leader = Some(shared.partition().leader_and_epoch());
                    }
                }
            }
        }
    }

    /// Subscribes the request to new records of the log. Returns `false` if there are some already.
    fn subscribe(&mut self, token: RequestToken) -> bool {
        self.unsubscribe_from_logs();
        let wait = Arc::new(FetchWait::new(token, 1));
        let mut is_waiting = true;
        for partition in &self.partitions {
            if let Some(shared) = &partition.shared {
                let (bound, of) = (shared.bound(), shared.partition());
                is_waiting &= of.subscribe(&wait, bound, of.leader_epoch());
                is_waiting &= of.visible_end(bound) == partition.seen_end;
            }
        }
        self.wait = Some(wait);
        is_waiting
    }

    fn unsubscribe_from_logs(&mut self) {
        if let Some(wait) = self.wait.take() {
            let shared = self.partitions.iter().filter_map(|it| it.shared.as_ref());
            shared.for_each(|shared| shared.partition().unsubscribe(&wait));
        }
    }

    fn unsubscribe(&mut self, token: RequestToken) {
        self.unsubscribe_from_logs();
        let shared = self.partitions.iter().filter_map(|it| it.shared.as_ref());
        shared.for_each(|shared| shared.stop_waiting(token));
    }
}

impl WaitingRequest for ShareFetchState {
    fn resume(self: Box<Self>, call: &mut Call<'_>, deadline: Mono) -> Reply {
        finish_or_park(call, *self, deadline)
    }

    fn cancel(mut self: Box<Self>, node: &Node, token: RequestToken) {
        self.unsubscribe(token);
        self.acknowledged.forget(node);
    }
}

fn respond(call: &Call<'_>, state: ShareFetchState) -> Reply {
    let mut response = ShareFetchResponse {
        error_code: state.refusal.unwrap_or(ErrorCode::NONE),
        acquisition_lock_timeout_ms: state.lock_ms,
        ..ShareFetchResponse::default()
    };
    let mut outcomes: Vec<_> = state.acknowledged.outcomes().map(Some).collect();
    // In reverse, so that the first outcome of a partition counts.
    let places = outcomes
        .iter()
        .enumerate()
        .rev()
        .filter_map(|(at, it)| Some((it.as_ref()?.0, at)));
    let places: std::collections::BTreeMap<_, _> = places.collect();
    let mut data = Vec::new();
    for partition in state.partitions {
        let place = partition.place;
        if let Some(shared) = &partition.shared {
            let bytes = partition.acquired.as_ref().map_or(0, |it| it.records.len());
            let transfer = Transfer::read(None, bytes);
            (call.node).note_traffic(call.now, call.connection, shared.partition(), transfer);
        }
        let outcome = places
            .get(&place)
            .and_then(|at| outcomes.get_mut(*at)?.take());
        let has_news =
            outcome.is_some() || partition.acquired.is_some() || !partition.error.is_none();
        if state.is_new || has_news {
            let code = outcome.map_or(ErrorCode::NONE, |(_, code, _)| code);
            data.push((partition, code));
        }
    }
    // Partitions that are no longer in the session.
    data.extend(outcomes.into_iter().flatten().map(|(place, code, leader)| {
        let partition = PartitionState {
            place,
            shared: None,
            acquired: None,
            error: ErrorCode::NONE,
            leader,
            seen_end: Offset::NONE,
        };
        (partition, code)
    }));
    let leaders = data.iter().filter_map(|(partition, _)| partition.leader);
    let leaders: Vec<i32> = leaders.map(|(leader, _)| leader).collect();
    for (partition, acknowledge_code) in data {
        let topic_id = partition.place.topic_id;
        let data = partition_data(partition, acknowledge_code);
        match response.responses.last_mut() {
            Some(last) if last.topic_id == topic_id => last.partitions.push(data),
            _ => response.responses.push(ShareFetchableTopicResponse {
                topic_id,
                partitions: vec![data],
                ..ShareFetchableTopicResponse::default()
            }),
        }
    }
    response.node_endpoints = node_endpoints!(call, &leaders);
    call.respond(response)
}

fn partition_data(
    partition: PartitionState,
    acknowledge_code: ErrorCode,
) -> PartitionData<'static> {
    if let (Some(shared), Some(acquired)) = (&partition.shared, &partition.acquired) {
        shared.partition().count_sent(false, acquired.records.len());
    }
    let (records, ranges) = match partition.acquired {
        Some(Acquired { records, ranges }) => (vec![records], ranges),
        None => (Vec::new(), Vec::new()),
    };
    let acquired = ranges.into_iter().map(|range| AcquiredRecords {
        first_offset: range.first_offset.0,
        last_offset: range.last_offset.0,
        delivery_count: range.delivery_count,
        ..AcquiredRecords::default()
    });
    PartitionData {
        partition_index: partition.place.partition.0,
        error_code: partition.error,
        acknowledge_error_code: acknowledge_code.0,
        current_leader: partition
            .leader
            .map_or_else(LeaderIdAndEpoch::default, |(id, epoch)| LeaderIdAndEpoch {
                leader_id: id,
                leader_epoch: epoch,
                ..LeaderIdAndEpoch::default()
            }),
        records: Some(Records::Shared(records)),
        acquired_records: acquired.collect(),
        ..PartitionData::default()
    }
}
