//! Brokers and clusters from `Broker::builder`, used through a real client.

mod arguments;
pub(crate) mod client;
mod control;
mod faults;
mod features;
mod lifecycle;
mod panics;
