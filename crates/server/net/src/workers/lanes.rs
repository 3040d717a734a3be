//! The queues in which expensive requests take turns, so that they leave processors and memory to the others.
//!
//! Responsible for who computes when, and for the limits of waiting and computing. Not responsible for recognizing
//! expensive work, which is announced through [`ottla_types::effort`].
//!
//! L1  a lane has at most as many running requests as slots. A request that waits for a disk or a lock loses its slot
//! L2  a request waits only behind those of its own lane. Cheaper ones go first, but none is overtaken forever
//! L3  a waiting request keeps no worker of the runtime
//! L4  at most [`MAX_WAITING`] requests wait in a lane, each for at most [`MAX_WAIT`]

use std::{
    collections::BTreeMap,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use ottla_types::effort::{Demand, Interrupted, Scheduler, TIME_LIMIT};
use parking_lot::{Condvar, Mutex};
use rustix::time::{ClockId, clock_gettime};
use tokio::time::Instant;

use super::{give_tasks_away, waiting::Callers};
use crate::platform;

/// The work from which a request belongs in the lane of long requests.
const LONG_WORK: Duration = Duration::from_millis(50);
/// The most requests that may hold a large decompressed batch at once.
const MAX_LARGE: usize = 4;
/// The most waiting requests of one lane. Each has a thread, and the runtime needs further ones to replace workers.
const MAX_WAITING: usize = 1000;
/// Half of the clients' default request timeout, so that a refusal still reaches them.
const MAX_WAIT: Duration = Duration::from_secs(15);
/// The interval at which the first waiting request checks that the holders of the slots run.
const CHECK_INTERVAL: Duration = Duration::from_millis(20);
/// The number of checks in a row after which a holder that does not run loses its slot.
const IDLE_CHECKS: u32 = 5;

/// The processor time that the calling thread has used. Costs a system call.
#[must_use]
pub fn thread_time() -> Duration {
    Duration::try_from(clock_gettime(ClockId::ThreadCPUTime)).unwrap_or_default()
}

/// The lanes of one runtime.
pub(super) struct Lanes {
    short: Lane,
    long: Lane,
    large: Lane,
    was_used: AtomicBool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Class {
    Short,
    Long,
    Large,
}

impl Lanes {
    pub(super) fn new(processors: usize) -> Self {
        let half = processors.div_ceil(2);
        Self {
            short: Lane::new(processors),
            long: Lane::new(half),
            large: Lane::new(half.min(MAX_LARGE)),
            was_used: AtomicBool::new(false),
        }
    }

    /// Whether a request has entered a lane since the last call.
    pub(super) fn take_used(&self) -> bool {
        self.was_used.swap(false, Relaxed)
    }

    const fn of(&self, class: Class) -> &Lane {
        match class {
            Class::Short => &self.short,
            Class::Long => &self.long,
            Class::Large => &self.large,
        }
    }
}

/// The scheduler of one thread.
pub(super) struct Turns {
    lanes: Arc<Lanes>,
    thread: Arc<str>,
    slot: Option<(Class, Ticket)>,
    /// The thread's processor time at the first turn of its request.
    began: Option<Duration>,
    /// The start of the delay that the request has not taken yet.
    delayed_since: Option<Instant>,
}

impl Turns {
    pub(super) fn new(lanes: Arc<Lanes>) -> Self {
        Self {
            lanes,
            thread: platform::own_thread().into(),
            slot: None,
            began: None,
            delayed_since: None,
        }
    }

    fn leave(&mut self) {
        if let Some((class, ticket)) = self.slot.take() {
            self.lanes.of(class).leave(ticket);
        }
    }

    fn admit_after(
        &mut self,
        used: Duration,
        work: Duration,
        is_large: bool,
    ) -> Result<(), Interrupted> {
        if used >= TIME_LIMIT {
            return Err(Interrupted::TimeLimit);
        }
        let work = work.max(used);
        let class = match (is_large, work >= LONG_WORK) {
            (true, _) => Class::Large,
            (false, true) => Class::Long,
            (false, false) => Class::Short,
        };
        if self
            .slot
            .is_some_and(|(held, ticket)| held == class && self.lanes.of(held).holds(ticket))
        {
            return Ok(());
        }
        self.leave();
        self.lanes.was_used.store(true, Relaxed);
        Callers::note_own_hanging();
        // This task displaces the one from the start of the call, which wakes a worker to poll the sockets.
        give_tasks_away();
        let lane = self.lanes.of(class);
        let ticket = lane.enqueue(work, &self.thread)?;
        if !lane.holds(ticket) {
            tokio::task::block_in_place(|| lane.wait(ticket, MAX_WAIT))?;
        }
        self.slot = Some((class, ticket));
        Ok(())
    }
}

impl Scheduler for Turns {
    fn admit(&mut self, demand: Demand) -> Result<(), Interrupted> {
        self.delayed_since.get_or_insert_with(Instant::now);
        let now = thread_time();
        let used = now.saturating_sub(*self.began.get_or_insert(now));
        self.admit_after(used, demand.work, demand.is_large)
    }

    fn take_delay(&mut self) -> Duration {
        let now = Instant::now();
        self.delayed_since
            .replace(now)
            .map_or(Duration::ZERO, |since| now - since)
    }

    fn release(&mut self) {
        self.leave();
        (self.began, self.delayed_since) = (None, None);
    }
}

/// A place in a lane: the lane's progress at the arrival plus the request's work, and a serial number.
type Ticket = (Duration, u64);

struct Lane(Mutex<Queue>);

#[derive(Default)]
struct Queue {
    slots: usize,
    running: BTreeMap<Ticket, Entry>,
    waiting: BTreeMap<Ticket, Entry>,
    /// The place of the request that was started last.
    progress: Duration,
    serial: u64,
}

struct Entry {
    thread: Arc<str>,
    wake: Arc<Condvar>,
    idle_checks: u32,
}

impl Lane {
    fn new(slots: usize) -> Self {
        Self(Mutex::new(Queue {
            slots,
            ..Queue::default()
        }))
    }

    fn enqueue(&self, work: Duration, thread: &Arc<str>) -> Result<Ticket, Interrupted> {
        let mut queue = self.0.lock();
        if queue.waiting.len() >= MAX_WAITING {
            return Err(Interrupted::Overload);
        }
        queue.serial += 1;
        let ticket = (queue.progress + work.min(TIME_LIMIT), queue.serial);
        let entry = Entry {
            thread: Arc::clone(thread),
            wake: Arc::default(),
            idle_checks: 0,
        };
        queue.waiting.insert(ticket, entry);
        queue.fill_slots();
        Ok(ticket)
    }

    fn holds(&self, ticket: Ticket) -> bool {
        self.0.lock().running.contains_key(&ticket)
    }

    fn wait(&self, ticket: Ticket, mut left: Duration) -> Result<(), Interrupted> {
        let mut queue = self.0.lock();
        while let Some(wake) = queue.waiting.get(&ticket).map(|it| Arc::clone(&it.wake)) {
            if left.is_zero() {
                queue.waiting.remove(&ticket);
                return Err(Interrupted::Overload);
            }
            let is_first = queue.waiting.keys().next() == Some(&ticket);
            let pause = CHECK_INTERVAL * if is_first { 1 } else { 10 };
            if wake.wait_for(&mut queue, pause).timed_out() && is_first {
                queue.drop_idle(|thread| platform::thread_state(thread) == Some('R'));
            }
            left = left.saturating_sub(pause);
        }
        Ok(())
    }

    fn leave(&self, ticket: Ticket) {
        let mut queue = self.0.lock();
        queue.running.remove(&ticket);
        queue.fill_slots();
    }
}

impl Queue {
    fn fill_slots(&mut self) {
        while self.running.len() < self.slots
            && let Some((ticket, entry)) = self.waiting.pop_first()
        {
            self.progress = ticket.0;
            entry.wake.notify_one();
            self.running.insert(ticket, entry);
        }
    }

    /// Frees the slots of threads that do not run (L1). Such a thread queues again when it announces more work.
    fn drop_idle(&mut self, runs: impl Fn(&str) -> bool) {
        self.running.retain(|_, entry| {
            entry.idle_checks = if runs(&entry.thread) {
                0
            } else {
                entry.idle_checks + 1
            };
            entry.idle_checks < IDLE_CHECKS
        });
        self.fill_slots();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn enqueue(lane: &Lane, ms: u64) -> Ticket {
        lane.enqueue(Duration::from_millis(ms), &"".into()).unwrap()
    }

    #[test]
    fn cheap_requests_go_first_but_not_forever() {
        let lane = Lane::new(1);
        let mut running = enqueue(&lane, 1);
        let expensive = enqueue(&lane, 10);
        for _ in 0..10 {
            assert!(lane.holds(running) && !lane.holds(expensive));
            lane.leave(std::mem::replace(&mut running, enqueue(&lane, 1)));
        }
        assert!(lane.holds(expensive) && !lane.holds(running));
    }

    #[test]
    fn the_number_and_the_time_of_waits_are_limited() {
        let lane = Lane::new(1);
        let tickets: Vec<_> = (0..=MAX_WAITING).map(|_| enqueue(&lane, 1)).collect();
        assert_eq!(
            lane.enqueue(LONG_WORK, &"".into()),
            Err(Interrupted::Overload)
        );
        assert_eq!(
            lane.wait(tickets[1], Duration::ZERO),
            Err(Interrupted::Overload)
        );
        lane.leave(tickets[0]);
        assert_eq!(lane.wait(tickets[2], Duration::ZERO), Ok(()));
    }

    #[test]
    fn only_a_request_that_does_not_run_loses_its_slot() {
        let lane = Lane::new(1);
        let (first, second) = (enqueue(&lane, 1), enqueue(&lane, 1));
        for runs in [true, false] {
            (0..IDLE_CHECKS).for_each(|_| lane.0.lock().drop_idle(|_| runs));
            assert_eq!((lane.holds(first), lane.holds(second)), (runs, !runs));
        }
    }

    #[test]
    fn a_growing_request_frees_the_lanes_of_cheaper_ones_and_ends_at_the_time_limit() {
        let lanes = Arc::new(Lanes::new(1));
        let running =
            || [&lanes.short, &lanes.long, &lanes.large].map(|it| it.0.lock().running.len());
        let (mut turns, zero) = (Turns::new(Arc::clone(&lanes)), Duration::ZERO);
        for (used, is_large, expected) in [
            (zero, false, [1, 0, 0]),
            (LONG_WORK, false, [0, 1, 0]),
            (LONG_WORK, true, [0, 0, 1]),
        ] {
            assert_eq!(turns.admit_after(used, zero, is_large), Ok(()));
            assert_eq!(running(), expected);
        }
        assert_eq!(
            turns.admit_after(zero, TIME_LIMIT, true),
            Ok(()),
            "an estimate ends no request"
        );
        assert_eq!(
            turns.admit_after(TIME_LIMIT, zero, true),
            Err(Interrupted::TimeLimit)
        );
        turns.release();
        assert_eq!(running(), [0; 3]);
    }
}
