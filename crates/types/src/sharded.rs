//! State that many threads change, split into shards so that they seldom write to the same cache line.

use std::sync::atomic::{AtomicUsize, Ordering};

use crate::Saturate;

/// The number of shards.
pub const SHARDS: usize = 32;

/// The shard of the calling thread. Threads get the shards in turn, so several may have the same one.
#[inline]
#[must_use]
pub fn thread_shard() -> usize {
    static NEXT: AtomicUsize = AtomicUsize::new(0);
    thread_local! {
        static SHARD: usize = NEXT.fetch_add(1, Ordering::Relaxed) % SHARDS;
    }
    SHARD.with(|shard| *shard)
}

/// The shard of a key, such as the id of a connection.
#[inline]
#[must_use]
pub fn key_shard(key: u64) -> usize {
    (key % SHARDS as u64).saturate()
}

/// Processors fetch cache lines of 64 bytes in pairs.
#[derive(Debug, Default)]
#[repr(align(128))]
struct Padded<T>(T);

/// One `T` for each shard.
#[derive(Debug, Default)]
pub struct Sharded<T>(Box<[Padded<T>; SHARDS]>);

impl<T> Sharded<T> {
    /// The value of the calling thread.
    #[must_use]
    pub fn of_thread(&self) -> &T {
        &self.0[thread_shard()].0
    }

    /// The value of a key.
    #[must_use]
    pub fn of_key(&self, key: u64) -> &T {
        &self.0[key_shard(key)].0
    }

    /// All values, in the order of their shards.
    pub fn iter(&self) -> impl Iterator<Item = &T> {
        self.0.iter().map(|it| &it.0)
    }
}

/// A semaphore that never waits. Each shard has a part of the limit, and a thread tries its own shard first.
#[derive(Debug, Default)]
pub struct Permits(Sharded<AtomicUsize>);

/// A permit, which is returned when dropped.
#[derive(Debug)]
pub struct Permit<'a>(&'a AtomicUsize);

impl Permits {
    /// Takes one of `limit` permits. The limit must be 0, or the same in all calls.
    #[inline]
    #[must_use]
    pub fn try_acquire(&self, limit: usize) -> Option<Permit<'_>> {
        let (first, shards) = (thread_shard(), limit.min(SHARDS));
        (first..first + shards).find_map(|shard| {
            let shard = shard % shards;
            let (held, part) = (&self.0.0[shard].0, (limit - shard).div_ceil(SHARDS));
            let add = |count| (count < part).then(|| count + 1);
            let added = held.try_update(Ordering::SeqCst, Ordering::SeqCst, add);
            added.is_ok().then(|| Permit(held))
        })
    }

    /// Takes a permit without a limit.
    #[must_use]
    pub fn acquire(&self) -> Permit<'_> {
        let held = self.0.of_thread();
        held.fetch_add(1, Ordering::SeqCst);
        Permit(held)
    }

    /// The number of permits in use. It includes every permit that is held during the whole call.
    #[must_use]
    pub fn held(&self) -> usize {
        self.0.iter().map(|it| it.load(Ordering::SeqCst)).sum()
    }
}

impl Drop for Permit<'_> {
    #[inline]
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn threads_together_get_exactly_the_limit() {
        for limit in 0..=3 * SHARDS {
            let permits = Permits::default();
            let take_all = || Vec::from_iter(std::iter::from_fn(|| permits.try_acquire(limit)));
            let mut taken: Vec<_> = std::thread::scope(|scope| {
                let threads = [(); 3].map(|()| scope.spawn(take_all));
                threads
                    .into_iter()
                    .flat_map(|it| it.join().unwrap())
                    .collect()
            });
            assert_eq!((taken.len(), permits.held()), (limit, limit));
            taken.truncate(limit / 2);
            assert_eq!(take_all().len(), limit - limit / 2);
            drop(taken);
            assert_eq!(permits.held(), 0);
        }
    }
}
