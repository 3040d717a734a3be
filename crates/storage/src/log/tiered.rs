//! A log whose first records are only in a remote store.
//!
//! ```text
//! log start              local start                log end
//!     |---- remote only ----|---- local segments ----|
//! ```
//! Responsible for the local start, and for the state that the remote records leave behind. Not
//! responsible for the store, nor for knowing what it holds: callers pass that.
//!
//! T1  the epochs reach back to the log start, and are in their file before a segment is removed
//! T2  the producer snapshot at a segment is on disk before uploaded segments in front of it are removed
//! T3  the local start moves before segments go, so every offset is either local or remote
//!
//! Spec: KIP-405.

use std::sync::atomic::Ordering;

use ottla_types::Offset;

use crate::log::Tiering;

pub(super) mod restart;
pub(super) mod retention;
pub(super) mod seal;
mod snapshots;

impl Tiering<'_> {
    /// Whether the log start may lie before the first segment.
    #[must_use]
    pub fn is_tiered(&self) -> bool {
        self.log.published.is_tiered.load(Ordering::Acquire)
    }

    /// Turns tiering on or off, without waiting for the disk. Turning it off raises the log start offset to
    /// the local start.
    pub fn set_tiered(&self, is_tiered: bool) {
        let view = self.log.published.lock();
        if !is_tiered {
            self.log.raise_start(&view, self.local_start_offset());
        }
        self.log
            .published
            .is_tiered
            .store(is_tiered, Ordering::Release);
    }

    /// The first offset that can be read from this log's segments. Takes no lock.
    #[must_use]
    pub fn local_start_offset(&self) -> Offset {
        let first_base = self.log.published.first_base.load(Ordering::Acquire);
        self.log.log_start_offset().max(Offset(first_base))
    }
}
