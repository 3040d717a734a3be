//! Names from earlier releases. See `docs/develop/compatibility.md`.

// Not type aliases, through which variants cannot be imported.
#[deprecated(note = "renamed to `FailurePoint`")]
pub use crate::crash::FailurePoint as Place;
#[deprecated(note = "renamed to `FaultKind`")]
pub use crate::crash::FaultKind as Kind;
use crate::{
    TestNode,
    crash::{DiskFailed, Explore, random_scenarios},
};

/// The former name of the type [`DiskFailed`].
#[deprecated(note = "renamed to `DiskFailed`")]
pub type Ended = DiskFailed;

/// The former name of the value [`DiskFailed`].
#[deprecated(note = "renamed to `DiskFailed`")]
#[expect(non_upper_case_globals, reason = "replaces a unit struct")]
pub const Ended: DiskFailed = DiskFailed;

/// The former name of [`random_scenarios`].
#[deprecated(note = "renamed to `random_scenarios`")]
#[must_use]
pub fn drawn_scenarios(seed: u64) -> Vec<Box<dyn Explore>> {
    random_scenarios(seed)
}

impl TestNode {
    /// The former name of [`Self::retry_creations`].
    #[deprecated(note = "renamed to `retry_creations`")]
    pub fn make_unmade(&mut self) -> bool {
        self.retry_creations()
    }
}
