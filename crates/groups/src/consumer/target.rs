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
        if self.is_target_due() {
            self.replace_target();
        }
    }

    /// Computes a target assignment for the current group epoch.
    pub(super) fn replace_target(&mut self) {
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
        for (id, member) in &state.members {
            let topics = || {
                let mut ids = self.topic_ids_of(&member.metadata);
                let hidden = self.hidden_from(id).into_iter().flatten();
                for topic in hidden.filter_map(|name| self.topics.get(name)) {
                    ids.remove(&topic.id());
                }
                ids
            };
            subscriptions
                .entry(self.subscription(id, &member.metadata))
                .or_insert_with(topics);
        }
        let wanted: BTreeSet<_> = subscriptions.values().flatten().collect();
        let names = state.subscribed_topics().into_iter();
        let topics = names.filter_map(|name| self.topics.get(name));
        let topics = topics
            .filter(|topic| wanted.contains(&topic.id()))
            .map(|topic| (topic.id(), topic.partition_count()))
            .collect();
        let nothing = BTreeSet::new();
        let subscribers: Vec<_> = state
            .members
            .iter()
            .map(|(id, member)| Subscriber {
                id,
                instance_id: member.metadata.instance_id.as_deref(),
                topics: &subscriptions[&self.subscription(id, &member.metadata)],
                previous: member.target.as_deref().unwrap_or(&nothing),
            })
            .collect();
        let assigned = chosen_assignor(self.config, state).assign(&topics, &subscribers);
        state.members.keys().map(Arc::clone).zip(assigned).collect()
    }

    fn subscription<'a>(&'a self, id: &str, metadata: &'a MemberMetadata) -> Subscription<'a> {
        (
            &metadata.topics,
            metadata.regex.as_ref(),
            self.hidden_from(id),
        )
    }
}

/// Topic names, regular expression, and its topics that the member may not describe. Most members of a group have the
/// same.
type Subscription<'a> = (&'a Names, Option<&'a Arc<str>>, Option<&'a Names>);

type Names = BTreeSet<Arc<str>>;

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
