//! [`Scope`]: decides which topics a round backs up, while topics are created and deleted.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures_util::future::try_join;
use ottla_client::{ClusterMetadata, ErrorCode, TopicMetadata};
use ottla_types::{
    Saturate, TopicId,
    system_topics::{DEFAULT_REGISTRY_TOPIC, is_of_users},
};

use super::{ListedTopic, Options, Round};
use crate::{
    Context, Error,
    state::{Partition, State, Topic},
};

/// The topics that the caller has listed, corrected by the cluster's metadata.
pub(super) struct Scope {
    topics: Vec<ListedTopic>,
    /// The topics that the caller has left out on purpose; `None` until the first metadata shows them.
    excluded: Option<BTreeSet<Arc<str>>>,
    /// The topics that earlier metadata had. A broker that lacks any other topic may not know it yet.
    seen: BTreeSet<TopicId>,
    registry_topic: String,
}

impl Scope {
    pub(super) fn new(topics: &[ListedTopic], previous: &State, options: &Options) -> Self {
        let registry_topic = options.registry_topic.as_deref();
        Self {
            topics: topics.to_vec(),
            excluded: options.covers_cluster.then(BTreeSet::new),
            seen: previous.topics.iter().map(|it| it.id).collect(),
            registry_topic: registry_topic.unwrap_or(DEFAULT_REGISTRY_TOPIC).to_owned(),
        }
    }

    pub(super) fn topics(&self) -> &[ListedTopic] {
        &self.topics
    }

    /// Follows the changes in `metadata`. Returns whether a topic or a partition was added or removed.
    pub(super) fn update(&mut self, metadata: &ClusterMetadata) -> bool {
        let mut has_changed = false;
        self.topics.retain_mut(|topic| {
            let Some(found) = metadata.topics.get(&*topic.name) else {
                return true;
            };
            if exists(found) {
                let least = topic.partitions * usize::from(topic.id == found.id);
                let shape = (found.id, found.partitions.len().max(least));
                has_changed |= shape != (topic.id, topic.partitions);
                if topic.id != found.id {
                    topic.replication_factor = replication_factor(found);
                    topic.is_being_undeleted = has_had_elections(found);
                }
                (topic.id, topic.partitions) = shape;
            }
            let is_deleted = found.error == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                && self.seen.contains(&topic.id);
            has_changed |= is_deleted;
            !is_deleted
        });
        let listed = BTreeSet::from_iter(self.topics.iter().map(|it| it.name.clone()));
        let existing = metadata.topics.iter().filter(|it| exists(it.1));
        self.seen.extend(existing.clone().map(|it| it.1.id));
        let others = existing.filter(|(name, _)| !listed.contains(&***name) && is_of_users(name));
        let names = others.clone().map(|it| Arc::clone(it.0));
        let excluded = self.excluded.get_or_insert_with(|| names.collect());
        for (name, found) in others.filter(|it| !excluded.contains(it.0)) {
            let (count, factor) = (found.partitions.len(), replication_factor(found));
            let mut topic = ListedTopic::new(name.to_string(), found.id, count, factor);
            topic.is_always_copied = topic.name == self.registry_topic;
            topic.is_being_undeleted = has_had_elections(found);
            self.topics.push(topic);
            has_changed = true;
        }
        has_changed
    }

    /// Gives `state` these topics, in their order. The parts of each stay until a read replaces them (B2).
    pub(super) fn apply(&self, state: &mut State) {
        let known = state.topics.drain(..).map(|it| (it.id, it));
        let mut known = BTreeMap::from_iter(known);
        for listed in &self.topics {
            let mut topic = known.remove(&listed.id).unwrap_or_else(|| Topic {
                id: listed.id,
                is_copied: listed.is_always_copied,
                ..Topic::default()
            });
            // An undeleted topic keeps its id, but may have another name.
            topic.name.clone_from(&listed.name);
            topic.replication_factor = listed.replication_factor;
            topic.is_registry = listed.name == self.registry_topic;
            let new = Partition {
                seen_at: state.time,
                history_since: state.time,
                ..Partition::default()
            };
            // A broker whose metadata lags must not drop partitions.
            let count = listed.partitions.max(topic.partitions.len());
            topic.partitions.resize(count, new);
            state.topics.push(topic);
        }
    }
}

fn exists(topic: &TopicMetadata) -> bool {
    topic.id != TopicId::ZERO && !topic.partitions.is_empty()
}

/// Whether a leader epoch is above 0. Of the topics that appear during a round, that tells the undeleted from the created ones.
fn has_had_elections(topic: &TopicMetadata) -> bool {
    topic.partitions.iter().any(|it| it.leader_epoch > 0)
}

fn replication_factor(topic: &TopicMetadata) -> i16 {
    let counts = topic.partitions.iter().map(|it| it.replicas.len());
    counts.min().unwrap_or(1).saturate()
}

impl Round<'_> {
    /// The metadata of all topics. Those of `scope` are asked for by name, so that a missing one has an error that says why.
    pub(super) async fn metadata(&self, scope: &Scope) -> Result<Arc<ClusterMetadata>, Error> {
        let listed = self
            .admin
            .list_topics()
            .await
            .context_at(self.admin, "list the topics")?;
        let names = listed.iter().map(|it| &*it.name);
        let names = names.chain(scope.topics.iter().map(|it| &*it.name));
        let names = BTreeSet::from_iter(names.chain(super::losses::OFFSET_TOPICS));
        let names = Vec::from_iter(names.into_iter().map(Arc::from));
        // Each fetcher learns the addresses of the brokers from its own request.
        let both = try_join(self.fetcher.metadata(&names), self.prefetcher.metadata(&[]));
        Ok(both
            .await
            .context_at(self.admin, "find the leaders of the topics")?
            .0)
    }
}
