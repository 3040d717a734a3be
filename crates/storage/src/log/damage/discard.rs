//! The repair of a standalone log, which has no other replica to fill its holes.

use std::{io, ops::Range};

use ottla_types::{Now, Offset};

use super::{DamagedSegment, Patch, missing_at};
use crate::{
    fault::Fault,
    file_names::Kind,
    log::{CleanError, Log, StorageError, Throttle, append::scan_failed, recovery::quarantine},
};

impl Log {
    /// Checks the suspect segments. Returns the first offsets that are known to be damaged or missing.
    pub(crate) fn first_hole(&self) -> Result<Option<Range<Offset>>, StorageError> {
        for segment in self
            .view()
            .segments
            .iter()
            .filter(|it| it.health.has(super::SUSPECT))
        {
            self.check_whole(Offset(segment.base()))?;
        }
        Ok(self
            .repair()
            .damaged_segments()
            .into_iter()
            .flat_map(|it| it.holes)
            .next())
    }

    /// Rewrites the segments whose damage concerns no record, such as that of an index.
    pub(crate) fn rewrite_harmless_damage(&self, now: Now) -> Result<(), CleanError> {
        for damaged in self
            .repair()
            .damaged_segments()
            .iter()
            .filter(|it| it.needs_only_rewrite())
        {
            self.repair().patch_segment(now, damaged, &[])?;
        }
        Ok(())
    }

    /// Checks what a compaction up to `end` relies on. Rebuilds damaged indexes, and fails at damaged records.
    pub(in crate::log) fn check_before_cleaning(
        &self,
        now: Now,
        end: Offset,
        throttle: &mut Throttle<'_>,
    ) -> Result<(), CleanError> {
        self.flush_closed_segments()?;
        // Each attempt finds the damage of one segment.
        for _ in 0..=self.segment_count() {
            if let Some(hole) = self.first_hole()? {
                let view = self.view();
                let segment = view
                    .segments
                    .get(view.floor(hole.start))
                    .unwrap_or_else(|| view.active());
                let position = segment.health.next_hole(hole.start).map_or(0, |it| it.0);
                return Err(scan_failed(segment, missing_at(position)).into());
            }
            self.rewrite_harmless_damage(now)?;
            if self.is_fit_for_cleaning(end, throttle)? {
                return Ok(());
            }
            if self.repair().damaged_segments().is_empty() {
                break;
            }
        }
        Err(CleanError::Interrupted)
    }

    /// Checks all segments, and rewrites them without their holes. Returns the offsets of the holes.
    pub(in crate::log) fn discard_damage(
        &self,
        now: Now,
    ) -> Result<Vec<Range<Offset>>, CleanError> {
        for (base, _) in self.segments() {
            self.check_whole(base)?;
        }
        let mut lost = Vec::new();
        for damaged in self.repair().damaged_segments() {
            self.quarantine_holes(&damaged)
                .map_err(StorageError::from)?;
            let empty = |offsets| Patch {
                offsets,
                records: Vec::new(),
            };
            let patches: Vec<_> = damaged.holes.iter().cloned().map(empty).collect();
            self.repair().patch_segment(now, &damaged, &patches)?;
            for hole in damaged.holes {
                tracing::warn!(
                    "Gave up the offsets {} to {} of {}",
                    hole.start,
                    hole.end.plus(-1),
                    self.dir.display()
                );
                lost.push(hole);
            }
        }
        // A power cut must not bring back a list in which the segments are short.
        self.shrink_list(&self.flushing.lock(), &self.view().segments)
            .map_err(StorageError::from)?;
        Ok(lost)
    }

    /// Fails if the disk refuses a read. That may be temporary, so the segment is then checked again next time.
    fn check_whole(&self, base: Offset) -> Result<(), StorageError> {
        let mut check = self.repair().check_segment(base)?;
        check.step(self, u64::MAX);
        if check.walk.file.has_failed() {
            check.segment.health.order_check();
            let cause = io::Error::other("the disk has refused a read");
            return Err(Fault::new("read", &check.segment.path(Kind::Log), cause).into());
        }
        Ok(())
    }

    /// Copies the damaged bytes to files of their own (H3).
    fn quarantine_holes(&self, damaged: &DamagedSegment) -> Result<(), Fault> {
        let path = damaged.segment.path(Kind::Log);
        for hole in damaged
            .findings
            .holes
            .iter()
            .filter(|it| !it.bytes.is_empty())
        {
            let Range { start, end } = hole.bytes;
            let stem = quarantine::suffixed(&path, &format!(".{start}"));
            let target = quarantine::free_name(&*self.fs, &stem, quarantine::SUFFIX)?;
            let source = damaged.segment.log();
            source
                .and_then(|it| quarantine::copy(&*self.fs, &*it, start, end, &target))
                .map_err(|error| Fault::new("write", &target, error))?;
        }
        self.sync_dir(&self.dir)
    }
}
