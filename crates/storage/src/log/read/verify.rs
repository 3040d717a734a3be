//! The check of stored batches before they are served: their checksums, the sequence of their offsets, and their leader epochs.
//!
//! A fetch uses the same [`Walk`] as the scan, so the scan finds the damage at which a fetch has stopped.

use std::{io, ops::Range};

use ottla_records::{AnyBatch, AnyHeader};
use ottla_types::{LeaderEpoch, Offset, Saturate};

use super::{Extent, HEADER_BYTES, SegmentRead, outcomes::Transactions};
use crate::log::{
    Log, Segment,
    damage::walk::{Walk, epoch_of, offsets_of},
    scan::ScanError,
};

impl Log {
    /// Checks the batches that a read takes from `extent`, and shortens it to the intact ones. Without an extent, checks that
    /// the segment of `size` bytes has no batch to read. Fails if the first batch is damaged. Returns the transactions of the
    /// intact batches, and the position after them.
    pub(super) fn verify(
        &self,
        (segment, size): (&Segment, u64),
        extent: Option<&mut Extent>,
        wanted: &SegmentRead,
    ) -> Result<(Transactions, u64), ScanError> {
        let mut transactions = Transactions::default();
        let mut walk = segment.walk_before_hole(wanted.offset..wanted.next, size)?;
        walk.limit_reads(wanted.max_bytes.saturating_add(HEADER_BYTES));
        let start = extent.as_ref().map_or(walk.bytes.end, |it| it.position);
        walk.use_bytes(start, wanted.front.clone());
        // No checksum covers a base offset, so a neighbour has to confirm it.
        if walk.is_confirmed(start, wanted.offset) {
            walk.bytes.start = start;
        } else {
            segment.seek(&mut walk, wanted.offset.plus(-1))?;
            while walk.bytes.start < start {
                match walk.next_intact().map(|it| it.header().last_offset()) {
                    Some(last) if last < wanted.offset => {}
                    _ => return Err(segment.refuse(&mut walk)),
                }
            }
        }
        let Some(extent) = extent else {
            return Ok((transactions, start));
        };
        if !wanted.front.is_empty() {
            // Only the rest of the last batch is missing.
            walk.limit_reads(0);
        }
        let is_too_large =
            |it: AnyHeader| wanted.bytes_with_first(it.size_in_bytes().saturate()) == 0;
        if walk.header_at(start).is_some_and(is_too_large) {
            return Ok((transactions, start));
        }
        // A last batch that is cut short is checked too, since kafka-go delivers its first records.
        let read_end = extent.end.min(start.saturating_add(wanted.max_bytes));
        let is_beyond = |last: Offset| wanted.upper_bound.is_some_and(|end| last >= end);
        // The first batch is checked even if the extent is empty, since a raised base offset may have put it past the bound.
        while !walk.bytes.is_empty() && (walk.bytes.start == start || walk.bytes.start < read_end) {
            let position = walk.bytes.start;
            let refusal = match walk.next_intact() {
                Some(it) if is_beyond(it.header().last_offset()) => None,
                Some(it) if self.has_doubtful_epoch(segment, &it) => {
                    segment.health.suspect();
                    let cause =
                        "the leader epoch of a batch contradicts the leader-epoch-checkpoint";
                    Some(io::Error::new(io::ErrorKind::InvalidData, cause).into())
                }
                Some(it) => {
                    transactions.meet(&it);
                    walk.pass_run(read_end, |it| {
                        let batch = AnyBatch::V2(*it);
                        let is_served = !is_beyond(it.last_offset())
                            && !self.has_doubtful_epoch(segment, &batch);
                        if is_served {
                            transactions.meet(&batch);
                        }
                        is_served
                    });
                    continue;
                }
                None => Some(segment.refuse(&mut walk)),
            };
            extent.end = position;
            return refusal
                .filter(|_| position == start)
                .map_or(Ok((transactions, position)), Err);
        }
        Ok((transactions, walk.bytes.start))
    }

    /// Whether the other replicas have to say which leader epoch the batch has.
    #[inline]
    fn has_doubtful_epoch(&self, segment: &Segment, batch: &AnyBatch<'_>) -> bool {
        let header = batch.header();
        self.repair().is_replicated()
            && !segment.health.are_doubts_dismissed()
            && epoch_of(&header)
                .zip(self.epoch_at(offsets_of(&header).start))
                .is_some_and(|(found, stored)| found != stored && found != LeaderEpoch::NONE)
    }
}

impl Segment {
    /// A walk over the first `size` bytes, up to the first known hole among `offsets`, which end with the segment.
    pub(in crate::log) fn walk_before_hole(
        &self,
        offsets: Range<Offset>,
        size: u64,
    ) -> io::Result<Walk> {
        let hole = self.health.next_hole(offsets.start);
        let (end, next) = hole.unwrap_or((size, offsets.end));
        Ok(Walk::of(
            self.log()?,
            0..end.min(size),
            Offset(self.base())..next,
        ))
    }

    /// Moves a new walk to a batch that begins at or before `offset`, or to the end of a known hole with that offset.
    pub(in crate::log) fn seek(&self, walk: &mut Walk, offset: Offset) -> io::Result<()> {
        let after_hole = self.health.floor(offset.next().0).map_or(0, |it| it.0);
        let indexed = self.floor_position(offset.0)?;
        // The index may be damaged too.
        let is_usable = indexed > after_hole
            && walk
                .intact_at(indexed)
                .is_some_and(|it| offsets_of(&it).start <= offset);
        walk.bytes.start = if is_usable { indexed } else { after_hole };
        Ok(())
    }

    /// Orders a check of the segment, and returns the error for the batch at which `walk` has stopped.
    fn refuse(&self, walk: &mut Walk) -> ScanError {
        self.health.order_check();
        walk.error()
    }
}
