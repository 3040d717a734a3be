//! Topics with tiered storage, and their refusal by a node without an object store.
//!
//! Such a node cannot read their older segments, nor tell which local ones may be deleted. On such a node:
//!
//! T1  the log of a tiered topic is not opened or created, and its files stay as they are
//! T2  a replica that was open when its topic became tiered neither leads nor fetches

use std::sync::Arc;

use ottla_metadata::{
    Image,
    state::{ConfigKind, ConfigResource, TopicChanges},
};
use ottla_types::{
    system_topics::{CATALOGUE_TOPIC, SystemTopic},
    text::counted,
};
use tracing::error;

use super::{HostedPartitions, Partition};
use crate::support::Summary;

/// Whether a topic has `remote.storage.enable=true`, which internal topics ignore. The stored value decides, so that
/// an invalid retention setting cannot turn tiering off.
pub(crate) fn is_tiered(image: &Image, topic: &str) -> bool {
    is_set(image, topic, "remote.storage.enable") && SystemTopic::named(topic).is_none()
}

/// Whether tiering of a topic was turned off with the consent to delete its remote segments (KIP-950).
pub(crate) fn is_tiering_abandoned(image: &Image, topic: &str) -> bool {
    !is_tiered(image, topic) && is_set(image, topic, "remote.log.delete.on.disable")
}

/// The tiering of a topic according to the metadata.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Tiering {
    On,
    /// The topic can have no remote segments.
    Off,
    /// The topic is not tiered, but its remote segments may count if the metadata comes from an older copy.
    Unset,
}

impl Tiering {
    pub(super) fn of(image: &Image, topic: &str) -> Self {
        if is_tiered(image, topic) {
            Self::On
        } else if image.topics().by_name(CATALOGUE_TOPIC).is_none()
            || SystemTopic::named(topic).is_some()
        {
            Self::Off
        } else {
            Self::Unset
        }
    }
}

fn is_set(image: &Image, topic: &str, key: &str) -> bool {
    let value = image.configs().value(ConfigKind::TOPIC, topic, key);
    value.is_some_and(|value| value.trim().eq_ignore_ascii_case("true"))
}

impl HostedPartitions {
    /// Whether a topic is tiered, but this node has no object store.
    pub(super) fn is_refused(&self, image: &Image, topic: &str) -> bool {
        !self.context.serves_tiering() && is_tiered(image, topic)
    }

    /// Returns whether a follower can continue after the remote segments, once its leader has the next records only there. Under
    /// older metadata, the leader may hold remote segments of a topic that is not tiered. The follower then does so too.
    pub(crate) fn follows_remote_start(&self, partition: &Partition) -> bool {
        let tiering = Tiering::of(&self.context.image(), partition.topic());
        if tiering == Tiering::Unset && self.context.serves_tiering() {
            partition.share_remote_start();
        }
        partition.log().tiering().is_tiered()
    }

    /// Adds to `changes` the partitions of the topics whose tiering was turned on or off, and logs the replicas
    /// that are refused from now on.
    pub(crate) fn follow_tiering(
        &self,
        image: &Image,
        configs: &[ConfigResource],
        changes: &mut TopicChanges,
    ) {
        if self.context.serves_tiering() {
            return;
        }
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
                "{} of topics with remote.storage.enable=true will stay offline, because this broker has no object store \
                 ({refused}). The files are not changed. Give it the tiered storage settings of the other brokers and \
                 restart it, or reassign these partitions.",
                counted(count, "replica")
            );
        }
    }
}
