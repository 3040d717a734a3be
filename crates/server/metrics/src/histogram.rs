//! [`Histogram`]: durations in the cumulative buckets of Prometheus.

use std::{
    sync::atomic::{AtomicU64, Ordering::Relaxed},
    time::Duration,
};

use ottla_types::Saturate;

/// The upper bounds of the buckets in microseconds, and as values of the label `le`.
const BOUNDS: [(u64, &str); 18] = [
    (50, "0.00005"),
    (100, "0.0001"),
    (250, "0.00025"),
    (500, "0.0005"),
    (1_000, "0.001"),
    (2_500, "0.0025"),
    (5_000, "0.005"),
    (10_000, "0.01"),
    (25_000, "0.025"),
    (50_000, "0.05"),
    (100_000, "0.1"),
    (250_000, "0.25"),
    (500_000, "0.5"),
    (1_000_000, "1"),
    (2_500_000, "2.5"),
    (5_000_000, "5"),
    (10_000_000, "10"),
    (u64::MAX, "+Inf"),
];

/// A histogram of durations since its creation. Recording takes no lock.
#[derive(Debug, Default)]
pub struct Histogram {
    buckets: [AtomicU64; BOUNDS.len()],
    nanos: AtomicU64,
}

impl Histogram {
    /// Adds an observation.
    pub fn record(&self, time: Duration) {
        let nanos: u64 = time.as_nanos().saturate();
        let index = BOUNDS.partition_point(|(micros, _)| *micros < nanos.div_ceil(1000));
        self.buckets[index].fetch_add(1, Relaxed);
        self.nanos.fetch_add(nanos, Relaxed);
    }

    /// Whether there is no observation.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.buckets.iter().all(|count| count.load(Relaxed) == 0)
    }

    /// Each upper bound, with the number of observations up to it.
    pub(crate) fn cumulative(&self) -> impl Iterator<Item = (&'static str, u64)> {
        let buckets = BOUNDS.iter().zip(&self.buckets);
        buckets.scan(0, |total, ((_, bound), count)| {
            *total += count.load(Relaxed);
            Some((*bound, *total))
        })
    }

    pub(crate) fn sum(&self) -> Duration {
        Duration::from_nanos(self.nanos.load(Relaxed))
    }
}
