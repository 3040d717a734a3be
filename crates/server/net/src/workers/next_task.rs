//! Controls which task a worker runs next.
//!
//! The runtime reserves the task that a worker has woken last for that worker, even while it waits for a disk. So before
//! a call, an empty task is woken to take that place.
//!
//! Whenever a task is displaced, the runtime wakes another worker for it, which is a waste for an empty task. So the
//! first connection that a call wakes does not displace the empty task, but is woken by it.

use std::{
    cell::Cell,
    future::poll_fn,
    sync::Arc,
    task::{Context, Poll, Waker},
};

use parking_lot::Mutex;
use tokio::runtime::Handle;

thread_local! {
    /// Whether this thread has woken a task since it last gave its tasks away.
    static HAS_WOKEN: Cell<bool> = const { Cell::new(false) };

    /// An [empty task](take_place) that ran on this thread last and waits to be woken.
    static EMPTY_TASK: Cell<Option<(Waker, NextRun)>> = const { Cell::new(None) };

    /// The run of the empty task that follows the current call, until it has a successor or is displaced.
    static AFTER_CALL: Cell<Option<NextRun>> = const { Cell::new(None) };
}

#[derive(Default)]
struct EmptyTask {
    runs: u64,
    /// The task that the next run wakes.
    successor: Option<Waker>,
}

/// The run of an empty task that follows `runs` earlier ones.
struct NextRun {
    task: Arc<Mutex<EmptyTask>>,
    runs: u64,
}

/// Wakes the task of a connection, so that [`let_others_run`] knows of it.
pub(crate) fn wake(task: Waker) {
    HAS_WOKEN.set(true);
    if let Ok(Some(next)) = AFTER_CALL.try_with(Cell::take) {
        let mut empty = next.task.lock();
        // Another worker may have run the empty task already.
        if empty.runs == next.runs {
            empty.successor = Some(task);
            return;
        }
    }
    task.wake();
}

/// Lets other workers run the connections that the current call has woken. To be called after waking one and
/// before waiting for a disk in the same call.
pub fn let_others_run() {
    if HAS_WOKEN.get() {
        give_tasks_away();
    }
}

/// Lets other workers run all tasks of this one.
pub(super) fn give_tasks_away() {
    before_call();
    after_call();
}

/// Like [`give_tasks_away`], for a call that keeps its worker. [`after_call`] must follow.
pub(super) fn before_call() {
    HAS_WOKEN.set(false);
    if let Some((task, next)) = EMPTY_TASK.take() {
        task.wake();
        AFTER_CALL.set(Some(next));
    } else if let Ok(runtime) = Handle::try_current() {
        let task = Arc::default();
        drop(runtime.spawn(poll_fn(move |cx| take_place(cx, &task))));
    }
}

/// Makes [`wake`] wake tasks directly again.
pub(super) fn after_call() {
    AFTER_CALL.set(None);
}

/// One run of an empty task. It is woken again and again, which costs less than spawning one. A thread wakes only the
/// empty task that ran on it last, which is neither queued nor running then.
fn take_place(cx: &Context<'_>, task: &Arc<Mutex<EmptyTask>>) -> Poll<()> {
    let (runs, successor) = {
        let mut task = task.lock();
        task.runs += 1;
        (task.runs, task.successor.take())
    };
    if let Some(successor) = successor {
        successor.wake();
    }
    if let Some(other) = EMPTY_TASK.take() {
        EMPTY_TASK.set(Some(other));
        return Poll::Ready(());
    }
    let task = Arc::clone(task);
    EMPTY_TASK.set(Some((cx.waker().clone(), NextRun { task, runs })));
    Poll::Pending
}

#[cfg(test)]
mod tests {
    use std::{sync::mpsc, task::Wake, thread, time::Duration};

    use super::*;

    struct Report(mpsc::Sender<()>);

    impl Wake for Report {
        fn wake(self: Arc<Self>) {
            self.0.send(()).unwrap();
        }
    }

    fn connection() -> (Waker, mpsc::Receiver<()>) {
        let (report, woken) = mpsc::channel();
        (Arc::new(Report(report)).into(), woken)
    }

    fn run(task: &Arc<Mutex<EmptyTask>>) {
        assert!(take_place(&Context::from_waker(Waker::noop()), task).is_pending());
    }

    #[test]
    fn the_empty_task_wakes_the_first_connection_unless_it_has_run_already() {
        for is_stolen in [false, true] {
            let (task, (waker, woken)) = (Arc::default(), connection());
            run(&task);
            before_call();
            let run_elsewhere = || thread::scope(|scope| drop(scope.spawn(|| run(&task))));
            if is_stolen {
                run_elsewhere();
            }
            wake(waker.clone());
            assert_eq!(woken.try_iter().count(), usize::from(is_stolen));
            wake(waker);
            assert_eq!(woken.try_iter().count(), 1);
            after_call();
            run_elsewhere();
            assert_eq!(woken.try_iter().count(), usize::from(!is_stolen));
        }
    }

    #[test]
    fn a_connection_that_a_call_has_woken_runs_while_the_call_waits_for_a_disk() {
        let mut builder = tokio::runtime::Builder::new_multi_thread();
        let runtime = builder.worker_threads(2).build().unwrap();
        for _ in 0..100 {
            let call = runtime.spawn(async {
                let (waker, woken) = connection();
                before_call();
                wake(waker);
                let_others_run();
                let waited = woken.recv_timeout(Duration::from_secs(20));
                after_call();
                waited
            });
            runtime.block_on(call).unwrap().expect("it was woken");
        }
    }
}
