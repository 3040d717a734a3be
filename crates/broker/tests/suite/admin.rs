//! The admin listener of nodes in this process.

mod cluster_metrics;
mod health;
mod ports;
mod security;
pub(crate) mod support;
