//! [`Rate`]: usage in a sliding window of samples.

use std::{collections::VecDeque, time::Duration};

use ottla_types::Mono;

use super::{Usage, Window, throttle_time};

/// The longest time for which a throttle keeps its client from being idle.
const MAX_REPORTED_PAUSE: Duration = Duration::from_secs(60);

/// The recent usage of a client. A sample is dropped when its last event is as old as the window is long.
#[derive(Debug, Default)]
pub struct Rate {
    /// The oldest first.
    samples: VecDeque<Sample>,
    /// The end and the length of the latest throttle. A long one outlasts its sample.
    last_pause: Option<(Mono, Duration)>,
}

#[derive(Debug)]
struct Sample {
    start: Mono,
    last_event: Mono,
    amount: f64,
    /// The number of times that the client was throttled, and the sum of these pauses.
    throttles: u32,
    throttled: Duration,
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
                throttles: 0,
                throttled: Duration::ZERO,
            }),
        }
    }

    /// The pause that brings the usage, and `extra` on top of it, down to an average of `quota` per second.
    #[must_use]
    pub fn throttle(&self, now: Mono, window: Window, quota: f64, extra: f64) -> Duration {
        let (used, period) = self.usage(now, window);
        throttle_time((used + extra) / quota - period)
    }

    /// The average usage per second.
    #[must_use]
    pub fn per_second(&self, now: Mono, window: Window) -> f64 {
        let (used, period) = self.usage(now, window);
        used / period.max(window.sample.as_secs_f64())
    }

    /// Records that the client was throttled for `time`, unless that is zero.
    pub fn note_throttle(&mut self, time: Duration) {
        if let Some(sample) = self.samples.back_mut().filter(|_| !time.is_zero()) {
            sample.throttles = sample.throttles.saturating_add(1);
            sample.throttled = sample.throttled.saturating_add(time);
            self.last_pause = Some((sample.last_event + time.min(MAX_REPORTED_PAUSE), time));
        }
    }

    /// The length of the latest throttle, if it has not ended before the window.
    fn recent_pause(&self, now: Mono, window: Window) -> Option<Duration> {
        let (end, length) = self.last_pause?;
        (now.since(end) < window.length()).then_some(length)
    }

    /// The mean of the throttle times that were recorded in the window, or else the one that reaches into it; zero
    /// if there are none.
    #[must_use]
    pub fn mean_throttle(&self, now: Mono, window: Window) -> Duration {
        let live = self.samples.iter().filter(|it| it.is_live(now, window));
        let (count, sum) = live.fold((0_u32, Duration::ZERO), |(count, sum), it| {
            (
                count.saturating_add(it.throttles),
                sum.saturating_add(it.throttled),
            )
        });
        sum.checked_div(count)
            .or_else(|| self.recent_pause(now, window))
            .unwrap_or_default()
    }

    /// The usage in the window, and the seconds over which it is averaged.
    fn usage(&self, now: Mono, window: Window) -> (f64, f64) {
        let live = || self.samples.iter().filter(|it| it.is_live(now, window));
        let used = live().map(|sample| sample.amount).sum::<f64>();
        let age = live()
            .next()
            .map_or(Duration::ZERO, |it| now.since(it.start));
        // A short history is padded with whole samples.
        let mut period = age.as_secs_f64();
        if age < window.shortest() {
            period = window.shortest().as_secs_f64() + period % window.sample.as_secs_f64();
        }
        (used, period)
    }
}

impl Usage for Rate {
    fn is_idle(&self, now: Mono, window: Window) -> bool {
        let has_usage = self
            .samples
            .back()
            .is_some_and(|it| it.is_live(now, window));
        !has_usage && self.recent_pause(now, window).is_none()
    }
}
