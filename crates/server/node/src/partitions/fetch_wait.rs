//! A fetch that waits until its partitions have enough bytes.
//!
//! Each append subtracts its size from the missing bytes. The one that reaches zero wakes the fetch.

use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};

use ottla_types::RequestToken;

/// Shared by a parked fetch and the partitions that it reads.
#[derive(Debug)]
pub(crate) struct FetchWait {
    token: RequestToken,
    missing_bytes: AtomicI64,
    woken: AtomicBool,
}

impl FetchWait {
    pub(crate) const fn new(token: RequestToken, missing_bytes: i64) -> Self {
        Self {
            token,
            missing_bytes: AtomicI64::new(missing_bytes),
            woken: AtomicBool::new(false),
        }
    }

    /// Subtracts `bytes` that have become readable. Returns the token of the fetch if it has to be woken.
    pub(crate) fn arrived(&self, bytes: i64) -> Option<RequestToken> {
        let left = self.missing_bytes.fetch_sub(bytes, Ordering::Relaxed) - bytes;
        if left <= 0 { self.wake() } else { None }
    }

    /// Returns the token of the fetch in the first call, which has to wake it.
    pub(crate) fn wake(&self) -> Option<RequestToken> {
        (!self.woken.swap(true, Ordering::Relaxed)).then_some(self.token)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wakes_once_when_enough_arrived() {
        let wait = FetchWait::new(RequestToken(3), 10);
        assert_eq!(wait.arrived(9), None);
        assert_eq!(wait.arrived(1), Some(RequestToken(3)));
        assert_eq!(wait.arrived(50), None);
        assert_eq!(wait.wake(), None);
    }
}
