//! Ranges of a segment's file that are sent after the read that found them.
//!
//! The file stays open meanwhile, so neither retention nor the removal of the topic takes the bytes
//! away. A truncation may change them: it invalidates all ranges that were found before.

use std::{
    io,
    os::fd::BorrowedFd,
    sync::{
        Arc, Weak,
        atomic::{AtomicU64, Ordering},
    },
};

use ottla_wire::FileBytes;

use super::Segment;
use crate::fs::File;

/// The file of a segment, and how often the log was truncated when the range was found.
#[derive(Debug)]
pub(super) struct LogBytes {
    file: Arc<dyn File>,
    segment: Weak<Segment>,
    cuts: Arc<AtomicU64>,
    cuts_then: u64,
}

impl LogBytes {
    /// `cuts` counts the truncations of the log.
    pub(super) fn new(file: Arc<dyn File>, segment: &Arc<Segment>, cuts: &Arc<AtomicU64>) -> Self {
        Self {
            file,
            segment: Arc::downgrade(segment),
            cuts: Arc::clone(cuts),
            cuts_then: cuts.load(Ordering::Acquire),
        }
    }

    fn check_uncut(&self) -> io::Result<()> {
        if self.cuts.load(Ordering::Acquire) == self.cuts_then {
            return Ok(());
        }
        Err(io::Error::other("the log was cut off before all was sent"))
    }
}

impl FileBytes for LogBytes {
    fn read_at(&self, to: &mut Vec<u8>, max: usize, position: u64) -> io::Result<usize> {
        let before = to.len();
        let read = self.file.read_at(to, max, position);
        if !matches!(read, Ok(1..))
            && let Some(segment) = self.segment.upgrade()
        {
            segment.health.suspect();
        }
        let read = read?;
        // Checked after the copy, which a later truncation can no longer change.
        self.check_uncut().inspect_err(|_| to.truncate(before))?;
        Ok(read)
    }

    fn descriptor(&self) -> io::Result<Option<BorrowedFd<'_>>> {
        self.check_uncut()?;
        Ok(self.file.descriptor())
    }
}
