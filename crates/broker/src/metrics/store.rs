//! The calls to the remote store, and its cache.

use std::sync::{
    Arc, OnceLock, Weak,
    atomic::{AtomicU32, Ordering::Relaxed},
};

use ottla_config::TieringConfig;
use ottla_metrics::{Histogram, SlidingWindow, catalog::tiering};
use ottla_objects::Segments;
use ottla_tiering::StoreRequest;
use ottla_types::{Mono, Saturate};
use parking_lot::Mutex;

use super::Collector;

/// The kinds of calls, which index the arrays of [`StoreMetrics`].
#[derive(Clone, Copy, PartialEq, Eq)]
enum Operation {
    Copy,
    Check,
    Delete,
    Indexes,
    Fetch,
    Search,
    Other,
}

const LABELS: [&str; 7] = [
    "copy", "check", "delete", "indexes", "fetch", "search", "other",
];

impl Operation {
    const fn of(request: &StoreRequest) -> Self {
        match request {
            StoreRequest::Copy(..) => Self::Copy,
            StoreRequest::Check(_) => Self::Check,
            StoreRequest::Delete(_) => Self::Delete,
            StoreRequest::Indexes(_) => Self::Indexes,
            StoreRequest::Fetch(_) => Self::Fetch,
            StoreRequest::Search(_) => Self::Search,
            _ => Self::Other,
        }
    }
}

#[derive(Debug, Default)]
pub(crate) struct StoreMetrics {
    segments: OnceLock<Weak<Segments>>,
    running: [AtomicU32; LABELS.len()],
    times: [Histogram; LABELS.len()],
    fetch_times: Mutex<SlidingWindow>,
}

impl StoreMetrics {
    pub(crate) fn attach(&self, segments: &Arc<Segments>) {
        self.segments.get_or_init(|| Arc::downgrade(segments));
    }

    pub(crate) fn call_began(&self, request: &StoreRequest) {
        self.running[Operation::of(request) as usize].fetch_add(1, Relaxed);
    }

    pub(crate) fn call_ended(&self, request: &StoreRequest, began: Mono, now: Mono) {
        let (operation, time) = (Operation::of(request), now.since(began));
        self.running[operation as usize].fetch_sub(1, Relaxed);
        self.times[operation as usize].record(time);
        if operation == Operation::Fetch {
            self.fetch_times.lock().record(now, time, 1);
        }
    }

    /// The share of `limit` that the running calls of these kinds leave unused.
    fn idle_share(&self, operations: &[Operation], limit: usize) -> f64 {
        let running = operations.iter();
        let running = running.map(|it| self.running[*it as usize].load(Relaxed));
        let limit: u32 = limit.max(1).saturate();
        f64::from(limit.saturating_sub(running.sum())) / f64::from(limit)
    }

    pub(super) fn collect(&self, out: &mut Collector<'_>, config: &TieringConfig) {
        let Some(segments) = self.segments.get().and_then(Weak::upgrade) else {
            return;
        };
        let (cache, scrape) = (segments.statistics(), &mut *out.scrape);
        scrape.set(&tiering::CACHE_HITS, cache.hits);
        scrape.set(&tiering::CACHE_MISSES, cache.misses);
        scrape.set(&tiering::CACHE_BYTES, cache.bytes);
        let readers = self.idle_share(&[Operation::Fetch, Operation::Search], config.max_reads);
        scrape.set(&tiering::READERS_IDLE, readers);
        let copiers = self.idle_share(&[Operation::Copy], config.max_copies);
        scrape.set(&tiering::COPIERS_IDLE, copiers);
        let fetches = self.fetch_times.lock().distribution(out.now);
        let mut series = scrape.series(&tiering::FETCH_TIME);
        series.add_quantiles(&[], &fetches);
        let mut series = scrape.series(&tiering::CALL_TIME);
        for (label, times) in LABELS.iter().zip(&self.times) {
            if !times.is_empty() {
                series.add_histogram(&[label], times);
            }
        }
    }
}
