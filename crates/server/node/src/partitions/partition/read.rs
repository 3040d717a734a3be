//! Reads from a partition: records, offsets by timestamp, and the end offsets of leader epochs.

use std::{ops::Range, sync::atomic::Ordering};

use ottla_replication::FollowerFetch;
use ottla_storage::{
    Log,
    broker::{AbortedTransaction, FetchRead, Patch, ReadError, StorageError},
};
use ottla_types::{ErrorCode, LeaderEpoch, Mono, Offset, WallMs};
use ottla_wire::Chunk;

use super::Partition;
use crate::{partitions::output::Output, support::with_causes};

/// Up to which offset a client may read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ReadBound {
    /// The log end, for followers.
    LogEnd,
    /// The high watermark, for consumers with `read_uncommitted`.
    HighWatermark,
    /// The last stable offset, for consumers with `read_committed`.
    LastStable,
}

/// The part of a fetch request that is about one partition.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReadRequest {
    pub(crate) now: Mono,
    pub(crate) offset: i64,
    pub(crate) max_bytes: usize,
    /// Whether to return the first batch even if it is larger than `max_bytes`.
    pub(crate) min_one: bool,
    /// More bytes than this stay in their file, if possible.
    pub(crate) copy_bytes: usize,
    pub(crate) bound: ReadBound,
    pub(crate) current_leader_epoch: i32,
    pub(crate) last_fetched_epoch: i32,
    /// The leader epoch in which the request began to wait, if it has waited. The read fails if the epoch has
    /// changed since.
    pub(crate) waited_in: Option<LeaderEpoch>,
    /// The time of the request, and the position of the follower that has sent it. `None` for consumers.
    pub(crate) follower: Option<(Mono, FollowerFetch)>,
    /// Whether the sender is an eligible leader replica. Only set for an [empty follower](Self::empty_follower).
    pub(crate) is_eligible: bool,
}

impl ReadRequest {
    /// The position of the follower that has sent the request, if its log has neither records nor a leader epoch.
    pub(crate) fn empty_follower(&self) -> Option<FollowerFetch> {
        let (_, fetch) = self.follower?;
        (self.last_fetched_epoch < 0 && fetch.log_start >= fetch.offset).then_some(fetch)
    }
}

/// The result of a read.
#[derive(Debug)]
pub(crate) struct ReadOutcome {
    pub(crate) records: Vec<Chunk>,
    pub(crate) size: usize,
    pub(crate) high_watermark: i64,
    pub(crate) last_stable_offset: i64,
    pub(crate) log_start_offset: i64,
    /// The leader epoch in which it was read.
    pub(crate) leader_epoch: LeaderEpoch,
    /// The offset up to which the client could read.
    pub(crate) visible_end: Offset,
    /// The last common leader epoch and its end offset, if the client's log differs from this one.
    pub(crate) diverging: Option<(i32, i64)>,
    pub(crate) aborted: Vec<AbortedTransaction>,
    /// Whether the records were left out, because they are only in the object store.
    pub(crate) is_remote: bool,
}

/// The offset that a ListOffsets request asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OffsetQuery {
    Earliest,
    Latest,
    MaxTimestamp,
    /// The first offset on this broker's disk.
    EarliestLocal,
    /// The last uploaded offset. The local log alone has no answer.
    LatestTiered,
    /// The first offset that waits for its upload. The local log alone has no answer.
    PendingUpload,
    /// First record at or after this time.
    Timestamp(i64),
}

/// An offset with the timestamp and the leader epoch of its record; -1 where there is none.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct FoundOffset {
    pub(crate) offset: Offset,
    pub(crate) timestamp: WallMs,
    pub(crate) leader_epoch: LeaderEpoch,
}

impl FoundOffset {
    /// The answer if there is no such offset.
    pub(crate) const NONE: Self = Self {
        offset: Offset(-1),
        timestamp: WallMs(-1),
        leader_epoch: LeaderEpoch(-1),
    };
}

impl Partition {
    /// The offset up to which a client may read.
    pub(crate) fn visible_end(&self, bound: ReadBound) -> Offset {
        match bound {
            ReadBound::LogEnd => Offset(self.log_end.load(Ordering::Acquire)),
            ReadBound::HighWatermark => self.high_watermark(),
            ReadBound::LastStable => self.last_stable_offset(),
        }
    }

    fn last_stable_offset(&self) -> Offset {
        self.log().last_stable_offset(self.high_watermark())
    }

    /// Compares the leader epoch of a request, or -1 for none, with the current one.
    pub(crate) fn check_epoch(&self, current_leader_epoch: i32) -> Result<(), ErrorCode> {
        if self.retired.load(Ordering::Acquire) {
            return Err(ErrorCode::NOT_LEADER_OR_FOLLOWER);
        }
        let ours = self.leader_epoch().0;
        match current_leader_epoch {
            -1 => Ok(()),
            theirs if theirs < ours => Err(ErrorCode::FENCED_LEADER_EPOCH),
            theirs if theirs > ours => Err(ErrorCode::UNKNOWN_LEADER_EPOCH),
            _ => Ok(()),
        }
    }

    pub(crate) fn read(
        &self,
        request: &ReadRequest,
        out: &mut Vec<Output>,
    ) -> Result<ReadOutcome, ErrorCode> {
        let log = self.log();
        let _request = log.begin_request()?;
        let outcome = self.read_from(&log, request, out);
        let current = self.log();
        if log.is(&current) {
            return outcome;
        }
        // The partition was moved to another log directory during the read, and there may be appends to the
        // new log.
        self.read_from(&current, request, out)
    }

    /// Returns the offsets of the partition without records, for a consumer that is sent to another replica or has to wait.
    pub(crate) fn read_offsets(&self, request: &ReadRequest) -> Result<ReadOutcome, ErrorCode> {
        let leader_epoch = self.check_request(request)?;
        Ok(self.without_records(&self.log(), request.bound, leader_epoch))
    }

    /// Checks the leader epochs of the request, and returns the current one.
    fn check_request(&self, request: &ReadRequest) -> Result<LeaderEpoch, ErrorCode> {
        self.check_epoch(request.current_leader_epoch)?;
        let leader_epoch = self.leader_epoch();
        match request.waited_in {
            Some(epoch) if epoch != leader_epoch => Err(ErrorCode::NOT_LEADER_OR_FOLLOWER),
            _ => Ok(leader_epoch),
        }
    }

    fn without_records(
        &self,
        log: &Log,
        bound: ReadBound,
        leader_epoch: LeaderEpoch,
    ) -> ReadOutcome {
        let high_watermark = self.high_watermark();
        let last_stable_offset = log.last_stable_offset(high_watermark);
        ReadOutcome {
            records: Vec::new(),
            size: 0,
            high_watermark: high_watermark.0,
            last_stable_offset: last_stable_offset.0,
            log_start_offset: log.log_start_offset().0,
            leader_epoch,
            visible_end: match bound {
                ReadBound::LastStable => last_stable_offset,
                bound => self.visible_end(bound),
            },
            diverging: None,
            aborted: Vec::new(),
            is_remote: false,
        }
    }

    fn read_from(
        &self,
        log: &Log,
        request: &ReadRequest,
        out: &mut Vec<Output>,
    ) -> Result<ReadOutcome, ErrorCode> {
        let leader_epoch = self.check_request(request)?;
        let diverging = diverging(log, request)?.or_else(|| self.skipped_start(log, request));
        if let (Some((now, fetch)), None) = (request.follower, diverging) {
            if fetch.offset < log.log_start_offset() {
                return Err(ErrorCode::OFFSET_OUT_OF_RANGE);
            }
            self.follower_fetched(now, fetch, out)
                .map_err(|code| match code {
                    // A broker that is no replica and has named no epoch.
                    ErrorCode::UNKNOWN_LEADER_EPOCH if request.current_leader_epoch == -1 => {
                        ErrorCode::NOT_LEADER_OR_FOLLOWER
                    }
                    code => code,
                })?;
        }
        let mut outcome = self.without_records(log, request.bound, leader_epoch);
        if diverging.is_some() {
            outcome.diverging = diverging;
            return Ok(outcome);
        }
        let offset = Offset(request.offset);
        let mut wanted = FetchRead::new(offset, request.max_bytes, outcome.visible_end);
        (wanted.at_least_one, wanted.copy_bytes) = (request.min_one, request.copy_bytes);
        (wanted.is_committed, wanted.now) =
            (request.bound == ReadBound::LastStable, Some(request.now));
        let read = match request.bound {
            ReadBound::LogEnd => log.read_for_follower(&wanted).map(|it| (it, Vec::new())),
            _ => log.read_for_consumer(&wanted),
        };
        // The segment may have left the disk during the read, with its transaction index.
        if (read.is_err() || wanted.is_committed) && self.is_remote(offset) {
            return left_to_store(outcome, request.bound);
        }
        let chunk;
        (chunk, outcome.aborted) = read.map_err(|error| self.code_at(offset, &error))?;
        outcome.size = chunk.len();
        if outcome.size > 0 {
            outcome.records.push(chunk);
        }
        Ok(outcome)
    }

    /// The start of this log, if a follower that cannot be elected has an empty log that starts later. That start may belong
    /// to a discarded history, and an empty log has no epoch to show it.
    fn skipped_start(&self, log: &Log, request: &ReadRequest) -> Option<(i32, i64)> {
        let (fetch, start) = (request.empty_follower()?, log.log_start_offset());
        if fetch.offset <= start || request.is_eligible || self.is_in_isr(fetch.broker) {
            return None;
        }
        Some((log.epoch_at(start)?.0, start.0))
    }

    /// Reads checked batches for the repair of another replica, whose record before `offset` has the epoch `before`.
    pub(crate) fn read_intact(
        &self,
        offset: Offset,
        before: LeaderEpoch,
        max_bytes: usize,
    ) -> Result<(Patch, Vec<AbortedTransaction>), ErrorCode> {
        let log = self.log();
        let diverges = before.0 >= 0
            && log
                .epoch_at(Offset(offset.0.saturating_sub(1)))
                .is_some_and(|it| it != before);
        if max_bytes == 0 || diverges {
            return Ok((
                Patch {
                    offsets: offset..offset,
                    records: Vec::new(),
                },
                Vec::new(),
            ));
        }
        let _request = log.begin_request()?;
        let read = log
            .repair()
            .read_intact(offset, max_bytes)
            .and_then(|patch| {
                let aborted = match log.config().compact {
                    true if patch.offsets.end > log.log_end_offset() => {
                        log.repair().quarantined_aborts(&patch.offsets)?
                    }
                    false if !log.tiering().is_tiered() => Some(Vec::new()),
                    _ => Some(log.aborted_transactions(patch.offsets.start, patch.offsets.end)?),
                };
                Ok(aborted.map(|it| (patch, it)))
            });
        read.map_err(|error| self.storage_failed(&error))?
            .ok_or(ErrorCode::CORRUPT_MESSAGE)
    }

    /// Sets the offsets that no replica has and whose loss is not acknowledged, and whether others are about to become a gap.
    pub(crate) fn set_lost(&self, lost: Box<[Range<Offset>]>, is_giving_up: bool) {
        let mut progress = self.progress.lock();
        (progress.lost, progress.is_giving_up) = (lost, is_giving_up);
    }

    /// The error code for a failed read at `offset`.
    pub(super) fn code_at(&self, offset: Offset, error: &ReadError) -> ErrorCode {
        match error {
            ReadError::Storage(error) => self.failed_at(offset, error),
            error => self.code_of(error),
        }
    }

    /// The error code for a read at `offset`, which may have failed at a later hole: after a gap, or in search of a marker.
    fn failed_at(&self, offset: Offset, error: &StorageError) -> ErrorCode {
        let segments = self.log().repair().damaged_segments().into_iter();
        let failed = segments.filter(|it| Some(it.base()) == error.damaged_segment());
        let hole = failed.flat_map(|it| it.holes).find(|it| it.end > offset);
        match self.is_lost(hole.map_or(offset, |it| it.start.max(offset))) {
            true => ErrorCode::CORRUPT_MESSAGE,
            false => self.storage_failed(error),
        }
    }

    fn is_lost(&self, offset: Offset) -> bool {
        offset >= self.log().log_start_offset()
            && self
                .progress
                .lock()
                .lost
                .iter()
                .any(|it| it.contains(&offset))
    }

    /// The error code for a failed read. Logs the cause, unless it is the client's.
    pub(super) fn code_of(&self, error: &ReadError) -> ErrorCode {
        match error {
            ReadError::OutOfRange { .. } => error.code(),
            ReadError::Storage(error) => self.storage_failed(error),
            _ => self.read_failed(error, error.code()),
        }
    }

    pub(super) fn storage_failed(&self, error: &StorageError) -> ErrorCode {
        match error {
            // The replica was removed during the request.
            _ if self.is_retired() => ErrorCode::NOT_LEADER_OR_FOLLOWER,
            // The log is out of service, which was reported when it happened.
            StorageError::Closed | StorageError::Latched(_) => error.code(),
            _ => self.read_failed(error, error.code()),
        }
    }

    /// Logs the cause of a failed read, unless the damage is known. Returns the error for the client.
    fn read_failed(&self, error: &(dyn std::error::Error + 'static), code: ErrorCode) -> ErrorCode {
        let log = self.log();
        if log.repair().damaged_segments().is_empty() {
            tracing::error!(
                "Cannot read partition {}: {}. The segment is checked for damage.",
                self.name(),
                with_causes(error)
            );
        }
        // Unlike `CORRUPT_MESSAGE`, this code leaves open that a repair brings the records back.
        if self.may_become_readable(&log) {
            ErrorCode::KAFKA_STORAGE_ERROR
        } else {
            code
        }
    }

    /// Whether a read that has failed with `code` may succeed later: the log is in service, and another copy may have
    /// the records.
    pub(crate) fn may_recover_from(&self, code: ErrorCode) -> bool {
        let log = self.log();
        code == ErrorCode::KAFKA_STORAGE_ERROR
            && log.fault().is_none()
            && self.may_become_readable(&log)
    }

    /// Whether damage of the log may end by itself: another copy may have the records, or their loss is acknowledged.
    fn may_become_readable(&self, log: &Log) -> bool {
        log.repair().is_replicated()
            || log.tiering().is_tiered()
            || self.progress.lock().is_giving_up
    }

    /// Fails while a topic that a repartition has sealed may still commit records. The repartition copies up to the end
    /// that it is told, and then deletes the topic.
    fn check_sealed_end_is_final(&self) -> Result<(), ErrorCode> {
        let may_grow =
            || self.is_appending() || self.high_watermark() < self.log().log_end_offset();
        if self.config.load().is_being_replaced() && may_grow() {
            return Err(ErrorCode::OFFSET_NOT_AVAILABLE);
        }
        Ok(())
    }

    /// Fails while the high watermark of a new leader is before the start of its epoch. Until then, it may be
    /// lower than the high watermark of the former leader, up to which consumers have read.
    fn check_offsets_known(&self) -> Result<(), ErrorCode> {
        let mut progress = self.progress.lock();
        match progress.role.leader() {
            Some(leader) if leader.high_watermark() < leader.epoch_start() => {
                Err(ErrorCode::OFFSET_NOT_AVAILABLE)
            }
            _ => Ok(()),
        }
    }

    pub(crate) fn list_offset(
        &self,
        query: OffsetQuery,
        bound: ReadBound,
        current_leader_epoch: i32,
    ) -> Result<FoundOffset, ErrorCode> {
        self.check_epoch(current_leader_epoch)?;
        let is_start = matches!(query, OffsetQuery::Earliest | OffsetQuery::EarliestLocal);
        if !is_start && bound != ReadBound::LogEnd {
            self.check_offsets_known()?;
        }
        if query == OffsetQuery::Latest && bound != ReadBound::LogEnd {
            self.check_sealed_end_is_final()?;
        }
        let end = self.visible_end(bound);
        let bare = |offset: Offset, leader_epoch: LeaderEpoch| FoundOffset {
            offset,
            timestamp: WallMs(-1),
            leader_epoch,
        };
        let nothing = FoundOffset::NONE;
        let start_at = |start| bare(start, self.log().epoch_at(start).unwrap_or(LeaderEpoch(-1)));
        let storage = |error: StorageError| self.storage_failed(&error);
        let log = self.log();
        let _request = log.begin_request()?;
        match query {
            OffsetQuery::Latest => Ok(bare(end, self.leader_epoch())),
            OffsetQuery::Earliest => Ok(start_at(self.log().log_start_offset())),
            OffsetQuery::EarliestLocal => Ok(start_at(self.log().tiering().local_start_offset())),
            OffsetQuery::LatestTiered | OffsetQuery::PendingUpload => Ok(nothing),
            OffsetQuery::MaxTimestamp => Ok(self
                .log()
                .max_timestamp_offset()
                .map_err(storage)?
                .filter(|found| found.offset < end)
                .map_or(nothing, found)),
            OffsetQuery::Timestamp(timestamp) => Ok(self
                .log()
                .offset_for_timestamp(timestamp)
                .map_err(storage)?
                .filter(|found| found.offset < end)
                .map_or(nothing, found)),
        }
    }

    /// The largest leader epoch up to `epoch` that has records, and its end offset.
    pub(crate) fn epoch_end(
        &self,
        epoch: LeaderEpoch,
        current_leader_epoch: i32,
    ) -> Result<(LeaderEpoch, Offset), ErrorCode> {
        self.check_epoch(current_leader_epoch)?;
        Ok(self
            .log()
            .end_offset_for_epoch(epoch)
            .unwrap_or((LeaderEpoch(-1), Offset(-1))))
    }
}

/// The result of a read before the local start. A follower does not copy remote records, but starts after them.
fn left_to_store(outcome: ReadOutcome, bound: ReadBound) -> Result<ReadOutcome, ErrorCode> {
    if bound == ReadBound::LogEnd {
        return Err(ErrorCode::OFFSET_MOVED_TO_TIERED_STORAGE);
    }
    Ok(ReadOutcome {
        is_remote: true,
        ..outcome
    })
}

/// The largest leader epoch up to that of the follower's last record, and its end offset, if the follower's
/// log differs from this one.
fn diverging(log: &Log, request: &ReadRequest) -> Result<Option<(i32, i64)>, ErrorCode> {
    if request.last_fetched_epoch < 0 {
        return Ok(None);
    }
    let (epoch, end) = log
        .end_offset_for_epoch(LeaderEpoch(request.last_fetched_epoch))
        .ok_or(ErrorCode::OFFSET_OUT_OF_RANGE)?;
    let departs = epoch.0 < request.last_fetched_epoch || end.0 < request.offset;
    Ok(departs.then_some((epoch.0, end.0)))
}

fn found(found: ottla_storage::broker::TimestampedOffset) -> FoundOffset {
    FoundOffset {
        offset: found.offset,
        timestamp: WallMs(found.timestamp),
        leader_epoch: found.leader_epoch,
    }
}
