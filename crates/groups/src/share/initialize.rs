//! Initialisation: share coordinators set up the state of partitions, so that these can be assigned.

use std::{collections::BTreeSet, sync::Arc};

use ottla_protocol::messages::{
    InitializeShareGroupStateRequest,
    initialize_share_group_state_request::{InitializeStateData, PartitionData},
};
use ottla_types::{Now, TopicId};

use super::{
    Change,
    calls::{Failures, Purpose, ShareStateRequest},
    change::PartitionsChange,
    edit::Edit,
    state::SharePartitions,
};
use crate::{
    coordinator::Coordinator, journal::Continuation, partition_set::TopicIdPartition,
    topics::Topics,
};

/// Start offset of a partition whose leader is to choose it, by `share.auto.offset.reset`.
const BY_LEADER: i64 = -1;

impl Coordinator {
    /// Prepares the initialisation of partitions, which begins after the append of the group's changes.
    pub(super) fn initialize(
        &mut self,
        now: Now,
        group: &str,
        partitions: &BTreeSet<TopicIdPartition>,
        purpose: Purpose,
    ) -> Continuation {
        let partitions = partitions.iter().map(|partition| (*partition, BY_LEADER));
        self.initialize_at(now, group, &partitions.collect::<Vec<_>>(), purpose)
    }

    /// Like [`initialize`](Self::initialize), with start offsets. `partitions` must be sorted.
    pub(super) fn initialize_at(
        &mut self,
        now: Now,
        group: &str,
        partitions: &[(TopicIdPartition, i64)],
        purpose: Purpose,
    ) -> Continuation {
        let state = self.share_groups.latest(group);
        let state_epoch = state.map_or(0, |group| group.epoch.number);
        let topics = partitions.chunk_by(|(a, _), (b, _)| a.topic == b.topic);
        let topics = topics.map(|partitions| InitializeStateData {
            topic_id: partitions[0].0.topic,
            partitions: partitions
                .iter()
                .map(|(partition, start_offset)| PartitionData {
                    partition: partition.partition,
                    state_epoch,
                    start_offset: *start_offset,
                    ..PartitionData::default()
                })
                .collect(),
            ..InitializeStateData::default()
        });
        let request = InitializeShareGroupStateRequest {
            group_id: group.to_owned().into(),
            topics: topics.collect(),
            ..InitializeShareGroupStateRequest::default()
        };
        let partitions = partitions.iter().map(|(partition, _)| *partition);
        let request = ShareStateRequest::Initialize(request);
        self.prepare_share_call(now, group, partitions.collect(), purpose, request)
    }

    /// The share coordinators have initialised partitions, except for `failures`, which are retried
    /// with the next heartbeat of a member.
    pub(super) fn end_initialization(
        &mut self,
        now: Now,
        group: &str,
        partitions: &BTreeSet<TopicIdPartition>,
        failures: &Failures,
        then: Continuation,
    ) {
        if let Some(mut edit) = self.edit_share_group(now, group) {
            edit.change_partitions(|stored| {
                for partition in partitions {
                    let name = stored.initializing.name_of(partition.topic);
                    if let Some(name) = name.filter(|_| !failures.contains_key(partition)) {
                        stored.initialized.insert(&name, *partition);
                    }
                }
                stored.clear_initializing();
            });
            self.append_share_changes(now, group, then);
        }
    }

    /// Abandons an initialisation that the previous coordinator started, since its outcome is
    /// unknown.
    pub(super) fn give_up_initialization(&mut self, now: Now, group: &str) {
        if let Some(mut edit) = self.edit_share_group(now, group) {
            edit.change_partitions(SharePartitions::clear_initializing);
            self.append_share_changes(now, group, Continuation::Nothing);
        }
    }

    /// Topics were deleted, and with them the state of their partitions.
    pub(crate) fn forget_deleted_share_partitions(&mut self, now: Now) {
        let groups = self.share_groups.iter().filter(|group| !group.is_busy());
        let groups = groups.filter(|group| group.latest().partitions.has_deleted(&self.topics));
        let ids: Vec<_> = groups.map(|group| Arc::clone(&group.id)).collect();
        for id in ids {
            if let Some(mut edit) = self.edit_share_group(now, &id) {
                edit.change_partitions(|_| {});
                self.append_share_changes(now, &id, Continuation::Nothing);
            }
        }
    }
}

impl Edit<'_> {
    /// Notes the partitions of a member's topics that have no state yet. The caller has to initialise them.
    pub(super) fn begin_initialization(&mut self, member: &Arc<str>) -> BTreeSet<TopicIdPartition> {
        let mut missing = BTreeSet::new();
        let Some(member) = self.state().members.get(member) else {
            return missing;
        };
        let stored = &self.state().partitions;
        if self.group.is_busy() {
            return missing;
        }
        let metadata = Arc::clone(&member.metadata);
        let topics = || {
            metadata
                .topics
                .iter()
                .filter_map(|name| self.topics.get(name))
        };
        for topic in topics() {
            let partitions = (0..topic.partition_count()).map(|partition| TopicIdPartition {
                topic: topic.id(),
                partition,
            });
            missing.extend(partitions.filter(|p| !stored.initialized.contains(*p)));
        }
        if !missing.is_empty() || stored.has_deleted(self.topics) {
            let topics = Arc::clone(self.topics);
            self.change_partitions(|stored| {
                for partition in &missing {
                    if let Some(name) = topics.name_of(partition.topic) {
                        stored.initializing.insert(name, *partition);
                        stored.deleting.remove(&partition.topic);
                    }
                }
            });
        }
        missing
    }

    /// Changes the list of partitions with a state. Partitions of deleted topics are removed from
    /// it.
    pub(super) fn change_partitions(&mut self, change: impl FnOnce(&mut SharePartitions)) {
        let mut stored = (*self.state().partitions).clone();
        change(&mut stored);
        if self.topics_update > 0 {
            stored.retain_existing(self.topics);
        }
        if stored != *self.state().partitions {
            self.put_partitions(Arc::new(stored));
        }
    }

    pub(super) fn put_partitions(&mut self, stored: Arc<SharePartitions>) {
        self.group.progress.has_assigned_all = false;
        self.put(Change::Own(PartitionsChange(Some(stored))));
    }
}

impl SharePartitions {
    /// Ends an initialisation. A call that has failed or timed out may still have created states, so its
    /// topics stay listed until the states are deleted. A leftover state would fence a later group of the same name.
    fn clear_initializing(&mut self) {
        for (id, (name, _)) in std::mem::take(&mut self.initializing.0) {
            if !self.initialized.0.contains_key(&id) {
                self.deleting.insert(id, name);
            }
        }
    }

    fn topic_ids(&self) -> impl Iterator<Item = TopicId> {
        let listed = self.initializing.0.keys().chain(self.initialized.0.keys());
        listed.chain(self.deleting.keys()).copied()
    }

    fn has_deleted(&self, topics: &Topics) -> bool {
        self.topic_ids()
            .any(|id| topics.retained_partitions(id).is_none())
    }

    fn retain_existing(&mut self, topics: &Topics) {
        let exists = |id| topics.retained_partitions(id).is_some();
        self.initializing.0.retain(|id, _| exists(*id));
        self.initialized.0.retain(|id, _| exists(*id));
        self.deleting.retain(|id, _| exists(*id));
    }

    /// The partitions that may have a state: all partitions of the listed topics.
    pub(super) fn all(&self, topics: &Topics) -> BTreeSet<TopicIdPartition> {
        let partitions = self.topic_ids().flat_map(|topic| {
            let indexes = 0..topics.retained_partitions(topic).unwrap_or(0);
            indexes.map(move |partition| TopicIdPartition { topic, partition })
        });
        partitions.collect()
    }
}
