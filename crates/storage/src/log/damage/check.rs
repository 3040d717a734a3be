//! [`SegmentCheck`]: the check of one segment and its indexes, in steps.

use std::{
    io,
    ops::Range,
    sync::{Arc, atomic::Ordering},
};

use ottla_records::AnyBatch;
use ottla_types::Offset;

use super::{
    Findings, GAP_ACCEPTED, Hole, SUSPECT,
    indexes::{Aborts, Positions, Unread},
    tolerant::TolerantFile,
    walk::{Absence, Item, Walk, epoch_of, offsets_of},
};
use crate::{
    fault::Fault,
    file_names::Kind,
    log::{
        Log, Repair, Segment, StorageError, clean::Throttle, epochs::EpochRun,
        scan::FULL_SCAN_BYTES, segment::LargestTimestamp, segment_list::Mark,
    },
};

/// More gaps in one segment are the work of compaction.
const MOST_DOUBTED_GAPS: usize = 16;

/// A check that has begun. It covers the batches that the segment had then.
#[derive(Debug)]
pub struct SegmentCheck {
    pub(super) segment: Arc<Segment>,
    pub(super) walk: Walk,
    pub(super) aborts: Aborts,
    positions: Positions,
    findings: Findings,
    truncations: u64,
    is_closed: bool,
    /// The offset after the last batch or hole.
    expected: Offset,
    /// The first gaps before or between the batches.
    gaps: Vec<Range<Offset>>,
    /// The number of offsets that no batch or hole has had so far.
    unseen: i64,
}

impl SegmentCheck {
    /// The base offset of the next segment; `None` if this is the last one.
    #[must_use]
    pub fn next_base(&self) -> Option<Offset> {
        self.is_closed.then_some(self.walk.offsets.end)
    }

    /// Whether all batches were read.
    #[must_use]
    pub fn is_done(&self) -> bool {
        self.walk.bytes.is_empty()
    }

    /// Reads about `bytes` more, and returns how many. The last step notes the result in `log`.
    pub fn step(&mut self, log: &Log, bytes: u64) -> u64 {
        let from = self.walk.bytes.start;
        while self.walk.bytes.start - from < bytes
            && let Some(item) = self.walk.next()
        {
            match item {
                Item::Batch(position, batch) => {
                    let header = batch.header();
                    self.positions.meet(position, &header);
                    self.aborts.meet(&batch);
                    let offsets = offsets_of(&header);
                    self.unseen -= offsets.end.0 - offsets.start.0;
                    let gap = std::mem::replace(&mut self.expected, offsets.end)..offsets.start;
                    if matches!(batch, AnyBatch::V2(_))
                        && gap.start.max(log.tiering().local_start_offset()) < gap.end
                        && self.gaps.len() <= MOST_DOUBTED_GAPS
                    {
                        self.gaps.push(gap);
                    }
                    if epoch_of(&header)
                        .zip(log.epoch_at(offsets.start))
                        .is_some_and(|(a, b)| a != b)
                    {
                        match self.findings.doubts.last_mut() {
                            Some(last) if last.end == offsets.start => last.end = offsets.end,
                            _ => self.findings.doubts.push(offsets),
                        }
                    }
                }
                Item::Hole(hole) => self.add(hole),
            }
        }
        if self.is_done() {
            self.finish(log);
        }
        self.walk.bytes.start - from
    }

    /// Runs the whole check. Returns false if the segment needs a repair, or `throttle` has stopped the check.
    fn passes(mut self, log: &Log, throttle: &mut Throttle<'_>) -> bool {
        let segment = Arc::clone(&self.segment);
        let was_compared = segment.health.is_gap_accepted();
        if segment.health.findings().is_none() {
            while throttle(self.step(log, FULL_SCAN_BYTES)) && !self.is_done() {}
            if !self.is_done() {
                return false;
            }
            if segment.health.findings().is_some() {
                // The caller of the next check starts the repair.
                segment.health.order_check();
            }
        }
        segment
            .health
            .findings()
            .is_none_or(|it| was_compared && !it.has_bad_index && it.holes.is_empty())
    }

    fn add(&mut self, hole: Hole) {
        self.positions.skip_to(hole.bytes.end);
        self.aborts.skip(&hole.offsets);
        self.unseen -= hole.offsets.end.0 - hole.offsets.start.0;
        self.expected = hole.offsets.end;
        self.findings.holes.push(hole);
    }

    /// Whether the file begins with a hole of zeros, as when it was emptied between two appends. Less than a sector counts as damage.
    fn was_emptied(&mut self) -> bool {
        const SECTOR: u64 = 512;
        let first = self.findings.holes.first().filter(|it| {
            it.bytes.start == 0 && (SECTOR..self.walk.bytes.end).contains(&it.bytes.end)
        });
        first.is_some_and(|it| matches!(self.walk.absence(it), Some(Absence::Blank)))
    }

    fn finish(&mut self, log: &Log) {
        let gap = self.walk.offsets.clone();
        let is_short = self.segment.marks.has(Mark::Short) || gap.is_empty() && self.was_emptied();
        let is_compacted = log.config().compact || self.segment.marks.has(Mark::Compacted);
        if !self.aborts.is_compacted() && self.gaps.len() <= MOST_DOUBTED_GAPS {
            self.findings.doubts.append(&mut self.gaps);
            self.findings.doubts.sort_by_key(|it| it.start);
        }
        if is_short && !gap.is_empty() || self.positions.has_entry_in(&gap) {
            self.add(Hole {
                bytes: self.walk.bytes.clone(),
                offsets: gap.clone(),
            });
        } else if !gap.is_empty() && !is_compacted {
            self.findings.doubts.push(gap.clone());
            let is_dense = self.unseen == gap.end.0 - gap.start.0 && !self.aborts.is_compacted();
            self.findings.has_unexplained_gap = is_dense && self.is_closed;
        }
        let mut findings = std::mem::take(&mut self.findings);
        let is_wrong = self.positions.is_wrong(gap.end) || self.aborts.is_wrong();
        findings.has_bad_index |= is_wrong && self.walk.bytes.end > 0;
        findings.is_unreadable = self.walk.file.has_failed();
        if !log.repair().is_replicated() {
            findings.drop_doubts();
        }
        let (health, _view) = (&self.segment.health, log.published.lock());
        if log.published.truncation_count() != self.truncations {
            return health.order_check();
        }
        if self.is_closed && findings.doubts.is_empty() {
            health.flags.fetch_or(GAP_ACCEPTED, Ordering::AcqRel);
        }
        self.segment
            .marks
            .set_if(Mark::Short, is_short && !findings.holes.is_empty());
        health.set(findings);
        health.flags.fetch_and(!SUSPECT, Ordering::AcqRel);
    }
}

impl Repair<'_> {
    /// Begins to check the segment with this offset, or else the first one. Its reads bypass the page cache.
    ///
    /// # Errors
    /// When a file cannot be opened, or has an unknown version.
    pub fn check_segment(&self, offset: Offset) -> Result<SegmentCheck, StorageError> {
        self.log.begin_check(offset, false)
    }

    /// Checks a whole segment through the page cache, before its upload.
    ///
    /// # Errors
    /// When the segment is damaged, and the errors of [`Self::check_segment`].
    pub fn verify_segment(&self, base: Offset) -> Result<(), StorageError> {
        let check = self.log.begin_check(base, true)?;
        let segment = Arc::clone(&check.segment);
        if !check.passes(self.log, &mut |_| true) {
            let cause = io::Error::new(
                io::ErrorKind::InvalidData,
                "it is damaged, and waits for its repair",
            );
            return Err(Fault::new("use", &segment.path(Kind::Log), cause).into());
        }
        Ok(())
    }

    /// Checks a whole segment, and returns whether some of its records cannot be read.
    ///
    /// # Errors
    /// The errors of [`Self::check_segment`].
    pub fn has_holes(&self, base: Offset) -> Result<bool, StorageError> {
        let check = self.log.begin_check(base, true)?;
        let segment = Arc::clone(&check.segment);
        Ok(!check.passes(self.log, &mut |_| true)
            && segment.health.next_hole(Offset::NONE).is_some())
    }

    /// Takes the leader epochs of a segment from its batches, which another replica has confirmed. Returns false if they
    /// contradict each other.
    ///
    /// # Errors
    /// [`StorageError`].
    pub fn correct_epochs(&self, base: Offset) -> Result<bool, StorageError> {
        let (mut check, mut runs) = (self.check_segment(base)?, Vec::<EpochRun>::new());
        while let Some(item) = check.walk.next() {
            if let Item::Batch(_, AnyBatch::V2(batch)) = item
                && batch.last_offset() >= self.log.log_start_offset()
            {
                let (epoch, first) = (
                    batch.partition_leader_epoch(),
                    batch.base_offset().max(self.log.log_start_offset()),
                );
                match runs.last_mut().filter(|it| it.epoch == epoch) {
                    Some(run) => run.last = batch.last_offset(),
                    None => runs.push(EpochRun {
                        epoch,
                        first,
                        last: batch.last_offset(),
                    }),
                }
            }
        }
        let mut flushing = self.log.flushing.lock();
        self.log.status.check_open()?;
        let before = self.log.epochs();
        if self.log.published.truncation_count() == check.truncations
            && runs.is_sorted_by_key(|it| it.epoch)
        {
            self.log.change_epochs(Offset(0), |epochs| {
                runs.iter().for_each(|run| epochs.correct(*run));
                true
            });
            self.log.write_epochs(&mut flushing)?;
        }
        Ok(self.log.epochs() != before)
    }
}

impl Log {
    /// Checks what a compaction up to `end` relies on. It would make damage without a checksum permanent: a lost end of a
    /// segment, a wrong base offset, or a missing entry of a transaction index.
    pub(in crate::log) fn is_fit_for_cleaning(
        &self,
        end: Offset,
        throttle: &mut Throttle<'_>,
    ) -> Result<bool, StorageError> {
        let view = self.view();
        for segment in view
            .segments
            .iter()
            .skip(view.floor(self.tiering().local_start_offset()))
        {
            let base = Offset(segment.base());
            let is_needed = base < end || !segment.aborted.lock().is_blank();
            if is_needed && !self.is_intact(segment, throttle)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Checks a whole segment through the page cache. Returns false if it needs a repair, or `throttle` has stopped the check.
    pub(in crate::log) fn is_intact(
        &self,
        segment: &Segment,
        throttle: &mut Throttle<'_>,
    ) -> Result<bool, StorageError> {
        Ok(self
            .begin_check(Offset(segment.base()), true)?
            .passes(self, throttle))
    }

    pub(super) fn begin_check(
        &self,
        offset: Offset,
        is_cached: bool,
    ) -> Result<SegmentCheck, StorageError> {
        // Under this lock, the files have their final names, and the indexes are not written.
        let flushing = self.flushing.lock();
        self.status.check_open()?;
        let (view, truncations) = (self.view(), self.published.truncation_count());
        let index = view.floor(offset);
        let segment = view.segments.get(index).unwrap_or_else(|| view.active());
        let next = view.segments.get(index + 1).map(|it| Offset(it.base()));
        let end = next.unwrap_or(view.end);
        let unindexed = match segment.times.lock().largest {
            LargestTimestamp::Known {
                largest: Some(it), ..
            } if !segment.is_sealed() => it.timestamp,
            _ => -1,
        };
        // Only the scan reports what it finds, so another check must not take its order away.
        if !is_cached {
            segment.health.flags.fetch_and(!SUSPECT, Ordering::AcqRel);
        }
        let begin = || {
            let limit = segment.relative(end.0);
            let offsets = Unread::of(&segment.offsets.lock(), |it| it.relative < limit);
            let times = Unread::of(&segment.times.lock().index, |it| it.relative < limit);
            let aborts = Unread::of(&segment.aborted.lock(), |it| it.last_offset < end.0);
            let offsets = offsets.open(self, segment, Kind::OffsetIndex)?;
            let times = times.open(self, segment, Kind::TimeIndex)?;
            let aborts = aborts.open(self, segment, Kind::TxnIndex)?;
            let file = TolerantFile::new(match is_cached {
                true => segment.log(),
                false => self.fs.open_uncached(&segment.path(Kind::Log)),
            })?;
            drop(flushing);
            let (offsets, times, aborts) = (offsets.read()?, times.read()?, aborts.read()?);
            io::Result::Ok(SegmentCheck {
                segment: Arc::clone(segment),
                walk: Walk::new(file, 0..view.size_of(index), Offset(segment.base())..end),
                aborts: Aborts::new(self, segment, &aborts.0),
                findings: Findings {
                    has_bad_index: !(offsets.1 && times.1 && aborts.1),
                    ..Findings::default()
                },
                positions: Positions::new(segment.base(), offsets.0, times.0, unindexed),
                truncations,
                is_closed: next.is_some(),
                expected: Offset(segment.base()),
                gaps: Vec::new(),
                unseen: end.0 - segment.base(),
            })
        };
        Ok(begin().map_err(|error| Fault::new("check", &segment.path(Kind::Log), error))?)
    }
}
