//! Tests recovery from every state in which a power cut or a disk error can leave a disk.
//!
//! A [`Scenario`] uses a disk in memory, and keeps a record of what must be on it after a power cut: its promise.
//! Before each step that changes the disk, and at the end, the exploration builds the states that a power cut at this
//! moment can leave. On each of them, the scenario starts again and compares the content with the promise. From some of
//! the states the scenario also continues, with further power cuts at each step.
//!
//! The scenario also runs once for each of its calls to the disk, with an error at this call, and once for each call
//! that needs space, with a full disk from this call on. The called component must report the error, and either go out
//! of service or continue. The next start must find what was promised.
//!
//! In the scenarios named `interleaved-*`, another thread appends and commits at each file operation of an action.
//!
//! C1  a state is checked once for each promise
//! C2  scenario, seed and id of a state are enough to build it again, independent of the other [`Options`]
//! C3  bugs are injected into the file system, below the tested code
//!
//! ```
//! use ottla_testkit::crash::{Options, Progress, explore, scenarios};
//!
//! let progress = Progress::default();
//! let scenario = &scenarios(1)[0];
//! explore(scenario.as_ref(), &Options::brief(1), &progress);
//! assert!(progress.states() > 100);
//! assert!(progress.failures().is_empty());
//! ```

pub(crate) mod caught;
mod compaction_scenario;
mod contents;
mod directory_scenario;
mod disk;
mod explore;
mod faults;
mod journal_actions;
mod journal_logs;
mod journal_scenario;
mod journal_scripts;
mod log_check;
mod log_promise;
mod log_scenario;
mod log_scripts;
mod node_check;
mod node_client;
mod node_faults;
mod node_scenario;
mod node_scripts;
mod plant;
mod plant_journal;
mod progress;
mod promises;
mod quorum_scenario;
mod record;
mod state;
mod tiered_scenario;
mod undelete_scenario;

use std::sync::Arc;

use ottla_storage::fs::FileSystem;

pub use disk::Disk;
pub(crate) use disk::planted;
pub use faults::{FaultId, FaultIdError, FaultKind};
pub(crate) use plant::ERASES_CONFLICTS;
pub use plant::{BUGS, Bug};
pub use progress::{FAILURES_KEPT, Failure, FailurePoint, Progress};
pub use promises::{DiskFailed, Promises};
pub use state::{Cut, StateId, StateIdError};

/// A sequence of actions that use a disk, and what must be on the disk after a power cut.
pub trait Scenario: Send + Sync {
    /// The data that must be on the disk, and the data that may be.
    type Promise: Clone + Default + Send + Sync + 'static;

    /// Name of the scenario.
    fn name(&self) -> String;

    /// Runs the scenario on an empty disk if `is_first`. Otherwise continues on a disk after a power cut: `promises`
    /// has the promise of that moment. Updates `promises` with each action.
    ///
    /// # Errors
    /// [`DiskFailed`] when the disk has failed and the scenario cannot continue.
    fn run(
        &self,
        fs: Arc<dyn FileSystem>,
        promises: &Promises<Self::Promise>,
        is_first: bool,
    ) -> Result<(), DiskFailed>;

    /// The actions of the scenario, as text that helps to find the cause of a failure.
    fn describe(&self) -> String {
        String::new()
    }

    /// The directory in which disk errors are simulated. `None` if the scenario cannot handle errors.
    fn failing_directory(&self) -> Option<&'static str> {
        Some("/")
    }

    /// The duration of [`Self::check`], compared with that of a scenario with one log. The number of states is divided
    /// by it.
    fn check_cost(&self) -> u8 {
        1
    }

    /// Starts on a disk after a power cut, and panics if its content contradicts the promise.
    fn check(&self, disk: &Disk, promise: &Self::Promise);
}

/// The extent of an exploration.
#[derive(Clone, Copy, Debug)]
pub struct Options {
    /// Seed for the random choice of states.
    pub seed: u64,
    /// The approximate number of states for each step.
    pub states_per_step: usize,
    /// The scenario continues from one in this many states.
    pub recrash_every: u64,
    /// One in this many calls to the disk is tested with an error.
    pub fail_every: usize,
    /// Number of threads.
    pub threads: usize,
    /// A bug to inject.
    pub bug: Option<Bug>,
    /// Whether to stop after the first failure.
    pub stop_at_first: bool,
}

impl Options {
    /// A few hundred states of each scenario.
    #[must_use]
    pub const fn brief(seed: u64) -> Self {
        Self {
            seed,
            states_per_step: 4,
            recrash_every: 200,
            fail_every: 3,
            threads: 1,
            bug: None,
            stop_at_first: false,
        }
    }

    /// A few thousand of each.
    #[must_use]
    pub const fn thorough(seed: u64) -> Self {
        Self {
            seed,
            states_per_step: 64,
            recrash_every: 60,
            fail_every: 1,
            threads: 2,
            bug: None,
            stop_at_first: false,
        }
    }
}

/// A [`Scenario`] with any type of promise.
pub trait Explore: Send + Sync {
    /// Name of the scenario.
    fn scenario(&self) -> String;
    /// The actions of the scenario.
    fn describe(&self) -> String;
    /// Tests power cuts at each step.
    fn explore(&self, options: &Options, progress: &Progress);
    /// Tests one crash state. Returns `false` if there is no such state.
    fn replay(&self, options: &Options, state: StateId, progress: &Progress) -> bool;
    /// Tests an error and a full disk at each call.
    fn fail_each(&self, options: &Options, progress: &Progress);
    /// Tests an error or a full disk at one call. Returns `false` if there is no such call.
    fn fail(&self, options: &Options, fault: FaultId, progress: &Progress) -> bool;
}

/// All scenarios. `seed` determines the actions of the random ones.
#[must_use]
pub fn scenarios(seed: u64) -> Vec<Box<dyn Explore>> {
    let mut all: Vec<Box<dyn Explore>> = Vec::new();
    for scenario in log_scripts::scenarios(seed) {
        all.push(Box::new(scenario));
    }
    all.push(Box::new(compaction_scenario::CompactionScenario { seed }));
    for scenario in tiered_scenario::scenarios() {
        all.push(Box::new(scenario));
    }
    for scenario in journal_scripts::scenarios(seed) {
        all.push(Box::new(scenario));
    }
    all.push(Box::new(directory_scenario::DirectoryScenario));
    all.push(Box::new(quorum_scenario::QuorumScenario));
    for scenario in node_scenario::scenarios() {
        all.push(Box::new(scenario));
    }
    all.push(Box::new(undelete_scenario::UndeleteScenario));
    all.push(Box::new(node_faults::FailingDirectory));
    for scenario in journal_scripts::interleaved() {
        all.push(Box::new(scenario));
    }
    all
}

/// One in this many seeds is also used for a scenario that writes index entries early.
const EARLY_INDEX_EVERY: u64 = 4;

/// One in this many seeds is also used for compaction. That scenario has many more states than the
/// others.
const COMPACTION_EVERY: u64 = 16;

/// One in this many seeds is also used for logs with a journal.
const JOURNAL_EVERY: u64 = 8;

/// The scenarios with random actions, as determined by `seed`.
#[must_use]
pub fn random_scenarios(seed: u64) -> Vec<Box<dyn Explore>> {
    let mut all: Vec<Box<dyn Explore>> = vec![Box::new(log_scripts::random_scenario(seed))];
    if seed.is_multiple_of(EARLY_INDEX_EVERY) {
        all.push(Box::new(log_scripts::random_scenario_with_early_index(
            seed,
        )));
    }
    if seed.is_multiple_of(JOURNAL_EVERY) {
        all.push(Box::new(journal_scripts::random_scenario(seed)));
    }
    if seed.is_multiple_of(COMPACTION_EVERY) {
        all.push(Box::new(compaction_scenario::CompactionScenario { seed }));
    }
    all
}

/// Tests a scenario with power cuts at each step.
pub fn explore(scenario: &dyn Explore, options: &Options, progress: &Progress) {
    scenario.explore(options, progress);
}
