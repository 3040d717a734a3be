//! The cluster's topics, as far as the groups of the consumer protocol depend on them.
//!
//! Responsible for names, ids, partition counts, and the hash by which a coordinator sees that a topic has
//! changed. Not responsible for replicas, leaders and configurations: the caller keeps those.

use std::sync::Arc;

use ottla_protocol::broker::hash::{HashedTopic, group_metadata_hash, topic_hash};
use ottla_types::{Offset, Saturate, TopicId, shared_map::SharedMap};

/// A topic, without its replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    name: Arc<str>,
    id: TopicId,
    partition_count: i32,
    hash: i64,
}

impl Topic {
    /// A topic with one partition per entry of `racks`. An entry holds the racks of the partition's replicas
    /// in any order, without those of brokers that have no rack.
    ///
    /// Spec: KIP-1101 (a group gets a new assignment when racks change).
    #[must_use]
    pub fn new<R: AsRef<str>>(name: impl Into<Arc<str>>, id: TopicId, racks: &[Vec<R>]) -> Self {
        let name = name.into();
        let hashed = HashedTopic {
            id,
            name: &name,
            racks,
        };
        Self {
            id,
            partition_count: racks.len().saturate(),
            hash: topic_hash(&hashed),
            name,
        }
    }

    pub(crate) const fn id(&self) -> TopicId {
        self.id
    }

    pub(crate) const fn partition_count(&self) -> i32 {
        self.partition_count
    }

    pub(crate) const fn hash(&self) -> i64 {
        self.hash
    }
}

/// All topics of the cluster, at one offset of the metadata log.
///
/// The caller keeps one value up to date, and gives all coordinators a shared copy of it after each change:
/// see [`Coordinator::topics_changed`](crate::Coordinator::topics_changed).
///
/// ```
/// use std::sync::Arc;
/// use ottla_groups::{Coordinator, GroupConfig, Topic, Topics};
/// use ottla_types::{Offset, Uuid};
///
/// // A topic with two partitions, whose replicas are in the racks a and b.
/// let orders = Topic::new("orders", Uuid([7; 16]), &[["a", "b"].to_vec(), ["b", "a"].to_vec()]);
/// let mut topics = Topics::default();
/// topics.insert(Offset(12), orders);
///
/// let mut coordinator = Coordinator::try_new(GroupConfig::default(), 42)?;
/// coordinator.topics_changed(Arc::new(topics));
/// # Ok::<(), ottla_groups::ConfigError>(())
/// ```
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topics {
    by_name: SharedMap<Arc<str>, Topic>,
    names: SharedMap<TopicId, Arc<str>>,
    /// The partition counts of the deleted topics that can be undeleted.
    kept: SharedMap<TopicId, i32>,
    version: Offset,
    last_creation: Offset,
}

impl Default for Topics {
    fn default() -> Self {
        Self {
            by_name: SharedMap::default(),
            names: SharedMap::default(),
            kept: SharedMap::default(),
            version: Offset::NONE,
            last_creation: Offset::NONE,
        }
    }
}

impl Topics {
    /// Adds a topic, or replaces it after a change of its partitions or of their racks. `at` is the offset of
    /// the change in the metadata log.
    pub fn insert(&mut self, at: Offset, topic: Topic) {
        self.version = self.version.max(at);
        if self.names.get(&topic.id).is_none() {
            self.last_creation = self.last_creation.max(at);
        }
        self.remove(at, &Arc::clone(&topic.name));
        self.names.insert(topic.id, Arc::clone(&topic.name));
        self.by_name.insert(Arc::clone(&topic.name), topic);
    }

    /// Removes a topic that was deleted at the offset `at` of the metadata log.
    pub fn remove(&mut self, at: Offset, name: &str) {
        self.version = self.version.max(at);
        if let Some(removed) = self.by_name.remove(name) {
            self.names.remove(&removed.id);
        }
    }

    /// Sets the partition count of a deleted topic that can be undeleted, or `None` if the id is no such topic.
    pub fn set_kept(&mut self, id: TopicId, partition_count: Option<i32>) {
        match partition_count {
            Some(count) => self.kept.insert(id, count),
            None => _ = self.kept.remove(&id),
        }
    }

    /// The partition count of a topic that exists or can be undeleted. Share groups have a state only in these.
    pub(crate) fn retained_partitions(&self, id: TopicId) -> Option<i32> {
        let live = self.name_of(id).and_then(|name| self.get(name));
        live.map(Topic::partition_count)
            .or_else(|| self.kept.get(&id).copied())
    }

    pub(crate) fn is_kept(&self, id: TopicId) -> bool {
        self.kept.get(&id).is_some()
    }

    pub(crate) fn get(&self, name: &str) -> Option<&Topic> {
        self.by_name.get(name)
    }

    /// The hash of the metadata of those topics that exist.
    pub(crate) fn hash_of<'a>(&self, names: impl IntoIterator<Item = &'a Arc<str>>) -> i64 {
        let names = names.into_iter();
        let hashes = names.filter_map(|name| Some((&**name, self.get(name)?.hash())));
        group_metadata_hash(&hashes.collect::<Vec<_>>())
    }

    pub(crate) fn name_of(&self, id: TopicId) -> Option<&Arc<str>> {
        self.names.get(&id)
    }

    pub(crate) fn names(&self) -> impl Iterator<Item = &Arc<str>> {
        self.by_name.iter().map(|(name, _)| name)
    }

    /// Offset of the latest change in the metadata log.
    pub(crate) const fn version(&self) -> Offset {
        self.version
    }

    /// Offset at which the newest topic was created.
    pub(crate) const fn last_creation(&self) -> Offset {
        self.last_creation
    }
}

#[cfg(test)]
mod tests {
    use ottla_types::Uuid;

    use super::*;

    const NO_RACKS: [Vec<&str>; 2] = [Vec::new(), Vec::new()];

    #[test]
    fn a_topic_that_was_created_again_has_its_new_id_only() {
        let mut topics = Topics::default();
        topics.insert(Offset(3), Topic::new("t", Uuid([1; 16]), &NO_RACKS));
        topics.insert(Offset(5), Topic::new("t", Uuid([2; 16]), &NO_RACKS));
        assert_eq!(topics.name_of(Uuid([1; 16])), None);
        assert_eq!(topics.name_of(Uuid([2; 16])).unwrap().as_ref(), "t");
        topics.remove(Offset(6), "t");
        assert_eq!((topics.get("t"), topics.names().count()), (None, 0));
    }

    #[test]
    fn only_a_new_topic_counts_as_created() {
        let mut topics = Topics::default();
        topics.insert(Offset(3), Topic::new("t", Uuid([1; 16]), &NO_RACKS));
        topics.insert(Offset(5), Topic::new("t", Uuid([1; 16]), &NO_RACKS[..1]));
        assert_eq!(
            (topics.version(), topics.last_creation()),
            (Offset(5), Offset(3))
        );
    }
}
