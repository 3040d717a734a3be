//! Brokers and clusters from `Broker::builder`, used through a real client.

mod arguments;
mod client;
mod features;
mod lifecycle;
mod panics;
