//! Brokers and clusters from `Broker::builder`, used through a real client.

mod arguments;
pub(crate) mod client;
mod features;
mod lifecycle;
mod panics;
