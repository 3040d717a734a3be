//! The unfinished replays and iterators of a log, which limit its compaction.
//!
//! Such a reader stops at a fixed offset. It would miss a key whose record was removed in favour of one after that offset.

use std::{
    ops::Range,
    sync::{Arc, Weak},
};

use ottla_types::Offset;
use parking_lot::Mutex;

use super::Log;

/// The offsets of each registered reader.
#[derive(Debug, Default)]
pub(super) struct Readers(Mutex<Vec<Weak<Range<Offset>>>>);

/// The limits of a compaction. Without readers, both are the highest offset.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReaderLimits {
    /// Tombstones from this offset on must stay.
    pub(super) keep_from: Offset,
    /// Records from this offset on must not replace earlier ones.
    pub(crate) end: Offset,
}

impl Log {
    /// Returns the offsets from `from` to the end of the log. Compaction respects their reader until the result is dropped.
    pub(crate) fn register_reader(&self, from: Offset) -> Arc<Range<Offset>> {
        let mut readers = self.published.readers.0.lock();
        // The end is read under the lock, so a compaction that does not see this reader ends no later.
        let offsets = Arc::new(from..self.log_end_offset());
        readers.retain(|it| it.strong_count() > 0);
        if !offsets.is_empty() {
            readers.push(Arc::downgrade(&offsets));
        }
        offsets
    }

    pub(crate) fn reader_limits(&self) -> ReaderLimits {
        let (mut keep_from, mut end) = (Offset(i64::MAX), Offset(i64::MAX));
        let readers = self.published.readers.0.lock();
        for offsets in readers.iter().filter_map(Weak::upgrade) {
            (keep_from, end) = (keep_from.min(offsets.start), end.min(offsets.end));
        }
        ReaderLimits { keep_from, end }
    }
}
