//! Brokers and clusters from `Broker::builder`, used through a real client.
#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]

mod arguments;
mod client;
mod features;
mod lifecycle;
mod panics;
