//! [`Activity`]: lets the frequent tasks of a broker pass over idle partitions, with one load for each.
//!
//! A1  whoever changes an offset that the checkpoint files have calls [`Partition::note_activity`] afterwards
//! A2  a partition is active for as long as it is busy, for example while it appends, syncs or waits for its followers

use std::sync::atomic::{AtomicBool, Ordering};

use super::Partition;

/// Whether a partition may have changed since the last checkpoint of its log directory.
#[derive(Debug)]
pub(super) struct Activity(AtomicBool);

impl Default for Activity {
    fn default() -> Self {
        Self(AtomicBool::new(true))
    }
}

impl Partition {
    pub(crate) fn note_activity(&self) {
        self.activity.0.store(true, Ordering::Release);
    }

    pub(crate) fn is_active(&self) -> bool {
        self.activity.0.load(Ordering::Acquire)
    }

    /// Whether the partition is idle and ends at offset 0, so that only retention and the comparison with its files have to visit its log.
    pub(crate) fn is_unused(&self) -> bool {
        !self.is_active() && self.log_end.load(Ordering::Acquire) == 0
    }

    /// Ends the activity, unless the partition is busy. The caller reads the offsets for a checkpoint afterwards.
    pub(crate) fn rest(&self) {
        // The second check finds work that has begun since the first, and whose note the swap has overwritten.
        if !self.is_busy() && self.activity.0.swap(false, Ordering::AcqRel) && self.is_busy() {
            self.note_activity();
        }
    }

    fn is_busy(&self) -> bool {
        let log = self.log.load();
        self.is_appending()
            || self.is_syncing()
            || self.high_watermark().0 < self.log_end.load(Ordering::Acquire)
            || self.unstored_cut().is_some()
            || log.is_written.load(Ordering::Relaxed)
            // The tasks of tiered storage move the start of such a log.
            || log.log.tiering().is_tiered()
    }
}
