//! A pool of receive buffers. Connections hold them only while they receive a request.

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    task::Waker,
};

use ottla_types::sharded::Sharded;
use parking_lot::Mutex;

use crate::workers::wake;

/// The receive buffers of a server's connections, and the bound on them.
///
/// B1  buffers are never zeroed
/// B2  at most 4 MiB of slabs and 8 MiB of larger buffers are kept while unused
/// B3  above the bound, only one connection at a time gets large buffers, so that it can complete its frame
///     whatever the others hold
/// B4  each thread keeps a spare slab, so that small requests take no lock that all threads share
#[derive(Clone, Debug)]
pub struct BufferPool {
    shared: Arc<Shared>,
}

impl BufferPool {
    /// A pool that lends at most `bound` bytes, as [`Limits::receive_bytes`](crate::Limits) says.
    pub(crate) fn new(bound: usize) -> Self {
        Self {
            shared: Arc::new(Shared {
                bound,
                spares: Sharded::default(),
                may_have_waiters: AtomicBool::new(false),
                free: Mutex::default(),
                lent: AtomicUsize::new(0),
                lent_bytes: AtomicUsize::new(0),
            }),
        }
    }

    /// Buffers that connections hold at this moment.
    #[must_use]
    pub fn lent(&self) -> usize {
        self.shared
            .lent
            .load(Ordering::Relaxed)
            .saturating_sub(self.spare_count())
    }

    /// Bytes of the buffers that connections hold at this moment.
    #[must_use]
    pub fn lent_bytes(&self) -> usize {
        self.bytes_with_spares()
            .saturating_sub(self.spare_count() * SLAB)
    }

    fn bytes_with_spares(&self) -> usize {
        self.shared.lent_bytes.load(Ordering::Relaxed)
    }

    fn spare_count(&self) -> usize {
        self.shared
            .spares
            .iter()
            .filter(|it| it.lock().is_some())
            .count()
    }

    /// An empty slab.
    pub(crate) fn take_slab(&self) -> Vec<u8> {
        if let Some(spare) = self.shared.spares.of_thread().lock().take() {
            return spare;
        }
        let kept = self.shared.free.lock().slabs.pop();
        self.lend(kept.unwrap_or_else(|| Vec::with_capacity(SLAB)))
    }

    /// An empty buffer of at least `capacity` bytes, if an unused one of suitable size is in the pool.
    pub(crate) fn take_unused(&self, capacity: usize) -> Option<Vec<u8>> {
        let mut free = self.shared.free.lock();
        if free.overdrawn.is_some() || !self.affords(capacity) {
            return None;
        }
        let buffer = free.take_large(capacity)?;
        drop(free);
        Some(self.lend(buffer))
    }

    /// An empty buffer of at least `capacity` bytes for the connection `id`. `None` if the bound does not
    /// allow it now; then `waker` is woken when the connection should try again.
    pub(crate) fn try_take(&self, capacity: usize, id: u64, waker: &Waker) -> Option<Vec<u8>> {
        if capacity <= SLAB {
            return Some(self.take_slab());
        }
        let mut free = self.shared.free.lock();
        // Set before the spares are counted, so that a slab that is returned later wakes this connection.
        self.shared.may_have_waiters.store(true, Ordering::Relaxed);
        if !self.affords(capacity) && *free.overdrawn.get_or_insert(id) != id {
            free.waiting.insert(id, waker.clone());
            return None;
        }
        let kept = free.take_large(capacity);
        drop(free);
        Some(self.lend(kept.unwrap_or_else(|| Vec::with_capacity(capacity))))
    }

    /// Ends the exemption from the bound, or the wait, of a connection that no longer needs a large
    /// buffer.
    pub(crate) fn leave(&self, id: u64) {
        let mut free = self.shared.free.lock();
        free.waiting.remove(&id);
        if free.overdrawn == Some(id) {
            free.overdrawn = None;
            free.wake_all();
        }
    }

    /// A buffer with a copy of `bytes` and no spare capacity.
    pub(crate) fn fitted(&self, bytes: &[u8]) -> Vec<u8> {
        self.lend(bytes.to_vec())
    }

    /// Gives a buffer back.
    pub(crate) fn put(&self, mut buffer: Vec<u8>) {
        let capacity = buffer.capacity();
        if capacity == 0 {
            return;
        }
        buffer.clear();
        if capacity == SLAB
            && let spare @ None = &mut *self.shared.spares.of_thread().lock()
            && !self.shared.may_have_waiters.load(Ordering::Relaxed)
        {
            *spare = Some(buffer);
            return;
        }
        self.shared.lent.fetch_sub(1, Ordering::Relaxed);
        self.shared
            .lent_bytes
            .fetch_sub(capacity, Ordering::Relaxed);
        let mut free = self.shared.free.lock();
        free.put(buffer);
        free.wake_all();
        self.shared.may_have_waiters.store(false, Ordering::Relaxed);
    }

    fn affords(&self, capacity: usize) -> bool {
        let fits = |bytes: usize| bytes.saturating_add(capacity) <= self.shared.bound;
        fits(self.bytes_with_spares()) || fits(self.lent_bytes())
    }

    fn lend(&self, buffer: Vec<u8>) -> Vec<u8> {
        self.shared.lent.fetch_add(1, Ordering::Relaxed);
        self.shared
            .lent_bytes
            .fetch_add(buffer.capacity(), Ordering::Relaxed);
        buffer
    }
}

#[derive(Debug)]
struct Shared {
    bound: usize,
    /// Unused slabs (B4). They stay counted in `lent` and `lent_bytes`.
    spares: Sharded<Mutex<Option<Vec<u8>>>>,
    /// True while a connection waits. Changed only under the lock of `free`.
    may_have_waiters: AtomicBool,
    free: Mutex<Free>,
    lent: AtomicUsize,
    lent_bytes: AtomicUsize,
}

#[derive(Debug, Default)]
struct Free {
    slabs: Vec<Vec<u8>>,
    large: Vec<Vec<u8>>,
    large_bytes: usize,
    /// The connection that may exceed the bound.
    overdrawn: Option<u64>,
    /// Connections that wait for bytes to be given back.
    waiting: BTreeMap<u64, Waker>,
}

impl Free {
    fn take_large(&mut self, capacity: usize) -> Option<Vec<u8>> {
        // A buffer that is much larger is kept for frames that need it.
        let fits =
            |buffer: &Vec<u8>| buffer.capacity() >= capacity && buffer.capacity() / 4 <= capacity;
        let index = self.large.iter().position(fits)?;
        let buffer = self.large.swap_remove(index);
        self.large_bytes -= buffer.capacity();
        Some(buffer)
    }

    fn wake_all(&mut self) {
        while let Some((_, waker)) = self.waiting.pop_first() {
            wake(waker);
        }
    }

    fn put(&mut self, buffer: Vec<u8>) {
        let capacity = buffer.capacity();
        if capacity == SLAB {
            if self.slabs.len() < SLABS_KEPT {
                self.slabs.push(buffer);
            }
        } else if capacity > SLAB && self.large_bytes + capacity <= LARGE_BYTES_KEPT {
            self.large_bytes += capacity;
            self.large.push(buffer);
        }
    }
}

/// Capacity of the usual receive buffer: large enough for many small requests in one read, small enough for
/// the processor's cache.
pub(crate) const SLAB: usize = 64 * 1024;

/// Unused slabs that are kept in addition to the spares: 2 MiB.
const SLABS_KEPT: usize = 32;

/// Bytes of unused larger buffers that are kept.
const LARGE_BYTES_KEPT: usize = 8 * 1024 * 1024;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn counts_what_is_lent_and_keeps_little() {
        let pool = BufferPool::new(usize::MAX);
        let lent: Vec<_> = (0..100).map(|_| pool.take_slab()).collect();
        assert_eq!((pool.lent(), pool.lent_bytes()), (100, 100 * SLAB));
        for buffer in lent {
            pool.put(buffer);
        }
        assert_eq!((pool.lent(), pool.lent_bytes()), (0, 0));
        assert_eq!(pool.shared.free.lock().slabs.len(), SLABS_KEPT);

        let large = pool.try_take(LARGE_BYTES_KEPT + 1, 1, Waker::noop());
        pool.put(large.expect("no bound"));
        assert!(pool.shared.free.lock().large.is_empty());
    }

    #[test]
    fn a_large_buffer_is_used_again_for_what_fits_it() {
        let pool = BufferPool::new(usize::MAX);
        let large = pool.try_take(1_000_000, 1, Waker::noop());
        pool.put(large.expect("no bound"));
        assert_eq!(pool.take_unused(2_000_000), None);
        assert_eq!(pool.take_unused(200_000), None);
        let again = pool.take_unused(900_000).expect("unused");
        assert_eq!(again.capacity(), 1_000_000);
    }

    #[test]
    fn a_spare_slab_is_empty_and_needs_no_shared_lock() {
        let pool = BufferPool::new(usize::MAX);
        let mut slab = pool.take_slab();
        let _locked = pool.shared.free.lock();
        slab.push(1);
        pool.put(slab);
        assert!(pool.take_slab().is_empty());
    }

    #[test]
    fn a_returned_slab_frees_its_part_of_the_bound() {
        let pool = BufferPool::new(6 * SLAB);
        let slabs = [(); 5].map(|()| pool.take_slab());
        assert!(
            pool.try_take(2 * SLAB, 1, Waker::noop()).is_some(),
            "the exemption"
        );
        for slab in slabs {
            assert_eq!(pool.try_take(4 * SLAB, 2, Waker::noop()), None);
            pool.put(slab);
            assert!(pool.shared.free.lock().waiting.is_empty(), "not woken");
        }
        pool.put(pool.take_slab());
        assert_eq!(pool.spare_count(), 1);
        assert!(pool.try_take(4 * SLAB, 2, Waker::noop()).is_some());
    }

    #[test]
    fn above_the_bound_one_connection_goes_on() {
        struct Count(AtomicUsize);
        impl std::task::Wake for Count {
            fn wake(self: Arc<Self>) {
                self.0.fetch_add(1, Ordering::Relaxed);
            }
        }
        let woken = Arc::new(Count(AtomicUsize::new(0)));
        let waker = Waker::from(Arc::clone(&woken));
        let pool = BufferPool::new(250_000);

        let first = pool.try_take(200_000, 1, &waker).expect("within the bound");
        let second = pool.try_take(200_000, 2, &waker).expect("the exemption");
        assert_eq!(pool.try_take(200_000, 3, &waker), None);
        assert_eq!(pool.try_take(200_000, 1, &waker), None);
        let more = pool.try_take(300_000, 2, &waker).expect("still exempt");
        assert_eq!(woken.0.load(Ordering::Relaxed), 0);

        for buffer in [second, more] {
            pool.put(buffer);
        }
        pool.leave(2);
        assert_eq!(woken.0.load(Ordering::Relaxed), 2);
        assert!(pool.try_take(200_000, 3, &waker).is_some());
        pool.put(first);
    }
}
