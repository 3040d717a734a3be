//! Timing rules of fast failover, shared by the metadata quorum and the leaders of partitions.
//!
//! A peer that has failed without closing its connections is recognized by its silence. [`SilenceLimit`] says how
//! long that may last, [`AwakeClock`] measures it, and [`Quarantine`] delays the return of a peer that fails often.

use std::time::Duration;

use ottla_types::Mono;

/// Interval of the signs of life that a peer sends, and of the checks for them.
pub const PULSE: Duration = Duration::from_millis(200);

/// The shortest limit of silence. It covers one [`PULSE`], a pause of the peer of one second, and a margin.
pub const MIN_SILENCE: Duration = Duration::from_millis(1400);

/// A check that comes at most this much after its time is punctual.
const TOLERANCE: Duration = Duration::from_millis(100);

/// The longest delay is forgotten at the rate of one second per this many seconds.
const PEAK_DECAY: u32 = 60;

const FIRST_QUARANTINE: Duration = Duration::from_secs(5);
const MAX_QUARANTINE: Duration = Duration::from_secs(300);
/// Failures are forgotten after this time without another one.
const FAILURE_MEMORY: Duration = Duration::from_secs(900);

/// The time for which a peer may be silent, derived from its measured delays.
#[derive(Clone, Copy, Debug, Default)]
pub struct SilenceLimit {
    /// Moving average of the delays. Without load, this is the round trip.
    average: Option<Duration>,
    /// The longest recent delay, and when it was measured.
    peak: (Duration, Mono),
}

impl SilenceLimit {
    /// Notes how much later than planned a sign of life has come. A delay above the limit is a failure rather than
    /// load, and is skipped.
    pub fn observe(&mut self, now: Mono, delay: Duration) {
        if delay > self.get(now) {
            return;
        }
        let average = self
            .average
            .map_or_else(|| delay.min(PULSE), |it| (it * 7 + delay) / 8);
        self.average = Some(average);
        self.peak = (self.peak(now).max(delay), now);
    }

    /// The average delay.
    #[must_use]
    pub fn round_trip(&self) -> Duration {
        self.average.unwrap_or_default()
    }

    /// The current limit. It leaves room for three times the longest recent delay.
    #[must_use]
    pub fn get(&self, now: Mono) -> Duration {
        (MIN_SILENCE + self.round_trip() * 2).max(PULSE + self.peak(now) * 3)
    }

    fn peak(&self, now: Mono) -> Duration {
        let (peak, at) = self.peak;
        peak.saturating_sub(now.since(at) / PEAK_DECAY)
    }
}

/// A clock that stands still while its owner does not run, so that a paused, starved or blocked thread blames no peer
/// for the messages that it has not read. The owner calls [`Self::advance`] at least once per [`PULSE`].
#[derive(Clone, Copy, Debug, Default)]
pub struct AwakeClock {
    advanced_at: Option<Mono>,
    now: Mono,
    /// The limit that follows from the owner's own delays.
    load: SilenceLimit,
}

impl AwakeClock {
    /// Advances the clock to the real time `now`, and returns by how much.
    pub fn advance(&mut self, now: Mono) -> Duration {
        let before = self.advanced_at.unwrap_or(now);
        self.advanced_at = Some(before.max(now));
        let elapsed = now.since(before);
        let is_late = elapsed > PULSE + TOLERANCE;
        let step = if is_late { PULSE } else { elapsed };
        self.now = self.now + step;
        if is_late {
            self.load.observe(self.now, elapsed.saturating_sub(PULSE));
        }
        step
    }

    /// The time for which the owner has been running.
    #[must_use]
    pub const fn now(&self) -> Mono {
        self.now
    }

    /// The limit of a peer's silence, which is longer if the owner has been delayed itself: the peer may be as busy.
    #[must_use]
    pub fn limit(&self, peer: &SilenceLimit) -> Duration {
        peer.get(self.now).max(PULSE + self.load.peak(self.now) * 3)
    }

    /// The real time of the next call of [`Self::advance`]: after one [`PULSE`], or when this clock shows `wanted`.
    #[must_use]
    pub fn next_deadline(&self, wanted: Option<Mono>) -> Mono {
        let future = wanted.filter(|at| *at > self.now);
        let wait = future.map_or(PULSE, |at| at.since(self.now).min(PULSE));
        self.advanced_at.map_or(Mono(0), |at| at + wait)
    }
}

/// The recent failures of a peer, and the resulting delay of its return.
#[derive(Clone, Copy, Debug, Default)]
pub struct Quarantine {
    failures: u32,
    failed_at: Mono,
}

impl Quarantine {
    /// Counts a failure.
    pub fn failed(&mut self, now: Mono) {
        if now.since(self.failed_at) > FAILURE_MEMORY {
            self.failures = 0;
        }
        (self.failures, self.failed_at) = (self.failures.saturating_add(1), now);
    }

    /// The number of recent failures.
    #[must_use]
    pub const fn failures(&self) -> u32 {
        self.failures
    }

    /// How long the peer is kept out: not at all after its first failure, and twice as long after each further one.
    #[must_use]
    pub fn length(&self) -> Duration {
        self.failures
            .checked_sub(2)
            .map_or(Duration::ZERO, |doublings| {
                let length = FIRST_QUARANTINE.saturating_mul(2_u32.saturating_pow(doublings));
                length.min(MAX_QUARANTINE)
            })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn ms(count: u64) -> Duration {
        Duration::from_millis(count)
    }

    #[test]
    fn the_limit_follows_the_round_trip_and_the_load() {
        let mut limit = SilenceLimit::default();
        assert_eq!(limit.get(Mono(0)), MIN_SILENCE);
        limit.observe(Mono(0), ms(100));
        assert_eq!(limit.get(Mono(0)), ms(1600));
        limit.observe(Mono(0), ms(900));
        assert_eq!(limit.get(Mono(0)), ms(2900));
        for second in 1..60 {
            limit.observe(Mono::from_ms(second * 1000), Duration::ZERO);
        }
        assert!(limit.get(Mono::from_ms(60_000)) < ms(1401));
    }

    #[test]
    fn an_outage_does_not_count_as_load() {
        let mut limit = SilenceLimit::default();
        limit.observe(Mono(0), ms(20_000));
        assert_eq!(limit.get(Mono(0)), MIN_SILENCE);
    }

    #[test]
    fn the_clock_skips_the_pauses_of_its_owner() {
        let mut clock = AwakeClock::default();
        let steps = [5000, 5200, 5250, 25_000, 24_000, 26_000];
        let steps = steps.map(|at| clock.advance(Mono::from_ms(at)));
        assert_eq!(steps, [0, 200, 50, 200, 0, 200].map(ms));
        assert_eq!(clock.limit(&SilenceLimit::default()), ms(2600));
        let soon = clock.now() + ms(30);
        assert_eq!(clock.next_deadline(Some(soon)), Mono::from_ms(26_030));
        assert_eq!(clock.next_deadline(Some(Mono(0))), Mono::from_ms(26_200));
    }

    #[test]
    fn the_quarantine_doubles_until_the_failures_are_forgotten() {
        let mut quarantine = Quarantine::default();
        let lengths = [1, 2, 3, 4, 5, 6, 7, 8, 9, 1000].map(|second| {
            quarantine.failed(Mono::from_ms(second * 1000));
            quarantine.length().as_secs()
        });
        assert_eq!(lengths, [0, 5, 10, 20, 40, 80, 160, 300, 300, 0]);
    }
}
