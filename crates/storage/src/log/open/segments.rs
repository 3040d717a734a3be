//! Opening the segments of a log: which are read, and what is removed behind damage.

use std::sync::Arc;

use ottla_records::{AnyHeader, BatchError};
use ottla_types::{LeaderEpoch, Offset};

use super::{
    super::{
        StorageError,
        append::scan_failed,
        damage::missing_at,
        index::{OffsetEntry, SparseIndex, TimeEntry, TxnEntry},
        scan::Scan,
        segment::{LargestTimestamp, Segment, SegmentParts},
        segment_list::Mark,
    },
    Cut, Opening,
};
use crate::{
    fault::Fault,
    file_names::{self, Kind},
    fs::{Access, Reason},
    log::{
        end_of_segment,
        producers::snapshot,
        recovery::rescan::{RecoveredSegment, Recovery},
    },
};

impl Opening {
    pub(in crate::log) fn open_segments(&mut self) -> Result<(), StorageError> {
        let bases: Vec<i64> = self.listing.logs.keys().copied().collect();
        let Some(&last) = bases.last() else {
            self.end = self.start.log_start_offset;
            return Ok(());
        };
        let suspect = if self.start.clean {
            i64::MAX
        } else {
            let point = self.start.recovery_point.0;
            let floor = bases.iter().rev().find(|base| **base <= point);
            floor.or_else(|| bases.first()).copied().unwrap_or_default()
        };
        if !self.start.clean {
            let first = bases.first().copied().unwrap_or_default();
            // The snapshot at the first segment is always trusted: no batch is left to rebuild it
            // from.
            let trusted_before = self.start.recovery_point.0.max(first);
            self.doubtful_snapshots = self
                .listing
                .snapshots
                .split_off(&trusted_before.saturating_add(1));
            self.trusted_before = self.newest_snapshot(Offset(first))?.0;
        }
        for (index, &base) in bases.iter().enumerate() {
            let is_last = base == last;
            if let Some((_, was_synced)) = self.ends_before.filter(|it| it.0 == base) {
                if let Some(replica) = self.replica.as_mut().filter(|_| was_synced) {
                    replica.committed = replica.committed.max(Offset(base));
                }
                self.note_cut(None)?;
                self.cut_off(bases.get(index..).unwrap_or_default())?;
                break;
            }
            if base > suspect && self.end.0 < base && self.doubtful_snapshots.contains(&base) {
                self.gap_snapshots.insert(base);
            }
            let is_expected =
                self.start.clean && self.len_of(base) > 0 && !self.changed.contains(&base);
            if is_expected && self.parts_of_files(base).is_none() {
                let path = file_names::path(&self.dir, base, Kind::Log);
                tracing::warn!(
                    "An index of {} is missing or damaged. Rebuilding it",
                    path.display()
                );
            }
            let next = bases.get(index + 1).copied();
            if let Some(next) = next.filter(|_| base < suspect) {
                self.open_trusted(base, next)?;
            } else if self.start.clean && is_last && self.open_clean_end(base)? {
            } else if let Some(error) = self.recover(base, base >= suspect || is_last)? {
                self.note_cut(error)?;
                self.cut_off(bases.get(index + 1..).unwrap_or_default())?;
                break;
            }
        }
        self.drop_doubtful_snapshots()
    }

    /// Cuts the last segment that was read to its intact batches, and takes the segments behind it out of the log. Bytes with a valid
    /// batch are quarantined.
    fn cut_off(&mut self, behind: &[i64]) -> Result<(), Fault> {
        let Some(last) = self.segments.last().map(Arc::clone) else {
            return Ok(());
        };
        let (base, size) = (last.base(), last.size());
        // A clean stop leaves no incomplete write, so these bytes hold records even if no batch is intact.
        let lacks_records = self.start.clean && self.end < self.start.recovery_point;
        let is_loss = lacks_records || self.has_batch_behind(self.end, base, size, behind)?;
        if is_loss {
            self.note_loss()?;
        }
        let mut reason = Reason::NoValidBatch;
        // A batch whose base offset is damaged has a valid checksum too.
        if is_loss || self.has_batch_behind(Offset(i64::MIN), base, size, behind)? {
            let kept = match self.quarantine_tail(base, size) {
                // The rest of an interrupted write must not keep the log from opening, since retention has to free space.
                Err(fault)
                    if fault.is_no_space()
                        && !lacks_records
                        && !self.has_batch_behind(Offset(i64::MIN), base, size, &[])? =>
                {
                    tracing::warn!("Dropping bytes without a valid batch: {fault}");
                    0
                }
                kept => kept?,
            };
            self.quarantine_segments(behind)?;
            if let Some(cut) = &mut self.recovered.cut {
                cut.quarantined += kept;
            }
            if !is_loss {
                self.quarantined.clear();
            }
            reason = Reason::HeldElsewhere;
        } else {
            self.drop_segments(behind, reason)?;
        }
        let len = self.len_of(base);
        if size < len {
            self.cut_file(base, size, reason)?;
        }
        if let Some(cut) = &mut self.recovered.cut {
            cut.bytes += len - size;
        }
        Ok(())
    }

    pub(in crate::log) fn len_of(&self, base: i64) -> u64 {
        self.listing.logs.get(&base).copied().unwrap_or_default()
    }

    /// Opens a segment that takes no more appends and was synced. The next one begins at `next`. After
    /// a crash its indexes may lack their last entries, or have some that were not synced.
    fn open_trusted(&mut self, base: i64, next: i64) -> Result<(), StorageError> {
        if self.fileless.contains(&base) {
            let parts = SegmentParts {
                sealed: true,
                ..SegmentParts::empty(self.start.now.wall.0)
            };
            self.push(base, parts).do_without_file();
            return Ok(());
        }
        if self.start.clean
            && let Some(parts) = self.parts_of_files(base)
        {
            self.push(base, parts);
            return Ok(());
        }
        let len = self.len_of(base);
        let recovery = self.recovery(base, false);
        let outcome = if next <= self.trusted_before.0 {
            recovery.run_behind_index(&self.listing)?
        } else {
            recovery.run(&self.listing)?
        };
        self.recovered.bytes_read += outcome.bytes_read;
        if outcome.bytes_read == len {
            self.recovered.segments_indexed += 1;
        }
        // Indexes that were rebuilt up to damage would hide the batches after it.
        let is_confined = self.sole.is_some() && outcome.fault.is_some() && outcome.end.0 < next;
        if is_confined || self.sole.is_some() && outcome.end.0 > next {
            let mut outcome = outcome;
            let holes = self.read_around_holes(base, &mut outcome)?;
            self.correct_epochs(&outcome);
            self.push(
                base,
                SegmentParts {
                    size: len,
                    synced: true,
                    ..outcome.parts
                },
            )
            .health
            .note_holes(holes);
            return Ok(());
        }
        if self.replica.is_some()
            && outcome.end.0 < next
            && let Some(parts) = self.parts_of_files(base)
        {
            // Rebuilt indexes would no longer show that the gap had batches.
            let segment = self.push(base, parts);
            if segment.has_indexed_from(outcome.end) {
                if next > self.trusted_before.0 {
                    // The state of the producers depends on the missing batches.
                    return Err(scan_failed(&segment, missing_at(outcome.parts.size)));
                }
                segment.health.suspect();
                return Ok(());
            }
            self.segments.pop();
        }
        let has_bad_field = self.replica.is_some() && outcome.fields.first_damaged(false).is_some()
            || self.wrong_last_epoch(&outcome).is_some();
        if !has_bad_field {
            self.correct_epochs(&outcome);
        }
        // A damaged batch in here is left for readers to report, since the batches behind it may be
        // intact. Zeros at the end were allocated and never written: a power cut may have undone that
        // they were cut off.
        let size = if outcome.parts.size < len && self.is_blank(base, outcome.parts.size)? {
            self.cut_file(base, outcome.parts.size, Reason::NoValidBatch)?;
            outcome.parts.size
        } else {
            len
        };
        if outcome.parts.size < size {
            tracing::error!(
                "{} is damaged at byte {}. The file is kept, and reads there fail until it is repaired from another replica",
                file_names::path(&self.dir, base, Kind::Log).display(),
                outcome.parts.size
            );
        }
        let is_suspect = has_bad_field || outcome.parts.size < len;
        let has_odd_gap = self.replica.is_some() && outcome.end.0 < next && !self.config.compact;
        let parts = SegmentParts {
            size,
            synced: true,
            ..outcome.parts
        };
        let segment = self.push(base, parts);
        if is_suspect || has_odd_gap && !segment.marks.has(Mark::Compacted) {
            segment.health.suspect();
        }
        Ok(())
    }

    /// Whether the file holds nothing but zeros from `position` on.
    fn is_blank(&self, base: i64, position: u64) -> Result<bool, Fault> {
        let path = file_names::path(&self.dir, base, Kind::Log);
        let failed = |error| Fault::new("read", &path, error);
        let file = self.fs.open(&path, Access::Read).map_err(failed)?;
        let (mut at, len) = (position, self.len_of(base));
        while at < len {
            let mut bytes = Vec::new();
            let read = file.read_at(&mut bytes, BLANK_CHUNK, at).map_err(failed)?;
            if read == 0 || bytes.iter().any(|byte| *byte != 0) {
                return Ok(false);
            }
            at += u64::try_from(read).unwrap_or(u64::MAX);
        }
        Ok(true)
    }

    fn cut_file(&self, base: i64, len: u64, reason: Reason) -> Result<(), Fault> {
        let path = file_names::path(&self.dir, base, Kind::Log);
        let failed = |error| Fault::new("cut", &path, error);
        let file = self.fs.open(&path, Access::Write).map_err(failed)?;
        reason.cut(&*file, len).map_err(failed)?;
        file.sync_data().map_err(failed)
    }

    /// The segment as its files describe it; `None` if an index file is missing or has an impossible
    /// length.
    fn parts_of_files(&self, base: i64) -> Option<SegmentParts> {
        let index_len = |kind| self.listing.indexes.get(&(base, kind)).copied();
        let offsets = index_len(Kind::OffsetIndex).filter(|len| len % 8 == 0)?;
        let times = index_len(Kind::TimeIndex).filter(|len| len % 12 == 0)?;
        let aborted = index_len(Kind::TxnIndex);
        Some(SegmentParts {
            size: self.len_of(base),
            offsets: SparseIndex::<OffsetEntry>::of_file(offsets),
            times: SparseIndex::<TimeEntry>::of_file(times),
            aborted: aborted.map_or_else(SparseIndex::<TxnEntry>::empty, SparseIndex::of_file),
            largest: LargestTimestamp::OnDisk,
            synced: true,
            sealed: true,
            created_ms: self.start.now.wall.0,
        })
    }

    /// Opens the last segment after a clean stop. Returns `false` if it is not in the state that a
    /// clean stop leaves.
    fn open_clean_end(&mut self, base: i64) -> Result<bool, StorageError> {
        let Some(mut parts) = self.parts_of_files(base) else {
            return Ok(false);
        };
        parts.sealed = false;
        let segment = self.push(base, parts);
        let point = self.start.recovery_point;
        let snapshot = self.listing.snapshots.last().copied();
        // A broker reads the last batch: an election relies on the end, and an append would hide that the file is too short.
        if self.replica.or(self.sole).is_none()
            && segment.size() > 0
            && snapshot == Some(point.0)
            && point.0 > base
        {
            self.end = point;
            return Ok(true);
        }
        let is_stored = |end: Offset, epoch| {
            (end == point || snapshot != Some(point.0))
                && self
                    .epochs_on_disk
                    .epoch_at(end.plus(-1))
                    .is_none_or(|it| epoch == it || epoch == LeaderEpoch::NONE)
        };
        let found = end_of(&segment, point).and_then(|(end, epoch, has_gap)| {
            if has_gap {
                self.doubt_gaps(&segment);
            }
            if self.replica.or(self.sole).is_none() || is_stored(end, epoch) {
                Ok(end)
            } else {
                Err(format!("its last batch has the unexpected end {end} or epoch {epoch}").into())
            }
        });
        match found {
            Ok(end) => {
                self.end = end;
                Ok(true)
            }
            Err(error) => {
                let path = segment.path(Kind::Log);
                tracing::warn!(
                    "Cannot find the end of {} through its index: {error}. Recovering it",
                    path.display()
                );
                self.segments.pop();
                Ok(false)
            }
        }
    }

    /// Reads a segment. Returns `Some` if its end is damaged or incomplete, with the error if one was
    /// found.
    pub(super) fn recover(
        &mut self,
        base: i64,
        is_thorough: bool,
    ) -> Result<Option<Option<BatchError>>, StorageError> {
        let mut outcome = self.read_segment(base, is_thorough)?;
        if let Some(replica) = self.replica {
            let next = self.listing.logs.keys().find(|next| **next > base);
            if next.is_some_and(|next| *next < outcome.end.0) {
                outcome.fields.note_overlap();
            }
            let after = next.map(|it| self.first_epoch(*it)).transpose()?.flatten();
            outcome
                .fields
                .note_neighbours(self.epochs.epoch_at(Offset(base - 1)), after);
            let is_new =
                next.is_none() && outcome.end > replica.committed.max(self.start.recovery_point);
            let damaged = outcome.fields.first_damaged(is_new && !replica.has_gaps);
            if let Some(len) = damaged.or_else(|| self.wrong_last_epoch(&outcome)) {
                outcome = Recovery {
                    len,
                    ..self.recovery(base, is_thorough)
                }
                .run(&self.listing)?;
            }
        }
        let mut holes = self.read_around_holes(base, &mut outcome)?;
        if let Some(end) = self.end_of_unkept(base, &outcome)? {
            self.synced_end = self.synced_end.max(end);
            holes = self.read_around_holes(base, &mut outcome)?;
        }
        self.recovered.segments_indexed += 1;
        self.end = outcome.end;

        self.correct_epochs(&outcome);
        let (len, size) = (self.len_of(base), outcome.parts.size);
        let segment = self.push(base, outcome.parts);
        segment.health.note_holes(holes);
        if outcome.fields.has_gaps() {
            self.doubt_gaps(&segment);
        }
        Ok((size < len).then_some(outcome.fault))
    }

    /// Orders the check that compares the gaps in a segment with the other replicas, unless gaps are expected.
    fn doubt_gaps(&self, segment: &Segment) {
        if self.replica.is_some_and(|it| !it.has_gaps) && !self.config.compact {
            segment.health.suspect();
        }
    }

    /// The end of the valid batches behind the damage in a segment of the only replica, if there is no space to quarantine them.
    /// They then stay in place, behind a hole.
    fn end_of_unkept(
        &mut self,
        base: i64,
        outcome: &RecoveredSegment,
    ) -> Result<Option<Offset>, Fault> {
        let (len, size) = (self.len_of(base), outcome.parts.size);
        if self.sole.is_none()
            || size == len
            || !self.has_batch_behind(outcome.end, base, size, &[])?
        {
            return Ok(None);
        }
        match self.quarantine_tail(base, size) {
            Err(fault) if fault.is_no_space() => {
                tracing::error!("The batches after the damage stay in their segment: {fault}");
            }
            kept => return kept.map(|_| None),
        }
        let end = end_of_segment(&*self.fs, &self.dir, base, len);
        let path = file_names::path(&self.dir, base, Kind::Log);
        Ok(Some(Offset(
            end.map_err(|error| Fault::new("read", &path, error))?,
        )))
    }

    /// The position of the last batch in a replica's segment, if it cannot have its leader epoch.
    fn wrong_last_epoch(&self, outcome: &RecoveredSegment) -> Option<u64> {
        let current = self.replica?.leader_epoch;
        let (position, epoch, is_alone) = outcome.fields.last()?;
        let is_wrong = match self.epochs_on_disk.epoch_at(outcome.end.plus(-1)) {
            // Only a clean stop is sure to have stored the last epoch.
            Some(stored) if self.start.clean => epoch != stored,
            stored => is_alone && epoch > current && Some(epoch) > stored,
        };
        is_wrong.then_some(position)
    }

    fn correct_epochs(&mut self, outcome: &RecoveredSegment) {
        for (index, run) in outcome.epochs.iter().enumerate() {
            // No checksum covers a batch's epoch, and no other replica can correct it.
            let is_damaged = self.sole.is_some_and(|it| {
                let next = outcome.epochs.get(index + 1).map(|next| next.epoch);
                let is_too_high = run.epoch > next.unwrap_or(it.leader_epoch);
                run.first == run.last
                    && (is_too_high || Some(run.epoch) < self.epochs.epoch_at(run.first.plus(-1)))
            });
            if !is_damaged {
                self.epochs.correct(*run);
            }
        }
    }

    /// To be called before the last opened segment is truncated, or later ones are removed.
    fn note_cut(&mut self, error: Option<BatchError>) -> Result<(), Fault> {
        self.recovered.cut = Some(Cut {
            error,
            ..Cut::at(self.end)
        });
        self.unlist_end()
    }

    pub(super) fn recovery(&self, base: i64, is_thorough: bool) -> Recovery<'_> {
        Recovery {
            fs: &self.fs,
            dir: &self.dir,
            base,
            len: self.len_of(base),
            interval: self.config.index_interval_bytes,
            recovery_point: self.start.recovery_point,
            trusted_before: self.trusted_before,
            is_thorough,
            now_ms: self.start.now.wall.0,
        }
    }

    fn read_segment(&mut self, base: i64, is_thorough: bool) -> Result<RecoveredSegment, Fault> {
        let outcome = self.recovery(base, is_thorough).run(&self.listing)?;
        self.recovered.bytes_read += outcome.bytes_read;
        Ok(outcome)
    }

    fn push(&mut self, base: i64, parts: SegmentParts) -> Arc<Segment> {
        let (fs, dir) = (Arc::clone(&self.fs), Arc::clone(&self.dir));
        let segment = Arc::new(Segment::new(fs, dir, base, parts));
        if let Some(entry) = self.listing.list.entries.get(&base) {
            segment.restore_marks(entry);
        }
        self.segments.push(Arc::clone(&segment));
        segment
    }

    /// Removes segments, the last one first and batches before their indexes, so that a power cut
    /// meanwhile leaves no gap.
    pub(super) fn drop_segments(&mut self, bases: &[i64], reason: Reason) -> Result<(), Fault> {
        for &base in bases.iter().rev() {
            reason.apply(|| self.remove(base, Kind::Log))?;
            self.sync_dir()?;
            self.forget_segment(base)?;
        }
        Ok(())
    }

    /// Removes the indexes of a segment whose file is gone. Returns how many bytes of batches it had.
    pub(in crate::log) fn forget_segment(&mut self, base: i64) -> Result<u64, Fault> {
        for kind in [Kind::OffsetIndex, Kind::TimeIndex, Kind::TxnIndex] {
            if self.listing.indexes.remove(&(base, kind)).is_some() {
                self.remove(base, kind)?;
            }
        }
        let len = self.listing.logs.remove(&base).unwrap_or_default();
        if let Some(cut) = &mut self.recovered.cut {
            cut.bytes += len;
            cut.segments += 1;
        }
        Ok(len)
    }

    pub(in crate::log) fn sync_dir(&self) -> Result<(), Fault> {
        let synced = self.fs.sync_dir(&self.dir);
        synced.map_err(|error| Fault::new("sync", &self.dir, error))
    }

    pub(in crate::log) fn remove(&mut self, offset: i64, kind: Kind) -> Result<(), Fault> {
        self.names_dirty = true;
        let path = file_names::path(&self.dir, offset, kind);
        if kind == Kind::Snapshot {
            let checked = self
                .fs
                .read(&path)
                .and_then(|bytes| snapshot::check_version(&bytes));
            checked.map_err(|error| Fault::new("read", &path, error))?;
        }
        self.fs
            .remove_file(&path)
            .map_err(|error| Fault::new("remove", &path, error))
    }
}

/// The offset after the last batch and its leader epoch, found from the last index entry on, and whether there was a gap on the way.
fn end_of(
    segment: &Segment,
    recovery_point: Offset,
) -> Result<(Offset, LeaderEpoch, bool), Box<dyn std::error::Error>> {
    let (mut end, mut epoch) = (Offset(segment.base()), LeaderEpoch::NONE);
    if segment.size() == 0 {
        return Ok((end, epoch, false));
    }
    let mut has_gap = false;
    let position = segment.floor_position(i64::MAX)?;
    let file = segment.log()?;
    let mut scan = Scan::new(&*file, position, segment.size());
    while let Some(found) = scan.next().map_err(|error| scan_failed(segment, error))? {
        if let AnyHeader::V2(header) = found.header {
            epoch = header.partition_leader_epoch();
            has_gap |= header.base_offset() > end && (position == 0 || found.position > position);
        }
        end = found.header.last_offset().next();
    }
    // No checksum covers the base offset of a batch.
    if end < recovery_point || !segment.can_hold(end.0.saturating_sub(1)) {
        return Err(format!("its last batch ends at the unexpected offset {end}").into());
    }
    Ok((end, epoch, has_gap))
}

/// How many bytes are compared with zero at once.
const BLANK_CHUNK: usize = 256 * 1024;
