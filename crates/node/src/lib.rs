//! The broker and controller logic of one Ottla process: API handlers, partitions, coordinators,
//! requests that wait, and this node's part in the metadata quorum.
//!
//! [`Node`] answers requests ([`Node::handle`]) from the metadata image and from the partitions and group
//! coordinators of this process. [`Quorum`] takes part in the metadata quorum. Not responsible for sockets,
//! threads, clocks and entropy: time and random seeds are arguments, and everything that the calling program
//! has to do, such as to sync a log or to wake a request, is returned as an [`Output`].
//!
//! N1  the high watermark passes an append that has to be synced only after its sync, also if later appends
//!     need none
//! N2  reads take no lock that an append holds during a system call
//! N3  an image is published only after the logs of the partitions it adds exist, except in a log directory
//!     whose disk hangs: requests for those get a retriable error
//! N4  every map that clients choose the keys of is bounded or seeded
//! N5  records of the metadata log are reported as durable only after a sync
//! N6  every request passes `request::admit` before its body is decoded, and every response leaves through
//!     `Call::respond`

mod admission;
mod api;
mod coordinators;
mod fetch_session;
mod handle;
mod loggers;
mod messages;
mod node;
mod partitions;
mod peers;
mod publish;
mod request;
mod shares;
mod support;
mod topics;

pub use admission::{Admission, Answered, ConnectionFacts, Operation, QuotaClass, Resource};
pub use loggers::{LogLevel, Loggers};
pub use messages::Message;
pub use node::Node;
pub use ottla_links::{Address, LinkEvent, LinkId, LinkOrder};
pub use ottla_quorum::{
    LogCut, METADATA_DIRECTORY, MetadataCommand, MetadataLogError, MetadataReply, MetadataRequest,
    Quorum, QuorumOutput, QuorumReplica, QuorumStart, QuorumStatus, RaftCall, VoterChange,
    is_sole_voter, metadata_directory, quorum_state,
};
pub use partitions::cleaning::{CleaningFault, CleaningJob};
pub use partitions::directories::{Directories, Directory, DirectoryError};
pub use partitions::maintenance::FailedDirectory;
pub use partitions::moves::{Move, MoveFault, MoveStep};
pub use partitions::output::{CoordinatorTask, Output};
pub use partitions::partition::Partition;
pub use partitions::storage::{FormatError, OpenedStorage, open_storage};
pub use peers::PeerClient;
pub use peers::messenger::Messenger;
pub use peers::replica_fetchers::ReplicaFetchers;
pub use publish::{ApplyFault, Publication};
pub use request::reply::{Early, Parked, Reply};
pub use request::slow::SLOW_REQUEST;
pub use topics::{OFFSETS_TOPIC, is_internal_topic};
