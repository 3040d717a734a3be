//! The facts about a segment that its own files do not show.

use std::sync::atomic::{AtomicU8, AtomicU32, Ordering};

use ottla_types::Saturate;

use super::file::ListEntry;
use crate::log::Segment;

/// A fact about a closed segment.
#[derive(Clone, Copy, Debug)]
pub(in crate::log) enum Mark {
    /// The segment is durable, and belongs in the list.
    Listed = 1,
    /// The cleaner has processed the segment, so a gap at its end is no loss.
    Compacted = 2,
    /// The file was missing or too short, so a gap at its end is a hole.
    Short = 4,
}

/// The marks of one segment.
#[derive(Debug)]
pub(in crate::log) struct Marks {
    flags: AtomicU8,
    /// The length of the prefix that may have empty batches which Apache Kafka would not have written.
    unhealed: AtomicU32,
}

impl Marks {
    /// The marks of a segment that has `size` bytes of unknown origin.
    pub(in crate::log) fn new(size: u64) -> Self {
        Self {
            flags: AtomicU8::new(0),
            unhealed: AtomicU32::new(size.saturate()),
        }
    }

    pub(in crate::log) fn has(&self, mark: Mark) -> bool {
        self.flags.load(Ordering::Acquire) & mark as u8 != 0
    }

    pub(in crate::log) fn set(&self, mark: Mark) {
        self.set_if(mark, true);
    }

    pub(in crate::log) fn set_if(&self, mark: Mark, holds: bool) {
        match holds {
            true => self.flags.fetch_or(mark as u8, Ordering::AcqRel),
            false => self.flags.fetch_and(!(mark as u8), Ordering::AcqRel),
        };
    }

    /// Clears the marks of a segment that becomes the active one again.
    pub(in crate::log) fn reopen(&self) {
        self.flags.store(0, Ordering::Release);
    }

    /// Whether the bytes from `position` on are known to have no surplus empty batch.
    pub(in crate::log) fn is_healed_from(&self, position: u64) -> bool {
        position >= self.unhealed.load(Ordering::Acquire).into()
    }

    /// Sets the length of the prefix that may have surplus empty batches.
    pub(in crate::log) fn set_unhealed(&self, bytes: u64) {
        self.unhealed.store(bytes.saturate(), Ordering::Release);
    }

    /// Notes that the cleaner has written the segment, or has found nothing to remove from it.
    pub(in crate::log) fn note_cleaned(&self) {
        self.set(Mark::Compacted);
        self.set_unhealed(0);
    }
}

impl Segment {
    /// The line of this segment, which is followed by the segment at `next`.
    pub(in crate::log) fn list_entry(&self, next: i64) -> ListEntry {
        ListEntry {
            base: self.base(),
            next,
            size: self.size(),
            is_compacted: self.marks.has(Mark::Compacted),
            is_healed: self.marks.is_healed_from(0),
            is_short: self.marks.has(Mark::Short),
            is_replacing: false,
        }
    }

    /// Takes the marks from the segment's line, which describes its file.
    pub(in crate::log) fn restore_marks(&self, entry: &ListEntry) {
        if entry.is_start() || self.size() != entry.size && !entry.is_short {
            return;
        }
        self.marks.set(Mark::Listed);
        self.marks.set_if(Mark::Short, entry.is_short);
        self.marks.set_if(Mark::Compacted, entry.is_compacted);
        if entry.is_healed {
            self.marks.set_unhealed(0);
        }
    }
}
