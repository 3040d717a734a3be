//! Limits the rate at which background threads read and write.
//!
//! The debt is kept in bytes, and a waiting thread reads the limit again and again. So a raised limit also ends a pause
//! that would take days at the former one.

use std::time::Duration;

use ottla_types::Mono;
use parking_lot::Mutex;

/// The shortest pause that is made. Shorter ones are added up, since each costs a thread switch.
const MIN_PAUSE: Duration = Duration::from_millis(20);
/// The longest sleep before the limit is read again.
const MAX_SLEEP: Duration = Duration::from_millis(250);

/// Keeps the threads that share it below a common limit.
#[derive(Debug, Default)]
pub(crate) struct Rate(Mutex<Account>);

#[derive(Debug, Default)]
struct Account {
    /// All bytes transferred so far.
    charged: f64,
    /// The part of them that the limit has allowed until `paid_at`.
    paid: f64,
    paid_at: Mono,
}

impl Account {
    /// Pays for the time until `now`. Idle time earns no credit.
    fn pay(&mut self, now: Mono, limit: f64) {
        let earned = now.since(self.paid_at).as_secs_f64() * limit;
        self.paid = self.charged.min(self.paid + earned);
        self.paid_at = self.paid_at.max(now);
    }
}

impl Rate {
    /// Charges `bytes`, and sleeps until the limit allows them. `read` gives the time and the limit in bytes per second.
    /// Returns `false` as soon as `sleep` does, which is called at least once.
    #[expect(clippy::cast_precision_loss, reason = "a rate need not be exact")]
    pub(crate) fn pace(
        &self,
        bytes: u64,
        read: impl Fn() -> (Mono, f64),
        mut sleep: impl FnMut(Duration) -> bool,
    ) -> bool {
        // The total at this charge. Later charges of other threads do not prolong the pause.
        let mut total = None;
        loop {
            let (now, limit) = read();
            let limit = limit.max(1.0);
            let mut account = self.0.lock();
            account.pay(now, limit);
            let total = *total.get_or_insert_with(|| {
                account.charged += bytes as f64;
                account.charged
            });
            let seconds = (total - account.paid).max(0.0) / limit;
            drop(account);
            match Duration::try_from_secs_f64(seconds).unwrap_or(Duration::MAX) {
                short if short < MIN_PAUSE => return sleep(Duration::ZERO),
                last if last <= MAX_SLEEP => return sleep(last),
                _ if !sleep(MAX_SLEEP) => return false,
                _ => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    /// The pause after `bytes` at `start`. `limit` gets the time that has passed since.
    fn pause(rate: &Rate, start: Mono, bytes: u64, limit: impl Fn(Duration) -> f64) -> Duration {
        let slept = Cell::new(Duration::ZERO);
        let read = || (start + slept.get(), limit(slept.get()));
        assert!(rate.pace(bytes, read, |time| {
            slept.set(slept.get() + time);
            true
        }));
        slept.get()
    }

    #[test]
    fn small_steps_together_stay_below_the_limit() {
        let rate = Rate::default();
        let mut now = Mono(0);
        for _ in 0..1000 {
            now = now + pause(&rate, now, 1000, |_| 1e6);
        }
        let taken = now.since(Mono(0));
        assert!(taken <= SECOND && taken > Duration::from_millis(970));
        let free = Rate::default();
        assert_eq!(pause(&free, now, 1 << 40, |_| f64::MAX), Duration::ZERO);
        // After an idle time, the rate may not exceed the limit to catch up.
        let later = now + SECOND * 60;
        assert_eq!(pause(&rate, later, 500_000, |_| 1e6), SECOND / 2);
    }

    #[test]
    fn a_raised_limit_ends_a_pause_and_leaves_no_debt() {
        let rate = Rate::default();
        let limit = |slept| if slept < SECOND * 5 { 1.0 } else { 1e6 };
        let taken = pause(&rate, Mono(0), 1_000_000, limit);
        assert!(taken > SECOND * 5 && taken <= SECOND * 6, "{taken:?}");
        assert!(pause(&rate, Mono(0) + taken, 1_000_000, |_| 1e6) < SECOND + MIN_PAUSE);
    }

    #[test]
    fn a_stop_ends_a_pause() {
        assert!(!Rate::default().pace(1 << 20, || (Mono(0), 1.0), |_| false));
    }
}
