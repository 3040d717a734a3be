//! Local and total retention of a tiered replica.

use std::{collections::BTreeSet, sync::Arc, time::Duration};

use ottla_metadata::{Image, changes, deleted};
use ottla_tiering::{
    METADATA_TOPIC, RemoteSegment, SegmentState, Span, StoreRequest, retained_start,
};
use ottla_types::{ErrorCode, LeaderEpoch, Mono, Offset, Saturate, Uuid, WallMs, text::Escaped};
use tracing::{info, warn};

use super::{
    Caller, Services, Turn,
    deletions::{Deletions, Reason},
    replica::View,
};
use crate::{
    partitions::Partition,
    remote::{SharedCatalogue, TieredPartition},
};

/// The age at which an unfinished upload counts as abandoned. A former leader's upload may still run, and in Apache Kafka
/// it then displaces the segment that covers it, so its deletion would leave those offsets unreadable there.
const ABANDONED_AFTER_MS: i64 = 3_600_000;

/// The checks by which a replica finds remote segments in its own store before it deletes their local copies (U1).
#[derive(Debug, Default)]
pub(super) struct Checks {
    passed: BTreeSet<Uuid>,
    pub(super) running: Option<Arc<RemoteSegment>>,
    failures: u32,
    not_before: Mono,
    last_error: Option<String>,
}

impl Checks {
    /// The end of the checked segments that local retention no longer keeps, with the epoch of the offset before it.
    /// Starts the next check.
    pub(super) fn confirm(
        &mut self,
        turn: &mut Turn<'_>,
        services: &mut Services,
        view: &View<'_>,
    ) -> Option<(Offset, LeaderEpoch)> {
        let limits = (
            view.tiering.local_retention_ms,
            view.tiering.local_retention_bytes,
        );
        let wanted = expired_end(turn.now.wall, view, limits, FutureTime::Expires);
        let chain = view
            .remote
            .into_iter()
            .flat_map(|it| it.whole_chain(&view.history, view.local_start));
        let (mut end, mut passed, mut unchecked) = (None, BTreeSet::new(), None);
        for span in chain.take_while(|span| span.offsets.start < wanted) {
            if !self.passed.contains(&span.segment.id) {
                unchecked = Some(span.segment);
                break;
            }
            passed.insert(span.segment.id);
            end = Some(span.offsets.end);
        }
        self.passed = passed;
        match unchecked {
            None => (self.failures, self.last_error) = (0, None),
            Some(_) if self.running.is_some() || turn.now.mono < self.not_before => {}
            Some(_) if turn.outbox.checks >= turn.config.max_follower_tasks => {
                services.awaiting_check.insert(view.partition.id());
            }
            Some(segment) => {
                self.running = Some(Arc::clone(&segment));
                turn.outbox.checks += 1;
                turn.call(
                    Caller::Check(view.partition.id(), segment.id),
                    StoreRequest::Check(segment),
                );
            }
        }
        Some((end?, view.partition.log().epoch_at(end?.plus(-1))?))
    }

    pub(super) fn compared(
        &mut self,
        turn: &Turn<'_>,
        segment: Uuid,
        differs: Result<bool, ErrorCode>,
    ) {
        // The result is for another log if the replica was removed and added again meanwhile.
        if self.running.as_ref().is_none_or(|it| it.id != segment) {
            return;
        }
        let error = match differs {
            Ok(false) => None,
            Ok(true) => Some(format!(
                "the remote segment {segment} has other records, as after a rollback"
            )),
            Err(code) => Some(format!("the log cannot be compared with them: {code}")),
        };
        self.finished(turn, segment, error);
    }

    pub(super) fn finished(&mut self, turn: &Turn<'_>, segment: Uuid, error: Option<String>) {
        self.running = None;
        if error.is_some() {
            self.failures = self.failures.saturating_add(1);
            self.not_before = turn.retry_at(self.failures);
        } else {
            self.failures = 0;
            self.passed.insert(segment);
        }
        self.last_error = error;
    }

    pub(super) fn next_deadline(&self, now: Mono) -> Option<Mono> {
        Some(self.not_before).filter(|at| *at > now)
    }

    pub(super) fn problem(&self) -> Option<String> {
        let error = self.last_error.as_ref()?;
        Some(format!(
            "local segments stay, because this broker cannot find their uploads ({})",
            Escaped(error)
        ))
    }
}

/// The `retention.ms` and `retention.bytes` of a log.
pub(super) type Limits = (i64, i64);

fn limits_of(partition: &Partition) -> Limits {
    let config = partition.config();
    (config.retention_ms, config.retention_bytes)
}

/// The hold of total retention after a start, if the controllers do not record the [times of changes](changes).
///
/// The catalogue records the retention. A shorter one that this replica has not seen being set, and that no leader has applied
/// yet, may be such an old value. It waits for `ottla.deleted.topic.retention.ms`, or until an operator changes it.
#[derive(Debug)]
pub(super) struct ExpiryHold {
    /// The first retention that this replica has seen, and the time of that.
    first: (Limits, Mono),
    is_trusted: bool,
    /// The recorded retention, while the hold lasts.
    held: Option<Limits>,
}

impl ExpiryHold {
    /// Notes the retention at once, so that a change while the catalogue is loading counts as an operator's.
    pub(super) fn new(now: Mono, partition: &Partition) -> Self {
        Self {
            first: (limits_of(partition), now),
            is_trusted: false,
            held: None,
        }
    }

    pub(super) fn observe(&mut self, turn: &Turn<'_>, partition: &Partition) {
        if !self.is_trusted {
            let (now, limits) = (turn.now.mono, limits_of(partition));
            let (first, since) = self.first;
            let longest = turn.node.config().deleted_topic_retention_ms().saturate();
            self.is_trusted = limits != first
                || changes::are_recorded(turn.image)
                || now.since(since) >= Duration::from_millis(longest);
            self.held.take_if(|_| self.is_trusted);
        }
    }

    /// The retention that an upload records. During a hold it is the earlier one, so that the next leader holds too.
    pub(super) fn limits(&self, partition: &Partition) -> Limits {
        self.held.unwrap_or_else(|| limits_of(partition))
    }

    /// Fails if the hold keeps segments that would now expire. `longer` is the recorded retention, if it is longer.
    fn check(&mut self, longer: Option<Limits>, keeps_more: bool) -> Result<(), String> {
        self.held = longer.filter(|_| !self.is_trusted);
        self.is_trusted = self.held.is_none();
        self.held.filter(|_| keeps_more).map_or(Ok(()), |(ms, bytes)| {
            Err(format!(
                "no remote segment expires, since its retention became shorter while this broker was down, as with \
                 older metadata. It was retention.ms={ms} and retention.bytes={bytes}. Change either one to end the \
                 wait, which otherwise lasts for ottla.deleted.topic.retention.ms"
            ))
        })
    }
}

/// The last remote segment with the current retention and leader epoch, if the catalogue lacks a change of the retention
/// or an undelete. Its repeated COPY_SEGMENT_FINISHED record protects a partition without new uploads against older metadata.
pub(super) fn renewal(
    image: &Image,
    view: &View<'_>,
    hold: &ExpiryHold,
    epoch: LeaderEpoch,
) -> Option<RemoteSegment> {
    let last = all_spans(view).pop()?.segment;
    let unconfirmed = last.retention.filter(|_| !hold.is_trusted);
    let limits = unconfirmed.unwrap_or_else(|| limits_of(view.partition));
    let lacks_undelete = deleted::note(image, last.topic_id)
        .is_some_and(|it| last.last_used_in() <= Some(it.leader_epoch) && it.leader_epoch < epoch);
    (lacks_undelete || last.retention != Some(limits)).then(|| {
        let mut renewed = RemoteSegment::clone(&last);
        (renewed.retention, renewed.renewed_in) = (Some(limits), Some(epoch));
        renewed
    })
}

/// The treatment of a segment whose largest timestamp lies in the future.
#[derive(Clone, Copy, PartialEq, Eq)]
enum FutureTime {
    /// The log decides by the time of its file.
    Expires,
    Stays,
}

/// The end of the first local segments that exceed the limits in milliseconds and bytes.
fn expired_end(
    now: WallMs,
    view: &View<'_>,
    (ms, bytes): (i64, i64),
    future: FutureTime,
) -> Offset {
    let size: u64 = view.segments.iter().map(|it| it.size).sum();
    let mut excess = u64::try_from(bytes).map_or(0, |limit| size.saturating_sub(limit));
    let expired = view.segments.iter().take_while(|segment| {
        let age = now.0.saturating_sub(segment.max_timestamp);
        let is_old = ms >= 0 && (age > ms || age < 0 && future == FutureTime::Expires);
        let is_excess = excess > 0 && excess >= segment.size;
        excess = excess.saturating_sub(segment.size);
        is_old || is_excess
    });
    expired.last().map_or(Offset(0), |last| last.next_offset)
}

/// The offset to which a leader must raise the log start, or the description of a gap in the catalogue or of a hold.
pub(super) fn new_log_start(
    turn: &Turn<'_>,
    view: &View<'_>,
    catalogue: &SharedCatalogue,
    hold: &mut ExpiryHold,
) -> Result<Option<Offset>, String> {
    let (now, name, start) = (turn.now.wall, view.partition.name(), view.log_start);
    let lost_epochs = view.lost_epochs();
    let spans = all_spans(view);
    let first = if lost_epochs.is_some() {
        first_listed(view)
    } else {
        spans.first().map(|it| it.offsets.start)
    };
    let first = first.map_or(view.local_start, |it| it.min(view.local_start));
    // The checkpoint of the log start can be older than the deletion of segments.
    let id = view.partition.id();
    let deleted_end = catalogue.segments.deleted_end(id.0, id.1);
    if let Some(end) = deleted_end.map(|it| it.min(first)).filter(|it| *it > start) {
        info!(
            "The log start of {name} rises from {start} to {end}, since those remote segments were deleted."
        );
        return Ok(Some(end));
    }
    if first > start && !catalogue.is_truncated(id) {
        warn!(
            "The log start of {name} rises from {start} to {first}, since {METADATA_TOPIC} has never listed those \
             offsets. Unless they were deleted before their upload, run `ottla tiering audit`."
        );
        return Ok(Some(first));
    }
    if let Some(problem) = lost_epochs {
        return Err(problem);
    }
    let config = view.partition.config();
    let (ms, bytes) = (config.retention_ms, config.retention_bytes);
    let remote_end = spans.last().map_or(start, |last| last.offsets.end);
    if config.cleanup.delete {
        // A segment that is partly uploaded does not count, so that no byte counts twice.
        let local_only = view
            .segments
            .iter()
            .filter(|it| it.base_offset >= remote_end);
        let local_bytes = local_only.map(|it| it.size).sum();
        let start_under = |(ms, bytes)| retained_start(&spans, local_bytes, ms, bytes, now);
        let mut retained = start_under((ms, bytes));
        let recorded = spans.last().and_then(|it| it.segment.retention);
        let exceeds = |old: i64, new: i64| new >= 0 && (old < 0 || old > new);
        let longer = recorded.filter(|it| exceeds(it.0, ms) || exceeds(it.1, bytes));
        hold.check(longer, longer.is_some_and(|it| start_under(it) < retained))?;
        if view.tiering.is_copy_disabled && spans.is_empty() {
            retained = Some(expired_end(now, view, (ms, bytes), FutureTime::Stays));
        }
        let retained = retained.filter(|it| *it > start);
        if retained.is_some() && turn.may_delete() {
            return Ok(retained);
        }
        turn.node
            .partitions()
            .rollbacks()
            .note_expired(id, retained.is_some());
    }
    let ends = [start]
        .into_iter()
        .chain(spans.iter().map(|span| span.offsets.end));
    let next_starts = spans
        .iter()
        .map(|span| span.offsets.start)
        .chain([view.local_start]);
    match ends
        .zip(next_starts)
        .find(|(end, next)| *end < view.local_start && end < next)
    {
        // Tiering was off for a while without this replica's knowledge, and some of its segments were deleted.
        Some((end, next)) if deleted_end > Some(end) && !catalogue.is_truncated(id) => {
            let next = next.min(view.local_start);
            info!(
                "The log start of {name} rises from {start} to {next}, since remote segments before it were deleted."
            );
            Ok(Some(next))
        }
        Some((end, next)) => Err(format!(
            "no remote segment has the offsets from {end} to {}, so consumers cannot pass them. Run `ottla tiering \
             audit`",
            next.min(view.local_start).plus(-1)
        )),
        None => Ok(None),
    }
}

/// The start of the first finished segment that reaches the log start, in any epoch history.
fn first_listed(view: &View<'_>) -> Option<Offset> {
    let mut segments = view.remote?.segments();
    let first = segments.find(|(it, state)| {
        *state == SegmentState::CopyFinished && it.end_offset >= view.log_start
    });
    first.map(|(it, _)| it.start_offset)
}

/// The remote parts of the log from its start on, including those after gaps.
fn all_spans(view: &View<'_>) -> Vec<Span> {
    let mut spans: Vec<Span> = Vec::new();
    while let Some(remote) = view.remote
        && let from = spans.last().map_or(view.log_start, |last| last.offsets.end)
        && let Some(first) = remote.first_from(&view.history, from)
    {
        let next = first.offsets.end;
        spans.push(first);
        spans.extend(remote.chain(&view.history, next));
    }
    spans
}

/// Orders the deletion of segments before the log start, and of unfinished ones (U3, U4). `own` is the running upload.
/// Returns whether a deletion waits for the followers' log start.
pub(super) fn delete_unneeded(
    now: WallMs,
    view: &View<'_>,
    (leader_epoch, own): (LeaderEpoch, Option<Uuid>),
    deletions: &mut Deletions,
    report: &mut TieredPartition,
) -> bool {
    let (Some(remote), Ok(low_watermark)) = (view.remote, view.partition.low_watermark()) else {
        return false;
    };
    // A later epoch shows that this broker was deposed, and that its log may have been replaced.
    let may_delete = |segment: &RemoteSegment| {
        Some(segment.id) != own
            && segment
                .epochs
                .iter()
                .all(|(epoch, _)| *epoch <= leader_epoch)
    };
    let mut is_waiting = false;
    let before_start = remote
        .segments()
        .take_while(|(it, _)| it.start_offset < view.log_start);
    for (segment, _) in before_start.filter(|(it, _)| it.end_offset < view.log_start) {
        report.delete_lag_bytes += segment.size;
        report.delete_lag_segments += 1;
        if segment.end_offset >= low_watermark {
            is_waiting = true;
        } else if may_delete(segment) {
            deletions.add(Arc::clone(segment), Reason::Unneeded);
        }
    }
    let is_covered = |segment: &RemoteSegment| {
        let mut chain = remote.whole_chain(&view.history, segment.start_offset.max(low_watermark));
        chain.any(|span| span.offsets.end > segment.end_offset)
    };
    for (segment, state) in remote.unfinished() {
        let is_old = now.0.saturating_sub(segment.started_at.0) >= ABANDONED_AFTER_MS;
        if state == SegmentState::DeleteStarted {
            deletions.add(Arc::clone(segment), Reason::Unneeded);
        } else if is_old && may_delete(segment) && is_covered(segment) {
            deletions.add(Arc::clone(segment), Reason::Abandoned);
        }
    }
    is_waiting
}
