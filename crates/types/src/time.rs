//! Points in time: monotonic time for timeouts, wall-clock time for records. They are different
//! types, so that one is never compared with the other.

use std::{
    fmt,
    ops::{Add, Sub},
    time::{Duration, SystemTime, UNIX_EPOCH},
};

use crate::cast::Saturate;

/// A point in monotonic time, in nanoseconds since an arbitrary start. Monotonic time never goes
/// back; timeouts and sessions are measured with it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Mono(pub u64);

impl Mono {
    /// The point at `ms` milliseconds after the start.
    #[must_use]
    pub const fn from_ms(ms: u64) -> Self {
        Self(ms.saturating_mul(1_000_000))
    }

    /// The time that has passed since `earlier`; zero if `earlier` is after `self`.
    #[must_use]
    pub const fn since(self, earlier: Self) -> Duration {
        Duration::from_nanos(self.0.saturating_sub(earlier.0))
    }
}

impl Add<Duration> for Mono {
    type Output = Self;

    fn add(self, duration: Duration) -> Self {
        let nanos: u64 = duration.as_nanos().saturate();
        Self(self.0.saturating_add(nanos))
    }
}

impl Sub<Duration> for Mono {
    type Output = Self;

    fn sub(self, duration: Duration) -> Self {
        let nanos: u64 = duration.as_nanos().saturate();
        Self(self.0.saturating_sub(nanos))
    }
}

/// Wall-clock time in milliseconds since the Unix epoch, the form of all of Kafka's timestamps.
///
/// Record timestamps and retention use it. It jumps when the system clock is set.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct WallMs(pub i64);

impl WallMs {
    /// The value that stands for "no timestamp" in Kafka's messages and files.
    pub const NONE: Self = Self(-1);
}

impl fmt::Display for WallMs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

/// Monotonic and wall-clock time, read at the same moment. Code that needs the time takes it as an
/// argument of this type instead of reading a clock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Now {
    /// Monotonic time, for timeouts.
    pub mono: Mono,
    /// Wall-clock time, for record timestamps and retention.
    pub wall: WallMs,
}

impl From<SystemTime> for Now {
    /// Takes both times from the wall clock. For programs without a monotonic clock at hand; their
    /// timeouts end early or late when the system clock is set.
    fn from(time: SystemTime) -> Self {
        let since = time.duration_since(UNIX_EPOCH).unwrap_or_default();
        Self {
            mono: Mono(since.as_nanos().saturate()),
            wall: WallMs(since.as_millis().saturate()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arithmetic_with_monotonic_time_never_wraps() {
        assert_eq!(Mono(5).since(Mono(9)), Duration::ZERO);
        assert_eq!(Mono(u64::MAX) + Duration::from_secs(1), Mono(u64::MAX));
        assert_eq!(
            Mono::from_ms(3) - Duration::from_millis(1),
            Mono::from_ms(2)
        );
    }

    #[test]
    fn both_times_can_be_taken_from_the_wall_clock() {
        let now = Now::from(UNIX_EPOCH + Duration::from_micros(2_500));
        assert_eq!((now.mono, now.wall), (Mono(2_500_000), WallMs(2)));
        let before = UNIX_EPOCH - Duration::from_secs(1);
        assert_eq!(Now::from(before), Now::default());
    }
}
