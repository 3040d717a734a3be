//! A whole Ottla node in one thread, with its files in memory and a clock that tests control.
//!
//! [`TestNode`] replaces `ottla-broker`: it carries out the outputs of a node, and resumes parked requests,
//! deterministically and without sockets. [`crash`] simulates power cuts and disk errors at every step, [`world`] a
//! cluster of several nodes, and [`history`] checks what the clients of a cluster have observed.
//!
//! T1  time passes only when a test says so
//! T2  the outputs of a node are carried out in their order, unless a test holds some of them back
//!
//! ```
//! use ottla_protocol::messages::{MetadataRequest, MetadataResponse};
//! use ottla_storage::fs::MemoryFileSystem;
//! use ottla_testkit::{TestNode, config};
//!
//! let fs = MemoryFileSystem::new();
//! let mut node = TestNode::start(std::sync::Arc::new(fs), config(&[]))?;
//! let response = node.ask(12, &MetadataRequest::default());
//! let metadata = response.read(MetadataResponse::decode);
//! assert_eq!(metadata.brokers.len(), 1);
//! # Ok::<(), ottla_testkit::StartError>(())
//! ```

mod answer;
mod client;
pub mod crash;
pub mod history;
#[cfg(test)]
mod quorum_tests;
mod test_node;
pub mod undelete;
mod volumes;
pub mod world;

pub use answer::{Answer, Response};
pub use client::{Sequence, batch, fetch_request, produce_request, records_of};
pub use test_node::{Hold, StartError, TestNode, config};
pub use volumes::Volumes;
