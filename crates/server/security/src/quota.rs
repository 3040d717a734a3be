//! Client quotas: which one applies to a client, and for how long a client that exceeds it is throttled.
//!
//! [`Limits`] has the configured values of one kind of quota. A [`Limiter`] adds the usage of each client, measured as
//! a [`Rate`] (bytes, request time, connections) or with a [`TokenBucket`] (controller mutations).
//!
//! Spec: KIP-13, KIP-55, KIP-124, KIP-599, KIP-612.

mod limiter;
mod limits;
mod rate;
#[cfg(test)]
mod tests;
mod token_bucket;

use std::time::Duration;

pub use limiter::{Limiter, Usage};
pub use limits::{Client, Limits, Name};
pub use rate::Rate;
pub use token_bucket::TokenBucket;

/// The period over which usage is measured: a number of samples of equal length.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Window {
    samples: u32,
    sample: Duration,
}

impl Window {
    /// A window of at least one sample of at least a millisecond.
    #[must_use]
    pub fn new(samples: u32, sample: Duration) -> Self {
        Self {
            samples: samples.max(1),
            sample: sample.max(Duration::from_millis(1)),
        }
    }

    /// The length of one sample.
    #[must_use]
    pub const fn sample(self) -> Duration {
        self.sample
    }

    /// The amount that an idle client may use at once under a [`Rate`] of `quota` per second.
    #[must_use]
    pub fn credit(self, quota: f64) -> f64 {
        quota * self.shortest().as_secs_f64()
    }

    /// The length of all samples.
    const fn length(self) -> Duration {
        self.sample.saturating_mul(self.samples)
    }

    /// The shortest time over which a rate is averaged: all samples but the current one.
    const fn shortest(self) -> Duration {
        self.sample.saturating_mul(self.samples - 1)
    }
}

/// A throttle time. Zero for a negative number, and at most what a response can express.
fn throttle_time(seconds: f64) -> Duration {
    const LONGEST_SECONDS: f64 = i32::MAX as f64 / 1000.0;
    Duration::try_from_secs_f64(seconds.clamp(0.0, LONGEST_SECONDS)).unwrap_or_default()
}
