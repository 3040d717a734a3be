//! [`Target`]: the cluster into which topics are restored, as it is before the restore.

use std::collections::BTreeMap;

use ottla_client::{Admin, ClientError, ConfigResource, ErrorCode, NewTopic};
use ottla_tiering::METADATA_TOPIC;
use ottla_types::{TopicId, system_topics::SHARE_STATE_TOPIC};

use super::{
    Options, defaults,
    origin::{IN_PROGRESS, Origin, SOURCE, TIERED},
};
use crate::{BackupId, Context, Error};

/// The name with which the cluster is asked about new topics. No topic is created.
pub(super) const PROBE: &str = ottla_types::system_topics::RESTORE_PROBE_TOPIC;

#[derive(Debug, Default)]
pub(super) struct Target {
    pub(super) backup_id: Option<BackupId>,
    pub(super) topics: BTreeMap<String, ExistingTopic>,
    /// The settings of a new topic, as far as they are known.
    pub(super) defaults: BTreeMap<String, String>,
    pub(super) has_tiering: bool,
    /// The name of the registry's topic, if a broker sets one.
    pub(super) registry_topic: Option<String>,
    /// The system topics that a restore needs, and that have a partition without a leader.
    pub(super) offline: Vec<&'static str>,
}

#[derive(Debug, Default)]
pub(super) struct ExistingTopic {
    pub(super) id: TopicId,
    pub(super) origin: Option<Origin>,
    pub(super) is_in_progress: bool,
}

impl Target {
    pub(super) async fn read(admin: &Admin) -> Result<Self, Error> {
        let probe = NewTopic::new(PROBE).partitions(1).replication_factor(1);
        let with_flag = probe.clone().config(IN_PROGRESS, "true");
        let validated = admin.validate_topic(&with_flag).await;
        let validated =
            validated.context_at(admin, "create topics for a restore in this cluster")?;
        let mut defaults = validated.map(|it| it.configs).unwrap_or_default();
        let brokers = defaults::of_brokers(admin).await?;
        defaults::correct(&mut defaults, &brokers);
        let tiered = probe
            .config(TIERED, "true")
            .config("cleanup.policy", "delete");
        let has_tiering = match admin.validate_topic(&tiered).await {
            Err(error) if error.code() == Some(ErrorCode::INVALID_CONFIG) => false,
            result => result
                .context_at(admin, "check the cluster")
                .map(|_| true)?,
        };
        let metadata = admin.describe_all_partitions().await;
        let metadata = metadata.context_at(admin, "list the topics")?;
        let own = metadata.cluster_id.as_deref();
        let own = own.zip(metadata.topics.get(METADATA_TOPIC));
        let names = metadata.topics.keys();
        let resources = Vec::from_iter(names.map(|it| ConfigResource::topic(&**it)));
        let keys = [SOURCE, IN_PROGRESS];
        let settings = admin.describe_config_keys(&resources, &keys).await;
        let mut topics = BTreeMap::new();
        for ((name, topic), entries) in metadata.topics.iter().zip(settings) {
            let entries = match entries {
                // The topic then counts as one that no restore has created.
                Err(error) if is_hidden(&error) => Vec::new(),
                result => result.context_at(admin, format_args!("read the settings of {name}"))?,
            };
            let value = |key| entries.iter().find(|it| it.name == key)?.value.as_deref();
            let existing = ExistingTopic {
                id: topic.id,
                origin: value(SOURCE).and_then(Origin::parse),
                is_in_progress: value(IN_PROGRESS) == Some("true"),
            };
            topics.insert(name.to_string(), existing);
        }
        let is_offline = |name: &&str| {
            let topic = metadata.topics.get(*name);
            topic.is_some_and(|it| it.partitions.iter().any(|it| it.leader < 0))
        };
        let needed = [SHARE_STATE_TOPIC, METADATA_TOPIC];
        Ok(Self {
            offline: needed.into_iter().filter(is_offline).collect(),
            backup_id: own.map(|(cluster, topic)| BackupId::new(cluster, topic.id)),
            topics,
            defaults,
            has_tiering,
            registry_topic: brokers
                .iter()
                .find_map(|it| it.get("ottla.schema.registry.topic").cloned()),
        })
    }

    /// The reason to refuse a restore that would wait for the system topic `name`; `None` if that is online.
    pub(super) fn outage(&self, name: &str, other_way: &str) -> Option<String> {
        self.offline.contains(&name).then(|| {
            format!(
                "The cluster's {name} has partitions without a leader. Repair it as `ottla health` says, or {other_way}."
            )
        })
    }

    pub(super) fn has_id(&self, id: TopicId) -> bool {
        self.topics.values().any(|it| it.id == id)
    }

    /// Whether the topic is no source for `options`, since it is an unfinished restore, or the result of an earlier run.
    pub(super) fn is_result(&self, id: TopicId, options: &Options) -> bool {
        let topic = self.topics.iter().find(|it| it.1.id == id);
        topic.is_some_and(|(name, it)| {
            // An undeleted topic is its own origin.
            let is_restored = it.origin.as_ref().is_some_and(|it| it.topic != id);
            it.is_in_progress || is_restored && options.covers(name)
        })
    }

    /// The origin that an earlier run has given to the topic `name`.
    pub(super) fn origin_of(&self, name: &str) -> Option<&Origin> {
        self.topics.get(name)?.origin.as_ref()
    }

    /// Whether the absent topic `name` was created with this origin by a whole restore that has finished another topic.
    pub(super) fn has_deleted(&self, name: &str, origin: &Origin) -> bool {
        let finished = self.topics.values().filter(|it| !it.is_in_progress);
        finished
            .flat_map(|it| &it.origin)
            .any(|it| it.has_created(name, origin))
    }

    /// The topics whose restore has not finished.
    pub(super) fn interrupted(&self) -> impl Iterator<Item = (&str, &Origin)> {
        let topics = self.topics.iter().filter(|it| it.1.is_in_progress);
        topics.filter_map(|(name, topic)| Some((name.as_str(), topic.origin.as_ref()?)))
    }
}

/// The settings that are set on a topic itself.
pub(super) async fn own_settings(
    admin: &Admin,
    name: &str,
) -> Result<BTreeMap<String, String>, Error> {
    let (resources, mut settings) = ([ConfigResource::topic(name)], BTreeMap::new());
    for entries in admin.describe_each_config(&resources, false).await {
        let entries = entries.context_at(admin, format_args!("read the settings of {name}"))?;
        let own = entries.into_iter().filter(|it| it.is_set_on(&resources[0]));
        settings.extend(own.filter_map(|it| Some((it.name, it.value?))));
    }
    Ok(settings)
}

fn is_hidden(error: &ClientError) -> bool {
    matches!(
        error.code(),
        Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED | ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
    )
}
