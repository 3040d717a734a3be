//! The time for which the threads for connections have had work, but no processor. Only Linux reports it.
//!
//! The kernel counts it for each thread, so it costs a request nothing.

use std::{
    cell::Cell,
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
};

use parking_lot::Mutex;

struct Threads {
    /// The statistics file of each running thread.
    running: BTreeSet<PathBuf>,
    /// The nanoseconds of the threads that have ended.
    ended: u64,
}

/// The threads of all nodes in this process.
static THREADS: Mutex<Threads> = Mutex::new(Threads {
    running: BTreeSet::new(),
    ended: 0,
});

thread_local! {
    static OWN: Cell<Option<PathBuf>> = const { Cell::new(None) };
}

/// The nanoseconds that a thread has waited in a run queue. A kernel without these statistics gives 0.
fn waited(file: &Path) -> u64 {
    let text = fs::read_to_string(file).unwrap_or_default();
    let field = text.split_whitespace().nth(1);
    field.and_then(|it| it.parse().ok()).unwrap_or(0)
}

/// Includes the calling thread, until it calls [`leave`].
pub(crate) fn join() {
    if let Ok(thread) = fs::read_link("/proc/thread-self") {
        let file = Path::new("/proc").join(thread).join("schedstat");
        THREADS.lock().running.insert(file.clone());
        OWN.set(Some(file));
    }
}

pub(crate) fn leave() {
    if let Some(file) = OWN.take() {
        let nanos = waited(&file);
        let mut threads = THREADS.lock();
        threads.running.remove(&file);
        threads.ended += nanos;
    }
}

/// The sum of all threads that have joined.
#[cfg(feature = "console")]
pub(crate) fn total() -> std::time::Duration {
    let threads = THREADS.lock();
    let running: u64 = threads.running.iter().map(|it| waited(it)).sum();
    std::time::Duration::from_nanos(threads.ended + running)
}
