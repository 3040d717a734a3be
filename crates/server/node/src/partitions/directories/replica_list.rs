//! The list of the replicas that have had records in a log directory (`ottla.replicas`).
//!
//! The list tells a partition directory that was deleted by hand from one that was never created.
//!
//! L1  a replica is listed only once no power cut can remove its directory or its segment file: after a sync of its
//!     records, or after a checkpoint, which syncs the log directory, and a sync of the partition's directory
//! L2  a replica stays listed until this node removes it, moves it, or creates it again
//! L3  a compacted replica that is being added is noted with its leader epoch. The removal of a replica raises that
//!     epoch, so an equal one at the next start proves that the other replicas have kept their tombstones for it

use std::{io, sync::Arc};

use ottla_storage::broker::directory::{
    DirectoryError as StorageDirectoryError,
    inventory::{ReplicaId, ReplicaList},
};
use ottla_types::{LeaderEpoch, Offset};
use parking_lot::Mutex;
use tracing::warn;

use super::{Directories, Directory};
use crate::{partitions::partition::Partition, support::with_causes};

/// The listed replicas of one log directory.
#[derive(Debug, Default)]
pub(super) struct ListedReplicas {
    /// Never locked during I/O, since the thread that applies the metadata reads it.
    state: Mutex<State>,
    /// Held while the file is written.
    file: Mutex<()>,
}

#[derive(Debug, Default)]
struct State {
    list: ReplicaList,
    /// Whether the synced file may differ from `list`.
    is_dirty: bool,
}

impl ListedReplicas {
    pub(super) fn new(list: ReplicaList) -> Self {
        let is_dirty = false;
        Self {
            state: Mutex::new(State { list, is_dirty }),
            file: Mutex::default(),
        }
    }

    pub(super) fn contains(&self, id: ReplicaId) -> bool {
        self.state.lock().list.replicas.contains(&id)
    }

    pub(super) fn insert(&self, id: ReplicaId) {
        let mut state = self.state.lock();
        state.is_dirty |= state.list.replicas.insert(id);
    }

    pub(super) fn remove(&self, id: ReplicaId) {
        let mut state = self.state.lock();
        state.is_dirty |= state.list.replicas.remove(&id);
        state.is_dirty |= state.list.adding.remove(&id).is_some();
    }

    pub(super) fn retain(&self, keep: impl Fn(&ReplicaId) -> bool) {
        let mut state = self.state.lock();
        let before = state.list.replicas.len();
        state.list.adding.retain(|id, _| keep(id));
        state.list.replicas.retain(keep);
        state.is_dirty |= state.list.replicas.len() < before;
    }

    fn set_adding(&self, id: ReplicaId, epoch: Option<LeaderEpoch>) {
        let mut state = self.state.lock();
        let before = match epoch {
            Some(epoch) => state.list.adding.insert(id, epoch),
            None => state.list.adding.remove(&id),
        };
        state.is_dirty |= before != epoch;
    }

    /// Lists a hosted partition. Returns whether it was missing.
    fn add(&self, partition: &Partition) -> bool {
        let mut state = self.state.lock();
        // A retired partition is unlisted under this lock.
        let is_new = !partition.is_retired() && state.list.replicas.insert(id_of(partition));
        state.is_dirty |= is_new;
        is_new
    }
}

fn id_of(partition: &Partition) -> ReplicaId {
    (partition.topic_id(), partition.index())
}

impl Directories {
    /// Lists a partition after a sync of its log up to `end` (L1). Only the first call for a partition writes.
    pub(crate) fn list_synced(&self, partition: &Partition, end: Offset) {
        if end == Offset(0) || !partition.note_synced_records() {
            return;
        }
        let directory = self.log_dir_of(partition).filter(|it| it.is_online());
        if let Some(directory) = directory.filter(|it| it.listed.add(partition)) {
            let _file = directory.listed.file.lock();
            if let Err(error) = ReplicaList::append(&*self.fs, directory.path(), id_of(partition)) {
                warn!(
                    "{}. The next checkpoint writes the file.",
                    with_causes(&error)
                );
            }
        }
    }

    /// Whether the log of a replica that is being added was a valid copy in this leader epoch (L3).
    pub(crate) fn was_adding_in(&self, partition: &Partition, epoch: LeaderEpoch) -> bool {
        self.log_dir_of(partition).is_some_and(|it| {
            it.listed.state.lock().list.adding.get(&id_of(partition)) == Some(&epoch)
        })
    }

    /// The leader epoch to note for a partition (L3).
    fn adding_epoch(&self, partition: &Partition) -> Option<LeaderEpoch> {
        let latest = self
            .latest()
            .filter(|_| partition.config().cleanup.compact)?;
        let (topic, index) = id_of(partition);
        let record = latest.image.topics().partition(topic, index);
        if record.is_none_or(|it| {
            it.adding_replicas.contains(&self.node) || !it.replicas.contains(&self.node)
        }) {
            // The result depends on the next images, which need not change the partition.
            partition.note_activity();
        }
        let record = record?;
        let is_valid = record.adding_replicas.contains(&self.node)
            && !partition.lacks_deletions(Offset(i64::MAX));
        is_valid.then(|| partition.leader_epoch())
    }

    /// Removes a replica from the lists of all directories (L2).
    pub(super) fn unlist(&self, id: ReplicaId) {
        self.all.iter().for_each(|it| it.listed.remove(id));
    }

    /// Lists those of `partitions` that have records, and writes the file if it has changed. Must follow a
    /// checkpoint of the same partitions (L1).
    pub(super) fn write_replica_list(
        &self,
        directory: &Directory,
        partitions: &[&Arc<Partition>],
    ) -> Result<(), StorageDirectoryError> {
        let listed = &directory.listed;
        for partition in partitions {
            if partition.directory() != directory.id {
                listed.remove(id_of(partition));
                continue;
            }
            listed.set_adding(id_of(partition), self.adding_epoch(partition));
            if partition.high_watermark() > Offset(0) && !listed.contains(id_of(partition)) {
                let log = partition.log();
                let synced = match log.recovery_point() {
                    Offset(0) => self.fs.sync_dir(log.dir()),
                    _ => Ok(()),
                };
                match synced {
                    Ok(()) => drop(listed.add(partition)),
                    // The partition was deleted or moved meanwhile.
                    Err(error) if error.kind() == io::ErrorKind::NotFound => {}
                    Err(source) => {
                        let (operation, path) = ("sync", log.dir().to_owned());
                        return Err(StorageDirectoryError::Io {
                            operation,
                            path,
                            source,
                        });
                    }
                }
            }
        }
        let _file = listed.file.lock();
        let mut state = listed.state.lock();
        if !std::mem::take(&mut state.is_dirty) {
            return Ok(());
        }
        let list = state.list.clone();
        drop(state);
        let written = list.write(&*self.fs, directory.path());
        written.inspect_err(|_| listed.state.lock().is_dirty = true)
    }
}
