//! Brokers in this process.
//!
//! `tests/leaks.rs` counts the threads of its process. `tests/limits.rs` starts a child, which briefly shares the file
//! locks of all threads. So each has an executable of its own.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

#[cfg(feature = "console")]
mod admin;
mod compat;
mod compat_node;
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
