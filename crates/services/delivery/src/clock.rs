//! The time by which records are due: the wall clock, unless it has just jumped ahead.

use std::time::Duration;

use ottla_types::{Mono, Now, Saturate};
use tracing::warn;

/// A larger step of the wall clock is a jump. NTP corrects smaller errors gradually.
const JUMP_MS: u64 = 128;
/// The time for which a jump ahead must last before it counts.
const PROBATION: Duration = Duration::from_secs(60);

/// A delivery cannot be undone, so a jump ahead is ignored at first. A jump back counts at once, and only delays records.
#[derive(Debug, Default)]
pub(crate) struct Clock {
    /// The difference of the wall clock and the monotonic one that has last proved stable.
    trusted: Option<i64>,
    /// Another difference, and the time since which the clocks have it.
    jump: Option<(i64, Mono)>,
}

impl Clock {
    /// The milliseconds since the epoch at `now`.
    pub(crate) fn read(&mut self, now: Now) -> i64 {
        let uptime: u64 = now.mono.since(Mono(0)).as_millis().saturate();
        let uptime: i64 = uptime.saturate();
        let difference = now.wall.0.saturating_sub(uptime);
        let is_near = |other: i64| difference.abs_diff(other) <= JUMP_MS;
        let trusted = *self.trusted.get_or_insert(difference);
        if !is_near(trusted) {
            self.jump.take_if(|(other, _)| !is_near(*other));
            let (_, since) = *self.jump.get_or_insert((difference, now.mono));
            if now.mono.since(since) < PROBATION {
                return now.wall.0.min(uptime.saturating_add(trusted));
            }
            if difference > trusted {
                let step = ottla_types::text::duration(difference.saturating_sub(trusted));
                warn!(
                    "The clock has jumped ahead by {step}, and has stayed there. Delayed delivery now follows it."
                );
            }
        }
        self.jump = None;
        self.trusted = Some(difference);
        now.wall.0
    }
}

#[cfg(test)]
mod tests {
    use ottla_types::WallMs;

    use super::*;

    #[test]
    fn only_a_lasting_jump_ahead_counts() {
        let mut clock = Clock::default();
        for (uptime, wall, expected) in [
            (0, 500_000, 500_000),
            (1000, 900_000, 501_000),
            (2000, 502_000, 502_000),
            // Back, and ahead again to the earlier time.
            (3000, 100_000, 100_000),
            (4000, 504_000, 504_000),
            (5000, 900_000, 505_000),
            (64_000, 959_000, 564_000),
            (65_000, 960_000, 960_000),
            // A small jump does not shorten the wait for a large one.
            (66_000, 961_200, 961_000),
            (125_000, 5_000_000, 1_020_000),
            (127_000, 5_002_000, 1_022_000),
            // After a lasting jump back, the earlier time is a new jump.
            (128_000, 100_000, 100_000),
            (188_000, 160_000, 160_000),
            (189_000, 1_084_000, 161_000),
        ] {
            let now = Now {
                mono: Mono::from_ms(uptime),
                wall: WallMs(wall),
            };
            assert_eq!(clock.read(now), expected, "after {uptime} ms");
        }
    }
}
