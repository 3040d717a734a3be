//! One flush at a time, shared by all threads that wait for one.

use parking_lot::{Condvar, Mutex};

/// Lets one thread flush at a time.
#[derive(Debug, Default)]
pub(in crate::log) struct FlushTurns {
    is_taken: Mutex<bool>,
    ended: Condvar,
}

/// The turn of one thread. It ends when this is dropped.
#[derive(Debug)]
pub(in crate::log) struct FlushTurn<'a>(&'a FlushTurns);

impl FlushTurns {
    /// Waits until no other thread flushes, and takes the next turn. Returns `None` if `is_done` says after
    /// the flush of another thread that nothing is left to flush.
    pub(super) fn take_unless(&self, is_done: impl Fn() -> bool) -> Option<FlushTurn<'_>> {
        let mut is_taken = self.is_taken.lock();
        while *is_taken {
            self.ended.wait(&mut is_taken);
            if is_done() {
                return None;
            }
        }
        *is_taken = true;
        Some(FlushTurn(self))
    }
}

impl Drop for FlushTurn<'_> {
    fn drop(&mut self) {
        *self.0.is_taken.lock() = false;
        self.0.ended.notify_all();
    }
}
