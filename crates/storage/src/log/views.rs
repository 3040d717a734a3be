//! The parts of a [`Log`] that only a broker needs. Each is a borrowed view, whose methods are in the module of its subject.

use super::Log;

/// Finds damaged, missing and changed segments, and repairs them with the batches of other replicas.
#[derive(Clone, Copy, Debug)]
pub struct Repair<'a> {
    pub(super) log: &'a Log,
}

/// The compaction of a replica. [`Log::dirtiness`] and [`Log::clean`] suffice for a log without other replicas.
#[derive(Clone, Copy, Debug)]
pub struct Cleaning<'a> {
    pub(super) log: &'a Log,
}

/// Prepares segments for a remote store, and removes the local copies of those that it holds.
#[derive(Clone, Copy, Debug)]
pub struct Tiering<'a> {
    pub(super) log: &'a Log,
}

impl Log {
    /// The operations on damage.
    #[must_use]
    pub const fn repair(&self) -> Repair<'_> {
        Repair { log: self }
    }

    /// The operations of a broker's cleaner.
    #[must_use]
    pub const fn cleaning(&self) -> Cleaning<'_> {
        Cleaning { log: self }
    }

    /// The operations of tiered storage.
    #[must_use]
    pub const fn tiering(&self) -> Tiering<'_> {
        Tiering { log: self }
    }
}
