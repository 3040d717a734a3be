//! Keeps surplus workers of the runtime inactive until others wait for a disk.
//!
//! The runtime wakes idle workers to distribute tasks. More active workers than processors gain nothing, and
//! waking them costs up to a fifth of a request. Therefore surplus workers are not left idle: each is blocked
//! in a task that sleeps.
//!
//! R1  a worker that rests has no tasks in its queue: other workers run them
//! R2  no worker rests once the runtime shuts down, or [`Resting`] is dropped
//! R3  the watcher learns of each worker that begins to rest: it may have been the one that polled the
//!     sockets, so that another one has to be woken

use std::{
    future::poll_fn,
    sync::{Arc, mpsc},
    task::Poll,
    time::Duration,
};

use parking_lot::{Condvar, Mutex};
use tokio::{runtime::Handle, sync::Notify};

use super::give_tasks_away;

/// How long a worker waits for others to take its tasks, before it runs them itself and tries again.
const HANDOVER: Duration = Duration::from_millis(1);

/// Offers the tasks of this worker to the others, and returns whether they have taken all of them (R1). A worker takes
/// tasks only when it has none of its own, which may not happen for as long as a bulk load lasts.
fn hand_over_tasks() -> bool {
    let (ran, has_run) = mpsc::channel();
    // Tasks are taken in their order, and this one is the last.
    drop(tokio::spawn(async move { ran.send(()) }));
    give_tasks_away();
    has_run.recv_timeout(HANDOVER).is_ok()
}

/// The workers of a runtime that may rest. All of them work again when it is dropped.
#[derive(Debug)]
pub(super) struct Resting {
    runtime: Handle,
    workers: usize,
    shared: Arc<Shared>,
}

#[derive(Debug, Default)]
struct Shared {
    state: Mutex<State>,
    changed: Condvar,
    ended: Notify,
}

#[derive(Debug, Default)]
struct State {
    may_rest: bool,
    /// How often workers were sent to rest. A worker that was sent earlier rests no more.
    time: u64,
    /// How many have gone to rest since, and how many of them [`Resting::has_more`] has reported.
    resting: usize,
    told: usize,
    has_ended: bool,
}

impl State {
    /// Whether the workers that were sent at `time` should rest.
    const fn is_time(&self, time: u64) -> bool {
        self.may_rest && self.time == time
    }
}

impl Resting {
    /// Sends `workers` workers of the runtime to rest.
    pub(super) fn start(workers: usize, runtime: &Handle) -> Self {
        let shared = Arc::new(Shared::default());
        // The runtime drops its tasks before it waits for its workers.
        let end = End(Arc::clone(&shared));
        drop(runtime.spawn(async move { end.0.ended.notified().await }));
        let resting = Self {
            runtime: runtime.clone(),
            workers,
            shared,
        };
        resting.calm();
        resting
    }

    /// Makes all of them active.
    pub(super) fn rouse(&self) {
        self.shared.state.lock().may_rest = false;
        self.shared.changed.notify_all();
    }

    /// Lets all of them rest again.
    pub(super) fn calm(&self) {
        let mut state = self.shared.state.lock();
        if state.may_rest || state.has_ended {
            return;
        }
        state.may_rest = true;
        state.time += 1;
        (state.resting, state.told) = (0, 0);
        let time = state.time;
        drop(state);
        for _ in 0..self.workers {
            let shared = Arc::clone(&self.shared);
            drop(self.runtime.spawn(poll_fn(move |cx| {
                let is_due = shared.state.lock().is_time(time);
                if is_due && !hand_over_tasks() {
                    cx.waker().wake_by_ref();
                    return Poll::Pending;
                }
                shared.rest(time);
                Poll::Ready(())
            })));
        }
    }

    /// Whether any has gone to rest since the last call.
    pub(super) fn has_more(&self) -> bool {
        let mut state = self.shared.state.lock();
        let more = state.resting > state.told;
        state.told = state.resting;
        more
    }

    /// Whether all that were sent to rest do so, and [`Resting::has_more`] has reported them.
    pub(super) fn is_settled(&self) -> bool {
        let state = self.shared.state.lock();
        !state.may_rest || state.told == self.workers
    }
}

impl Drop for Resting {
    fn drop(&mut self) {
        self.shared.end();
        self.shared.ended.notify_one();
    }
}

impl Shared {
    /// Blocks the calling worker until the workers are activated.
    fn rest(&self, time: u64) {
        let mut state = self.state.lock();
        if state.time == time {
            state.resting += 1;
        }
        self.changed.wait_while(&mut state, |it| it.is_time(time));
    }

    /// Makes all workers active for good.
    fn end(&self) {
        let mut state = self.state.lock();
        (state.may_rest, state.has_ended) = (false, true);
        self.changed.notify_all();
    }
}

/// Ends all rest when it is dropped.
struct End(Arc<Shared>);

impl Drop for End {
    fn drop(&mut self) {
        self.0.end();
    }
}

#[cfg(test)]
mod tests {
    use std::{sync::mpsc, time::Duration};

    use tokio::runtime::{Builder, Runtime};

    use super::*;

    fn runtime() -> Runtime {
        let runtime = Builder::new_multi_thread().worker_threads(3).build();
        runtime.expect("a runtime")
    }

    /// How many workers serve the runtime: as many as can meet in as many tasks.
    fn can_meet(runtime: &Runtime, workers: usize) -> bool {
        let (here, arrived) = mpsc::channel();
        let together = Arc::new((Mutex::new(0), Condvar::new()));
        for _ in 0..workers {
            let (together, here) = (Arc::clone(&together), here.clone());
            drop(runtime.spawn(async move {
                let mut count = together.0.lock();
                *count += 1;
                together.1.notify_all();
                together.1.wait_while(&mut count, |count| *count < workers);
                here.send(())
            }));
        }
        (0..workers).all(|_| arrived.recv_timeout(Duration::from_secs(20)).is_ok())
    }

    #[test]
    fn a_worker_does_not_rest_while_no_other_takes_its_tasks() {
        let runtime = Builder::new_multi_thread()
            .worker_threads(1)
            .build()
            .unwrap();
        let resting = Resting::start(1, runtime.handle());
        let (ran, has_run) = mpsc::channel();
        drop(runtime.spawn(async move { ran.send(()) }));
        has_run.recv_timeout(Duration::from_secs(20)).unwrap();
        assert!(!resting.has_more());
    }

    #[test]
    fn all_work_once_they_are_roused_however_often_they_rested() {
        let runtime = runtime();
        let resting = Resting::start(2, runtime.handle());
        for _ in 0..100 {
            assert!(can_meet(&runtime, 1));
            resting.rouse();
            resting.calm();
        }
        resting.rouse();
        assert!(can_meet(&runtime, 3));
        resting.calm();
        drop(resting);
        assert!(can_meet(&runtime, 3));
    }

    #[test]
    fn whoever_comes_next_does_not_take_the_last_workers() {
        let runtime = runtime();
        for _ in 0..1000 {
            drop(Resting::start(2, runtime.handle()));
        }
        assert!(can_meet(&runtime, 3));
    }

    #[test]
    fn a_runtime_ends_while_its_workers_rest() {
        let runtime = runtime();
        let resting = Resting::start(2, runtime.handle());
        assert!(can_meet(&runtime, 1));
        drop(runtime);
        resting.calm();
    }
}
