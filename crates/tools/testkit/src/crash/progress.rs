//! Results of an exploration.

use std::sync::{
    Mutex, PoisonError,
    atomic::{AtomicU64, Ordering},
};

use super::{faults::FaultId, state::StateId};

/// A violation of a promise.
#[derive(Clone, Debug)]
pub struct Failure {
    /// Name of the scenario.
    pub scenario: String,
    /// Seed of the scenario.
    pub seed: u64,
    /// The simulated power cut or disk error. `None` if the scenario failed without one.
    pub place: Option<FailurePoint>,
    /// The step before which the power was cut, or the call that failed.
    pub step: String,
    /// Message of the failed assertion.
    pub message: String,
}

/// A simulated power cut or disk error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailurePoint {
    /// The state after a power cut.
    State(StateId),
    /// An error of the disk.
    Fault(FaultId),
}

/// Counts the tested states, and collects the failures.
#[derive(Debug, Default)]
pub struct Progress {
    states: AtomicU64,
    faults: AtomicU64,
    failed: AtomicU64,
    failures: Mutex<Vec<Failure>>,
}

impl Progress {
    /// Number of different states that were checked.
    #[must_use]
    pub fn states(&self) -> u64 {
        self.states.load(Ordering::Relaxed)
    }

    /// Number of simulated disk errors.
    #[must_use]
    pub fn faults(&self) -> u64 {
        self.faults.load(Ordering::Relaxed)
    }

    /// Number of failures.
    #[must_use]
    pub fn failed(&self) -> u64 {
        self.failed.load(Ordering::Relaxed)
    }

    /// The first failures, at most [`FAILURES_KEPT`].
    #[must_use]
    pub fn failures(&self) -> Vec<Failure> {
        let failures = self.failures.lock().unwrap_or_else(PoisonError::into_inner);
        failures.clone()
    }

    pub(super) fn count_state(&self) {
        self.states.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn count_fault(&self) {
        self.faults.fetch_add(1, Ordering::Relaxed);
    }

    pub(super) fn fail(&self, failure: Failure) {
        self.failed.fetch_add(1, Ordering::Relaxed);
        let mut failures = self.failures.lock().unwrap_or_else(PoisonError::into_inner);
        if failures.len() < FAILURES_KEPT {
            failures.push(failure);
        }
    }
}

/// The maximum number of failures with a description.
pub const FAILURES_KEPT: usize = 20;
