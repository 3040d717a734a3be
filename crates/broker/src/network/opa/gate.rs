//! The limits on the threads that wait for OPA.
//!
//! G1  at most [`MAX_ACTIVE`] queries are under way, and at most [`MAX_WAITING`] wait for their turn
//! G2  after a query without an answer, only one at a time is sent, [`PAUSE`] after the last. The others fail at once

use std::time::Duration;

use ottla_types::Mono;
use parking_lot::{Condvar, Mutex};

const MAX_ACTIVE: usize = 64;
/// A quarter of the threads that the runtime has for calls that block.
const MAX_WAITING: usize = 1024;
const PAUSE: Duration = Duration::from_secs(1);

#[derive(Debug, Default)]
pub(super) struct Gate {
    state: Mutex<State>,
    freed: Condvar,
}

#[derive(Debug, Default)]
struct State {
    active: usize,
    waiting: usize,
    /// The time of the next attempt, while OPA does not answer.
    retry_at: Option<Mono>,
}

/// The reason why a query is not sent.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Closed {
    Down,
    Busy,
}

/// The right to send one query.
#[derive(Debug)]
pub(super) struct Turn<'g>(&'g Gate);

impl Gate {
    /// Waits up to `timeout` for a turn.
    pub(super) fn enter(&self, now: Mono, timeout: Duration) -> Result<Turn<'_>, Closed> {
        let must_wait = |state: &mut State| state.active == MAX_ACTIVE && state.retry_at.is_none();
        let mut state = self.state.lock();
        if state.waiting < MAX_WAITING {
            state.waiting += 1;
            self.freed.wait_while_for(&mut state, must_wait, timeout);
            state.waiting -= 1;
        }
        match state.retry_at {
            Some(at) if now < at || state.active > 0 => Err(Closed::Down),
            _ if state.active == MAX_ACTIVE => Err(Closed::Busy),
            _ => {
                state.active += 1;
                Ok(Turn(self))
            }
        }
    }

    pub(super) fn is_down(&self) -> bool {
        self.state.lock().retry_at.is_some()
    }
}

impl Turn<'_> {
    /// Records whether OPA has answered. Returns whether that differs from the previous query.
    pub(super) fn end(self, has_answered: bool, now: Mono) -> bool {
        let retry_at = (!has_answered).then(|| now + PAUSE);
        let was_down = std::mem::replace(&mut self.0.state.lock().retry_at, retry_at).is_some();
        if !has_answered {
            self.0.freed.notify_all();
        }
        was_down == has_answered
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        self.0.state.lock().active -= 1;
        self.0.freed.notify_one();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queries_beyond_the_limit_get_a_turn_only_when_one_ends() {
        let gate = Gate::default();
        let enter = |timeout| gate.enter(Mono(0), timeout);
        let mut turns = Vec::from_iter((0..MAX_ACTIVE).map(|_| enter(Duration::ZERO).unwrap()));
        assert_eq!(enter(Duration::ZERO).unwrap_err(), Closed::Busy);
        std::thread::scope(|scope| {
            let waiter = scope.spawn(|| enter(Duration::from_secs(600)).is_ok());
            turns.pop();
            assert!(waiter.join().unwrap());
        });
    }

    #[test]
    fn after_a_failure_one_query_at_a_time_tries_again() {
        let gate = Gate::default();
        let enter = |ms| gate.enter(Mono::from_ms(ms), Duration::ZERO);
        assert!(enter(0).unwrap().end(false, Mono::from_ms(5)));
        assert_eq!(enter(1004).unwrap_err(), Closed::Down);
        let trial = enter(1005).unwrap();
        assert_eq!(enter(1005).unwrap_err(), Closed::Down);
        assert!(trial.end(true, Mono::from_ms(1006)));
        let both = [enter(1006), enter(1006)];
        assert!(both.iter().all(Result::is_ok));
    }
}
