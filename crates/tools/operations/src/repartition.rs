//! Changes a topic's number of partitions, and keeps the order of each key and the positions of groups.
//!
//! [`Tool::plan`] reads the topic and changes nothing. [`Tool::copy`] copies it while its applications run, and
//! [`Tool::finish`] swaps the copy in. The cluster holds all progress, so each of them can be repeated after an
//! interruption. `docs/develop/decisions/0016-repartition.md` has the design.

mod checks;
mod copy;
mod finish;
mod groups;
mod job;
mod journal;
mod log;
mod packing;
mod plan;
mod ranges;
mod topics;
mod translation;

use ottla_client::{
    Admin,
    relay::{Failure, writer},
};
pub use ottla_types::repartition::Partitioner;

pub use self::{
    finish::Finished,
    job::Cancelled,
    plan::{GroupPlan, Plan, Situation},
};

type Result<T> = std::result::Result<T, Failure>;

/// The most partitions that one decision of the controller can create.
pub const MAX_PARTITIONS: u32 = 9000;

/// The choices of one command.
#[derive(Clone, Debug)]
pub struct Options {
    /// The new number of partitions. `None` means that of the repartition that is under way.
    pub partitions: Option<u32>,
    /// The producers' partitioner. By default, the topic's setting or its keys decide.
    pub partitioner: Option<Partitioner>,
    /// The most bytes of the topic that are read in a second.
    pub throttle: Option<u64>,
    /// Whether groups may get records again that they have consumed.
    pub allows_repeats: bool,
    /// Whether the finish goes on although clients that have read the topic are connected.
    pub allows_readers: bool,
    /// The present time in ms since the Unix epoch, by which the plan judges the age of records.
    pub now_ms: i64,
    /// The bytes of one partition that are copied before another has its turn.
    pub range_bytes: usize,
}

impl Default for Options {
    fn default() -> Self {
        Self {
            partitions: None,
            partitioner: None,
            throttle: None,
            allows_repeats: false,
            allows_readers: false,
            now_ms: 0,
            range_bytes: 1 << 20,
        }
    }
}

/// A step of a command. An interruption after any of them leaves the topic whole.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Step {
    /// Reads the records that are not copied yet.
    Check,
    /// Creates the journal, and suspends the topic's retention and compaction.
    Hold,
    /// Creates the copy.
    Create,
    /// Copies records.
    Copy,
    /// Closes the topic to producers.
    Seal,
    /// Commits the groups' offsets in the copy.
    Translate,
    /// Deletes the copy, which frees it to take another name.
    Detach,
    /// Deletes the original, and undeletes the copy under its name.
    Swap,
    /// Removes what is left of the repartition.
    CleanUp,
}

/// The progress of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Event {
    /// A step begins.
    Began(Step),
    /// The current step has passed this many offsets of the topic.
    Advanced {
        /// The offsets that are done.
        done: u64,
        /// All offsets that the step knows of.
        total: u64,
    },
}

/// The commands for one topic.
pub struct Tool<'a> {
    admin: &'a Admin,
    /// The client that reads and writes records.
    records: Admin,
    names: topics::Names,
    options: Options,
    observe: &'a dyn Fn(Event),
}

impl<'a> Tool<'a> {
    /// Connects to nothing yet. `observe` is told the progress.
    pub fn new(
        admin: &'a Admin,
        topic: &str,
        options: Options,
        observe: &'a dyn Fn(Event),
    ) -> Self {
        Self {
            admin,
            records: writer::client(admin),
            names: topics::Names::of(topic),
            options,
            observe,
        }
    }

    fn begin(&self, step: Step) {
        (self.observe)(Event::Began(step));
    }

    /// The command line for this topic with `options`, for a message.
    fn command(&self, options: &str) -> String {
        format!("`ottla topics repartition {} {options}`", self.names.topic)
    }
}

impl std::fmt::Debug for Tool<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        (f.debug_struct("Tool").field("options", &self.options)).finish_non_exhaustive()
    }
}

/// Fails with `reason` unless `condition` holds.
fn require(condition: bool, reason: impl FnOnce() -> String) -> Result<()> {
    match condition {
        true => Ok(()),
        false => Err(Failure::new(reason())),
    }
}

/// The failure of a repartition that cannot go on. `cause` is a sentence.
fn spoiled(cause: impl std::fmt::Display) -> Failure {
    Failure::new(format!(
        "{cause} The copy cannot be used. Drop it with --cancel, and start again."
    ))
}

/// The place of a partition in a list of all partitions.
fn index_of(partition: u32) -> usize {
    ottla_types::Saturate::saturate(partition)
}
