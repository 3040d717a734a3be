//! The time since the start of a run.

use jiff::Timestamp;
use ottla_types::Saturate;
use tokio::time::Instant;

/// Measures milliseconds since its start. Changes of the wall clock do not affect it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Stopwatch {
    started: Instant,
    started_epoch_ms: i64,
}

impl Stopwatch {
    pub(crate) fn start() -> Self {
        Self {
            started: Instant::now(),
            started_epoch_ms: Timestamp::now().as_millisecond(),
        }
    }

    /// The milliseconds since the start.
    pub(crate) fn millis(&self) -> u64 {
        let elapsed = self.started.elapsed();
        elapsed.as_secs() * 1000 + u64::from(elapsed.subsec_millis())
    }

    /// A result of [`millis`](Self::millis), in milliseconds since the Unix epoch.
    pub(crate) fn epoch_ms(&self, millis: u64) -> i64 {
        self.started_epoch_ms.saturating_add(millis.saturate())
    }
}
