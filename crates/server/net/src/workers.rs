//! Keeps connections served while some worker threads of the runtime wait for a disk or compute.
//!
//! A service may wait for a disk within a call. Its worker thread then serves no other connections, and it
//! may be the one that polls the sockets. The runtime can replace a worker before a call (`block_in_place`),
//! but that costs about as much as a small request. Therefore it is done only where necessary.
//!
//! W1  at least [`FREE`] workers are outside of calls at any time: a worker that would be one of these is
//!     replaced before its call
//! W2  within two [`ROUND`]s after a call began to hang, or a [`CALM_ROUND`] and a part of a round for the first one
//!     in a while, a free worker polls the sockets
//! W3  while more and more calls hang, every worker is replaced before its call; no longer once there have been no
//!     further ones for [`STEADY`] rounds, since it slows down the other calls
//! W4  while a call of a worker hangs, other workers run the tasks in that worker's queue
//! W5  once no call has waited for a disk for [`IDLE`] rounds, only as many workers are active as there are
//!     processors, and at least [`FREE`]
//! W6  a call that computes for long counts as hanging. If it announces its work, it also takes turns in [`lanes`]
//!
//! A separate thread, the watcher, detects calls that hang. It sleeps while calls are rare and short; see [`alarm`].

mod alarm;
mod lanes;
mod next_task;
mod resting;
mod waiting;

use std::{
    any::Any,
    fmt,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::{
        Arc, OnceLock, Weak,
        atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst},
    },
    thread::{self, Thread},
    time::Duration,
};

use ottla_types::{
    effort,
    sharded::{Permit, Permits},
};
use parking_lot::Mutex;
use tokio::{
    runtime::{Handle, Id, RuntimeFlavor},
    time::Instant,
};

pub(crate) use self::next_task::wake;
use self::{
    alarm::{Alarm, Timed, WokenBy},
    lanes::{Lanes, Turns},
    next_task::give_tasks_away,
    resting::Resting,
    waiting::{Callers, WaitsFor},
};
pub use self::{lanes::thread_time, next_task::let_others_run};

/// Workers that are never inside of a call that may wait for a disk.
const FREE: usize = 2;

/// Interval at which the watcher checks the calls. A call that waits for a disk at two checks in a row hangs; at one,
/// if all active workers are in calls.
const ROUND: Duration = Duration::from_millis(5);

/// Interval of the watcher's checks while no call has been hanging for [`IDLE`] rounds. It is longer, since each check
/// wakes a thread. Every other check that finds calls is followed by one after a part of a [`ROUND`].
const CALM_ROUND: Duration = ROUND.saturating_mul(2);

/// Parts into which the watcher divides a round when it may have to activate more workers.
const PARTS: u32 = 5;

/// Number of checks after which a call that waits for another thread counts as waiting for a disk.
const LONG: usize = 12;

/// Number of rounds without a further call that hangs before calls keep their workers again (W3).
const STEADY: usize = 4;

/// Rounds without a call before the watcher goes to sleep. Waking it costs a connection up to twice the time
/// of a small request on a busy machine. Also the number of rounds without a hanging call before workers rest
/// again (W5).
const IDLE: usize = 40;

/// Rounds without a call before the watcher goes back to sleep, if a long call has ended a [`LONG_SLEEP`].
const IDLE_AFTER_LONG_CALL: usize = 3;

/// After a shorter sleep, long calls are so common that regular checks cost less than an alarm for each.
const LONG_SLEEP: Duration = Duration::from_millis(150);

/// The workers of a runtime, as the connections on it see them. Clones share them.
#[derive(Clone)]
pub(crate) struct Workers {
    /// `None` for a runtime with one thread, whose worker cannot be replaced.
    calls: Option<Arc<Calls>>,
}

/// The calls under way.
struct Calls {
    /// The calls that keep their workers.
    kept: Permits,
    /// The calls whose workers were replaced.
    replaced: Permits,
    /// Maximum of `kept`. Only the watcher changes it.
    may_keep: AtomicUsize,
    /// Number of the round. Only the watcher changes it.
    round: AtomicUsize,
    /// Whether the watcher sleeps, so that a call has to set the alarm or wake it.
    is_asleep: AtomicBool,
    alarm: Arc<Alarm>,
    watcher: OnceLock<Thread>,
    callers: Callers,
    lanes: Arc<Lanes>,
}

/// The calls on each runtime. Several servers may share one.
static RUNTIMES: Mutex<Vec<(Id, Weak<Calls>)>> = Mutex::new(Vec::new());

/// A call under way.
struct Call<'a> {
    /// Dropped before the permit, so that no earlier call is timed when the watcher goes to sleep.
    _timed: Option<Timed<'a>>,
    _permit: Permit<'a>,
}

impl Drop for Call<'_> {
    fn drop(&mut self) {
        next_task::after_call();
        effort::finish();
        Callers::end();
    }
}

impl Workers {
    /// The workers of the current runtime. If this call starts the watcher, `on_panic` gets the payload of its panic.
    pub(crate) fn of_runtime(on_panic: impl FnOnce(Box<dyn Any + Send>) + Send + 'static) -> Self {
        let runtime = Handle::current();
        if runtime.runtime_flavor() != RuntimeFlavor::MultiThread {
            return Self { calls: None };
        }
        let mut known = RUNTIMES.lock();
        known.retain(|(_, calls)| calls.strong_count() > 0);
        let same = known.iter().find(|(id, _)| *id == runtime.id());
        if let Some(calls) = same.and_then(|(_, calls)| calls.upgrade()) {
            return Self { calls: Some(calls) };
        }
        let calls = Arc::new(Calls::new(most_kept(&runtime)));
        let watched = Arc::downgrade(&calls);
        known.push((runtime.id(), Weak::clone(&watched)));
        drop(known);
        let watcher = thread::Builder::new().name("disk-watcher".to_owned());
        let run = AssertUnwindSafe(move || watch(&watched, &runtime));
        match watcher.spawn(move || catch_unwind(run).unwrap_or_else(on_panic)) {
            Ok(thread) => drop(calls.watcher.set(thread.thread().clone())),
            Err(error) => tracing::error!(%error, "cannot watch for calls that hang"),
        }
        Self { calls: Some(calls) }
    }

    /// Makes a call that may wait for a disk.
    pub(crate) fn call<T>(&self, call: impl FnOnce() -> T) -> T {
        let Some(calls) = &self.calls else {
            return call();
        };
        let (_under_way, may_stay) = calls.begin();
        if may_stay {
            // For W4. A worker that is replaced gives its tasks to the new one anyway.
            next_task::before_call();
            call()
        } else {
            tokio::task::block_in_place(call)
        }
    }
}

/// How many workers of a runtime calls may keep (W1).
fn most_kept(runtime: &Handle) -> usize {
    runtime.metrics().num_workers().saturating_sub(FREE)
}

impl Calls {
    fn new(may_keep: usize) -> Self {
        Self {
            kept: Permits::default(),
            replaced: Permits::default(),
            may_keep: AtomicUsize::new(may_keep),
            round: AtomicUsize::new(0),
            is_asleep: AtomicBool::new(false),
            alarm: Arc::new(Alarm::new(ROUND / PARTS)),
            watcher: OnceLock::new(),
            callers: Callers::default(),
            lanes: Arc::new(Lanes::new(
                thread::available_parallelism().map_or(1, usize::from),
            )),
        }
    }

    /// Begins a call. Also returns whether it keeps its worker.
    fn begin(&self) -> (Call<'_>, bool) {
        self.callers.begin(self.round.load(SeqCst), || {
            effort::set_scheduler(Box::new(Turns::new(Arc::clone(&self.lanes))));
        });
        let kept = self.kept.try_acquire(self.may_keep.load(SeqCst));
        let keeps = kept.is_some();
        let permit = kept.unwrap_or_else(|| self.replaced.acquire());
        let call = Call {
            _timed: self.time_call(),
            _permit: permit,
        };
        (call, keeps)
    }

    /// If the watcher sleeps, sets the alarm for a call, or wakes the watcher.
    fn time_call(&self) -> Option<Timed<'_>> {
        if !self.is_asleep.load(SeqCst) {
            return None;
        }
        let timed = self.alarm.time(Instant::now());
        if timed.is_none() && self.is_asleep.swap(false, SeqCst) {
            self.wake_watcher();
        }
        timed
    }

    fn wake_watcher(&self) {
        self.alarm.ring();
        if let Some(watcher) = self.watcher.get() {
            watcher.unpark();
        }
    }

    /// Waits until calls keep `workers` workers, but for one part of a round at least and for a whole round at
    /// most.
    fn wait_for(&self, workers: usize) {
        for _ in 0..PARTS {
            thread::park_timeout(ROUND / PARTS);
            if self.keep_all(workers) {
                return;
            }
        }
    }

    /// Whether calls keep at least `workers` workers.
    fn keep_all(&self, workers: usize) -> bool {
        self.kept.held() >= workers
    }

    fn is_idle(&self) -> bool {
        self.kept.held() + self.replaced.held() == 0
    }

    /// Whether the watcher may sleep, since there are no calls. If so, further calls set the alarm or wake it.
    fn may_sleep(&self) -> bool {
        if !self.is_idle() {
            return false;
        }
        self.is_asleep.store(true, SeqCst);
        // A call that began meanwhile may not have seen it.
        self.is_idle() || !self.is_asleep.swap(false, SeqCst)
    }
}

/// Result of the watcher's last check of the calls.
#[derive(Debug, Default)]
struct Seen {
    /// Whether any call has lasted since the previous check. Its worker may be the one that polled the sockets.
    is_late: bool,
    /// Whether a call that is not known to hang waits for another thread or a disk, or computes for long.
    waits: bool,
    /// Number of checks in a row that found such a call.
    doubts: usize,
    /// Whether such a call was found to hang.
    has_more: bool,
    /// Number of checks in a row that found calls which hang.
    hanging_rounds: usize,
}

impl Seen {
    /// Checks the calls, and ends the round. `awake` is the number of workers that do not rest.
    fn look(&mut self, calls: &Calls, awake: usize) {
        let round = calls.round.fetch_add(1, SeqCst);
        let late = calls.callers.late(round);
        self.is_late = late.hang || late.others.is_some();
        self.waits = late.others.is_some_and(|it| it != WaitsFor::Processor);
        self.doubts = if self.waits { self.doubts + 1 } else { 0 };
        let limit = match late.others {
            Some(WaitsFor::Computation) => 0,
            Some(WaitsFor::Disk) => 1,
            _ => LONG,
        };
        // If all active workers are in calls, another one takes no processor from them.
        self.has_more = self.waits && (self.doubts > limit || calls.keep_all(awake));
        if self.has_more {
            calls.callers.note_hanging(round);
        }
        self.hanging_rounds = if self.has_more || late.hang {
            self.hanging_rounds + 1
        } else {
            0
        };
    }
}

/// The watcher: checks the calls until all [`Workers`] that can make any are dropped.
fn watch(calls: &Weak<Calls>, runtime: &Handle) {
    let processors = thread::available_parallelism().map_or(1, usize::from);
    let (all, least) = (runtime.metrics().num_workers(), processors.max(FREE));
    let resting = Resting::start(all.saturating_sub(least), runtime);
    let mut awake = least;
    let mut seen = Seen::default();
    let (mut idle_rounds, mut calm_rounds, mut steady_rounds) = (0, 0, 0);
    let (mut is_second_look, mut sleeps_after) = (false, IDLE);
    while let Some(watched) = calls.upgrade() {
        seen.look(&watched, awake);
        let hangs = seen.hanging_rounds > 0;
        calm_rounds += 1;
        let takes_turns = watched.lanes.take_used();
        if takes_turns || seen.hanging_rounds > 2 || hangs && watched.keep_all(awake) {
            resting.rouse();
            (awake, calm_rounds) = (all, 0);
        } else if calm_rounds >= IDLE {
            resting.calm();
            awake = least;
        }
        steady_rounds = if seen.has_more { 0 } else { steady_rounds + 1 };
        if steady_rounds == 0 {
            watched.may_keep.store(0, SeqCst);
        } else if steady_rounds == STEADY {
            watched.may_keep.store(most_kept(runtime), SeqCst);
        }
        if resting.has_more() || seen.is_late {
            // An empty task wakes a worker if all free ones sleep; that worker then polls the sockets.
            drop(runtime.spawn(async {}));
        }
        let is_idle = watched.is_idle();
        idle_rounds = if is_idle { idle_rounds + 1 } else { 0 };
        let is_calm = calm_rounds >= IDLE && steady_rounds >= STEADY;
        let sleeps =
            idle_rounds >= sleeps_after && is_calm && resting.is_settled() && watched.may_sleep();
        let may_need_more = awake < all && (hangs || seen.waits || watched.keep_all(awake));
        if sleeps {
            let began = Instant::now();
            sleeps_after = match sleep(watched) {
                WokenBy::LongCall if began.elapsed() >= LONG_SLEEP => IDLE_AFTER_LONG_CALL,
                WokenBy::LongCall | WokenBy::Ring => IDLE,
            };
            idle_rounds = 0;
        } else if may_need_more {
            // Once all active workers hang, no connection is served until the others are activated: check
            // sooner.
            watched.wait_for(awake);
        } else {
            drop(watched);
            is_second_look = !is_idle && !is_second_look;
            thread::park_timeout(match (calm_rounds >= IDLE, is_second_look) {
                (false, _) => ROUND,
                (true, false) => CALM_ROUND,
                // Check soon whether the running calls take long.
                (true, true) => ROUND / PARTS,
            });
        }
    }
}

/// The watcher's sleep, which also ends when all [`Workers`] are dropped.
fn sleep(calls: Arc<Calls>) -> WokenBy {
    let (alarm, weak) = (Arc::clone(&calls.alarm), Arc::downgrade(&calls));
    drop(calls);
    let cause = alarm.wait();
    if let Some(calls) = weak.upgrade() {
        calls.is_asleep.store(false, SeqCst);
        if cause == WokenBy::LongCall {
            // The alarm stands for a first check, so the next one finds the call late.
            calls.round.fetch_add(1, SeqCst);
        }
    }
    cause
}

impl Drop for Calls {
    fn drop(&mut self) {
        self.wake_watcher();
    }
}

impl fmt::Debug for Workers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Workers").finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::{future::poll_fn, task::Poll};

    use super::*;

    #[test]
    fn a_task_that_a_worker_has_woken_runs_while_that_one_waits_for_a_disk() {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(FREE + 2)
            .build();
        let runtime = runtime.unwrap();
        let waited = runtime.block_on(async {
            let workers = Workers::of_runtime(drop);
            let task = tokio::spawn(async move {
                let (ran, has_run) = std::sync::mpsc::channel();
                let (sleeps, sleeper) = tokio::sync::oneshot::channel();
                let mut sleeps = Some(sleeps);
                drop(tokio::spawn(poll_fn(move |cx| match sleeps.take() {
                    Some(sleeps) => {
                        drop(sleeps.send(cx.waker().clone()));
                        Poll::Pending
                    }
                    None => Poll::Ready(ran.send(())),
                })));
                wake(sleeper.await.expect("the other task started"));
                workers.call(|| has_run.recv_timeout(Duration::from_secs(20)))
            });
            task.await
        });
        waited.unwrap().expect("the task ran");
    }

    #[test]
    fn the_last_workers_are_replaced() {
        let calls = Calls::new(2);
        let (_first, keeps) = calls.begin();
        assert!(keeps);
        let (second, keeps) = calls.begin();
        assert!(keeps);
        assert!(!calls.begin().1);
        let (_third, keeps) = calls.begin();
        assert!(!keeps);
        drop(second);
        assert!(calls.begin().1, "a worker that was replaced is not kept");
    }

    #[test]
    fn a_call_begins_to_hang_once() {
        let (calls, mut seen) = (Calls::new(8), Seen::default());
        let (end, ended) = std::sync::mpsc::channel::<()>();
        thread::scope(|scope| {
            let calls = &calls;
            scope.spawn(move || {
                let _hanging = calls.begin();
                ended.recv().unwrap_err();
            });
            while calls.is_idle() {
                thread::yield_now();
            }
            seen.look(calls, 8);
            assert!(!seen.waits, "it may have begun just now");
            while !seen.has_more {
                seen.look(calls, 8);
            }
            assert_eq!(seen.hanging_rounds, 1);
            seen.look(calls, 8);
            assert!(!seen.has_more && !seen.waits);
            assert_eq!(seen.hanging_rounds, 2);
            drop(end);
        });
        seen.look(&calls, 8);
        assert_eq!(seen.hanging_rounds, 0);
    }

    #[test]
    #[cfg(all(target_os = "linux", not(feature = "portable")))]
    fn a_call_hangs_once_it_has_computed_for_long() {
        let (calls, mut seen) = (Calls::new(8), Seen::default());
        let _working = calls.begin();
        seen.look(&calls, 8);
        seen.look(&calls, 8);
        assert!(
            seen.is_late && !seen.has_more,
            "it may only lack a processor"
        );
        let end = thread_time() + Duration::from_millis(50);
        while thread_time() < end {}
        seen.look(&calls, 8);
        assert!(seen.has_more);
    }

    #[test]
    fn sockets_are_polled_while_more_calls_compute_than_there_are_workers() {
        for announced in [Duration::ZERO, effort::QUANTUM, effort::TIME_LIMIT] {
            let count = thread::available_parallelism().map_or(1, usize::from) + 8;
            let runtime = tokio::runtime::Builder::new_multi_thread()
                .worker_threads(count)
                .enable_all()
                .build()
                .unwrap();
            let listener = runtime
                .block_on(tokio::net::TcpListener::bind("127.0.0.1:0"))
                .unwrap();
            let address = listener.local_addr().unwrap();
            let (began, has_begun) = std::sync::mpsc::channel();
            let is_over = Arc::new(AtomicBool::new(false));
            let ends = Arc::clone(&is_over);
            drop(runtime.spawn(async move {
                let workers = Workers::of_runtime(drop);
                while listener.accept().await.is_ok() {
                    let (workers, began, ends) =
                        (workers.clone(), began.clone(), Arc::clone(&ends));
                    let compute = move || {
                        began.send(()).unwrap();
                        let has_turn = effort::spend(announced).is_ok();
                        while has_turn && !ends.load(SeqCst) {
                            std::hint::spin_loop();
                        }
                    };
                    drop(tokio::spawn(async move { workers.call(compute) }));
                }
            }));
            let are_served = (0..count + 4).all(|_| {
                let client = std::net::TcpStream::connect(address);
                client.is_ok() && has_begun.recv_timeout(Duration::from_secs(20)).is_ok()
            });
            is_over.store(true, SeqCst);
            assert!(are_served);
        }
    }

    #[test]
    fn workers_are_replaced_only_while_more_and_more_calls_hang() {
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(FREE + 8)
            .build()
            .unwrap();
        let _context = runtime.enter();
        let Some(calls) = Workers::of_runtime(drop).calls else {
            panic!("the runtime has several workers");
        };
        let (end, ended) = std::sync::mpsc::channel::<()>();
        thread::scope(|scope| {
            let calls = &calls;
            scope.spawn(move || {
                let _hanging = calls.begin();
                ended.recv().unwrap_err();
            });
            while calls.begin().1 {
                thread::yield_now();
            }
            while !calls.begin().1 {
                thread::yield_now();
            }
            drop(end);
        });
    }

    #[test]
    fn the_watcher_sleeps_only_while_there_are_no_calls() {
        let calls = Arc::new(Calls::new(8));
        calls.watcher.set(thread::current()).unwrap();
        assert!(calls.may_sleep());
        let (_call, _) = calls.begin();
        let (cause, mut seen) = (sleep(Arc::clone(&calls)), Seen::default());
        seen.look(&calls, 8);
        assert_eq!(seen.is_late, cause == WokenBy::LongCall);
        assert!(!calls.is_asleep.load(SeqCst), "it was woken");
        assert!(!calls.may_sleep());
    }
}
