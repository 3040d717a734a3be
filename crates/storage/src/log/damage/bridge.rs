//! Lets readers pass a hole whose batches are absent, once no other copy can have them.
//!
//! A bridge is a segment in memory. It has the batches with which giving up the hole would end its transactions, and readers get
//! them in the place of the hole. The files do not change, so a file that is put back still fills the hole, and each start finds
//! the same loss.

use std::{ops::Range, sync::Arc};

use ottla_records::{AnyBatch, any_batches};
use ottla_types::{Offset, ProducerId, Saturate};

use super::{DamagedSegment, GAP_ACCEPTED, Health, Hole, tolerant::TolerantFile};
use crate::{
    file_names::Kind,
    log::{
        Repair, Segment, StorageError, append::scan_failed, index::TxnEntry, segment::SegmentParts,
        segment_list::Mark,
    },
};

#[derive(Clone, Debug)]
pub(in crate::log) struct Bridge {
    pub(in crate::log) hole: Hole,
    pub(in crate::log) segment: Arc<Segment>,
    /// The offset after the last batch of `segment`.
    pub(in crate::log) end: Offset,
    pub(in crate::log) aborted: Vec<TxnEntry>,
    /// The end offset and the size of `segment` without a last marker that ends no transaction.
    needed: (Offset, u64),
}

impl Bridge {
    /// The end offset and the size of the batches that readers get from a log that ends at `log_end`. The marker that lets readers
    /// reach the end of the log is left out once records follow, since some clients show markers as records.
    pub(in crate::log) fn served(&self, log_end: Offset) -> (Offset, u64) {
        match log_end > self.hole.offsets.end {
            true => self.needed,
            false => (self.end, self.segment.size()),
        }
    }
}

impl PartialEq for Bridge {
    fn eq(&self, other: &Self) -> bool {
        self.hole == other.hole
    }
}

impl Eq for Bridge {}

impl Health {
    pub(in crate::log) fn bridges(&self) -> Vec<Bridge> {
        self.findings()
            .map(|it| it.bridges.clone())
            .unwrap_or_default()
    }

    /// The bridge of the hole with this offset.
    pub(in crate::log) fn bridge_at(&self, offset: Offset) -> Option<Bridge> {
        let findings = self.findings()?;
        let mut bridges = findings.bridges.iter();
        bridges
            .find(|it| it.hole.offsets.contains(&offset))
            .cloned()
    }

    /// Whether there are holes, and readers pass all of them.
    pub(in crate::log) fn is_bridged(&self) -> bool {
        self.findings()
            .is_some_and(|it| !it.holes.is_empty() && it.holes.len() == it.bridges.len())
    }

    /// The first `size` bytes of the segment, without the holes that readers pass.
    pub(in crate::log) fn around_bridges(&self, size: u64) -> Vec<Range<u64>> {
        let mut holes = Vec::from_iter(self.bridges().into_iter().map(|it| it.hole.bytes));
        holes.sort_by_key(|it| it.start);
        let starts = [0].into_iter().chain(holes.iter().map(|it| it.end));
        let ends = holes.iter().map(|it| it.start).chain([size]);
        starts.zip(ends).map(|(start, end)| start..end).collect()
    }
}

impl DamagedSegment {
    /// The offsets of the holes that readers pass.
    #[must_use]
    pub fn bridged(&self) -> Vec<Range<Offset>> {
        let bridges = self.segment.health.bridges().into_iter();
        bridges.map(|it| it.hole.offsets).collect()
    }
}

impl Repair<'_> {
    /// Lets readers pass all holes without bytes. For a log that has no other copy.
    ///
    /// # Errors
    /// When the log cannot be read.
    pub fn bridge_all(&self) -> Result<(), StorageError> {
        let view = self.log.view();
        let mut short = view
            .segments
            .iter()
            .filter(|it| it.marks.has(Mark::Short))
            .peekable();
        if short.peek().is_none() {
            return Ok(());
        }
        for segment in short {
            self.log
                .begin_check(Offset(segment.base()), true)?
                .step(self.log, u64::MAX);
            // The broker learns of the holes by its own check.
            segment.health.order_check();
        }
        let damaged = self.damaged_segments();
        damaged.iter().try_for_each(|it| self.bridge(it, &it.holes))
    }

    /// Lets readers pass those holes of a segment that have no bytes, and whose records are all `lost`.
    ///
    /// # Errors
    /// When the log cannot be read.
    pub fn bridge(
        &self,
        damaged: &DamagedSegment,
        lost: &[Range<Offset>],
    ) -> Result<(), StorageError> {
        let (segment, start) = (&damaged.segment, self.log.tiering().local_start_offset());
        for hole in damaged
            .findings
            .holes
            .iter()
            .filter(|_| damaged.is_missing())
        {
            let live = hole.offsets.start.max(start)..hole.offsets.end;
            let is_lost = lost
                .iter()
                .any(|it| it.start <= live.start && live.end <= it.end);
            if !is_lost || live.is_empty() || segment.health.bridge_at(live.start).is_some() {
                continue;
            }
            let walk = segment.walk(hole.offsets.end);
            let mut walk = walk.map_err(|error| scan_failed(segment, error.into()))?;
            if walk.absence(hole).is_none() {
                continue;
            }
            let markers = self.log.markers_for(damaged, &live)?;
            let (mut end, mut needed) = (live.start, (live.start, 0));
            for batch in any_batches(&markers.records).map_while(Result::ok) {
                end = batch.header().last_offset().next();
                if !matches!(&batch, AnyBatch::V2(it) if it.producer_id() == ProducerId::NONE) {
                    let bytes: u64 = batch.bytes().len().saturate();
                    needed = (end, needed.1 + bytes);
                }
            }
            let parts = SegmentParts {
                size: markers.records.len().saturate(),
                synced: true,
                sealed: true,
                ..SegmentParts::empty(segment.created_ms())
            };
            let (fs, dir) = (Arc::clone(&self.log.fs), Arc::clone(&self.log.dir));
            let stand_in = Segment::new(fs, dir, hole.offsets.start.0, parts);
            let file = TolerantFile::in_memory(markers.records);
            stand_in.pin_as(vec![(Kind::Log, Arc::new(file))]);
            stand_in
                .health
                .flags
                .store(GAP_ACCEPTED, std::sync::atomic::Ordering::Release);
            let mut findings = segment
                .health
                .findings()
                .map(Arc::unwrap_or_clone)
                .unwrap_or_default();
            findings.bridges.push(Bridge {
                hole: hole.clone(),
                segment: Arc::new(stand_in),
                end,
                aborted: markers.aborted,
                needed,
            });
            segment.health.set(findings);
        }
        Ok(())
    }
}
