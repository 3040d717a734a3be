//! Files of Apache Kafka and the fuzz corpus.
//!
//! Tests that start processes are in `tests/processes.rs`, since a child briefly shares the file locks of all threads.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod apache;
mod corpus;
mod fetches;
