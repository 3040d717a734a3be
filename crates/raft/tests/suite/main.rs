//! Simulated quorums, and the fuzz corpus.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod corpus;
mod quorum;
mod releases;
#[path = "../simulation/mod.rs"]
mod simulation;
