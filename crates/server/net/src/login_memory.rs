//! The bound on the memory of connections that have not logged in.
//!
//! L1  such connections share a budget. Above it the one that holds most is closed, and among equals the oldest, so
//!     that peers which stall in large frames cannot keep an ordinary login out
//! L2  a single connection is never closed for its own size, which the limit on its frames bounds
//! L3  a connection leaves the budget before the response that completes its login is sent

use std::{cmp::Reverse, collections::BTreeMap, sync::Arc};

use parking_lot::Mutex;

use crate::wakers::{Mailbox, Registration};

/// The memory for the connections of one server that have not logged in, in bytes.
const BUDGET: usize = 32 << 20;

/// The connections of a server that hold memory before their login. Clones share them.
#[derive(Clone, Debug, Default)]
pub(crate) struct LoginMemory(Arc<Mutex<Holders>>);

#[derive(Debug, Default)]
struct Holders {
    /// The connections by their bytes and their id. The last one is closed first.
    ranked: BTreeMap<(usize, Reverse<u64>), Arc<Mailbox>>,
    total: usize,
}

impl Holders {
    fn remove(&mut self, bytes: usize, id: u64) {
        if self.ranked.remove(&(bytes, Reverse(id))).is_some() {
            self.total -= bytes;
        }
    }
}

/// The share of one connection in a [`LoginMemory`].
#[derive(Debug)]
pub(crate) struct LoginShare {
    memory: LoginMemory,
    id: u64,
    bytes: usize,
}

impl LoginShare {
    pub(crate) const fn new(memory: LoginMemory, id: u64) -> Self {
        Self {
            memory,
            id,
            bytes: 0,
        }
    }

    /// Sets the bytes that the connection holds, and evicts connections until all fit. Returns their number, which may
    /// include this one.
    pub(crate) fn update(&mut self, bytes: usize, registration: &Registration) -> usize {
        let before = std::mem::replace(&mut self.bytes, bytes);
        if bytes == before {
            return 0;
        }
        let mut holders = self.memory.0.lock();
        holders.remove(before, self.id);
        if bytes > 0 {
            holders.ranked.insert(
                (bytes, Reverse(self.id)),
                Arc::clone(registration.mailbox()),
            );
            holders.total += bytes;
        }
        let mut evicted = Vec::new();
        while holders.total > BUDGET
            && holders.ranked.len() > 1
            && let Some(((bytes, _), mailbox)) = holders.ranked.pop_last()
        {
            holders.total -= bytes;
            evicted.push(mailbox);
        }
        drop(holders);
        for mailbox in &evicted {
            mailbox.evict();
        }
        evicted.len()
    }

    /// Removes the connection from the budget.
    pub(crate) fn release(&mut self) {
        let bytes = std::mem::take(&mut self.bytes);
        if bytes > 0 {
            self.memory.0.lock().remove(bytes, self.id);
        }
    }
}

impl Drop for LoginShare {
    fn drop(&mut self) {
        self.release();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Wakers;

    #[test]
    fn the_largest_and_then_the_oldest_connection_is_evicted() {
        let (memory, wakers) = (LoginMemory::default(), Wakers::new());
        let hold = |bytes| {
            let registration = wakers.register(wakers.new_group());
            let mut share = LoginShare::new(memory.clone(), registration.id());
            share.update(bytes, &registration);
            (share, registration)
        };
        assert!(!hold(2 * BUDGET).1.mailbox().is_evicted());
        let all = [100, BUDGET / 2, BUDGET / 2, 100].map(hold);
        let evicted = all.each_ref().map(|(_, it)| it.mailbox().is_evicted());
        assert_eq!(evicted, [false, true, false, false]);
        drop(all);
        assert_eq!(memory.0.lock().total, 0);
    }
}
