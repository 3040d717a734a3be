//! The limit of `--throughput`.

use std::time::Duration;

/// Shorter pauses are left out until they add up, because timers cannot measure them.
const SHORTEST_PAUSE: Duration = Duration::from_millis(2);

/// Keeps the average rate since the start of a run at or below a limit.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Throttle {
    /// Records per second. A negative number means no limit.
    pub(crate) rate: f64,
}

impl Throttle {
    /// The pause before the next record, if `sent` records were sent in `millis`. At a rate of 0 it never ends.
    pub(crate) fn pause(self, sent: u64, millis: u64) -> Option<Duration> {
        if self.rate < 0.0 || self.rate.is_nan() || sent == 0 {
            return None;
        }
        let due = Duration::try_from_secs_f64(sent as f64 / self.rate).unwrap_or(Duration::MAX);
        let pause = due.saturating_sub(Duration::from_millis(millis));
        (pause >= SHORTEST_PAUSE).then_some(pause)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_pause_lasts_until_the_next_record_is_due() {
        let pause = |rate, sent, millis| Throttle { rate }.pause(sent, millis);
        assert_eq!(pause(4.0, 3, 500), Some(Duration::from_millis(250)));
        assert_eq!(pause(4.0, 3, 749), None);
        assert_eq!(pause(4.0, 3, 5000), None);
        assert_eq!(pause(-1.0, 1000, 0), None);
        assert_eq!(pause(0.0, 0, 0), None);
        assert_eq!(pause(0.0, 1, 0), Some(Duration::MAX));
    }
}
