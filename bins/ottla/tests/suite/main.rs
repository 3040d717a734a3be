//! The server as a process: its start, its log, its disks and bad input.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod adopt;
mod bad_input;
mod bad_start;
mod bundle;
mod check;
mod cluster;
mod damaged_metadata;
mod deployments;
mod disk_full;
mod dynamic_settings;
mod erasure;
mod first_start;
mod fitting_replicas;
#[path = "../inputs/mod.rs"]
mod inputs;
mod joining;
mod log_lines;
mod lost_directory;
mod output;
mod paths;
mod production;
#[path = "../server/mod.rs"]
mod server;
mod test_broker;
mod upgrade;
