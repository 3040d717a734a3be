//! Changes of a group's state that several operations have in common.

use std::{collections::BTreeSet, sync::Arc};

use ottla_types::{Now, TopicId};

use super::{
    Change, ConsumerGroup, State, change::ConsumerChange, state::MemberMetadata,
    target::chosen_assignor,
};
use crate::{
    config::{ConsumerGroupConfig, ConsumerGroupSettings},
    epochs::GroupEpoch,
    topics::Topics,
};

/// A group that is being changed, and what the decisions depend on.
///
/// Every change is visible to the decisions that follow it. The caller appends all of them together, or
/// discards them.
pub(super) struct Edit<'a> {
    pub(super) now: Now,
    pub(super) config: &'a ConsumerGroupConfig,
    pub(super) settings: ConsumerGroupSettings,
    pub(super) topics: &'a Arc<Topics>,
    /// Number of the update that brought `topics`.
    pub(super) topics_update: u64,
    pub(super) group: &'a mut ConsumerGroup,
}

impl Edit<'_> {
    pub(super) const fn state(&self) -> &State {
        self.group.latest()
    }

    pub(super) fn put(&mut self, change: Change) {
        self.group.timeline.change(change);
    }

    /// Stores what a member says about itself, and raises the group epoch if its subscription or its assignor calls for
    /// a new assignment. Returns whether the subscription has changed.
    pub(super) fn update_metadata(&mut self, id: &Arc<str>, metadata: MemberMetadata) -> bool {
        let member = self.state().members.get(id);
        let is_new = member.is_none();
        let former = member.map(|m| Arc::clone(&m.metadata)).unwrap_or_default();
        let metadata = Arc::new(metadata);
        let former_assignor = (former.assignor != metadata.assignor)
            .then(|| chosen_assignor(self.config, self.state()));
        if is_new || former != metadata {
            self.put(Change::Member(Arc::clone(id), Some(Arc::clone(&metadata))));
        }
        let has_new_topics = former.topics != metadata.topics;
        let has_new_regex = former.regex != metadata.regex;
        if has_new_regex {
            self.drop_unused_regex(&former);
        }
        // The topics of a new regular expression are found out later, unless another member uses it too.
        let matched = metadata
            .regex
            .as_ref()
            .map(|regex| self.state().regexes.contains_key(regex));
        let has_new_assignor =
            former_assignor.is_some_and(|it| it != chosen_assignor(self.config, self.state()));
        self.raise_epoch(
            has_new_topics || has_new_assignor || has_new_regex && matched != Some(false),
        );
        has_new_topics || has_new_regex
    }

    /// Removes members, and raises the group epoch.
    pub(super) fn remove_members(&mut self, ids: &[Arc<str>]) {
        let mut removed = Vec::new();
        for id in ids {
            removed.extend(
                self.state()
                    .members
                    .get(id)
                    .map(|m| Arc::clone(&m.metadata)),
            );
            self.group.remove_member(id);
            self.group.progress.viewers.remove(id);
        }
        for metadata in removed {
            self.drop_unused_regex(&metadata);
        }
        self.raise_epoch(true);
    }

    fn drop_unused_regex(&mut self, former: &MemberMetadata) {
        if let Some(regex) = &former.regex
            && !self.state().is_regex_used(regex)
            && self.state().regexes.contains_key(regex)
        {
            self.put(Change::Own(ConsumerChange::Regex(Arc::clone(regex), None)));
        }
    }

    /// Raises the group epoch if `is_due`, or if the metadata of a subscribed topic has changed.
    pub(super) fn raise_epoch(&mut self, is_due: bool) {
        let is_due = is_due || self.was_never_assigned();
        if !is_due && self.group.progress.checked_topics == self.topics_update {
            return;
        }
        self.group.progress.checked_topics = self.topics_update;
        let metadata_hash = self.metadata_hash();
        let epoch = self.state().epoch;
        if !is_due && epoch.metadata_hash == metadata_hash {
            return;
        }
        if self.state().has_partition_metadata {
            self.put(Change::Own(ConsumerChange::PartitionMetadata(None)));
        }
        self.put(Change::Epoch(Some(GroupEpoch {
            number: epoch.number.saturating_add(1),
            metadata_hash,
        })));
    }

    /// Whether the group has topics, but only the assignment of a classic group, which a rebalance may have left
    /// incomplete.
    fn was_never_assigned(&self) -> bool {
        let State { epoch, target, .. } = self.state();
        target.made_at.0 == 0
            && target.number == epoch.number
            && !self.state().subscribed_topics().is_empty()
    }

    /// Whether the topics have changed since the group epoch was last raised. Changes nothing.
    pub(super) fn have_topics_changed(&self) -> bool {
        self.group.progress.checked_topics != self.topics_update
            && self.state().epoch.metadata_hash != self.metadata_hash()
    }

    pub(super) fn metadata_hash(&self) -> i64 {
        self.topics.hash_of(self.state().subscribed_topics())
    }

    /// The existing topics that a member subscribes to.
    pub(super) fn topic_ids_of(&self, metadata: &MemberMetadata) -> BTreeSet<TopicId> {
        let names = self.state().topics_of(metadata);
        names
            .filter_map(|name| Some(self.topics.get(name)?.id()))
            .collect()
    }
}
