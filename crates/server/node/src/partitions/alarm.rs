//! [`Alarm`]: the due time of a periodic check that runs only while there is something to check.

use std::sync::atomic::{AtomicU64, Ordering};

use ottla_types::Mono;

use super::output::Output;

const NEVER: u64 = u64::MAX;

/// A due time that several threads can set.
#[derive(Debug)]
pub(crate) struct Alarm(AtomicU64);

impl Default for Alarm {
    fn default() -> Self {
        Self(AtomicU64::new(NEVER))
    }
}

impl Alarm {
    /// Requests a tick at `due`, unless the alarm is set to an earlier time.
    pub(crate) fn set(&self, due: Mono, out: &mut Vec<Output>) {
        if due.0 < self.0.fetch_min(due.0, Ordering::AcqRel) {
            out.push(Output::Tick(due));
        }
    }

    /// The due time, if the alarm is set.
    pub(crate) fn due(&self) -> Option<Mono> {
        let due = self.0.load(Ordering::Acquire);
        (due != NEVER).then_some(Mono(due))
    }

    /// Clears the alarm if it is due, and returns whether it was.
    pub(crate) fn take_if_due(&self, now: Mono) -> bool {
        let clear = |due| (due <= now.0).then_some(NEVER);
        let cleared = self
            .0
            .try_update(Ordering::AcqRel, Ordering::Acquire, clear);
        cleared.is_ok()
    }
}
