//! Mirrors between embedded clusters.

#![allow(clippy::unwrap_used, clippy::expect_used, reason = "helpers of tests")]

mod copy;
mod corpus;
mod fuzzed;
mod harness;
mod logged;
mod proxy;
mod running;
mod sync;
