//! The partitions of which this node has replicas, by topic id and by topic name.
//!
//! The whole map is replaced when the metadata changes, so that lookups need no lock. The new map shares nearly
//! all of its memory with the old one.

mod sharded_map;

use std::{collections::BTreeMap, sync::Arc};

use ottla_types::{PartitionIndex, TopicId};

use self::sharded_map::ShardedMap;
use super::partition::Partition;

/// The partitions of one topic, by index. `None` for those without a replica on this node.
pub(crate) type Hosted = Arc<Vec<Option<Arc<Partition>>>>;

/// An immutable map of partitions.
#[derive(Clone, Debug)]
pub(crate) struct Partitions {
    by_id: ShardedMap<TopicId, Hosted>,
    by_name: ShardedMap<Arc<str>, Hosted>,
}

impl Partitions {
    /// An empty map. Clients choose the topic names, so `seed` makes the hashes unpredictable for them.
    pub(crate) fn new(seed: u64) -> Self {
        Self {
            by_id: ShardedMap::new(seed),
            by_name: ShardedMap::new(seed),
        }
    }

    pub(crate) fn by_id(&self, id: TopicId, index: i32) -> Option<&Arc<Partition>> {
        at(self.by_id.get(&id)?, index)
    }

    pub(crate) fn by_name(&self, name: &str, index: i32) -> Option<&Arc<Partition>> {
        at(self.by_name.get(name)?, index)
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = &Arc<Partition>> {
        self.by_id
            .values()
            .flat_map(|hosted| hosted.iter().flatten())
    }

    /// The partitions, topic by topic.
    pub(crate) fn topics(&self) -> impl Iterator<Item = Vec<&Arc<Partition>>> {
        let hosted = self.by_id.values();
        hosted.map(|hosted| hosted.iter().flatten().collect())
    }

    /// Adds partitions. The list of a topic is copied only once for all of its new partitions.
    pub(crate) fn extend(&mut self, partitions: impl IntoIterator<Item = Arc<Partition>>) {
        let mut of_topic = BTreeMap::<TopicId, Vec<_>>::new();
        for partition in partitions {
            let of_topic = of_topic.entry(partition.topic_id()).or_default();
            of_topic.push(partition);
        }
        for (id, partitions) in of_topic {
            let Some(name) = partitions.first().map(|first| first.topic_shared()) else {
                continue;
            };
            let name = Arc::clone(name);
            let known = self.by_id.get(&id);
            let mut hosted = known.map_or_else(Vec::new, |hosted| hosted.to_vec());
            for partition in partitions {
                let Ok(index) = usize::try_from(partition.index().0) else {
                    continue;
                };
                if hosted.len() <= index {
                    hosted.resize(index + 1, None);
                }
                if let Some(place) = hosted.get_mut(index) {
                    *place = Some(partition);
                }
            }
            let hosted = Arc::new(hosted);
            self.by_id.insert(id, Arc::clone(&hosted));
            self.by_name.insert(name, hosted);
        }
    }

    /// Removes and returns a partition.
    pub(crate) fn remove_one(
        &mut self,
        id: TopicId,
        index: PartitionIndex,
    ) -> Option<Arc<Partition>> {
        let mut hosted = self.by_id.get(&id)?.to_vec();
        let place = hosted.get_mut(usize::try_from(index.0).ok()?)?;
        let partition = place.take()?;
        if hosted.iter().all(Option::is_none) {
            return self.remove(id).pop();
        }
        let hosted = Arc::new(hosted);
        self.by_id.insert(id, Arc::clone(&hosted));
        self.by_name
            .insert(Arc::clone(partition.topic_shared()), hosted);
        Some(partition)
    }

    /// Removes a topic, and returns its partitions.
    pub(crate) fn remove(&mut self, id: TopicId) -> Vec<Arc<Partition>> {
        let Some(hosted) = self.by_id.remove(&id) else {
            return Vec::new();
        };
        let partitions: Vec<_> = hosted.iter().flatten().cloned().collect();
        if let Some(first) = partitions.first() {
            let same = self
                .by_name
                .get(first.topic())
                .is_some_and(|named| Arc::ptr_eq(named, &hosted));
            if same {
                self.by_name.remove(first.topic());
            }
        }
        partitions
    }
}

fn at(hosted: &Hosted, index: i32) -> Option<&Arc<Partition>> {
    hosted.get(usize::try_from(index).ok()?)?.as_ref()
}
