//! The three steps of a repair: another replica reads intact batches, this one accepts them, and rewrites its segment.

use std::{collections::BTreeSet, ops::Range, sync::Arc};

use ottla_records::{AnyBatch, any_batches};
use ottla_types::{Now, Offset};

use super::{
    DamagedSegment, Findings, Hole,
    indexes::Aborts,
    tolerant::{FILLER, TolerantFile},
    walk::{HEADER_BYTES, Item, Walk, epoch_of, offsets_of},
};
use crate::{
    fault::Fault,
    file_names::{self, Kind, Suffix},
    fs::Access,
    log::{
        AbortedTransaction, CleanError, Log, Segment, StorageError, clean::output::Output,
        recovery::quarantine, segment_list::Mark,
    },
};

/// All batches that a replica has for a range of offsets. Compaction may have left none.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Patch {
    /// The offsets.
    pub offsets: Range<Offset>,
    /// The batches.
    pub records: Vec<u8>,
}

#[doc(hidden)]
impl Log {
    /// Reads about `max_bytes` of checked batches for another replica. The patch begins after `offset` if this log
    /// lacks that too, and ends at `offset` if the log has nothing more.
    ///
    /// # Errors
    /// When the segment cannot be opened.
    pub fn read_intact(&self, offset: Offset, max_bytes: usize) -> Result<Patch, StorageError> {
        self.consistently(|view| {
            let from = offset.max(self.local_start_offset());
            let mut patch = Patch {
                offsets: from..from,
                records: Vec::new(),
            };
            let index = view.floor(from);
            let Some(segment) = view.segments.get(index).filter(|_| from < view.end) else {
                return Ok(self.read_quarantined(from, max_bytes)?);
            };
            let end = view
                .segments
                .get(index + 1)
                .map_or(view.end, |it| Offset(it.base()));
            let file = segment.log().and_then(|it| TolerantFile::new(Ok(it)));
            let file = file.map_err(|error| Fault::new("open", &segment.path(Kind::Log), error))?;
            let mut walk = Walk::new(file, 0..view.size_of(index), Offset(segment.base())..end);
            // The index may be damaged too. The walk then begins at the first batch.
            if let Ok(position) = segment.floor_position(from.0)
                && walk
                    .intact_at(position)
                    .is_some_and(|it| offsets_of(&it).start <= from)
            {
                walk.bytes.start = position;
            }
            while patch.records.len() < max_bytes {
                let missing_to = match walk.next() {
                    Some(Item::Batch(_, batch)) => {
                        if batch.header().last_offset() >= from {
                            let expected = self.epoch_at(batch.header().last_offset());
                            if epoch_of(&batch.header())
                                .zip(expected)
                                .is_some_and(|(a, b)| a != b)
                            {
                                segment.health.suspect();
                            }
                            patch.records.extend(batch.bytes());
                            patch.offsets.end = offsets_of(&batch.header()).end;
                        }
                        continue;
                    }
                    Some(Item::Hole(hole)) => hole.offsets.end,
                    None if patch.offsets.end == end => break,
                    None if segment.is_compacted_from(patch.offsets.end, self.config().compact)
                        && segment.health.next_hole(patch.offsets.end).is_none() =>
                    {
                        patch.offsets.end = end;
                        break;
                    }
                    None => end,
                };
                segment.health.suspect();
                if !patch.records.is_empty() {
                    break;
                }
                patch.offsets = missing_to.max(from)..missing_to.max(from);
            }
            Ok(patch)
        })
    }

    /// The first part of another replica's `offer` that can replace the `wanted` offsets (H2). `aborted` are that
    /// replica's aborted transactions in the offer.
    ///
    /// # Errors
    /// When the transaction index cannot be read.
    pub fn accept_patch(
        &self,
        wanted: &Range<Offset>,
        offer: &Patch,
        aborted: &[AbortedTransaction],
    ) -> Result<Option<Patch>, StorageError> {
        let start = offer.offsets.start.max(wanted.start);
        let mut patch = Patch {
            offsets: start..start,
            records: Vec::new(),
        };
        let (is_compacted, stable) = (
            self.config().compact,
            self.last_stable_offset(self.log_end_offset()),
        );
        let (mut aborted, mut aborting) = (aborted.to_vec(), BTreeSet::new());
        let mut end = offer.offsets.end.min(wanted.end);
        for batch in any_batches(&offer.records) {
            let Some(batch) = batch.ok().filter(|it| it.check_crc().is_ok()) else {
                end = patch.offsets.end;
                break;
            };
            let offsets = offsets_of(&batch.header());
            if offsets.start >= end {
                break;
            }
            let lowest = self.epoch_at(offsets.start.max(start));
            // A copy of a compacted log knows an epoch only from its first remaining batch on.
            let highest = if is_compacted {
                self.epoch_at(wanted.end)
            } else {
                lowest
            };
            let epoch = epoch_of(&batch.header());
            let is_ours =
                epoch.is_none() || lowest.is_none() || (lowest..=highest).contains(&epoch);
            let follows = offsets.start >= patch.offsets.end
                || patch.offsets.is_empty() && offsets.end > start;
            if !is_ours || !follows || offsets.end > end {
                end = patch.offsets.end;
                break;
            }
            patch.offsets.start = patch.offsets.start.min(offsets.start.max(wanted.start));
            patch.offsets.end = offsets.end;
            if let AnyBatch::V2(batch) = &batch
                && is_compacted
                && batch.is_transactional()
            {
                let producer = batch.producer_id();
                aborting.extend(
                    aborted
                        .extract_if(.., |it| it.first_offset < offsets.end)
                        .map(|it| it.producer_id),
                );
                if batch.is_control() {
                    aborting.remove(&producer);
                } else if aborting.contains(&producer) && offsets.end <= stable {
                    // If compaction has removed the transaction from the index, its records would look committed.
                    let known = self.aborted_transactions(offsets.start, offsets.end)?;
                    if known.iter().all(|it| it.producer_id != producer) {
                        continue;
                    }
                }
            }
            patch.records.extend(batch.bytes());
        }
        patch.offsets.end = end;
        Ok(Some(patch).filter(|it| !it.offsets.is_empty()))
    }

    /// Replaces a damaged segment by its intact batches and the accepted `patches`, which are in offset order, with new
    /// indexes. Returns whether it is whole now. Must not overlap with [`Self::clean`].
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

    /// Like [`Self::patch_segment`]. `aborted` are the other replicas' aborted transactions in the patches. Only they tell where
    /// a transaction began if the segment is missing, and the earlier ones are only in the remote store.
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
        let old = [Arc::clone(&damaged.segment)];
        if Arc::ptr_eq(self.view().active(), &damaged.segment) {
            // The entry for the largest timestamp may be unreadable, and a roll needs it.
            damaged.segment.forget_unread_timestamp();
            self.roll(now)?;
        }
        self.flush_closed_segments()?;
        if damaged.is_missing() {
            self.restore_snapshot_at(&damaged.segment, patches)?;
        }
        let mut check = self.check_segment(damaged.base())?;
        if !Arc::ptr_eq(&check.segment, &damaged.segment) || check.next_base().is_none() {
            return Err(CleanError::Interrupted);
        }
        if damaged.is_missing() && self.is_tiered() {
            check.aborts.inherit(damaged.base(), aborted);
        }
        let modified_ms = self.recreate_files(&damaged.segment)?;
        let mut rewrite = Rewrite {
            output: Output::replacing(self, &old, self.config().index_interval_bytes),
            aborts: check.aborts,
            patches,
            end: damaged.base(),
            log_start: self.local_start_offset(),
            holes: Vec::new(),
        };
        let written = rewrite.run(&mut check.walk, &damaged.findings);
        let finished = written.and_then(|()| rewrite.output.finish(now.wall.0, modified_ms));
        let new = finished
            .and_then(|it| it.ok_or(CleanError::Interrupted))
            .inspect_err(|_| {
                self.remove_cleaned(&old);
                damaged.check_again();
            })?;
        let is_whole = rewrite.holes.is_empty();
        let marks = &new.segment.marks;
        marks.set_if(Mark::Short, damaged.is_missing() && !is_whole);
        marks.set_if(
            Mark::Compacted,
            self.config().compact || damaged.segment.marks.has(Mark::Compacted),
        );
        new.segment.health.set(Findings {
            holes: rewrite.holes,
            ..Findings::default()
        });
        self.swap(now, &old, new, damaged.truncations)?;
        let is_filler = |it: &Hole| it.bytes.end - it.bytes.start <= HEADER_BYTES as u64;
        if !is_whole && !damaged.findings.holes.iter().all(is_filler) {
            // H3
            let path = damaged.segment.path(Kind::Log);
            let kept = quarantine::free_name(&*self.fs, &path, quarantine::SUFFIX)?;
            let renamed = self
                .fs
                .rename(&file_names::suffixed(&path, Suffix::Deleted), &kept);
            renamed.map_err(|error| Fault::new("keep", &path, error))?;
            self.aside.note_file();
            self.sync_dir(&self.dir)?;
        }
        Ok(is_whole)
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
    aborts: Aborts,
    patches: &'a [Patch],
    /// The offset up to which the new segment is written.
    end: Offset,
    log_start: Offset,
    /// The holes that remain.
    holes: Vec<Hole>,
}

impl Rewrite<'_> {
    fn run(&mut self, walk: &mut Walk, known: &Findings) -> Result<(), CleanError> {
        while let Some(item) = walk.next() {
            match item {
                Item::Batch(_, batch) => {
                    let offsets = offsets_of(&batch.header());
                    self.fill(offsets.end, false)?;
                    if offsets.start >= self.end {
                        self.add(&batch)?;
                    }
                }
                Item::Hole(hole) if known.holes.iter().any(|it| it.offsets == hole.offsets) => {
                    self.fill(hole.offsets.end, true)?;
                }
                Item::Hole(_) => return Err(CleanError::Interrupted),
            }
        }
        let is_hole = known.holes.iter().any(|it| it.offsets == walk.offsets);
        self.fill(walk.offsets.end, is_hole)
    }

    /// Writes the patches that begin before `end`. With `is_hole`, the other offsets before `end` stay missing.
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
            for batch in any_batches(&patch.records) {
                self.add(&batch.map_err(|error| self.output.bad(error))?)?;
            }
            self.end = self.end.max(patch.offsets.end);
        }
        if is_hole {
            self.leave_hole(end)
        } else {
            Ok(())
        }
    }

    fn add(&mut self, batch: &AnyBatch<'_>) -> Result<(), CleanError> {
        self.output.keep(&batch.header(), batch.bytes())?;
        if let Some(entry) = self.aborts.meet(batch) {
            self.output.push_aborted(entry);
        }
        self.end = offsets_of(&batch.header()).end;
        Ok(())
    }

    /// Writes bytes that are no batch, so that no reader takes the offsets up to `end` for a gap of compaction (H1).
    fn leave_hole(&mut self, end: Offset) -> Result<(), CleanError> {
        let offsets = self.end..end;
        if offsets.is_empty() {
            return Ok(());
        }
        for entry in self.aborts.skip(&offsets) {
            self.output.push_aborted(entry);
        }
        if end > self.log_start {
            let bytes = self.output.pad(&[FILLER; HEADER_BYTES])?;
            self.holes.push(Hole { bytes, offsets });
        }
        self.end = end;
        Ok(())
    }
}
