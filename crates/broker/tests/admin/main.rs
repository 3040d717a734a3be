//! The admin listener of nodes in this process.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod cluster_metrics;
mod health;
mod ports;
mod security;
mod support;
