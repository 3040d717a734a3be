//! The third phase of a check: the partitions, their settings and their reassignments, all from one broker.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures_util::future::join3;
use ottla_client::{
    ClientError, ConfigResource, PartitionMetadata,
    admin::partitions::OngoingReassignment,
    internal::{millis, reassignments},
};
use ottla_protocol::messages::{
    DescribeConfigsRequest, DescribeConfigsResponse, ListPartitionReassignmentsRequest,
    MetadataRequest, MetadataResponse, describe_configs_request::DescribeConfigsResource,
    metadata_request::MetadataRequestTopic,
};
use ottla_types::{ErrorCode, TopicPartition, extensions::topic_settings, text::counted};
use tokio::time::Instant;

use super::{
    Monitor, REFRESH_INTERVAL,
    pool::{Address, overdue},
};
use crate::health::{
    PartitionState,
    observations::{Observations, Partition, Topology},
};

/// The most topics in one request for settings.
const TOPICS_PER_REQUEST: usize = 1000;

/// The settings of each topic, with the time at which they were read.
pub(super) type Settings = BTreeMap<Arc<str>, (Instant, Result<TopicSettings, ClientError>)>;

/// The settings of a topic that the verdict depends on.
#[derive(Clone, Copy, Debug)]
pub(super) struct TopicSettings {
    min_isr: usize,
    is_tiered: bool,
    is_being_restored: bool,
    is_recovered: bool,
}

/// The values of some settings of a resource, with its name.
type Values<const N: usize> = (String, Result<[Option<String>; N], ClientError>);

/// The broker that is asked.
pub(super) struct Source<'a> {
    pub(super) monitor: &'a Monitor,
    pub(super) id: i32,
    pub(super) address: Address,
    pub(super) deadline: Instant,
}

/// The facts about partitions that a Metadata response lacks.
pub(super) struct Details {
    settings: Settings,
    reassignments: BTreeMap<TopicPartition, OngoingReassignment>,
    omission: Option<ClientError>,
}

impl Details {
    pub(super) fn add_to(mut self, topology: &mut Topology) {
        for partition in &mut topology.partitions {
            if let Some((_, settings)) = self.settings.get(&partition.id.topic) {
                partition.min_isr = settings.clone().map(|it| it.min_isr);
                partition.is_tiered = settings.as_ref().is_ok_and(|it| it.is_tiered);
                partition.is_being_restored =
                    settings.as_ref().is_ok_and(|it| it.is_being_restored)
                        && !ottla_types::repartition::is_work_topic(&partition.id.topic);
                partition.is_recovered = settings.as_ref().is_ok_and(|it| it.is_recovered);
            }
            let reassignment = self.reassignments.remove(&partition.id);
            partition.adding = reassignment.map(|it| it.adding).unwrap_or_default();
        }
        topology.omission = topology.omission.take().or(self.omission);
    }
}

impl Source<'_> {
    pub(super) async fn topology(&self) -> Result<Topology, ClientError> {
        let request = MetadataRequest {
            topics: None,
            ..MetadataRequest::default()
        };
        let reply = self
            .monitor
            .pool
            .call(&self.address, self.deadline, &request)
            .await?;
        let response = reply.decode(MetadataResponse::decode)?;
        ClientError::check(response.error_code, None)?;
        let mut topology = Topology {
            source: self.id,
            unfenced: response.brokers.iter().map(|it| it.node_id).collect(),
            partitions: Vec::new(),
            omission: None,
        };
        let unread = overdue();
        for topic in response.topics {
            if let Err(error) = ClientError::check(topic.error_code, None) {
                topology.omission = Some(error);
            }
            let name = Arc::<str>::from(topic.name.as_deref().unwrap_or_default());
            let partitions = topic.partitions.into_iter().map(|it| Partition {
                id: TopicPartition::new(Arc::clone(&name), it.partition_index),
                metadata: PartitionMetadata {
                    index: it.partition_index,
                    error: it.error_code,
                    leader: it.leader_id,
                    leader_epoch: it.leader_epoch,
                    replicas: it.replica_nodes,
                    isr: it.isr_nodes,
                },
                offline: it.offline_replicas,
                adding: Vec::new(),
                min_isr: Err(unread.clone()),
                is_tiered: false,
                is_being_restored: false,
                is_recovered: false,
            });
            topology.partitions.extend(partitions);
        }
        let is_internal = |it: &Partition| it.id.topic.starts_with("__");
        (topology.partitions).sort_by(|a, b| (is_internal(a), &a.id).cmp(&(is_internal(b), &b.id)));
        Ok(topology)
    }

    /// `has_replicas` says whether the log directories in `seen` list their replicas.
    pub(super) async fn details(&self, seen: &Observations, has_replicas: bool) -> Details {
        let (settings, reassignments, omission) = join3(
            self.topic_settings(seen),
            self.reassignments(seen),
            self.hidden_topics(seen, has_replicas),
        )
        .await;
        Details {
            settings,
            reassignments,
            omission,
        }
    }

    /// The settings of all topics. Those of topics that are under-replicated or being restored decide the status, and
    /// are always read anew.
    async fn topic_settings(&self, seen: &Observations) -> Settings {
        let mut known = self.monitor.memory().settings.clone();
        let mut due = BTreeSet::new();
        for partition in seen.partitions() {
            let is_due = match known.get(&partition.id.topic) {
                Some((at, _)) if at.elapsed() >= REFRESH_INTERVAL => true,
                Some((_, Ok(it))) if it.is_being_restored => true,
                Some((_, Ok(_))) => seen.state_of(partition) == PartitionState::UnderReplicated,
                Some((_, Err(error))) => error.is_transient(),
                None => true,
            };
            due.extend(is_due.then_some(&*partition.id.topic));
        }
        known.retain(|topic, (at, _)| at.elapsed() < REFRESH_INTERVAL && !due.contains(&**topic));
        let due = Vec::from_iter(due.into_iter().map(ConfigResource::topic));
        for topics in due.chunks(TOPICS_PER_REQUEST) {
            let keys = [
                "min.insync.replicas",
                "remote.storage.enable",
                topic_settings::RESTORE_IN_PROGRESS,
                topic_settings::RESTORE_SOURCE,
            ];
            let values = self.settings(topics, keys).await;
            let values = values.unwrap_or_else(|error| {
                Vec::from_iter(
                    topics
                        .iter()
                        .map(|it| (it.name.clone(), Err(error.clone()))),
                )
            });
            for (topic, value) in values {
                let parsed = value.and_then(|[min_isr, is_tiered, is_being_restored, source]| {
                    let min_isr = min_isr.and_then(|it| it.trim().parse().ok());
                    let is_true = |it: String| it.trim().eq_ignore_ascii_case("true");
                    Ok(TopicSettings {
                        min_isr: min_isr.ok_or_else(unset)?,
                        is_tiered: is_tiered.is_some_and(is_true),
                        is_being_restored: is_being_restored.is_some_and(is_true),
                        is_recovered: source.is_some_and(|it| !it.is_empty()),
                    })
                });
                known.insert(topic.into(), (Instant::now(), parsed));
            }
        }
        self.monitor.memory().settings.clone_from(&known);
        known
    }

    /// The values of `keys` for each of `resources`.
    pub(super) async fn settings<const N: usize>(
        &self,
        resources: &[ConfigResource],
        keys: [&'static str; N],
    ) -> Result<Vec<Values<N>>, ClientError> {
        let mut request = DescribeConfigsRequest::default();
        for resource in resources {
            request.resources.push(DescribeConfigsResource {
                resource_type: resource.kind,
                resource_name: resource.name.clone().into(),
                configuration_keys: Some(keys.map(Into::into).into()),
                ..DescribeConfigsResource::default()
            });
        }
        let reply = self
            .monitor
            .pool
            .call(&self.address, self.deadline, &request)
            .await?;
        let results = reply.decode(DescribeConfigsResponse::decode)?.results;
        let values = results.iter().map(|result| {
            let checked = ClientError::check(result.error_code, result.error_message.as_deref());
            let values = keys.map(|key| {
                let entry = result.configs.iter().find(|it| it.name == key)?;
                entry.value.as_deref().map(str::to_owned)
            });
            (result.resource_name.to_string(), checked.map(|()| values))
        });
        Ok(values.collect())
    }

    /// The reassignments, if a replica is missing from an ISR. Without them such a replica counts as out of sync, so a
    /// failure can only make the verdict worse.
    async fn reassignments(
        &self,
        seen: &Observations,
    ) -> BTreeMap<TopicPartition, OngoingReassignment> {
        let is_lacking = |it: &Partition| it.metadata.isr.len() < it.metadata.replicas.len();
        if seen.is_stale() || !seen.partitions().iter().any(is_lacking) {
            return BTreeMap::new();
        }
        let request = ListPartitionReassignmentsRequest {
            timeout_ms: millis(self.monitor.limit),
            topics: None,
            ..ListPartitionReassignmentsRequest::default()
        };
        let reply = self
            .monitor
            .pool
            .call(&self.address, self.deadline, &request)
            .await;
        reply
            .and_then(|it| reassignments::listed(&it))
            .unwrap_or_default()
    }

    /// An error if the ACLs hide topics. Metadata leaves them out silently, but log directories list their replicas.
    async fn hidden_topics(&self, seen: &Observations, has_replicas: bool) -> Option<ClientError> {
        if !has_replicas || seen.topology.is_err() {
            return self.monitor.memory().hidden.clone()?.1;
        }
        let (mut unlisted, mut omission) = (BTreeSet::new(), None);
        for broker in seen.brokers.values().filter(|it| it.silence.is_none()) {
            let replicas = broker
                .directories
                .iter()
                .flatten()
                .flat_map(|it| &it.replicas);
            unlisted.extend(replicas.map(|it| &*it.partition.topic));
            let refusal = broker
                .directories
                .as_ref()
                .err()
                .filter(|it| !it.is_transient());
            omission = omission.or_else(|| refusal.cloned());
        }
        for partition in seen.partitions() {
            unlisted.remove(&*partition.id.topic);
        }
        if !unlisted.is_empty() {
            match self.count_forbidden(unlisted).await {
                Ok(0) => {}
                Ok(count) => {
                    let text = format!("This user may not describe {}.", counted(count, "topic"));
                    let code = ErrorCode::TOPIC_AUTHORIZATION_FAILED;
                    omission = Some(ClientError::api_with(code, Some(&text)));
                }
                Err(error) => return Some(error),
            }
        }
        self.monitor.memory().hidden = Some((Instant::now(), omission.clone()));
        omission
    }

    /// The number of `topics` that this user may not describe. The others have just been deleted.
    async fn count_forbidden(&self, topics: BTreeSet<&str>) -> Result<usize, ClientError> {
        let mut named = Vec::new();
        for name in topics {
            named.push(MetadataRequestTopic {
                name: Some(name.into()),
                ..MetadataRequestTopic::default()
            });
        }
        let request = MetadataRequest {
            topics: Some(named),
            allow_auto_topic_creation: false,
            ..MetadataRequest::default()
        };
        let reply = self
            .monitor
            .pool
            .call(&self.address, self.deadline, &request)
            .await?;
        let topics = reply.decode(MetadataResponse::decode)?.topics;
        let codes = topics.iter().map(|it| it.error_code);
        Ok(codes
            .filter(|it| *it == ErrorCode::TOPIC_AUTHORIZATION_FAILED)
            .count())
    }
}

fn unset() -> ClientError {
    let text = "The broker returned no valid value.";
    ClientError::api_with(ErrorCode::INVALID_CONFIG, Some(text))
}
