//! [`Meters`]: rates and means, derived from totals when they are scraped.

use std::{collections::BTreeMap, time::Duration};

use ottla_types::Mono;

/// The usual time constant of the moving averages.
const DECAY: Duration = Duration::from_secs(60);
/// A mean is unknown if its events have decayed to fewer than this per second: five minutes after a single one.
const LEAST_RATE: f64 = 1e-4;
/// A lower rate becomes 0, instead of decaying into a number with hundreds of digits.
const NEGLIGIBLE_RATE: f64 = 1e-9;

/// Exponentially weighted one-minute rates of totals that start at zero, by key.
///
/// The code that counts needs no timer and no clock: each scrape passes the totals, and the events since the previous
/// one count as evenly spread.
#[derive(Debug)]
pub struct Meters<K> {
    previous: Mono,
    now: Mono,
    meters: BTreeMap<K, Meter>,
}

#[derive(Debug)]
struct Meter {
    at: Mono,
    total: u64,
    rate: f64,
}

impl<K> Default for Meters<K> {
    fn default() -> Self {
        Self {
            previous: Mono(0),
            now: Mono(0),
            meters: BTreeMap::new(),
        }
    }
}

impl<K: Ord> Meters<K> {
    /// Begins a scrape, and drops the keys that the previous one has not used. Time 0 is the start of the totals.
    pub fn advance(&mut self, now: Mono) {
        self.meters.retain(|_, meter| meter.at == self.now);
        self.previous = self.now;
        self.now = self.now.max(now);
    }

    /// The rate per second of the total with this key.
    pub fn rate(&mut self, key: K, total: u64) -> f64 {
        self.rate_over(DECAY, key, total)
    }

    /// Like [`Self::rate`], with another time constant than one minute. A key must always have the same one.
    pub fn rate_over(&mut self, decay: Duration, key: K, total: u64) -> f64 {
        let meter = self.meters.entry(key).or_insert(Meter {
            at: self.previous,
            total: 0,
            rate: 0.0,
        });
        let seconds = self.now.since(meter.at).as_secs_f64();
        if seconds > 0.0 {
            let recent = total.saturating_sub(meter.total) as f64 / seconds;
            // The weights are normalized, so that the time before the start does not count as idle.
            let weight = |seconds: f64| -(-seconds / decay.as_secs_f64()).exp_m1();
            let share = weight(seconds) / weight(self.now.since(Mono(0)).as_secs_f64());
            meter.rate += share * (recent - meter.rate);
            if meter.rate < NEGLIGIBLE_RATE {
                meter.rate = 0.0;
            }
            (meter.at, meter.total) = (self.now, total);
        }
        meter.rate
    }

    /// The recent mean of some observations, from their sum and their number, each with its key. NaN if there were
    /// none recently.
    pub fn mean(&mut self, (of_sum, sum): (K, u64), (of_count, count): (K, u64)) -> f64 {
        let (sum, count) = (self.rate(of_sum, sum), self.rate(of_count, count));
        if count < LEAST_RATE {
            f64::NAN
        } else {
            sum / count
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rate_at(meters: &mut Meters<u8>, seconds: u64, total: u64) -> f64 {
        meters.advance(Mono::from_ms(seconds * 1000));
        meters.rate(0, total)
    }

    #[test]
    fn a_rate_does_not_depend_on_the_interval_of_scrapes() {
        for interval in [1, 15, 60] {
            let mut meters = Meters::default();
            for second in (0..=600).step_by(interval).skip(1) {
                assert!((rate_at(&mut meters, second, second * 50) - 50.0).abs() < 1e-6);
            }
            let idle = (600..=660).step_by(interval);
            let rates: Vec<f64> = idle.map(|at| rate_at(&mut meters, at, 30_000)).collect();
            assert!((rates[rates.len() - 1] - 50.0 / 1_f64.exp()).abs() < 0.01);
        }
    }

    #[test]
    fn a_mean_expires_and_unused_keys_are_dropped() {
        let mut meters = Meters::default();
        meters.advance(Mono::from_ms(10_000));
        assert!((meters.mean((0, 30), (1, 4)) - 7.5).abs() < 1e-9);
        meters.advance(Mono::from_ms(1_000_000));
        assert!(meters.mean((0, 30), (1, 4)).is_nan());
        rate_at(&mut meters, 1001, 30);
        rate_at(&mut meters, 1002, 30);
        assert_eq!(meters.meters.len(), 1);
    }
}
