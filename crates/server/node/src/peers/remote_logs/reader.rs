//! [`CatalogueReader`]: reads all partitions of `__remote_log_metadata` into the catalogue, as a consumer does.
//!
//! The high watermark in a fetch response can be too low after a leader change. So only ListOffsets, which a new leader
//! refuses until it knows its end, proves that a partition was read to its end.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_interbroker::{OutgoingRequest, RequestResult};
use ottla_protocol::messages::{
    FetchRequest, FetchResponse, ListOffsetsRequest, ListOffsetsResponse,
    fetch_request::{FetchPartition, FetchTopic},
    fetch_response::PartitionData,
    list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
};
use ottla_records::{AnyBatch, BatchError, Decompressor, any_batches};
use ottla_tiering::METADATA_TOPIC;
use ottla_types::{
    BrokerId, ErrorCode, LeaderEpoch, Mono, Offset, PartitionIndex, Saturate, TopicId,
};
use tracing::{error, info, warn};

use super::{Purpose, Sent, Turn};
use crate::remote::{PartitionId, SharedCatalogue};

const FETCH_WAIT_MS: i32 = 1000;
const PARTITION_BYTES: i32 = 1 << 20;
const RESPONSE_BYTES: i32 = 2 << 20;
const RETRY: Duration = Duration::from_millis(200);
/// The time for which a partition may fail before that is reported.
const PATIENCE: Duration = Duration::from_secs(30);
/// Timestamps of ListOffsets.
const LATEST: i64 = -1;
const EARLIEST: i64 = -2;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Kind {
    Fetch,
    Start,
    End,
}

/// An unanswered request about some partitions.
#[derive(Debug)]
pub(super) struct ReaderRequest {
    kind: Kind,
    leader: BrokerId,
    places: Vec<PartitionIndex>,
    generation: u64,
    sent_at: Mono,
}

/// The position in one partition of the metadata topic.
#[derive(Debug)]
struct Cursor {
    next: Offset,
    /// The epoch of the last batch, by which the leader detects that records were replaced.
    last_epoch: LeaderEpoch,
    /// The unanswered requests.
    busy: BTreeSet<Kind>,
    /// Whether the position was out of range, so that the start of the log must be requested.
    needs_start: bool,
    /// The time as of which the partition must be current.
    wanted: Option<Mono>,
    /// The end of the log, and the time at which it was requested.
    end: Option<(Offset, Mono)>,
    not_before: Mono,
    /// The start of consecutive failures, and the last error.
    failure: Option<(Mono, ErrorCode)>,
}

impl Cursor {
    const fn new() -> Self {
        Self {
            next: Offset(0),
            last_epoch: LeaderEpoch::NONE,
            busy: BTreeSet::new(),
            needs_start: false,
            wanted: Some(Mono(0)),
            end: None,
            not_before: Mono(0),
            failure: None,
        }
    }

    /// The requests to send.
    fn needs(&self) -> impl Iterator<Item = Kind> {
        let reading = if self.needs_start {
            Kind::Start
        } else {
            Kind::Fetch
        };
        let end = (self.wanted.is_some() && self.end.is_none()).then_some(Kind::End);
        let kinds = [reading].into_iter().chain(end);
        kinds.filter(|kind| !self.busy.contains(kind))
    }

    fn failed(&mut self, now: Mono, code: ErrorCode) {
        self.not_before = now + RETRY;
        self.failure = Some((self.failure.map_or(now, |it| it.0), code));
    }
}

#[derive(Debug, Default)]
pub(super) struct CatalogueReader {
    topic: Option<TopicId>,
    cursors: BTreeMap<PartitionIndex, Cursor>,
    /// Counts the restarts of the replay. Responses of an earlier one are dropped.
    generation: u64,
    /// The unanswered requests: one of each kind for each broker.
    busy: BTreeSet<(Kind, BrokerId)>,
    /// The partitions whose segments have changed.
    changed: BTreeSet<PartitionId>,
    /// The replicas that wait until the catalogue is current.
    waiting: BTreeSet<PartitionId>,
    has_progressed: bool,
}

impl CatalogueReader {
    /// Starts the replay when the topic appears, and reports why it cannot be used.
    pub(super) fn follow_topic(&mut self, turn: &Turn<'_>) {
        let topic = turn.image.topics().by_name(METADATA_TOPIC);
        let count: i32 = topic.map_or(0, |it| it.partitions.len().saturate());
        let expected = turn.config.metadata_topic.partitions;
        // With another count, the records of a partition would be sought in the wrong place.
        let usable = topic.filter(|_| count == expected).map(|it| it.id);
        let catalogue = &mut *turn.node.remote().catalogue().write();
        if usable != self.topic {
            if self.topic.is_some() && topic.map(|it| it.id) != self.topic {
                error!(
                    "{METADATA_TOPIC} was deleted. The remote segments that it listed cannot be read any more. Their \
                     objects stay in the store, and `ottla restore` can recover them."
                );
            }
            self.topic = usable;
            self.restart(catalogue, usable.map_or(0, |_| count));
        }
        let problem = match topic {
            Some(_) if usable.is_none() => Some(format!(
                "{METADATA_TOPIC} has {count} partitions, but \
                 rlmm.config.remote.log.metadata.topic.num.partitions is {expected}. Tiered storage is suspended. \
                 Set it to the number with which the topic was created, and never add partitions to that topic"
            )),
            _ => self.failure(turn.now.mono),
        };
        match (&catalogue.problem, &problem) {
            (None, Some(problem)) => warn!("{problem}."),
            (Some(_), None) => info!("{METADATA_TOPIC} can be read again."),
            _ => {}
        }
        catalogue.problem = problem;
    }

    fn failure(&self, now: Mono) -> Option<String> {
        self.cursors.iter().find_map(|(place, cursor)| {
            let (_, code) = cursor.failure.filter(|(since, _)| now >= *since + PATIENCE)?;
            Some(format!(
                "{METADATA_TOPIC}-{} cannot be read ({code}), so uploads wait. It needs a leader, and the brokers \
                 need the rights READ and WRITE on it",
                place.0
            ))
        })
    }

    fn restart(&mut self, catalogue: &mut SharedCatalogue, partition_count: i32) {
        *catalogue = SharedCatalogue {
            partition_count,
            problem: catalogue.problem.take(),
            ..SharedCatalogue::default()
        };
        let places = (0..partition_count).map(PartitionIndex);
        self.cursors = places.map(|place| (place, Cursor::new())).collect();
        self.generation += 1;
    }

    /// Whether the catalogue has all records about a partition that were committed before `time`. If not, it is read
    /// that far, and [`Self::take_current`] then returns the partition.
    pub(super) fn is_current(
        &mut self,
        catalogue: &SharedCatalogue,
        id: PartitionId,
        time: Mono,
    ) -> bool {
        if catalogue.is_current(id, time) {
            return true;
        }
        self.waiting.insert(id);
        if let Some(cursor) = catalogue
            .place_of(id)
            .and_then(|it| self.cursors.get_mut(&it))
        {
            cursor.wanted = cursor.wanted.max(Some(time));
        }
        false
    }

    /// Takes the replicas that have waited for the catalogue, and should look at it again.
    pub(super) fn take_current(&mut self, catalogue: &SharedCatalogue) -> Vec<PartitionId> {
        if !std::mem::take(&mut self.has_progressed) {
            return Vec::new();
        }
        let loaded = self.waiting.extract_if(.., |id| catalogue.is_loaded(*id));
        loaded.collect()
    }

    pub(super) fn take_changed(&mut self) -> BTreeSet<PartitionId> {
        std::mem::take(&mut self.changed)
    }

    pub(super) fn next_deadline(&self, after: Mono) -> Option<Mono> {
        let pauses = self.cursors.values().map(|cursor| cursor.not_before);
        pauses.filter(|at| *at > after).min()
    }

    /// Sends the requests that are due.
    pub(super) fn send_due(&mut self, turn: &mut Turn<'_>) {
        let now = turn.now.mono;
        let Some(topic) = self.topic.and_then(|id| turn.image.topics().by_id(id)) else {
            return;
        };
        let mut due = BTreeMap::<_, Vec<_>>::new();
        for (place, cursor) in &mut self.cursors {
            let Some(record) = topic.partition(*place).filter(|_| cursor.not_before <= now) else {
                continue;
            };
            let Some(leader) = record.leader else {
                cursor.failed(now, ErrorCode::LEADER_NOT_AVAILABLE);
                continue;
            };
            let kinds = cursor
                .needs()
                .filter(|kind| !self.busy.contains(&(*kind, leader)));
            for kind in kinds.collect::<Vec<_>>() {
                cursor.busy.insert(kind);
                let partition = FetchPartition {
                    partition: place.0,
                    current_leader_epoch: record.leader_epoch.0,
                    fetch_offset: cursor.next.0,
                    last_fetched_epoch: cursor.last_epoch.0,
                    partition_max_bytes: PARTITION_BYTES,
                    ..FetchPartition::default()
                };
                due.entry((kind, leader)).or_default().push(partition);
            }
        }
        for ((kind, leader), partitions) in due {
            self.busy.insert((kind, leader));
            let sent = ReaderRequest {
                kind,
                leader,
                places: partitions
                    .iter()
                    .map(|it| PartitionIndex(it.partition))
                    .collect(),
                generation: self.generation,
                sent_at: now,
            };
            let (purpose, request) = match kind {
                Kind::Fetch => (Purpose::Fetch, fetch(topic.id, partitions)),
                Kind::Start => (Purpose::Query, list_offsets(EARLIEST, &partitions)),
                Kind::End => (Purpose::Query, list_offsets(LATEST, &partitions)),
            };
            turn.send((purpose, leader), request, Sent::Reader(sent));
        }
    }

    pub(super) fn on_answer(
        &mut self,
        turn: &Turn<'_>,
        sent: ReaderRequest,
        result: &RequestResult,
    ) {
        self.busy.remove(&(sent.kind, sent.leader));
        let answer = match result {
            RequestResult::Answered(answer) => Some(answer),
            _ => None,
        };
        let (fetched, listed) = match sent.kind {
            Kind::Fetch => (answer.and_then(|it| it.read(FetchResponse::decode)), None),
            _ => (
                None,
                answer.and_then(|it| it.read(ListOffsetsResponse::decode)),
            ),
        };
        let catalogue = &mut *turn.node.remote().catalogue().write();
        for place in &sent.places {
            let is_current = sent.generation == self.generation;
            let Some(cursor) = self.cursors.get_mut(place).filter(|_| is_current) else {
                return;
            };
            cursor.busy.remove(&sent.kind);
            let topics = fetched.iter().flat_map(|it| &it.responses);
            let data = topics
                .flat_map(|it| &it.partitions)
                .find(|it| it.partition_index == place.0);
            let topics = listed.iter().flat_map(|it| &it.topics);
            let found = topics
                .flat_map(|it| &it.partitions)
                .find(|it| it.partition_index == place.0);
            let outcome = match (data, found) {
                (Some(data), _) => {
                    cursor.on_records(turn, *place, data, (catalogue, &mut self.changed))
                }
                (_, Some(found)) if found.error_code.is_none() && found.offset >= 0 => {
                    let before = cursor.next;
                    let outcome = cursor.on_offset(&sent, Offset(found.offset));
                    if cursor.next > before {
                        catalogue.truncated.insert(*place);
                    }
                    outcome
                }
                (_, Some(found)) => Err(Fault::Retriable(found.error_code)),
                (None, None) => Err(Fault::Retriable(ErrorCode::NETWORK_EXCEPTION)),
            };
            match outcome {
                Ok(()) => {
                    cursor.failure = None;
                    self.has_progressed |= cursor.note_end(*place, catalogue);
                }
                Err(Fault::Retriable(code)) => cursor.failed(turn.now.mono, code),
                Err(Fault::Replaced) => {
                    error!(
                        "{METADATA_TOPIC}-{} has lost records, as after an unclean election. It is read again. Run \
                         `ottla tiering audit`.",
                        place.0
                    );
                    self.restart(catalogue, catalogue.partition_count);
                }
            }
        }
    }
}

enum Fault {
    Retriable(ErrorCode),
    /// Records that were applied are no longer in the log.
    Replaced,
}

impl Cursor {
    fn on_offset(&mut self, sent: &ReaderRequest, offset: Offset) -> Result<(), Fault> {
        if sent.kind == Kind::End {
            self.end = Some((offset, sent.sent_at));
            return Ok(());
        }
        self.needs_start = false;
        if offset < self.next {
            return Err(Fault::Replaced);
        }
        // The topic's retention has removed the first records.
        (self.next, self.last_epoch) = (offset, LeaderEpoch::NONE);
        Ok(())
    }

    /// Marks the partition as current if its end is reached.
    fn note_end(&mut self, place: PartitionIndex, catalogue: &mut SharedCatalogue) -> bool {
        let Some((_, as_of)) = self.end.take_if(|(end, _)| *end <= self.next) else {
            return false;
        };
        catalogue.current_as_of.insert(place, as_of);
        self.wanted.take_if(|wanted| *wanted <= as_of);
        true
    }

    fn on_records(
        &mut self,
        turn: &Turn<'_>,
        place: PartitionIndex,
        data: &PartitionData<'_>,
        (catalogue, changed): (&mut SharedCatalogue, &mut BTreeSet<PartitionId>),
    ) -> Result<(), Fault> {
        self.needs_start = data.error_code == ErrorCode::OFFSET_OUT_OF_RANGE;
        if !data.error_code.is_none() {
            return Err(Fault::Retriable(data.error_code));
        }
        if data.diverging_epoch.epoch >= 0 {
            return Err(Fault::Replaced);
        }
        let records = data.records.as_ref().and_then(|it| it.as_slice());
        let records = records.unwrap_or_default();
        let mut decompressor = Decompressor::with_limit(turn.node.context().output_limit());
        let before = self.next;
        // The last batch may be cut off by the size limit.
        for batch in any_batches(records).map_while(Result::ok) {
            if batch.check_crc().is_err() {
                return Err(Fault::Retriable(ErrorCode::CORRUPT_MESSAGE));
            }
            let mut skip = |offset: Offset, reason: &dyn std::fmt::Display| {
                catalogue.unreadable.entry(place).or_insert_with(|| {
                    let problem = format!(
                        "{METADATA_TOPIC}-{} has an unreadable record at offset {offset} ({reason}). This broker \
                         deletes no remote segments that are listed in that partition. If a later release has \
                         written the record, upgrade",
                        place.0
                    );
                    error!("{problem}.");
                    problem
                });
            };
            let applied = each_value(&batch, &mut decompressor, |offset, value| {
                if offset >= self.next {
                    match catalogue.segments.apply(value) {
                        Ok(change) => changed.extend(change.map(|it| (it.topic_id, it.partition))),
                        Err(error) => skip(offset, &error),
                    }
                }
            });
            if let Err(error) = applied {
                skip(self.next, &error);
            }
            self.next = self.next.max(batch.header().last_offset().next());
            if let AnyBatch::V2(batch) = &batch {
                self.last_epoch = batch.header().partition_leader_epoch();
            }
        }
        if self.next == before && !records.is_empty() {
            // The response was full before this partition's first batch.
            self.not_before = turn.now.mono + Duration::from_millis(10);
        }
        Ok(())
    }
}

/// Visits the offset and value of each record, except in control batches.
fn each_value(
    batch: &AnyBatch<'_>,
    decompressor: &mut Decompressor,
    mut visit: impl FnMut(Offset, &[u8]),
) -> Result<(), BatchError> {
    if matches!(batch, AnyBatch::V2(batch) if batch.header().is_control()) {
        return Ok(());
    }
    for record in batch.records(decompressor)? {
        let record = record?;
        visit(record.offset, record.value.unwrap_or_default());
    }
    Ok(())
}

fn fetch(topic_id: TopicId, partitions: Vec<FetchPartition<'static>>) -> OutgoingRequest {
    OutgoingRequest::new(FetchRequest {
        max_wait_ms: FETCH_WAIT_MS,
        min_bytes: 1,
        max_bytes: RESPONSE_BYTES,
        session_epoch: -1,
        topics: vec![FetchTopic {
            topic: METADATA_TOPIC.into(),
            topic_id,
            partitions,
            ..FetchTopic::default()
        }],
        unknown_tags: ottla_protocol::broker::fetch_errors::request_tags(),
        ..FetchRequest::default()
    })
}

fn list_offsets(timestamp: i64, partitions: &[FetchPartition<'_>]) -> OutgoingRequest {
    let partitions = partitions.iter().map(|it| ListOffsetsPartition {
        partition_index: it.partition,
        current_leader_epoch: it.current_leader_epoch,
        timestamp,
        ..ListOffsetsPartition::default()
    });
    OutgoingRequest::new(ListOffsetsRequest {
        replica_id: -1,
        topics: vec![ListOffsetsTopic {
            name: METADATA_TOPIC.into(),
            partitions: partitions.collect(),
            ..ListOffsetsTopic::default()
        }],
        ..ListOffsetsRequest::default()
    })
}
