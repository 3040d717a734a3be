//! Internal topics of an application that do not exist yet: the caller creates them.

use std::sync::Arc;

use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_types::{Mono, RequestToken};

use super::{configure::TopicFault, edit::Edit, topology::InternalTopic};
use crate::{config::millis, coordinator::Coordinator, journal::Output};

/// The state of the request to create internal topics.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Creation {
    /// When it was sent; `None` if it has to be sent again.
    ordered_at: Option<Mono>,
    /// Why the topics were not created.
    pub(super) fault: Option<String>,
}

impl Coordinator {
    /// The internal topics of a streams group were not created, for example since the client may
    /// not create topics. Its members are told the reason, and the creation is requested again with
    /// the next heartbeat. If the topics were created, [`topics_changed`](Self::topics_changed)
    /// says so.
    pub fn internal_topics_failed(&mut self, group: &str, reason: &str) {
        if let Some(group) = self.streams_groups.get_mut(group) {
            group.progress.creation = Creation {
                ordered_at: None,
                fault: Some(reason.to_owned()),
            };
        }
    }
}

impl Edit<'_> {
    /// The output that creates the missing topics, unless it was sent a moment ago.
    pub(super) fn order_topics(&mut self, token: RequestToken) -> Option<Output> {
        let configuration = self.configuration()?.1;
        let Err(TopicFault::MissingInternal(missing)) = &configuration.tasks else {
            self.group.progress.creation = Creation::default();
            return None;
        };
        let patience = 2 * millis(self.settings.heartbeat_interval_ms);
        let creation = &mut self.group.progress.creation;
        let is_open = |ordered_at: Mono| self.now.mono < ordered_at + patience;
        if creation.ordered_at.is_some_and(is_open) {
            return None;
        }
        creation.ordered_at = Some(self.now.mono);
        Some(Output::CreateInternalTopics {
            token,
            group: Arc::clone(&self.group.id),
            topics: missing
                .iter()
                .map(|(name, topic)| topic.to_create(name))
                .collect(),
        })
    }
}

impl InternalTopic {
    fn to_create(&self, name: &str) -> CreatableTopic<'static> {
        let configs = self.configs.iter();
        CreatableTopic {
            name: name.to_owned().into(),
            num_partitions: self.partition_count,
            // Applications send 0 for the broker's default.
            replication_factor: match self.replication_factor {
                0 => -1,
                given => given,
            },
            configs: configs
                .map(|(name, value)| CreatableTopicConfig {
                    name: name.clone().into(),
                    value: Some(value.clone().into()),
                    ..CreatableTopicConfig::default()
                })
                .collect(),
            ..CreatableTopic::default()
        }
    }
}
