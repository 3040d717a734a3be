//! Replacing a group of segments by the rewritten one.
//!
//! ```text
//! 1  the new files lie beside the old ones as `.cleaned`, written and synced, and the segment list names the group
//! 2  they are renamed to `.swap`, and the directory is synced: from here on the new segment counts
//! 3  readers get the new segment
//! 4  the old files are renamed to `.deleted`, and the directory is synced
//! 5  the new files get their names, and the directory is synced
//! ```
//! If a power cut interrupts this, the next start undoes steps 1 and 2, or finishes the rest. So does
//! Apache Kafka, whose file names and order these are. The syncs are ours: without them the renames may
//! reach the disk in any order.
//!
//! Both the old and the new files stay open meanwhile, so that no reader opens a new file under an old
//! name.

use std::{
    path::Path,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use ottla_types::Now;

use super::{
    super::{Log, PendingDeletion, View, segment::Segment, segment_list::Mark},
    CleanError,
    output::Replacement,
};
use crate::{
    fault::Fault,
    file_names::{self, Kind, Suffix},
    fs::{Reason, remove_leftover},
};

impl Log {
    /// Replaces the consecutive segments `old` by `new`.
    ///
    /// [`CleanError::Interrupted`] if the log was truncated since `truncations` were counted, or lost
    /// one of the segments.
    pub(in crate::log) fn swap(
        &self,
        now: Now,
        old: &[Arc<Segment>],
        new: Replacement,
        cuts: u64,
        reason: Reason,
    ) -> Result<(), CleanError> {
        let mut flushing = self.flushing.lock();
        self.status.check_open()?;
        // Under this lock the log is not truncated, and no closed segment is removed.
        let is_cut = self.published.truncation_count() != cuts;
        let view = self.view();
        let next = place_of(&view, old).and_then(|it| view.segments.get(it + old.len()));
        let (Some(first), Some(next), false) = (old.first(), next, is_cut) else {
            self.remove_with(new.segment.base(), Suffix::Cleaned);
            return Err(CleanError::Interrupted);
        };
        new.segment.marks.set(Mark::Listed);
        let committed = self
            .pin_all(old)
            .and_then(|()| self.void_closed(old))
            .and_then(|()| self.list_replacement(&flushing, (first, &new.segment), next.base()))
            .and_then(|()| self.commit(&new));
        if let Err(fault) = committed {
            old.iter().for_each(|it| it.unpin());
            if self.fault().is_none() {
                self.undo(&new);
            }
            return Err(fault.into());
        }
        let base = new.segment.base();
        self.show(old, &new);
        let finished = self.set_old_aside(now, old, reason).and_then(|deletion| {
            self.sync_dir(&self.dir)?;
            for kind in &new.kinds {
                let path = file_names::path(&self.dir, base, *kind);
                self.rename(&file_names::suffixed(&path, Suffix::Swap), &path)?;
            }
            self.sync_dir(&self.dir)?;
            self.pending.deletions.lock().push(deletion);
            Ok(())
        });
        if let Err(fault) = finished {
            // The files are half renamed. Only opening the log again finishes that.
            self.status.latch(&fault);
            return Err(fault.into());
        }
        new.segment.unpin();
        self.update_list(&flushing)?;
        self.unmark_missing(first)?;
        if let Some(last) = flushing.snapshots.last() {
            self.drop_stray_snapshots(&mut flushing, last)?;
        }
        Ok(())
    }

    /// Voids the journal's entries for these segments, which are already synced.
    fn void_closed(&self, segments: &[Arc<Segment>]) -> Result<(), Fault> {
        match (segments.first(), segments.last()) {
            (Some(first), Some(last)) => self.void((first.base(), last.base() + 1)),
            _ => Ok(()),
        }
    }

    /// Steps 1 and 2.
    fn commit(&self, new: &Replacement) -> Result<(), Fault> {
        self.sync_dir(&self.dir)?;
        for kind in &new.kinds {
            let path = file_names::path(&self.dir, new.segment.base(), *kind);
            let from = file_names::suffixed(&path, Suffix::Cleaned);
            self.rename(&from, &file_names::suffixed(&path, Suffix::Swap))?;
        }
        self.sync_dir(&self.dir)
    }

    /// Opens all files of the old segments. It fails while the replacement can be undone, if somebody has deleted one.
    fn pin_all(&self, old: &[Arc<Segment>]) -> Result<(), Fault> {
        old.iter().try_for_each(|segment| {
            let pinned = segment.pin();
            pinned.map_err(|error| self.failed("open", &segment.path(Kind::Log), error))
        })
    }

    /// Step 3: shows readers the new segment.
    fn show(&self, old: &[Arc<Segment>], new: &Replacement) {
        // Appends replace the list of segments too.
        let _writer = self.writer.lock();
        // The positions of the last appends may be those of a segment that is replaced.
        self.published.forget_positions();
        let mut view = self.published.lock();
        let Some(first) = place_of(&view, old) else {
            return;
        };
        let before = view.segments.iter().take(first);
        let behind = view.segments.iter().skip(first + old.len());
        let segments = before.chain([&new.segment]).chain(behind).cloned();
        view.segments = segments.collect();
        for segment in old {
            segment.is_replaced.store(true, Ordering::Release);
        }
        let old_bytes = old.iter().map(|segment| segment.size()).sum();
        self.published
            .size
            .fetch_add(new.segment.size(), Ordering::AcqRel);
        self.published.size.fetch_sub(old_bytes, Ordering::AcqRel);
    }

    /// Step 4, without its sync.
    fn set_old_aside(
        &self,
        now: Now,
        old: &[Arc<Segment>],
        reason: Reason,
    ) -> Result<PendingDeletion, Fault> {
        let delay_ms = self.config().file_delete_delay_ms;
        let mut deletion = PendingDeletion {
            paths: Vec::new(),
            due: now.mono + Duration::from_millis(delay_ms),
        };
        for segment in old {
            for kind in SWAPPED {
                deletion
                    .paths
                    .extend(self.set_aside(&segment.path(kind), reason)?);
            }
        }
        Ok(deletion)
    }

    fn rename(&self, from: &Path, to: &Path) -> Result<(), Fault> {
        let renamed = self.fs.rename(from, to);
        renamed.map_err(|error| self.failed("rename", from, error))
    }

    /// Undoes an unfinished step 2. A file that cannot be removed now is removed at the next start.
    fn undo(&self, new: &Replacement) {
        let base = new.segment.base();
        // `.cleaned` files go last: a `.swap` file without one would count as complete after a power
        // cut.
        if !self.remove_with(base, Suffix::Swap) {
            return;
        }
        if let Err(error) = self.fs.sync_dir(&self.dir) {
            tracing::warn!(
                "Cannot sync {} after a failed compaction: {error}",
                self.dir.display()
            );
            return;
        }
        self.remove_with(base, Suffix::Cleaned);
    }

    /// Removes the files written for a group that is not replaced after all.
    pub(in crate::log) fn remove_cleaned(&self, old: &[Arc<Segment>]) {
        let _flushing = self.flushing.lock();
        // Once the log is closed, its directory may be another log's.
        if let (Some(first), Ok(())) = (old.first(), self.status.check_open()) {
            self.remove_with(first.base(), Suffix::Cleaned);
        }
    }

    /// Returns whether all files are gone.
    fn remove_with(&self, base: i64, suffix: Suffix) -> bool {
        let mut are_gone = true;
        for kind in SWAPPED {
            let path = file_names::suffixed(&file_names::path(&self.dir, base, kind), suffix);
            // The next start removes the file if this fails, and the next compaction overwrites it.
            are_gone &= Reason::HeldElsewhere.apply(|| remove_leftover(&*self.fs, &path));
        }
        are_gone
    }
}

/// The index of the first of `segments` in the view; `None` unless all are there, before the active
/// one.
fn place_of(view: &View, segments: &[Arc<Segment>]) -> Option<usize> {
    let first = segments.first()?;
    let place = view.segments.iter().position(|s| Arc::ptr_eq(s, first))?;
    let are_there = view
        .segments
        .iter()
        .skip(place)
        .zip(segments)
        .all(|(a, b)| Arc::ptr_eq(a, b));
    (are_there && place + segments.len() < view.segments.len()).then_some(place)
}

/// The files of a segment that a compaction replaces.
const SWAPPED: [Kind; 4] = [
    Kind::Log,
    Kind::OffsetIndex,
    Kind::TimeIndex,
    Kind::TxnIndex,
];
