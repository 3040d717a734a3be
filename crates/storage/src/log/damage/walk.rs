//! [`Walk`]: the intact batches of a file, and the holes between them.

use std::ops::Range;

use ottla_records::{AnyBatch, AnyHeader};
use ottla_types::{LeaderEpoch, Offset, Saturate};

use super::{Hole, tolerant::TolerantFile};
use crate::fs::File;

/// Enough bytes for the header of a batch of any format.
pub(super) const HEADER_BYTES: usize = 61;
const MAGIC_AT: u64 = 16;
/// The size of a read. Writes to the same disk may have to wait for one.
const CHUNK: u64 = 256 << 10;
/// A larger batch is read only if another one follows it, since its size may be the damage.
const PLAUSIBLE_BYTES: u64 = 16 << 20;

pub(super) enum Item<'a> {
    /// An intact batch at this position.
    Batch(u64, AnyBatch<'a>),
    Hole(Hole),
}

#[derive(Debug)]
pub(super) struct Walk {
    pub(super) file: TolerantFile,
    /// The bytes that are left, and the offsets that their batches can have.
    pub(super) bytes: Range<u64>,
    pub(super) offsets: Range<Offset>,
    buffer: Vec<u8>,
    buffer_at: u64,
}

/// The offsets of a batch. A legacy header has only the last one.
pub(super) fn offsets_of(header: &AnyHeader) -> Range<Offset> {
    let end = Offset(header.last_offset().0.saturating_add(1));
    match header {
        AnyHeader::V2(header) => header.base_offset()..end,
        AnyHeader::Legacy(_) => header.last_offset()..end,
    }
}

pub(super) fn epoch_of(header: &AnyHeader) -> Option<LeaderEpoch> {
    match header {
        AnyHeader::V2(header) => Some(header.partition_leader_epoch()),
        AnyHeader::Legacy(_) => None,
    }
}

fn end_of(header: &AnyHeader, position: u64) -> u64 {
    position.saturating_add(header.size_in_bytes().saturate())
}

impl Walk {
    pub(super) const fn new(file: TolerantFile, bytes: Range<u64>, offsets: Range<Offset>) -> Self {
        Self {
            file,
            bytes,
            offsets,
            buffer: Vec::new(),
            buffer_at: 0,
        }
    }

    pub(super) fn next(&mut self) -> Option<Item<'_>> {
        let position = self.bytes.start;
        if self.bytes.is_empty() {
            return None;
        }
        let Some(header) = self.intact_at(position) else {
            return Some(Item::Hole(self.skip_hole()));
        };
        self.bytes.start = end_of(&header, position);
        self.offsets.start = offsets_of(&header).end;
        let parsed = AnyBatch::parse(self.read(position..self.bytes.start));
        Some(Item::Batch(
            position,
            parsed
                .expect("invariant: the checked batch is in the buffer")
                .0,
        ))
    }

    /// Skips the current batch, and everything up to the next intact one.
    pub(super) fn skip_hole(&mut self) -> Hole {
        let (position, first) = (self.bytes.start, self.offsets.start);
        // The declared end comes first, since the value of a record may look like a batch.
        let (mut at, mut found) = (position + 1, None);
        if let Some(header) = self.header_at(position) {
            let end = end_of(&header, position);
            match self.intact_at(end) {
                // Of two batches that overlap, the second is right only if its successor follows it.
                Some(next)
                    if offsets_of(&next).start < offsets_of(&header).end
                        && !self.is_followed(&next, end) =>
                {
                    at = end_of(&next, end)
                }
                Some(next) => found = Some((end, next)),
                None if end == self.bytes.end => at = end,
                None => {}
            }
        }
        while found.is_none() && at + MAGIC_AT < self.bytes.end {
            let window = self
                .read(at..at + 4096)
                .get(MAGIC_AT.saturate()..)
                .unwrap_or_default();
            let magic = window.iter().position(|byte| *byte == 2);
            at = at.saturating_add(magic.unwrap_or(window.len()).saturate());
            if magic.is_some() {
                found = self
                    .intact_at(at)
                    .filter(|it| self.can_follow_hole(at, it))
                    .map(|header| (at, header));
                at += 1;
            }
        }
        (self.bytes.start, self.offsets.start) = match found {
            Some((at, header)) => (at, offsets_of(&header).start),
            None => (self.bytes.end, self.offsets.end),
        };
        Hole {
            bytes: position..self.bytes.start,
            offsets: first..self.offsets.start,
        }
    }

    /// Whether the batch leaves offsets for the hole before it, or its successor confirms that there are none. Zeros
    /// that end within a batch's base offset leave its checksum right.
    fn can_follow_hole(&mut self, position: u64, header: &AnyHeader) -> bool {
        let offsets = offsets_of(header);
        offsets.start > self.offsets.start
            || (end_of(header, position), offsets.end) == (self.bytes.end, self.offsets.end)
            || self
                .header_at(end_of(header, position))
                .is_some_and(|next| offsets_of(&next).start == offsets.end)
    }

    /// The header of the batch at `position`, if the batch is intact and its offsets are possible.
    pub(super) fn intact_at(&mut self, position: u64) -> Option<AnyHeader> {
        let header = self.header_at(position)?;
        let (offsets, end) = (offsets_of(&header), end_of(&header, position));
        let fits = self.offsets.start <= offsets.start
            && !offsets.is_empty()
            && offsets.end <= self.offsets.end;
        let is_huge = end - position > PLAUSIBLE_BYTES && end < self.bytes.end;
        if !fits || end > self.bytes.end || is_huge && self.header_at(end).is_none() {
            return None;
        }
        let expected = self.offsets.start;
        let bytes = self.read(position..end.saturating_add(HEADER_BYTES.saturate()));
        let (batch, rest) = AnyBatch::parse(bytes).ok()?;
        // No checksum covers the base offset. If it was raised, the batch overlaps the next one.
        let next = AnyHeader::parse(rest).ok().map(|it| offsets_of(&it).start);
        let least_end = expected.plus(offsets.end.0 - offsets.start.0);
        let overlaps = next.is_some_and(|next| (least_end..offsets.end).contains(&next));
        (!overlaps && batch.check_crc().is_ok()).then_some(header)
    }

    /// Whether no offset is missing after the batch at `position`.
    fn is_followed(&mut self, header: &AnyHeader, position: u64) -> bool {
        let next = self
            .header_at(end_of(header, position))
            .map(|it| offsets_of(&it).start);
        let next = next.unwrap_or(self.offsets.end);
        // The end of a quarantined file is unknown.
        next == offsets_of(header).end || next == Offset(i64::MAX)
    }

    fn header_at(&mut self, position: u64) -> Option<AnyHeader> {
        AnyHeader::parse(self.read(position..position.saturating_add(HEADER_BYTES.saturate()))).ok()
    }

    /// The bytes of a range, as far as it is within the walk.
    fn read(&mut self, range: Range<u64>) -> &[u8] {
        let (start, end) = (range.start, range.end.min(self.bytes.end));
        if start >= end {
            return &[];
        }
        if start < self.buffer_at
            || end > self.buffer_at.saturating_add(self.buffer.len().saturate())
        {
            let len = end.max(start + CHUNK).min(self.bytes.end) - start;
            self.buffer.clear();
            self.buffer_at = start;
            let read = self.file.read_at(&mut self.buffer, len.saturate(), start);
            read.expect("invariant: a tolerant file has no read errors");
        }
        let within: Range<usize> =
            (start - self.buffer_at).saturate()..(end - self.buffer_at).saturate();
        self.buffer.get(within).unwrap_or_default()
    }
}
