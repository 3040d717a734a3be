//! Followers that start after the uploaded part of their leader's log.
//!
//! The follower asks its leader for the log start and for an offset X, finds a remote segment with the offset before X,
//! and has the leader confirm that the whole segment is in its history. It then continues after that segment, with the
//! segment's leader epochs and producer snapshot. If a step fails, the partition is fetched again, and the leader's
//! response starts another attempt.
//!
//! Records that the leader still has are skipped only if this broker finds all their segments in its store, since the
//! follower may replace the last replica that has them.
//!
//! Spec: KIP-405, KIP-1023.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_interbroker::{OutgoingRequest, RawResponse, RequestResult};
use ottla_protocol::messages::{
    ListOffsetsRequest, ListOffsetsResponse, OffsetForLeaderEpochRequest,
    OffsetForLeaderEpochResponse,
    list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
    offset_for_leader_epoch_request::{OffsetForLeaderPartition, OffsetForLeaderTopic},
};
use ottla_tiering::{RemoteSegment, SegmentState, StoreOutcome, StoreReply, StoreRequest};
use ottla_types::{BrokerId, LeaderEpoch, Mono, Now, Offset};
use tracing::info;

use super::{EARLIEST, Id};
use crate::{
    node::Node,
    partitions::{Output, Partition, RemoteState},
    support::with_causes,
};

/// Timestamps of ListOffsets.
const EARLIEST_LOCAL: i64 = -4;
const LATEST_TIERED: i64 = -5;
/// The longest time of an attempt, counted from its last check of a segment.
pub(super) const TIME_LIMIT: Duration = Duration::from_secs(60);
/// The longest wait for a segment to appear in the catalogue, and the pause between two looks.
const CATALOGUE_WAIT: Duration = Duration::from_secs(15);
const POLL: Duration = Duration::from_millis(100);

#[derive(Debug)]
enum Stage {
    /// The request for the leader's log start is to be sent, or unanswered; likewise in the next three.
    LogStart,
    LocalStart,
    /// The request for the last uploaded offset.
    Uploaded,
    /// The request for the end of the epoch before that of the leader's local start.
    EpochBefore(Offset, LeaderEpoch),
    /// The search for segments with this offset in this epoch.
    Locating(Offset, LeaderEpoch),
    /// The request for the end of the first candidate's last epoch.
    Confirming(Vec<Arc<RemoteSegment>>),
    /// The segment to continue after, and those still to be checked. The store call with this id checks another one.
    Checking(Arc<RemoteSegment>, Vec<Arc<RemoteSegment>>, Option<u64>),
    /// The store call with this id downloads the indexes.
    Downloading(Arc<RemoteSegment>, Option<u64>),
}

#[derive(Debug)]
struct Restart {
    partition: Arc<Partition>,
    leader_epoch: LeaderEpoch,
    /// The number that tells its responses from those of earlier attempts.
    attempt: u64,
    started: Mono,
    log_start: Offset,
    /// Whether the follower may still skip uploaded records that its leader has, and then the leader's local start.
    may_skip: bool,
    skips_from: Option<Offset>,
    stage: Stage,
    is_asking: bool,
}

/// The end of an attempt: the reason of a failure, if there is one.
pub(super) type Outcome = Result<(), String>;

#[derive(Debug, Default)]
pub(super) struct Restarts {
    all: BTreeMap<Id, Restart>,
    attempts: u64,
    /// The unanswered calls to the store, including those of attempts that have ended.
    calls: BTreeSet<u64>,
    checked_at: Mono,
}

/// Whether an empty follower should skip all uploaded records, also those that its leader still has. A reassignment does
/// so only if the topic's retention lets records exist in the store alone.
pub(super) fn may_skip_uploaded(node: &Node, partition: &Partition) -> bool {
    let (log, config) = (partition.log(), partition.config());
    let Some(tiering) = config
        .tiering()
        .filter(|_| log.tiering().is_tiered() && log.size() == 0)
    else {
        return false;
    };
    let image = node.image();
    let record = image
        .topics()
        .partition(partition.topic_id(), partition.index());
    if record.is_none_or(|it| it.isr.contains(&node.node_id())) {
        return false;
    }
    let is_added = record.is_some_and(|it| it.adding_replicas.contains(&node.node_id()));
    let is_shorter = |local: i64, total: i64| local >= 0 && (total < 0 || local < total);
    let keeps_less = is_shorter(tiering.local_retention_ms, config.retention_ms)
        || is_shorter(tiering.local_retention_bytes, config.retention_bytes);
    node.config().tiering().follower_starts_after_uploaded || is_added && keeps_less
}

impl Restarts {
    pub(super) fn begin(&mut self, now: Mono, partition: &Arc<Partition>) {
        self.attempts += 1;
        let restart = Restart {
            partition: Arc::clone(partition),
            leader_epoch: partition.leader_epoch(),
            attempt: self.attempts,
            started: now,
            log_start: Offset::NONE,
            may_skip: false,
            skips_from: None,
            stage: Stage::LogStart,
            is_asking: false,
        };
        self.all.insert(partition.id(), restart);
    }

    pub(super) fn cancel(&mut self, id: Id) {
        self.all.remove(&id);
    }

    /// The attempts whose time limit the last step has extended, with that limit.
    pub(super) fn extended(&self) -> impl Iterator<Item = (Id, Mono)> {
        let all = self.all.iter();
        all.filter(|(_, it)| it.started == self.checked_at)
            .map(|(id, it)| (*id, it.started + TIME_LIMIT))
    }

    pub(super) fn next_deadline(&self) -> Option<Mono> {
        (!self.all.is_empty()).then(|| self.checked_at + POLL)
    }

    /// Processes the leader's response. Returns the outcome if the attempt has ended.
    pub(super) fn on_answer(
        &mut self,
        node: &Node,
        (id, attempt): (Id, u64),
        result: &RequestResult,
    ) -> Option<Outcome> {
        let restart = self.all.get_mut(&id).filter(|it| it.attempt == attempt)?;
        restart.is_asking = false;
        let next = match result {
            RequestResult::Answered(answer) => restart.next_stage(node, answer),
            _ => Err("the leader does not respond".to_owned()),
        };
        if let Ok(Some(stage)) = next {
            restart.stage = stage;
            return None;
        }
        self.all.remove(&id);
        Some(next.map(drop))
    }

    /// Takes the steps that need no response. Returns the requests to send, and adds the attempts that have ended.
    pub(super) fn step(
        &mut self,
        node: &Node,
        now: Now,
        ended: &mut Vec<(Id, Outcome)>,
        out: &mut Vec<Output>,
    ) -> Vec<((Id, u64), OutgoingRequest)> {
        self.checked_at = now.mono;
        let mut requests = Vec::new();
        if self.all.is_empty() && self.calls.is_empty() {
            return requests;
        }
        let replies = node.remote().take_follower_replies(&mut self.calls);
        let mut submit = |request| {
            let call = node
                .remote()
                .submit_for_follower(now.mono, request, TIME_LIMIT);
            self.calls.extend(call);
            call
        };
        self.all.retain(|id, restart| {
            let outcome = restart.step(node, now, (&replies, &mut submit), out);
            if outcome.is_none() && !restart.is_asking {
                let request = restart.request(node.node_id());
                restart.is_asking = request.is_some();
                requests.extend(request.map(|request| ((*id, restart.attempt), request)));
            }
            let goes_on = outcome.is_none();
            ended.extend(outcome.map(|outcome| (*id, outcome)));
            goes_on
        });
        requests
    }
}

impl Restart {
    /// The stage after a response; `None` if the follower should fetch from where it is.
    fn next_stage(&mut self, node: &Node, answer: &RawResponse) -> Result<Option<Stage>, String> {
        let log_end = self.partition.log().log_end_offset();
        Ok(Some(match &mut self.stage {
            Stage::LogStart => {
                self.log_start = read_offset(answer)?.0;
                self.may_skip = may_skip_uploaded(node, &self.partition);
                Stage::LocalStart
            }
            Stage::LocalStart if std::mem::take(&mut self.may_skip) => {
                self.skips_from = Some(read_offset(answer)?.0);
                Stage::Uploaded
            }
            Stage::Uploaded => match read_offset(answer) {
                Ok((last, epoch)) if last >= self.log_start.max(log_end) => {
                    Stage::Locating(last, epoch)
                }
                // Nothing is uploaded, or the leader has not loaded its catalogue.
                _ => self.skip_nothing(),
            },
            Stage::LocalStart => match read_offset(answer)? {
                (start, _) if start <= self.log_start.max(log_end) => return Ok(None),
                (start, LeaderEpoch(0)) => Stage::Locating(start.plus(-1), LeaderEpoch(0)),
                (start, epoch) => Stage::EpochBefore(start, epoch),
            },
            Stage::EpochBefore(start, epoch) => match read_epoch_end(answer)? {
                (before, end) if end >= *start => Stage::Locating(start.plus(-1), before),
                _ => Stage::Locating(start.plus(-1), *epoch),
            },
            Stage::Confirming(candidates) => {
                let (epoch, end) = read_epoch_end(answer)?;
                let segment = candidates.remove(0);
                if last_epoch(&segment) == epoch && end > segment.end_offset {
                    let skipped = self.skipped_segments(node, &segment);
                    Stage::Checking(segment, skipped, None)
                } else if candidates.is_empty() {
                    return Err("the remote segments differ from the leader's log".to_owned());
                } else {
                    Stage::Confirming(std::mem::take(candidates))
                }
            }
            Stage::Locating(..) | Stage::Checking(..) | Stage::Downloading(..) => return Ok(None),
        }))
    }

    /// The stage that leads to a copy of all local records of the leader.
    const fn skip_nothing(&mut self) -> Stage {
        self.skips_from = None;
        Stage::LocalStart
    }

    /// The finished segments up to `last` with records that the leader also has on its disk.
    fn skipped_segments(&self, node: &Node, last: &RemoteSegment) -> Vec<Arc<RemoteSegment>> {
        let catalogue = node.remote().catalogue().read();
        let Some((log, from)) = catalogue.log(self.partition.id()).zip(self.skips_from) else {
            return Vec::new();
        };
        log.segments()
            .take_while(|(it, _)| it.start_offset <= last.end_offset)
            .filter(|(it, state)| it.end_offset >= from && *state == SegmentState::CopyFinished)
            .map(|(it, _)| Arc::clone(it))
            .collect()
    }

    fn request(&self, local: BrokerId) -> Option<OutgoingRequest> {
        Some(match &self.stage {
            Stage::LogStart => self.list_offsets(local, EARLIEST),
            Stage::Uploaded => self.list_offsets(local, LATEST_TIERED),
            Stage::LocalStart => self.list_offsets(local, EARLIEST_LOCAL),
            Stage::EpochBefore(_, epoch) => self.epoch_end(local, LeaderEpoch(epoch.0 - 1)),
            Stage::Confirming(candidates) => self.epoch_end(local, last_epoch(candidates.first()?)),
            Stage::Locating(..) | Stage::Checking(..) | Stage::Downloading(..) => return None,
        })
    }

    fn step(
        &mut self,
        node: &Node,
        now: Now,
        (replies, submit): (&[StoreReply], &mut impl FnMut(StoreRequest) -> Option<u64>),
        out: &mut Vec<Output>,
    ) -> Option<Outcome> {
        if let Stage::Checking(.., call) = &mut self.stage
            && let Some(reply) = replies.iter().find(|reply| Some(reply.id) == *call)
        {
            (*call, self.started) = (None, now.mono);
            if reply.result.is_err() {
                self.stage = self.skip_nothing();
            }
        }
        if let Stage::Checking(last, unchecked, None) = &self.stage
            && unchecked.is_empty()
        {
            self.stage = Stage::Downloading(Arc::clone(last), None);
        }
        match &mut self.stage {
            Stage::Checking(_, unchecked, call @ None) => {
                *call = unchecked
                    .last()
                    .cloned()
                    .map(StoreRequest::Check)
                    .and_then(submit);
                if call.is_some() {
                    unchecked.pop();
                }
            }
            Stage::Locating(offset, epoch) => {
                let catalogue = node.remote().catalogue().read();
                let log = catalogue
                    .log(self.partition.id())
                    .filter(|_| catalogue.is_loaded(self.partition.id()));
                let candidates = log.map_or_else(Vec::new, |log| log.all_in_epoch(*epoch, *offset));
                if !candidates.is_empty() {
                    self.stage = Stage::Confirming(candidates);
                } else if now.mono >= self.started + CATALOGUE_WAIT {
                    return Some(Err(format!(
                        "this broker knows no remote segment with offset {offset}"
                    )));
                }
            }
            Stage::Downloading(segment, call @ None) => {
                let request = StoreRequest::Indexes(Arc::clone(segment));
                *call = submit(request);
            }
            Stage::Downloading(segment, Some(call)) => {
                if let Some(reply) = replies.iter().find(|reply| reply.id == *call) {
                    let offset = segment.next_offset();
                    return Some(self.install(now, offset, reply, out));
                }
            }
            _ => {}
        }
        let is_late = now.mono >= self.started + TIME_LIMIT;
        is_late.then(|| Err("the object store does not answer".to_owned()))
    }

    fn install(
        &self,
        now: Now,
        offset: Offset,
        reply: &StoreReply,
        out: &mut Vec<Output>,
    ) -> Outcome {
        let StoreOutcome::Indexes(indexes) = reply.result.as_ref().map_err(ToString::to_string)?
        else {
            return Err("the object store has returned no indexes".to_owned());
        };
        let state = RemoteState {
            leader_epoch: self.leader_epoch,
            log_start: self.log_start,
            offset,
            leader_epochs: &indexes.leader_epochs,
            producer_snapshot: &indexes.producer_snapshot,
        };
        let restarted = self.partition.restart_after_remote(now, &state, out);
        if restarted.map_err(|error| with_causes(&error))? {
            info!(
                "{} copies its leader's log from offset {offset} on. The records from offset {} up to there are in \
                 the object store.",
                self.partition.name(),
                self.log_start
            );
        }
        Ok(())
    }

    fn list_offsets(&self, local: BrokerId, timestamp: i64) -> OutgoingRequest {
        OutgoingRequest::new(ListOffsetsRequest {
            replica_id: local.0,
            topics: vec![ListOffsetsTopic {
                name: self.partition.topic().to_owned().into(),
                partitions: vec![ListOffsetsPartition {
                    partition_index: self.partition.index().0,
                    current_leader_epoch: self.leader_epoch.0,
                    timestamp,
                    ..ListOffsetsPartition::default()
                }],
                ..ListOffsetsTopic::default()
            }],
            ..ListOffsetsRequest::default()
        })
    }

    fn epoch_end(&self, local: BrokerId, epoch: LeaderEpoch) -> OutgoingRequest {
        OutgoingRequest::new(OffsetForLeaderEpochRequest {
            replica_id: local.0,
            topics: vec![OffsetForLeaderTopic {
                topic: self.partition.topic().to_owned().into(),
                partitions: vec![OffsetForLeaderPartition {
                    partition: self.partition.index().0,
                    current_leader_epoch: self.leader_epoch.0,
                    leader_epoch: epoch.0,
                    ..OffsetForLeaderPartition::default()
                }],
                ..OffsetForLeaderTopic::default()
            }],
            ..OffsetForLeaderEpochRequest::default()
        })
    }
}

/// The epoch of a segment's last offset.
fn last_epoch(segment: &RemoteSegment) -> LeaderEpoch {
    let last = segment
        .epochs
        .iter()
        .rfind(|(_, start)| *start <= segment.end_offset);
    last.map_or(LeaderEpoch::NONE, |(epoch, _)| *epoch)
}

const MALFORMED: &str = "the leader's response is malformed";

fn read_offset(answer: &RawResponse) -> Result<(Offset, LeaderEpoch), String> {
    let response = answer.read(ListOffsetsResponse::decode).ok_or(MALFORMED)?;
    let found = response
        .topics
        .first()
        .and_then(|it| it.partitions.first())
        .ok_or(MALFORMED)?;
    if !found.error_code.is_none() {
        return Err(format!("the leader responds with {}", found.error_code));
    }
    Ok((Offset(found.offset), LeaderEpoch(found.leader_epoch.max(0))))
}

fn read_epoch_end(answer: &RawResponse) -> Result<(LeaderEpoch, Offset), String> {
    let response = answer
        .read(OffsetForLeaderEpochResponse::decode)
        .ok_or(MALFORMED)?;
    let found = response
        .topics
        .first()
        .and_then(|it| it.partitions.first())
        .ok_or(MALFORMED)?;
    if !found.error_code.is_none() {
        return Err(format!("the leader responds with {}", found.error_code));
    }
    Ok((LeaderEpoch(found.leader_epoch), Offset(found.end_offset)))
}
