//! [`Preallocated`]: the blocks beyond the ends of the growing segments on an XFS volume, which count as free.

use std::sync::{Arc, Weak};

use ottla_storage::broker::Balance;
use parking_lot::Mutex;

use super::PartitionLog;

#[derive(Debug, Default)]
pub(super) struct Preallocated {
    /// The logs that this process has appended to.
    logs: Mutex<Vec<Weak<PartitionLog>>>,
    latest: Mutex<Option<Count>>,
}

/// The outcome of a pass over the logs.
#[derive(Clone, Copy, Debug)]
struct Count {
    bytes: u64,
    /// The free bytes that the file system reported, and the bytes claimed since the start, at that time.
    free: u64,
    claimed: u64,
}

impl Preallocated {
    pub(super) fn add(&self, log: &Arc<PartitionLog>) {
        self.logs.lock().push(Arc::downgrade(log));
    }

    /// Forgets the closed logs, and the last count.
    pub(super) fn review(&self) {
        self.logs.lock().retain(|it| it.strong_count() > 0);
        *self.latest.lock() = None;
    }

    /// The preallocated bytes of a volume that reports `reported`, after `claimed` bytes of writes since the start.
    ///
    /// A count takes a system call for each log. It is left out while no limit is near, and repeated only when its error may
    /// have grown to a 16th of the free space. May wait for the disk.
    pub(super) fn bytes(&self, reported: Balance, claimed: u64) -> u64 {
        let free = reported.free;
        if free > reported.total / 4 {
            return 0;
        }
        let latest = *self.latest.lock();
        if let Some(it) = latest {
            let error = it.free.abs_diff(free) + claimed.saturating_sub(it.claimed);
            let spare = (it.free + it.bytes).saturating_sub(reported.reserved);
            if error <= spare.max(reported.reserved) / 16 {
                return it.bytes;
            }
        }
        let logs = self.logs.lock().clone();
        let open = logs.iter().filter_map(Weak::upgrade);
        let bytes = open.map(|it| it.log.preallocated_bytes()).sum();
        *self.latest.lock() = Some(Count {
            bytes,
            free,
            claimed,
        });
        bytes
    }
}
