//! [`StoredSegments`]: the files of a log that is not open, as the recovery of the journal needs them.

use std::{io, path::Path, sync::Arc};

use ottla_records::AnyHeader;
use ottla_types::Offset;

use super::{
    damage::walk::{Item, Walk},
    index::{Entry, OffsetEntry},
    segment_list::file::StoredList,
};
use crate::{
    file_names::{self, Kind},
    fs::{File, FileSystem},
};

pub(crate) struct StoredSegments<'a> {
    fs: &'a dyn FileSystem,
    dir: &'a Path,
}

impl<'a> StoredSegments<'a> {
    pub(crate) const fn new(fs: &'a dyn FileSystem, dir: &'a Path) -> Self {
        Self { fs, dir }
    }

    /// The position of a valid batch before `position` in `file`, the segment at `base`; 0 if its index names none.
    pub(crate) fn floor(&self, base: i64, position: u64, file: &Arc<dyn File>) -> u64 {
        // Without its index, the segment is read from its start.
        let index = self
            .fs
            .read(&file_names::path(self.dir, base, Kind::OffsetIndex));
        let index = index.unwrap_or_default();
        let (entries, _) = index.as_chunks::<{ OffsetEntry::SIZE }>();
        let floor = entries
            .iter()
            .filter_map(|it| OffsetEntry::decode(it))
            .map(|it| u64::from(it.position))
            .filter(|it| *it < position)
            .max();
        let mut walk = Walk::of(
            Arc::clone(file),
            0..position,
            Offset(base)..Offset(i64::MAX),
        );
        floor
            .filter(|it| walk.intact_at(*it).is_some())
            .unwrap_or(0)
    }

    /// Whether the segment list shows that the segment at `base`, whose file has `len` bytes, needs none up to the position `end`:
    /// it is complete, compaction has rewritten it, or an earlier segment has its offsets.
    pub(crate) fn is_complete(&self, base: i64, len: Option<u64>, end: u64) -> io::Result<bool> {
        let list = match StoredList::read(self.fs, self.dir) {
            Err(fault) if fault.kind() == io::ErrorKind::NotFound => return Ok(false),
            read => read.map_err(|fault| io::Error::new(fault.kind(), fault))?,
        };
        let line = list.entries.range(..=base).next_back().map(|it| it.1);
        Ok(line
            .filter(|it| base < it.next && !it.is_short)
            .is_some_and(|it| {
                it.base < base || it.is_compacted && len == Some(it.size) || it.size < end
            }))
    }

    /// Passes the position, the header and the bytes of each valid batch from the position `from` on to `visit`, until that returns false.
    pub(crate) fn visit(
        file: &Arc<dyn File>,
        from: u64,
        mut visit: impl FnMut(u64, &AnyHeader, &[u8]) -> bool,
    ) -> io::Result<()> {
        let mut walk = Walk::of(
            Arc::clone(file),
            from..file.len()?.max(from),
            Offset(0)..Offset(i64::MAX),
        );
        while let Some(item) = walk.next() {
            if let Item::Batch(position, batch) = item
                && !visit(position, &batch.header(), batch.bytes())
            {
                break;
            }
        }
        Ok(())
    }
}
