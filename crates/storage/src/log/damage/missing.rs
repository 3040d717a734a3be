//! A missing segment while it waits for its repair. Its transaction index and producer snapshot are usually missing too.

use std::{collections::BTreeSet, sync::Arc};

use ottla_records::AnyHeader;
use ottla_types::Offset;

use super::{missing_at, tolerant::TolerantFile};
use crate::{
    fault::Fault,
    file_names::{self, Kind},
    log::{
        CleanError, Log, Segment, StorageError, View,
        append::scan_failed,
        scan::{Scan, ScanError},
        segment_list::Mark,
    },
};

impl Segment {
    /// Lets an empty segment be read although it has no file.
    pub(in crate::log) fn do_without_file(&self) {
        self.pin_as(vec![(
            Kind::Log,
            Arc::new(TolerantFile::in_memory(Vec::new())),
        )]);
    }
}

impl View {
    /// Fails if a transaction with records in `[start, end)` is still open at the hole in the segment with the index `missing`. Its
    /// abort marker may be there, and its records would pass for committed ones.
    pub(in crate::log) fn check_ended_before(
        &self,
        (start, end): (Offset, Offset),
        missing: usize,
    ) -> Result<(), StorageError> {
        let Some(short) = self.segments.get(missing) else {
            return Ok(());
        };
        let hole = short.health.next_hole(start);
        if hole.is_none() && short.health.findings().is_some() || short.health.is_bridged() {
            return Ok(());
        }
        let hole_position = hole.map_or_else(|| short.size(), |(position, _)| position);
        let undecided = || scan_failed(short, missing_at(hole_position));
        // The caller asks about remote records only if one of their transactions is still open.
        if self.segments.first().is_some_and(|it| start.0 < it.base()) {
            return Err(undecided());
        }
        let mut open = BTreeSet::new();
        for segment in self
            .segments
            .iter()
            .take(missing + 1)
            .skip(self.floor(start))
        {
            let mut are_all_ended = || {
                let file = segment.log()?;
                let is_short = segment.base() == short.base();
                let size = if is_short {
                    hole_position
                } else {
                    segment.size()
                };
                let mut scan = Scan::new(&*file, segment.floor_position(start.0)?, size);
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
        if open.is_empty() {
            Ok(())
        } else {
            Err(undecided())
        }
    }
}

impl Log {
    /// Removes the marker of a missing segment that was repaired or deleted.
    pub(in crate::log) fn unmark_missing(&self, segment: &Segment) -> Result<(), Fault> {
        if !segment.marks.has(Mark::Short) {
            return Ok(());
        }
        self.remove_if_there(&file_names::missing_marker(&self.dir, segment.base()))
    }

    /// Rebuilds the producer snapshot at a missing segment before a repair fills it. The segment's transaction index takes the
    /// first offsets of the transactions that began earlier from it.
    pub(super) fn restore_snapshot_at(&self, segment: &Segment) -> Result<(), CleanError> {
        let mut flushing = self.flushing.lock();
        self.status.check_open()?;
        let view = self.view();
        let index = view.floor(Offset(segment.base()));
        let first = view.floor(self.tiering().local_start_offset());
        let before = view.segments.get(first..index).unwrap_or_default();
        if before.is_empty() || flushing.snapshots.contains(segment.base()) {
            return Ok(());
        }
        let from = before
            .iter()
            .rposition(|it| flushing.snapshots.contains(it.base()));
        let mut replayed = before.iter().skip(from.unwrap_or(0));
        // An earlier hole has to be repaired or given up first.
        if replayed.any(|it| it.marks.has(Mark::Short) && !it.health.is_bridged())
            || !self
                .snapshot_after(&mut flushing, before, segment.base())?
                .is_written
        {
            return Err(CleanError::Interrupted);
        }
        Ok(())
    }
}
