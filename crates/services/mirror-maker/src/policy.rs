//! Replication policies: the names of remote and internal topics.
//!
//! Spec: KIP-382, KIP-690, KIP-949, KIP-1074.

use ottla_types::system_topics::SystemTopic;

/// The name of the heartbeats topic on the cluster to which they are first written.
pub(crate) const HEARTBEATS: &str = "heartbeats";

/// MirrorMaker 2's `DefaultReplicationPolicy` or `IdentityReplicationPolicy`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Policy {
    /// With the identity policy, the alias of the flow's source.
    pub(crate) identity: Option<String>,
    /// The text between an alias and a topic name.
    pub(crate) separator: String,
    /// The separator in the names of internal topics.
    pub(crate) internal_separator: String,
}

impl Policy {
    /// The name of the copy of `topic` from the cluster `source`.
    pub(crate) fn remote_topic(&self, source: &str, topic: &str) -> String {
        if self.keeps_name(topic) {
            return topic.to_owned();
        }
        format!("{source}{}{topic}", self.separator)
    }

    /// The alias of the cluster from which `topic` was copied, and its name there. `None` if it is not a remote topic.
    /// With the identity policy, every topic but the heartbeats counts as a copy from the flow's source.
    pub(crate) fn upstream<'a>(&'a self, topic: &'a str) -> Option<(&'a str, &'a str)> {
        match &self.identity {
            Some(source) if self.keeps_name(topic) => Some((source, topic)),
            // MirrorMaker 2 then splits names after each character.
            _ if self.separator.is_empty() => {
                topic.split_at_checked(1).filter(|it| !it.1.is_empty())
            }
            _ => topic
                .split_once(&self.separator)
                .filter(|(_, rest)| !rest.trim_start_matches(&self.separator).is_empty()),
        }
    }

    /// The steps of [`Self::upstream`] from `topic` back to the original topic.
    pub(crate) fn lineage<'a>(
        &'a self,
        topic: &'a str,
    ) -> impl Iterator<Item = (&'a str, &'a str)> {
        let mut next = Some(topic);
        std::iter::from_fn(move || {
            let topic = next?;
            let step = self.upstream(topic)?;
            next = Some(step.1).filter(|upstream| *upstream != topic);
            Some(step)
        })
    }

    /// Whether the name of `topic` shows that its records have been on the cluster `alias`.
    pub(crate) fn has_passed_through(&self, topic: &str, alias: &str) -> bool {
        self.lineage(topic).any(|(source, _)| source == alias)
    }

    /// Whether `topic` is the heartbeats topic or a copy of it.
    pub(crate) fn is_heartbeats(&self, topic: &str) -> bool {
        let original = self.lineage(topic).last();
        original.map_or(topic, |(_, name)| name) == HEARTBEATS
    }

    /// Whether `topic` belongs to Kafka or to mirroring, and is therefore never copied.
    pub(crate) fn is_internal(&self, topic: &str) -> bool {
        let suffix = format!("{}internal", self.internal_separator);
        topic.starts_with("__")
            || SystemTopic::named(topic).is_some()
            || topic.starts_with('.')
            || topic.starts_with("mm2") && topic.ends_with(&suffix)
            || topic.ends_with(&self.checkpoints_topic(""))
    }

    /// The offset syncs topic of a flow. `other` is the alias of the cluster that does not hold the topic.
    pub(crate) fn offset_syncs_topic(&self, other: &str) -> String {
        ["mm2-offset-syncs", other, "internal"].join(&self.internal_separator)
    }

    /// The checkpoints topic for the groups of the cluster `source`.
    pub(crate) fn checkpoints_topic(&self, source: &str) -> String {
        [source, "checkpoints", "internal"].join(&self.internal_separator)
    }

    /// Heartbeats are renamed under every policy, because their names show the route that they took.
    fn keeps_name(&self, topic: &str) -> bool {
        self.identity.is_some() && !topic.ends_with(HEARTBEATS)
    }
}
