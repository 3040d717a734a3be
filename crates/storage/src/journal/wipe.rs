//! Overwrites the journal's copies of records that the logs have removed.
//!
//! A removal waits for one whole interval between two reviews. A busy journal overwrites the commits by itself in that time,
//! and one without removals or new commits has nothing to overwrite. No commit is wiped twice.

use std::sync::atomic::{AtomicU64, Ordering};

use super::Journal;
use crate::fault::Fault;

/// Positions in the journal before which commits may have removed records.
#[derive(Debug, Default)]
pub(super) struct Removals {
    /// The end of the journal at the last removal.
    latest: AtomicU64,
    /// The value of `latest` at the last review.
    reviewed: AtomicU64,
    /// The position up to which a wipe is due, or 0.
    due: AtomicU64,
    /// The position up to which the last complete wipe went.
    wiped: AtomicU64,
}

impl Removals {
    pub(super) fn note(&self, end: u64) {
        self.latest.fetch_max(end, Ordering::Relaxed);
    }
}

impl Journal {
    /// To be called periodically. Returns whether a [wipe](Self::take_due_wipe) is due. No disk access.
    #[doc(hidden)]
    pub fn review_removals(&self) -> bool {
        let Removals {
            latest,
            reviewed,
            due,
            wiped,
        } = &self.removals;
        let position = reviewed.swap(latest.load(Ordering::Relaxed), Ordering::Relaxed);
        let is_due = self.is_ready() && position > wiped.load(Ordering::Relaxed);
        if is_due {
            due.store(position, Ordering::Relaxed);
        }
        is_due
    }

    /// The position for [`Self::wipe`], once after each review that has found one.
    #[doc(hidden)]
    pub fn take_due_wipe(&self) -> Option<u64> {
        Some(self.removals.due.swap(0, Ordering::Relaxed)).filter(|it| *it > 0)
    }

    /// Whether all commits before `position` are [released](Self::release).
    #[must_use]
    #[doc(hidden)]
    pub fn has_released(&self, position: u64) -> bool {
        position <= self.start.load(Ordering::Acquire)
    }

    /// Overwrites the released commits before `position` with zeros. `pause` is called with 100 (percent) after each
    /// write. Stops when the journal is half full, and continues after the next review.
    ///
    /// # Errors
    /// When a write fails. The journal then accepts no more commits.
    #[doc(hidden)]
    pub fn wipe(&self, position: u64, pause: impl Fn(u32)) -> Result<(), Fault> {
        while !self.is_half_full() {
            let mut writer = self.writer.lock();
            let Some(ring) = writer.as_mut().filter(|_| self.is_ready()) else {
                break;
            };
            let has_written = ring.wipe_step(position).map_err(|error| {
                self.fail(&error);
                Fault::new("write to", &self.path, error)
            })?;
            if !has_written {
                let reached = position.min(self.start.load(Ordering::Acquire));
                self.removals.wiped.fetch_max(reached, Ordering::Relaxed);
                break;
            }
            drop(writer);
            pause(100);
        }
        Ok(())
    }
}
