//! Quantiles of durations in a sliding window.
//!
//! The buckets are log-linear: each power of two is divided into eight, so the middle of a bucket is within 6.25 % of
//! every value in it.

use std::time::Duration;

use ottla_types::{Mono, Saturate};

/// The window consists of this many slices. The oldest is dropped as a whole.
const SLICES: usize = 3;
const SLICE_NANOS: u64 = 100_000_000_000;
/// Durations are counted in units of 128 ns, which is a shift by this.
const UNIT_BITS: u32 = 7;
/// Covers durations up to 36 minutes. Longer ones count in the last bucket.
const BUCKETS: usize = 256;

/// The quantiles that Apache Kafka reports, and their labels.
pub(crate) const QUANTILES: [(f64, &str); 6] = [
    (0.5, "0.50"),
    (0.75, "0.75"),
    (0.95, "0.95"),
    (0.98, "0.98"),
    (0.99, "0.99"),
    (0.999, "0.999"),
];

/// The durations of the last 200 to 300 seconds. Allocates 1 KiB for each 100 seconds with observations, 3 KiB at
/// most.
#[derive(Debug, Default)]
pub struct SlidingWindow {
    slices: [Option<Box<Slice>>; SLICES],
}

#[derive(Debug)]
struct Slice {
    /// The start of the slice, in units of its length.
    number: u64,
    nanos: u64,
    max: u64,
    counts: [u32; BUCKETS],
}

impl Slice {
    const fn new(number: u64) -> Self {
        Self {
            number,
            nanos: 0,
            max: 0,
            counts: [0; BUCKETS],
        }
    }
}

impl SlidingWindow {
    /// Adds `count` observations of `time`.
    pub fn record(&mut self, now: Mono, time: Duration, count: u32) {
        let number = now.0 / SLICE_NANOS;
        let index: usize = (number % SLICES as u64).saturate();
        let slice = self.slices[index].get_or_insert_with(|| Box::new(Slice::new(number)));
        if slice.number < number {
            **slice = Slice::new(number);
        }
        let nanos: u64 = time.as_nanos().saturate();
        let bucket = &mut slice.counts[bucket_of(nanos)];
        *bucket = bucket.saturating_add(count);
        slice.nanos = slice
            .nanos
            .saturating_add(nanos.saturating_mul(count.into()));
        slice.max = slice.max.max(nanos);
    }

    /// The observations that are in the window at `now`.
    #[must_use]
    pub fn distribution(&self, now: Mono) -> Distribution {
        let mut all = Distribution::default();
        let is_live = |slice: &&Slice| slice.number + SLICES as u64 > now.0 / SLICE_NANOS;
        for slice in self
            .slices
            .iter()
            .filter_map(Option::as_deref)
            .filter(is_live)
        {
            all.merge(&Distribution {
                counts: slice.counts.map(u64::from),
                nanos: slice.nanos,
                max: slice.max,
            });
        }
        all
    }
}

/// A copy of the observations of one or more [`SlidingWindow`]s.
#[derive(Clone, Debug)]
pub struct Distribution {
    counts: [u64; BUCKETS],
    nanos: u64,
    max: u64,
}

impl Default for Distribution {
    fn default() -> Self {
        Self {
            counts: [0; BUCKETS],
            nanos: 0,
            max: 0,
        }
    }
}

impl Distribution {
    /// Adds the observations of `other`.
    pub fn merge(&mut self, other: &Self) {
        for (count, more) in self.counts.iter_mut().zip(&other.counts) {
            *count += more;
        }
        self.nanos = self.nanos.saturating_add(other.nanos);
        self.max = self.max.max(other.max);
    }

    /// A quantile between 0 and 1, in milliseconds; 0 without observations.
    #[must_use]
    pub fn quantile_ms(&self, quantile: f64) -> f64 {
        let rank = quantile * self.count() as f64;
        let mut seen = 0;
        let bucket = self.counts.iter().position(|count| {
            seen += count;
            seen > 0 && seen as f64 >= rank
        });
        millis(bucket.map_or(0, middle_of).min(self.max))
    }

    /// The mean in milliseconds; NaN without observations.
    #[must_use]
    pub fn mean_ms(&self) -> f64 {
        millis(self.nanos) / self.count() as f64
    }

    /// The maximum in milliseconds; NaN without observations.
    #[must_use]
    pub fn max_ms(&self) -> f64 {
        match self.count() {
            0 => f64::NAN,
            _ => millis(self.max),
        }
    }

    fn count(&self) -> u64 {
        self.counts.iter().sum()
    }
}

fn millis(nanos: u64) -> f64 {
    nanos as f64 / 1e6
}

fn bucket_of(nanos: u64) -> usize {
    let units = nanos >> UNIT_BITS;
    let shift = (units | 8).ilog2() - 3;
    let bucket: usize = (u64::from(shift) * 8 + (units >> shift)).saturate();
    bucket.min(BUCKETS - 1)
}

/// The nanoseconds in the middle of a bucket. The first one stands for 0, which is its usual value.
fn middle_of(bucket: usize) -> u64 {
    let shift = (bucket / 8).saturating_sub(1);
    match (bucket - shift * 8) as u64 {
        0 => 0,
        units => (2 * units + 1) << shift << (UNIT_BITS - 1),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bucket_is_close_to_all_its_values() {
        let mut nanos = 1024_u64;
        while nanos < 2_000_000_000_000 {
            let error = middle_of(bucket_of(nanos)).abs_diff(nanos);
            assert!(error * 16 <= nanos, "{nanos}");
            nanos += nanos / 97;
        }
        assert_eq!(middle_of(bucket_of(0)), 0);
        assert_eq!(bucket_of(u64::MAX), BUCKETS - 1);
    }

    #[test]
    fn quantiles_follow_the_window() {
        let at = |seconds: u64| Mono::from_ms(seconds * 1000);
        let mut window = SlidingWindow::default();
        window.record(at(50), Duration::from_millis(2), 990);
        window.record(at(150), Duration::from_millis(500), 10);
        let both = window.distribution(at(299));
        assert!((both.quantile_ms(0.99) - 2.0).abs() < 0.125);
        assert!((both.quantile_ms(0.999) - 500.0).abs() < 32.0);
        assert_eq!((both.mean_ms(), both.max_ms()), (6.98, 500.0));
        assert_eq!(window.distribution(at(300)).mean_ms(), 500.0);

        window.record(at(450), Duration::from_millis(7), 1);
        assert_eq!(window.distribution(at(450)).max_ms(), 7.0);
        let none = window.distribution(at(700));
        assert_eq!(none.quantile_ms(0.5), 0.0);
        assert!(none.mean_ms().is_nan() && none.max_ms().is_nan());
    }
}
