//! Topics and their partitions, by name and by id.

use std::sync::Arc;

use ottla_protocol::metadata::{
    ClearElrRecord, MetadataRecord, PartitionChangeRecord, PartitionRecord, RemoveTopicRecord,
    TopicRecord,
};
use ottla_types::{PartitionIndex, TopicId, shared_map::SharedMap};

use super::{partition::Partition, partitions::TopicPartitions};
use crate::{MetadataVersion, ReplayFault, VersionedRecord};

/// One topic. Shared between images until it changes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Topic {
    /// Its name.
    pub name: Arc<str>,
    /// Its id. A topic that is deleted and created again gets another one.
    pub id: TopicId,
    /// Its partitions.
    pub partitions: TopicPartitions,
}

impl Topic {
    /// The partition `index`, if it exists.
    #[must_use]
    pub fn partition(&self, index: PartitionIndex) -> Option<&Partition> {
        self.partitions.get(index)
    }
}

/// All topics.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Topics {
    by_id: SharedMap<TopicId, Arc<Topic>>,
    ids: SharedMap<Arc<str>, TopicId>,
}

impl Topics {
    /// The topic of that name.
    #[must_use]
    pub fn by_name(&self, name: &str) -> Option<&Arc<Topic>> {
        self.by_id(*self.ids.get(name)?)
    }

    /// The topic of that id.
    #[must_use]
    pub fn by_id(&self, id: TopicId) -> Option<&Arc<Topic>> {
        self.by_id.get(&id)
    }

    /// Id of the topic of that name.
    #[must_use]
    pub fn id_of(&self, name: &str) -> Option<TopicId> {
        self.ids.get(name).copied()
    }

    /// The partition of a topic by its id.
    #[must_use]
    pub fn partition(&self, topic: TopicId, index: PartitionIndex) -> Option<&Partition> {
        self.by_id(topic)?.partition(index)
    }

    /// Every topic, by name.
    pub fn iter(&self) -> impl Iterator<Item = &Arc<Topic>> {
        self.ids.iter().filter_map(|(_, id)| self.by_id.get(id))
    }

    /// Topics whose name is at least `name`, by name.
    pub fn iter_from<'a>(&'a self, name: &str) -> impl Iterator<Item = &'a Arc<Topic>> {
        self.ids
            .iter_from(name)
            .filter_map(|(_, id)| self.by_id.get(id))
    }

    /// Every partition with its topic, by topic name and index.
    pub fn partitions(&self) -> impl Iterator<Item = (&Arc<Topic>, PartitionIndex, &Partition)> {
        self.iter().flat_map(|topic| {
            topic
                .partitions
                .iter()
                .map(move |(index, partition)| (topic, index, partition))
        })
    }

    /// Number of topics.
    #[must_use]
    pub fn len(&self) -> usize {
        self.by_id.len()
    }

    /// Whether there is no topic.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.by_id.is_empty()
    }

    /// Number of partitions of all topics.
    #[must_use]
    pub fn partition_count(&self) -> usize {
        self.by_id
            .iter()
            .map(|(_, topic)| topic.partitions.len())
            .sum()
    }

    /// The first topic whose name equals `name` if periods and underscores count as the same character.
    pub(crate) fn colliding_with(&self, name: &str) -> Option<&Arc<Topic>> {
        let is_in_use = |prefix: &String| {
            let next = self.ids.iter_from(prefix.as_str()).next();
            next.is_some_and(|(name, _)| name.starts_with(prefix))
        };
        let mut parts = name.split(['.', '_']);
        let mut prefixes = vec![parts.next()?.to_owned()];
        for part in parts {
            let extend = |prefix| [format!("{prefix}.{part}"), format!("{prefix}_{part}")];
            prefixes = prefixes.iter().flat_map(extend).filter(is_in_use).collect();
        }
        prefixes.iter().find_map(|name| self.by_name(name))
    }

    /// The topics that `other` lacks or does not share, by name. The time depends on their number only.
    pub(crate) fn unshared<'a>(&'a self, other: &'a Self) -> Vec<&'a Arc<Topic>> {
        let is_unshared = |topic: &&Arc<Topic>| {
            other
                .by_id(topic.id)
                .is_none_or(|other| !Arc::ptr_eq(topic, other))
        };
        let candidates = self.by_id.unshared(&other.by_id).map(|(_, topic)| topic);
        let mut topics: Vec<_> = candidates.filter(is_unshared).collect();
        topics.sort_unstable_by_key(|topic| &topic.name);
        topics
    }

    /// The topics by id, in the order of the ids.
    pub(super) fn iter_by_id(&self) -> impl Iterator<Item = (&TopicId, &Arc<Topic>)> {
        self.by_id.iter()
    }

    pub(super) fn create(&mut self, record: &TopicRecord<'_>) -> Result<(), ReplayFault> {
        let id = record.topic_id;
        if self.by_id(id).is_some() || self.id_of(&record.name).is_some() {
            return Err(ReplayFault::TopicExists {
                name: record.name.to_string(),
                id,
            });
        }
        let name: Arc<str> = Arc::from(&*record.name);
        let topic = Topic {
            name: Arc::clone(&name),
            id,
            partitions: TopicPartitions::default(),
        };
        self.ids.insert(name, id);
        self.by_id.insert(id, Arc::new(topic));
        Ok(())
    }

    pub(super) fn remove(
        &mut self,
        record: &RemoveTopicRecord<'_>,
    ) -> Result<Arc<Topic>, ReplayFault> {
        let id = record.topic_id;
        let topic = self
            .by_id
            .remove(&id)
            .ok_or(ReplayFault::UnknownTopic(id))?;
        self.ids.remove(&topic.name);
        Ok(topic)
    }

    pub(super) fn put_partition(
        &mut self,
        record: &PartitionRecord<'_>,
    ) -> Result<(), ReplayFault> {
        let topic = self.topic_mut(record.topic_id)?;
        let partition = Partition::from_record(record)?;
        Arc::make_mut(topic)
            .partitions
            .insert(PartitionIndex(record.partition_id), partition);
        Ok(())
    }

    pub(super) fn change_partition(
        &mut self,
        record: &PartitionChangeRecord<'_>,
    ) -> Result<(), ReplayFault> {
        let index = PartitionIndex(record.partition_id);
        let topic = self.topic_mut(record.topic_id)?;
        let current = topic
            .partition(index)
            .ok_or(ReplayFault::UnknownPartition(record.topic_id, index))?;
        let next = current.merge(record)?;
        Arc::make_mut(topic).partitions.insert(index, next);
        Ok(())
    }

    /// Clears the eligible leader replicas of one topic, or of all topics if the record names none.
    pub(super) fn clear_elr(&mut self, record: &ClearElrRecord<'_>) -> Result<(), ReplayFault> {
        if record.topic_name.is_empty() {
            for (id, _) in self.by_id.clone().iter() {
                clear_elr(self.topic_mut(*id)?);
            }
            return Ok(());
        }
        let unknown = || ReplayFault::UnknownTopicName(record.topic_name.to_string());
        let id = self.id_of(&record.topic_name).ok_or_else(unknown)?;
        clear_elr(self.topic_mut(id)?);
        Ok(())
    }

    pub(super) fn write_snapshot(&self, version: MetadataVersion, out: &mut Vec<VersionedRecord>) {
        for topic in self.iter() {
            let record = TopicRecord {
                name: topic.name.to_string().into(),
                topic_id: topic.id,
                ..TopicRecord::default()
            };
            out.push(VersionedRecord::new(MetadataRecord::TopicRecord(record), 0));
            for (index, partition) in topic.partitions.iter() {
                out.push(partition.to_record(topic.id, index, version));
            }
        }
    }

    fn topic_mut(&mut self, id: TopicId) -> Result<&mut Arc<Topic>, ReplayFault> {
        self.by_id.get_mut(&id).ok_or(ReplayFault::UnknownTopic(id))
    }
}

/// Clears the eligible leader replicas of a topic. A topic without any stays shared between images.
fn clear_elr(topic: &mut Arc<Topic>) {
    let is_set =
        |p: &Partition| !p.eligible_leader_replicas.is_empty() || !p.last_known_elr.is_empty();
    if topic.partitions.values().any(is_set) {
        Arc::make_mut(topic).partitions.change(|partition| {
            is_set(partition).then(|| Partition {
                eligible_leader_replicas: Vec::new(),
                last_known_elr: Vec::new(),
                ..partition.clone()
            })
        });
    }
}

#[cfg(test)]
mod tests {
    use ottla_types::Uuid;

    use super::*;

    #[test]
    fn periods_and_underscores_collide() {
        let mut topics = Topics::default();
        for (id, name) in (1..).zip(["a.b_c", "a_b.cd", "a-b", "_."]) {
            let record = TopicRecord {
                name: name.into(),
                topic_id: Uuid([id; 16]),
                ..TopicRecord::default()
            };
            topics.create(&record).unwrap();
        }
        let colliding = |name: &str| topics.colliding_with(name).map(|topic| &*topic.name);
        assert_eq!(colliding("a_b.c"), Some("a.b_c"));
        assert_eq!(colliding("._"), Some("_."));
        assert_eq!(colliding("a.b"), None);
        assert_eq!(colliding(&"_".repeat(249)), None);
    }
}
