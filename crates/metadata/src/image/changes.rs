//! Differences between two images, for brokers that apply them to their partitions.

use std::sync::Arc;

use ottla_types::PartitionIndex;

use super::{ConfigResource, Image, Topic};

/// Deleted topics, and new or changed partitions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct TopicChanges {
    /// Topics of the old image whose id is not in the new one, or has another name there after an undelete.
    pub removed: Vec<Arc<Topic>>,
    /// Partitions of the new image that are not in the old one, or have another state there.
    pub changed: Vec<(Arc<Topic>, PartitionIndex)>,
}

/// The changes of topics from `old` to `new`. Topics that both images share are not visited.
#[must_use]
pub fn topic_changes(old: &Image, new: &Image) -> TopicChanges {
    let mut changes = TopicChanges::default();
    if Arc::ptr_eq(&old.topics, &new.topics) {
        return changes;
    }
    let is_gone = |topic: &&Arc<Topic>| new.topics.id_of(&topic.name) != Some(topic.id);
    let replaced = old.topics.unshared(&new.topics).into_iter();
    changes.removed = replaced.filter(is_gone).cloned().collect();
    for topic in new.topics.unshared(&old.topics) {
        let before = old
            .topics
            .by_id(topic.id)
            .filter(|it| it.name == topic.name);
        let differing = topic.partitions.iter().filter(|(index, partition)| {
            before.and_then(|before| before.partition(*index)) != Some(*partition)
        });
        let differing = differing.map(|(index, _)| (Arc::clone(topic), index));
        changes.changed.extend(differing);
    }
    changes
}

/// The resources whose dynamic configuration differs between the images.
#[must_use]
pub fn config_changes(old: &Image, new: &Image) -> Vec<ConfigResource> {
    if Arc::ptr_eq(&old.configs, &new.configs) {
        return Vec::new();
    }
    let mut changed = new.configs.differing_from(&old.configs);
    let replaced = old.configs.differing_from(&new.configs).into_iter();
    changed.extend(replaced.filter(|it| new.configs.of(it.kind, &it.name).is_none()));
    changed
}
