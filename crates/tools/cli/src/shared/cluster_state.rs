//! Reads the parts of a cluster that a cluster file describes. `ottla export` and `ottla apply` share it.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_client::{
    Admin, ClientError, ConfigEntry, ConfigResource, ErrorCode, TopicMetadata, TopicPartition,
    admin::{
        acls::{AclFilter, PatternType, ResourceType},
        groups::GroupFilter,
        partitions::OngoingReassignment,
        quotas::QuotaEntity,
    },
};
use ottla_operations::{
    cluster_file::{Limits, Settings, Subject, Topic, canonical, is_managed},
    deleted::HeldRetention,
};
use ottla_types::system_topics::{OWNER, SystemTopic, is_of_users};

use super::random::random_uuid;
use crate::java::exception::Exception;

type Result<T> = std::result::Result<T, ClientError>;

/// A topic of a cluster.
#[derive(Clone, Debug, Default)]
pub(crate) struct FoundTopic {
    /// The topic as a file would describe it. `replicas` is `None` if its partitions differ.
    pub(crate) own: Topic,
    /// The fewest and the most replicas of a partition.
    pub(crate) replicas: [i16; 2],
    /// The settings that the topic inherits, among those that decide how long records stay.
    pub(crate) inherited: Settings,
    /// The settings that an undelete or a restore has suspended. `own` has the values that will return.
    pub(crate) held: BTreeSet<String>,
}

/// The topics of a cluster, apart from those that the user may not describe.
#[derive(Debug, Default)]
pub(crate) struct Topics {
    pub(crate) found: BTreeMap<String, FoundTopic>,
    /// The selected topics that hold the state of the cluster or of one of its services.
    pub(crate) system: BTreeSet<String>,
}

/// Whether the cluster has refused a request for lack of a right on the cluster itself.
pub(crate) fn is_denied(error: &ClientError) -> bool {
    error.code() == Some(ErrorCode::CLUSTER_AUTHORIZATION_FAILED)
}

/// Names `subject` in an error, and keeps the error's code.
fn about(subject: &Subject, error: &ClientError) -> ClientError {
    let text = format!("The settings of the {subject} cannot be read: {error}");
    match error.code() {
        Some(code) => ClientError::api_with(code, Some(&text)),
        None => error.clone(),
    }
}

/// The settings that `resource` has of its own, without secrets and without those that Ottla manages.
fn own_settings(subject: &Subject, resource: &ConfigResource, entries: &[ConfigEntry]) -> Settings {
    let own = (entries.iter()).filter(|it| it.is_set_on(resource) && !is_managed(&it.name));
    let values = own.filter_map(|it| {
        let value = canonical(subject, &it.name, it.value.as_deref()?);
        Some((it.name.clone(), value))
    });
    values.collect()
}

/// Whether the user's rights may hide topics, which Metadata omits silently.
///
/// This asks for a name that no ACL mentions, and for one within each pattern that an ACL has.
pub(crate) async fn may_hide_topics(admin: &Admin) -> std::result::Result<bool, Exception> {
    let filter = AclFilter {
        resource_type: ResourceType::TOPIC,
        ..AclFilter::default()
    };
    let acls = match admin.enforced_acls(&filter).await {
        Err(error) if is_denied(&error) => return Ok(true),
        acls => acls?.unwrap_or_default(),
    };
    let unused = random_uuid()?.to_string();
    let names = acls.into_iter().map(|acl| match acl.pattern_type {
        PatternType::PREFIXED => format!("{}{unused}", acl.resource_name),
        _ => acl.resource_name,
    });
    let names = BTreeSet::from_iter(names.chain([unused.clone()]).map(Arc::from));
    let metadata = admin.describe_partitions(&Vec::from_iter(names)).await?;
    Ok((metadata.topics.values()).any(|it| it.error == ErrorCode::TOPIC_AUTHORIZATION_FAILED))
}

/// Reads the topics whose names are `selected`.
pub(crate) async fn topics(admin: &Admin, selected: impl Fn(&str) -> bool) -> Result<Topics> {
    let metadata = admin.describe_all_partitions().await?;
    let moves = match admin.list_partition_reassignments().await {
        Err(error) if is_denied(&error) => BTreeMap::new(),
        moves => moves?,
    };
    let listed = Vec::from_iter(metadata.topics.iter().filter(|(name, _)| selected(name)));
    let resources = Vec::from_iter(
        listed
            .iter()
            .map(|(name, _)| ConfigResource::topic(&***name)),
    );
    // Brokers describe the owner only when they are asked for it by name.
    let (configs, owners) = tokio::join!(
        admin.describe_each_config(&resources, false),
        admin.describe_config_keys(&resources, &[OWNER])
    );
    let mut topics = Topics::default();
    for (((name, topic), entries), owner) in listed.into_iter().zip(configs).zip(owners) {
        let subject = Subject::Topic(name.to_string());
        let owner = owner.map(|entries| entries.into_iter().find(|it| it.name == OWNER)?.value);
        let is_owned = |owner: &Option<String>| SystemTopic::of(name, owner.as_deref()).is_some();
        if topic.is_internal || !is_of_users(name) || owner.as_ref().is_ok_and(is_owned) {
            topics.system.insert(name.to_string());
            continue;
        }
        match owner.and(entries) {
            Ok(entries) => {
                let found = found_topic(name, topic, &entries, &moves);
                topics.found.insert(name.to_string(), found);
            }
            // The topic was deleted after the metadata was read.
            Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => {}
            Err(error) => return Err(about(&subject, &error)),
        }
    }
    Ok(topics)
}

fn found_topic(
    name: &Arc<str>,
    topic: &TopicMetadata,
    entries: &[ConfigEntry],
    moves: &BTreeMap<TopicPartition, OngoingReassignment>,
) -> FoundTopic {
    let subject = Subject::Topic(name.to_string());
    let resource = ConfigResource::topic(&**name);
    let counts = topic.partitions.iter().map(|partition| {
        let moving = moves.get(&TopicPartition::new(Arc::clone(name), partition.index));
        let count = moving.map_or(partition.replicas.len(), |it| it.target().len());
        i16::try_from(count).unwrap_or(i16::MAX)
    });
    let replicas = [counts.clone().min(), counts.max()].map(Option::unwrap_or_default);
    let mut config = own_settings(&subject, &resource, entries);
    let mut held = BTreeSet::new();
    for (key, value) in HeldRetention::of(&resource, entries)
        .into_iter()
        .flat_map(|it| it.settings)
    {
        match value {
            Some(value) => config.insert(key.clone(), canonical(&subject, &key, &value)),
            None => config.remove(&key),
        };
        held.insert(key);
    }
    let inherited = entries.iter().filter(|it| {
        LIFETIME_KEYS.iter().any(|[key, _]| *key == it.name) && !it.is_set_on(&resource)
    });
    FoundTopic {
        own: Topic {
            partitions: i32::try_from(topic.partitions.len()).ok(),
            replicas: Some(replicas[0]).filter(|it| *it == replicas[1]),
            config,
        },
        replicas,
        inherited: (inherited.filter_map(|it| Some((it.name.clone(), it.value.clone()?))))
            .collect(),
        held,
    }
}

/// The topic settings that decide how long records stay, each with the broker setting that gives its default.
pub(crate) const LIFETIME_KEYS: [[&str; 2]; 8] = [
    ["cleanup.policy", "log.cleanup.policy"],
    ["delete.retention.ms", "log.cleaner.delete.retention.ms"],
    ["max.compaction.lag.ms", "log.cleaner.max.compaction.lag.ms"],
    ["min.compaction.lag.ms", "log.cleaner.min.compaction.lag.ms"],
    ["remote.storage.enable", ""],
    ["retention.bytes", "log.retention.bytes"],
    ["retention.ms", "log.retention.ms"],
    [
        "unclean.leader.election.enable",
        "unclean.leader.election.enable",
    ],
];

/// The ids of the groups that may have settings, and whether these are all of them.
///
/// Listing the groups that have settings needs DescribeConfigs on the cluster and Kafka 4.1. Otherwise only the groups that
/// have members or offsets are known.
pub(crate) async fn group_ids(admin: &Admin) -> Result<(Vec<String>, bool)> {
    match admin.list_config_resources(ConfigResource::GROUP).await {
        Ok(ids) => Ok((ids, true)),
        Err(error) if error.is_transient() => Err(error),
        Err(_unsupported_or_denied) => {
            let groups = admin.list_groups(&GroupFilter::default()).await?;
            Ok((groups.into_iter().map(|it| it.id).collect(), false))
        }
    }
}

/// The settings of those of the groups `ids` that have any.
pub(crate) async fn groups(
    admin: &Admin,
    ids: BTreeSet<String>,
) -> Result<BTreeMap<String, Settings>> {
    let resources = ids
        .iter()
        .map(|id| ConfigResource::new(ConfigResource::GROUP, id));
    let resources = Vec::from_iter(resources);
    let described = admin.describe_each_config(&resources, false).await;
    let mut groups = BTreeMap::new();
    for (resource, entries) in resources.iter().zip(described) {
        let subject = Subject::Group(resource.name.clone());
        let entries = entries.map_err(|error| about(&subject, &error))?;
        groups.insert(
            resource.name.clone(),
            own_settings(&subject, resource, &entries),
        );
    }
    groups.retain(|_, settings| !settings.is_empty());
    Ok(groups)
}

/// The dynamic defaults of all brokers.
#[derive(Debug)]
pub(crate) struct BrokerDefaults {
    pub(crate) settings: Settings,
    /// The keys whose values the brokers do not reveal.
    pub(crate) hidden: BTreeSet<String>,
}

pub(crate) async fn broker_defaults(admin: &Admin) -> Result<BrokerDefaults> {
    let resource = ConfigResource::new(ConfigResource::BROKER, "");
    let described = admin
        .describe_configs(std::slice::from_ref(&resource))
        .await?;
    let entries = Vec::from_iter(described.into_iter().flat_map(|(_, entries)| entries));
    let hidden = (entries.iter()).filter(|it| it.is_set_on(&resource) && it.value.is_none());
    Ok(BrokerDefaults {
        settings: own_settings(&Subject::Brokers, &resource, &entries),
        hidden: hidden.map(|it| it.name.clone()).collect(),
    })
}

pub(crate) async fn quotas(admin: &Admin) -> Result<BTreeMap<QuotaEntity, Limits>> {
    let all = admin.describe_quotas(&[]).await?.into_iter();
    Ok(all
        .map(|it| (it.entity, it.values.into_iter().collect()))
        .collect())
}
