//! The changes that tiered storage makes to the log of a partition.

use std::sync::Arc;

use ottla_records::{AnyBatch, BatchHeader, any_batches};
use ottla_storage::broker::{
    AbortedTransaction, LocalRetention, ReadError, RestartError, SealedSegment, SegmentSummary,
    StorageError,
};
use ottla_tiering::RemoteSegment;
use ottla_types::{ErrorCode, LeaderEpoch, Now, Offset};

use super::{CopyError, Partition, is_journal_full, role::last_epoch};
use crate::partitions::{output::Output, tiered::Tiering};

/// The disk work of a tiered replica. Each part has a condition, since the log may change before it runs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Maintenance {
    /// A new log start, and the leader epoch in which this broker has decided it.
    pub(crate) log_start: Option<(Offset, LeaderEpoch)>,
    /// The end of the segments that were found in the store, and the epoch of the offset before it.
    pub(crate) confirmed: Option<(Offset, LeaderEpoch)>,
    /// The base offset of an active segment to close.
    pub(crate) roll: Option<Offset>,
}

/// The state with which a follower continues after a remote segment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RemoteState<'a> {
    /// The leader epoch in which the follower has asked its leader.
    pub(crate) leader_epoch: LeaderEpoch,
    pub(crate) log_start: Offset,
    /// The offset after the segment.
    pub(crate) offset: Offset,
    pub(crate) leader_epochs: &'a [u8],
    pub(crate) producer_snapshot: &'a [u8],
}

/// The checksum of a batch that compaction has not changed. Replicas are compacted at different times.
fn original_checksum(header: &BatchHeader) -> Option<u32> {
    let is_whole = header.records_count() > header.last_offset_delta();
    (is_whole && !header.has_delete_horizon()).then_some(header.crc())
}

impl Partition {
    /// Applies the topic's settings.
    pub(in crate::partitions) fn follow_tiering(&self, tiering: Tiering) {
        let mut holds = self.holds_remote_start.lock();
        if !*holds || tiering != Tiering::Unset {
            *holds = false;
            self.set_tiered(tiering == Tiering::On);
        }
    }

    /// Keeps a log tiered whose topic is not, if it starts before its first segment. Otherwise turns tiering off.
    pub(in crate::partitions) fn hold_remote_start(&self) {
        let (mut holds, log) = (self.holds_remote_start.lock(), self.log());
        *holds = log.log_start_offset() < log.tiering().local_start_offset();
        self.set_tiered(*holds);
    }

    /// Makes the log of a follower tiered although its topic is not, since its leader holds a remote start.
    pub(in crate::partitions) fn share_remote_start(&self) {
        let mut holds = self.holds_remote_start.lock();
        if !self.log().tiering().is_tiered() {
            *holds = true;
            self.set_tiered(true);
        }
    }

    pub(crate) fn holds_remote_start(&self) -> bool {
        *self.holds_remote_start.lock()
    }

    /// Ends [`Self::hold_remote_start`], unless the topic has become tiered meanwhile.
    pub(crate) fn release_remote_start(&self) {
        let mut holds = self.holds_remote_start.lock();
        if std::mem::take(&mut *holds) {
            self.set_tiered(false);
        }
    }

    /// Turns tiering on or off, also if the partition is moved to another log directory meanwhile.
    fn set_tiered(&self, is_tiered: bool) {
        if !is_tiered {
            self.note_tiered_entry(false);
        }
        loop {
            let log = self.log();
            log.tiering().set_tiered(is_tiered);
            if log.is(&self.log()) {
                return self.note_activity();
            }
        }
    }

    /// Whether an offset is in the log, but not on this broker's disk.
    pub(crate) fn is_remote(&self, offset: Offset) -> bool {
        let log = self.log();
        offset < log.tiering().local_start_offset() && offset >= log.log_start_offset()
    }

    /// The aborted transactions between two offsets whose markers are local.
    pub(crate) fn local_aborts(
        &self,
        from: Offset,
        to: Offset,
    ) -> Result<Vec<AbortedTransaction>, ErrorCode> {
        let log = self.log();
        let _request = log.begin_request()?;
        let aborted = log.aborted_transactions_between(from, to);
        aborted.map_err(|error| self.storage_failed(&error))
    }

    /// Whether the local batch at the last offset of `segment` shows that the segment has other records than the log.
    pub(crate) fn contradicts(&self, segment: &RemoteSegment) -> Result<bool, ErrorCode> {
        Ok(self.header_at(segment.end_offset)?.is_some_and(|header| {
            let checksums = segment.last_checksum.zip(original_checksum(&header));
            header.last_offset() > segment.end_offset
                || header.max_timestamp() > segment.max_timestamp.0
                || checksums.is_some_and(|(remote, local)| remote != local)
        }))
    }

    /// The value of [`RemoteSegment::last_checksum`] for a segment that ends with the offset `last`.
    pub(crate) fn checksum_at(&self, last: Offset) -> Result<Option<u32>, ErrorCode> {
        Ok(self.header_at(last)?.as_ref().and_then(original_checksum))
    }

    /// The header of the local batch that has `offset`; `None` if there is no intact one in the current format.
    fn header_at(&self, offset: Offset) -> Result<Option<BatchHeader>, ErrorCode> {
        let log = self.log();
        let _request = log.begin_request()?;
        let slice = match log.read(offset, 1, log.log_end_offset(), true) {
            Ok(slice) => slice,
            Err(ReadError::OutOfRange { .. }) => return Ok(None),
            // The upload was verified, and may be the only intact copy.
            Err(_) if !log.repair().damaged_segments().is_empty() => return Ok(None),
            Err(error) => return Err(self.code_of(&error)),
        };
        let Some(Ok(AnyBatch::V2(batch))) = any_batches(&slice.data).next() else {
            return Ok(None);
        };
        let header = *batch.header();
        Ok((header.base_offset() <= offset && batch.check_crc().is_ok()).then_some(header))
    }

    /// Does the work, and returns the remaining segments. Waits for the disk.
    pub(crate) fn maintain(
        self: &Arc<Self>,
        now: Now,
        work: &Maintenance,
        out: &mut Vec<Output>,
    ) -> Result<Vec<SegmentSummary>, StorageError> {
        if self.lacks_tiered_entry() {
            self.store_start(out);
        }
        let outcome = self.maintain_log(now, work, out);
        self.note_failure(outcome, out)
    }

    fn maintain_log(
        self: &Arc<Self>,
        now: Now,
        work: &Maintenance,
        out: &mut Vec<Output>,
    ) -> Result<Vec<SegmentSummary>, StorageError> {
        if let Some((start, epoch)) = work.log_start {
            // A move to another log directory must not copy the old start of the log.
            self.with_append_lock(now, out, |_| {
                if self.is_led() && self.leader_epoch() == epoch {
                    let start = start.min(self.high_watermark());
                    self.log().delete_records_before(start)?;
                }
                Ok::<_, StorageError>(())
            })?;
        }
        let start = self.log().log_start_offset();
        if start >= self.log().tiering().local_start_offset()
            && self.log().epoch_at(start).is_none()
        {
            self.with_append_lock(now, out, |_| self.skip_offsets_without_epoch(start))?;
        }
        let (log, high_watermark) = (self.log(), self.high_watermark());
        if self
            .config()
            .tiering()
            .is_some_and(|it| !it.is_copy_disabled)
        {
            // Only closed segments are uploaded, and an idle partition has no append that would close one.
            log.roll_if_old(now)?;
        }
        if work.roll.is_some() && log.segments().last().map(|(base, _)| *base) == work.roll {
            log.roll_if_not_empty(now)?;
        }
        log.apply_log_start(now, high_watermark)?;
        if let Some(tiering) = self.config().tiering().filter(|it| !it.is_copy_disabled) {
            let is_valid = |(end, epoch): &(Offset, _)| log.epoch_at(end.plus(-1)) == Some(*epoch);
            let end = work.confirmed.filter(is_valid).map_or(Offset(0), |it| it.0);
            let (ms, bytes) = (tiering.local_retention_ms, tiering.local_retention_bytes);
            log.tiering().apply_local_retention(
                now,
                high_watermark,
                LocalRetention::new(ms, bytes, end),
            )?;
        }
        log.delete_pending(now)?;
        log.complete_list()?;
        log.tiering().segment_summaries()
    }

    /// Raises the log start to the first leader epoch if no record lies before it, as in the copy of a compacted log.
    /// Offsets without an epoch can be neither uploaded nor matched with remote segments.
    fn skip_offsets_without_epoch(&self, start: Offset) -> Result<(), StorageError> {
        let (log, committed) = (self.log(), start..=self.high_watermark());
        let first = log.epochs().first().map(|(_, offset)| *offset);
        let Some(first) = first.filter(|it| committed.contains(it)) else {
            return Ok(());
        };
        match log.read(start, 1, first.next(), true) {
            Ok(slice) => {
                let batch = any_batches(&slice.data).next().and_then(Result::ok);
                if matches!(batch, Some(AnyBatch::V2(it)) if it.header().base_offset() >= first) {
                    log.delete_records_before(first)?;
                }
                Ok(())
            }
            Err(ReadError::Storage(error)) => Err(error),
            // The log start has moved.
            Err(_) => Ok(()),
        }
    }

    /// Prepares a closed segment for its upload. Waits for the disk.
    pub(crate) fn seal(
        self: &Arc<Self>,
        base: Offset,
        out: &mut Vec<Output>,
    ) -> Result<Option<SealedSegment>, StorageError> {
        let log = self.log();
        // The local copies are deleted after the upload, so damage must not get into the bucket.
        log.repair().verify_segment(base)?;
        let sealed = log.tiering().seal_segment(base);
        self.note_failure(sealed, out)
    }

    fn note_failure<T>(
        self: &Arc<Self>,
        outcome: Result<T, StorageError>,
        out: &mut Vec<Output>,
    ) -> Result<T, StorageError> {
        if let Err(error) = &outcome {
            self.note_storage_error(error);
            self.report_log_failure(out);
            if error.fault().is_some_and(is_journal_full) {
                out.push(Output::KeepJournal(self.directory()));
            }
        }
        outcome
    }

    /// Empties the log of a follower, which continues after a remote segment. Returns `false` if the leader epoch has
    /// changed, or the log has reached that offset. Waits for the disk.
    pub(crate) fn restart_after_remote(
        self: &Arc<Self>,
        now: Now,
        state: &RemoteState<'_>,
        out: &mut Vec<Output>,
    ) -> Result<bool, CopyError> {
        let log = self.log();
        let _request = log.begin_request().map_err(CopyError::Unavailable)?;
        let outcome = self.with_append_lock(now, out, |out| self.restart_locked(now, state, out));
        if outcome.is_err() {
            self.report_log_failure(out);
        }
        outcome
    }

    fn restart_locked(
        &self,
        now: Now,
        state: &RemoteState<'_>,
        out: &mut Vec<Output>,
    ) -> Result<bool, CopyError> {
        self.check_in_service().map_err(CopyError::Unavailable)?;
        let log = self.log();
        let is_current = !self.is_led() && self.leader_epoch() == state.leader_epoch;
        if !is_current || !log.tiering().is_tiered() || log.log_end_offset() >= state.offset {
            return Ok(false);
        }
        let (epochs, snapshot) = (state.leader_epochs, state.producer_snapshot);
        let restarted = log.tiering().restart_after_remote(
            now,
            state.log_start,
            state.offset,
            epochs,
            snapshot,
        );
        if let Err(RestartError::Storage(error)) = &restarted {
            self.note_storage_error(error);
        }
        if !matches!(restarted, Err(RestartError::Invalid(_))) {
            // A failed restart may have emptied the log too.
            let mut progress = self.progress.lock();
            if let Some(follower) = progress.role.follower() {
                follower.restarted(log.log_start_offset());
                follower.appended(log.log_end_offset(), last_epoch(&log));
                follower.synced(log.durable_end_offset());
            }
            self.publish(&mut progress, out);
        }
        restarted?;
        Ok(true)
    }
}
