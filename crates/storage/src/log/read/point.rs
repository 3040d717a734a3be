//! The shortcut for reading one batch at a random offset: usually one read of the index and one of the segment.
//!
//! It gives up at anything unusual. The ordinary read then finds the batch, or reports the damage.

use std::io;

use bytes::Bytes;
use ottla_records::{BatchHeader, BatchView};
use ottla_types::{Offset, Saturate};

use crate::log::{Log, Segment, StorageError, append::scan_failed, index::OffsetEntry};

/// The index entries of one read, and the most such reads.
const WINDOW: usize = 24;
const ATTEMPTS: usize = 6;
/// A greater distance between two index entries suggests that each batch has its own.
const LARGE: u32 = 8 << 10;
/// The bytes that are read after the position of an entry: a small batch and the next header.
const MARGIN: u32 = 512;
/// The longest read, since the index may be damaged.
const READ_BYTES_MAX: u32 = 1 << 20;

impl Log {
    /// The intact batch with `offset`, if the index leads to it.
    pub(super) fn read_point(&self, offset: Offset) -> Result<Option<Bytes>, StorageError> {
        self.consistently(|view| {
            let index = view.floor(offset);
            match view.segments.get(index) {
                Some(segment)
                    if (self.tiering().local_start_offset()..view.end).contains(&offset)
                        && segment.health.floor(offset.0).is_none() =>
                {
                    segment
                        .read_point(offset, view.end_of(index))
                        .map_err(|error| scan_failed(segment, error.into()))
                }
                _ => Ok(None),
            }
        })
    }
}

impl Segment {
    fn read_point(&self, offset: Offset, end: Offset) -> io::Result<Option<Bytes>> {
        let Some([before, at, after]) =
            self.entries_around(self.relative(offset.0), self.relative(end.0))?
        else {
            return Ok(None);
        };
        let (from, to) = match at.position.saturating_sub(before.position) {
            LARGE.. => (at, after),
            _ if at.relative == self.relative(offset.0) => (at, after),
            _ => (before, at),
        };
        let len = to.position.saturating_sub(from.position);
        if len > READ_BYTES_MAX {
            return Ok(None);
        }
        let mut data = Vec::new();
        self.log()?
            .read_at(&mut data, (len + MARGIN).saturate(), from.position.into())?;
        let data = Bytes::from(data);
        let indexed = Offset(self.base()).plus(from.relative.into());
        Ok(intact_batch(&data, indexed, offset).map(|it| data.slice_ref(it)))
    }

    /// The first index entry at or after `relative`, between its neighbours. The file is searched by interpolation.
    fn entries_around(&self, relative: u32, end: u32) -> io::Result<Option<[OffsetEntry; 3]>> {
        let around = |entries: &[OffsetEntry]| {
            let before = entries
                .partition_point(|it| it.relative < relative)
                .checked_sub(1)?;
            entries.get(before..)?.first_chunk().copied()
        };
        let end = match self.offsets.lock().tail() {
            tail @ [first, ..] if first.relative < relative => return Ok(around(tail)),
            tail => tail.first().map_or(end, |it| it.relative),
        };
        let disk = self.open_offsets()?;
        // Each bound is the number of an entry, and its offset.
        let (mut low, mut high) = ((0, 0), (disk.count, end));
        for _ in 0..ATTEMPTS {
            let count: u64 = high.0.saturating_sub(low.0).saturate();
            let [part, whole] = [relative, high.1].map(|it| u64::from(it.saturating_sub(low.1)));
            let step: usize = (count.saturating_mul(part) / whole.max(1)).saturate();
            let start = (low.0 + step).min(disk.count).saturating_sub(WINDOW / 2);
            let entries = disk.entries(start, WINDOW.min(disk.count - start))?;
            match (around(&entries), entries.first(), entries.last()) {
                (None, Some(first), _) if relative <= first.relative && start > 0 => {
                    high = (start, first.relative)
                }
                (None, Some(first), Some(last))
                    if relative > first.relative && start + WINDOW < disk.count =>
                {
                    low = (start + WINDOW - 1, last.relative)
                }
                (found, ..) => return Ok(found),
            }
        }
        Ok(None)
    }
}

/// The batch with `offset`. No checksum covers a base offset, so the first batch must end at `indexed`, and none may overlap the next.
fn intact_batch(mut data: &[u8], indexed: Offset, offset: Offset) -> Option<&[u8]> {
    let mut next = BatchHeader::parse(data)
        .ok()
        .filter(|it| it.last_offset() == indexed)?
        .base_offset();
    loop {
        let (batch, rest) = BatchView::parse(data)
            .ok()
            .filter(|it| (next..=offset).contains(&it.0.base_offset()))?;
        (next, data) = (batch.next_offset(), rest);
        if offset < next {
            let is_intact =
                BatchHeader::parse(rest).ok()?.base_offset() >= next && batch.check_crc().is_ok();
            return is_intact.then(|| batch.bytes());
        }
    }
}
