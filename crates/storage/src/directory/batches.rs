//! Lets the syncs of many partitions overlap, so that the file system commits them together.

use std::{
    sync::atomic::{AtomicUsize, Ordering},
    thread,
};

/// The number of replicas from which they are kept with syncs of their whole volume. Such a sync also waits for the writes
/// of all other topics and processes.
pub(crate) const KEPT_WITH_VOLUME: usize = if cfg!(test) { 8 } else { 64 };

/// The number of threads that sync `count` replicas to keep them.
pub(crate) fn keeping_threads(count: usize) -> usize {
    if count <= 8 { 1 } else { (count / 2).min(16) }
}

/// Runs `work` for each item, on up to `threads` threads. The results are in the order of the items.
pub(crate) fn in_parallel<T: Sync, R: Send>(
    items: &[T],
    threads: usize,
    work: impl Fn(&T) -> R + Sync,
) -> Vec<R> {
    let next = AtomicUsize::new(0);
    let run = || {
        let mut done = Vec::new();
        loop {
            let place = next.fetch_add(1, Ordering::Relaxed);
            match items.get(place) {
                Some(item) => done.push((place, work(item))),
                None => return done,
            }
        }
    };
    let threads = threads.min(items.len());
    if threads <= 1 {
        return items.iter().map(work).collect();
    }
    let mut done: Vec<(usize, R)> = thread::scope(|scope| {
        // This thread takes part, so the work is also done if the system refuses the others.
        let spawn = |_| thread::Builder::new().spawn_scoped(scope, run).ok();
        let running: Vec<_> = (1..threads).map_while(spawn).collect();
        let own = run();
        let finished = running.into_iter().map(thread::ScopedJoinHandle::join);
        finished
            .flat_map(|done| done.unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
            .chain(own)
            .collect()
    });
    done.sort_unstable_by_key(|(place, _)| *place);
    done.into_iter().map(|(_, result)| result).collect()
}
