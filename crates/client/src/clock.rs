//! The wall clock and random numbers. No other file of this crate reads them.

use std::{
    hash::{BuildHasher, RandomState},
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use ottla_types::Saturate;
use tokio::time::Instant;

/// The time at which `limit` has passed. Limits beyond a year, such as `Duration::MAX`, are cut.
pub fn after(limit: Duration) -> Instant {
    Instant::now() + limit.min(Duration::from_secs(365 * 24 * 3600))
}

/// The current time in ms since the Unix epoch.
#[expect(
    clippy::disallowed_methods,
    reason = "records without a timestamp get the current time"
)]
pub fn wall_ms() -> i64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .map_or(-1, |elapsed| elapsed.as_millis().saturate())
}

/// A random number. Not for secrets.
pub fn random() -> u64 {
    RandomState::new().hash_one(0u8)
}

/// A random number below `bound`; 0 if `bound` is 0.
pub(crate) fn random_below(bound: usize) -> usize {
    let bound: u64 = bound.max(1).saturate();
    (random() % bound).saturate()
}
