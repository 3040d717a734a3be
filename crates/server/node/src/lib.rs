//! The broker logic of one Ottla process: API handlers, partitions, coordinators and parked requests.
//!
//! [`Node`] answers requests ([`Node::handle`]) from the metadata image, and from the partitions and coordinators of
//! this process. The images come from [`ottla_quorum::Quorum`]. Neither has sockets, threads, a clock or
//! entropy: time and random seeds are arguments, and every task for the calling program, such as syncing a log or
//! waking a request, is returned as an [`Output`].
//!
//! The modules are layers whose imports point one way. `docs/develop/ARCHITECTURE.md` draws them.
//!
//! N1  the high watermark passes an append that has to be synced only after its sync, also if later appends
//!     need none
//! N2  reads take no lock that an append holds during a system call
//! N3  an image may be published before the logs of the partitions it adds exist: requests for those get a
//!     retriable error
//! N4  every map that clients choose the keys of is bounded or seeded
//! N5  records of the metadata log are reported as durable only after a sync
//! N6  every request passes `request::admit` before its body is decoded, and every response leaves through
//!     `Call::respond`

mod admission;
mod api;
mod clients;
mod context;
mod coordinators;
mod fetch_session;
mod handle;
pub mod health;
mod loggers;
mod messages;
pub mod metrics;
mod node;
mod partitions;
mod peers;
mod publish;
mod remote;
mod request;
mod session;
mod shares;
mod support;
mod topics;

pub use admission::{
    Admission, Answered, Caller, ConnectionFacts, Operation, QuotaClass, Resource,
};
pub use context::{
    CatchUp, PolicyAgent, PolicyQuery, PolicyVerdict, RecordValidator, SchemaFault, SchemaValidator,
};
pub use loggers::{LogLevel, Loggers};
pub use messages::Message;
pub use node::{BackupReport, BackupStatus, ConfigCheck, Node};
pub use node::{DeliveryReporter, MirrorReporter};
pub use partitions::MirrorPosition;
pub use partitions::{
    ApplyFault, CleaningFault, CleaningJob, CoordinatorTask, Directories, Directory,
    DirectoryError, FailedDirectory, FormatError, Move, MoveFault, MoveStep, OpenedStorage, Output,
    Partition, open_storage,
};
pub use peers::FetcherGroup;
pub use peers::{Messenger, PeerClient, ReplicaFetchers};
pub use publish::Publication;
pub use remote::BucketUse;
pub use remote::{RemoteCounts, RemoteStore, TieredPartition, TieringStatus};
pub use request::{Early, Parked, Reply, SLOW_REQUEST};
pub use session::{Grant, LoginReply, Session};
pub use topics::{OFFSETS_TOPIC, is_internal_topic};
