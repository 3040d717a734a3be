//! Merges the requests to sync one log: one thread syncs it at a time, and all requests during a sync share
//! the next one.

use std::sync::atomic::{AtomicU8, Ordering};

/// ```text
///          ask            begin
///   idle ------> ordered ------> running ------> idle
///                   ^               | ask    end
///                   |    end        v
///                   +------------ again
/// ```
#[derive(Debug, Default)]
pub(super) struct SyncTurn(AtomicU8);

const IDLE: u8 = 0;
/// A sync is ordered, and no thread has begun it.
const ORDERED: u8 = 1;
/// A thread syncs the log. Records appended since it began may not be covered.
const RUNNING: u8 = 2;
/// As `RUNNING`, and another sync was requested.
const AGAIN: u8 = 3;

impl SyncTurn {
    /// Requests a sync of all records appended before. `true` if the caller has to order it.
    pub(super) fn ask(&self) -> bool {
        self.step(|state| match state {
            IDLE => ORDERED,
            RUNNING => AGAIN,
            same => same,
        }) == IDLE
    }

    /// To be called by the syncing thread before it reads the end of the log.
    pub(super) fn begin(&self) {
        self.step(|_| RUNNING);
    }

    /// To be called after the sync. `true` if the caller has to order another one.
    pub(super) fn end(&self) -> bool {
        self.step(|state| match state {
            RUNNING => IDLE,
            AGAIN => ORDERED,
            same => same,
        }) == AGAIN
    }

    /// Whether a sync is ordered or running.
    pub(super) fn is_pending(&self) -> bool {
        self.0.load(Ordering::Acquire) != IDLE
    }

    /// Changes the state, and returns the previous one.
    fn step(&self, next: impl Fn(u8) -> u8) -> u8 {
        let stepped = self
            .0
            .try_update(Ordering::AcqRel, Ordering::Acquire, |state| {
                Some(next(state))
            });
        stepped.unwrap_or(IDLE)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn those_who_ask_during_a_sync_share_the_next() {
        let turn = SyncTurn::default();
        assert!(turn.ask());
        assert!(!turn.ask());
        turn.begin();
        assert!(!turn.ask() && !turn.ask());
        assert!(turn.end());
        assert!(!turn.ask(), "it is ordered");
        turn.begin();
        assert!(!turn.end());
        assert!(turn.ask());
    }
}
