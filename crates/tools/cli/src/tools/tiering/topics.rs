//! The topics of the cluster, and what has become of those that the catalogue names.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_client::{Admin, ClientError, ConfigResource, ErrorCode, PartitionMetadata};
use ottla_operations::deleted::Listing;
use ottla_types::{TopicId, WallMs, system_topics::SystemTopic};

use super::catalogue::View;

const ENABLE: &str = "remote.storage.enable";

#[derive(Debug, Default)]
pub(super) struct Topics {
    pub(super) described: BTreeMap<Arc<str>, Topic>,
    /// The topics that exist or may exist, but that were not described.
    pub(super) refused: BTreeMap<Arc<str>, ClientError>,
    /// The deleted topics that can be undeleted, with their expiry. `None` if the brokers have not said.
    pub(super) kept: Option<BTreeMap<TopicId, WallMs>>,
}

#[derive(Debug)]
pub(super) struct Topic {
    pub(super) id: TopicId,
    pub(super) partitions: Vec<PartitionMetadata>,
    /// The topic's `remote.storage.enable`.
    pub(super) is_tiered: Result<bool, ClientError>,
}

/// The names of all topics with replicas. Unlike the metadata, the log directories include those that ACLs hide.
pub(super) async fn hosted(admin: &Admin) -> Result<BTreeSet<Arc<str>>, ClientError> {
    let brokers = Vec::from_iter(admin.describe_partitions(&[]).await?.brokers.into_keys());
    let mut names = BTreeSet::new();
    for directories in admin.describe_log_dirs(&brokers).await.into_values() {
        let replicas = directories?.into_iter().flat_map(|it| it.replicas);
        names.extend(replicas.map(|it| it.partition.topic));
    }
    Ok(names)
}

impl Topics {
    /// All topics that the user may describe. Those in `view` and `hosted` are also asked for by name, since only
    /// that tells a deleted topic from a hidden one.
    pub(super) async fn load(
        admin: &Admin,
        view: &View,
        hosted: &BTreeSet<Arc<str>>,
    ) -> Result<Self, ClientError> {
        let mut all = admin.describe_all_partitions().await?.topics;
        let named = view.catalogue.partitions().map(|(_, log)| log.topic());
        let named = named.chain(hosted.iter().map(|it| &**it));
        let unlisted = BTreeSet::from_iter(named.filter(|it| !all.contains_key(*it)));
        let unlisted = Vec::from_iter(unlisted.into_iter().map(Arc::from));
        all.extend(admin.describe_partitions(&unlisted).await?.topics);
        let mut topics = Self::default();
        for (name, topic) in all.extract_if(.., |_, it| !it.error.is_none()) {
            if topic.error != ErrorCode::UNKNOWN_TOPIC_OR_PARTITION {
                topics.refused.insert(name, ClientError::api(topic.error));
            }
        }
        // Brokers ignore the setting for their internal topics.
        all.retain(|name, _| SystemTopic::named(name).is_none());
        let resources = Vec::from_iter(all.keys().map(|it| ConfigResource::topic(&**it)));
        let settings = admin.describe_config_keys(&resources, &[ENABLE]).await;
        for ((name, topic), entries) in all.into_iter().zip(settings) {
            let is_tiered = entries.map(|entries| {
                let mut values = entries
                    .iter()
                    .filter(|it| it.name == ENABLE)
                    .filter_map(|it| it.value.as_deref());
                values.any(|it| it.trim().eq_ignore_ascii_case("true"))
            });
            let code = is_tiered.as_ref().err().and_then(ClientError::code);
            if code != Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) {
                let (id, partitions) = (topic.id, topic.partitions);
                topics.described.insert(
                    name,
                    Topic {
                        id,
                        partitions,
                        is_tiered,
                    },
                );
            }
        }
        let mut logs = view.catalogue.partitions();
        if logs.any(|((id, _), log)| topics.is_retired(log.topic(), id)) {
            // Apache Kafka has no such listing.
            topics.kept = Listing::load(admin).await.ok().map(|listing| {
                let kept = listing
                    .topics
                    .iter()
                    .map(|it| &it.kept)
                    .filter(|it| !it.is_purged);
                kept.map(|it| (it.id, it.expires_at)).collect()
            });
        }
        Ok(topics)
    }

    /// The topics that are known to be tiered.
    pub(super) fn tiered(&self) -> impl Iterator<Item = (&Arc<str>, &Topic)> {
        self.described
            .iter()
            .filter(|(_, it)| matches!(it.is_tiered, Ok(true)))
    }

    /// Whether the topic is known to be deleted, or to be no longer tiered.
    pub(super) fn is_retired(&self, name: &str, id: TopicId) -> bool {
        match self.described.get(name) {
            Some(topic) => topic.id != id || matches!(topic.is_tiered, Ok(false)),
            None => !self.refused.contains_key(name),
        }
    }
}
