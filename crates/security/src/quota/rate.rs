//! [`Rate`]: usage in a sliding window of samples.

use std::{collections::VecDeque, time::Duration};

use ottla_types::Mono;

use super::{Usage, Window, throttle_time};

/// The recent usage of a client. A sample is dropped when its last event is as old as the window is long.
#[derive(Debug, Default)]
pub struct Rate {
    /// The oldest first.
    samples: VecDeque<Sample>,
}

#[derive(Debug)]
struct Sample {
    start: Mono,
    last_event: Mono,
    amount: f64,
}

impl Sample {
    fn is_live(&self, now: Mono, window: Window) -> bool {
        now.since(self.last_event) < window.length()
    }
}

impl Rate {
    /// Adds `amount` to the usage.
    pub fn record(&mut self, now: Mono, window: Window, amount: f64) {
        self.samples.retain(|sample| sample.is_live(now, window));
        match self.samples.back_mut() {
            Some(sample) if now.since(sample.start) < window.sample => {
                sample.amount += amount;
                sample.last_event = sample.last_event.max(now);
            }
            _ => self.samples.push_back(Sample {
                start: now,
                last_event: now,
                amount,
            }),
        }
    }

    /// The pause that brings the usage, and `extra` on top of it, down to an average of `quota` per second.
    #[must_use]
    pub fn throttle(&self, now: Mono, window: Window, quota: f64, extra: f64) -> Duration {
        let live = || self.samples.iter().filter(|it| it.is_live(now, window));
        let used = live().map(|sample| sample.amount).sum::<f64>() + extra;
        let age = live()
            .next()
            .map_or(Duration::ZERO, |it| now.since(it.start));
        // A short history is padded with whole samples.
        let mut period = age.as_secs_f64();
        if age < window.shortest() {
            period = window.shortest().as_secs_f64() + period % window.sample.as_secs_f64();
        }
        throttle_time(used / quota - period)
    }
}

impl Usage for Rate {
    fn is_idle(&self, now: Mono, window: Window) -> bool {
        !self
            .samples
            .back()
            .is_some_and(|it| it.is_live(now, window))
    }
}
