//! The interface to the broker that runs the links.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Debug,
    sync::Arc,
};

use ottla_types::{
    TopicId,
    cluster_mirror::{CopyOf, MirrorState},
};

/// The broker.
pub trait Host: Debug + Send + Sync {
    /// Its present metadata; `None` while it does not serve.
    fn view(&self) -> Option<Arc<View>>;

    /// Replaces references to the broker's config providers. May block.
    ///
    /// # Errors
    /// The reference that cannot be resolved, and the cause.
    fn resolve(
        &self,
        settings: &BTreeMap<String, String>,
    ) -> Result<BTreeMap<String, String>, String>;

    /// The time in milliseconds since 1970.
    fn now_ms(&self) -> i64;
}

/// The part of a broker's metadata that links need.
#[derive(Debug, Default)]
pub struct View {
    /// The id of this broker.
    pub broker: i32,
    /// The id of this cluster.
    pub cluster_id: String,
    /// Whether this is the active broker with the lowest id.
    pub is_first: bool,
    /// The number of registered brokers.
    pub brokers: usize,
    /// A registered broker that runs Apache Kafka, if there is one.
    pub foreign_broker: Option<i32>,
    /// `default.replication.factor`.
    pub replication_factor: i16,
    /// `allow.everyone.if.no.acl.found`.
    pub allows_without_acls: bool,
    /// The topic of the schema registry.
    pub registry_topic: String,
    /// The id of each topic.
    pub ids: BTreeMap<Arc<str>, TopicId>,
    /// The topics that are not open.
    pub closed: BTreeMap<Arc<str>, LocalTopic>,
}

/// A copy, or a sealed topic.
#[derive(Debug, Default)]
pub struct LocalTopic {
    /// Its id.
    pub id: TopicId,
    /// `ottla.mirror.state`.
    pub state: MirrorState,
    /// `ottla.mirror.link`.
    pub copy_of: Option<CopyOf>,
    /// The number of its partitions.
    pub partitions: usize,
    /// The brokers that lead them.
    pub leaders: BTreeSet<i32>,
    /// The partitions that this broker leads, by their index.
    pub led: BTreeMap<i32, Arc<dyn Replica>>,
}

/// The state of a led partition.
#[derive(Clone, Copy, Debug, Default)]
pub struct Position {
    /// The leader epoch.
    pub epoch: i32,
    /// The state that the partition itself has applied.
    pub state: MirrorState,
    /// The log start offset.
    pub start: i64,
    /// The last stable offset.
    pub stable: i64,
    /// The high watermark.
    pub committed: i64,
    /// The log end offset.
    pub end: i64,
    /// Whether an append was under way after `state` was read.
    pub is_appending: bool,
    /// `delete.retention.ms`.
    pub delete_retention_ms: i64,
    /// Whether `cleanup.policy` has `compact`.
    pub is_compacted: bool,
    /// `segment.bytes`.
    pub segment_bytes: i32,
}

/// A transaction of the source that has no marker in the copy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct OpenTransaction {
    /// Its first offset.
    pub first_offset: i64,
    /// The id and epoch of its producer in the copy.
    pub producer: (i64, i16),
    /// The timestamp of its last batch.
    pub timestamp: i64,
}

/// The origin of appended batches, which decides the state in which they are accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AppendKind {
    /// The source, in the state `copy`.
    Copied,
    /// Abort markers, in the state `stopping`.
    Aborts,
}

/// The local replica of a partition.
pub trait Replica: Debug + Send + Sync {
    /// `None` unless this broker leads it.
    fn position(&self) -> Option<Position>;

    /// Appends batches with their offsets, if the partition still has the epoch and the end of `at` (L1). Waits for the
    /// disk, but not for the followers.
    ///
    /// # Errors
    /// The reason for a refusal. Nothing is appended then.
    fn append(&self, at: Position, kind: AppendKind, batches: Vec<u8>) -> Result<(), String>;

    /// The batch that has `offset`; `None` if it is not on the local disk.
    ///
    /// # Errors
    /// When the log cannot be read.
    fn batch_at(&self, offset: i64) -> Result<Option<Vec<u8>>, String>;

    /// The open transactions, oldest first. In a copy, only those of the source's producers count.
    fn open_transactions(&self) -> Vec<OpenTransaction>;

    /// Whether one of the source's producers that the log remembers has ended a transaction.
    fn has_markers(&self) -> bool;

    /// Deletes the committed records before `offset`, in the state `copy`.
    ///
    /// # Errors
    /// The reason for a refusal.
    fn raise_start(&self, offset: i64) -> Result<(), String>;
}
