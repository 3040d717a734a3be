//! Steady writeback of appends that wait for no sync, such as those with `acks=1`.
//!
//! Otherwise a checkpoint or the kernel would write them in one burst, behind which all synced writes on the disk
//! wait. Writeback makes nothing durable.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering::Relaxed},
};

use super::Partition;
use crate::{
    partitions::output::{DiskTask, Output},
    support::with_causes,
};

/// Writeback starts whenever a log has grown by this many bytes.
const STEP_BYTES: u64 = 512 << 10;

/// The value of [`WritebackMark`] while a task is queued, so that a slow disk has at most one for each partition.
const QUEUED: u64 = u64::MAX;

/// The size of a log when its last writeback started.
#[derive(Debug)]
pub(super) struct WritebackMark(AtomicU64);

impl WritebackMark {
    pub(super) const fn new(size: u64) -> Self {
        Self(AtomicU64::new(size))
    }
}

impl Partition {
    /// Orders a writeback if one is due. To be called after an append that orders no sync.
    pub(super) fn request_writeback(self: &Arc<Self>, out: &mut Vec<Output>) {
        let size = self.size_bytes();
        // Retention and truncation shrink the log, and then the mark has to follow.
        let queue =
            |mark: u64| (mark != QUEUED && size.abs_diff(mark) >= STEP_BYTES).then_some(QUEUED);
        if self
            .writeback_mark
            .0
            .fetch_update(Relaxed, Relaxed, queue)
            .is_ok()
        {
            out.push(DiskTask::optional(self, |_, partition, _, out| {
                let log = partition.log();
                partition.writeback_mark.0.store(log.size(), Relaxed);
                if let Err(error) = log.write_behind_in_steps() {
                    tracing::error!(
                        "{} cannot be written to disk: {}",
                        partition.name(),
                        with_causes(&error)
                    );
                    partition.report_log_failure(out);
                }
            }));
        }
    }
}
