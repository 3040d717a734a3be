//! The last step of a repair: a damaged segment is written again, once, from its intact batches and those of other replicas.

use std::{ops::Range, sync::Arc};

use ottla_records::{AnyBatch, any_batches};
use ottla_types::{Now, Offset};

use super::{
    DamagedSegment, Findings, Hole, Patch,
    indexes::Aborts,
    tolerant::FILLER,
    walk::{HEADER_BYTES, Item, Walk, offsets_of},
};
use crate::{
    fault::Fault,
    file_names::{self, Kind, Suffix},
    fs::{Access, Reason},
    log::{
        AbortedTransaction, CleanError, Log, Repair, Segment,
        append::marker_of,
        clean::output::{Output, Paused},
        recovery::quarantine,
        segment_list::Mark,
    },
};

/// The replacement of a damaged segment, which is written up to some offset. It must be finished or abandoned.
#[derive(Debug)]
pub struct SegmentRepair {
    damaged: DamagedSegment,
    output: Paused,
    progress: Progress,
    modified_ms: i64,
    /// Whether the holes that remain have no bytes anywhere.
    is_short: bool,
}

#[derive(Debug)]
struct Progress {
    walk: Walk,
    aborts: Aborts,
    /// The offset up to which the new segment is written.
    end: Offset,
    /// The end of the hole that the walk has passed, while it is not filled yet.
    hole_end: Option<Offset>,
    /// Offsets without records that are to become a hole.
    gap: Option<Range<Offset>>,
    log_start: Offset,
    /// The holes that remain.
    holes: Vec<Hole>,
}

impl DamagedSegment {
    /// The bytes of the segment.
    #[must_use]
    pub fn size(&self) -> u64 {
        self.segment.size()
    }
}

impl Repair<'_> {
    /// Replaces a damaged segment by its intact batches and the accepted `patches`, which are in offset order, with new
    /// indexes. Returns whether it is whole now. Must not overlap with [`Log::clean`].
    ///
    /// # Errors
    /// [`CleanError::Interrupted`] if the log has changed since `damaged` was taken.
    pub fn patch_segment(
        &self,
        now: Now,
        damaged: &DamagedSegment,
        patches: &[Patch],
    ) -> Result<bool, CleanError> {
        self.patch_segment_with(now, damaged, patches, &[])
    }

    /// Like [`Self::patch_segment`]. `aborted` are the other replicas' aborted transactions in the patches. Only they tell where a
    /// transaction began if the segment is missing, and the earlier ones are only in the remote store.
    ///
    /// # Errors
    /// The errors of [`Self::patch_segment`].
    pub fn patch_segment_with(
        &self,
        now: Now,
        damaged: &DamagedSegment,
        patches: &[Patch],
        aborted: &[AbortedTransaction],
    ) -> Result<bool, CleanError> {
        let mut batches = patches.iter().flat_map(|it| any_batches(&it.records));
        let has_abort = batches.any(
            |it| matches!(it, Ok(AnyBatch::V2(it)) if marker_of(&it).is_some_and(|it| !it.committed)),
        );
        let repair = self.log.begin_repair_with(now, damaged, has_abort)?;
        self.finish_repair(now, repair, patches, aborted)
    }

    /// Begins a [`Self::patch_segment_with`] whose patches arrive in several steps.
    ///
    /// # Errors
    /// The errors of [`Self::patch_segment`].
    pub fn begin_repair(
        &self,
        now: Now,
        damaged: &DamagedSegment,
    ) -> Result<SegmentRepair, CleanError> {
        self.log.begin_repair_with(now, damaged, true)
    }

    /// Writes the new segment up to `limit`. `patches` are all that begin before it, and after those of the earlier steps.
    ///
    /// # Errors
    /// The errors of [`Self::patch_segment`]. The repair is abandoned then.
    pub fn continue_repair(
        &self,
        mut repair: SegmentRepair,
        patches: &[Patch],
        aborted: &[AbortedTransaction],
        limit: Offset,
    ) -> Result<SegmentRepair, CleanError> {
        let damaged = &repair.damaged;
        if damaged.is_missing() && self.log.tiering().is_tiered() {
            repair.progress.aborts.inherit(damaged.base(), aborted);
        }
        let mut rewrite = Rewrite {
            output: repair.output.resume(self.log),
            progress: &mut repair.progress,
            patches,
        };
        let written = rewrite.run(&damaged.findings, limit);
        written.inspect_err(|_| self.log.undo_repair(damaged))?;
        repair.output = rewrite.output.pause();
        Ok(repair)
    }

    /// Writes the rest of the new segment, and replaces the damaged one. Returns whether it is whole now.
    ///
    /// # Errors
    /// The errors of [`Self::patch_segment`]. The repair is abandoned then.
    pub fn finish_repair(
        &self,
        now: Now,
        repair: SegmentRepair,
        patches: &[Patch],
        aborted: &[AbortedTransaction],
    ) -> Result<bool, CleanError> {
        let repair = self.continue_repair(repair, patches, aborted, Offset(i64::MAX))?;
        let (damaged, holes) = (&repair.damaged, repair.progress.holes);
        let finished = repair
            .output
            .resume(self.log)
            .finish(now.wall.0, repair.modified_ms);
        let (new, keeps_old) = finished
            .and_then(|it| it.ok_or(CleanError::Interrupted))
            .and_then(|it| {
                Ok((
                    it,
                    self.log.has_unreplaced_bytes(damaged, holes.is_empty())?,
                ))
            })
            .inspect_err(|_| self.log.undo_repair(damaged))?;
        let (is_whole, marks) = (holes.is_empty(), &new.segment.marks);
        marks.set_if(Mark::Short, repair.is_short && !is_whole);
        marks.set_if(
            Mark::Compacted,
            self.log.config().compact || damaged.segment.marks.has(Mark::Compacted),
        );
        new.segment.health.set(Findings {
            holes,
            ..Findings::default()
        });
        let old = [Arc::clone(&damaged.segment)];
        self.log
            .swap(now, &old, new, damaged.truncations, Reason::HeldElsewhere)?;
        if keeps_old {
            let path = damaged.segment.path(Kind::Log);
            let kept = quarantine::free_name(&*self.log.fs, &path, quarantine::SUFFIX)?;
            let renamed = self
                .log
                .fs
                .rename(&file_names::suffixed(&path, Suffix::Deleted), &kept);
            renamed.map_err(|error| Fault::new("keep", &path, error))?;
            self.log.aside.note_file();
            self.log.sync_dir(&self.log.dir)?;
        }
        Ok(is_whole)
    }

    /// Turns the first part of `gap` into a hole. A follower has copied it from a leader whose readers pass these offsets, and must
    /// get their records if they are put back there. The markers that the leader has sent in their place are removed.
    ///
    /// # Errors
    /// The errors of [`Self::patch_segment`].
    pub fn make_hole(&self, now: Now, gap: Range<Offset>) -> Result<(), CleanError> {
        let truncations = self.log.published.truncation_count();
        let view = self.log.view();
        let segment = Arc::clone(&view.segments[view.floor(gap.start)]);
        let damaged = DamagedSegment {
            findings: segment.health.findings().unwrap_or_default(),
            holes: Vec::new(),
            doubts: Vec::new(),
            segment,
            truncations,
        };
        let mut repair = self.log.begin_repair_with(now, &damaged, false)?;
        repair.progress.gap = Some(gap.start..gap.end.min(repair.progress.walk.offsets.end));
        repair.is_short = true;
        self.finish_repair(now, repair, &[], &[]).map(drop)
    }

    /// Removes the file of a repair that will not be finished.
    pub fn abandon_repair(&self, repair: &SegmentRepair) {
        self.log.undo_repair(&repair.damaged);
    }
}

impl Log {
    fn begin_repair_with(
        &self,
        now: Now,
        damaged: &DamagedSegment,
        may_abort: bool,
    ) -> Result<SegmentRepair, CleanError> {
        if Arc::ptr_eq(self.view().active(), &damaged.segment) {
            // The entry for the largest timestamp may be unreadable, and a roll needs it.
            damaged.segment.forget_unread_timestamp();
            self.roll(now)?;
        }
        self.flush_closed_segments()?;
        if damaged.is_missing() && may_abort {
            self.restore_snapshot_at(&damaged.segment)?;
        }
        let check = self.repair().check_segment(damaged.base())?;
        if !Arc::ptr_eq(&check.segment, &damaged.segment) || check.next_base().is_none() {
            return Err(CleanError::Interrupted);
        }
        Ok(SegmentRepair {
            modified_ms: self.recreate_files(&damaged.segment)?,
            output: Paused::new(damaged.base().0, self.config().index_interval_bytes),
            progress: Progress {
                walk: check.walk,
                aborts: check.aborts,
                end: damaged.base(),
                hole_end: None,
                gap: None,
                log_start: self.tiering().local_start_offset(),
                holes: Vec::new(),
            },
            damaged: damaged.clone(),
            is_short: damaged.is_missing(),
        })
    }

    fn undo_repair(&self, damaged: &DamagedSegment) {
        self.remove_cleaned(&[Arc::clone(&damaged.segment)]);
        damaged.check_again();
    }

    /// Whether the old file must be kept (H3): it has damaged bytes of offsets that are still missing, or a batch with a valid
    /// checksum that did not fit the segment. Fails if somebody has put a longer file in its place.
    fn has_unreplaced_bytes(
        &self,
        damaged: &DamagedSegment,
        is_whole: bool,
    ) -> Result<bool, CleanError> {
        let path = damaged.segment.path(Kind::Log);
        let failed = |error| Fault::new("read", &path, error);
        let file = self.fs.open(&path, Access::Read).map_err(failed)?;
        if file.len().map_err(failed)? > damaged.size() {
            return Err(CleanError::Interrupted);
        }
        let file = super::tolerant::TolerantFile::of(file);
        for Hole { bytes, .. } in &damaged.findings.holes {
            let is_filler = bytes.end - bytes.start <= HEADER_BYTES as u64;
            if !is_whole && !is_filler
                || quarantine::find_batch(&file, i64::MIN, bytes.start, bytes.end)
                    .map_err(failed)?
            {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Creates the files that were removed from a segment, since its replacement opens them. Returns its time.
    fn recreate_files(&self, segment: &Arc<Segment>) -> Result<i64, CleanError> {
        let _flushing = self.flushing.lock();
        self.status.check_open()?;
        if !self
            .view()
            .segments
            .iter()
            .any(|it| Arc::ptr_eq(it, segment))
        {
            return Err(CleanError::Interrupted);
        }
        let failed = |error| Fault::new("open", &segment.path(Kind::Log), error);
        for kind in [
            Kind::Log,
            Kind::OffsetIndex,
            Kind::TimeIndex,
            Kind::TxnIndex,
        ] {
            self.fs
                .open(&segment.path(kind), Access::Create)
                .map_err(failed)?;
        }
        Ok(self
            .fs
            .metadata(&segment.path(Kind::Log))
            .map_err(failed)?
            .modified_ms)
    }
}

/// The merge of intact batches and patches.
struct Rewrite<'a> {
    output: Output<'a>,
    progress: &'a mut Progress,
    patches: &'a [Patch],
}

impl Rewrite<'_> {
    /// Writes the batches before `limit`.
    fn run(&mut self, known: &Findings, limit: Offset) -> Result<(), CleanError> {
        let is_known = |offsets: &_| known.holes.iter().any(|it| it.offsets == *offsets);
        loop {
            if let Some(end) = self.progress.hole_end {
                self.fill(end, true)?;
                if limit < end {
                    return Ok(());
                }
                self.leave_hole(end)?;
                self.progress.hole_end = None;
            }
            let rest = self.progress.walk.offsets.clone();
            if limit <= rest.start {
                return Ok(());
            }
            match self.progress.walk.next() {
                Some(Item::Batch(_, batch)) => {
                    let (offsets, bytes) = (offsets_of(&batch.header()), batch.bytes().to_vec());
                    self.fill(offsets.end, false)?;
                    if let Some(gap) = self.progress.gap.take_if(|it| it.start < offsets.end) {
                        self.leave_hole(gap.end)?;
                    }
                    if offsets.start >= self.progress.end {
                        self.add_all(&bytes)?;
                    }
                }
                Some(Item::Hole(hole)) if is_known(&hole.offsets) => {
                    self.progress.hole_end = Some(hole.offsets.end);
                }
                Some(Item::Hole(_)) => return Err(CleanError::Interrupted),
                None if !rest.is_empty() && is_known(&rest) => {
                    self.progress.walk.offsets.start = rest.end;
                    self.progress.hole_end = Some(rest.end);
                }
                None => {
                    self.fill(rest.end, false)?;
                    let gap = self.progress.gap.take();
                    return gap.map_or(Ok(()), |it| self.leave_hole(it.end));
                }
            }
        }
    }

    /// Writes the patches that begin before `end`. With `is_hole`, the offsets between them stay missing.
    fn fill(&mut self, end: Offset, is_hole: bool) -> Result<(), CleanError> {
        while let Some((patch, later)) = self
            .patches
            .split_first()
            .filter(|it| it.0.offsets.start < end)
        {
            self.patches = later;
            if is_hole {
                self.leave_hole(patch.offsets.start)?;
            }
            self.add_all(&patch.records)?;
            self.progress.end = self.progress.end.max(patch.offsets.end);
        }
        Ok(())
    }

    fn add_all(&mut self, records: &[u8]) -> Result<(), CleanError> {
        for batch in any_batches(records) {
            let batch = batch.map_err(|error| self.output.bad(error))?;
            self.output.keep(&batch.header(), batch.bytes())?;
            if let Some(entry) = self.progress.aborts.meet(&batch) {
                self.output.push_aborted(entry);
            }
            self.progress.end = offsets_of(&batch.header()).end;
        }
        Ok(())
    }

    /// Writes bytes that are no batch, so that no reader takes the offsets up to `end` for a gap of compaction (H1).
    fn leave_hole(&mut self, end: Offset) -> Result<(), CleanError> {
        let offsets = self.progress.end..end;
        if offsets.is_empty() {
            return Ok(());
        }
        for entry in self.progress.aborts.skip(&offsets) {
            self.output.push_aborted(entry);
        }
        if end > self.progress.log_start {
            let bytes = self.output.pad(&[FILLER; HEADER_BYTES])?;
            self.progress.holes.push(Hole { bytes, offsets });
        }
        self.progress.end = end;
        Ok(())
    }
}
