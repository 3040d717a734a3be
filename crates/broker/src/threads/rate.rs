//! Limits the rate at which background threads read and write.

use std::time::Duration;

use ottla_types::Mono;

/// Computes pauses that keep a rate below a limit.
#[derive(Debug, Default)]
pub(crate) struct Rate {
    /// When all bytes so far would have been transferred at exactly the limit.
    due: Option<Mono>,
}

impl Rate {
    /// The pause to make after another `bytes`, so that the rate stays below `limit` bytes per second.
    #[expect(clippy::cast_precision_loss, reason = "a rate need not be exact")]
    pub(crate) fn pause(&mut self, now: Mono, bytes: u64, limit: f64) -> Duration {
        let taken = bytes as f64 / limit.max(1.0);
        let taken = Duration::try_from_secs_f64(taken).unwrap_or(Duration::MAX);
        let due = self.due.map_or(now, |due| due.max(now)) + taken;
        self.due = Some(due);
        match due.since(now) {
            // Short pauses are added up to a longer one, since each costs a thread switch.
            short if short < MIN_PAUSE => Duration::ZERO,
            pause => pause,
        }
    }
}

/// The shortest pause that is made.
const MIN_PAUSE: Duration = Duration::from_millis(20);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn small_steps_together_stay_below_the_limit() {
        let mut rate = Rate::default();
        let mut now = Mono(0);
        for _ in 0..1000 {
            now = now + rate.pause(now, 1000, 1e6);
        }
        let taken = now.since(Mono(0));
        assert!(taken <= Duration::from_secs(1) && taken > Duration::from_millis(970));
        let mut free = Rate::default();
        assert_eq!(free.pause(now, 1 << 40, f64::MAX), Duration::ZERO);
        // After an idle time, the rate may not exceed the limit to catch up.
        let later = now + Duration::from_secs(60);
        assert_eq!(rate.pause(later, 500_000, 1e6), Duration::from_millis(500));
    }
}
