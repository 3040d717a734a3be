//! Enumerates an operator's mistakes with disks and offline tools.
//!
//! A cluster acknowledges records, and then loses power or stops cleanly. Every sequence of a few steps follows, each
//! of them one of these:
//!
//! - a start in which each disk is in place, missing, unmounted, read-only, of another node or of another cluster, or
//!   in which two disks are swapped or one is left out of `log.dirs`. It ends as the first run did
//! - writes during that start, also to a new topic
//! - `storage format` before that start, with the same disks
//! - `storage recover`, with any such disks and with the right or a wrong node id
//!
//! In a cluster of three, a step makes the same mistake on one, two or all nodes. Steps that a node refuses, or that
//! lead to the same files as another one, are checked but not continued. After each sequence, the nodes start with the
//! right disks.
//!
//! ```text
//! E1  a partition with a leader has all its acknowledged records, and a running node knows all topics that have any
//! E2  no log is created under a mount point that the operator has not formatted
//! E3  a step that is refused changes no file, and no step changes a disk of another node or cluster
//! E4  `storage recover` succeeds only if it leaves no journal on any disk of the node
//! E5  in the end every acknowledged record is served. If the operator has formatted a mount point and the node has
//!     used it, that may take the documented remedy: mounting it beside the disk that hides it
//! ```
//!
//! A node without any of its disks cannot tell a first start from a mistake, so it runs with
//! `ottla.storage.auto.format=false`. For the same reason, once a majority's metadata disks are formatted, these nodes never
//! start with all their other disks absent.

mod disks;
mod mounts;
mod run;
mod steps;

use std::{
    collections::BTreeSet,
    sync::{Mutex, MutexGuard, PoisonError},
};

use self::steps::{State, Step};
use crate::crash::caught::caught;

pub(super) use mounts::Mounts;

/// A cluster, and the sequences that are tried on it.
#[derive(Clone, Copy, Debug)]
pub struct Setup {
    nodes: usize,
    /// The mount points of each node. The first has the metadata log.
    disks: &'static [&'static str],
    /// Whether the first disk is not in `log.dirs`.
    has_metadata_disk: bool,
    /// Whether each run ends with a power cut, and not with a clean stop.
    cuts_power: bool,
    /// The greatest number of steps.
    steps: usize,
}

impl Setup {
    /// A name that tells the setups apart.
    #[must_use]
    pub fn name(&self) -> String {
        let ending = if self.cuts_power {
            "power-cut"
        } else {
            "clean-stop"
        };
        format!("{}x{}-{ending}", self.nodes, self.disks.len())
    }

    /// The same setup with sequences of at most `steps` steps.
    #[must_use]
    pub const fn with_steps(self, steps: usize) -> Self {
        Self { steps, ..self }
    }
}

/// One node with two and with three disks, and three nodes with two. With `is_long`, one node gets a fourth step, and
/// three nodes get three disks too.
#[must_use]
pub fn setups(is_long: bool) -> Vec<Setup> {
    let (two, three): (&[_], &[_]) = (&["/a", "/b"], &["/m", "/a", "/b"]);
    let mut shapes = vec![(1, two), (1, three), (3, two)];
    shapes.extend(is_long.then_some((3, three)));
    let setups = |(nodes, disks): (usize, &'static [&'static str])| {
        [true, false].map(|cuts_power| Setup {
            nodes,
            disks,
            has_metadata_disk: disks.len() == 3,
            cuts_power,
            steps: 3 + usize::from(is_long && nodes == 1),
        })
    };
    shapes.into_iter().flat_map(setups).collect()
}

/// The result of [`enumerate`].
#[derive(Clone, Debug, Default)]
pub struct Outcome {
    /// Number of steps that were tried.
    pub steps: u64,
    /// Number of sequences that led to different files.
    pub sequences: u64,
    /// Number of those after which some records were served only with the remedy (E5).
    pub remedied: u64,
    /// The sequences that violated an invariant, shortest first, each with the violation.
    pub failures: Vec<String>,
}

/// The enumeration stops after this many failures.
const MOST_FAILURES: usize = 20;

/// The work that the threads share.
#[derive(Default)]
struct Shared {
    /// The fingerprints of the states that were reached, each with the number of steps that it took.
    seen: BTreeSet<(u64, usize)>,
    outcome: Outcome,
}

/// Tries all sequences of a setup, on all cores.
#[must_use]
pub fn enumerate(setup: &Setup) -> Outcome {
    let shared = Mutex::new(Shared::default());
    let Some(first) = attempt(&shared, &[], || State::initial(setup)) else {
        return lock(&shared).outcome.clone();
    };
    let firsts = Mutex::new(visit(setup, &shared, &first, &[]));
    let work = || {
        let next = || lock(&firsts).pop();
        while let Some(step) = next() {
            descend(setup, &shared, &first, &[], step);
        }
    };
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    std::thread::scope(|scope| (0..threads).for_each(|_| drop(scope.spawn(work))));
    let mut outcome = lock(&shared).outcome.clone();
    outcome.failures.sort_by_key(String::len);
    outcome
}

/// Takes one step from `state`, and then all that can follow it.
fn descend(setup: &Setup, shared: &Mutex<Shared>, state: &State, path: &[Step], step: Step) {
    if lock(shared).outcome.failures.len() >= MOST_FAILURES {
        return;
    }
    let path = [path, std::slice::from_ref(&step)].concat();
    let Some(next) = attempt(shared, &path, || state.after(setup, &step)) else {
        return;
    };
    let key = (next.fingerprint(), next.steps);
    if lock(shared).seen.insert(key) {
        for step in visit(setup, shared, &next, &path) {
            descend(setup, shared, &next, &path, step);
        }
    }
}

/// Checks the end of a sequence (E5), and returns the distinct steps that can continue it.
fn visit(setup: &Setup, shared: &Mutex<Shared>, state: &State, path: &[Step]) -> Vec<Step> {
    let visited = attempt(shared, path, || {
        (state.check_the_end(setup), state.next_steps(setup))
    });
    let Some((needs_remedy, (tried, steps))) = visited else {
        return Vec::new();
    };
    let outcome = &mut lock(shared).outcome;
    outcome.sequences += 1;
    outcome.remedied += u64::from(needs_remedy);
    outcome.steps += tried;
    steps
}

/// Runs `work`, and records its panic as a failure of the sequence `path`.
fn attempt<T>(shared: &Mutex<Shared>, path: &[Step], work: impl FnOnce() -> T) -> Option<T> {
    let record = |message| {
        let steps: Vec<_> = path.iter().map(Step::to_string).collect();
        let failure = format!("[{}]: {message}", steps.join("; "));
        lock(shared).outcome.failures.push(failure);
    };
    caught(work).map_err(record).ok()
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
