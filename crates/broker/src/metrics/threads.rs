//! The measurements of the log cleaners and the loaders of coordinators, and threads that have died.

use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicU64, Ordering::Relaxed},
    time::Duration,
};

use ottla_metrics::{
    SlidingWindow,
    catalog::{coordinators, logs, replicas},
};
use ottla_types::Mono;
use parking_lot::Mutex;

use super::Collector;

#[derive(Debug, Default)]
pub(crate) struct ThreadMetrics {
    pub(crate) dead_cleaners: Deaths,
    pub(crate) dead_peer_clients: Deaths,
    /// The duration of the last compaction, by cleaner thread.
    last_cleanings: Mutex<BTreeMap<i32, Duration>>,
    /// When a cleaner thread has last looked for a log.
    last_cleaner_run: Mutex<Mono>,
    transaction_loads: Mutex<SlidingWindow>,
}

/// The number of threads of one kind that have panicked.
#[derive(Debug, Default)]
pub(crate) struct Deaths(AtomicU64);

impl Deaths {
    /// Runs the body of a thread, and counts its panic.
    pub(crate) fn watch(&self, run: impl FnOnce()) {
        struct Guard<'a>(&'a AtomicU64);
        impl Drop for Guard<'_> {
            fn drop(&mut self) {
                self.0.fetch_add(std::thread::panicking().into(), Relaxed);
            }
        }
        let _guard = Guard(&self.0);
        run();
    }
}

impl ThreadMetrics {
    /// Sets the duration of a cleaner thread's last compaction; zero when the thread ends.
    pub(crate) fn cleaned(&self, thread: i32, took: Duration) {
        self.last_cleanings.lock().insert(thread, took);
    }

    pub(crate) fn cleaner_ran(&self, now: Mono) {
        *self.last_cleaner_run.lock() = now;
    }

    pub(crate) fn loaded_transactions(&self, began: Mono, now: Mono) {
        self.transaction_loads
            .lock()
            .record(now, now.since(began), 1);
    }

    pub(super) fn collect(&self, out: &mut Collector<'_>) {
        let longest = self.last_cleanings.lock().values().max().copied();
        let loads = self.transaction_loads.lock().distribution(out.now);
        let since_run = out.now.since(*self.last_cleaner_run.lock());
        let scrape = &mut *out.scrape;
        scrape.set(&logs::SINCE_CLEANER_RUN, since_run.as_millis() as f64);
        scrape.set(
            &logs::MAX_CLEAN_TIME,
            longest.unwrap_or_default().as_secs_f64(),
        );
        scrape.set(&logs::DEAD_CLEANERS, self.dead_cleaners.0.load(Relaxed));
        scrape.set(
            &replicas::DEAD_FETCHERS,
            self.dead_peer_clients.0.load(Relaxed),
        );
        scrape.set(&coordinators::LOAD_TIME_MEAN, loads.mean_ms());
        scrape.set(&coordinators::LOAD_TIME_MAX, loads.max_ms());
    }
}
