//! The computing effort of the request that the current thread handles.
//!
//! Code whose work can be far larger than its request announces that work with [`spend`]. The thread's [`Scheduler`] may
//! then make it wait for its turn, or interrupt it. Not responsible for queues or clocks: without a scheduler, as in
//! simulations and clients, nothing waits and nothing is interrupted.
//!
//! E1  a request that announces less than a [`QUANTUM`] never reaches the scheduler
//! E2  an interrupted request stays interrupted until [`finish`]
//! E3  no caller of [`spend`] or [`metered`] holds a lock, since both may wait

use std::{
    cell::{Cell, RefCell},
    time::Duration,
};

use crate::{Now, Saturate};

/// The announced work between two calls of the scheduler.
pub const QUANTUM: Duration = Duration::from_millis(1);

/// The processor time after which a request is interrupted.
pub const TIME_LIMIT: Duration = Duration::from_secs(5);

/// The needs of a request so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Demand {
    /// The sum of the announced work.
    pub work: Duration,
    /// Whether the request needs far more memory than its own size.
    pub is_large: bool,
}

/// The reason why a request must not compute any further.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Interrupted {
    /// The request has used up the [`TIME_LIMIT`].
    #[error("the request takes more than {} seconds of processor time. Send smaller requests", TIME_LIMIT.as_secs())]
    TimeLimit,
    /// The request cannot get its turn.
    #[error("too many expensive requests are waiting on this broker. Try again later")]
    Overload,
}

/// The source of turns for the requests of one thread.
pub trait Scheduler {
    /// Waits until the request may go on.
    ///
    /// # Errors
    /// When the request has to end.
    fn admit(&mut self, demand: Demand) -> Result<(), Interrupted>;

    /// The time since the request first asked for a turn, or since the last call.
    fn take_delay(&mut self) -> Duration {
        Duration::ZERO
    }

    /// Ends the turn of the request.
    fn release(&mut self);
}

/// The treatment of work that shared code reports with [`report`].
#[derive(Clone, Copy, PartialEq, Eq)]
enum Metering {
    Off,
    Waiting,
    /// The work is only counted, and stops if it needs a turn for its memory.
    Deferred,
}

#[derive(Clone, Copy)]
struct Account {
    announced: Demand,
    /// The demand that the scheduler has seen last.
    admitted: Demand,
    outcome: Result<(), Interrupted>,
}

const NOTHING: Demand = Demand {
    work: Duration::ZERO,
    is_large: false,
};

thread_local! {
    static ACCOUNT: Cell<Option<Account>> = const { Cell::new(None) };
    static METERING: Cell<Metering> = const { Cell::new(Metering::Off) };
    static SCHEDULER: RefCell<Option<Box<dyn Scheduler>>> = const { RefCell::new(None) };
}

/// Sets the scheduler of the current thread.
pub fn set_scheduler(scheduler: Box<dyn Scheduler>) {
    finish();
    SCHEDULER.set(Some(scheduler));
}

/// The work for `count` items that take about `nanos` nanoseconds each in an optimized build.
#[inline]
#[must_use]
pub fn estimate(count: usize, nanos: u64) -> Duration {
    Duration::from_nanos(nanos.saturating_mul(count.saturate()))
}

/// Announces work, and waits for the request's turn if necessary.
///
/// # Errors
/// When the work must not be done.
pub fn spend(work: Duration) -> Result<(), Interrupted> {
    admit(announce(work, false))
}

/// Adds work that is done already. The scheduler learns of it with the next [`spend`].
pub fn defer(work: Duration) {
    announce(work, false);
}

/// Checks that the request was not interrupted.
///
/// # Errors
/// The reason of the interruption.
#[inline]
pub fn check() -> Result<(), Interrupted> {
    ACCOUNT.get().map_or(Ok(()), |account| account.outcome)
}

/// Whether the request is expensive enough to take turns.
#[must_use]
pub fn has_turn() -> bool {
    ACCOUNT.get().is_some_and(|it| it.admitted != NOTHING) && SCHEDULER.with_borrow(Option::is_some)
}

/// Advances the time of a request by its waits and its expensive work, so that the deadlines which it sets are not early.
pub fn advance(now: &mut Now) {
    let delay = take_delay();
    now.mono = now.mono + delay;
    now.wall.0 = now
        .wall
        .0
        .saturating_add(i64::try_from(delay.as_millis()).unwrap_or(i64::MAX));
}

/// Takes the delay that [`advance`] would add.
pub fn take_delay() -> Duration {
    if !has_turn() {
        return Duration::ZERO;
    }
    SCHEDULER.with_borrow_mut(|it| it.as_mut().map_or(Duration::ZERO, |it| it.take_delay()))
}

/// Ends the computation of a request, and frees its turn.
#[inline]
pub fn finish() {
    if ACCOUNT.take().is_some_and(|it| it.admitted != NOTHING) {
        SCHEDULER.with_borrow_mut(|it| it.as_mut().map(|it| it.release()));
    }
}

/// Like [`spend`], for code that also runs under locks. Has an effect only within [`metered`] and [`metered_later`].
///
/// # Errors
/// When the work must not be done.
pub fn report(work: Duration, is_large: bool) -> Result<(), Interrupted> {
    match METERING.get() {
        Metering::Off => Ok(()),
        Metering::Waiting => admit(announce(work, is_large)),
        Metering::Deferred if announce(work, is_large).lacks_memory() => Err(Interrupted::Overload),
        Metering::Deferred => Ok(()),
    }
}

/// Runs `work`, in which [`report`] may wait. After a failure, [`check`] tells whether an interruption has caused it.
#[inline]
pub fn metered<T>(work: impl FnOnce() -> T) -> T {
    with_metering(Metering::Waiting, work)
}

/// Runs `work`, which holds locks, and waits only afterwards. Repeats it if it has stopped for lack of a turn.
///
/// # Errors
/// When the request is interrupted before `work` is complete.
pub fn metered_later<T>(work: impl Fn() -> T) -> Result<T, Interrupted> {
    loop {
        spend(Duration::ZERO)?;
        let result = with_metering(Metering::Deferred, &work);
        if !ACCOUNT.get().is_some_and(Account::lacks_memory) {
            return Ok(result);
        }
    }
}

#[inline]
fn with_metering<T>(metering: Metering, work: impl FnOnce() -> T) -> T {
    struct Restore(Metering);
    impl Drop for Restore {
        #[inline]
        fn drop(&mut self) {
            METERING.set(self.0);
        }
    }
    let _restore = Restore(METERING.replace(metering));
    work()
}

impl Account {
    const fn lacks_memory(self) -> bool {
        self.announced.is_large && !self.admitted.is_large
    }
}

fn announce(work: Duration, is_large: bool) -> Account {
    let mut account = ACCOUNT.get().unwrap_or(Account {
        announced: NOTHING,
        admitted: NOTHING,
        outcome: Ok(()),
    });
    account.announced.work = account.announced.work.saturating_add(work);
    account.announced.is_large |= is_large;
    ACCOUNT.set(Some(account));
    account
}

fn admit(mut account: Account) -> Result<(), Interrupted> {
    let unseen = account.announced.work.saturating_sub(account.admitted.work);
    if account.outcome.is_ok() && (unseen >= QUANTUM || account.lacks_memory()) {
        account.admitted = account.announced;
        account.outcome = SCHEDULER
            .with_borrow_mut(|it| it.as_mut().map_or(Ok(()), |it| it.admit(account.announced)));
        ACCOUNT.set(Some(account));
    }
    account.outcome
}
