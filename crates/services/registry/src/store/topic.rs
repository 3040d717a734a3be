//! The creation of the topic, and the checks before a write (G3).

use std::sync::Arc;

use ottla_client::{
    AlterConfig, ClientError, ConfigResource, ErrorCode, Isolation, NewTopic, OffsetSpec,
    TopicPartition,
    admin::groups::{GroupFilter, GroupKind, GroupState},
};
use ottla_protocol::messages::{
    CreateTopicsRequest, CreateTopicsResponse, create_topics_request::CreatableTopic,
};
use ottla_types::{
    Saturate,
    system_topics::{HIGHEST_SCHEMA_ID, OFFSETS_TOPIC, OWNER, REGISTRY, set_command},
    text::Escaped,
};
use tokio::time::Instant;
use tracing::info;

use super::{
    Failure, View,
    clients::Connections,
    sequence::Sequence,
    settings::{POLICY, TopicSettings},
};
use crate::Settings;

/// The group in which the instances of Confluent's registry and of Karapace elect their writer, and its protocol type.
const USUAL_GROUP: &str = "schema-registry";
const PROTOCOL_TYPE: &str = "sr";

/// The results of checks that need not be repeated.
#[derive(Debug, Default)]
pub(super) struct Checks {
    has_groups: bool,
}

impl Checks {
    /// Checks that the topic of `view` may be written, and returns its settings. `None` if it had to be created or altered first.
    pub(super) async fn run(
        &mut self,
        connections: &Connections,
        settings: &Settings,
        view: &View,
        is_change: bool,
    ) -> Result<Option<TopicSettings>, Failure> {
        let name = &settings.topic;
        if !view.exists() {
            return create(connections, name).await.map(|()| None);
        }
        if view.has_foreign_format {
            let message = format!(
                "The topic {name} has Redpanda's format, so it is not written. Copy its schemas with `ottla schemas import`."
            );
            return Err(Failure::refusal(42205, message));
        }
        let stored = TopicSettings::read(connections, name).await?;
        if let Some(reason) = stored.other_writer() {
            return Err(Failure::refusal(42205, reason));
        }
        check_other_partitions(connections, name, view).await?;
        if let Some(problem) = stored.wrong_policy() {
            if !is_change || !is_adoptable(&stored, view) {
                return Err(Failure::refusal(50001, problem));
            }
            let compact = [AlterConfig::set(POLICY, "compact")];
            return match connections
                .admin
                .alter_configs(&ConfigResource::topic(name), &compact)
                .await
            {
                Err(error) if !error.is_retriable() => {
                    Err(Failure::refusal(50001, format_args!("{error} {problem}")))
                }
                result => Ok(result.map(|()| None)?),
            };
        }
        match self.other_registry(connections, settings, view).await? {
            Some(group) => Err(Failure::refusal(
                42205,
                format_args!(
                    "Another schema registry is active: its group '{group}' has members. This one is read-only until they stop. \
                     If that registry does not use the topic {name}, set ottla.schema.registry.other.group.id to another name."
                ),
            )),
            None => {
                if is_change && stored.lacks_mark() && view.subjects.highest_applied_id() == 0 {
                    check_may_mark(connections, name).await?;
                }
                Ok(Some(stored))
            }
        }
    }

    async fn other_registry(
        &mut self,
        connections: &Connections,
        settings: &Settings,
        view: &View,
    ) -> Result<Option<String>, Failure> {
        // Describing a group would create the offsets topic.
        if !self.has_groups {
            let metadata = connections
                .fetcher
                .metadata(&[Arc::from(OFFSETS_TOPIC)])
                .await?;
            if metadata
                .topics
                .get(OFFSETS_TOPIC)
                .is_some_and(|it| it.error == ErrorCode::UNKNOWN_TOPIC_OR_PARTITION)
            {
                return Ok(None);
            }
            self.has_groups = true;
        }
        let group = settings
            .other_group
            .as_deref()
            .unwrap_or(USUAL_GROUP)
            .to_owned();
        for (id, result) in connections
            .admin
            .describe_groups(GroupKind::Classic, &[group])
            .await
        {
            match result {
                Ok(group) if group.protocol_type == PROTOCOL_TYPE && !group.members.is_empty() => {
                    return Ok(Some(id));
                }
                Err(error) if error.code() != Some(ErrorCode::GROUP_ID_NOT_FOUND) => {
                    return Err(error.into());
                }
                _ => {}
            }
        }
        // This needs all brokers, so it is asked only after the record of another writer.
        if settings.other_group.is_none()
            && view.end > 0
            && !matches!(view.sequence, Sequence::From(_))
        {
            let mut filter = GroupFilter::default();
            filter.protocol_types.push(PROTOCOL_TYPE.to_owned());
            let mut groups = connections.admin.list_groups(&filter).await?.into_iter();
            return Ok(groups
                .find(|it| !matches!(it.state, GroupState::Empty | GroupState::Dead))
                .map(|it| it.id));
        }
        Ok(None)
    }
}

/// Checks the right to mark a topic before its first id. Without it, the registry could neither protect the ids, nor
/// know those of a deleted topic with this name.
async fn check_may_mark(connections: &Connections, name: &str) -> Result<(), Failure> {
    let topic = ConfigResource::topic(name);
    match connections.admin.alter_configs(&topic, &[]).await {
        Err(error) if error.code() == Some(ErrorCode::TOPIC_AUTHORIZATION_FAILED) => {
            let message = format!(
                "The registry lacks AlterConfigs on the empty topic {name}, so it could repeat the ids of a deleted one. If \
                 there was one, undelete it, or set {HIGHEST_SCHEMA_ID} to its highest id. Then grant the right, or run: {}",
                set_command(name, OWNER, REGISTRY)
            );
            Err(Failure::refusal(50001, message))
        }
        result => Ok(result?),
    }
}

/// Whether the topic has never had a record or a cleanup policy of its own, as after an automatic creation.
pub(super) fn is_adoptable(stored: &TopicSettings, view: &View) -> bool {
    view.end == 0 && stored.inherits_policy()
}

/// Checks that all records are in partition 0. Partitions cannot be removed, so empty ones are tolerated.
pub(super) async fn check_other_partitions(
    connections: &Connections,
    name: &str,
    view: &View,
) -> Result<(), Failure> {
    let count: i32 = view.partitions.saturate();
    let others = Vec::from_iter((1..count).map(|index| TopicPartition::new(name, index)));
    if others.is_empty() {
        return Ok(());
    }
    let ends = connections
        .admin
        .list_offsets(&others, OffsetSpec::Latest, Isolation::ReadUncommitted)
        .await?;
    match ends.iter().find(|it| *it.1 > 0) {
        Some((partition, _)) => Err(Failure::refusal(
            50001,
            format_args!(
                "The partition {partition} has records, but a registry reads only partition 0."
            ),
        )),
        None => Ok(()),
    }
}

async fn create(connections: &Connections, name: &str) -> Result<(), Failure> {
    // Brokers that are down count too, or an outage would leave the topic with fewer replicas for good.
    let cluster = match connections.admin.describe_cluster(true).await {
        Ok(cluster) => cluster,
        Err(error) if error.is_retriable() => return Err(error.into()),
        Err(_) => connections.admin.describe_cluster(false).await?,
    };
    let drained = match connections.admin.drained_brokers().await {
        Err(error) if error.is_retriable() => return Err(error.into()),
        // If the marks may not be read, the controller's refusal of the topic names a drained broker.
        result => result.unwrap_or_default(),
    };
    let open = cluster.nodes.iter().filter(|it| !drained.contains(&it.id));
    let replicas: i16 = open.count().clamp(1, 3).saturate();
    let topic = NewTopic::new(name)
        .partitions(1)
        .replication_factor(replicas)
        .config("cleanup.policy", "compact")
        .config("min.insync.replicas", if replicas == 3 { "2" } else { "1" })
        .config("unclean.leader.election.enable", "false")
        // The time for repairing a misplaced batch, even if all instances stop after it.
        .config("min.compaction.lag.ms", "86400000")
        .config("max.message.bytes", (8 << 20).to_string())
        .config("segment.bytes", (16 << 20).to_string());
    let marked = topic.clone().config(OWNER, REGISTRY);
    let mut results = connections.admin.create_topics(&[marked]).await?;
    // Apache Kafka does not know the mark, and Ottla requires AlterConfigs on the topic for it.
    let is_refused = |error: &ClientError| {
        matches!(
            error.code(),
            Some(ErrorCode::INVALID_CONFIG | ErrorCode::TOPIC_AUTHORIZATION_FAILED)
        )
    };
    if results
        .iter()
        .any(|it| it.result.as_ref().is_err_and(is_refused))
    {
        results = connections.admin.create_topics(&[topic]).await?;
    }
    for created in results {
        match created.result {
            Ok(_) => info!(
                "Created the topic {} for the schema registry, with {replicas} replicas.",
                Escaped(name)
            ),
            Err(error) if error.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS) => {}
            Err(error) if error.code() == Some(ErrorCode::POLICY_VIOLATION) => {
                let message = format!(
                    "The registry cannot create its topic: {error} Ottla's topic policy exempts it if the controllers \
                     have ottla.schema.registry.topic={name}."
                );
                return Err(Failure::refusal(50001, message));
            }
            Err(error) => return Err(error.into()),
        }
    }
    Ok(())
}

/// Asks the controller whether the topic is missing, since a broker's metadata may lag. This creates nothing.
pub(super) async fn is_absent(connections: &Connections, name: &str) -> Result<bool, Failure> {
    let cluster = connections.admin.cluster();
    let timeout = cluster.config().request_timeout;
    let topic = CreatableTopic {
        name: name.into(),
        num_partitions: 1,
        replication_factor: 1,
        ..CreatableTopic::default()
    };
    let request = CreateTopicsRequest {
        topics: vec![topic],
        timeout_ms: i32::try_from(timeout.as_millis()).unwrap_or(i32::MAX),
        validate_only: true,
        ..CreateTopicsRequest::default()
    };
    let reply = cluster
        .any(Instant::now() + timeout, "createTopics")
        .await?
        .call(&request)
        .await?;
    let response = reply.decode(CreateTopicsResponse::decode)?;
    match response.topics.first().map(|it| it.error_code) {
        Some(ErrorCode::TOPIC_ALREADY_EXISTS) => Ok(false),
        Some(code) if ClientError::api(code).is_retriable() => Err(ClientError::api(code).into()),
        // The controller checks a policy only for a new name. Without the right to create topics, the broker's word counts.
        _ => Ok(true),
    }
}
