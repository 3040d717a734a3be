//! The partition directories found at the start, until the metadata tells which of them are replicas of this
//! node.
//!
//! A move between two log directories ends with two renames. After a power cut between them, both directories
//! have a current replica. The one in the directory that the metadata names is kept, since the controller learns
//! of a move before the renames. The other one becomes a stray. It is not deleted, because it may also be
//! the only full copy, in a log directory that was missing for a while.
//!
//! A directory with records is deleted only if a committed record has removed that very replica.

use std::{collections::BTreeMap, error::Error, path::PathBuf};

use ottla_metadata::{Image, state::Topic};
use ottla_quorum::Removals;
use ottla_storage::broker::{
    LogSummary,
    directory::{PARTITION_METADATA, PartitionDirectory, Role, partition_metadata},
};
use ottla_types::{BrokerId, TopicId, TopicPartition, Uuid};
use parking_lot::Mutex;
use tracing::{error, info, warn};

use super::{Directories, Directory, DirectoryError, unclaimed_index::UnclaimedIndex};
use crate::support::with_causes;

/// Partition directories, each with the index of its log directory.
pub(super) type Candidates = Vec<(usize, PartitionDirectory)>;

/// The partition directories that no opened log has claimed yet.
#[derive(Debug, Default)]
pub(super) struct UnclaimedReplicas {
    current: Mutex<UnclaimedIndex>,
    /// The `-future` directories of moves that were not finished. There are few.
    future: Mutex<BTreeMap<TopicPartition, Candidates>>,
    /// The replicas that metadata records have removed, until the end of the start.
    removals: Mutex<Option<Removals>>,
}

impl UnclaimedReplicas {
    /// Adds the partition directories found in one log directory.
    pub(super) fn list(&mut self, dir_index: usize, directories: Vec<PartitionDirectory>) {
        let is_current = |directory: &PartitionDirectory| directory.role == Role::Current;
        let (current, others): (Vec<_>, Vec<_>) = directories.into_iter().partition(is_current);
        let current = current.into_iter();
        let current = current.map(|directory| (directory.partition, dir_index));
        self.current.get_mut().list(current);
        others
            .into_iter()
            .for_each(|other| self.add(dir_index, other));
    }

    /// Index of a log directory in which the partition was found.
    pub(super) fn index_of(&self, name: &TopicPartition) -> Option<usize> {
        let current = self.current.lock().index_of(name);
        current.or_else(|| Some(self.future.lock().get(name)?.first()?.0))
    }

    /// Whether a current replica of the partition was found.
    pub(super) fn has_current(&self, name: &TopicPartition) -> bool {
        self.current.lock().index_of(name).is_some()
    }

    /// Whether the log directory with this index has the copy of an unfinished move of the partition.
    pub(super) fn has_future(&self, name: &TopicPartition, dir_index: usize) -> bool {
        let future = self.future.lock();
        let mut copies = future.get(name).into_iter().flatten();
        copies.any(|(at, _)| *at == dir_index)
    }

    /// Whether a log directory has partitions whose logs were never opened.
    pub(super) fn has_unopened(&self, dir_index: usize) -> bool {
        self.current.lock().has_any_in(dir_index)
    }

    /// Drops the entry of a current replica whose directory was renamed.
    pub(super) fn forget(&self, name: &TopicPartition, dir_index: usize) {
        let mut current = self.current.lock();
        for other in current.take(name).into_iter().filter(|it| *it != dir_index) {
            current.put_back(name.clone(), other);
        }
    }

    pub(super) fn add(&self, dir_index: usize, directory: PartitionDirectory) {
        match directory.role {
            Role::Current => self.current.lock().put_back(directory.partition, dir_index),
            Role::Future => {
                let mut future = self.future.lock();
                let known = future.entry(directory.partition.clone());
                known.or_default().push((dir_index, directory));
            }
            Role::Deleted | Role::Stray => {}
        }
    }
}

impl Directories {
    /// Lets the start delete the replicas that were moved or deleted while this node was down.
    pub fn use_removals(&self, removals: Option<Removals>) {
        *self.unclaimed.removals.lock() = removals;
    }

    /// Deletes a directory if a record has removed its replica, or keeps it for an undelete. Returns whether it did.
    fn delete_if_removed(
        &self,
        dir_index: usize,
        directory: &PartitionDirectory,
    ) -> Result<bool, DirectoryError> {
        if let Some(is_done) = self.follow_note(dir_index, directory)? {
            return Ok(is_done);
        }
        let path = directory.path.display();
        let is_removed = self.is_removed(directory).unwrap_or_else(|error| {
            warn!(
                "{path} is kept, since it cannot be examined: {}",
                with_causes(&*error)
            );
            false
        });
        if is_removed {
            info!("Deleting {path}: the replica was moved, or its topic was deleted.");
            self.mark_deleted(dir_index, directory)?;
        }
        Ok(is_removed)
    }

    fn is_removed(&self, directory: &PartitionDirectory) -> Result<bool, Box<dyn Error>> {
        let (fs, path) = (&*self.fs, &directory.path);
        let removals = self.unclaimed.removals.lock().clone();
        let known = removals.zip(partition_metadata::read(fs, path)?);
        let Some(removal) =
            known.and_then(|(all, topic)| all.of(topic, directory.partition.partition))
        else {
            return Ok(false);
        };
        // Restored metadata may end with a removal after which the replica came back. The directory is newer then.
        Ok(
            fs.metadata(&path.join(PARTITION_METADATA))?.modified_ms <= removal.time.0
                && LogSummary::read(fs, path)?.leader_epoch <= Some(removal.leader_epoch),
        )
    }

    /// Claims the existing directory of a partition, if there is one: the current replica, or else the unfinished
    /// copy of a move, if the metadata assigns the partition to its log directory.
    pub(super) fn claim(
        &self,
        name: &TopicPartition,
        topic: &Topic,
        assigned: Uuid,
    ) -> Result<Option<(usize, PartitionDirectory)>, DirectoryError> {
        let dir_indexes = self.unclaimed.current.lock().take(name);
        let mut current = self.current_at(name, &dir_indexes);
        let claimed = self
            .remove_failed_creations(&mut current, topic, assigned)
            .and_then(|()| self.claim_one_of(current.clone(), name, topic, assigned));
        if claimed.is_err() {
            let unclaimed = current.into_iter();
            unclaimed.for_each(|(dir_index, directory)| self.unclaimed.add(dir_index, directory));
        }
        claimed
    }

    /// Removes directories without a topic id or a record, as long as another one remains. A creation that has failed
    /// on a full disk is repeated in another log directory, and its remains must not count as a second replica.
    fn remove_failed_creations(
        &self,
        found: &mut Candidates,
        topic: &Topic,
        assigned: Uuid,
    ) -> Result<(), DirectoryError> {
        let mut next = 0;
        while found.len() > 1
            && let Some((dir_index, directory)) = found.get(next)
        {
            let log_dir = self.at(*dir_index)?;
            let id = (topic.id, directory.partition.partition);
            let is_unused = log_dir.id != assigned && !log_dir.listed.contains(id);
            if is_unused
                && log_dir.is_online()
                && self.report_error(log_dir, log_dir.handle.remove_unfinished(directory))?
            {
                found.remove(next);
            } else {
                next += 1;
            }
        }
        Ok(())
    }

    /// The partition's directories in the log directories with the indexes `dir_indexes`.
    pub(super) fn current_at(&self, name: &TopicPartition, dir_indexes: &[usize]) -> Candidates {
        let directory = |dir_index: &usize| {
            let log_dir = self.all.get(*dir_index)?;
            let directory = PartitionDirectory {
                partition: name.clone(),
                role: Role::Current,
                path: log_dir.handle.partition_path(name),
            };
            Some((*dir_index, directory))
        };
        dir_indexes.iter().filter_map(directory).collect()
    }

    fn claim_one_of(
        &self,
        current: Candidates,
        name: &TopicPartition,
        topic: &Topic,
        assigned: Uuid,
    ) -> Result<Option<(usize, PartitionDirectory)>, DirectoryError> {
        let mut owned = self.owned(current, topic)?;
        if owned.len() > 1 {
            self.keep_assigned(&mut owned, assigned)?;
        }
        if let Some(claimed) = owned.pop() {
            return Ok(Some(claimed));
        }
        let Some((dir_index, directory)) =
            self.claim_future(name, topic, |log_dir| log_dir.id == assigned)?
        else {
            return Ok(None);
        };
        let log_dir = self.at(dir_index)?;
        let promoted = self.report_error(log_dir, log_dir.handle.promote_future(&directory))?;
        // Offsets in the checkpoints belong to another log of this name.
        self.report_error(log_dir, log_dir.clear_offsets(name))?;
        Ok(Some((dir_index, promoted)))
    }

    /// Claims the copy of an unfinished move in one of the log directories that `wanted` accepts.
    pub(crate) fn claim_future(
        &self,
        name: &TopicPartition,
        topic: &Topic,
        wanted: impl Fn(&Directory) -> bool,
    ) -> Result<Option<(usize, PartitionDirectory)>, DirectoryError> {
        let found = self
            .unclaimed
            .future
            .lock()
            .remove(name)
            .unwrap_or_default();
        let mut owned = self.owned(found, topic)?;
        let is_wanted =
            |(dir_index, _): &(usize, PartitionDirectory)| self.at(*dir_index).is_ok_and(&wanted);
        let index = owned.iter().position(is_wanted);
        let claimed = index.map(|index| owned.swap_remove(index));
        if !owned.is_empty() {
            self.unclaimed.future.lock().insert(name.clone(), owned);
        }
        Ok(claimed)
    }

    /// Keeps the directories with the id of this topic, and empty ones without an id. Directories of another topic with
    /// the same name are deleted, or marked as strays.
    fn owned(&self, found: Candidates, topic: &Topic) -> Result<Candidates, DirectoryError> {
        let mut owned = Candidates::new();
        for (dir_index, directory) in found {
            let log_dir = self.at(dir_index)?;
            if !log_dir.is_online() {
                return Err(DirectoryError::Offline(log_dir.path().to_owned()));
            }
            let owner = partition_metadata::read(&*self.fs, &directory.path);
            let owner = self.report_open_error(log_dir, &directory.path, owner)?;
            if owner == Some(topic.id) {
                owned.push((dir_index, directory));
            } else if owner.is_none()
                && self.report_error(log_dir, log_dir.handle.is_unfinished(&directory))?
            {
                self.report_error(log_dir, log_dir.write_topic_id(&directory, topic.id))?;
                owned.push((dir_index, directory));
            } else if !self.delete_if_removed(dir_index, &directory)? {
                let stray = self.mark_stray(log_dir, &directory)?;
                let (path, stray) = (directory.path.display(), stray.path.display());
                match owner {
                    Some(owner) => warn!(
                        "{path} has the topic id {owner} instead of {}, and was renamed to {stray}. It is of an earlier \
                         topic with that name, unless its {PARTITION_METADATA} is damaged. In that case, stop this node, correct \
                         the file, and restore the name.",
                        topic.id
                    ),
                    None => warn!(
                        "{path} has no topic id, and was renamed to {stray}. If it is a replica of the current \
                         topic, stop this node, restore its name, and write the lines 'version: 0' and \
                         'topic_id: {}' to its {PARTITION_METADATA}.",
                        topic.id
                    ),
                }
            }
        }
        Ok(owned)
    }

    /// Renames a directory that is no replica of this node to a `-stray` one. An operator may inspect or remove
    /// it.
    pub(super) fn mark_stray(
        &self,
        log_dir: &Directory,
        directory: &PartitionDirectory,
    ) -> Result<PartitionDirectory, DirectoryError> {
        if directory.role == Role::Current {
            log_dir.drop_offsets(&directory.partition);
        }
        let marked = log_dir.handle.mark_stray(directory, self.unique.uuid());
        self.report_error(log_dir, marked)
            .inspect(|stray| log_dir.counters.add_stray(&stray.path))
    }

    /// Keeps only the directory in the log directory that the metadata assigns, and marks the others as strays.
    fn keep_assigned(&self, owned: &mut Candidates, assigned: Uuid) -> Result<(), DirectoryError> {
        let is_assigned = |(dir_index, _): &(usize, PartitionDirectory)| {
            self.at(*dir_index)
                .is_ok_and(|log_dir| log_dir.id == assigned)
        };
        let Some(index) = owned.iter().position(is_assigned) else {
            let paths = owned.iter().map(|(_, directory)| directory.path.clone());
            return Err(DirectoryError::Duplicate(paths.collect()));
        };
        let kept = owned.swap_remove(index);
        for (dir_index, directory) in std::mem::take(owned) {
            let stray = self.mark_stray(self.at(dir_index)?, &directory)?;
            warn!(
                "Partition {} is in two log directories. {} is used, as the metadata says. The other copy was \
                 renamed to {}; delete it if it is not needed.",
                directory.partition,
                kept.1.path.display(),
                stray.path.display()
            );
        }
        owned.push(kept);
        Ok(())
    }

    /// Marks the directories as strays that were found at the start and are no replicas of this node, and returns
    /// their paths. Those that a metadata record has removed are deleted instead. Called once,
    /// when this node has caught up with the metadata.
    ///
    /// # Errors
    /// When a directory cannot be renamed. Disk errors take the log directory offline instead.
    pub fn mark_strays(
        &self,
        image: &Image,
        node: BrokerId,
    ) -> Result<Vec<PathBuf>, DirectoryError> {
        self.report_losses(image);
        let mut strays = Vec::new();
        let current = self.unclaimed.current.lock().take_all();
        let current = current
            .into_iter()
            .flat_map(|(name, dir_index)| self.current_at(&name, &[dir_index]));
        let current: Candidates = current.collect();
        let future = std::mem::take(&mut *self.unclaimed.future.lock());
        for found in [current, future.into_values().flatten().collect()] {
            for (dir_index, directory) in found {
                let log_dir = self.at(dir_index)?;
                if !log_dir.is_online() {
                    continue;
                }
                match self.is_replica(log_dir, &directory, image, node) {
                    Ok(true) => self.unclaimed.add(dir_index, directory),
                    Ok(false)
                        if self
                            .report_error(log_dir, log_dir.handle.is_unfinished(&directory))
                            .unwrap_or(false) =>
                    {
                        self.mark_deleted(dir_index, &directory)?;
                    }
                    Ok(false) => match self.delete_or_mark_stray(dir_index, &directory) {
                        Err(_) if !log_dir.is_online() => {}
                        marked => strays.extend(marked?),
                    },
                    Err(_) if !log_dir.is_online() => {}
                    Err(error) => {
                        error!(
                            "{} is not used, since its topic id cannot be read: {}",
                            directory.path.display(),
                            with_causes(&error)
                        );
                        self.unclaimed.add(dir_index, directory);
                    }
                }
            }
        }
        self.use_removals(None);
        Ok(strays)
    }

    /// Returns the new path of a stray.
    fn delete_or_mark_stray(
        &self,
        dir_index: usize,
        directory: &PartitionDirectory,
    ) -> Result<Option<PathBuf>, DirectoryError> {
        if self.delete_if_removed(dir_index, directory)? {
            return Ok(None);
        }
        Ok(Some(self.mark_stray(self.at(dir_index)?, directory)?.path))
    }

    fn is_replica(
        &self,
        log_dir: &Directory,
        directory: &PartitionDirectory,
        image: &Image,
        node: BrokerId,
    ) -> Result<bool, DirectoryError> {
        let owner = partition_metadata::read(&*self.fs, &directory.path);
        let owner = self.report_open_error(log_dir, &directory.path, owner)?;
        Ok(is_replica(image, owner, &directory.partition, node))
    }
}

/// Whether the metadata has `node` as a replica of this partition, and `owner` as the id of its topic.
pub(crate) fn is_replica(
    image: &Image,
    owner: Option<TopicId>,
    name: &TopicPartition,
    node: BrokerId,
) -> bool {
    owner
        .and_then(|id| image.topics().by_id(id))
        .filter(|topic| topic.name == name.topic)
        .and_then(|topic| topic.partition(name.partition))
        .is_some_and(|partition| partition.replicas.contains(&node))
}
