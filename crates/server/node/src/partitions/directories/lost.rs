//! Replicas that the metadata assigns to this node, and whose logs are missing although they may have had records.
//!
//! The cause may be permanent, such as a replaced disk, or a mistake that the operator will undo, such as a disk that
//! is not mounted or a partition directory that was moved away. The node cannot tell which.
//!
//! M1  the log of a lost replica is created again only while the metadata names a directory for it that this broker
//!     does not have, so that it cannot be elected. The broker stays fenced until that is so
//! M2  a lost replica that cannot be copied from another one starts empty only after the operator has confirmed it
//! M3  no lost replica is created again while a directory is offline or unconfirmed
//! M4  a partition directory without segments counts as missing, in any log directory, unless it is the only replica, its end is
//!     known and no disk is absent
//! M5  below `metadata.version` 3.7, nothing keeps a lost replica from being elected. So a confirmation does not count
//!     while the partition has other replicas, unless the topic itself allows unclean elections

use std::collections::{BTreeMap, BTreeSet};

use ottla_metadata::{
    Image,
    state::{ConfigKind, Partition as PartitionRecord},
};
use ottla_storage::broker::directory::inventory::ReplicaId;
use ottla_types::{BrokerId, TopicId, TopicPartition, Uuid, extensions::ids};
use tracing::error;

use super::{Directories, Directory, PartitionOffsets};
use crate::support::with_causes;

/// The directory id that is reported for a lost replica (M1). No directory has it. Unlike the reserved `LOST` id, which
/// a full disk reports too, it tells later starts that the log was lost.
pub(crate) const LOST_LOG: Uuid = ids::LOST_LOG;

/// The reason why the log of a lost replica is not created yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Hold {
    /// The controller could still elect the replica (M1).
    Unreported,
    /// The partition has no other replica to copy from (M2).
    OnlyCopy,
    /// The replica would lead, and make the other replicas truncate their logs (M5).
    AwaitsElection,
    /// The replica's disk may come back (M3).
    AwaitsDisk,
}

/// The lost replicas, and the evidence from the start.
#[derive(Debug, Default)]
pub(super) struct LostReplicas {
    pub(super) held: BTreeMap<ReplicaId, (TopicPartition, Hold)>,
    /// Partitions that had records according to a checkpoint file, and no directory, with the index of the log
    /// directory. This covers log directories that no list of replicas describes.
    pub(super) vanished: BTreeMap<TopicPartition, usize>,
    /// Replicas that an earlier start has reported as lost.
    pub(super) reported: BTreeSet<ReplicaId>,
    /// Replicas whose loss the operator has confirmed.
    pub(super) confirmed: BTreeSet<ReplicaId>,
    /// Lost replicas that this process may create again. A failed attempt leaves a directory without segments.
    recreated: BTreeSet<ReplicaId>,
    /// Whether the `metadata.version` records the directories of replicas.
    has_directory_ids: bool,
    /// Number of images that were applied, up to 2.
    images: u8,
}

impl LostReplicas {
    /// Whether the image that is being applied is the first of this process.
    pub(super) const fn is_first_image(&self) -> bool {
        self.images == 1
    }
}

impl Directories {
    /// Prepares for the partitions of a new image, and forgets the lost replicas that it no longer has.
    pub(crate) fn begin_image(&self, image: &Image) {
        let mut lost = self.lost.lock();
        lost.images = (lost.images + 1).min(2);
        lost.has_directory_ids = image.features().metadata_version().has_directories();
        lost.held.retain(|id, _| is_assigned(image, *id, self.node));
        if !lost.has_directory_ids {
            lost.confirmed
                .retain(|id| may_lead_empty(image, *id, self.node));
        }
        if !lost.is_first_image() {
            lost.vanished.clear();
        }
    }

    /// The replicas of the first `image` whose logs are lost, each with whether it is the only one. It takes the
    /// decisions of a start, so call it only on directories that will not be served.
    pub fn find_lost(&self, image: &Image) -> Vec<(TopicPartition, bool)> {
        self.begin_image(image);
        let partitions = image.topics().partitions();
        let own = partitions.filter(|(.., record)| record.replicas.contains(&self.node));
        let lost = own.filter_map(|(topic, partition, record)| {
            let name = TopicPartition {
                topic: topic.name.clone(),
                partition,
            };
            self.forget_emptied(&name, topic.id, record);
            let is_lost = !self.may_host(&name, topic.id, record)
                && self.lost.lock().held.contains_key(&(topic.id, partition));
            is_lost.then_some((name, record.replicas.len() == 1))
        });
        lost.collect()
    }

    /// Treats the directory of a replica as missing if it has lost all its segments (M4), without opening its log.
    fn forget_emptied(&self, name: &TopicPartition, topic: TopicId, record: &PartitionRecord) {
        let id = (topic, name.partition);
        let Some(at) = self
            .unclaimed
            .index_of(name)
            .filter(|_| self.unclaimed.has_current(name))
        else {
            return;
        };
        let (Some(directory), Some((_, found))) =
            (self.all.get(at), self.current_at(name, &[at]).pop())
        else {
            return;
        };
        let (start, end) = {
            let stored = directory.checkpoints.lock();
            let offset = |all: &PartitionOffsets| all.get(name).map_or(0, |it| it.0);
            (offset(&stored.log_starts), offset(&stored.recovery_points))
        };
        if start < end || end == 0 && self.needs_segments(id, self.assigned(record)) {
            match directory.handle.has_segments(&found) {
                Ok(true) => {}
                Ok(false) => {
                    directory.listed.insert(id);
                    self.unclaimed.forget(name, at);
                }
                Err(error) => error!("{}", with_causes(&error)),
            }
        }
    }

    /// Whether the log of a replica may be opened or created now. If not, a later change of the partition or the next
    /// start decides again.
    pub(crate) fn may_host(
        &self,
        name: &TopicPartition,
        topic: TopicId,
        record: &PartitionRecord,
    ) -> bool {
        let assigned = self.assigned(record);
        let id = (topic, name.partition);
        if self.may_be_offline(name, assigned) {
            self.lost.lock().held.remove(&id);
            return false;
        }
        if self.unclaimed.has_current(name) || self.index_of_copy(topic, name).is_some() {
            return true;
        }
        let assigned_at = self.all.iter().position(|it| it.id == assigned);
        if !assigned_at.is_some_and(|at| self.unclaimed.has_future(name, at)) {
            return self.may_create(name, topic, record);
        }
        // The copy of a move may lack the last records of its source, which may be on the missing disk.
        let mut lost = self.lost.lock();
        let is_held = record.replicas.len() == 1
            && (self.history.lacks_directory() || lost.reported.contains(&id))
            && !lost.confirmed.contains(&id);
        if is_held {
            lost.held.insert(id, (name.clone(), Hold::OnlyCopy));
        }
        !is_held
    }

    /// Whether an empty log may be created for a replica that has none.
    pub(super) fn may_create(
        &self,
        name: &TopicPartition,
        topic: TopicId,
        record: &PartitionRecord,
    ) -> bool {
        let (id, assigned) = ((topic, name.partition), self.assigned(record));
        let mut lost = self.lost.lock();
        if let Some(directory) = lost.vanished.remove(name).and_then(|at| self.all.get(at)) {
            directory.listed.insert(id);
        }
        // The broker reports the directory of a new log only after it has begun to serve it.
        let may_be_on_missing_disk =
            lost.is_first_image() && assigned.is_reserved() && self.history.lacks_directory();
        // Without directory ids, only the ISR shows that a node with new disks has run before.
        let has_lost_all_disks = !lost.has_directory_ids
            && lost.is_first_image()
            && record.isr.contains(&self.node)
            && self.history.stored.data.is_empty()
            && !self.had_partitions();
        if !may_be_on_missing_disk
            && !has_lost_all_disks
            && !self.may_have_had_records(&lost, id, assigned)
        {
            return true;
        }
        let has_others = has_other_copy(record, self.node);
        let has_source = record.leader.is_some_and(|leader| leader != self.node)
            || lost.has_directory_ids && has_others;
        let hold = if lost.has_directory_ids && !self.was_in_lost_directory(assigned) {
            Hold::Unreported
        } else if !has_source && !lost.confirmed.contains(&id) {
            if has_others {
                Hold::AwaitsElection
            } else {
                Hold::OnlyCopy
            }
        } else if self.has_offline() || self.all.iter().any(Directory::is_unconfirmed) {
            Hold::AwaitsDisk
        } else {
            lost.held.remove(&id);
            lost.reported.remove(&id);
            lost.recreated.insert(id);
            self.unlist(id);
            return true;
        };
        lost.held.insert(id, (name.clone(), hold));
        false
    }

    fn may_have_had_records(&self, lost: &LostReplicas, id: ReplicaId, assigned: Uuid) -> bool {
        self.was_in_lost_directory(assigned)
            || lost.held.contains_key(&id)
            || lost.reported.contains(&id)
            || self.all.iter().any(|it| it.listed.contains(id))
    }

    /// Whether a replica is lost if its directory has no segment (M4).
    pub(super) fn needs_segments(&self, id: ReplicaId, assigned: Uuid) -> bool {
        let lost = self.lost.lock();
        !lost.recreated.contains(&id) && self.may_have_had_records(&lost, id, assigned)
    }

    /// Whether the broker must report [`LOST_LOG`] for a replica (M1).
    pub(crate) fn is_unreported(&self, id: ReplicaId) -> bool {
        let lost = self.lost.lock();
        matches!(lost.held.get(&id), Some((_, Hold::Unreported)))
    }

    /// Whether the controller could still elect a replica whose log is lost. The broker must stay fenced meanwhile.
    #[must_use]
    pub fn has_unreported_loss(&self) -> bool {
        let lost = self.lost.lock();
        lost.held.values().any(|(_, it)| *it == Hold::Unreported)
    }

    /// Whether any replica has no log because it is lost.
    pub(crate) fn has_lost_replicas(&self) -> bool {
        !self.lost.lock().held.is_empty()
    }

    /// Whether the directory id of a replica in the metadata says that its log is gone.
    pub(crate) fn was_in_lost_directory(&self, assigned: Uuid) -> bool {
        self.is_gone(assigned) && !self.history.was_never_used(assigned)
    }

    fn assigned(&self, record: &PartitionRecord) -> Uuid {
        let assigned = record.directory_of(self.node);
        assigned.unwrap_or(Uuid::UNASSIGNED_DIR)
    }
}

/// Whether another broker has a replica. One that a reassignment adds does not count, since it has nothing to copy from.
fn has_other_copy(record: &PartitionRecord, node: BrokerId) -> bool {
    record
        .replicas
        .iter()
        .any(|id| *id != node && !record.adding_replicas.contains(id))
}

/// Whether a confirmed loss may give the partition an empty leader (M5).
fn may_lead_empty(image: &Image, (topic, index): ReplicaId, node: BrokerId) -> bool {
    image.topics().by_id(topic).is_none_or(|topic| {
        let key = "unclean.leader.election.enable";
        let unclean = image.configs().value(ConfigKind::TOPIC, &topic.name, key);
        unclean.is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
            || topic
                .partition(index)
                .is_none_or(|it| !has_other_copy(it, node))
    })
}

/// Whether the metadata has `node` as a replica of the partition.
pub(super) fn is_assigned(image: &Image, (topic, index): ReplicaId, node: BrokerId) -> bool {
    let topic = image.topics().by_id(topic);
    let partition = topic.and_then(|topic| topic.partition(index));
    partition.is_some_and(|partition| partition.replicas.contains(&node))
}
