//! Confines the damage that recovery finds in a log without other replicas.
//!
//! A torn write ends a log. Damage in synced batches must not: the later records would be lost too, and their offsets would be
//! used again. It becomes a hole instead.

use std::ops::Range;

use ottla_records::{AnyHeader, crc32c};
use ottla_types::{Offset, Saturate};

use super::Opening;
use crate::{
    fault::Fault,
    file_names::{self, Kind},
    fs::Access,
    log::{
        StorageError,
        damage::{
            Hole,
            walk::{CRC_COVERS_FROM, Item, Walk, offsets_of},
        },
        index::builder::IndexBuilder,
        recovery::rescan::RecoveredSegment,
        segment_list::Mark,
    },
};

/// A power cut loses whole sectors, which then read as zeros.
const SECTOR: u64 = 512;
impl Opening {
    /// The offset up to which the log is known to have been synced, if its damage is to be confined.
    fn synced_end(&self) -> Option<Offset> {
        self.sole.map(|_| self.synced_end)
    }

    /// Reads the segment again and past its damage, if `outcome` shows damage that is to be confined. Returns the holes.
    pub(super) fn read_around_holes(
        &self,
        base: i64,
        outcome: &mut RecoveredSegment,
    ) -> Result<Vec<Hole>, Fault> {
        let Some(synced) = self.synced_end() else {
            return Ok(Vec::new());
        };
        let next = self
            .listing
            .logs
            .range(base + 1..)
            .next()
            .map(|it| Offset(*it.0));
        let (len, size) = (self.len_of(base), outcome.parts.size);
        // The synced end is the end of a batch, so a last batch that jumps over it has a damaged base offset.
        let has_jumped = next.is_none()
            && synced < outcome.end
            && outcome.fields.last_gap().is_some_and(|it| it < synced);
        let is_damaged = has_jumped
            || next.is_some_and(|it| it < outcome.end)
            || size < len
                && (outcome.end < synced || self.has_batch_behind(self.end, base, size, &[])?);
        if !is_damaged {
            return Ok(Vec::new());
        }
        let path = file_names::path(&self.dir, base, Kind::Log);
        let failed = |error| Fault::new("read", &path, error);
        let file = self.fs.open(&path, Access::Read).map_err(failed)?;
        let mut walk = Walk::of(file, 0..len, Offset(base)..next.unwrap_or(Offset(i64::MAX)));
        let empty = self
            .recovery(base, true)
            .whole_segment(&self.listing)
            .map_err(failed)?;
        let mut index = IndexBuilder::new(base, self.config.index_interval_bytes, empty);
        let mut holes = Vec::new();
        loop {
            let (position, expected) = (walk.bytes.start, walk.offsets.start);
            let is_impossible = walk.header_at(position).is_some_and(|it| {
                let is_last = position.saturating_add(it.size_in_bytes().saturate()) == size;
                !index.fits(&it) || has_jumped && is_last && offsets_of(&it).start > expected
            });
            let mut hole = match if is_impossible {
                Some(Item::Hole(walk.skip_hole()))
            } else {
                walk.next()
            } {
                Some(Item::Batch(_, batch)) => {
                    index.add(&batch.header(), batch.bytes().len().saturate());
                    continue;
                }
                Some(Item::Hole(hole)) => hole,
                None => break,
            };
            let is_last = walk.bytes.is_empty();
            if expected >= synced
                && (is_last
                    || may_be_unwritten(&mut walk, &hole.bytes)
                    || ends_within_batch(&mut walk, &hole))
            {
                break;
            }
            if is_last {
                hole.offsets.end = next.unwrap_or(synced);
            }
            index.skip(hole.bytes.end - position);
            holes.push(hole);
        }
        outcome.end = holes
            .iter()
            .fold(index.end(), |end, it| end.max(it.offsets.end));
        outcome.epochs = index.take_epochs();
        outcome.parts = index.into_parts(self.start.now.wall.0);
        Ok(holes)
    }

    /// Begins a new segment if the log would end before its synced end, or with a hole.
    pub(super) fn keep_synced_end(&mut self) -> Result<(), StorageError> {
        let (Some(synced), Some(last)) = (self.synced_end(), self.segments.last()) else {
            return Ok(());
        };
        // A log without any batch is lost as a whole, which its caller finds out by the recovery point.
        let is_empty = self.segments.iter().all(|it| it.size() == 0);
        if is_empty && self.start.recovery_point > self.end && !self.evidence.outlasts_segments {
            return Ok(());
        }
        let is_short = self.end.max(self.start.log_start_offset) < synced;
        let hole = last.health.hole_at(self.end.plus(-1));
        if !is_short && hole.is_none() {
            return Ok(());
        }
        let walk = last.walk(self.end);
        let mut walk = walk.map_err(|error| Fault::new("read", &last.path(Kind::Log), error))?;
        let is_absent = hole.is_some_and(|it| walk.absence(&it).is_some());
        last.marks.set_if(Mark::Short, is_short || is_absent);
        let base = self.end.max(synced).0;
        // The line is the only evidence that the gap before the new segment is a loss.
        self.listing
            .list
            .entries
            .insert(last.base(), last.list_entry(base));
        if last.marks.has(Mark::Short) {
            last.marks.set(Mark::Listed);
            self.store_list()?;
        }
        self.create_placeholder(base)?;
        self.recover(base, true)?;
        Ok(())
    }
}

/// Whether the hole ends within its first batch, at a value that only looks like the next batch.
fn ends_within_batch(walk: &mut Walk, hole: &Hole) -> bool {
    let Range { start, end } = hole.bytes;
    let Some(AnyHeader::V2(header)) = walk.header_at(start) else {
        return false;
    };
    // If only the length field is damaged, the checksum matches the bytes of the hole.
    header.base_offset() == hole.offsets.start
        && end < start.saturating_add(header.size_in_bytes().saturate())
        && crc32c(walk.read(start + CRC_COVERS_FROM..end)) != header.crc()
}

/// Whether a power cut explains the damage of these bytes: the end of one of their sectors has only zeros.
fn may_be_unwritten(walk: &mut Walk, bytes: &Range<u64>) -> bool {
    let first = (bytes.start + 1).next_multiple_of(SECTOR);
    let mut ends = (first..bytes.end)
        .step_by(SECTOR.saturate())
        .chain([bytes.end]);
    ends.any(|end| {
        walk.read(end.saturating_sub(16).max(bytes.start)..end)
            .iter()
            .all(|it| *it == 0)
    })
}
