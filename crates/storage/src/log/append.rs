//! Appending batches: as the leader, as a follower, or for the coordinators of this broker.

pub(super) mod grouped;
pub(super) mod positions;

use std::{
    io::IoSlice,
    sync::{Arc, atomic::Ordering},
};

use ottla_records::{
    AnyBatch, AnyHeader, BatchError, BatchHeader, BatchView, Decompressor, HEADER_LEN,
    TimestampType, any_batches, control::EndTxnMarker, validate::ValidatedBatch,
};
use ottla_types::{LeaderEpoch, Mono, Now, Offset, Saturate, WallMs};
use parking_lot::MutexGuard;

use self::grouped::{BatchDraft, GroupAppend, SharedWrite};
use super::{
    Log, Writer,
    error::{AppendError, StorageError},
    index::OffsetEntry,
    producers::{AppendOrigin, Change, ProducerBatch, Producers, verification::Verification},
    roll::AppendSummary,
    scan::ScanError,
    segment::Segment,
    trust::{Aborts, Moment},
};
use crate::{
    fault::Fault,
    file_names::Kind,
    fs::{File, Reason},
};

/// Where an append put its records.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Appended {
    /// Offset of the first record.
    pub first_offset: Offset,
    /// Offset of the last record.
    pub last_offset: Offset,
    /// Largest timestamp, ms since 1970, -1 for none.
    pub max_timestamp: i64,
    /// The append time, if the log sets it; `NONE` otherwise.
    pub log_append_time: WallMs,
    /// Whether the batch was in the log already. Nothing was written then.
    pub duplicate: bool,
}

/// A batch whose offsets and leader epoch are decided, about to be written.
#[derive(Clone, Copy, Debug)]
pub(super) struct PlacedBatch {
    pub(super) first: Offset,
    pub(super) last: Offset,
    pub(super) max_timestamp: i64,
    pub(super) size: u64,
    epoch: LeaderEpoch,
}

impl Log {
    /// Appends a batch from a producer at the end of the log, as the leader of `epoch`.
    ///
    /// # Errors
    /// [`AppendError`]; the log is unchanged.
    ///
    /// Spec: KIP-98 (sequences), KIP-32 (append time).
    pub fn append_as_leader(
        &self,
        now: Now,
        batch: &ValidatedBatch<'_>,
        epoch: LeaderEpoch,
    ) -> Result<Appended, AppendError> {
        self.append_as_leader_verified(now, batch, epoch, Verification::Off)
    }

    /// Like [`append_as_leader`](Self::append_as_leader), but checks first that the transaction of the
    /// batch was verified with its coordinator.
    ///
    /// # Errors
    /// [`AppendError`]; the log is unchanged. [`AppendError::UnverifiedTransaction`] when the batch
    /// would begin a transaction that was not verified.
    ///
    /// Spec: KIP-890.
    pub fn append_as_leader_verified(
        &self,
        now: Now,
        batch: &ValidatedBatch<'_>,
        epoch: LeaderEpoch,
        verification: Verification,
    ) -> Result<Appended, AppendError> {
        let batches = [(batch, verification)];
        self.append_each_as_leader(now, batches, epoch)
            .pop()
            .unwrap_or(Err(AppendError::Empty))
    }

    /// Appends batches from producers one after the other, and returns the outcome of each, in
    /// order. A refused batch does not affect the others. Batches share a write where they can; if
    /// that write fails, all of them fail.
    pub fn append_each_as_leader<'b, B>(
        &self,
        now: Now,
        batches: B,
        epoch: LeaderEpoch,
    ) -> Vec<Result<Appended, AppendError>>
    where
        B: IntoIterator<Item = (&'b ValidatedBatch<'b>, Verification)>,
    {
        let mut group = GroupAppend::new(self, now, epoch);
        for (batch, verification) in batches {
            group.add(BatchDraft::of(batch), verification);
        }
        group.finish()
    }

    /// Appends v2 batches that this broker built: transaction markers, records of its coordinators,
    /// records of the metadata quorum. Their offsets and leader epoch are set here.
    ///
    /// # Errors
    /// [`AppendError`]; the log is unchanged.
    pub fn append_control(
        &self,
        now: Now,
        bytes: &[u8],
        epoch: LeaderEpoch,
    ) -> Result<Appended, AppendError> {
        self.append_control_verified(now, bytes, epoch, Verification::Off)
    }

    /// Like [`append_control`](Self::append_control), but checks first that the batches belong to the
    /// transaction that is open.
    ///
    /// # Errors
    /// [`AppendError`]; the log is unchanged. [`AppendError::UnverifiedTransaction`] when a batch would
    /// begin a transaction that was not verified, [`AppendError::InvalidProducerEpoch`] when a marker is
    /// for an earlier transaction.
    ///
    /// Spec: KIP-890, KIP-1228.
    pub fn append_control_verified(
        &self,
        now: Now,
        bytes: &[u8],
        epoch: LeaderEpoch,
        verification: Verification,
    ) -> Result<Appended, AppendError> {
        let mut writer = self.lock_writer()?;
        let mut run = SharedWrite::default();
        let mut rest = bytes;
        while !rest.is_empty() {
            let (batch, behind) = BatchView::parse(rest).map_err(AppendError::Corrupt)?;
            rest = behind;
            let mut draft = BatchDraft::of_view(&batch, marker_of(&batch));
            draft.set_append_time(&writer, now)?;
            self.check_transaction(batch.header(), verification)?;
            run.push(self, draft, epoch, AppendOrigin::Coordinator)?;
        }
        let appended = run.write(self, &mut writer, now)?;
        let flush_messages = writer.config.flush_messages;
        drop(writer);
        self.flush_if_many(flush_messages)?;
        Ok(appended)
    }

    /// Appends batches that another leader appended, byte for byte. Leaves out a last batch that is cut
    /// short, and everything from the first batch on whose leader epoch is larger than `epoch`. If the
    /// offsets span more than a segment can, only the first batches are appended.
    ///
    /// # Errors
    /// [`AppendError`]; the log is unchanged. [`AppendError::Empty`] if nothing is left to append.
    ///
    /// Spec: KIP-320. A leader that was truncated while it sent its file may send batches of a later
    /// epoch.
    pub fn append_as_follower(
        &self,
        now: Now,
        bytes: &[u8],
        epoch: LeaderEpoch,
    ) -> Result<Appended, AppendError> {
        let mut batches = Vec::new();
        for batch in any_batches(bytes) {
            let batch = batch.map_err(AppendError::Corrupt)?;
            batch.check_crc().map_err(AppendError::Corrupt)?;
            batches.push(batch);
        }
        let mut writer = self.lock_writer()?;
        let mut change = Change::default();
        let mut placed: Vec<PlacedBatch> = Vec::with_capacity(batches.len());
        let old_end = self.log_end_offset();
        let is_far = |offset: Offset| offset.0.saturating_sub(old_end.0) > i32::MAX.into();
        let mut end = old_end;
        let mut whole = 0;
        let mut transactional = Vec::new();
        for batch in batches {
            let mut place = PlacedBatch::of(&batch, end);
            if place.epoch > epoch || (is_far(place.last) && !placed.is_empty()) {
                break;
            }
            if is_far(place.last) && matches!(batch, AnyBatch::Legacy(_)) {
                // The new segment begins at this offset.
                place.first = first_record_offset(&batch).map_err(AppendError::Corrupt)?;
            }
            if place.first < end || place.last < place.first {
                let first = place.first;
                return Err(AppendError::OffsetsOutOfOrder { first, end });
            }
            if let AnyBatch::V2(batch) = &batch {
                self.plan(
                    &mut change,
                    batch.header(),
                    marker_of(batch),
                    AppendOrigin::Replication,
                )?;
                transactional.extend(batch.is_transactional().then(|| batch.producer_id()));
            }
            end = place.last.next();
            whole += batch.bytes().len();
            placed.push(place);
        }
        let parts = [IoSlice::new(bytes.get(..whole).unwrap_or_default())];
        let appended = self.write(&mut writer, now, &parts, &placed, change)?;
        // This replica may have begun verifications while it was the leader.
        for producer in transactional {
            self.producers.verifications.lock().end(producer);
        }
        let flush_messages = writer.config.flush_messages;
        drop(writer);
        if is_far(appended.last_offset) {
            // Without the new segment's producer snapshot, recovery would take the gap for lost records.
            self.flush()?;
        }
        self.flush_if_many(flush_messages)?;
        Ok(appended)
    }

    /// Forgets producers that were idle for `producer.id.expiration.ms`. Returns how many.
    pub fn expire_producers(&self, now: Now) -> usize {
        let expiration_ms = self.config().producer_id_expiration_ms;
        self.producers
            .verifications
            .lock()
            .expire(now.wall.0, expiration_ms);
        self.producers.lock().expire(now.wall.0, expiration_ms)
    }

    /// Checks that the transaction of a batch is open, or was verified.
    pub(super) fn check_transaction(
        &self,
        header: &BatchHeader,
        verification: Verification,
    ) -> Result<(), AppendError> {
        if verification == Verification::Off {
            return Ok(());
        }
        let producers = self.producers.lock();
        let verifications = self.producers.verifications.lock();
        verifications.check(&producers, header, verification)
    }

    /// The outcome of the earlier append that a batch with this header repeats, if the log remembers one.
    #[must_use]
    pub fn earlier_append(&self, header: &BatchHeader) -> Option<Appended> {
        let earlier = self.duplicate_of(&Change::default(), header)?;
        Some(Appended::from(earlier).timed_as(self.config().timestamp_type))
    }

    /// The earlier batch that this one duplicates, assuming that `change` is applied.
    pub(super) fn duplicate_of(
        &self,
        change: &Change,
        header: &BatchHeader,
    ) -> Option<ProducerBatch> {
        if !header.has_producer_id() {
            return None;
        }
        self.producers.lock().duplicate_of(change, header)
    }

    pub(super) fn plan(
        &self,
        change: &mut Change,
        header: &BatchHeader,
        marker: Option<EndTxnMarker>,
        origin: AppendOrigin,
    ) -> Result<(), AppendError> {
        if !header.has_producer_id() {
            return Ok(());
        }
        self.producers.lock().plan(change, header, marker, origin)
    }

    /// Locks the writer of a log that takes appends.
    pub(super) fn lock_writer(&self) -> Result<MutexGuard<'_, Writer>, StorageError> {
        let writer = self.lock_writer_unchecked();
        self.status.check_open()?;
        Ok(writer)
    }

    /// Locks the writer, and gives it the current settings.
    pub(super) fn lock_writer_unchecked(&self) -> MutexGuard<'_, Writer> {
        let mut writer = self.writer.lock();
        self.settings.update(&mut writer.config);
        writer
    }

    /// Writes the batches with one call, then shows them to readers.
    pub(super) fn write(
        &self,
        writer: &mut Writer,
        now: Now,
        parts: &[IoSlice<'_>],
        placed: &[PlacedBatch],
        change: Change,
    ) -> Result<Appended, AppendError> {
        let incoming = AppendSummary::of(placed).ok_or(AppendError::Empty)?;
        self.roll_if_due(writer, now, &incoming)?;
        let segment = self.view().active().clone();
        let position = segment.size();
        segment.largest_timestamp().map_err(|error| {
            AppendError::from(StorageError::Io(Fault::new(
                "read",
                &segment.path(Kind::TimeIndex),
                error,
            )))
        })?;
        // The file must stay open until the segment counts as unsynced.
        let _file = self.write_bytes(now.mono, &segment, position, parts)?;
        let at = Moment {
            now: now.mono,
            truncations: self.published.truncation_count(),
        };
        let aborts = Aborts::From(segment.aborted.lock().count());
        segment
            .trust()
            .add(at, position..position + incoming.size, aborts);
        let aborted = {
            let mut producers = self.producers.lock();
            let aborted = producers.commit(change);
            self.set_unstable(&producers);
            aborted
        };
        // A batch of only a header is an empty one, which was copied from another log.
        if placed.iter().any(|it| it.size == HEADER_LEN as u64) {
            segment.marks.set_unhealed(position + incoming.size);
        }
        let mut has_entries = index(writer, &segment, position, placed);
        if !aborted.is_empty() {
            let mut txns = segment.aborted.lock();
            aborted.into_iter().for_each(|entry| txns.push(entry));
            has_entries = true;
        }
        if has_entries {
            self.pending
                .has_index_entries
                .store(true, Ordering::Release);
        }
        self.publish(&segment, position + incoming.size, placed);
        self.published
            .size
            .fetch_add(incoming.size, Ordering::AcqRel);
        Ok(incoming.appended())
    }

    fn write_bytes(
        &self,
        now: Mono,
        segment: &Segment,
        position: u64,
        parts: &[IoSlice<'_>],
    ) -> Result<Arc<dyn File>, AppendError> {
        let file = segment
            .log()
            .map_err(|error| no_space(self.failed("open", &segment.path(Kind::Log), error)))?;
        // A shorter write would leave refused batches behind it, which a recovery could take for a part of the log.
        if segment.has_failed_append() {
            let failed = |error| self.failed("cut back", &segment.path(Kind::Log), error);
            segment.trim().map_err(|error| no_space(failed(error)))?;
        }
        segment.trust().prepare_append(now, &*file, position);
        let Err(error) = file.write_at(parts, position) else {
            return Ok(file);
        };
        let path = segment.path(Kind::Log);
        let fault = self.failed("write to", &path, error);
        if !fault.is_shortage() {
            return Err(StorageError::Io(fault).into());
        }
        // The failed write may have left a part of the batches, which their sender still has.
        if let Err(error) = Reason::HeldElsewhere.cut(&*file, position) {
            // At its quota, Btrfs refuses even to shorten a file.
            let fault = self.failed("cut back", &path, error);
            if !fault.is_shortage() {
                return Err(StorageError::Io(fault).into());
            }
            segment.note_failed_append();
        }
        Err(AppendError::NoSpace(fault))
    }

    /// Shows readers the batches that were written up to `position` of the last segment.
    fn publish(&self, segment: &Segment, position: u64, placed: &[PlacedBatch]) {
        let Some(end) = placed.last().map(|last| last.last.next()) else {
            return;
        };
        // Before readers see the new end, so that a read that begins there finds its position here.
        self.published
            .append_positions
            .lock()
            .note(segment.base(), end.0, position);
        segment.set_size(position);
        let mut view = self.published.lock();
        let batches = placed.iter();
        let batches = batches.map(|batch| (batch.epoch, batch.first, batch.last.next()));
        self.note_epochs(&view, batches);
        self.published.extend(&mut view, end, position);
    }

    pub(super) fn set_unstable(&self, producers: &Producers) {
        self.producers
            .is_unstable
            .store(!producers.is_stable(), Ordering::Release);
    }
}

impl PlacedBatch {
    /// A batch that is appended at `end`.
    pub(super) fn at(end: Offset, header: &BatchHeader, epoch: LeaderEpoch) -> Self {
        Self {
            first: end,
            last: end.plus(header.last_offset_delta().into()),
            max_timestamp: header.max_timestamp(),
            size: header.size_in_bytes().saturate(),
            epoch,
        }
    }

    fn of(batch: &AnyBatch<'_>, end: Offset) -> Self {
        let header = batch.header();
        let (first, epoch) = match &header {
            AnyHeader::V2(header) => (header.base_offset(), header.partition_leader_epoch()),
            // The first offset of a legacy batch is known only after decompression. It is at least
            // `end`.
            AnyHeader::Legacy(_) => (end, LeaderEpoch::NONE),
        };
        Self {
            first,
            last: header.last_offset(),
            max_timestamp: header.max_timestamp(),
            size: header.size_in_bytes().saturate(),
            epoch,
        }
    }
}

impl Appended {
    /// Adds the time of the append, if the log stamps its records with that.
    pub(super) fn timed(self, writer: &Writer) -> Self {
        self.timed_as(writer.config.timestamp_type)
    }

    fn timed_as(mut self, timestamp_type: TimestampType) -> Self {
        if timestamp_type == TimestampType::LogAppendTime {
            self.log_append_time = WallMs(self.max_timestamp);
        }
        self
    }
}

impl From<ProducerBatch> for Appended {
    fn from(batch: ProducerBatch) -> Self {
        Self {
            first_offset: batch.first_offset(),
            last_offset: batch.last_offset,
            max_timestamp: batch.timestamp,
            log_append_time: WallMs::NONE,
            duplicate: true,
        }
    }
}

/// Adds an index entry for every batch that lies `index_interval_bytes` after the last one that got
/// an entry. Returns whether there was one.
fn index(
    writer: &mut Writer,
    segment: &Segment,
    mut position: u64,
    placed: &[PlacedBatch],
) -> bool {
    let mut has_entries = false;
    if position == 0 {
        segment.set_first_timestamp(placed.first().map(|batch| batch.max_timestamp));
    }
    for batch in placed {
        segment.note_timestamp(batch.max_timestamp, batch.last.0);
        if writer.bytes_since_index > writer.config.index_interval_bytes {
            let entry = OffsetEntry {
                relative: segment.relative(batch.last.0),
                position: position.saturate(),
            };
            // The time index first: a flush that writes the index files meanwhile relies on that order
            // (X1).
            segment.push_largest_timestamp();
            segment.offsets.lock().push(entry);
            writer.bytes_since_index = 0;
            has_entries = true;
        }
        writer.bytes_since_index += batch.size;
        position += batch.size;
    }
    has_entries
}

fn first_record_offset(batch: &AnyBatch<'_>) -> Result<Offset, BatchError> {
    let mut decompressor = Decompressor::new();
    let first = batch.records(&mut decompressor)?.next().transpose()?;
    Ok(first.map_or_else(|| batch.header().last_offset(), |record| record.offset))
}

/// The marker in a control batch that ends a transaction.
pub(super) fn marker_of(batch: &BatchView<'_>) -> Option<EndTxnMarker> {
    if !batch.is_control() || !batch.has_producer_id() {
        return None;
    }
    let mut decompressor = Decompressor::new();
    let records = batch.records(&mut decompressor);
    let cause = match records.and_then(|mut records| records.next().transpose()) {
        // Compaction can leave a control batch without its record.
        Ok(None) => return None,
        Ok(Some(record)) => {
            let fields = record.key.zip(record.value);
            match fields.and_then(|(key, value)| EndTxnMarker::parse(key, value)) {
                None => "it is neither a commit nor an abort marker".to_owned(),
                marker => return marker,
            }
        }
        Err(error) => error.to_string(),
    };
    tracing::warn!(
        "Skipping the control batch of producer {} at offset {}: {cause}. If its transaction stays open, abort it \
         with kafka-transactions.sh",
        batch.producer_id(),
        batch.base_offset()
    );
    None
}

/// Lack of space has an error of its own: the append can be tried again.
pub(super) fn no_space(fault: Fault) -> AppendError {
    if fault.is_no_space() {
        AppendError::NoSpace(fault)
    } else {
        StorageError::Io(fault).into()
    }
}

/// The error of a segment that cannot be read, or that holds no batch where one should be.
pub(super) fn scan_failed(segment: &Segment, error: ScanError) -> StorageError {
    segment.health.note(&error);
    let path = segment.path(Kind::Log);
    match error {
        ScanError::Io(error) => Fault::new("read", &path, error).into(),
        ScanError::Bad { position, error } => StorageError::Corrupt {
            path,
            position,
            source: error,
        },
    }
}
