//! Changes of a share group's state that several operations have in common.

use std::{collections::BTreeSet, sync::Arc};

use ottla_types::{Now, TopicId};

use super::{
    Change, FinalEpochs, ShareGroup, State,
    change::ShareEpoch,
    simple::{self, Subscriber},
    state::{CurrentAssignment, MemberMetadata},
};
use crate::{
    config::ShareGroupSettings,
    epochs::{GroupEpoch, TargetEpoch},
    partition_set::TopicIdPartition,
    topics::{Topic, Topics},
};

/// A group that is being changed, and what the decisions depend on.
///
/// Every change is visible to the decisions that follow it. The caller appends all of them together, or
/// discards them.
pub(super) struct Edit<'a> {
    pub(super) now: Now,
    pub(super) settings: ShareGroupSettings,
    pub(super) topics: &'a Arc<Topics>,
    /// Number of the update that brought `topics`.
    pub(super) topics_update: u64,
    pub(super) final_epochs: &'a FinalEpochs,
    pub(super) group: &'a mut ShareGroup,
}

impl Edit<'_> {
    pub(super) const fn state(&self) -> &State {
        self.group.latest()
    }

    pub(super) fn put(&mut self, change: Change) {
        self.group.timeline.change(change);
    }

    /// Stores what a member says about itself, and raises the group epoch if that, or a change of the topics,
    /// calls for a new assignment.
    pub(super) fn update_metadata(&mut self, id: &Arc<str>, metadata: MemberMetadata) {
        let member = self.state().members.get(id);
        let former = member.map(|member| Arc::clone(&member.metadata));
        let has_new_topics = former.as_ref().map(|former| &former.topics) != Some(&metadata.topics);
        if former.as_deref() != Some(&metadata) {
            self.put(Change::Member(Arc::clone(id), Some(Arc::new(metadata))));
        }
        let is_due = has_new_topics || self.has_unassigned_partitions();
        self.raise_epoch(is_due);
    }

    pub(super) fn remove_member(&mut self, id: &Arc<str>) {
        self.group.remove_member(id);
        self.raise_epoch(true);
    }

    /// Raises the group epoch if `is_due`, or if the metadata of a subscribed topic has changed.
    fn raise_epoch(&mut self, is_due: bool) {
        if !is_due && self.group.progress.checked_topics == self.topics_update {
            return;
        }
        self.group.progress.checked_topics = self.topics_update;
        let metadata_hash = self.topics.hash_of(self.state().subscribed_topics());
        let epoch = self.state().epoch;
        if is_due || epoch.metadata_hash != metadata_hash {
            self.put(Change::Epoch(Some(ShareEpoch(GroupEpoch {
                number: epoch.number.saturating_add(1),
                metadata_hash,
            }))));
        }
    }

    /// Whether there are partitions that could be assigned, but were not initialised when the target assignment
    /// was made.
    fn has_unassigned_partitions(&mut self) -> bool {
        let State { epoch, target, .. } = self.state();
        if self.group.progress.has_assigned_all || epoch.number > target.number {
            return false;
        }
        let members = self.state().members.values();
        let assigned = members.filter_map(|member| member.target.as_deref());
        let assigned: BTreeSet<_> = assigned.flatten().collect();
        let mut assignable = self.assignable_partitions().into_iter();
        let has_unassigned = assignable.any(|partition| !assigned.contains(&partition));
        self.group.progress.has_assigned_all = !has_unassigned;
        has_unassigned
    }

    /// The initialised partitions of the topics that the group subscribes to.
    fn assignable_partitions(&self) -> BTreeSet<TopicIdPartition> {
        let names = self.state().subscribed_topics().into_iter();
        let topics = names.filter_map(|name| self.topics.get(name));
        let initialized = &self.state().partitions.initialized;
        let partitions = topics.flat_map(|topic| initialized.of_topic(topic.id()));
        partitions.collect()
    }

    /// Computes a target assignment for the current group epoch, unless there is one, or the last
    /// one is too recent.
    pub(super) fn update_target(&mut self) {
        let State { epoch, target, .. } = self.state();
        let interval = self.settings.assignment_interval;
        if target.number >= epoch.number || target.is_recent(self.now.wall, interval) {
            return;
        }
        let epoch = TargetEpoch {
            number: epoch.number,
            made_at: self.now.wall,
        };
        let assigned = self.assign();
        self.group.set_target(epoch, assigned);
    }

    fn assign(&self) -> Vec<(Arc<str>, BTreeSet<TopicIdPartition>)> {
        let members = &self.state().members;
        let subscriptions = members.values().map(|m| self.topic_ids_of(&m.metadata));
        let subscriptions: Vec<_> = subscriptions.collect();
        let nothing = BTreeSet::new();
        let subscribers = members.values().zip(&subscriptions);
        let subscribers = subscribers.map(|(member, topics)| Subscriber {
            topics,
            previous: member.target.as_deref().unwrap_or(&nothing),
        });
        let partitions = self.assignable_partitions();
        let assigned = simple::assign(&partitions, &subscribers.collect::<Vec<_>>());
        members.keys().map(Arc::clone).zip(assigned).collect()
    }

    /// The existing topics that a member subscribes to.
    fn topic_ids_of(&self, metadata: &MemberMetadata) -> BTreeSet<TopicId> {
        let names = metadata.topics.iter();
        let topics = names.filter_map(|name| self.topics.get(name));
        topics.map(Topic::id).collect()
    }

    /// Gives a member its target assignment. It need not confirm anything, since others may have the same
    /// partitions.
    pub(super) fn reconcile(&mut self, id: &Arc<str>) {
        let Some(member) = self.state().members.get(id) else {
            return;
        };
        let subscribed = self.topic_ids_of(&member.metadata);
        let target = member.target.iter().flat_map(|target| target.iter());
        let assigned = target.filter(|p| subscribed.contains(&p.topic)).copied();
        let assigned: BTreeSet<_> = assigned.collect();
        let current = &member.current;
        let epoch = self.state().target.number;
        if epoch == current.epoch && assigned == *current.assigned {
            return;
        }
        let next = CurrentAssignment {
            epoch,
            previous_epoch: if epoch == current.epoch {
                current.previous_epoch
            } else {
                current.epoch
            },
            assigned: Arc::new(assigned),
        };
        self.put(Change::Current(Arc::clone(id), Some(Arc::new(next))));
    }
}
