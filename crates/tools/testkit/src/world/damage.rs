//! Short runs in which damaged bytes, crashes and lost hosts meet.
//!
//! Three brokers have a replica of each partition. No fault takes the last intact copy of a record, and no operator
//! repairs anything. These invariants are checked, in addition to V1, V2, V8 and V12:
//!
//! ```text
//! D1  each acknowledged record keeps its offset, and is there once
//! D2  a partition acknowledges writes in time if the quorum and a complete replica are up
//! D3  in the end the running replicas are in sync, their segments are intact and equal, and their indexes are right
//! D4  a consumer skips no record, and gets no aborted one
//! D5  no record returns after an acknowledged DeleteRecords, and no key after its tombstone
//! D6  acknowledged records that a truncation removes are kept in files
//! ```

mod checks;
mod expected;
mod files;
mod harm;
pub mod mixed;
mod offsets;
mod plots;
pub mod single;
mod stage;
#[cfg(test)]
mod tests;
mod writer;

use ottla_types::SplitMix64;

use self::{plots::Plot, stage::Stage};
use super::{Defect, Report};

/// The defects that only these runs find, by their names.
pub const DEFECTS: &[(&str, Defect)] = &[
    ("short-replica-leads", Defect::ShortReplicaLeads),
    (
        "crashed-replica-is-ineligible",
        Defect::CrashedReplicaIsIneligible,
    ),
    ("sync-is-not-ordered", Defect::SyncIsNotOrdered),
    (
        "truncation-stops-at-log-start",
        Defect::TruncationStopsAtLogStart,
    ),
];

/// Runs one seed, optionally with one of [`DEFECTS`].
///
/// # Panics
/// If an invariant is violated.
#[must_use]
pub fn run(seed: u64, defect: Option<Defect>) -> Report {
    let plot = Plot::of_seed(seed);
    let setup = plot.setup(&mut SplitMix64::new(!seed));
    let mut stage = Stage::new(seed, setup, defect);
    stage.play(plot);
    stage.into_report()
}
