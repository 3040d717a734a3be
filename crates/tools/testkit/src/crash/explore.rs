//! Runs scenarios, and checks the states that power cuts and disk errors leave.

use std::{
    collections::BTreeSet,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    thread,
};

use ottla_storage::fs::{Crash, MemoryFileSystem};

use super::{
    Explore, Options, Scenario,
    caught::caught,
    disk::{Disk, fingerprint, planted},
    faults::{Failing, FaultId, FaultKind, Faults},
    progress::{Failure, FailurePoint, Progress},
    promises::{DiskFailed, Promises},
    record::{Point, Recorded, Recorder},
    state::{Cut, StateId},
};

impl<S: Scenario> Explore for S {
    fn scenario(&self) -> String {
        self.name()
    }

    fn describe(&self) -> String {
        Scenario::describe(self)
    }

    fn explore(&self, options: &Options, progress: &Progress) {
        let run = Run {
            scenario: self,
            options,
            progress,
        };
        let points = match run.record(MemoryFileSystem::new(), Arc::default(), true) {
            Ok(points) => points,
            Err(message) => {
                run.fail(None, String::new(), message);
                return;
            }
        };
        let groups: Vec<&[Point<S::Promise>]> = points
            .chunk_by(|a, b| Arc::ptr_eq(&a.promise, &b.promise))
            .collect();
        let starts: Vec<usize> = groups
            .iter()
            .scan(0, |next, group| {
                Some(std::mem::replace(next, *next + group.len()))
            })
            .collect();
        for_each_index(options.threads, |place| {
            let group = groups.get(place).zip(starts.get(place));
            group
                .map(|(group, start)| run.check_crashes(group, *start))
                .is_some()
        });
    }

    fn replay(&self, options: &Options, state: StateId, progress: &Progress) -> bool {
        let run = Run {
            scenario: self,
            options,
            progress,
        };
        let Ok(points) = run.record(MemoryFileSystem::new(), Arc::default(), true) else {
            return false;
        };
        let Some(point) = points.get(state.first.step) else {
            return false;
        };
        let crashed = point.disk.crash(state.first.crash);
        let Some(second) = state.second else {
            run.check(&crashed, point, state);
            return true;
        };
        let Ok(after) = run.record(crashed, Arc::clone(&point.promise), false) else {
            return false;
        };
        let Some(point) = after.get(second.step) else {
            return false;
        };
        run.check(&point.disk.crash(second.crash), point, state);
        true
    }

    fn fail_each(&self, options: &Options, progress: &Progress) {
        for kind in FaultKind::ALL {
            for_each_index(options.threads, |place| {
                let call = place * options.fail_every.max(1);
                self.fail(options, FaultId { kind, call }, progress)
            });
        }
    }

    fn fail(&self, options: &Options, fault: FaultId, progress: &Progress) -> bool {
        let run = Run {
            scenario: self,
            options,
            progress,
        };
        run.fail_at(fault)
    }
}

/// Calls `work` with 0, 1, 2 and so on, in several threads, until it returns `false`.
fn for_each_index(threads: usize, work: impl Fn(usize) -> bool + Sync) {
    let next = AtomicUsize::new(0);
    let work = || while work(next.fetch_add(1, Ordering::Relaxed)) {};
    if threads < 2 {
        return work();
    }
    thread::scope(|scope| {
        for _ in 0..threads {
            scope.spawn(work);
        }
    });
}

/// One exploration.
struct Run<'a, S> {
    scenario: &'a S,
    options: &'a Options,
    progress: &'a Progress,
}

impl<S: Scenario> Run<'_, S> {
    /// Runs the scenario, and returns the disk before each step.
    fn record(
        &self,
        disk: MemoryFileSystem,
        promise: Arc<S::Promise>,
        is_first: bool,
    ) -> Result<Vec<Point<S::Promise>>, String> {
        let promises = Arc::new(Promises::new(promise));
        let recorder = Recorder::new(disk, Arc::clone(&promises));
        let recorded = Arc::new(Recorded(Arc::clone(&recorder)));
        let fs = planted(recorded, self.options.bug);
        let result = caught(|| {
            crate::test_node::number_starts_from(if is_first { 0 } else { 1000 });
            self.scenario.run(fs, &promises, is_first)
        })?;
        match result {
            Ok(()) => Ok(recorder.finish()),
            Err(DiskFailed) => {
                Err("the scenario reports a disk error, but there was none".to_owned())
            }
        }
    }

    /// Runs the scenario on a disk that fails, and checks its content. Returns `false` if the scenario ends before the
    /// fault.
    fn fail_at(&self, fault: FaultId) -> bool {
        if self.is_stopped() {
            return false;
        }
        let Some(place) = self.scenario.failing_directory() else {
            return false;
        };
        let disk = MemoryFileSystem::new();
        let faults = Arc::new(Faults::new(disk.clone(), fault, Path::new(place)));
        let promises = Promises::with_faults(Arc::clone(&faults));
        let result = caught(|| {
            crate::test_node::number_starts_from(0);
            let fs = planted(Arc::new(Failing(Arc::clone(&faults))), self.options.bug);
            self.scenario.run(fs, &promises, true)
        });
        let Some(failed_call) = faults.failed_call() else {
            if let Err(message) = result {
                self.fail(None, String::new(), message);
            }
            return false;
        };
        self.progress.count_fault();
        let promise = promises.now();
        let seed = u64::try_from(fault.call).unwrap_or_default();
        let outcome = result.map(drop).and_then(|()| {
            [Crash::LoseUnsynced, Crash::KeepAll, Crash::Mixed(seed)]
                .into_iter()
                .try_for_each(|crash| self.try_check(&disk.crash(crash), &promise))?;
            match faults.ends_the_file_system() {
                true => Ok(()),
                false => self.restart_and_crash(disk.fork(), promise),
            }
        });
        if let Err(message) = outcome {
            self.fail(Some(FailurePoint::Fault(fault)), failed_call, message);
        }
        true
    }

    /// Starts again without a power cut, and cuts the power later. This start still reads data from the page cache that
    /// a failed sync has not written to the disk.
    fn restart_and_crash(
        &self,
        disk: MemoryFileSystem,
        promise: Arc<S::Promise>,
    ) -> Result<(), String> {
        let after = self.record(disk, promise, false)?;
        let mut last = after.iter().rev().step_by(after.len() / 2 + 1);
        last.try_for_each(|point| {
            self.try_check(&point.disk.crash(Crash::LoseUnsynced), &point.promise)
        })
    }

    /// Checks the states after power cuts at several steps with the same promise.
    fn check_crashes(&self, points: &[Point<S::Promise>], start: usize) {
        let mut seen = BTreeSet::new();
        for (step, point) in (start..).zip(points) {
            let seed = self.options.seed.wrapping_add((step as u64) << 20);
            for crash in point.disk.crashes(self.states_per_step(), seed) {
                if self.is_stopped() {
                    return;
                }
                let crashed = point.disk.crash(crash);
                let print = fingerprint(&crashed);
                if !seen.insert(print) {
                    continue;
                }
                let state = StateId {
                    first: Cut { step, crash },
                    second: None,
                };
                let continues = print.is_multiple_of(self.recrash_every());
                let before = continues.then(|| crashed.fork());
                self.check(&crashed, point, state);
                if let Some(crashed) = before {
                    self.check_second_crashes(crashed, point, state);
                }
            }
        }
    }

    /// Continues the scenario from a state, and checks the states after a second power cut.
    fn check_second_crashes(
        &self,
        crashed: MemoryFileSystem,
        point: &Point<S::Promise>,
        state: StateId,
    ) {
        let after = match self.record(crashed, Arc::clone(&point.promise), false) {
            Ok(after) => after,
            Err(message) => {
                return self.fail(
                    Some(FailurePoint::State(state)),
                    point.before.clone(),
                    message,
                );
            }
        };
        let mut steps = 0..;
        for points in after.chunk_by(|a, b| Arc::ptr_eq(&a.promise, &b.promise)) {
            let mut seen = BTreeSet::new();
            for (point, step) in points.iter().zip(&mut steps) {
                let seed = self.options.seed.wrapping_add(!(step as u64) << 20);
                for crash in point.disk.crashes(self.states_per_step() / 8, seed) {
                    if self.is_stopped() {
                        return;
                    }
                    let crashed = point.disk.crash(crash);
                    if seen.insert(fingerprint(&crashed)) {
                        let second = Some(Cut { step, crash });
                        self.check(&crashed, point, StateId { second, ..state });
                    }
                }
            }
        }
    }

    fn states_per_step(&self) -> usize {
        self.options.states_per_step / usize::from(self.scenario.check_cost())
    }

    fn recrash_every(&self) -> u64 {
        self.options.recrash_every.max(1) * u64::from(self.scenario.check_cost())
    }

    fn is_stopped(&self) -> bool {
        self.options.stop_at_first && self.progress.failed() > 0
    }

    fn check(&self, crashed: &MemoryFileSystem, point: &Point<S::Promise>, state: StateId) {
        self.progress.count_state();
        if let Err(message) = self.try_check(crashed, &point.promise) {
            self.fail(
                Some(FailurePoint::State(state)),
                point.before.clone(),
                message,
            );
        }
    }

    fn try_check(&self, crashed: &MemoryFileSystem, promise: &S::Promise) -> Result<(), String> {
        let disk = Disk {
            memory: crashed.clone(),
            bug: self.options.bug,
        };
        caught(|| {
            crate::test_node::number_starts_from(2000);
            self.scenario.check(&disk, promise);
        })
    }

    fn fail(&self, place: Option<FailurePoint>, step: String, message: String) {
        self.progress.fail(Failure {
            scenario: self.scenario.name(),
            seed: self.options.seed,
            place,
            step,
            message,
        });
    }
}
