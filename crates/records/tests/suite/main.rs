//! Record batches: recorded ones, properties and the fuzz corpus.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod corpus;
mod frames;
mod golden;
mod properties;
mod relaxed;
#[path = "../vectors/mod.rs"]
mod vectors;
