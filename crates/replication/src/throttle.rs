//! Holds back replication that would exceed a number of bytes per second.
//!
//! Responsible for measuring the transferred bytes, and for deciding when more may be sent. Not
//! responsible for choosing the throttled replicas, nor for sending: a response is let through
//! whole, and counted afterwards.
//!
//! T1  more bytes pass only after the time that the measured bytes take at the rate: the long-term
//!     rate holds, however large the responses are
//! T2  idle time is credited only within the window: `replication.quota.window.num` samples, each
//!     of `replication.quota.window.size.seconds`

use std::{collections::VecDeque, time::Duration};

use ottla_types::{Mono, Saturate as _};

/// Measures recently transferred bytes, to limit their rate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Throttle {
    samples: VecDeque<Sample>,
    most_samples: u32,
    sample_length: Duration,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Sample {
    since: Mono,
    bytes: u64,
}

impl Throttle {
    /// A throttle without traffic so far, which keeps up to `most_samples` samples of
    /// `sample_length` each.
    #[must_use]
    pub fn new(most_samples: u32, sample_length: Duration) -> Self {
        Self {
            samples: VecDeque::new(),
            most_samples: most_samples.max(1),
            sample_length,
        }
    }

    /// Records transferred bytes.
    pub fn passed(&mut self, now: Mono, bytes: u64) {
        if bytes == 0 {
            return;
        }
        match self.samples.back_mut() {
            Some(last) if now.since(last.since) < self.sample_length => last.bytes += bytes,
            _ => self.samples.push_back(Sample { since: now, bytes }),
        }
        if self.samples.len() > self.most_samples.saturate()
            && let Some(oldest) = self.samples.pop_front()
            && let Some(next) = self.samples.front_mut()
        {
            // Not forgotten here: they may still have to be paid for.
            next.since = oldest.since;
            next.bytes += oldest.bytes;
        }
    }

    /// The time until which traffic must pause to keep to `rate` bytes per second; `None` if it may
    /// continue now.
    pub fn exceeded_until(&mut self, now: Mono, rate: u64) -> Option<Mono> {
        let window = self.sample_length.saturating_mul(self.most_samples);
        loop {
            let oldest = self.samples.front()?;
            let bytes: u64 = self.samples.iter().map(|sample| sample.bytes).sum();
            let takes = time_of(bytes, rate);
            let until = oldest.since + takes;
            // The first sample may be used up at once.
            if takes > self.sample_length && until > now {
                return Some(until);
            }
            if now.since(oldest.since) < window {
                return None;
            }
            self.samples.pop_front();
        }
    }
}

#[expect(clippy::cast_precision_loss, reason = "a rate need not be exact")]
fn time_of(bytes: u64, rate: u64) -> Duration {
    Duration::try_from_secs_f64(bytes as f64 / rate as f64).unwrap_or(LONGEST)
}

/// Practically infinite, but can be added to any time without overflow.
const LONGEST: Duration = Duration::from_secs(1 << 32);

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn throttle() -> Throttle {
        Throttle::new(11, SECOND)
    }

    /// Passes answers of `bytes` whenever the throttle lets it; gives how long `total` bytes take.
    fn time_for(total: u64, bytes: u64, rate: u64) -> Duration {
        let mut throttle = throttle();
        let mut now = Mono(0);
        let mut passed = 0;
        while passed < total {
            if let Some(until) = throttle.exceeded_until(now, rate) {
                assert!(until > now);
                now = until;
            }
            throttle.passed(now, bytes);
            passed += bytes;
        }
        throttle
            .exceeded_until(now, rate)
            .unwrap_or(now)
            .since(Mono(0))
    }

    #[test]
    fn a_long_transfer_takes_its_bytes_by_the_rate() {
        for (bytes, rate) in [
            (1_000, 1_000_000),
            (10_000_000, 1_000_000),
            (10_000_000, 100_000),
        ] {
            let expected = 100_000_000 / rate;
            let taken = time_for(100_000_000, bytes, rate).as_secs();
            assert!(taken.abs_diff(expected) <= 1, "{bytes} at {rate}: {taken}");
        }
    }

    #[test]
    fn only_an_idle_time_within_the_window_is_made_up_for() {
        let mut throttle = throttle();
        throttle.passed(Mono(0), 1_000);
        let later = Mono(0) + SECOND * 5;
        throttle.passed(later, 3_000);
        assert_eq!(
            throttle.exceeded_until(later, 1_000),
            None,
            "4 of 5 seconds are used up"
        );
        throttle.passed(later, 2_000);
        assert_eq!(throttle.exceeded_until(later, 1_000), Some(later + SECOND));
        let much_later = Mono(0) + SECOND * 100;
        assert_eq!(throttle.exceeded_until(much_later, 1_000), None);
        throttle.passed(much_later, 2_000);
        let until = throttle.exceeded_until(much_later, 1_000);
        assert_eq!(until, Some(much_later + SECOND * 2));
    }

    #[test]
    fn the_rate_counts_that_holds_when_it_is_looked_at() {
        let mut throttle = throttle();
        throttle.passed(Mono(0), 5_000);
        assert!(throttle.exceeded_until(Mono(1), 1_000).is_some());
        assert_eq!(throttle.exceeded_until(Mono(1), 5_000), None);
        assert!(throttle.exceeded_until(Mono(1), 0).is_some());
    }
}
