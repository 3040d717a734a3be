//! Target assignments: what each member is to have at an epoch of its group.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_types::TopicId;

use super::{
    edit::Edit,
    state::{MemberMetadata, State},
};
use crate::{
    assignor::{Assignor, Subscriber},
    config::ConsumerGroupConfig,
    epochs::TargetEpoch,
    partition_set::TopicIdPartition,
};

impl Edit<'_> {
    /// Computes a target assignment for the current group epoch, unless there is one, or the last
    /// one is too recent.
    pub(super) fn update_target(&mut self) {
        if !self.is_target_due() {
            return;
        }
        let epoch = TargetEpoch {
            number: self.state().epoch.number,
            made_at: self.now.wall,
        };
        let assigned = self.assign();
        self.group.set_target(epoch, assigned);
    }

    /// Whether the group epoch has no target assignment yet, and the time between two assignments has passed.
    pub(super) fn is_target_due(&self) -> bool {
        let State { epoch, target, .. } = self.state();
        let interval = self.settings.assignment_interval;
        target.number < epoch.number && !target.is_recent(self.now.wall, interval)
    }

    fn assign(&self) -> Vec<(Arc<str>, BTreeSet<TopicIdPartition>)> {
        let state = self.state();
        let mut subscriptions: BTreeMap<Subscription<'_>, BTreeSet<TopicId>> = BTreeMap::new();
        for member in state.members.values() {
            let topics = || self.topic_ids_of(&member.metadata);
            subscriptions
                .entry(subscription(&member.metadata))
                .or_insert_with(topics);
        }
        let names = state.subscribed_topics().into_iter();
        let topics = names.filter_map(|name| self.topics.get(name));
        let topics = topics
            .map(|topic| (topic.id(), topic.partition_count()))
            .collect();
        let nothing = BTreeSet::new();
        let subscribers: Vec<_> = state
            .members
            .iter()
            .map(|(id, member)| Subscriber {
                id,
                instance_id: member.metadata.instance_id.as_deref(),
                topics: &subscriptions[&subscription(&member.metadata)],
                previous: member.target.as_deref().unwrap_or(&nothing),
            })
            .collect();
        let assigned = chosen_assignor(self.config, state).assign(&topics, &subscribers);
        state.members.keys().map(Arc::clone).zip(assigned).collect()
    }
}

/// Topic names and regular expression. Most members of a group have the same.
type Subscription<'a> = (&'a BTreeSet<Arc<str>>, Option<&'a Arc<str>>);

fn subscription(metadata: &MemberMetadata) -> Subscription<'_> {
    (&metadata.topics, metadata.regex.as_ref())
}

/// The assignor that most members ask for. Members that ask for none have no vote.
pub(super) fn chosen_assignor(config: &ConsumerGroupConfig, state: &State) -> Assignor {
    let votes = |assignor: &&Assignor| {
        let wishes = state
            .members
            .values()
            .filter_map(|m| m.metadata.assignor.as_deref());
        wishes.filter(|name| *name == assignor.name()).count()
    };
    // On a tie, `max_by_key` returns the last; the first one in the configuration must win.
    let chosen = config.assignors.iter().rev().max_by_key(votes);
    chosen.copied().unwrap_or(Assignor::Uniform)
}
