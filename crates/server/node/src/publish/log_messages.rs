//! Log messages about created and deleted topics, new partitions and new leaderships of this node.
//!
//! A change of many partitions at once gets one line.

mod isr;

use ottla_metadata::{
    Image,
    state::{Partition as PartitionRecord, Topic, TopicChanges},
};
use ottla_types::{PartitionIndex, text::counted};
use tracing::info;

use crate::{node::Node, support::Summary};

impl Node {
    /// Logs the changes of topics since the image `old`.
    pub(crate) fn log_topic_changes(&self, old: &Image, changes: &TopicChanges) {
        for topic in &changes.removed {
            let count = topic.partitions.indexes().count();
            let (name, id) = (&topic.name, topic.id);
            info!(
                "Deleted topic {name} with topic id {id} and its {}.",
                counted(count, "partition")
            );
        }
        let is_first = old.position() == Image::default().position();
        if !is_first {
            let of_topics = changes.changed.chunk_by(|(a, _), (b, _)| a.id == b.id);
            of_topics.for_each(|of_topic| self.log_new_partitions(old, of_topic));
        }
        self.log_new_leaderships(old, changes);
        self.log_isr_changes(old, changes);
    }

    /// Logs the new partitions of a topic, and the directories of their logs.
    fn log_new_partitions(&self, old: &Image, changed: &[(std::sync::Arc<Topic>, PartitionIndex)]) {
        let Some((topic, _)) = changed.first() else {
            return;
        };
        let before = old.topics().by_id(topic.id);
        let is_new =
            |index: &PartitionIndex| before.is_none_or(|before| before.partition(*index).is_none());
        let new: Vec<_> = changed
            .iter()
            .map(|(_, index)| *index)
            .filter(is_new)
            .collect();
        let (name, id, count) = (&topic.name, topic.id, new.len());
        if count == 0 {
            return;
        }
        match before {
            None => info!(
                "Created topic {name} with topic id {id} and {}.",
                counted(count, "partition")
            ),
            Some(_) => info!(
                "Added {} to topic {name} with topic id {id}.",
                counted(count, "partition")
            ),
        }
        self.auto_creations().created(name);
        let partitions = self.partitions().map();
        let hosted = new.iter().filter_map(|index| partitions.by_id(id, index.0));
        let created = Summary::from_iter(hosted.map(|partition| {
            let directory = partition.log().dir().display().to_string();
            format!("{name}-{} in {directory}", partition.index().0)
        }));
        if created.count().is_some() {
            info!("Created log for partition {created}");
        }
    }

    /// Logs the partitions that this node leads in a new leader epoch.
    fn log_new_leaderships(&self, old: &Image, changes: &TopicChanges) {
        if self.context().own_registration(&self.image()).is_none() {
            // The leaderships in this image are those of an earlier process.
            return;
        }
        let epoch_before = |topic: &Topic, index| {
            let topic = old.topics().by_id(topic.id)?;
            Some(topic.partition(index)?.leader_epoch)
        };
        let is_ours = |record: &&PartitionRecord| record.leader == Some(self.node_id());
        let led = changes.changed.iter().filter_map(|(topic, index)| {
            let record = topic.partition(*index).filter(is_ours)?;
            let is_newer = epoch_before(topic, *index) != Some(record.leader_epoch);
            is_newer.then_some((&topic.name, index.0, record.leader_epoch.0))
        });
        let text = |(name, index, epoch)| format!("{name}-{index} at leader epoch {epoch}");
        let led: Summary = led.map(text).collect();
        if let Some(count) = led.count() {
            let id = self.node_id();
            info!("[Broker id={id}] Transitioning {count} partition(s) to local leaders: {led}");
        }
    }
}
