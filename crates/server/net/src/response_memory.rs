//! The bound on the memory of unsent responses.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed},
    },
    task::Waker,
    time::Duration,
};

use ottla_types::Mono;
use parking_lot::Mutex;

use crate::{
    outages::{Ongoing, Outages},
    workers::wake,
};

/// How often a connection with unsent responses checks whether its peer is too slow.
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Counts the allocations of the responses that sockets have not accepted yet. Ranges of files do not count. Clones share
/// the count.
///
/// M1  above the bound, requests that [may be delayed](crate::Service::may_delay) wait. The size of a response is not
///     known in advance, so the requests that are already being handled can exceed the bound
/// M2  above the bound, other requests start only if their own connection has no unsent response
/// M3  while requests wait, a connection that holds more than an equal share of the bound is closed if its peer reads
///     nothing for two seconds, or has not read all responses within [`Limits::max_stall`](crate::Limits::max_stall)
#[derive(Clone, Debug)]
pub struct ResponseMemory {
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    bound: usize,
    used: AtomicUsize,
    peak: AtomicUsize,
    /// The number of connections that hold memory.
    holders: AtomicUsize,
    /// The waiting connections, by id.
    waiting: Mutex<BTreeMap<u64, Waker>>,
    /// How often waiting connections were woken.
    wakeups: AtomicU64,
    outages: Outages,
}

impl ResponseMemory {
    /// An empty count with a bound in bytes.
    #[must_use]
    pub fn new(bound: usize) -> Self {
        Self {
            shared: Arc::new(Shared {
                bound,
                ..Shared::default()
            }),
        }
    }

    /// The bytes in use.
    #[must_use]
    pub fn used(&self) -> usize {
        self.shared.used.load(Relaxed)
    }

    /// The most bytes that were in use since the previous call.
    #[must_use]
    pub fn take_peak(&self) -> usize {
        self.shared.peak.swap(self.used(), Relaxed)
    }

    /// Whether more than half of the bound is in use. A service should then prefer ranges of files to copies.
    #[must_use]
    pub fn is_low(&self) -> bool {
        self.used() > self.shared.bound / 2
    }

    fn is_full(&self) -> bool {
        self.used() > self.shared.bound
    }

    fn add(&self, bytes: usize) {
        let before = self.shared.used.fetch_add(bytes, Relaxed);
        self.shared.peak.fetch_max(before + bytes, Relaxed);
    }

    fn release(&self, bytes: usize) {
        let shared = &self.shared;
        let before = shared.used.fetch_sub(bytes, Relaxed);
        if before > shared.bound && before - bytes <= shared.bound {
            let waiting = std::mem::take(&mut *shared.waiting.lock());
            shared
                .wakeups
                .fetch_add(u64::from(!waiting.is_empty()), Relaxed);
            waiting.into_values().for_each(wake);
        }
    }

    pub(crate) fn outages(&self) -> &Outages {
        &self.shared.outages
    }

    fn report_full(&self) -> Ongoing {
        let end = "Requests no longer wait for response memory.".to_owned();
        let warning = format!(
            "Unsent responses use more than the limit of {} bytes: requests with large responses wait, and \
                 clients that do not read are disconnected. Look for slow clients, or raise \
                 ottla.queued.max.response.bytes.",
            self.shared.bound
        );
        self.shared
            .outages
            .warn(end, warning, |it| tracing::warn!("{it}"))
    }
}

/// The share of one connection in a [`ResponseMemory`].
#[derive(Debug)]
pub(crate) struct MemoryShare {
    memory: ResponseMemory,
    id: u64,
    max_stall: Duration,
    bytes: usize,
    /// Set while `bytes` is not 0.
    check: Option<Check>,
    waiting: Option<Ongoing>,
}

/// The next check whether the peer is too slow (M3).
#[derive(Debug)]
struct Check {
    at: Mono,
    /// [`Shared::wakeups`] at the previous check.
    wakeups: u64,
    has_sent: bool,
    /// When all responses must be sent if other connections keep waiting.
    deadline: Mono,
}

impl MemoryShare {
    pub(crate) fn new(memory: ResponseMemory, id: u64, max_stall: Duration) -> Self {
        Self {
            memory,
            id,
            max_stall,
            bytes: 0,
            check: None,
            waiting: None,
        }
    }

    /// Whether all connections together exceed the bound.
    pub(crate) fn is_full(&self) -> bool {
        self.memory.is_full()
    }

    /// Sets the bytes that the connection holds after an attempt to send.
    pub(crate) fn update(&mut self, now: Mono, bytes: usize, has_sent: bool) {
        self.set_bytes(bytes);
        match &mut self.check {
            _ if bytes == 0 => self.check = None,
            Some(check) => check.has_sent |= has_sent,
            None => self.check = Some(self.new_check(now)),
        }
    }

    fn set_bytes(&mut self, bytes: usize) {
        let before = std::mem::replace(&mut self.bytes, bytes);
        let holders = &self.memory.shared.holders;
        if bytes > before {
            holders.fetch_add(usize::from(before == 0), Relaxed);
            self.memory.add(bytes - before);
        } else if bytes < before {
            holders.fetch_sub(usize::from(bytes == 0), Relaxed);
            self.memory.release(before - bytes);
        }
    }

    /// Registers `waker` to be woken when the bound is no longer exceeded. Returns false if that is
    /// so already.
    pub(crate) fn wait(&mut self, waker: &Waker) -> bool {
        let mut waiting = self.memory.shared.waiting.lock();
        if !self.is_full() {
            return false;
        }
        waiting.insert(self.id, waker.clone());
        drop(waiting);
        self.waiting
            .get_or_insert_with(|| self.memory.report_full());
        true
    }

    pub(crate) fn stop_waiting(&mut self) {
        if self.waiting.take().is_some() {
            self.memory.shared.waiting.lock().remove(&self.id);
        }
    }

    /// When [`Self::is_too_slow`] must be called next.
    pub(crate) fn next_check(&self) -> Option<Mono> {
        self.check.as_ref().map(|check| check.at)
    }

    /// Whether the connection must be closed to free its memory for others (M3).
    pub(crate) fn is_too_slow(&mut self, now: Mono) -> bool {
        let Some(check) = self.check.take_if(|check| check.at <= now) else {
            return false;
        };
        let mut next = self.new_check(now);
        let have_others_waited =
            next.wakeups != check.wakeups || !self.memory.shared.waiting.lock().is_empty();
        if have_others_waited {
            next.deadline = check.deadline;
        }
        self.check = Some(next);
        let shared = &self.memory.shared;
        let is_large = self.bytes > shared.bound / shared.holders.load(Relaxed).max(1);
        have_others_waited && is_large && (!check.has_sent || check.deadline <= now)
    }

    fn new_check(&self, now: Mono) -> Check {
        Check {
            at: now + CHECK_INTERVAL.min(self.max_stall),
            wakeups: self.memory.shared.wakeups.load(Relaxed),
            has_sent: false,
            deadline: now + self.max_stall,
        }
    }
}

impl Drop for MemoryShare {
    fn drop(&mut self) {
        self.stop_waiting();
        self.set_bytes(0);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn slow_peers_are_closed_only_while_others_wait() {
        let memory = ResponseMemory::new(100);
        let [mut stalled, mut trickling, mut small, mut waiting] =
            [1, 2, 3, 4].map(|id| MemoryShare::new(memory.clone(), id, CHECK_INTERVAL * 3));
        let at = |checks| Mono(0) + CHECK_INTERVAL * checks;
        assert!(!waiting.wait(Waker::noop()));
        small.update(at(0), 10, true);
        stalled.update(at(0), 200, true);
        trickling.update(at(0), 200, true);
        assert!(!stalled.is_too_slow(at(10)) && !trickling.is_too_slow(at(10)));

        assert!(waiting.wait(Waker::noop()));
        assert!(stalled.is_too_slow(at(11)) && !small.is_too_slow(at(11)));
        for (checks, is_too_slow) in [(11, false), (12, false), (13, true)] {
            trickling.update(at(checks), 200, true);
            assert_eq!(trickling.is_too_slow(at(checks)), is_too_slow);
        }
        drop((stalled, trickling, small));
        assert_eq!(
            (memory.used(), memory.take_peak(), memory.take_peak()),
            (0, 410, 0)
        );
    }
}
