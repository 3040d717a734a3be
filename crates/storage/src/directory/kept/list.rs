//! The kept replicas of one log directory, with the sums and indexes that avoid a pass over all of them.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
};

use ottla_types::{PartitionIndex, TopicId, WallMs, repartition};

use super::KeptReplica;
use crate::fs::Footprint;

pub(super) type Key = (TopicId, PartitionIndex, PathBuf);

#[derive(Debug, Default)]
pub(super) struct List {
    /// The replicas, possibly several of one partition.
    pub(super) all: BTreeMap<Key, Arc<KeptReplica>>,
    /// The replicas by the time of their deletion.
    pub(super) by_age: BTreeSet<(WallMs, Key)>,
    /// The replicas with set-aside records, each with whether it is held (K4).
    pub(super) holds: BTreeMap<Key, bool>,
    /// The space of the replicas that are not held.
    pub(super) reclaimable: Footprint,
    /// The size of all segments.
    pub(super) segment_bytes: u64,
}

impl List {
    pub(super) fn insert(&mut self, replica: Arc<KeptReplica>) {
        let key = replica.key();
        self.remove(&key);
        if replica.contents.has_set_aside {
            self.holds.insert(key.clone(), true);
        } else {
            self.reclaimable = self.reclaimable + reclaimable(&replica);
        }
        self.segment_bytes = self.segment_bytes.saturating_add(replica.file.bytes);
        self.by_age.insert((replica.file.deleted_at, key.clone()));
        self.all.insert(key, replica);
    }

    pub(super) fn remove(&mut self, key: &Key) -> Option<Arc<KeptReplica>> {
        let replica = self.all.remove(key)?;
        if self.holds.remove(key) != Some(true) {
            self.reclaimable = self.reclaimable - reclaimable(&replica);
        }
        self.segment_bytes = self.segment_bytes.saturating_sub(replica.file.bytes);
        self.by_age.remove(&(replica.file.deleted_at, key.clone()));
        Some(replica)
    }

    pub(super) fn set_hold(&mut self, key: &Key, is_held: bool) {
        if let Some((hold, replica)) = self.holds.get_mut(key).zip(self.all.get(key))
            && std::mem::replace(hold, is_held) != is_held
        {
            self.reclaimable = if is_held {
                self.reclaimable - reclaimable(replica)
            } else {
                self.reclaimable + reclaimable(replica)
            };
        }
    }

    /// The replicas that may be erased for space.
    pub(super) fn unheld(&self) -> impl Iterator<Item = &Arc<KeptReplica>> {
        let unheld = self
            .all
            .iter()
            .filter(|(key, _)| self.holds.get(*key) != Some(&true));
        unheld.map(|(_, it)| it).filter(|it| !is_exempt(it))
    }
}

/// Whether the replica is never erased for space (K5, K6).
fn is_exempt(replica: &KeptReplica) -> bool {
    repartition::is_copy(&replica.directory.partition.topic) || replica.file.is_newer
}

/// The space that the replica can give back, unless it is held.
fn reclaimable(replica: &KeptReplica) -> Footprint {
    match is_exempt(replica) {
        true => Footprint::default(),
        false => replica.contents.footprint,
    }
}
