//! Brokers in this process.
//!
//! The tests in `tests/limits` start children, which briefly share the file locks of all threads. So they have an
//! executable of their own.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

#[cfg(feature = "console")]
mod admin;
mod embedded;
mod hanging_disk;
#[cfg(feature = "console")]
mod metadata_disks;
mod metrics;
#[cfg(feature = "schemas")]
mod registry;
#[cfg(feature = "tiering")]
mod tiering;
#[cfg(feature = "schemas")]
mod validation;
