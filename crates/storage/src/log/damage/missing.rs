//! The transactions around a missing segment, whose transaction index and producer snapshot are usually missing too.

use std::collections::BTreeSet;

use ottla_records::{AnyBatch, AnyHeader, any_batches};
use ottla_types::Offset;

use super::{Patch, missing_at};
use crate::log::{
    CleanError, Log, Segment, StorageError, View,
    append::{marker_of, scan_failed},
    scan::{Scan, ScanError},
    segment_list::Mark,
};

impl View {
    /// Fails if a transaction with records in `[start, end)` is still open at the missing segment with the index `missing`. Its
    /// abort marker may be there, and its records would pass for committed ones.
    pub(in crate::log) fn check_ended_before(
        &self,
        (start, end): (Offset, Offset),
        missing: usize,
    ) -> Result<(), StorageError> {
        let mut open = BTreeSet::new();
        for segment in self.segments.iter().take(missing).skip(self.floor(start)) {
            let mut are_all_ended = || {
                let file = segment.log()?;
                let mut scan = Scan::new(&*file, segment.floor_position(start.0)?, segment.size());
                while let Some(found) = scan.next()? {
                    let AnyHeader::V2(header) = found.header else {
                        continue;
                    };
                    if header.base_offset() >= end && open.is_empty() {
                        return Ok(true);
                    }
                    let is_read = header.last_offset() >= start && header.base_offset() < end;
                    if header.is_control() {
                        open.remove(&header.producer_id());
                    } else if is_read && header.is_transactional() && header.records_count() > 0 {
                        open.insert(header.producer_id());
                    }
                }
                Ok::<_, ScanError>(false)
            };
            if are_all_ended().map_err(|error| scan_failed(segment, error))? {
                break;
            }
        }
        match self.segments.get(missing) {
            Some(segment) if !open.is_empty() => Err(scan_failed(segment, missing_at(0))),
            _ => Ok(()),
        }
    }
}

impl Log {
    /// Rebuilds the producer snapshot at a missing segment before `patches` fill it. The segment's transaction index takes the
    /// first offsets of the transactions that began earlier from it.
    pub(super) fn restore_snapshot_at(
        &self,
        segment: &Segment,
        patches: &[Patch],
    ) -> Result<(), CleanError> {
        let mut batches = patches.iter().flat_map(|it| any_batches(&it.records));
        let has_abort = batches.any(
            |it| matches!(it, Ok(AnyBatch::V2(it)) if marker_of(&it).is_some_and(|it| !it.committed)),
        );
        let mut flushing = self.flushing.lock();
        self.status.check_open()?;
        let view = self.view();
        let index = view.floor(Offset(segment.base()));
        let first = view.floor(self.local_start_offset());
        let before = view.segments.get(first..index).unwrap_or_default();
        if !has_abort || before.is_empty() || flushing.snapshots.contains(segment.base()) {
            return Ok(());
        }
        let from = before
            .iter()
            .rposition(|it| flushing.snapshots.contains(it.base()));
        let mut replayed = before.iter().skip(from.unwrap_or(0));
        // An earlier hole has to be repaired or given up first.
        if replayed.any(|it| it.marks.has(Mark::Short))
            || !self
                .snapshot_after(&mut flushing, before, segment.base())?
                .is_written
        {
            return Err(CleanError::Interrupted);
        }
        Ok(())
    }
}
