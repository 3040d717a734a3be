//! Internal topics of an application that do not exist yet: the caller creates them.

use std::sync::Arc;

use ottla_protocol::messages::create_topics_request::{CreatableTopic, CreatableTopicConfig};
use ottla_types::{Mono, RequestToken};

use super::{configure::TopicFault, edit::Edit, topology::InternalTopic};
use crate::{TopicFilter, config::millis, coordinator::Coordinator, journal::Output};

/// The state of the request to create internal topics.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Creation {
    /// When it was sent; `None` if it has to be sent again.
    ordered_at: Option<Mono>,
    /// Why the topics were not created.
    fault: Option<String>,
    /// The missing topics that the sender of the last heartbeat may not create.
    forbidden: Vec<Arc<str>>,
}

impl Creation {
    /// The end of the status about missing topics, which says why they are not created.
    pub(super) fn obstacle(&self) -> String {
        if !self.forbidden.is_empty() {
            return format!(
                "; Unauthorized to CREATE on topics {}.",
                self.forbidden.join(", ")
            );
        }
        let fault = self.fault.as_ref();
        fault.map_or_else(String::new, |fault| format!("; Creation failed: {fault}."))
    }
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
                forbidden: Vec::new(),
            };
        }
    }
}

impl Edit<'_> {
    /// Checks the right of a heartbeat's sender to create the missing topics.
    pub(super) fn note_forbidden_topics(&mut self, creatable: Option<&TopicFilter>) {
        let mut forbidden = Vec::new();
        if let Some(creatable) = creatable
            && let Some((_, configuration)) = self.configuration()
            && let Err(TopicFault::MissingInternal(missing)) = &configuration.tasks
        {
            forbidden.extend(missing.keys().filter(|it| !creatable.allows(it)).cloned());
        }
        self.group.progress.creation.forbidden = forbidden;
    }

    /// The output that creates the missing topics, unless one is forbidden, or the output was sent a moment ago.
    pub(super) fn order_topics(&mut self, token: RequestToken) -> Option<Output> {
        let configuration = self.configuration()?.1;
        let Err(TopicFault::MissingInternal(missing)) = &configuration.tasks else {
            self.group.progress.creation = Creation::default();
            return None;
        };
        let patience = 2 * millis(self.settings.heartbeat_interval_ms);
        let creation = &mut self.group.progress.creation;
        let is_open = |ordered_at: Mono| self.now.mono < ordered_at + patience;
        if creation.ordered_at.is_some_and(is_open) || !creation.forbidden.is_empty() {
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
