//! The limits on the threads that wait for OPA.
//!
//! G1  at most [`MAX_ACTIVE`] queries are under way, and at most [`MAX_WAITING`] wait for their turn
//! G2  the outcome of a query has no effect on any other
//! G3  turns are given in the order of arrival, so that connections with many slow queries starve no other

use std::{collections::VecDeque, sync::Arc, time::Duration};

use parking_lot::{Condvar, Mutex};

const MAX_ACTIVE: usize = 64;
/// A quarter of the threads that the runtime has for calls that block.
const MAX_WAITING: usize = 1024;
/// The number of queries, one after the other, for which the last in a full queue waits.
pub(super) const MAX_ROUNDS: usize = MAX_WAITING / MAX_ACTIVE;

#[derive(Debug, Default)]
pub(super) struct Gate {
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    active: usize,
    /// The signal of each waiting thread. A thread whose signal has been removed has a turn.
    waiting: VecDeque<Arc<Condvar>>,
    is_closed: bool,
}

/// The right to send one query.
#[derive(Debug)]
pub(super) struct Turn<'g>(&'g Gate);

impl Gate {
    /// Waits up to `timeout` for a turn.
    pub(super) fn enter(&self, timeout: Duration) -> Option<Turn<'_>> {
        let mut state = self.state.lock();
        if state.is_closed || state.waiting.len() == MAX_WAITING {
            return None;
        }
        if state.active < MAX_ACTIVE {
            state.active += 1;
            return Some(Turn(self));
        }
        let signal = Arc::new(Condvar::new());
        state.waiting.push_back(Arc::clone(&signal));
        let place = |state: &State| state.waiting.iter().position(|it| Arc::ptr_eq(it, &signal));
        signal.wait_while_for(
            &mut state,
            |it| !it.is_closed && place(it).is_some(),
            timeout,
        );
        match place(&state) {
            Some(index) => {
                state.waiting.remove(index);
                None
            }
            None => Some(Turn(self)),
        }
    }

    /// Gives no further turns.
    pub(super) fn close(&self) {
        let mut state = self.state.lock();
        state.is_closed = true;
        for signal in &state.waiting {
            signal.notify_one();
        }
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        let mut state = self.0.state.lock();
        match state.waiting.pop_front() {
            Some(next) => {
                next.notify_one();
            }
            None => state.active -= 1,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queries_beyond_the_limit_get_a_turn_only_when_one_ends() {
        let gate = Gate::default();
        let enter = |timeout| gate.enter(timeout);
        let mut turns = Vec::from_iter((0..MAX_ACTIVE).map(|_| enter(Duration::ZERO).unwrap()));
        assert!(enter(Duration::ZERO).is_none());
        std::thread::scope(|scope| {
            let waiter = scope.spawn(|| enter(Duration::from_secs(600)));
            ottla_test_wait::until("it waits", || !gate.state.lock().waiting.is_empty());
            turns.pop();
            assert!(enter(Duration::ZERO).is_none());
            assert!(waiter.join().unwrap().is_some());
        });
        gate.close();
        assert!(enter(Duration::from_secs(600)).is_none());
    }
}
