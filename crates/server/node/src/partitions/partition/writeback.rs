//! Steady writeback of appends that wait for no sync, such as those with `acks=1`.
//!
//! Otherwise a checkpoint or the kernel would write them in one burst, behind which all synced writes on the disk
//! wait. Writeback makes nothing durable.
//!
//! Producers can be faster than the disk. While synced writes use the same volume, the responses of a partition with
//! a backlog therefore wait for its writeback. Appends, fetches and followers never wait for it.

use std::{
    collections::BTreeSet,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
};

use ottla_types::{Mono, RequestToken};
use parking_lot::Mutex;

use super::{Acks, Partition};
use crate::{
    partitions::output::{DiskTask, Output},
    support::with_causes,
};

/// Writeback starts whenever a log has grown by this many bytes.
const STEP_BYTES: u64 = 512 << 10;

/// A log that has grown by this many bytes before its writeback could start is ahead of the disk.
const BACKLOG_BYTES: u64 = 2 << 20;

/// The progress of a log's writeback.
#[derive(Debug)]
pub(super) struct WritebackMark {
    /// The size of the log when its last writeback started.
    size: AtomicU64,
    /// Whether a task is queued. A slow disk has at most one for each partition.
    is_queued: AtomicBool,
    /// The requests to wake when a task ends. One is added only while a task is queued, so none is left behind.
    waiting: Mutex<BTreeSet<RequestToken>>,
}

impl WritebackMark {
    pub(super) const fn new(size: u64) -> Self {
        Self {
            size: AtomicU64::new(size),
            is_queued: AtomicBool::new(false),
            waiting: Mutex::new(BTreeSet::new()),
        }
    }
}

impl Partition {
    /// Orders a writeback if one is due. To be called after an append that orders no sync.
    pub(super) fn request_writeback(self: &Arc<Self>, out: &mut Vec<Output>) {
        let mark = &self.writeback_mark;
        // Retention and truncation shrink the log, and then the mark has to follow.
        if self.size_bytes().abs_diff(mark.size.load(Relaxed)) >= STEP_BYTES
            && !mark.is_queued.swap(true, Relaxed)
        {
            out.push(DiskTask::optional(self, |_, partition, _, out| {
                partition.write_back(out);
            }));
        }
    }

    fn write_back(self: &Arc<Self>, out: &mut Vec<Output>) {
        let (log, mark) = (self.log(), &self.writeback_mark);
        mark.size.store(log.size(), Relaxed);
        mark.is_queued.store(false, Relaxed);
        if let Err(error) = log.write_behind_in_steps() {
            tracing::error!(
                "{} cannot be written to disk: {}",
                self.name(),
                with_causes(&error)
            );
            self.report_log_failure(out);
        }
        let waiting = std::mem::take(&mut *mark.waiting.lock());
        out.extend(waiting.into_iter().map(Output::Wake));
    }

    /// Whether a write with `acks` is synced before it is acknowledged.
    pub(crate) fn syncs_for(&self, acks: Acks) -> bool {
        acks == Acks::All && self.config.load().acks_all_sync
    }

    /// Notes that a producer's synced write is acknowledged.
    pub(crate) fn note_synced_write(&self, now: Mono) {
        self.log.load().space.volume().synced_traffic.note(now);
    }

    /// Whether the log grows faster than it is written back.
    pub(crate) fn is_ahead_of_disk(&self) -> bool {
        let mark = &self.writeback_mark;
        mark.is_queued.load(Relaxed)
            && self.size_bytes().saturating_sub(mark.size.load(Relaxed)) >= BACKLOG_BYTES
    }

    /// Whether producers' synced writes steadily use the log's volume.
    pub(crate) fn is_beside_synced_writes(&self, now: Mono) -> bool {
        self.log.load().space.volume().synced_traffic.is_steady(now)
    }

    /// Registers a request to be woken when a writeback ends. Returns `false` if the log is not ahead of the disk.
    pub(crate) fn wait_for_writeback(&self, token: RequestToken) -> bool {
        let mut waiting = self.writeback_mark.waiting.lock();
        self.is_ahead_of_disk() && waiting.insert(token)
    }

    /// Ends the wait of a request. Returns `false` if a writeback has ended it already.
    pub(crate) fn stop_waiting_for_writeback(&self, token: RequestToken) -> bool {
        self.writeback_mark.waiting.lock().remove(&token)
    }
}
