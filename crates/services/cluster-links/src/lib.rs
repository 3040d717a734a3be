//! Links between clusters: read-only copies of another cluster's topics, with every record at its offset.
//!
//! Each broker runs a `Service`, which copies the partitions that the broker leads. The active broker with the lowest id
//! also follows the source's topics, settings, ACLs and groups. `Tool` has the commands of `ottla cluster-links`.
//!
//! The crate serves Ottla's own programs, and has no stable API.
//!
//! L1  a copy's position is its own log end, and an append takes effect only there, in the leader epoch that has asked for it
//! L2  records are copied only from the cluster and the topic that the copy is bound to, and only while the source still has
//!     the copy's last batch or leader epoch
//! L3  only the tool changes `ottla.mirror.state` of an existing topic, and brokers append and commit only in the state `copy`
//! L4  the stored fork is the point of no return: before it a switch can be undone, and after it only be finished
//! L5  a link deletes no records on its own, apart from following the source's log start
//! L6  a switch changes a topic only while it has the topic's latest claim
//! L7  a command succeeds only when all unfenced brokers show its result, both in their metadata and in the links' state
//! L8  a command removes the only copy of a record, or lowers a guarantee, only if its plan says so
//! L9  a switch keeps transactions whole, or records the offsets in doubt as lost before it stores the fork
//!
//! Spec: KIP-1279, for the names of commands and states.

mod copy;
mod guarantees;
mod host;
mod late;
mod report;
mod service;
mod settings;
mod status;
mod store;
mod sync;
mod tool;

pub use self::{
    host::{AppendKind, Host, LocalTopic, OpenTransaction, Position, Replica, View},
    report::{Cause, Problem, Remark, Report, Subject},
    service::Service,
    settings::Settings,
    status::{
        ForkStatus, GroupStatus, LinkStatus, PartitionStatus, State, Status, TopicStatus, Verdict,
        describe,
    },
    tool::{Stopped, Switch, Tool},
};

use ottla_client::relay::{Context, Failure};
use ottla_types::text::abridged;

/// The most names in one sentence.
const SHOWN_NAMES: usize = 10;

/// The first of the names, and the number of the others.
fn listed<T: std::fmt::Display>(names: &[T]) -> String {
    abridged(names, SHOWN_NAMES)
}

/// Runs the parsers of this crate on `bytes`, for the fuzz target `linking`.
pub fn fuzz(bytes: &[u8]) {
    if let Ok(properties) = ottla_config::Properties::decode(bytes) {
        drop(Settings::of(&properties));
    }
    store::fuzz(bytes);
    if let Ok(report) = serde_json::from_slice(bytes) {
        drop(Status::of(&[report]));
    }
}
