//! The log start offset that survives a crash.
//!
//! DeleteRecords is answered by this offset, and a follower reports no other to its leader.

use std::sync::{
    Arc,
    atomic::{AtomicBool, AtomicI64, Ordering},
};

use ottla_types::Offset;

use super::Partition;
use crate::partitions::{Output, output::DiskTask};

#[derive(Debug)]
pub(super) struct StoredStart {
    offset: AtomicI64,
    /// Whether a checkpoint is ordered, or has failed and is left to the periodic one.
    is_ordered: AtomicBool,
    /// Whether a checkpoint has listed the log as tiered. That entry outlasts a loss of the topic's settings.
    has_tiered_entry: AtomicBool,
}

impl StoredStart {
    pub(super) const fn new(offset: Offset) -> Self {
        Self {
            offset: AtomicI64::new(offset.0),
            is_ordered: AtomicBool::new(false),
            has_tiered_entry: AtomicBool::new(false),
        }
    }
}

impl Partition {
    pub(crate) fn stored_start(&self) -> Offset {
        Offset(self.stored_start.offset.load(Ordering::SeqCst))
    }

    /// To be called under the lock of the checkpoint files, after they were written.
    pub(crate) fn note_stored_start(&self, offset: Offset) {
        self.stored_start.offset.store(offset.0, Ordering::SeqCst);
        self.stored_start.is_ordered.store(false, Ordering::SeqCst);
    }

    /// Whether the log is tiered, and the checkpoint file may not show that.
    pub(crate) fn lacks_tiered_entry(&self) -> bool {
        self.log().tiering().is_tiered()
            && !self.stored_start.has_tiered_entry.load(Ordering::SeqCst)
    }

    pub(crate) fn note_tiered_entry(&self, has_entry: bool) {
        self.stored_start
            .has_tiered_entry
            .store(has_entry, Ordering::SeqCst);
    }

    pub(crate) fn has_unstored_start(&self) -> bool {
        self.stored_start() < self.log().log_start_offset() || self.lacks_tiered_entry()
    }

    /// Orders a checkpoint if the log start has risen. Returns whether it has.
    pub(crate) fn store_start(self: &Arc<Self>, out: &mut Vec<Output>) -> bool {
        let has_risen = self.has_unstored_start();
        if has_risen && !self.stored_start.is_ordered.swap(true, Ordering::SeqCst) {
            out.push(DiskTask::urgent(self, |hosted, partition, now, out| {
                partition
                    .stored_start
                    .is_ordered
                    .store(false, Ordering::SeqCst);
                if !hosted.store_log_start(now, partition, out) {
                    partition
                        .stored_start
                        .is_ordered
                        .store(true, Ordering::SeqCst);
                }
            }));
        }
        has_risen
    }
}
