//! Links between two embedded clusters, through `ottla cluster-mirrors`.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod access;
mod coordinators;
mod failures;
mod groups;
mod interrupted;
mod model;
mod observing;
mod records;
mod replacing;
#[path = "../server/mod.rs"]
mod server;
mod side;
mod switching;
