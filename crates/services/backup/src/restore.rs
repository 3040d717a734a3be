//! Rebuilds topics in a running cluster from a bucket.
//!
//! [`Plan::make`] reads the bucket and the cluster, and changes neither. [`Plan::run`] raises the ids, creates the ACLs, the
//! settings of groups and the topics, copies the batches, commits the group offsets, and only then opens each topic to
//! producers. A run that was interrupted continues when the same plan is made again. Restored topics have no retention until
//! [`RetentionPlan::run`].

mod access;
mod backup;
mod batches;
mod brokers;
mod choice;
mod defaults;
mod earlier;
mod effects;
mod groups;
mod ids;
mod inference;
mod json;
mod marks;
mod notes;
mod origin;
mod partition;
mod plan;
mod quotas;
mod reach;
mod retention;
mod run;
mod schemas;
mod selection;
mod series;
mod steps;
mod target;
#[cfg(test)]
mod testing;
mod text;
mod topic;
mod transactions;
mod until;
mod whole;

use ottla_client::relay::Endpoint;
use ottla_objects::{Bucket, Segments};
use ottla_tiering::{StoreCause, StoreError};
use ottla_types::Uuid;

pub(crate) use self::{
    batches::{check_chunk, check_chunk_batches, fuzz},
    partition::gaps,
    quotas::quotas_of,
};
pub use self::{
    plan::Plan,
    retention::RetentionPlan,
    run::{Event, Summary},
};

/// The number of requests to the bucket that a plan makes at once.
const CONCURRENT_READS: usize = 16;

/// Whether the error concerns one object, so that others may still be readable.
const fn is_of_object(error: &StoreError) -> bool {
    use StoreCause::{Damaged, KeyPair, Missing, Refused, UnknownVersion};
    matches!(
        error.reason(),
        Missing | Damaged | KeyPair | UnknownVersion | Refused
    )
}

/// The bucket to restore from.
#[derive(Clone, Debug)]
pub struct Source {
    bucket: Bucket,
    segments: Segments,
}

impl From<&Source> for Endpoint {
    fn from(source: &Source) -> Self {
        crate::endpoint_of(&source.bucket)
    }
}

impl Source {
    /// Creates a source, which only reads.
    #[must_use]
    pub fn new(bucket: Bucket, segments: Segments) -> Self {
        let bucket = bucket.read_only();
        Self { bucket, segments }
    }
}

/// The options of `ottla restore`. The default restores everything.
#[derive(Clone, Debug, Default)]
pub struct Options {
    /// The topics, each as `NAME` or `NAME:ID`; none for the whole cluster.
    pub topics: Vec<String>,
    /// The names of topics to leave out.
    pub excluded: Vec<String>,
    /// The new name of the only topic.
    pub new_name: Option<String>,
    /// The point in time, in ms since 1970.
    pub until: Option<i64>,
    /// The backup, as `CLUSTER_ID[/INCARNATION[/TIME]]`, or `none`.
    pub backup: Option<String>,
    /// The least number of partitions of a topic that no backup lists.
    pub partitions: Option<i32>,
    /// The replication factor, in place of the original one.
    pub replication_factor: Option<i16>,
    /// Topic settings, in place of the original ones.
    pub settings: Vec<(String, String)>,
    /// The ids of damaged segments to leave out.
    pub skipped_segments: Vec<Uuid>,
    /// Whether ACLs are left out.
    pub skips_acls: bool,
    /// Whether group offsets are left out.
    pub skips_groups: bool,
}

impl Options {
    /// Whether the topic that has this name in the target belongs to the restore.
    fn covers(&self, name: &str) -> bool {
        let mut names = self.topics.iter().map(|it| selection::split(it).0);
        match &self.new_name {
            Some(new_name) => new_name == name,
            None if self.excluded.iter().any(|it| it == name) => false,
            None => self.topics.is_empty() || names.any(|it| it == name),
        }
    }
}
