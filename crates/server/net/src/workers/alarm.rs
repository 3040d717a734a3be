//! Lets the watcher sleep through occasional short calls, such as the heartbeats of an idle cluster.
//!
//! While the watcher sleeps, a call sets a timer of the operating system, and cancels it at its end. That costs two
//! system calls, so frequent calls wake the watcher instead. On a system without such a timer, every call does.

use std::{os::fd::OwnedFd, thread, time::Duration};

use parking_lot::Mutex;
use rustix::io::{read, retry_on_intr};
use tokio::time::Instant;

use crate::platform;

/// More calls than [`MAX_CALLS`] within this time are frequent.
const WINDOW: Duration = Duration::from_millis(100);
const MAX_CALLS: usize = 32;

pub(super) struct Alarm {
    timer: Option<OwnedFd>,
    /// How long calls may last before the timer wakes the watcher.
    delay: Duration,
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The number of [`Timed`] calls.
    under_way: usize,
    /// Whether [`Alarm::ring`] has set the timer, which must not be changed until the watcher is awake.
    has_rung: bool,
    window_end: Option<Instant>,
    calls_in_window: usize,
}

/// The reason why the watcher's sleep has ended.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum WokenBy {
    LongCall,
    Ring,
}

/// A call that wakes the watcher unless it is dropped in time.
pub(super) struct Timed<'a>(&'a Alarm);

impl Alarm {
    pub(super) fn new(delay: Duration) -> Self {
        let timer = platform::new_timer().inspect_err(|error| {
            tracing::debug!("The disk watcher has no timer, and polls instead: {error}");
        });
        Self {
            timer: timer.ok(),
            delay,
            state: Mutex::default(),
        }
    }

    /// Times a call that begins `now`. Returns `None` if the caller has to wake the watcher instead.
    pub(super) fn time(&self, now: Instant) -> Option<Timed<'_>> {
        let mut state = self.state.lock();
        if state.window_end.is_none_or(|end| end <= now) {
            (state.window_end, state.calls_in_window) = (Some(now + WINDOW), 0);
        }
        state.calls_in_window += 1;
        if self.timer.is_none() || state.has_rung || state.calls_in_window > MAX_CALLS {
            return None;
        }
        state.under_way += 1;
        if state.under_way == 1 {
            self.set(self.delay);
        }
        Some(Timed(self))
    }

    /// Ends the current or next [`Self::wait`]. The caller must also unpark the waiting thread.
    pub(super) fn ring(&self) {
        let mut state = self.state.lock();
        state.has_rung = true;
        self.set(Duration::from_nanos(1));
    }

    /// Blocks until calls have lasted for the delay, or the alarm is rung. May return early.
    pub(super) fn wait(&self) -> WokenBy {
        let Some(timer) = &self.timer else {
            thread::park();
            return WokenBy::Ring;
        };
        if let Err(error) = retry_on_intr(|| read(timer, &mut [0_u8; 8])) {
            tracing::error!("The disk watcher cannot wait for its timer: {error}");
            return WokenBy::Ring;
        }
        if std::mem::take(&mut self.state.lock().has_rung) {
            WokenBy::Ring
        } else {
            WokenBy::LongCall
        }
    }

    fn set(&self, delay: Duration) {
        if let Some(timer) = &self.timer
            && let Err(error) = platform::set_timer(timer, delay)
        {
            tracing::error!("The timer of the disk watcher cannot be set: {error}");
        }
    }
}

impl Drop for Timed<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        state.under_way -= 1;
        if state.under_way == 0 && !state.has_rung {
            self.0.set(Duration::ZERO);
        }
    }
}

#[cfg(all(test, target_os = "linux", not(feature = "portable")))]
mod tests {
    use super::*;

    const NEVER: Duration = Duration::from_secs(100_000);

    fn is_set(alarm: &Alarm) -> bool {
        let times = rustix::time::timerfd_gettime(alarm.timer.as_ref().expect("a timer"));
        times.expect("a readable timer").it_value.tv_sec > 0
    }

    #[test]
    fn the_timer_runs_until_the_last_call_has_ended() {
        let alarm = Alarm::new(NEVER);
        let [first, second] = [(); 2].map(|()| alarm.time(Instant::now()).unwrap());
        drop(first);
        assert!(is_set(&alarm));
        drop(second);
        assert!(!is_set(&alarm));
    }

    #[test]
    fn a_call_that_hangs_ends_the_wait() {
        let alarm = Alarm::new(Duration::from_millis(1));
        let _hanging = alarm.time(Instant::now()).unwrap();
        drop(alarm.time(Instant::now()));
        assert_eq!(alarm.wait(), WokenBy::LongCall);
    }

    #[test]
    fn calls_do_not_cancel_a_ring() {
        let alarm = Alarm::new(NEVER);
        let call = alarm.time(Instant::now());
        alarm.ring();
        drop(call);
        drop(alarm.time(Instant::now()));
        assert_eq!(alarm.wait(), WokenBy::Ring);
    }

    #[test]
    fn frequent_calls_are_not_timed() {
        let (alarm, now) = (Alarm::new(NEVER), Instant::now());
        assert_eq!((0..100).map_while(|_| alarm.time(now)).count(), MAX_CALLS);
        assert!(alarm.time(now + WINDOW).is_some());
    }
}
