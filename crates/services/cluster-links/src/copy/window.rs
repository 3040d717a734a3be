//! The size of the fetches from one broker. No I/O.
//!
//! One response arrives for each round trip, so a distant source needs large ones. But a slow connection must deliver each
//! in time, and a quota admits only a response that fits in what is left of it.

use std::time::Duration;

const MIN_BYTES: u64 = 32 << 10;
/// The size at first, and while no partition is behind.
pub(super) const USUAL_BYTES: u64 = 1 << 20;
const MAX_BYTES: u64 = 24 << 20;
/// The size grows while a response takes less than this, and shrinks if it takes twice as long.
const TARGET_TIME: Duration = Duration::from_secs(1);

#[derive(Debug)]
pub(super) struct Window {
    bytes: u64,
    /// The size from which it grows slowly, since twice as much was too much.
    threshold: u64,
}

impl Default for Window {
    fn default() -> Self {
        Self {
            bytes: USUAL_BYTES,
            threshold: MAX_BYTES,
        }
    }
}

impl Window {
    pub(super) const fn bytes(&self) -> u64 {
        self.bytes
    }

    /// Follows a response with `bytes` of records, which has taken `time` beyond the source's wait for them.
    pub(super) fn received(&mut self, bytes: u64, time: Duration, is_behind: bool) {
        if time > TARGET_TIME * 2 {
            self.shrink();
        } else if bytes >= self.bytes / 2 && time < TARGET_TIME {
            let step = if self.bytes < self.threshold {
                self.bytes
            } else {
                self.bytes / 4
            };
            self.bytes = (self.bytes + step).min(MAX_BYTES);
        } else if !is_behind {
            // Other brokers may need the memory.
            self.bytes = self.bytes.min(bytes.saturating_mul(4).max(USUAL_BYTES));
        }
    }

    /// Follows a throttled response, or a timeout.
    pub(super) fn shrink(&mut self) {
        self.bytes = (self.bytes / 2).max(MIN_BYTES);
        self.threshold = self.bytes.max(USUAL_BYTES / 4);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The size and the time in ms of the last of `rounds` full responses, at 80 ms and `rate` bytes per ms.
    fn settle(window: &mut Window, rate: u64, rounds: usize) -> (u64, u64) {
        let time = |window: &Window| 80 + window.bytes() / rate;
        for _ in 0..rounds {
            window.received(window.bytes(), Duration::from_millis(time(window)), true);
        }
        (window.bytes(), time(window))
    }

    #[test]
    fn the_size_follows_the_speed_of_the_connection() {
        let mut window = Window::default();
        let (bytes, ms) = settle(&mut window, 100_000, 5);
        assert!(bytes / ms > 70_000, "{bytes} bytes in {ms} ms");
        assert!(settle(&mut window, 100, 10).1 <= 2000);
        assert_eq!(settle(&mut window, 100_000, 30).0, MAX_BYTES);
        window.received(0, Duration::ZERO, false);
        assert_eq!(window.bytes(), USUAL_BYTES);
    }
}
