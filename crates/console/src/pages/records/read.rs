//! Reads records in either direction, without a consumer group.
//!
//! The consumer of `ottla-client` only reads forward, waits for offline partitions, and opens
//! connections of its own. This module sends Fetch requests over the visitor's connections instead.
//! They never wait for new records, so they do not hold up the visitor's other requests.

mod batches;
mod lane;
mod problems;
mod scan;
mod source;
#[cfg(test)]
mod tests;
mod topic;

pub(super) use lane::{Direction, Range};
pub(super) use problems::Problems;
pub(super) use scan::{Budget, Outcome, Plan, Scan, Step, Stop};
pub(super) use source::Source;
pub(super) use topic::{Bounds, Topic};
