//! Crash states, power cuts and simulated clusters.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod crash;
mod damage;
mod failover;
mod power_cut;
mod rollback;
mod tiered;
mod world;
