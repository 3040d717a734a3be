//! Converts the requests and responses of [`ottla_raft`] to Kafka's messages and back.
//!
//! Responsible for the requests that this node sends and those that it receives. Every message is about one
//! partition, that of the metadata log.
//!
//! Spec: KIP-595, KIP-630 (FetchSnapshot), KIP-853 (directories, endpoints), KIP-996 (pre-vote).

mod decode_request;
mod decode_response;
mod encode_request;
mod encode_response;

pub use decode_request::{begin, end, fetch, fetch_snapshot, leader_of, vote};
pub(crate) use decode_response::read;
pub(crate) use encode_request::RequestEncoder;
pub use encode_response::MemberAnswer;

/// The topic of the metadata log, the only one with a quorum.
pub(crate) const TOPIC: &str = "__cluster_metadata";
