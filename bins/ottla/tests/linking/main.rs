//! Links between two embedded clusters, through `ottla cluster-mirrors`.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod access;
mod application;
mod coordinators;
mod copying;
mod delivery;
mod failures;
mod groups;
mod interrupted;
mod missing;
mod model;
mod observing;
mod plans;
mod readiness;
mod records;
mod replacing;
#[path = "../server/mod.rs"]
mod server;
mod side;
mod switching;
mod transactions;
