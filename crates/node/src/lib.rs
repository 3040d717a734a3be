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
mod admit;
mod alarm;
mod announce;
mod api;
mod api_row;
mod apply;
mod assignments;
mod call;
mod cleaning;
mod controller_calls;
mod coordinator_calls;
mod coordinators;
mod creations;
mod deletions;
mod directories;
mod disk_space;
mod endpoints;
mod envelope;
mod fetch_session;
mod fetch_wait;
mod handle;
mod in_sync_changes;
mod journals;
mod log_config;
mod loggers;
mod messages;
mod messenger;
mod moves;
mod node;
mod output;
mod parked;
mod partition;
mod partitions;
mod peers;
mod producer_ids;
mod random;
mod refusal;
mod replicas;
mod replies;
mod reply;
mod share_partitions;
mod slow;
mod storage;
mod summary;
mod tick;
mod topics;
mod upkeep;
mod verification;

pub use admission::{Admission, Answered, ConnectionFacts, Operation, QuotaClass, Resource};
pub use apply::{ApplyFault, Publication};
pub use cleaning::{CleaningFault, CleaningJob};
pub use directories::{Directories, Directory, DirectoryError};
pub use loggers::{LogLevel, Loggers};
pub use messages::Message;
pub use messenger::Messenger;
pub use moves::{Move, MoveFault, MoveStep};
pub use node::Node;
pub use ottla_links::{Address, LinkEvent, LinkId, LinkOrder};
pub use ottla_quorum::{
    LogCut, METADATA_DIRECTORY, MetadataCommand, MetadataLogError, MetadataReply, MetadataRequest,
    Quorum, QuorumOutput, QuorumReplica, QuorumStart, QuorumStatus, RaftCall, VoterChange,
    is_sole_voter, metadata_directory, quorum_state,
};
pub use output::{CoordinatorTask, Output};
pub use partition::Partition;
pub use peers::PeerClient;
pub use replicas::ReplicaFetchers;
pub use reply::{Early, Parked, Reply};
pub use slow::SLOW_REQUEST;
pub use storage::{FormatError, OpenedStorage, open_storage};
pub use topics::{OFFSETS_TOPIC, is_internal_topic};
pub use upkeep::FailedDirectory;
