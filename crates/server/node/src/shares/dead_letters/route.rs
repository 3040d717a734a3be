//! The dead-letter settings of a group, and the partition that gets the letters of a share partition.

use std::sync::Arc;

use ottla_config::{TopicConfig, Value};
use ottla_metadata::{Image, state::ConfigKind};
use ottla_types::{PartitionIndex, Saturate};

use super::shared_of;
use crate::{
    context::stored_config,
    messages::{LetterFault, LetterRoute, ShareHandle},
    shares::SharePartitions,
};

/// Whether the cluster has dead letters turned on.
pub(super) fn is_supported(image: &Image) -> bool {
    image.features().level("share.version") >= 2
}

/// The settings of a group that names a dead-letter topic.
#[derive(Clone, Debug)]
pub(super) struct LetterSettings {
    /// `errors.deadletterqueue.topic.name`.
    pub(super) topic: Arc<str>,
    /// `errors.deadletterqueue.copy.record.enable`.
    copies: bool,
}

impl LetterSettings {
    pub(super) fn of(image: &Image, group: &str) -> Option<Self> {
        let overrides = image.configs().group(group)?;
        let topic = overrides.get("errors.deadletterqueue.topic.name")?.trim();
        let copies = overrides.get("errors.deadletterqueue.copy.record.enable");
        (!topic.is_empty()).then(|| Self {
            topic: topic.into(),
            copies: copies.is_some_and(|text| text.trim().eq_ignore_ascii_case("true")),
        })
    }
}

impl SharePartitions {
    /// Finds the destination of a share partition's letters, and checks that the group may write there.
    pub(crate) fn route_letters(&self, sender: &ShareHandle) -> Result<LetterRoute, LetterFault> {
        let shared = shared_of(sender).ok_or(LetterFault::Obsolete)?;
        let settings = {
            let state = shared.state.lock();
            state
                .letters
                .settings
                .clone()
                .filter(|_| state.fault.is_none())
        };
        let LetterSettings {
            topic: name,
            copies,
        } = settings.ok_or(LetterFault::Obsolete)?;
        let (image, node) = (self.context.image(), self.context.config());
        if name.starts_with("__") {
            return Err(LetterFault::InternalName);
        }
        let prefix = node.text("errors.deadletterqueue.topic.name.prefix");
        if let Some(prefix) = prefix.filter(|prefix| !name.starts_with(prefix.as_str())) {
            return Err(LetterFault::Prefix(prefix));
        }
        let Some(topic) = image.topics().by_name(&name) else {
            return Err(
                match node.value("errors.deadletterqueue.auto.create.topics.enable") {
                    Some(Value::Boolean(true)) => LetterFault::NotCreatedYet(name),
                    _ => LetterFault::MissingTopic,
                },
            );
        };
        // Invalid keys are logged when their image is published.
        let (config, _) =
            TopicConfig::resolve_lenient(&node, stored_config(&image, ConfigKind::TOPIC, &name));
        if !config.accepts_dead_letters {
            return Err(LetterFault::NotEnabled);
        }
        let count: i32 = topic.partitions.len().saturate();
        let partition = PartitionIndex(shared.key.partition.0.checked_rem(count).unwrap_or(0));
        let leader = topic.partition(partition).and_then(|it| it.leader);
        Ok(LetterRoute {
            sender: Arc::clone(sender),
            directory: shared.partition.directory(),
            topic: name,
            topic_id: topic.id,
            partition,
            leader: leader.ok_or(LetterFault::NoLeader(partition))?,
            max_bytes: config
                .max_message_bytes
                .min(config.segment_bytes)
                .saturate(),
            copies,
        })
    }
}
