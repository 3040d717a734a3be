//! [`Upload`]: the copy of one segment to the store.
//!
//! ```text
//! Idle ──► Sealing ──► Starting ──────────────► Copying ──► Copied ──► Finishing ─────────────► Idle
//!          disk        COPY_SEGMENT_STARTED     store                  COPY_SEGMENT_FINISHED
//! ```
//!
//! A failed attempt is deleted, and the next one gets a new id. An upload that has reached the store is finished even if
//! this broker no longer leads: its records are committed.
//!
//! Spec: KIP-405, KIP-956 (quota), KIP-1241 (copy lag).

use std::{
    collections::{BTreeSet, VecDeque},
    io,
    sync::Arc,
    time::Duration,
};

use ottla_config::TieringConfig;
use ottla_replication::broker::Throttle;
use ottla_storage::broker::{SegmentReader, SegmentSummary};
use ottla_tiering::{
    RemoteSegment, SegmentData, SegmentIndexes, SegmentState, StoreError, StoreOutcome,
    StoreRequest,
};
use ottla_types::{Mono, Offset, Saturate, Uuid, WallMs, text::Escaped};
use tracing::debug;

use super::{
    Caller, POLL, Services, Turn, deletions::Reason, replica::View, retention::Limits,
    tasks::DiskWork,
};
use crate::{
    partitions::{Partition, ReadBound},
    remote::{PartitionId, Sealed, SharedCatalogue, throttle_of},
};

/// The time for which an upload may hold its slot before it reaches the store.
const PREPARATION_LIMIT: Duration = Duration::from_secs(60);

/// The number of consecutive failures after which an attempt waits until the previous one is deleted, and the limit of
/// that wait. Each attempt adds to the catalogue, which must not grow quickly during an outage.
const FREE_ATTEMPTS: u32 = 3;
const CLEANUP_WAIT: Duration = Duration::from_secs(900);

/// The leader's next step towards an upload.
pub(super) enum Next<'a> {
    Upload(&'a SegmentSummary),
    /// The active segment, with this base offset, must be closed.
    Roll(Offset),
    Blocked(String),
    Nothing,
}

/// Chooses the segment with the first offset that is not uploaded. `is_urgent` overrides the topic's copy lag.
pub(super) fn next_segment<'a>(turn: &Turn<'_>, view: &View<'a>, is_urgent: bool) -> Next<'a> {
    // New followers take their epochs from an upload, and would inherit the loss.
    if let Some(problem) = view.lost_epochs() {
        return Next::Blocked(problem);
    }
    let position = view.uploaded_end;
    let mut later = view
        .segments
        .iter()
        .skip_while(|it| it.next_offset <= position);
    let Some(segment) = later.next() else {
        return Next::Nothing;
    };
    if !segment.is_closed {
        return if is_urgent {
            Next::Roll(segment.base_offset)
        } else {
            Next::Nothing
        };
    }
    let age: u64 = turn
        .now
        .wall
        .0
        .saturating_sub(segment.max_timestamp)
        .saturate();
    // A timestamp in the future must not keep a segment out of the store.
    let is_ahead = segment.max_timestamp > turn.now.wall.0;
    let is_old = view
        .tiering
        .copy_lag_ms
        .is_some_and(|lag| age >= lag || is_ahead);
    let newer_bytes: u64 = later.map(|it| it.size).sum();
    let is_far = view
        .tiering
        .copy_lag_bytes
        .is_some_and(|lag| newer_bytes >= lag);
    let has_lag = view.tiering.copy_lag_ms.is_some() || view.tiering.copy_lag_bytes.is_some();
    if has_lag && !is_old && !is_far && !is_urgent {
        return Next::Nothing;
    }
    let stable = view.partition.visible_end(ReadBound::LastStable);
    if segment.next_offset > view.partition.high_watermark() {
        Next::Blocked(
            "the high watermark does not advance, so uploads wait. Check its ISR".to_owned(),
        )
    } else if segment.next_offset > stable {
        Next::Blocked(format!(
            "a transaction that is open since offset {stable} holds uploads back. `ottla transactions find-hanging` \
             shows whether it hangs"
        ))
    } else if view.partition.log().epoch_at(position).is_none() {
        let log = view.partition.log();
        let end = log
            .epochs()
            .first()
            .map_or_else(|| log.log_end_offset(), |it| it.1);
        Next::Blocked(format!(
            "the records before offset {end} have no leader epoch, as in old message formats, and cannot be uploaded. \
             Delete those records, or turn tiering off"
        ))
    } else {
        Next::Upload(segment)
    }
}

#[derive(Debug)]
struct LocalData(SegmentReader);

impl SegmentData for LocalData {
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> io::Result<()> {
        self.0.read_at(position, buffer)
    }
}

#[derive(Debug, Default)]
enum Stage {
    #[default]
    Idle,
    Sealing(Offset),
    Sealed(Box<Sealed>),
    Starting(Arc<RemoteSegment>, Box<StoreRequest>),
    Copying(Arc<RemoteSegment>),
    Copied(Arc<RemoteSegment>, Result<StoreOutcome, StoreError>),
    Finishing(Arc<RemoteSegment>),
}

#[derive(Debug, Default)]
pub(super) struct Upload {
    stage: Stage,
    started: Mono,
    failures: u32,
    not_before: Mono,
    last_error: Option<String>,
    /// The id of the last attempt that the store has failed.
    last_failed: Option<Uuid>,
    /// The base offset of the last segment that was uploaded.
    last_finished: Option<Offset>,
}

impl Upload {
    pub(super) const fn is_idle(&self) -> bool {
        matches!(self.stage, Stage::Idle)
    }

    pub(super) fn problem(&self) -> Option<String> {
        let error = self.last_error.as_ref()?;
        Some(format!("uploads fail ({})", Escaped(error)))
    }

    pub(super) fn segment_id(&self) -> Option<Uuid> {
        match &self.stage {
            Stage::Idle | Stage::Sealing(_) | Stage::Sealed(_) => None,
            Stage::Starting(segment, _)
            | Stage::Copying(segment)
            | Stage::Copied(segment, _)
            | Stage::Finishing(segment) => Some(segment.id),
        }
    }

    /// Starts the upload of a segment, unless another one runs or it has to wait for its turn.
    pub(super) fn start(
        &mut self,
        turn: &mut Turn<'_>,
        services: &mut Services,
        partition: &Arc<Partition>,
        segment: &SegmentSummary,
    ) {
        let base = segment.base_offset;
        let awaits_cleanup = self.failures >= FREE_ATTEMPTS
            && turn.now.mono < self.started + CLEANUP_WAIT
            && self
                .last_failed
                .is_some_and(|id| services.deletions.contains(id));
        if !self.is_idle() || turn.now.mono < self.not_before || awaits_cleanup {
            return;
        }
        if self.last_finished.take() == Some(base) {
            // Without a pause, a segment that does not match the log's history would be uploaded without end.
            self.not_before = turn.now.mono + turn.config.retry_backoff_max;
        } else if services.slots.take(turn, partition.id(), segment.size) {
            (self.stage, self.started) = (Stage::Sealing(base), turn.now.mono);
            turn.order(partition, DiskWork::Seal(base));
        }
    }

    pub(super) fn sealed(&mut self, turn: &Turn<'_>, sealed: Result<Option<Box<Sealed>>, String>) {
        let Stage::Sealing(base) = self.stage else {
            return;
        };
        match sealed {
            Ok(Some(sealed)) if sealed.files.base_offset == base => {
                self.stage = Stage::Sealed(sealed)
            }
            // The list of segments was out of date.
            Ok(_) => (self.stage, self.not_before) = (Stage::Idle, turn.now.mono + POLL),
            Err(error) => self.fail(turn, error),
        }
    }

    pub(super) fn copied(&mut self, result: Result<StoreOutcome, StoreError>) {
        if let Stage::Copying(segment) = &self.stage {
            self.stage = Stage::Copied(Arc::clone(segment), result);
        }
    }

    fn fail(&mut self, turn: &Turn<'_>, error: String) {
        self.failures = self.failures.saturating_add(1);
        (self.stage, self.not_before) = (Stage::Idle, turn.retry_at(self.failures));
        self.last_error = Some(error);
    }

    /// Moves on as far as possible. Returns the time at which it must be called again without an event.
    pub(super) fn advance(
        &mut self,
        turn: &mut Turn<'_>,
        (catalogue, services): (&SharedCatalogue, &mut Services),
        (partition, retention): (&Partition, Limits),
        is_leader: bool,
    ) -> Option<Mono> {
        let (now, id) = (turn.now.mono, partition.id());
        let state_of = |segment: &RemoteSegment| catalogue.log(id)?.state(segment.id);
        let is_late = now >= self.started + PREPARATION_LIMIT;
        if !is_leader {
            (self.failures, self.last_error) = (0, None);
        }
        loop {
            match std::mem::take(&mut self.stage) {
                Stage::Sealing(_) | Stage::Sealed(_) if !is_leader => {}
                Stage::Sealing(_) if is_late => {
                    self.fail(turn, "the disk does not answer".to_owned())
                }
                // The segment may have been replaced while this broker was a follower.
                Stage::Sealed(sealed)
                    if sealed.files.next_offset > partition.visible_end(ReadBound::LastStable) => {}
                Stage::Sealed(sealed) => {
                    self.stage = starting(turn, partition, *sealed, retention);
                    continue;
                }
                Stage::Starting(segment, request)
                    if state_of(&segment) == Some(SegmentState::CopyStarted) =>
                {
                    turn.call(Caller::Upload(id), *request);
                    self.stage = Stage::Copying(segment);
                }
                Stage::Starting(..) if !is_leader => {}
                Stage::Starting(..) if is_late => {
                    self.fail(turn, "the catalogue cannot be written".to_owned())
                }
                Stage::Starting(segment, request) => {
                    services
                        .writer
                        .write(turn, catalogue, &segment, SegmentState::CopyStarted);
                    self.stage = Stage::Starting(segment, request);
                }
                Stage::Copied(segment, result) => {
                    match finished(turn, &segment, result, state_of(&segment)) {
                        Ok(segment) => {
                            self.stage = Stage::Finishing(segment);
                            continue;
                        }
                        Err(error) => {
                            self.last_failed = Some(segment.id);
                            services.deletions.add(segment, Reason::FailedUpload);
                            self.fail(turn, error);
                        }
                    }
                }
                Stage::Finishing(segment)
                    if !catalogue.is_loaded(id)
                        || state_of(&segment) == Some(SegmentState::CopyStarted) =>
                {
                    services
                        .writer
                        .write(turn, catalogue, &segment, SegmentState::CopyFinished);
                    self.stage = Stage::Finishing(segment);
                }
                Stage::Finishing(segment) => {
                    let (first, last) = (segment.start_offset, segment.end_offset);
                    debug!(
                        "Uploaded offsets {first} to {last} of {}.",
                        partition.name()
                    );
                    (self.failures, self.last_error, self.last_finished) = (0, None, Some(first));
                }
                stage => self.stage = stage,
            }
            break;
        }
        if matches!(self.stage, Stage::Idle | Stage::Finishing(_)) {
            services.slots.release(id);
        }
        match self.stage {
            Stage::Idle => Some(self.not_before).filter(|at| *at > now),
            Stage::Copying(_) => None,
            _ => Some(now + POLL),
        }
    }
}

fn starting(turn: &Turn<'_>, partition: &Partition, sealed: Sealed, retention: Limits) -> Stage {
    let (topic, id) = (
        Arc::clone(partition.topic_shared()),
        turn.node.random().uuid(),
    );
    let mut segment = RemoteSegment::new(topic, partition.topic_id(), partition.index(), id);
    (segment.last_checksum, segment.retention) = (sealed.last_checksum, Some(retention));
    let sealed = sealed.files;
    segment.start_offset = sealed.base_offset;
    segment.end_offset = sealed.next_offset.plus(-1);
    segment.max_timestamp = WallMs(sealed.max_timestamp);
    segment.broker = turn.node.node_id();
    segment.started_at = turn.now.wall;
    segment.size = sealed.size;
    segment.epochs = sealed.epochs;
    segment.is_txn_index_empty = sealed.transaction_index.is_empty();
    let indexes = SegmentIndexes {
        offset: sealed.offset_index.into(),
        time: sealed.time_index.into(),
        producer_snapshot: sealed.producer_snapshot.into(),
        leader_epochs: sealed.leader_epochs.into(),
        transaction: sealed.transaction_index.into(),
    };
    let (segment, data) = (Arc::new(segment), Arc::new(LocalData(sealed.reader)));
    let request = StoreRequest::Copy(Arc::clone(&segment), data, indexes);
    Stage::Starting(segment, Box::new(request))
}

/// The segment with its custom metadata, if the copy may be declared finished.
fn finished(
    turn: &Turn<'_>,
    segment: &RemoteSegment,
    result: Result<StoreOutcome, StoreError>,
    state: Option<SegmentState>,
) -> Result<Arc<RemoteSegment>, String> {
    let mut segment = segment.clone();
    if let StoreOutcome::Copied(custom) = result.map_err(|error| error.to_string())? {
        segment.custom_metadata = custom;
    }
    let size = segment.custom_metadata.as_ref().map_or(0, |it| it.len());
    if size > turn.config.custom_metadata_max_bytes {
        return Err(format!(
            "the custom metadata has {size} bytes. Raise remote.log.metadata.custom.metadata.max.bytes"
        ));
    }
    if state != Some(SegmentState::CopyStarted) {
        return Err("another broker has cancelled the upload".to_owned());
    }
    Ok(Arc::new(segment))
}

/// The limits that all uploads of a broker share: their number, and the quota.
#[derive(Debug)]
pub(super) struct UploadSlots {
    taken: BTreeSet<PartitionId>,
    /// The replicas that wait for a slot, in order and as a set.
    queue: VecDeque<PartitionId>,
    waiting: BTreeSet<PartitionId>,
    /// The replica whose turn has come.
    called: Option<PartitionId>,
    throttle: Throttle,
    throttled_until: Mono,
}

impl UploadSlots {
    pub(super) fn new(config: &TieringConfig) -> Self {
        Self {
            taken: BTreeSet::new(),
            queue: VecDeque::new(),
            waiting: BTreeSet::new(),
            called: None,
            throttle: throttle_of(&config.copy_quota),
            throttled_until: Mono(0),
        }
    }

    fn has_room(&mut self, turn: &Turn<'_>) -> bool {
        let (now, rate) = (turn.now.mono, turn.config.copy_quota.bytes_per_second);
        if let Some(until) = rate.and_then(|rate| self.throttle.exceeded_until(now, rate)) {
            // The quota may be raised meanwhile.
            let until = until.min(now + POLL);
            turn.node
                .remote()
                .copy_throttled(until.since(self.throttled_until.max(now)));
            self.throttled_until = until;
            return false;
        }
        self.taken.len() < turn.config.max_copies
    }

    /// Takes a slot and charges `bytes` to the quota, or joins the queue.
    fn take(&mut self, turn: &Turn<'_>, id: PartitionId, bytes: u64) -> bool {
        let is_next =
            self.called.take_if(|called| *called == id).is_some() || self.queue.is_empty();
        if is_next && self.has_room(turn) {
            self.taken.insert(id);
            if turn.config.copy_quota.bytes_per_second.is_some() {
                self.throttle.passed(turn.now.mono, bytes);
            }
            return true;
        }
        if self.waiting.insert(id) {
            self.queue.push_back(id);
        }
        false
    }

    fn release(&mut self, id: PartitionId) {
        self.taken.remove(&id);
    }

    /// The replica that may take a slot now.
    pub(super) fn next_waiting(&mut self, turn: &Turn<'_>) -> Option<PartitionId> {
        self.called = None;
        if !self.queue.is_empty() && self.has_room(turn) {
            self.called = self.queue.pop_front();
            self.waiting.remove(&self.called?);
        }
        self.called
    }

    pub(super) fn next_deadline(&self, after: Mono) -> Option<Mono> {
        Some(self.throttled_until).filter(|at| *at > after && !self.queue.is_empty())
    }
}
