//! [`DiskCondition`]: whether the disk of an online log directory keeps up.

use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::Mutex;

use super::Directory;

/// The responsiveness of a log directory, best first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum DiskCondition {
    #[default]
    Healthy,
    /// It is slow, or has hung recently. Its replicas withdraw where their partitions can do without them.
    Suspect,
    /// As `Suspect`, and its followers do not fetch.
    Hanging,
    /// It has hung for so long that it counts as full: its replicas leave every ISR that has another member.
    Stuck,
}

impl DiskCondition {
    pub(crate) fn hangs(self) -> bool {
        self >= Self::Hanging
    }
}

/// The condition of a directory, and the count from which it is derived.
#[derive(Debug, Default)]
pub(super) struct Responsiveness {
    condition: Mutex<DiskCondition>,
    ended_syncs: AtomicU64,
}

impl Directory {
    /// Whether the broker has noticed that the disk hangs.
    #[must_use]
    pub fn hangs(&self) -> bool {
        self.condition().hangs()
    }

    pub(crate) fn condition(&self) -> DiskCondition {
        *self.responsiveness.condition.lock()
    }

    /// Sets the condition, and returns the previous one.
    pub(crate) fn set_condition(&self, condition: DiskCondition) -> DiskCondition {
        std::mem::replace(&mut self.responsiveness.condition.lock(), condition)
    }

    pub(crate) fn count_ended_sync(&self) {
        self.responsiveness
            .ended_syncs
            .fetch_add(1, Ordering::Relaxed);
    }

    pub(crate) fn ended_syncs(&self) -> u64 {
        self.responsiveness.ended_syncs.load(Ordering::Relaxed)
    }
}
