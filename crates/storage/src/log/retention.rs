//! Removing old segments.

use std::{
    io::ErrorKind,
    path::{Path, PathBuf},
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use ottla_types::{Now, Offset};

use super::{
    Flushing, Log, PendingDeletion, StorageError,
    append::scan_failed,
    scan::{Scan, ScanError},
    segment::Segment,
    segment_list::Mark,
};
use crate::{
    fault::Fault,
    file_names::{self, Kind},
    fs::Reason,
};

/// The segments that may be removed, counted from the first one.
pub(super) struct Removable {
    pub(super) count: usize,
    /// Whether the active segment is among them.
    pub(super) has_last: bool,
    /// The end of the log when they were counted.
    end: Offset,
}

/// What the removal of segments means for their records.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Removal {
    /// They are deleted: the log start offset moves.
    Total(Reason),
    /// A tiered log keeps them in the remote store: only the local start moves.
    Local,
}

impl Removal {
    const fn reason(self) -> Reason {
        match self {
            Self::Total(reason) => reason,
            Self::Local => Reason::HeldElsewhere,
        }
    }
}

impl Log {
    /// Removes the oldest segments: those before the log start offset, and those that `retention.bytes`
    /// or `retention.ms` no longer keep. No segment that reaches past `high_watermark` is removed.
    /// Returns the base offsets of the removed segments.
    ///
    /// A tiered log loses only the segments before the log start offset: its limits cover the remote
    /// part too, so the caller applies them.
    ///
    /// Their files are renamed now and unlinked by [`delete_pending`](Log::delete_pending) later, since
    /// some may still be read.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn apply_retention(
        &self,
        now: Now,
        high_watermark: Offset,
    ) -> Result<Vec<Offset>, StorageError> {
        let mut flushing = self.flushing.lock();
        let mut removed = self.remove_before_start(&mut flushing, now, high_watermark)?;
        if self.tiering().is_tiered() {
            return Ok(removed);
        }
        for count_expired in [Self::too_large, Self::too_old] {
            let expired = count_expired(self, now, high_watermark)?;
            self.remove_first(
                &mut flushing,
                now,
                &expired,
                Reason::Retention,
                &mut removed,
            )?;
        }
        Ok(removed)
    }

    /// The part of [`apply_retention`](Log::apply_retention) that depends on no setting: removes the segments before the log
    /// start offset.
    ///
    /// # Errors
    /// [`StorageError`].
    #[doc(hidden)]
    pub fn apply_log_start(&self, now: Now, high_watermark: Offset) -> Result<(), StorageError> {
        self.remove_before_start(&mut self.flushing.lock(), now, high_watermark)?;
        Ok(())
    }

    /// Whether `retention.bytes` or `retention.ms` no longer keeps the first segment of a log that is not tiered.
    ///
    /// # Errors
    /// [`StorageError`].
    #[doc(hidden)]
    pub fn has_expired_segment(&self, now: Now) -> Result<bool, StorageError> {
        let _flushing = self.flushing.lock();
        self.status.check_open()?;
        let end = self.log_end_offset();
        Ok(self.too_large(now, end)?.count > 0 || self.too_old(now, end)?.count > 0)
    }

    fn remove_before_start(
        &self,
        flushing: &mut Flushing,
        now: Now,
        high_watermark: Offset,
    ) -> Result<Vec<Offset>, StorageError> {
        self.status.check_open()?;
        let mut removed = Vec::new();
        let start = self.tiering().local_start_offset();
        let passed = self.count(high_watermark, |_, next| Ok(next <= start))?;
        if self.tiering().is_tiered() {
            let count = self.close_first(now, &passed)?;
            let count = self.save_epochs_of_first(flushing, count)?;
            self.remove_closed(flushing, now, count, Removal::Local, &mut removed)?;
        } else {
            self.remove_first(flushing, now, &passed, Reason::DeleteRecords, &mut removed)?;
        }
        Ok(removed)
    }

    fn too_large(&self, _: Now, high_watermark: Offset) -> Result<Removable, StorageError> {
        let config = self.config();
        let limit = u64::try_from(config.retention_bytes).ok();
        let mut excess = limit
            .filter(|_| config.delete)
            .and_then(|it| self.size().checked_sub(it));
        self.count(high_watermark, |segment, _| {
            excess = excess.and_then(|it| it.checked_sub(segment.size()));
            Ok(excess.is_some())
        })
    }

    fn too_old(&self, now: Now, high_watermark: Offset) -> Result<Removable, StorageError> {
        let config = self.config();
        let is_old = |timestamp: i64| now.wall.0.saturating_sub(timestamp) > config.retention_ms;
        self.count(high_watermark, |segment, _| {
            Ok(config.delete
                && config.retention_ms >= 0
                && is_old(self.newest_timestamp(segment)?)
                && unindexed_timestamp(segment).is_none_or(is_old))
        })
    }

    /// Lets the log's own files confirm its start offset, if that has passed a segment. After a crash, a start that only the caller
    /// has stored hides the records before it, but their segments are set aside instead of being deleted.
    ///
    /// # Errors
    /// [`StorageError`].
    #[doc(hidden)]
    pub fn confirm_start(&self) -> Result<(), StorageError> {
        let (view, start) = (self.view(), self.log_start_offset());
        if view.end_of(0) > start {
            return Ok(());
        }
        let mut flushing = self.flushing.lock();
        self.status.check_open()?;
        Ok(self.write_epochs(&mut flushing)?)
    }

    /// Unlinks files that were renamed `file.delete.delay.ms` ago or earlier. Returns how many are left: for
    /// a later call, or for the next time that the log is opened.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn delete_pending(&self, now: Now) -> Result<usize, StorageError> {
        let due: Vec<_> = {
            let is_due = |deletion: &mut PendingDeletion| deletion.due <= now.mono;
            let mut pending = self.pending.deletions.lock();
            pending.extract_if(.., is_due).collect()
        };
        for path in due.iter().flat_map(|deletion| &deletion.paths) {
            match self.fs.remove_file(path) {
                Ok(()) => {}
                Err(error) if error.kind() == ErrorKind::NotFound => {}
                Err(error) => return Err(Fault::new("remove", path, error).into()),
            }
        }
        Ok(self.pending.deletions.lock().len())
    }

    /// How many segments, from the first one on, may be removed.
    pub(super) fn count(
        &self,
        high_watermark: Offset,
        mut may_go: impl FnMut(&Segment, Offset) -> Result<bool, StorageError>,
    ) -> Result<Removable, StorageError> {
        let view = self.view();
        let first = |count| Removable {
            count,
            has_last: count == view.segments.len(),
            end: view.end,
        };
        for (index, segment) in view.segments.iter().enumerate() {
            let next = view.segments.get(index + 1).map(|next| Offset(next.base()));
            let is_empty_last = next.is_none() && segment.size() == 0;
            let next = next.unwrap_or(view.end);
            if is_empty_last || next > high_watermark || !may_go(segment, next)? {
                return Ok(first(index));
            }
        }
        Ok(first(view.segments.len()))
    }

    /// The largest timestamp of a segment; if it has none, the time of the last write.
    pub(super) fn newest_timestamp(&self, segment: &Segment) -> Result<i64, StorageError> {
        let largest = segment
            .largest_timestamp()
            .map_err(|error| scan_failed(segment, error.into()))?;
        if let Some((timestamp, _)) = largest {
            return Ok(timestamp);
        }
        let path = segment.path(Kind::Log);
        match self.fs.metadata(&path) {
            Ok(metadata) => Ok(metadata.modified_ms),
            Err(error) if error.kind() == ErrorKind::NotFound && segment.marks.has(Mark::Short) => {
                Ok(segment.created_ms())
            }
            Err(error) => Err(Fault::new("read", &path, error).into()),
        }
    }

    fn remove_first(
        &self,
        flushing: &mut Flushing,
        now: Now,
        removable: &Removable,
        reason: Reason,
        removed: &mut Vec<Offset>,
    ) -> Result<(), StorageError> {
        let count = self.close_first(now, removable)?;
        self.remove_closed(flushing, now, count, Removal::Total(reason), removed)
    }

    /// Removes the first `count` segments, which are closed.
    pub(super) fn remove_closed(
        &self,
        flushing: &mut Flushing,
        now: Now,
        count: usize,
        removal: Removal,
        removed: &mut Vec<Offset>,
    ) -> Result<(), StorageError> {
        if count == 0 {
            return Ok(());
        }
        self.note_removed_records(count);
        self.void_first(count)?;
        let (gone, delay_ms) = self.take_first(count, removal)?;
        self.write_first_snapshot(flushing)
            .and_then(|()| self.shrink_list(flushing, &self.view().segments))
            .inspect_err(|_| self.put_back(&gone))?;
        let mut deletion = PendingDeletion {
            paths: Vec::new(),
            due: now.mono + Duration::from_millis(delay_ms),
        };
        let mut left = gone.as_slice();
        let result = loop {
            let Some((segment, behind)) = left.split_first() else {
                break self.sync_names();
            };
            match self.set_segment_aside(segment, removal.reason(), flushing, &mut deletion) {
                Ok(()) => removed.push(Offset(segment.base())),
                Err(fault) => break Err(fault),
            }
            left = behind;
        };
        self.pending.deletions.lock().push(deletion);
        self.put_back(left);
        Ok(result?)
    }

    /// Returns segments to the log whose files could not be removed. They lie before the local start
    /// offset, and are removed with the next call.
    fn put_back(&self, segments: &[Arc<Segment>]) {
        let _writer = self.writer.lock();
        let mut view = self.published.lock();
        let all = segments.iter().chain(view.segments.iter());
        view.segments = all.cloned().collect();
        let bytes = segments.iter().map(|segment| segment.size()).sum();
        self.published.size.fetch_add(bytes, Ordering::AcqRel);
    }

    /// Writes the producer snapshot at the new start of the log: once the segments before it are gone,
    /// no other file tells that state. Lack of space does not keep them from being removed.
    fn write_first_snapshot(&self, flushing: &mut Flushing) -> Result<(), Fault> {
        let first = self.view().segments.first().map_or(0, |first| first.base());
        let is_first = |(at, _): &&(i64, Vec<u8>)| *at == first;
        let pending = self.pending.snapshots.lock().iter().find(is_first).cloned();
        let Some((offset, bytes)) = pending else {
            return Ok(());
        };
        match self.write_snapshot(flushing, offset, &bytes) {
            Err(fault) if fault.is_no_space() => Ok(()),
            Ok(()) => {
                let is_other = |(at, _): &(i64, Vec<u8>)| *at != offset;
                self.pending.snapshots.lock().retain(is_other);
                self.sync_names()
            }
            written => written,
        }
    }

    /// Begins a new segment if all are to be removed. Returns how many may go: the last one stays if it was
    /// appended to since they were counted.
    fn close_first(&self, now: Now, removable: &Removable) -> Result<usize, StorageError> {
        if removable.has_last && removable.count > 0 {
            let mut writer = self.lock_writer()?;
            let end = self.view().end;
            if end != removable.end {
                return Ok(removable.count - 1);
            }
            self.roll_at(&mut writer, now, end)?;
        }
        Ok(removable.count)
    }

    /// Voids the journal's entries for the first `count` segments, which are closed.
    fn void_first(&self, count: usize) -> Result<(), StorageError> {
        let view = self.view();
        let kept = view.segments.get(count).map_or(0, |kept| kept.base());
        if self.is_tied_to_journal() {
            // A power cut before they are removed must not leave a part of them.
            self.sync_segments(&view, count)?;
            self.void((i64::MIN, kept))?;
        }
        Ok(())
    }

    /// Takes the first segments out of the log.
    fn take_first(
        &self,
        count: usize,
        removal: Removal,
    ) -> Result<(Vec<Arc<Segment>>, u64), StorageError> {
        let writer = self.lock_writer()?;
        let view = self.view();
        let kept: Arc<[_]> = view.segments.iter().skip(count).cloned().collect();
        let gone: Vec<_> = view.segments.iter().take(count).cloned().collect();
        if let Some(first) = kept.first() {
            let mut view = self.published.lock();
            if removal != Removal::Local || !self.tiering().is_tiered() {
                self.raise_start(&view, Offset(first.base()));
            }
            self.published
                .first_base
                .fetch_max(first.base(), Ordering::AcqRel);
            view.segments = Arc::clone(&kept);
            self.published.assert_order();
        }
        let bytes = gone.iter().map(|segment| segment.size()).sum();
        self.published.size.fetch_sub(bytes, Ordering::AcqRel);
        Ok((gone, writer.config.file_delete_delay_ms))
    }

    /// Renames the files of a segment that was taken out of the log, and adds them to `deletion`.
    fn set_segment_aside(
        &self,
        segment: &Segment,
        reason: Reason,
        flushing: &mut Flushing,
        deletion: &mut PendingDeletion,
    ) -> Result<(), Fault> {
        let base = segment.base();
        self.pending.snapshots.lock().retain(|(at, _)| *at != base);
        flushing.snapshots.remove(base);
        for kind in Kind::ALL {
            let from = file_names::path(&self.dir, base, kind);
            deletion.paths.extend(self.set_aside(&from, reason)?);
            self.syncs.note_new_name();
            // The names of each segment's files are synced before the next segment is removed, and
            // batches before indexes, so that a power cut leaves neither a gap nor batches without
            // their indexes.
            if kind == Kind::Log {
                self.sync_names()?;
            }
        }
        self.unmark_missing(segment)
    }

    /// Renames a file that is to be unlinked later, and returns its new name; `None` if it is gone. If
    /// there is no space for the new name, the file is unlinked at once: readers that have it open go
    /// on, and others would not find it by its old name anyway. It must not stay, or it would belong to
    /// the log again after a restart.
    pub(super) fn set_aside(&self, from: &Path, reason: Reason) -> Result<Option<PathBuf>, Fault> {
        let to = file_names::deleted(from);
        let is_gone = |error: &std::io::Error| error.kind() == ErrorKind::NotFound;
        match reason.apply(|| self.fs.rename(from, &to)) {
            Ok(()) => return Ok(Some(to)),
            Err(error) if is_gone(&error) => return Ok(None),
            Err(error) => {
                let fault = self.failed("rename", from, error);
                if !fault.is_no_space() {
                    return Err(fault);
                }
            }
        }
        match reason.remove(&*self.fs, from) {
            Err(error) if !is_gone(&error) => Err(self.failed("remove", from, error)),
            _ => Ok(None),
        }
    }
}

/// A timestamp above the largest one of the time index, in the batch of that entry or in the last batches. The index has no
/// checksum, and a leader's deletion reaches every replica.
fn unindexed_timestamp(segment: &Segment) -> Option<i64> {
    let find = || {
        let Some((indexed, offset)) = segment.largest_timestamp()? else {
            return Ok(None);
        };
        let (file, size) = (segment.log()?, segment.size());
        let mut largest = segment
            .locate(offset.0, size)?
            .map(|it| it.header.max_timestamp());
        let mut scan = Scan::new(&*file, segment.floor_position(i64::MAX)?, size);
        while let Some(found) = scan.next_intact()? {
            largest = largest.max(Some(found.header.max_timestamp()));
        }
        Ok::<_, ScanError>(largest.filter(|it| *it > indexed))
    };
    let found = find().inspect_err(|error| segment.health.note(error));
    found.ok()?.inspect(|_| segment.health.suspect())
}
