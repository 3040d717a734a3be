//! DeleteRecords requests that wait until followers have deleted the records too.
//!
//! Every fetch of a follower checks for such requests, which takes no lock while there are none.

use std::{
    collections::BTreeSet,
    sync::atomic::{AtomicBool, Ordering},
};

use ottla_types::RequestToken;
use parking_lot::Mutex;

/// Tokens of the requests that wait.
#[derive(Debug, Default)]
pub(crate) struct WaitingDeletions {
    tokens: Mutex<BTreeSet<RequestToken>>,
    /// Whether `tokens` has any. Changed only under the lock of `tokens`.
    has_any: AtomicBool,
}

impl WaitingDeletions {
    /// Registers a request, which the next fetch of a follower wakes. To be called before the request checks the log starts
    /// of the followers. The check and the fetch take the same lock of the partition, so either the request
    /// sees the progress of the follower, or the fetch finds the request here.
    pub(crate) fn add(&self, token: RequestToken) {
        let mut tokens = self.tokens.lock();
        tokens.insert(token);
        self.has_any.store(true, Ordering::Release);
    }

    /// Removes a request that no longer waits.
    pub(crate) fn remove(&self, token: RequestToken) {
        let mut tokens = self.tokens.lock();
        tokens.remove(&token);
        self.has_any.store(!tokens.is_empty(), Ordering::Release);
    }

    /// Takes all requests, which the caller has to wake. Each then checks its partitions, and is added again
    /// if it still has to wait.
    pub(crate) fn take(&self) -> BTreeSet<RequestToken> {
        if !self.has_any.load(Ordering::Acquire) {
            return BTreeSet::new();
        }
        let mut tokens = self.tokens.lock();
        self.has_any.store(false, Ordering::Release);
        std::mem::take(&mut *tokens)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn whoever_waits_is_taken_once() {
        let waiting = WaitingDeletions::default();
        let [first, second, third] = [1, 2, 3].map(RequestToken);
        assert!(waiting.take().is_empty());
        waiting.add(first);
        waiting.add(second);
        waiting.remove(first);
        assert_eq!(waiting.take(), [second].into());
        assert!(waiting.take().is_empty());
        waiting.add(third);
        waiting.remove(third);
        assert!(waiting.take().is_empty());
        waiting.add(first);
        assert_eq!(waiting.take(), [first].into());
    }
}
