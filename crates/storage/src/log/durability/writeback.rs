//! Early writeback of unsynced appends. It makes nothing durable, but leaves less for the next sync.

use crate::log::Log;

impl Log {
    /// Starts writeback of the unsynced bytes for which it has not started, without waiting for it. `next` gets the number of
    /// bytes that are left, and returns how many are written next.
    pub fn begin_writing(&self, mut next: impl FnMut(u64) -> u64) {
        let view = self.view();
        let first = view.floor(self.synced_end_offset().plus(-1));
        for (index, segment) in view.segments.iter().enumerate().skip(first) {
            let (mut from, to) = (segment.written(), view.size_of(index));
            // A file that cannot be opened now is written when it is synced.
            let Some(_open) = (from < to).then(|| segment.log().ok()).flatten() else {
                continue;
            };
            while from < to {
                from += next(to - from).clamp(1, to - from);
                segment.begin_writing(from);
            }
        }
    }

    /// Like [`Self::begin_writing`], but opens no file, and skips the last pages, which appends still change.
    pub fn write_behind(&self) {
        /// A multiple of every page size.
        const PAGES: u64 = 64 << 10;
        let view = self.view();
        let first = view.floor(self.synced_end_offset().plus(-1));
        for (index, segment) in view.segments.iter().enumerate().skip(first) {
            segment.begin_writing(view.size_of(index) / PAGES * PAGES);
        }
    }
}
