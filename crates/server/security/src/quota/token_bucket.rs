//! [`TokenBucket`]: usage that may come in large bursts.

use std::time::Duration;

use ottla_types::Mono;

use super::{Usage, Window, throttle_time};

/// A bucket that holds the quota of a whole window, and is refilled continuously. It starts full, and may be
/// overdrawn.
#[derive(Debug, Default)]
pub struct TokenBucket {
    /// The tokens that were missing from the full bucket at `updated`.
    spent: f64,
    updated: Mono,
    /// Tokens per second, as of `updated`.
    quota: f64,
}

impl TokenBucket {
    /// Takes tokens, or returns them if `amount` is negative.
    pub fn take(&mut self, now: Mono, quota: f64, amount: f64) {
        self.quota = quota;
        self.spent = (self.spent_at(now, quota) + amount).max(0.0);
        self.updated = self.updated.max(now);
    }

    /// The time until the bucket is no longer overdrawn.
    #[must_use]
    pub fn throttle(&self, now: Mono, window: Window, quota: f64) -> Duration {
        throttle_time(self.spent_at(now, quota) / quota - window.length().as_secs_f64())
    }

    fn spent_at(&self, now: Mono, quota: f64) -> f64 {
        (self.spent - quota * now.since(self.updated).as_secs_f64()).max(0.0)
    }
}

impl Usage for TokenBucket {
    fn is_idle(&self, now: Mono, _: Window) -> bool {
        self.spent_at(now, self.quota) <= 0.0
    }
}
