//! The controller, driven by commands.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod corpus;
mod deleted;
mod delivery;
mod directories;
mod early;
mod features;
mod queues;
mod reassignments;
#[path = "../support/mod.rs"]
mod support;
mod system_topics;
mod users;
