//! The steps with which [`Log::open`](super::Log::open) recovers a log, in this order:
//!
//! 1. `repair` removes unfinished files, and lists the others. `reconcile` then compares them with what is claimed about them.
//! 2. `unsynced` rewrites the files if a sync failed before the stop.
//! 3. `rescan` reads the segments from the recovery point on, and rebuilds their indexes.
//! 4. `quarantine` keeps the bytes behind a damaged batch.
//! 5. `replay` rebuilds the state of the producers.

pub(super) mod quarantine;
pub(super) mod repair;
pub(super) mod replay;
pub(super) mod rescan;
pub(super) mod unsynced;
