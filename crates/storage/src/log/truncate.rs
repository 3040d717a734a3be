//! Truncating a log: at its end, or completely. And deleting records from its start.

use std::{
    path::Path,
    sync::{Arc, atomic::Ordering},
};

use ottla_records::AnyHeader;
use ottla_types::{Now, Offset};
use parking_lot::MutexGuard;

use super::{
    Flushing, Log, SetAside, StorageError, View, Writer,
    append::scan_failed,
    damage::set_aside::Disposal,
    epochs::Epochs,
    index::{OffsetEntry, TimeEntry, TxnEntry},
    producers::{Producers, snapshot},
    recovery::replay::{check_batches, replay},
    scan::{Scan, ScanError},
    segment::{LargestTimestamp, NO_TIMESTAMP, Segment},
};
use crate::{
    fault::Fault,
    file_names::{self, Kind},
    fs::Reason,
};

impl Log {
    /// Removes everything from `offset` on. A batch that holds `offset` is removed whole, so the log
    /// may end before it. Returns the end of the log. The records do not come back after a power cut.
    ///
    /// If `offset` lies in the remote part of a tiered log, the producer state there is unknown. The
    /// log is emptied and ends at its start offset, until [`restart_after_remote`](super::Tiering::restart_after_remote)
    /// or replication fills it again.
    ///
    /// The recovery point and the log start offset that the caller stored must be lowered to the
    /// new end before anything is appended. Otherwise new records would count as durable, or as
    /// deleted.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn truncate_to(&self, now: Now, offset: Offset) -> Result<Offset, StorageError> {
        self.truncate(now, offset, |_| Disposal::Remove(Reason::Caller), false)
    }

    /// Like [`Self::truncate_keeping`], for records that need no copy.
    ///
    /// # Errors
    /// [`StorageError`].
    #[doc(hidden)]
    pub fn truncate_discarding(&self, now: Now, offset: Offset) -> Result<Offset, StorageError> {
        self.truncate(
            now,
            offset,
            |_| Disposal::Remove(Reason::HeldElsewhere),
            true,
        )
    }

    /// Like [`Self::truncate_to`], but the removed records are kept in files beside the log.
    ///
    /// # Errors
    /// [`StorageError`], also if there is no space for committed records.
    #[doc(hidden)]
    pub fn truncate_keeping(
        &self,
        now: Now,
        offset: Offset,
        kind: SetAside,
    ) -> Result<Offset, StorageError> {
        let has_records = self.tiering().local_start_offset() < self.log_end_offset();
        if kind == SetAside::Committed {
            self.flush()?;
        }
        let disposal = |end| match has_records {
            true => Disposal::Keep(self.keep_as(kind, end)),
            false => Disposal::Remove(Reason::DeleteRecords),
        };
        self.truncate(now, offset, disposal, has_records)
    }

    /// With `awaits_repair`, damage in the batches that have to be replayed is an error that changes nothing.
    fn truncate(
        &self,
        now: Now,
        offset: Offset,
        disposal_at: impl FnOnce(Offset) -> Disposal,
        awaits_repair: bool,
    ) -> Result<Offset, StorageError> {
        let mut flushing = self.flushing.lock();
        let mut writer = self.lock_writer()?;
        let view = self.view();
        if offset >= view.end {
            return Ok(view.end);
        }
        if offset.0 < self.published.first_base.load(Ordering::Acquire) {
            let disposal = disposal_at(offset);
            let offset = offset.min(self.log_start_offset());
            self.restart(&mut flushing, &mut writer, now, offset, disposal)?;
            return Ok(offset);
        }
        // Before the indexes are written (E2), and before anything is cut off: if there is no space,
        // nothing has changed. It does no harm that the file has epochs of records that are removed
        // now.
        self.write_epochs(&mut flushing)?;
        let cut = Truncation::of(&view, offset)?;
        if awaits_repair {
            cut.check_replayed(
                flushing
                    .snapshots
                    .iter()
                    .filter(|it| *it <= cut.kept.end.0)
                    .last(),
            )?;
        }
        let disposal = disposal_at(cut.kept.end);
        if let Disposal::Keep(keep) = disposal {
            self.set_tail_aside(&cut.segment, cut.kept.position, keep)?;
        }
        self.leave_journal()?;
        self.lower_own_recovery_point(cut.kept.end)?;
        if !cut.gone.is_empty() {
            self.shrink_list(&flushing, &cut.kept.segments)?;
        }
        let first_epoch = self.epochs.lock().entries().first().map(|it| it.1);
        self.publish_truncation(&cut);
        writer.bytes_since_index = 0;
        self.latch_if_failed(
            self.cut_files(&mut flushing, &cut, disposal)
                .and_then(|()| self.reload_producers(&flushing, now, &writer, &cut))
                .and_then(|()| self.write_own_checkpoints()),
        )?;
        if first_epoch > Some(cut.kept.end) {
            // Recovery takes the offsets before the file's first epoch for deleted, and would not miss records that are written there now.
            self.epochs.note_unsaved();
            match self.write_epochs(&mut flushing) {
                // The next sync of an append writes the file.
                Err(fault) if fault.is_shortage() => self.status.check_readable()?,
                written => written?,
            }
        }
        Ok(cut.kept.end)
    }

    /// Removes everything, and begins an empty log at `offset`. The recovery point and the log
    /// start offset that the caller stored must be lowered to it before anything is appended.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn truncate_fully_and_start_at(
        &self,
        now: Now,
        offset: Offset,
    ) -> Result<(), StorageError> {
        let mut flushing = self.flushing.lock();
        let mut writer = self.lock_writer()?;
        self.restart(
            &mut flushing,
            &mut writer,
            now,
            offset,
            Disposal::Remove(Reason::Caller),
        )
    }

    /// Deletes all records before `offset`, or all if it is past the end. Their segments are removed by
    /// the next [`apply_retention`](Log::apply_retention). `offset` must not be past the high
    /// watermark. Returns the log start offset.
    ///
    /// In a log that was opened with [`Log::open_dir`] the records stay deleted. Otherwise the
    /// caller must store the log start offset, for the next [`OpenState`](super::OpenState).
    ///
    /// # Errors
    /// [`StorageError`] when the log is closed or out of service, or its own directory cannot be written to.
    ///
    /// Spec: KIP-107.
    pub fn delete_records_before(&self, offset: Offset) -> Result<Offset, StorageError> {
        self.status.check_open()?;
        {
            let view = self.published.lock();
            self.raise_start(&view, offset.min(view.end));
        }
        self.write_own_checkpoints()?;
        Ok(self.log_start_offset())
    }

    /// Raises the log start offset, under the lock that a truncation holds too.
    pub(super) fn raise_start(&self, _view: &MutexGuard<'_, View>, offset: Offset) {
        if self
            .published
            .log_start
            .fetch_max(offset.0, Ordering::AcqRel)
            >= offset.0
        {
            return;
        }
        self.published.assert_order();
        self.drop_epochs_before(offset);
    }

    /// Shows readers the shorter log before any file is changed, so that they do not wait for that
    /// (L6).
    fn publish_truncation(&self, cut: &Truncation) {
        let (segment, end) = (&cut.segment, cut.kept.end);
        let mut view = self.published.lock();
        self.published.begin_truncation(&view);
        segment.keep_index_entries(&cut.entries);
        segment.set_size(cut.kept.position);
        segment.health.truncate(cut.kept.position);
        segment.lower_promised(cut.kept.position);
        segment.set_sealed(false);
        segment.marks.reopen();
        if cut.kept.position == 0 {
            segment.set_first_timestamp(None);
        }
        self.published.truncate(&mut view, cut.kept.clone());
        self.change_epochs(end, |epochs| epochs.truncate_end(end));
    }

    /// Cuts the files to what readers see already.
    fn cut_files(
        &self,
        flushing: &mut Flushing,
        cut: &Truncation,
        disposal: Disposal,
    ) -> Result<(), StorageError> {
        let segment = &cut.segment;
        self.remove_now(&cut.gone, disposal)?;
        let path = segment.path(Kind::Log);
        let failed = |error| Fault::new("cut", &path, error);
        let file = segment.log().map_err(failed)?;
        disposal
            .reason()
            .cut(&*file, cut.kept.position)
            .map_err(failed)?;
        file.sync_data().map_err(failed)?;
        self.check_earlier_syncs(segment)?;
        segment.set_synced(cut.kept.position);
        // The indexes on disk must not lead to the batches that are written here next.
        self.cut_indexes(segment)?;
        segment.push_largest_timestamp();
        match self.write_indexes(segment, None) {
            // The next checkpoint writes the missing entries. Until then, recovery rebuilds them (X3).
            Err(fault) if fault.is_shortage() => self.status.check_readable()?,
            written => written?,
        }
        self.drop_snapshots_after(flushing, cut.kept.end)?;
        self.sync_names()?;
        segment.raise_promised(cut.kept.position);
        Ok(())
    }

    /// Takes the log out of service if changing its files failed half-way. Only opening it again tells
    /// what they hold.
    pub(super) fn latch_if_failed<T>(
        &self,
        changed: Result<T, StorageError>,
    ) -> Result<T, StorageError> {
        if let Err(StorageError::Io(fault)) = &changed {
            self.latch_unsynced(fault);
        }
        changed
    }

    /// Removes segments, the last one first and batches before their indexes, so that a power cut
    /// meanwhile leaves neither a gap nor batches without their indexes.
    fn remove_now(&self, segments: &[Arc<Segment>], disposal: Disposal) -> Result<(), Fault> {
        for segment in segments.iter().rev() {
            self.remove_batches(segment, disposal)?;
            self.sync_names()?;
            for kind in [Kind::OffsetIndex, Kind::TimeIndex, Kind::TxnIndex] {
                self.remove_if_there(&segment.path(kind))?;
            }
        }
        self.sync_names()
    }

    pub(super) fn remove_if_there(&self, path: &Path) -> Result<(), Fault> {
        match self.fs.remove_file(path) {
            Ok(()) => self.syncs.note_new_name(),
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => {}
            Err(error) => return Err(Fault::new("remove", path, error)),
        }
        Ok(())
    }

    fn drop_snapshots_after(&self, flushing: &mut Flushing, end: Offset) -> Result<(), Fault> {
        let pending = |(offset, _): &(i64, Vec<u8>)| *offset <= end.0;
        self.pending.snapshots.lock().retain(pending);
        for offset in flushing.snapshots.take_after(end.0) {
            let path = file_names::path(&self.dir, offset, Kind::Snapshot);
            self.remove_if_there(&path)?;
        }
        Ok(())
    }

    fn reload_producers(
        &self,
        flushing: &Flushing,
        now: Now,
        writer: &Writer,
        cut: &Truncation,
    ) -> Result<(), StorageError> {
        let View { segments, end, .. } = &cut.kept;
        let first = segments.first().map_or(0, |first| first.base());
        let (mut from, mut producers) = (Offset(first), Producers::default());
        let expiration_ms = writer.config.producer_id_expiration_ms;
        let pending = self.pending.snapshots.lock().last().cloned();
        let newest = flushing.snapshots.last();
        let bytes = match (newest, pending) {
            (newest, Some((offset, bytes))) if Some(offset) >= newest => Some((offset, bytes)),
            (Some(offset), _) => {
                let path = file_names::path(&self.dir, offset, Kind::Snapshot);
                let read = self.fs.read(&path);
                Some((offset, read.map_err(|e| Fault::new("read", &path, e))?))
            }
            (None, _) => None,
        };
        if let Some((offset, bytes)) = bytes
            && offset >= from.0
        {
            match snapshot::decode(&bytes, now.wall.0, expiration_ms) {
                Some(decoded) => (from, producers) = (Offset(offset), decoded),
                None => snapshot::log_damage(&file_names::path(&self.dir, offset, Kind::Snapshot)),
            }
        }
        replay(segments, from, *end, &mut producers)?;
        self.set_unstable(&producers);
        *self.producers.lock() = producers;
        Ok(())
    }

    /// Removes everything, and begins again at `offset`.
    fn restart(
        &self,
        flushing: &mut Flushing,
        writer: &mut Writer,
        now: Now,
        offset: Offset,
        disposal: Disposal,
    ) -> Result<(), StorageError> {
        self.leave_journal()?;
        let segment = Segment::empty(&self.fs, &self.dir, offset.0, now.wall.0);
        let segment = Arc::new(segment);
        self.lower_own_recovery_point(offset)?;
        self.shrink_list(flushing, &[])?;
        let old = self.publish_restart(&segment, offset, None, Producers::default());
        writer.bytes_since_index = 0;
        let first_len = writer.config.first_len();
        self.latch_if_failed(
            self.replace_files(flushing, &old, disposal, &segment, first_len)
                .and_then(|()| self.write_own_checkpoints()),
        )
    }

    /// Shows readers a log with only the empty `segment`, and with `epochs` if given, before any file is
    /// changed. Returns the segments that it had.
    pub(super) fn publish_restart(
        &self,
        segment: &Arc<Segment>,
        log_start: Offset,
        epochs: Option<Epochs>,
        producers: Producers,
    ) -> Arc<[Arc<Segment>]> {
        let empty = View {
            segments: Arc::from([Arc::clone(segment)]),
            end: Offset(segment.base()),
            position: 0,
        };
        let mut view = self.published.lock();
        self.published.begin_truncation(&view);
        let old = self.published.restart(&mut view, empty, log_start);
        if let Some(epochs) = epochs {
            self.epochs.reset(epochs);
        }
        drop(view);
        let mut current = self.producers.lock();
        self.set_unstable(&producers);
        *current = producers;
        old.segments
    }

    /// Removes the files of `old` segments, and all producer snapshots.
    pub(super) fn remove_all(
        &self,
        flushing: &mut Flushing,
        old: &[Arc<Segment>],
        disposal: Disposal,
    ) -> Result<(), Fault> {
        self.remove_now(old, disposal)?;
        self.drop_snapshots_after(flushing, Offset::NONE)?;
        self.sync_names()
    }

    /// Removes the files of `old` segments and creates that of `new`.
    fn replace_files(
        &self,
        flushing: &mut Flushing,
        old: &[Arc<Segment>],
        disposal: Disposal,
        new: &Segment,
        first_len: u64,
    ) -> Result<(), StorageError> {
        self.remove_all(flushing, old, disposal)?;
        self.forget_epochs()?;
        let created = new.create_file(first_len);
        created.map_err(|error| Fault::new("create", &new.path(Kind::Log), error))?;
        self.syncs.note_new_name();
        Ok(self.sync_names()?)
    }
}

/// The remains of a log after a truncation.
struct Truncation {
    kept: View,
    /// The last segment that is kept, perhaps in part.
    segment: Arc<Segment>,
    /// The index entries that it keeps.
    entries: KeptEntries,
    /// The segments behind it.
    gone: Vec<Arc<Segment>>,
}

impl Truncation {
    /// Checks the batches after `snapshot`, from which the state of the producers will be rebuilt. Damage there has to
    /// be repaired before the log is changed.
    fn check_replayed(&self, snapshot: Option<i64>) -> Result<(), StorageError> {
        let from = snapshot.unwrap_or_default();
        for (index, segment) in self
            .kept
            .segments
            .iter()
            .enumerate()
            .skip(self.kept.floor(Offset(from)))
        {
            check_batches(segment, from, self.kept.size_of(index))?;
        }
        Ok(())
    }

    /// Finds out what is left before `offset`. Changes nothing.
    fn of(view: &View, offset: Offset) -> Result<Self, StorageError> {
        let last = view.floor(offset);
        let (kept, gone) = view.segments.split_at(last + 1);
        let segment = kept.last().unwrap_or_else(|| view.active());
        let failed = |error| scan_failed(segment, error);
        let size = view.size_of(last);
        let hole = segment
            .health
            .next_hole(offset)
            .filter(|(_, first)| *first <= offset);
        let found = if hole.is_none() {
            segment.locate(offset.0, size).map_err(failed)?
        } else {
            None
        };
        let (position, end) = match found {
            Some(found) => {
                let first = match found.header {
                    AnyHeader::V2(header) => header.base_offset(),
                    AnyHeader::Legacy(_) => offset,
                };
                (found.position, offset.min(first))
            }
            None => hole.unwrap_or((size, offset)),
        };
        let entries = segment.entries_before(position, end);
        Ok(Self {
            entries: entries.map_err(failed)?,
            segment: Arc::clone(segment),
            gone: gone.to_vec(),
            kept: View {
                segments: Arc::from(kept),
                end,
                position,
            },
        })
    }
}

/// How many entries of each index are of batches that are kept.
#[derive(Debug)]
struct KeptEntries {
    offsets: usize,
    times: usize,
    aborted: usize,
    /// The largest timestamp of the batches that are kept.
    largest: LargestTimestamp,
}

impl Segment {
    /// The index entries of the batches before `position` and `end`.
    fn entries_before(&self, position: u64, end: Offset) -> Result<KeptEntries, ScanError> {
        let is_kept = |entry: &OffsetEntry| u64::from(entry.position) < position;
        let disk = self.open_offsets()?;
        let on_disk = disk.partition_point(is_kept)?;
        let in_memory = self.offsets.lock().tail().partition_point(is_kept);
        let offsets = on_disk + if on_disk == disk.count { in_memory } else { 0 };

        let relative = self.relative(end.0);
        let is_kept = |entry: &TimeEntry| entry.relative < relative;
        let disk = self.open_times()?;
        let on_disk = disk.partition_point(is_kept)?;
        let last_on_disk = match on_disk.checked_sub(1) {
            Some(last) => disk.entries::<TimeEntry>(last, 1)?.first().copied(),
            None => None,
        };
        let (in_memory, last_in_memory) = {
            let times = self.times.lock();
            let kept = match on_disk == disk.count {
                true => times.index.tail().partition_point(is_kept),
                false => 0,
            };
            let last = kept.checked_sub(1);
            (
                kept,
                last.and_then(|last| times.index.tail().get(last)).copied(),
            )
        };
        let indexed = last_in_memory.or(last_on_disk);
        let aborted = self.aborted_transactions()?;
        Ok(KeptEntries {
            offsets,
            times: on_disk + in_memory,
            aborted: aborted.partition_point(|entry: &TxnEntry| entry.last_offset < end.0),
            largest: LargestTimestamp::Known {
                largest: self.largest_before(position, indexed)?,
                indexed,
            },
        })
    }

    /// The largest timestamp of the batches before `position`, of which `indexed` is the last in the time
    /// index.
    ///
    /// The index has no entry for later batches once its last entry, added when the segment was
    /// closed, is removed: not even for those before the last entry of the offset index, if that
    /// was rebuilt.
    fn largest_before(
        &self,
        position: u64,
        indexed: Option<TimeEntry>,
    ) -> Result<Option<TimeEntry>, ScanError> {
        let known = indexed.map_or(0, |entry| entry.relative);
        let from = self.floor_position(self.base().saturating_add(known.into()))?;
        let file = self.log()?;
        let mut scan = Scan::new(&*file, from, position);
        let mut largest = indexed;
        while let Some(found) = scan.next()? {
            let timestamp = found.header.max_timestamp();
            if timestamp > largest.map_or(NO_TIMESTAMP, |entry| entry.timestamp) {
                let relative = self.relative(found.header.last_offset().0);
                largest = Some(TimeEntry {
                    timestamp,
                    relative,
                });
            }
        }
        Ok(largest)
    }

    /// Removes the other index entries.
    fn keep_index_entries(&self, kept: &KeptEntries) {
        self.offsets.lock().keep(kept.offsets);
        let mut times = self.times.lock();
        times.index.keep(kept.times);
        times.largest = kept.largest;
        drop(times);
        self.aborted.lock().keep(kept.aborted);
    }
}
