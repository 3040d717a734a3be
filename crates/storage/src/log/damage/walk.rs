//! [`Walk`]: the intact batches of a file, and the holes between them.

use std::{cell::Cell, io, ops::Range, sync::Arc};

use bytes::Bytes;
use ottla_records::{AnyBatch, AnyHeader, BatchError, BatchView, crc32c};
use ottla_types::{LeaderEpoch, Offset, Saturate};

use super::{
    Hole,
    tolerant::{FILLER, TolerantFile},
};
use crate::{
    fs::File,
    log::{Segment, scan::ScanError, segment_list::Mark},
};

/// Enough bytes for the header of a batch of any format.
pub(in crate::log) const HEADER_BYTES: usize = 61;
const MAGIC_AT: u64 = 16;
/// The position in a batch of the first byte that its checksum covers.
pub(in crate::log) const CRC_COVERS_FROM: u64 = 21;
/// The size of a read. Writes to the same disk may have to wait for one.
const CHUNK: u64 = 256 << 10;
/// A larger batch is read only if another one follows it, since its size may be the damage. No append to an event log is larger.
const PLAUSIBLE_BYTES: u64 = 64 << 20;
/// The size of a read through the page cache, which fits the processor's cache.
const CACHED_CHUNK: u64 = 64 << 10;
/// A thread keeps no larger buffer.
const MOST_KEPT: usize = 5 << 18;

thread_local! {
    /// The buffer of the last walk. A new one for each fetch would cost as much in page faults as the check itself.
    static BUFFER: Cell<Vec<u8>> = const { Cell::new(Vec::new()) };
}

pub(in crate::log) enum Item<'a> {
    /// An intact batch at this position.
    Batch(u64, AnyBatch<'a>),
    Hole(Hole),
}

/// The way in which a hole has nothing that could be rescued.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::log) enum Absence {
    /// It has only zeros, or no bytes.
    Blank,
    /// The file ends within its first batch, or a repair has marked the place of batches that it did not get.
    Cut,
}

#[derive(Debug)]
pub(in crate::log) struct Walk {
    pub(super) file: TolerantFile,
    /// The bytes that are left, and the offsets that their batches can have.
    pub(in crate::log) bytes: Range<u64>,
    pub(in crate::log) offsets: Range<Offset>,
    buffer: Vec<u8>,
    buffer_at: u64,
    /// Bytes of the file that the caller has read, and their position.
    given: Bytes,
    given_at: u64,
    chunk: u64,
    /// Whether the offsets after the last batch are a hole.
    pub(in crate::log) is_short: bool,
    /// Whether the last batch had message format 2, after which no older one is expected.
    has_current_format: bool,
}

impl Drop for Walk {
    fn drop(&mut self) {
        if self.buffer.capacity() <= MOST_KEPT {
            self.buffer.clear();
            // A thread that is exiting frees the buffer.
            let _is_kept = BUFFER
                .try_with(|it| it.set(std::mem::take(&mut self.buffer)))
                .is_ok();
        }
    }
}

impl Segment {
    /// A walk over the whole segment, which ends at the offset `end`. A missing end is a hole.
    pub(in crate::log) fn walk(&self, end: Offset) -> io::Result<Walk> {
        let mut walk = Walk::new(
            TolerantFile::new(self.log())?,
            0..self.size(),
            Offset(self.base())..end,
        );
        walk.is_short =
            self.marks.has(Mark::Short) || self.health.next_hole(end.plus(-1)).is_some();
        Ok(walk)
    }
}

/// The offsets of a batch. A legacy header has only the last one.
pub(crate) fn offsets_of(header: &AnyHeader) -> Range<Offset> {
    let end = Offset(header.last_offset().0.saturating_add(1));
    match header {
        AnyHeader::V2(header) => header.base_offset()..end,
        AnyHeader::Legacy(_) => header.last_offset()..end,
    }
}

pub(crate) fn epoch_of(header: &AnyHeader) -> Option<LeaderEpoch> {
    match header {
        AnyHeader::V2(header) => Some(header.partition_leader_epoch()),
        AnyHeader::Legacy(_) => None,
    }
}

fn end_of(header: &AnyHeader, position: u64) -> u64 {
    position.saturating_add(header.size_in_bytes().saturate())
}

impl Walk {
    pub(super) fn new(file: TolerantFile, bytes: Range<u64>, offsets: Range<Offset>) -> Self {
        Self {
            file,
            bytes,
            offsets,
            buffer: BUFFER.take(),
            buffer_at: 0,
            given: Bytes::new(),
            given_at: 0,
            chunk: CHUNK,
            is_short: false,
            has_current_format: false,
        }
    }

    /// A walk through the page cache.
    pub(in crate::log) fn of(
        file: Arc<dyn File>,
        bytes: Range<u64>,
        offsets: Range<Offset>,
    ) -> Self {
        let mut walk = Self::new(TolerantFile::of(file), bytes, offsets);
        walk.chunk = CACHED_CHUNK;
        walk
    }

    /// Makes a new walk take the bytes at `position` from `bytes` instead of the file.
    pub(in crate::log) fn use_bytes(&mut self, position: u64, bytes: Bytes) {
        (self.given_at, self.given) = (position, bytes);
    }

    /// Whether the disk has refused a read.
    pub(in crate::log) fn has_failed(&self) -> bool {
        self.file.has_failed()
    }

    /// Reads ahead by at most `bytes`.
    pub(in crate::log) fn limit_reads(&mut self, bytes: u64) {
        self.chunk = self.chunk.min(bytes.max(4096));
    }

    pub(in crate::log) fn next(&mut self) -> Option<Item<'_>> {
        let position = self.bytes.start;
        if self.bytes.is_empty() && (!self.is_short || self.offsets.is_empty()) {
            return None;
        }
        Some(match self.intact_at(position) {
            Some(header) => Item::Batch(position, self.pass(&header)),
            None => Item::Hole(self.skip_hole()),
        })
    }

    /// The next batch. At a hole, the walk stays where it is.
    pub(in crate::log) fn next_intact(&mut self) -> Option<AnyBatch<'_>> {
        let header = self.intact_at(self.bytes.start)?;
        Some(self.pass(&header))
    }

    /// Passes the intact batches that are in the buffer, begin before the position `end`, follow each other without a gap, and
    /// satisfy `is_wanted`. This is much cheaper than [`Self::next_intact`] for small batches.
    pub(in crate::log) fn pass_run(
        &mut self,
        end: u64,
        mut is_wanted: impl FnMut(&BatchView<'_>) -> bool,
    ) {
        let from = |bytes_at: u64| Some(self.bytes.start.checked_sub(bytes_at)?.saturate());
        let given = from(self.given_at).and_then(|it: usize| self.given.get(it..));
        let buffered = from(self.buffer_at).and_then(|it: usize| self.buffer.get(it..));
        let mut rest = given
            .filter(|it| !it.is_empty())
            .or(buffered)
            .unwrap_or_default();
        while self.bytes.start < end
            && let Ok((batch, later)) = BatchView::parse(rest)
        {
            let (next, len): (_, u64) = (batch.next_offset(), batch.bytes().len().saturate());
            let fits = batch.base_offset() == self.offsets.start
                && self.offsets.start < next
                && next <= self.offsets.end
                && self.bytes.start + len <= self.bytes.end;
            if !fits || batch.check_crc().is_err() || !is_wanted(&batch) {
                return;
            }
            self.bytes.start += len;
            (self.offsets.start, self.has_current_format, rest) = (next, true, later);
        }
    }

    /// Steps over the intact batch with this header.
    fn pass(&mut self, header: &AnyHeader) -> AnyBatch<'_> {
        let position = self.bytes.start;
        self.bytes.start = end_of(header, position);
        self.offsets.start = offsets_of(header).end;
        self.has_current_format = matches!(header, AnyHeader::V2(_));
        let parsed = AnyBatch::parse(self.read(position..self.bytes.start));
        parsed
            .expect("invariant: the checked batch is in the buffer")
            .0
    }

    /// The reason why the next batch is not intact.
    pub(in crate::log) fn error(&mut self) -> ScanError {
        if self.file.has_failed() {
            return io::Error::other("the disk has refused a read").into();
        }
        let position = self.bytes.start;
        let size = self
            .header_at(position)
            .map_or(HEADER_BYTES, |it| it.size_in_bytes());
        let bytes = self.read(position..position + PLAUSIBLE_BYTES.min(size.saturate()));
        let error = AnyBatch::parse(bytes).and_then(|it| it.0.check_crc()).err();
        ScanError::Bad {
            position,
            error: error.unwrap_or_else(|| BatchError::Size {
                size: size.saturate(),
            }),
        }
    }

    /// Skips the current batch, and everything up to the next intact one.
    pub(in crate::log) fn skip_hole(&mut self) -> Hole {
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
        let may_be_legacy = !self.has_current_format;
        while found.is_none() && at + MAGIC_AT < self.bytes.end {
            let window = self.read(at..at + 4096);
            let mut fronts = window.windows((MAGIC_AT + 1).saturate());
            let count = fronts.len();
            // Preallocated space can be a gigabyte of zeros.
            if window == [0; 4096] {
                at = at.saturating_add(count.saturate());
                continue;
            }
            let magic = fronts.position(|it| match it {
                [.., 2] => true,
                // The size rules out zeroed bytes.
                [.., 0 | 1] => may_be_legacy && it[8] == 0 && it[9..12] != [0; 3],
                _ => false,
            });
            at = at.saturating_add(magic.unwrap_or(count).saturate());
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

    /// Tells a hole whose batches are absent from one whose bytes are present but damaged.
    pub(in crate::log) fn absence(&mut self, hole: &Hole) -> Option<Absence> {
        let Range { start, end } = hole.bytes;
        let is_last = end == self.bytes.end;
        let mut has_only = |byte: u8| {
            let mut steps = (start..end).step_by(CHUNK.saturate());
            steps.all(|at| {
                let mut blocks = self.read(at..end.min(at + CHUNK)).chunks(4096);
                blocks.all(|it| [byte; 4096].starts_with(it))
            })
        };
        let absence = if has_only(0) {
            Some(Absence::Blank)
        } else if has_only(FILLER) {
            Some(Absence::Cut)
        } else {
            let is_cut = match self.header_at(start) {
                // If only the length field is damaged, the checksum matches the rest of the file.
                Some(AnyHeader::V2(it)) => {
                    is_last
                        && end < end_of(&AnyHeader::V2(it), start)
                        && end - start <= PLAUSIBLE_BYTES
                        && crc32c(self.read(start + CRC_COVERS_FROM..end)) != it.crc()
                }
                Some(legacy) => is_last && end < end_of(&legacy, start),
                None => is_last && end - start < HEADER_BYTES as u64,
            };
            is_cut.then_some(Absence::Cut)
        };
        absence.filter(|_| !self.file.has_failed())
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
    pub(in crate::log) fn intact_at(&mut self, position: u64) -> Option<AnyHeader> {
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

    /// Whether the batch at `position` begins by `offset`, and is followed without a gap.
    pub(in crate::log) fn is_confirmed(&mut self, position: u64, offset: Offset) -> bool {
        let Some(header) = self
            .header_at(position)
            .filter(|it| offsets_of(it).start <= offset)
        else {
            return false;
        };
        let end = end_of(&header, position);
        if end - position <= PLAUSIBLE_BYTES {
            // The batch is needed next, so it is read together with the following header.
            self.read(position..end.saturating_add(HEADER_BYTES.saturate()));
        }
        self.is_followed(&header, position)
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

    pub(in crate::log) fn header_at(&mut self, position: u64) -> Option<AnyHeader> {
        AnyHeader::parse(self.read(position..position.saturating_add(HEADER_BYTES.saturate()))).ok()
    }

    /// The bytes of a range, as far as it is within the walk.
    pub(in crate::log) fn read(&mut self, range: Range<u64>) -> &[u8] {
        let (start, end) = (range.start, range.end.min(self.bytes.end));
        if start >= end {
            return &[];
        }
        let given_end = self.given_at.saturating_add(self.given.len().saturate());
        if (self.given_at..given_end).contains(&start) {
            let [from, to]: [usize; 2] = [start, end].map(|it| (it - self.given_at).saturate());
            if end <= given_end {
                return self.given.get(from..to).unwrap_or_default();
            }
            // The buffer continues the given bytes, so that a batch looks the same in every read.
            if self.buffer.is_empty() || !(self.given_at..=start).contains(&self.buffer_at) {
                self.buffer.clear();
                self.buffer
                    .extend_from_slice(self.given.get(from..).unwrap_or_default());
                self.buffer_at = start;
            }
        }
        let buffered_end = self.buffer_at.saturating_add(self.buffer.len().saturate());
        if start < self.buffer_at || end > buffered_end {
            let from = if (self.buffer_at..buffered_end).contains(&start) {
                buffered_end
            } else {
                start
            };
            let kept: usize = (from - start).saturate();
            self.buffer.drain(..self.buffer.len() - kept);
            self.buffer_at = start;
            let len = (end.max(start + self.chunk).min(self.bytes.end) - from).saturate();
            self.buffer.reserve_exact(len);
            let read = self.file.read_at(&mut self.buffer, len, from);
            read.expect("invariant: a tolerant file has no read errors");
        }
        let within: Range<usize> =
            (start - self.buffer_at).saturate()..(end - self.buffer_at).saturate();
        self.buffer.get(within).unwrap_or_default()
    }
}
