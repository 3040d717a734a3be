//! Fetch (key 1), versions 4-18, of consumers and followers. `raft.rs` handles Fetch on controller listeners.
//!
//! KIPs: 74 (response limit), 98 (isolation), 227 (sessions), 320 (leader epochs), 392 (reads from the
//! nearest replica), 405 (remote reads), 516 (topic ids), 595 (diverging epochs), 951 (current leader), 1166 (the follower's high
//! watermark, which is ignored).
//!
//! If the partitions have fewer than `min_bytes`, the request subscribes to them and is parked. Each append
//! counts down the missing bytes. The request is woken when none are missing or a new segment begins, and reads its
//! partitions again.
//!
//! While a bucket is away or a repair is possible, a consumer waits as if the partition had no new records, since some
//! clients give up at a storage error.

mod minimum;
mod nearest;
mod remote;
mod repair;
mod skips;
mod throttle;

use std::{borrow::Cow, sync::Arc, time::Duration};

use ottla_protocol::{
    Records,
    broker::fetch_errors,
    messages::{
        FetchRequest, FetchResponse,
        fetch_response::{
            AbortedTransaction, EpochEndOffset, FetchableTopicResponse, LeaderIdAndEpoch,
            NodeEndpoint, PartitionData,
        },
    },
};
use ottla_replication::FollowerFetch;
use ottla_types::{
    BrokerEpoch, BrokerId, ErrorCode, LeaderEpoch, Mono, Offset, RequestToken, Saturate, Uuid,
};

use self::{
    remote::RemoteWait,
    throttle::{LeaderThrottle, Throttled},
};
use super::raft;
use crate::{
    clients::Transfer,
    fetch_session::{FetchPartition, FetchPlan, PartitionAnswer, SessionRequest, TopicRef},
    messages::repair::REPAIR_TAG,
    node::Node,
    partitions::{FetchWait, Partition, ReadBound, ReadOutcome, ReadRequest},
    request::{Call, Reply, WaitingRequest, node_endpoints},
};

/// A fetch request that was not answered yet.
#[derive(Debug)]
struct FetchState {
    plan: FetchPlan,
    bound: ReadBound,
    max_bytes: usize,
    min_bytes: usize,
    replica_id: i32,
    /// Broker epoch of the follower, -1 if the request has none.
    replica_epoch: BrokerEpoch,
    /// Whether to answer as soon as the high watermark rises. Set for followers if consumers may read from
    /// them.
    wants_high_watermark: bool,
    /// The rack of a consumer that may be sent to a replica in it.
    rack: Option<Box<str>>,
    /// The leader epoch of each partition when the request began to wait; empty before.
    waited_in: Vec<LeaderEpoch>,
    /// The base offset of the segment in which each partition was first read; empty until it is needed.
    first_segments: Vec<Offset>,
    /// Whether the deadline is that of `remote.fetch.max.wait.ms`, in place of the client's.
    has_remote_deadline: bool,
    /// The end of the request's `max_wait_ms`.
    client_deadline: Mono,
    /// Whether records that are unreadable for now give no error.
    hides_outages: bool,
    wait: Option<Subscription>,
}

#[derive(Debug)]
struct Subscription {
    wait: Arc<FetchWait>,
    partitions: Vec<Arc<Partition>>,
}

/// The client of a fetch: what the reads of all its partitions have in common.
struct Reader {
    /// Id of the follower; -1 for a consumer.
    replica_id: i32,
    /// The brokers in the rack of the consumer, if it may be sent to one of them.
    nearby: Vec<BrokerId>,
    throttle: Option<LeaderThrottle>,
    is_lookup: bool,
    hides_outages: bool,
}

/// The result for one partition.
struct PartitionResult {
    error_code: ErrorCode,
    read: Option<ReadOutcome>,
    /// Whether the error is from the read, so the partition was found.
    refused_by_log: bool,
    /// Current leader and its epoch, for errors after which the client has to change the leader.
    leader: Option<(i32, i32)>,
    /// The follower from which the consumer should read instead.
    preferred: Option<BrokerId>,
    throttled: Throttled,
    /// The limit of the read, if its first batch has exceeded it. At least so many bytes are readable.
    left_out: usize,
    /// Set if the records are in the object store, and were not read yet.
    remote: Option<RemoteWait>,
    /// Whether the records are unreadable for now, and the client gets no error for that.
    is_in_outage: bool,
    partition: Option<Arc<Partition>>,
}

impl PartitionResult {
    /// Whether appends to the partition count for the request.
    fn awaits_appends(&self) -> bool {
        self.throttled != Throttled::HeldBack && self.remote.is_none() && !self.is_in_outage
    }
}

pub(crate) fn handle(call: &mut Call<'_>, request: FetchRequest<'_>) -> Reply {
    let replica_id = replica_id(&request, call.version());
    call.connection.set_internal(replica_id >= 0);
    call.meter_fetch(replica_id >= 0 || call.is_controller_listener());
    if call.is_controller_listener() {
        return raft::fetch(call, request);
    }
    let by_id = call.version() >= 13;
    if by_id && request.unknown_tags.get(REPAIR_TAG).is_some() {
        return repair::handle(call, &request);
    }
    let asked = requested_partitions(&request, by_id);
    let forgotten = forgotten_partitions(&request, by_id);
    let session = SessionRequest {
        session_id: request.session_id,
        session_epoch: request.session_epoch,
        by_id,
        privileged: replica_id >= 0,
        partitions: &asked,
        forgotten: &forgotten,
    };
    let new_id = || call.node.random_positive();
    let plan = match call
        .node
        .fetch_sessions()
        .plan(call.now.mono, &session, new_id)
    {
        Ok(plan) => plan,
        Err(error_code) => {
            let response = FetchResponse {
                error_code,
                ..FetchResponse::default()
            };
            return call.respond(response);
        }
    };
    let limit = call.fetch_limit().min(request.max_bytes);
    let wait_ms: u64 = request.max_wait_ms.saturate();
    let deadline = call.now.mono + Duration::from_millis(wait_ms);
    let state = FetchState {
        plan,
        bound: match (replica_id >= 0, request.isolation_level) {
            (true, _) => ReadBound::LogEnd,
            (false, 1) => ReadBound::LastStable,
            (false, _) => ReadBound::HighWatermark,
        },
        max_bytes: limit.saturate_bytes(),
        min_bytes: request.min_bytes.min(limit).saturate_bytes(),
        replica_id,
        replica_epoch: BrokerEpoch(request.replica_state.replica_epoch),
        wants_high_watermark: replica_id >= 0 && nearest::is_enabled(call),
        rack: nearest::rack_of(call, &request, replica_id),
        waited_in: Vec::new(),
        first_segments: Vec::new(),
        has_remote_deadline: false,
        client_deadline: deadline,
        hides_outages: replica_id < 0 && !fetch_errors::are_requested(&request.unknown_tags),
        wait: None,
    };
    finish_or_park(call, state, deadline)
}

/// Id of the follower that has sent the request; negative for a consumer.
pub(crate) const fn replica_id(request: &FetchRequest<'_>, version: i16) -> i32 {
    if version >= 15 {
        request.replica_state.replica_id
    } else {
        request.replica_id
    }
}

impl WaitingRequest for FetchState {
    fn resume(mut self: Box<Self>, call: &mut Call<'_>, deadline: Mono) -> Reply {
        self.unsubscribe();
        finish_or_park(call, *self, deadline)
    }

    fn cancel(mut self: Box<Self>, _: &Node, _: RequestToken) {
        self.unsubscribe();
    }

    fn may_delay(&self) -> bool {
        self.is_consumer()
    }
}

impl FetchState {
    const fn is_consumer(&self) -> bool {
        self.replica_id < 0
    }

    /// Whether the leader needs the follower's next fetch at once.
    fn is_awaited_by(&self, partition: &Partition) -> bool {
        !self.is_consumer() && partition.awaits_fetch_of(BrokerId(self.replica_id))
    }

    /// Whether one of Ottla's tools looks records up. It asks for errors, and unlike Ottla's consumer it never waits.
    const fn is_lookup(&self) -> bool {
        !self.hides_outages && self.min_bytes == 0
    }

    /// The deadline after a read. Reports an outage that the response will not show.
    fn next_deadline(
        &mut self,
        call: &Call<'_>,
        parts: &[PartitionResult],
        mut deadline: Mono,
    ) -> Mono {
        let now = call.now.mono;
        if !self.has_remote_deadline && parts.iter().any(|part| part.remote.is_some()) {
            self.has_remote_deadline = true;
            deadline = now + call.node.config().tiering().fetch_max_wait;
        }
        let unreadable = parts.iter().find(|part| part.is_in_outage);
        if let Some(partition) = unreadable.and_then(|part| part.partition.as_ref()) {
            // A node that stops has moved the deadline to the present.
            if now < deadline {
                deadline = deadline.max(self.client_deadline);
            }
            call.node
                .lasting_errors()
                .note_unreadable(partition.name(), now..deadline);
        }
        deadline
    }

    /// Subscribes to the partitions, so that the request is woken when `missing` more bytes are readable.
    /// Partitions that a throttle holds back are left out: they are read again when the request is woken by
    /// others or reaches its deadline.
    ///
    /// `false`, without a subscription, if the partitions have to be read again: one of them has got records
    /// between its read and the subscription, which were not counted, or is out of service.
    fn subscribe(
        &mut self,
        token: RequestToken,
        parts: &[PartitionResult],
        missing: usize,
    ) -> bool {
        let wait = Arc::new(FetchWait::new(token, missing.saturate()));
        if self.waited_in.is_empty() {
            let reads = parts.iter().filter_map(|part| part.read.as_ref());
            self.waited_in = reads.map(|read| read.leader_epoch).collect();
        }
        let mut partitions = Vec::with_capacity(parts.len());
        let mut all_in_service = true;
        for (part, epoch) in parts.iter().zip(&self.waited_in) {
            if let Some(partition) = &part.partition
                && part.awaits_appends()
            {
                partitions.push(Arc::clone(partition));
                all_in_service &= partition.subscribe(&wait, self.bound, *epoch);
                if self.wants_high_watermark {
                    let bound = ReadBound::HighWatermark;
                    all_in_service &= partition.subscribe(&wait, bound, *epoch);
                }
            }
        }
        self.wait = Some(Subscription { wait, partitions });
        let moved = parts
            .iter()
            .any(|part| match (&part.partition, &part.read) {
                (Some(partition), Some(read)) if part.awaits_appends() => {
                    partition.visible_end(self.bound) != read.visible_end
                        || self.is_awaited_by(partition)
                        || self.wants_high_watermark
                            && partition.high_watermark().0 != read.high_watermark
                }
                _ => false,
            });
        let is_waiting = all_in_service && !moved;
        if !is_waiting {
            self.unsubscribe();
        }
        is_waiting
    }

    /// Removes the subscriptions.
    fn unsubscribe(&mut self) {
        if let Some(Subscription { wait, partitions }) = self.wait.take() {
            for partition in partitions {
                partition.unsubscribe(&wait);
            }
        }
    }
}

trait SaturateBytes {
    fn saturate_bytes(self) -> usize;
}

impl SaturateBytes for i32 {
    fn saturate_bytes(self) -> usize {
        self.max(0).saturate()
    }
}

/// First version with the rack of the consumer.
const WITH_RACKS: i16 = 11;

/// Maximum number of reads per call. After the last one, the request is answered with the records that were
/// read.
const MAX_READS: usize = 4;

/// Bytes of records that one response copies into memory. Further ones are sent from their files.
const COPY_BYTES: usize = 2 << 20;

fn finish_or_park(call: &mut Call<'_>, mut state: FetchState, mut deadline: Mono) -> Reply {
    let mut reads_left = MAX_READS;
    loop {
        let (mut parts, bytes, must_answer) = read_and_report(call, &state);
        reads_left -= 1;
        deadline = state.next_deadline(call, &parts, deadline);
        let missing = state.missing_bytes(&parts, bytes);
        let has_changes = || {
            let answers: Vec<PartitionAnswer> = parts.iter().map(answer_of).collect();
            state.plan.has_changes(&answers)
        };
        let done = must_answer
            || missing == 0
            || call.now.mono >= deadline
            || state.wants_high_watermark && has_changes();
        if done || reads_left == 0 || state.plan.partitions.is_empty() {
            if state.has_remote_deadline {
                remote::give_up(call, &mut parts, deadline);
            }
            return respond(call, &state, parts);
        }
        // A consumer may wait for a long time.
        if state.waited_in.is_empty() {
            note_use(call, &state, &parts, |_| 0);
        }
        if state.subscribe(call.token, &parts, missing) {
            return call.park(Some(deadline), Box::new(state));
        }
    }
}

/// As [`read_all`], and reports the fetch of a follower to the check for stalled followers.
fn read_and_report(call: &mut Call<'_>, state: &FetchState) -> (Vec<PartitionResult>, usize, bool) {
    // The check of each partition logs a refusal.
    let follower = (!state.is_consumer()).then(|| {
        call.access()
            .as_alternative()
            .broker(BrokerId(state.replica_id))
    });
    let Some(Ok(follower)) = follower else {
        return read_all(call, state);
    };
    call.node
        .partitions()
        .watch()
        .fetches()
        .read_for(follower, || {
            let result = read_all(call, state);
            let is_replica = result.0.iter().any(|part| part.read.is_some());
            (result, is_replica && state.waited_in.is_empty())
        })
}

/// Reads all partitions. Returns the results, the number of bytes, and whether the request must be answered
/// now: for an error, a diverging epoch, a preferred read replica, or a confirmation of the leader.
fn read_all(call: &mut Call<'_>, state: &FetchState) -> (Vec<PartitionResult>, usize, bool) {
    let mut bytes = 0;
    let mut must_answer = false;
    let mut remote_budget = state.max_bytes;
    let mut copy_bytes = if call.node.is_response_memory_low() {
        0
    } else {
        COPY_BYTES
    };
    let rack = state.rack.as_deref();
    let reader = Reader {
        replica_id: state.replica_id,
        nearby: rack.map_or_else(Vec::new, |rack| nearest::brokers_in(call, rack)),
        throttle: LeaderThrottle::of(call, state.replica_id),
        is_lookup: state.is_lookup(),
        hides_outages: state.hides_outages,
    };
    let mut parts = Vec::with_capacity(state.plan.partitions.len());
    for (index, asked) in state.plan.partitions.iter().enumerate() {
        let request = ReadRequest {
            now: call.now.mono,
            offset: asked.fetch_offset,
            max_bytes: asked
                .max_bytes
                .saturate_bytes()
                .min(state.max_bytes.saturating_sub(bytes)),
            min_one: bytes == 0,
            copy_bytes,
            bound: state.bound,
            current_leader_epoch: asked.current_leader_epoch,
            last_fetched_epoch: asked.last_fetched_epoch,
            waited_in: state.waited_in.get(index).copied(),
            // The position of a follower is reported by the first read only.
            follower: (state.replica_id >= 0 && state.waited_in.is_empty()).then(|| {
                let fetch = FollowerFetch {
                    broker: BrokerId(state.replica_id),
                    broker_epoch: state.replica_epoch,
                    offset: Offset(asked.fetch_offset),
                    log_start: Offset(asked.log_start_offset),
                };
                (call.now.mono, fetch)
            }),
            is_eligible: false,
        };
        let mut part = read_one(call, asked, request, &reader);
        if part.read.as_ref().is_some_and(|read| read.is_remote) {
            let wanted = asked.max_bytes.saturate_bytes().min(state.max_bytes);
            must_answer |= remote::read(
                call,
                &mut part,
                request,
                (wanted, &mut remote_budget),
                state.hides_outages,
            );
        }
        if let Some(read) = &part.read {
            bytes += read.size;
            let is_behind = request.offset < read.visible_end.0 && part.awaits_appends();
            if is_behind && read.size == 0 && !request.min_one {
                part.left_out = request.max_bytes;
            }
            if read.records.iter().any(|chunk| chunk.as_slice().is_some()) {
                copy_bytes = copy_bytes.saturating_sub(read.size);
            }
            must_answer |= read.diverging.is_some();
        }
        must_answer |= !part.error_code.is_none() || part.preferred.is_some();
        must_answer |= (part.partition.as_ref()).is_some_and(|it| state.is_awaited_by(it));
        parts.push(part);
    }
    (parts, bytes, must_answer)
}

fn read_one(
    call: &mut Call<'_>,
    asked: &FetchPartition,
    mut request: ReadRequest,
    reader: &Reader,
) -> PartitionResult {
    let failed = |error_code, leader| PartitionResult {
        error_code,
        read: None,
        leader,
        preferred: None,
        throttled: Throttled::No,
        left_out: 0,
        remote: None,
        is_in_outage: false,
        partition: None,
        refused_by_log: false,
    };
    let admitted = if reader.replica_id >= 0 {
        call.access().topic_as_broker(asked.topic.key())
    } else {
        call.access().topic(asked.topic.key())
    };
    let topic = match admitted {
        Ok(topic) => topic,
        Err(error_code) => return failed(error_code, None),
    };
    // Consumers that know about preferred read replicas may read from followers.
    let found = if reader.replica_id < 0 && call.version() >= WITH_RACKS {
        call.node.partitions().replica(topic, asked.partition)
    } else {
        let epoch = request.current_leader_epoch;
        call.node
            .partitions()
            .leader_in_epoch(topic, asked.partition, epoch)
    };
    let partition = match found {
        Ok(partition) => partition,
        Err(error) => return failed(error.error_code, error.leader),
    };
    if reader.replica_id < 0 && call.awaits_swap(&partition) {
        // With the partition, the client is listed as a reader of the topic.
        return PartitionResult {
            partition: Some(partition),
            ..failed(ErrorCode::NOT_LEADER_OR_FOLLOWER, None)
        };
    }
    let throttled = reader.throttle;
    let throttled = throttled.map_or(Throttled::No, |it| it.applies_to(&partition));
    if throttled == Throttled::HeldBack {
        (request.max_bytes, request.min_one) = (0, false);
    }
    if let Some(fetch) = request.empty_follower().filter(|it| it.offset > Offset(0)) {
        let (image, (topic, index)) = (call.node.image(), partition.id());
        let record = image.topics().partition(topic, index);
        request.is_eligible =
            record.is_some_and(|it| it.eligible_leader_replicas.contains(&fetch.broker));
    }
    let preferred = partition.preferred_read_replica(Offset(request.offset), &reader.nearby);
    let mut read = match preferred {
        Some(_) => partition.read_offsets(&request),
        None => partition.read(&request, call.out),
    };
    partition.count_read(reader.replica_id >= 0, read.as_ref().err().copied());
    skips::note(call, reader, &partition, request.offset, &read);
    if read.is_err() {
        let scrubber = call.node.partitions().scrubber();
        scrubber.check_suspects(call.now.mono, &partition, call.out);
    }
    let is_in_outage = reader.hides_outages
        && read
            .as_ref()
            .is_err_and(|code| partition.may_recover_from(*code));
    if is_in_outage {
        read = partition.read_offsets(&request);
    }
    if request.follower.is_some() {
        let proposals = call.node.partitions().isr_proposals();
        proposals.update_in_sync_set(call.now, &partition, call.out);
    }
    match read {
        Ok(read) => PartitionResult {
            error_code: ErrorCode::NONE,
            read: Some(read),
            leader: None,
            preferred,
            throttled,
            left_out: 0,
            remote: None,
            is_in_outage,
            partition: Some(partition),
            refused_by_log: false,
        },
        Err(error_code) => {
            let leader = matches!(
                error_code,
                ErrorCode::NOT_LEADER_OR_FOLLOWER | ErrorCode::FENCED_LEADER_EPOCH
            )
            .then(|| partition.leader_and_epoch());
            PartitionResult {
                refused_by_log: true,
                ..failed(error_code, leader)
            }
        }
    }
}

/// First version with the current leader in errors.
const WITH_LEADERS: i16 = 16;

fn respond(call: &mut Call<'_>, state: &FetchState, mut parts: Vec<PartitionResult>) -> Reply {
    let reads = parts.iter().filter_map(|part| part.read.as_ref());
    if call.withholds_records(|| reads.map(|read| read.size).sum()) {
        for read in parts.iter_mut().filter_map(|part| part.read.as_mut()) {
            (read.size, read.records, read.aborted) = Default::default();
        }
    }
    note_use(call, state, &parts, |read| read.size);
    let answers: Vec<PartitionAnswer> = parts.iter().map(answer_of).collect();
    let selected = state.plan.select(&answers);
    let mut response = FetchResponse {
        session_id: state.plan.session_id(),
        ..FetchResponse::default()
    };
    let counting = parts
        .iter()
        .filter(|part| part.throttled == Throttled::Counts);
    let counted = counting.filter_map(|part| part.read.as_ref());
    throttle::count(call, counted.map(|read| read.size).sum());
    let mut leaders = Vec::new();
    for ((asked, mut part), selected) in state.plan.partitions.iter().zip(parts).zip(selected) {
        if !selected {
            continue;
        }
        if let (Some(partition), Some(read)) = (&part.partition, &part.read) {
            partition.count_sent(!state.is_consumer(), read.size);
        }
        part.leader = part.leader.filter(|_| call.version() >= WITH_LEADERS);
        leaders.extend(part.leader.map(|(leader, _)| leader));
        let data = partition_data(asked.partition, part, state.bound);
        let (topic, topic_id) = match &asked.topic {
            TopicRef::Id(id) => (Cow::Borrowed(""), *id),
            TopicRef::Name(name) => (Cow::Owned(name.to_string()), Uuid::ZERO),
        };
        match response.responses.last_mut() {
            Some(last) if last.topic == topic && last.topic_id == topic_id => {
                last.partitions.push(data);
            }
            _ => response.responses.push(FetchableTopicResponse {
                topic,
                topic_id,
                partitions: vec![data],
                ..FetchableTopicResponse::default()
            }),
        }
    }
    if !leaders.is_empty() {
        response.node_endpoints = node_endpoints!(call, &leaders);
    }
    call.respond(response)
}

/// Notes the topics that a consumer fetches, each with the sum of the `size` of its reads.
fn note_use(
    call: &Call<'_>,
    state: &FetchState,
    parts: &[PartitionResult],
    size: fn(&ReadOutcome) -> usize,
) {
    if !state.is_consumer() {
        return;
    }
    let topic = |part: &PartitionResult| part.partition.as_ref().map(|it| it.topic_id());
    for of_topic in parts.chunk_by(|a, b| topic(a) == topic(b)) {
        if let Some(partition) = of_topic.first().and_then(|it| it.partition.as_deref()) {
            let reads = of_topic.iter().filter_map(|it| it.read.as_ref());
            let transfer = Transfer::read(Some(call.version()), reads.map(size).sum());
            let transfer = transfer.lookup(state.is_lookup());
            (call.node).note_traffic(call.now, call.connection, partition, transfer);
        }
    }
}

fn answer_of(part: &PartitionResult) -> PartitionAnswer {
    match &part.read {
        Some(read) => PartitionAnswer {
            high_watermark: read.high_watermark,
            log_start_offset: read.log_start_offset,
            must_send: read.size > 0 || read.diverging.is_some() || part.preferred.is_some(),
            has_records: read.size > 0,
            is_error: false,
        },
        None => PartitionAnswer {
            high_watermark: -1,
            log_start_offset: -1,
            must_send: true,
            has_records: false,
            is_error: true,
        },
    }
}

fn partition_data(index: i32, part: PartitionResult, bound: ReadBound) -> PartitionData<'static> {
    let current_leader = part
        .leader
        .map_or_else(LeaderIdAndEpoch::default, |(leader, epoch)| {
            LeaderIdAndEpoch {
                leader_id: leader,
                leader_epoch: epoch,
                ..LeaderIdAndEpoch::default()
            }
        });
    let Some(read) = part.read else {
        return PartitionData {
            partition_index: index,
            error_code: part.error_code,
            high_watermark: -1,
            current_leader,
            // As in Apache Kafka, null if the read has failed, and empty if the partition was not found.
            aborted_transactions: (!part.refused_by_log).then(Vec::new),
            records: Some(Records::Shared(Vec::new())),
            ..PartitionData::default()
        };
    };
    let aborted = read.aborted.iter().map(|aborted| AbortedTransaction {
        producer_id: aborted.producer_id.0,
        first_offset: aborted.first_offset.0,
        ..AbortedTransaction::default()
    });
    PartitionData {
        partition_index: index,
        high_watermark: read.high_watermark,
        last_stable_offset: read.last_stable_offset,
        log_start_offset: read.log_start_offset,
        diverging_epoch: read
            .diverging
            .map_or_else(EpochEndOffset::default, |(epoch, end)| EpochEndOffset {
                epoch,
                end_offset: end,
                ..EpochEndOffset::default()
            }),
        current_leader,
        // As in Apache Kafka, null for `read_uncommitted`, and if the consumer is sent to another replica.
        aborted_transactions: (bound == ReadBound::LastStable && part.preferred.is_none())
            .then(|| aborted.collect()),
        preferred_read_replica: part.preferred.unwrap_or(BrokerId::NONE).0,
        records: Some(Records::Shared(read.records)),
        ..PartitionData::default()
    }
}

fn requested_partitions(request: &FetchRequest<'_>, by_id: bool) -> Vec<FetchPartition> {
    let mut asked = Vec::new();
    for topic in &request.topics {
        let reference = topic_ref(by_id, topic.topic_id, &topic.topic);
        asked.extend(topic.partitions.iter().map(|partition| FetchPartition {
            topic: reference.clone(),
            partition: partition.partition,
            fetch_offset: partition.fetch_offset,
            max_bytes: partition.partition_max_bytes,
            // All negative epochs stand for none.
            current_leader_epoch: partition.current_leader_epoch.max(LeaderEpoch::NONE.0),
            last_fetched_epoch: partition.last_fetched_epoch.max(LeaderEpoch::NONE.0),
            log_start_offset: partition.log_start_offset,
        }));
    }
    asked
}

fn forgotten_partitions(request: &FetchRequest<'_>, by_id: bool) -> Vec<(TopicRef, i32)> {
    let mut forgotten = Vec::new();
    for topic in &request.forgotten_topics_data {
        let reference = topic_ref(by_id, topic.topic_id, &topic.topic);
        forgotten.extend(
            topic
                .partitions
                .iter()
                .map(|index| (reference.clone(), *index)),
        );
    }
    forgotten
}

fn topic_ref(by_id: bool, id: Uuid, name: &str) -> TopicRef {
    if by_id {
        TopicRef::Id(id)
    } else {
        TopicRef::Name(name.into())
    }
}
