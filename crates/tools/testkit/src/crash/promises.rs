//! The current promise of a scenario, and the handling of errors on a disk that fails.

use std::{
    error::Error,
    fmt,
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicBool, Ordering},
    },
};

use ottla_storage::Log;

use super::{
    contents::contents,
    faults::{FaultKind, Faults},
};

/// The current promise of a scenario, which updates it.
#[derive(Debug)]
pub struct Promises<P> {
    now: Mutex<Arc<P>>,
    faults: Option<Arc<Faults>>,
    /// Whether a power cut is tested before each step.
    has_power_cuts: AtomicBool,
    interruption: Mutex<Option<Interruption<P>>>,
}

/// The work of another thread, which happens in the middle of an action.
struct Interruption<P> {
    /// The number of step boundaries to pass first.
    skipped: usize,
    work: Work<P>,
}

type Work<P> = Box<dyn FnOnce(&Promises<P>) + Send>;

impl<P> fmt::Debug for Interruption<P> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Interruption({})", self.skipped)
    }
}

/// The disk has failed, and the scenario can only continue after a new start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DiskFailed;

/// The error of a call.
type CallError = Box<dyn Error + Send + Sync>;

impl<P: Clone> Promises<P> {
    pub(super) const fn new(promise: Arc<P>) -> Self {
        Self {
            now: Mutex::new(promise),
            faults: None,
            has_power_cuts: AtomicBool::new(true),
            interruption: Mutex::new(None),
        }
    }

    /// Promises of a scenario on a disk that fails.
    pub(super) fn with_faults(faults: Arc<Faults>) -> Self
    where
        P: Default,
    {
        Self {
            now: Mutex::default(),
            faults: Some(faults),
            has_power_cuts: AtomicBool::new(true),
            interruption: Mutex::new(None),
        }
    }

    /// Changes the promise.
    pub fn change<T>(&self, change: impl FnOnce(&mut P) -> T) -> T {
        let mut now = self.now.lock().unwrap_or_else(PoisonError::into_inner);
        change(Arc::make_mut(&mut now))
    }

    /// The current promise.
    pub fn now(&self) -> Arc<P> {
        Arc::clone(&self.now.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Turns the power cuts off for steps that other scenarios test already, or on again.
    pub(super) fn set_power_cuts(&self, is_on: bool) {
        self.has_power_cuts.store(is_on, Ordering::Relaxed);
    }

    pub(super) fn has_power_cuts(&self) -> bool {
        self.has_power_cuts.load(Ordering::Relaxed)
    }

    /// Schedules `work` for a boundary of the following steps: 0 is before the first step, 1 after it, and so on.
    pub(super) fn interrupt_at(&self, boundary: usize, work: impl FnOnce(&Self) + Send + 'static) {
        *self.interruption() = Some(Interruption {
            skipped: boundary,
            work: Box::new(work),
        });
    }

    /// Removes the scheduled work. Returns `false` if it has run.
    pub(super) fn cancel_interruption(&self) -> bool {
        self.interruption().take().is_some()
    }

    /// Runs the scheduled work if it is due. The disk calls this before and after each step.
    pub(super) fn pass_boundary(&self) {
        let scheduled = self.interruption().take();
        match scheduled {
            Some(Interruption { skipped: 0, work }) => work(self),
            Some(Interruption { skipped, work }) => {
                let skipped = skipped - 1;
                *self.interruption() = Some(Interruption { skipped, work });
            }
            None => {}
        }
    }

    fn interruption(&self) -> MutexGuard<'_, Option<Interruption<P>>> {
        (self.interruption.lock()).unwrap_or_else(PoisonError::into_inner)
    }

    /// The kind of the simulated fault, if there is one.
    pub(super) fn fault(&self) -> Option<FaultKind> {
        self.faults.as_ref().map(|faults| faults.id().kind)
    }

    /// Repairs the disk.
    pub(super) fn repair(&self) {
        if let Some(faults) = &self.faults {
            faults.repair();
        }
    }

    /// Calls a function that may fail only because of the simulated fault. In this case, repairs
    /// the disk and calls the function again, which must succeed. After a failed sync, the scenario
    /// ends instead.
    pub(super) fn attempt<T, E: Into<CallError>>(
        &self,
        mut call: impl FnMut() -> Result<T, E>,
    ) -> Result<T, DiskFailed> {
        let (faults, call_error) = match self.first_attempt(&mut call) {
            Ok(value) => return Ok(value),
            Err(refused) => refused,
        };
        faults.repair();
        if faults.is_failed_sync() {
            return Err(DiskFailed);
        }
        Ok(retry(&call_error, call))
    }

    /// Like [`Self::attempt`], for a call of a log. If it fails, the log is either out of service, and all further calls
    /// report the same cause, or it continues: it can still be read, and everything else works on the repaired disk.
    pub(super) fn attempt_on<T, E: Into<CallError>>(
        &self,
        log: &Log,
        mut call: impl FnMut() -> Result<T, E>,
    ) -> Result<T, DiskFailed> {
        let (faults, call_error) = match self.first_attempt(&mut call) {
            Ok(value) => return Ok(value),
            Err(refused) => refused,
        };
        if faults.id().kind == FaultKind::NoSpace && log.fault().is_none() {
            contents(log).expect("a log on a full disk can be read");
        }
        faults.repair();
        let Some(fault) = log.fault() else {
            assert!(
                !faults.is_failed_sync(),
                "a log is in service after a failed sync: {call_error}"
            );
            return Ok(retry(&call_error, call));
        };
        assert!(
            faults.is_cause_of(fault),
            "the log is out of service because of {fault}, not {call_error}"
        );
        let check_cause = |call_error: CallError| {
            assert!(
                faults.is_cause_of(&*call_error),
                "a later call fails because of {call_error}"
            )
        };
        check_cause(
            call()
                .err()
                .expect("an error from a log out of service")
                .into(),
        );
        check_cause(log.flush().expect_err("a refused flush").into());
        let read = log.read(log.log_start_offset(), 1, log.log_end_offset(), true);
        check_cause(read.expect_err("a refused read").into());
        Err(DiskFailed)
    }

    /// The first attempt of a call. Panics on an error that is not caused by the simulated fault.
    fn first_attempt<T, E: Into<CallError>>(
        &self,
        call: impl FnOnce() -> Result<T, E>,
    ) -> Result<T, (&Faults, CallError)> {
        let call_error = match call() {
            Ok(value) => return Ok(value),
            Err(error) => error.into(),
        };
        match &self.faults {
            Some(faults) if faults.is_cause_of(&*call_error) => Err((faults, call_error)),
            _ => panic!("unexpected error: {call_error:?}"),
        }
    }
}

fn retry<T, E: Into<CallError>>(before: &CallError, mut call: impl FnMut() -> Result<T, E>) -> T {
    call().unwrap_or_else(|second| {
        let second = second.into();
        panic!("failed with {before:?}, and with {second:?} on the repaired disk")
    })
}
