//! The time by which records are due: the wall clock, unless it has just jumped ahead.

use std::time::Duration;

use ottla_types::{Mono, Now, Saturate};
use tracing::warn;

/// A larger step of the wall clock is a jump. NTP corrects smaller errors gradually.
const JUMP_MS: i64 = 128;
/// The time for which a jump ahead must last before it counts.
const PROBATION: Duration = Duration::from_secs(60);

/// A delivery cannot be undone, so a jump ahead is ignored at first. A jump back counts at once, and only delays records.
#[derive(Debug, Default)]
pub(crate) struct Clock {
    /// The difference of the wall clock and the monotonic one that counts now, and the largest that has ever counted.
    trusted: Option<(i64, i64)>,
    jumped_at: Option<Mono>,
}

impl Clock {
    /// The milliseconds since the epoch at `now`.
    pub(crate) fn read(&mut self, now: Now) -> i64 {
        let uptime: u64 = now.mono.since(Mono(0)).as_millis().saturate();
        let uptime: i64 = uptime.saturate();
        let difference = now.wall.0.saturating_sub(uptime);
        let (current, largest) = self.trusted.unwrap_or((difference, difference));
        if difference > largest.saturating_add(JUMP_MS) {
            let jumped_at = *self.jumped_at.get_or_insert(now.mono);
            if now.mono.since(jumped_at) < PROBATION {
                return uptime.saturating_add(current);
            }
            let step = ottla_types::text::duration(difference.saturating_sub(current));
            warn!(
                "The clock has jumped ahead by {step}, and has stayed there. Delayed delivery now follows it."
            );
        }
        self.jumped_at = None;
        self.trusted = Some((difference, largest.max(difference)));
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
        ] {
            let now = Now {
                mono: Mono::from_ms(uptime),
                wall: WallMs(wall),
            };
            assert_eq!(clock.read(now), expected, "after {uptime} ms");
        }
    }
}
