//! The choice of the log directory for each partition.

use std::sync::atomic::Ordering;

use ottla_metadata::state::Topic;
use ottla_storage::broker::{StorageError, directory::PartitionDirectory};
use ottla_types::{TopicId, TopicPartition, Uuid};

use super::{Directories, Directory, DirectoryError};

/// The log directory in which a partition's log will be opened or created.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Plan {
    /// Id of the log directory, whose own thread opens the log.
    pub(crate) directory: Uuid,
    /// Id of the log directory that the metadata assigns.
    pub(super) assigned: Uuid,
    /// Index of the log directory if the log must be created. The directory counts the partition already.
    reserved: Option<usize>,
}

impl Plan {
    /// Whether the log must be created.
    pub(crate) const fn is_new(&self) -> bool {
        self.reserved.is_some()
    }
}

impl Directories {
    /// Chooses the log directory of a partition, without disk access. An existing log stays where it is. A new
    /// one goes to the directory that a client has chosen, else to the `assigned` one, else to the one with the
    /// fewest partitions among those with room.
    pub(crate) fn plan(&self, topic: TopicId, name: &TopicPartition, assigned: Uuid) -> Plan {
        let found = self
            .index_of_copy(topic, name)
            .or_else(|| self.unclaimed.index_of(name));
        let reserved = match found {
            Some(_) => None,
            None => self.choose(self.take_preferred(name, assigned)),
        };
        let dir_index = found.or(reserved);
        let directory = dir_index.and_then(|dir_index| self.all.get(dir_index));
        Plan {
            // Without any directory online, no thread waits for a disk.
            directory: directory
                .or_else(|| self.all.first())
                .map_or(assigned, Directory::id),
            assigned,
            reserved,
        }
    }

    /// Releases the plan of a partition that will not be created.
    pub(crate) fn release_plan(&self, plan: Plan) {
        let reserved = plan.reserved.and_then(|dir_index| self.all.get(dir_index));
        reserved
            .into_iter()
            .for_each(Directory::decrement_partitions);
    }

    /// Removes and returns the client's choice of a log directory, else returns the assigned one.
    fn take_preferred(&self, name: &TopicPartition, assigned: Uuid) -> Option<usize> {
        let preferred = self.preferred.lock().remove(name);
        let is_assigned = |directory: &Directory| directory.id == assigned;
        preferred.or_else(|| self.all.iter().position(is_assigned))
    }

    /// Creates a partition's directory. If the log directory fails, another one is tried.
    pub(super) fn make(
        &self,
        name: &TopicPartition,
        topic: &Topic,
        plan: Plan,
    ) -> Result<(usize, PartitionDirectory), DirectoryError> {
        let mut dir_index = plan.reserved;
        loop {
            let another = || self.choose(self.take_preferred(name, plan.assigned));
            let chosen = dir_index.take().or_else(another);
            let chosen = chosen.ok_or_else(|| match self.online().next() {
                Some(_) => DirectoryError::NoneConfirmed,
                None => DirectoryError::NoneOnline,
            })?;
            let directory = self.at(chosen)?;
            let made = if directory.is_online() {
                self.make_in(directory, name, topic.id)
            } else {
                Err(DirectoryError::Offline(directory.path().to_owned()))
            };
            match made {
                Ok(made) => return Ok((chosen, made)),
                Err(error) => {
                    directory.decrement_partitions();
                    if directory.is_online() {
                        return Err(error);
                    }
                }
            }
        }
    }

    /// Creates a partition's directory in one log directory, after the directory and the checkpointed offsets of
    /// a deleted topic with the same name are gone (D2).
    fn make_in(
        &self,
        directory: &Directory,
        name: &TopicPartition,
        topic: TopicId,
    ) -> Result<PartitionDirectory, DirectoryError> {
        self.remove_retired_if(directory, |it| {
            it.index() == name.partition && *it.topic() == *name.topic
        })?;
        directory
            .admit_log(&name.topic)
            .map_err(StorageError::from)?;
        self.report_error(directory, directory.clear_offsets(name))?;
        self.report_error(directory, directory.handle.create_partition(name, topic))
    }

    /// Chooses a log directory for a new partition, and counts the partition in it.
    fn choose(&self, preferred: Option<usize>) -> Option<usize> {
        // Threads that choose at the same time must see each other's counts.
        let _placing = self.placing.lock();
        let count = |directory: &Directory| directory.partitions.load(Ordering::Relaxed);
        let online = || {
            let all = self.all.iter().enumerate();
            all.filter(|(_, directory)| directory.is_online() && !directory.is_unconfirmed())
        };
        let emptiest = || {
            online().min_by_key(|(_, directory)| {
                (
                    directory.is_avoided.load(Ordering::Relaxed),
                    directory.space.is_full() || directory.condition().hangs(),
                    directory.tightness(),
                    count(directory),
                )
            })
        };
        let (dir_index, directory) = online()
            .find(|(dir_index, _)| Some(*dir_index) == preferred)
            .or_else(emptiest)?;
        directory.partitions.fetch_add(1, Ordering::Relaxed);
        Some(dir_index)
    }
}
