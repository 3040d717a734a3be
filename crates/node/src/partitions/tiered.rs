//! Topics with tiered storage, which this node refuses to host.
//!
//! Their older segments are in remote storage, which Ottla cannot read. A replica here would take its first local
//! segment for the start of the log. As a leader it would pass that start to its followers, and the next Apache Kafka
//! leader would delete the remote segments before it.
//!
//! T1  the log of a tiered topic is not opened or created, and its files stay as they are
//! T2  a replica that was open when its topic became tiered neither leads nor fetches

use std::sync::Arc;

use ottla_metadata::{ConfigKind, ConfigResource, Image, TopicChanges};
use tracing::error;

use super::HostedPartitions;
use crate::support::Summary;

/// Whether a topic has `remote.storage.enable=true`.
pub(super) fn is_tiered(image: &Image, topic: &str) -> bool {
    let configs = image.configs();
    let value = configs.value(ConfigKind::TOPIC, topic, "remote.storage.enable");
    value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
}

impl HostedPartitions {
    /// Adds to `changes` the partitions of the topics whose tiering was turned on or off, and logs the replicas
    /// that are refused from now on.
    pub(crate) fn follow_tiering(
        &self,
        image: &Image,
        configs: &[ConfigResource],
        changes: &mut TopicChanges,
    ) {
        let old = self.context.image();
        let topics = configs.iter().filter(|it| it.kind == ConfigKind::TOPIC);
        let switched = topics.filter(|it| is_tiered(&old, &it.name) != is_tiered(image, &it.name));
        for topic in switched.filter_map(|it| image.topics().by_name(&it.name)) {
            changes
                .changed
                .retain(|(changed, _)| changed.id != topic.id);
            let indexes = topic.partitions.indexes();
            changes
                .changed
                .extend(indexes.map(|index| (Arc::clone(topic), index)));
        }
        let node = self.context.node_id();
        let mut refused = Summary::default();
        for (topic, index) in &changes.changed {
            let is_refused = |image: &Image| {
                let record = image
                    .topics()
                    .by_id(topic.id)
                    .and_then(|it| it.partition(*index));
                record.is_some_and(|it| it.replicas.contains(&node))
                    && is_tiered(image, &topic.name)
            };
            if is_tiered(image, &topic.name) && is_refused(image) && !is_refused(&old) {
                refused.add(format_args!("{}-{index}", topic.name));
            }
        }
        if let Some(count) = refused.count() {
            error!(
                "{count} replica(s) stay offline, because their topics have remote.storage.enable=true, and Ottla \
                 has no tiered storage ({refused}). Their files are not changed. Run Apache Kafka on this node, or \
                 reassign these partitions to brokers that do."
            );
        }
    }
}
