//! This node's part in the metadata quorum: consensus, metadata log, active controller, and the registration of
//! this broker.
//!
//! Responsible for carrying out the orders of the state machines (`Raft`, `Controller`, `Lifecycle`) in a
//! sequence that keeps the invariants below. Not responsible for threads and clocks: one caller drives it with
//! [`Quorum::turn`] and passes the time.
//!
//! Q1  a vote or a new epoch is on the disk before any message or record that depends on it leaves this node
//! Q2  the active controller applies records as soon as they are appended; the published image and the replies
//!     have them only when the high watermark has passed them
//! Q3  after an error of the metadata log that cannot be repaired, no further command is decided
//! Q4  no image is published before it has all records that the leader had committed when this node joined

mod active_controller;
// The wire forms are shared with `ottla-node`, and are not part of the public API.
pub mod alter_partition;
mod command;
mod committed_end;
mod continuity;
mod decisions;
mod end_mark;
mod envelope;
mod failover;
mod features;
mod forwarding;
mod generic;
mod kraft_version;
mod lifecycle;
mod liveness;
mod log;
mod log_cut;
mod lost_data;
mod members;
mod metrics;
mod open;
mod peers;
mod probes;
mod problems;
mod quorum;
pub mod quorum_state;
mod raft_orders;
pub mod raft_wire;
mod recovery;
mod remote;
mod removals;
mod repair;
mod reserve;
mod resignation;
mod settings;
mod shutdown;
mod status;
mod stored_vote;
mod summary;
mod turn;
mod voters;

pub use command::{MemberCall, MetadataCommand, MetadataReply, MetadataRequest};
pub use end_mark::had_metadata_records;
pub use envelope::{Envelope, ForwardedClient, ForwardedResponse};
pub use features::check_level as check_feature_level;
pub use generic::{GenericCommand, GenericReply};
pub use log::{METADATA_DIRECTORY, MetadataLogError};
pub use log_cut::LogCut;
pub use metrics::{ControllerCounts, QuorumMetrics};
pub use open::QuorumStart;
pub use quorum::{Quorum, QuorumOutput};
pub use removals::{Removal, Removals};
pub use settings::{is_sole_voter, metadata_directory};
pub use status::{QuorumReplica, QuorumStatus};
pub use summary::Summary;
pub use voters::{VoterChange, VoterChangeKind};
