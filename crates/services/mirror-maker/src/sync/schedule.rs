//! The times at which a periodic job runs.

use std::time::Duration;

use tokio::time::{Instant, sleep_until};

/// The first pause before unfinished work is tried again, and the shortest interval.
const FIRST_PAUSE: Duration = Duration::from_millis(100);
const LONGEST_PAUSE: Duration = Duration::from_secs(30);

/// A full round in each interval, and retries with a growing pause while a round has left work unfinished.
#[derive(Debug)]
pub(super) struct Schedule {
    interval: Option<Duration>,
    due: Option<Instant>,
    retries: u32,
    longest_pause: Duration,
}

impl Schedule {
    /// A schedule whose first round is due now. Without an interval, it is the only one.
    pub(super) fn new(interval: Option<Duration>) -> Self {
        Self {
            interval: interval.map(|interval| interval.max(FIRST_PAUSE)),
            due: Some(Instant::now()),
            retries: 0,
            longest_pause: LONGEST_PAUSE,
        }
    }

    pub(super) const fn with_longest_pause(mut self, pause: Duration) -> Self {
        self.longest_pause = pause;
        self
    }

    pub(super) fn is_due(&self) -> bool {
        self.due.is_some_and(|due| due <= Instant::now())
    }

    /// Whether a full round is due. If so, the next one is scheduled.
    pub(super) fn take_due(&mut self) -> bool {
        let is_due = self.is_due();
        if is_due {
            self.start_interval();
        }
        is_due
    }

    /// Schedules the next round one interval from now.
    pub(super) fn start_interval(&mut self) {
        self.due = self.interval.and_then(|it| Instant::now().checked_add(it));
        self.retry_soon();
    }

    /// Makes the pause before the next retry the shortest one again.
    pub(super) const fn retry_soon(&mut self) {
        self.retries = 0;
    }

    /// The number of retries since the last full round.
    pub(super) const fn retries(&self) -> u32 {
        self.retries
    }

    pub(super) async fn next_round(&mut self) {
        self.wait(true).await;
    }

    /// Waits for the next round, or for the next retry unless the work `is_finished`.
    pub(super) async fn wait(&mut self, is_finished: bool) {
        let mut until = self.due;
        if !is_finished {
            let pause = FIRST_PAUSE.saturating_mul(1 << self.retries.min(16));
            let retry = Instant::now() + pause.min(self.longest_pause);
            until = Some(until.map_or(retry, |due| due.min(retry)));
            self.retries = self.retries.saturating_add(1);
        }
        match until {
            Some(until) => sleep_until(until).await,
            None => std::future::pending().await,
        }
    }
}
