//! [`CatalogueWriter`]: produces the records of `__remote_log_metadata`.
//!
//! It does not repeat a failed write. The caller asks again for as long as the catalogue lacks the state and its reason
//! still holds, so a stale decision is never written late. A repeated record changes nothing.

use std::{collections::BTreeMap, time::Duration};

use bytes::Bytes;
use ottla_interbroker::{OutgoingRequest, RequestResult};
use ottla_protocol::{
    Records,
    messages::{
        ProduceRequest, ProduceResponse,
        produce_request::{PartitionProduceData, TopicProduceData},
    },
};
use ottla_records::{BatchBuilder, RecordDraft};
use ottla_tiering::{METADATA_TOPIC, RemoteSegment, SegmentState, started_record, update_record};
use ottla_types::{BrokerId, ErrorCode, LeaderEpoch, Mono, PartitionIndex, Uuid};
use tracing::{error, warn};

use super::{Purpose, Sent, Turn, retention::Limits};
use crate::remote::SharedCatalogue;

/// The time that the leader waits for its followers.
const PRODUCE_TIMEOUT_MS: i32 = 10_000;
const MAX_BATCH_BYTES: usize = 256 << 10;
const RETRY: Duration = Duration::from_millis(200);
/// The time for which an acknowledged record is not written again, since the reader is about to find it.
const ECHO_TIME: Duration = Duration::from_secs(10);
/// The time for which writes may fail before a warning, and between two warnings.
const PATIENCE: Duration = Duration::from_secs(30);

/// The segment, state, retention and epoch of renewal in a record.
type Key = (Uuid, SegmentState, Option<Limits>, Option<LeaderEpoch>);

/// The records of a request, by metadata partition.
#[derive(Debug)]
pub(super) struct Written(Vec<(PartitionIndex, Vec<Key>)>);

/// The records for one metadata partition.
#[derive(Debug, Default)]
struct Queue {
    records: Vec<(Key, Vec<u8>)>,
    is_sending: bool,
    not_before: Mono,
    /// The time of the next warning, while writes fail.
    warn_at: Option<Mono>,
}

#[derive(Debug, Default)]
pub(super) struct CatalogueWriter {
    queues: BTreeMap<PartitionIndex, Queue>,
    /// Recent records, with the time of their acknowledgement.
    known: BTreeMap<Key, Option<Mono>>,
    /// The brokers with an unanswered request.
    busy: Vec<BrokerId>,
    next_sweep: Mono,
}

impl CatalogueWriter {
    /// Queues the record that puts a segment into `state`, unless it is on its way.
    pub(super) fn write(
        &mut self,
        turn: &Turn<'_>,
        catalogue: &SharedCatalogue,
        segment: &RemoteSegment,
        state: SegmentState,
    ) {
        let (now, key) = (
            turn.now,
            (segment.id, state, segment.retention, segment.renewed_in),
        );
        let Some(place) = catalogue.place_of((segment.topic_id, segment.partition)) else {
            return;
        };
        if self
            .known
            .get(&key)
            .is_some_and(|at| at.is_none_or(|at| now.mono < at + ECHO_TIME))
        {
            return;
        }
        let record = match state {
            SegmentState::CopyStarted => started_record(segment),
            state => update_record(segment, state, turn.node.node_id(), now.wall),
        };
        match record {
            Ok(record) => {
                self.known.insert(key, None);
                self.queues
                    .entry(place)
                    .or_default()
                    .records
                    .push((key, record));
            }
            Err(error) => {
                error!("A record for {METADATA_TOPIC} cannot be encoded: {error}. This is a bug.")
            }
        }
    }

    pub(super) fn next_deadline(&self, after: Mono) -> Option<Mono> {
        let waiting = self.queues.values().filter(|it| !it.records.is_empty());
        waiting
            .map(|it| it.not_before)
            .filter(|at| *at > after)
            .min()
    }

    /// Sends the queued records.
    pub(super) fn send_due(&mut self, turn: &mut Turn<'_>) {
        let now = turn.now;
        if now.mono >= self.next_sweep {
            self.next_sweep = now.mono + ECHO_TIME;
            self.known
                .retain(|_, at| at.is_none_or(|at| now.mono < at + ECHO_TIME));
        }
        let mut due = BTreeMap::<BrokerId, (Written, Vec<_>)>::new();
        for (place, queue) in &mut self.queues {
            if queue.records.is_empty() || queue.is_sending || now.mono < queue.not_before {
                continue;
            }
            // A request without a leader fails at once.
            let leader = turn.leader_of(*place).unwrap_or(BrokerId::NONE);
            if self.busy.contains(&leader) {
                continue;
            }
            let (mut builder, mut keys) = (BatchBuilder::new(), Vec::new());
            for (key, record) in &queue.records {
                builder.append(&RecordDraft::new(now.wall, None, Some(record)));
                keys.push(*key);
                if builder.size_in_bytes() >= MAX_BATCH_BYTES {
                    break;
                }
            }
            queue.records.drain(..keys.len());
            queue.is_sending = true;
            let (written, data) = due
                .entry(leader)
                .or_insert_with(|| (Written(Vec::new()), Vec::new()));
            written.0.push((*place, keys));
            match builder.build() {
                Ok(batch) => data.push(PartitionProduceData {
                    index: place.0,
                    records: Some(Records::Shared(vec![Bytes::from(batch).into()])),
                    ..PartitionProduceData::default()
                }),
                Err(error) => {
                    error!("Records for {METADATA_TOPIC} form no batch: {error}. This is a bug.")
                }
            }
        }
        for (leader, (written, partition_data)) in due {
            let request = OutgoingRequest::new(ProduceRequest {
                acks: -1,
                timeout_ms: PRODUCE_TIMEOUT_MS,
                topic_data: vec![TopicProduceData {
                    name: METADATA_TOPIC.into(),
                    topic_id: turn
                        .image
                        .topics()
                        .id_of(METADATA_TOPIC)
                        .unwrap_or(Uuid::ZERO),
                    partition_data,
                    ..TopicProduceData::default()
                }],
                ..ProduceRequest::default()
            });
            self.busy.push(leader);
            turn.send(
                (Purpose::Produce, leader),
                request,
                Sent::Records(leader, written),
            );
        }
    }

    pub(super) fn on_answer(
        &mut self,
        turn: &Turn<'_>,
        leader: BrokerId,
        written: Written,
        result: &RequestResult,
    ) {
        let now = turn.now.mono;
        self.busy.retain(|busy| *busy != leader);
        let response = match result {
            RequestResult::Answered(answer) => answer.read(ProduceResponse::decode),
            _ => None,
        };
        for (place, keys) in written.0 {
            let topics = response.iter().flat_map(|it| &it.responses);
            let found = topics
                .flat_map(|it| &it.partition_responses)
                .find(|it| it.index == place.0);
            let code = found.map_or(ErrorCode::NETWORK_EXCEPTION, |it| it.error_code);
            let queue = self.queues.entry(place).or_default();
            queue.is_sending = false;
            if code.is_none() {
                queue.warn_at = None;
                self.known
                    .extend(keys.into_iter().map(|key| (key, Some(now))));
                continue;
            }
            // The later records are dropped too, so that deletions start in the order of their offsets.
            for key in keys
                .into_iter()
                .chain(queue.records.drain(..).map(|it| it.0))
            {
                self.known.remove(&key);
            }
            queue.not_before = now + RETRY;
            if now >= *queue.warn_at.get_or_insert(now + PATIENCE) {
                queue.warn_at = Some(now + PATIENCE);
                warn!(
                    "{METADATA_TOPIC}-{} cannot be written ({code}), so uploads and deletions wait. It needs a leader \
                     with enough in-sync replicas, and the brokers need the right WRITE on it.",
                    place.0
                );
            }
        }
    }
}
