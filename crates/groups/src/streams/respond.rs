//! Answers to heartbeats of a streams group: tasks, statuses, and where the tasks of others can be queried.

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::messages::{
    StreamsGroupHeartbeatResponse,
    streams_group_heartbeat_response::{
        Endpoint, EndpointToPartitions, Status, TaskIds, TopicPartition,
    },
};

use super::{
    configure::TopicFault,
    edit::Edit,
    heartbeat::Heartbeat,
    state::{CurrentAssignment, Member},
    tasks::{Role, by_subtopology},
    topology::Topology,
};
use crate::{
    epochs::JOIN,
    refusals::shortened,
    topics::{Topic, Topics},
};

/// The statuses that members are told beside their tasks, with their numbers in the protocol.
#[derive(Clone, Copy)]
enum StatusCode {
    StaleTopology = 0,
    MissingSourceTopics = 1,
    IncorrectlyPartitionedTopics = 2,
    MissingInternalTopics = 3,
    ShutdownApplication = 4,
    AssignmentDelayed = 5,
    /// From version 1 on.
    MissingClientTags = 6,
}

/// Topics that the text of a status names at most.
const NAMED_TOPICS_MAX: usize = 3;

impl Edit<'_> {
    /// The answer to a heartbeat. It has the tasks of the member only if they have changed, or if the member
    /// may not know them.
    pub(super) fn respond(
        &mut self,
        heartbeat: &Heartbeat<'_>,
        former: &Member,
    ) -> StreamsGroupHeartbeatResponse<'static> {
        let member = self.state().members.get(&heartbeat.member_id);
        let member = member.cloned().unwrap_or_default();
        let current = &member.current;
        let is_joining = heartbeat.request.member_epoch == JOIN;
        let has_changed = !current.assigned.keys().eq(former.current.assigned.keys());
        let has_moved = member.metadata.endpoint != former.metadata.endpoint;
        let told_with = &mut self.group.progress.told_with;
        let is_acknowledged =
            told_with.get(&heartbeat.member_id) == Some(&heartbeat.request.member_epoch);
        let may_have_missed = !is_acknowledged && heartbeat.reports_other_tasks(current);
        let is_told = is_joining || has_changed || may_have_missed;
        if is_told && current.epoch != former.current.epoch {
            told_with.insert(Arc::clone(&heartbeat.member_id), current.epoch);
        } else if has_changed || current.epoch != heartbeat.request.member_epoch && !is_told {
            // The member can now have its epoch without knowing its tasks.
            told_with.remove(&heartbeat.member_id);
        }
        let epoch = &mut self.group.progress.endpoint_epoch;
        if is_told && member.metadata.endpoint.is_some() || has_moved {
            *epoch = Some(epoch.map_or(0, |epoch| epoch.saturating_add(1)));
        }
        let endpoint_epoch = epoch.unwrap_or(0);
        let has_old_endpoints = heartbeat.request.endpoint_information_epoch != endpoint_epoch;
        let tasks = |role| {
            let list = || {
                by_subtopology(current.assigned.keys(), role, |id, partitions| TaskIds {
                    subtopology_id: id.into(),
                    partitions,
                    ..TaskIds::default()
                })
            };
            is_told.then(list)
        };
        StreamsGroupHeartbeatResponse {
            member_id: heartbeat.request.member_id.clone(),
            member_epoch: current.epoch,
            heartbeat_interval_ms: self.settings.heartbeat_interval_ms,
            active_tasks: tasks(Role::Active),
            standby_tasks: tasks(Role::Standby),
            warmup_tasks: tasks(Role::Warmup),
            endpoint_information_epoch: endpoint_epoch,
            partitions_by_user_endpoint: (is_joining || has_old_endpoints)
                .then(|| self.endpoints())
                .filter(|endpoints| !endpoints.is_empty()),
            status: Some(self.statuses(heartbeat, &member)),
            ..StreamsGroupHeartbeatResponse::default()
        }
    }

    fn statuses(&mut self, heartbeat: &Heartbeat<'_>, member: &Member) -> Vec<Status<'static>> {
        let mut statuses = Vec::new();
        let mut tell = |code: StatusCode, detail: String| {
            statuses.push(Status {
                status_code: code as i8,
                status_detail: shortened(detail).into(),
                ..Status::default()
            });
        };
        let configuration = self.configuration();
        if let Some((topology, _)) = &configuration
            && member.metadata.topology_epoch < topology.epoch
        {
            let detail = format!(
                "The member's topology epoch {} is behind the group's topology epoch {}.",
                member.metadata.topology_epoch, topology.epoch
            );
            tell(StatusCode::StaleTopology, detail);
        }
        if self.lacks_target() {
            let reason = if self.is_delayed {
                "initial rebalance delay"
            } else {
                "assignment interval"
            };
            let detail = format!("Assignment delayed due to the configured {reason}.");
            tell(StatusCode::AssignmentDelayed, detail);
        }
        match configuration.map(|(_, configuration)| configuration.tasks.clone()) {
            None | Some(Ok(_)) => {}
            Some(Err(TopicFault::MissingSources(names))) => {
                let detail = format!("Source topics {} are missing.", summary(names.iter()));
                tell(StatusCode::MissingSourceTopics, detail);
            }
            Some(Err(TopicFault::Mismatch(reason) | TopicFault::Invalid(reason))) => {
                tell(StatusCode::IncorrectlyPartitionedTopics, reason);
            }
            Some(Err(TopicFault::MissingInternal(topics))) => {
                let (names, obstacle) = (
                    summary(topics.keys()),
                    self.group.progress.creation.obstacle(),
                );
                let detail = format!("Internal topics are missing: {names}{obstacle}");
                tell(StatusCode::MissingInternalTopics, detail);
            }
        }
        if let Some(member) = &self.group.progress.shutdown_by {
            let detail = format!(
                "Streams group member {member} encountered a fatal error and requested a shutdown for the entire \
                 application."
            );
            tell(StatusCode::ShutdownApplication, detail);
        }
        let required = heartbeat.details.rack_aware_tags.iter();
        let missing = required.filter(|key| !member.metadata.tags.contains_key(*key));
        let missing: Vec<_> = missing.map(String::as_str).collect();
        if heartbeat.call.api_version >= 1 && !missing.is_empty() {
            let keys = missing.join(", ");
            let detail = format!("client tags are missing: {keys}; set client.tag.KEY for each");
            tell(StatusCode::MissingClientTags, detail);
        }
        statuses
    }

    /// The partitions that can be queried at each member's endpoint.
    fn endpoints(&self) -> Vec<EndpointToPartitions<'static>> {
        let Some(topology) = &self.state().topology else {
            return Vec::new();
        };
        let members = self.state().members.values();
        let endpoints = members.filter_map(|member| {
            let endpoint = member.metadata.endpoint.as_ref()?;
            let partitions = |role| partitions_of(member, role, topology, self.topics);
            Some(EndpointToPartitions {
                user_endpoint: Endpoint {
                    host: endpoint.host.clone().into(),
                    port: endpoint.port,
                    ..Endpoint::default()
                },
                active_partitions: partitions(Role::Active),
                standby_partitions: partitions(Role::Standby),
                ..EndpointToPartitions::default()
            })
        });
        endpoints.collect()
    }
}

impl Heartbeat<'_> {
    /// Whether the member reports other tasks than it has, as it does after a lost response. Apache Kafka
    /// 4.3 does not tell them again, so that the tasks have no owner until the member joins again.
    fn reports_other_tasks(&self, current: &CurrentAssignment) -> bool {
        let owned = self.owned.as_ref();
        owned.is_some_and(|owned| !owned.iter().eq(current.assigned.keys()))
    }
}

/// The first names of some topics, and the number of the others.
fn summary<'a>(names: impl ExactSizeIterator<Item = &'a Arc<str>>) -> String {
    let others = names.len().saturating_sub(NAMED_TOPICS_MAX);
    let named = Vec::from_iter(names.take(NAMED_TOPICS_MAX).map(|name| &**name)).join(", ");
    match others {
        0 => named,
        _ => format!("{named} and {others} additional topics"),
    }
}

/// The partitions that the tasks of a member process, or hold copies for.
fn partitions_of(
    member: &Member,
    role: Role,
    topology: &Topology,
    topics: &Topics,
) -> Vec<TopicPartition<'static>> {
    let mut partitions: BTreeMap<&Arc<str>, Vec<i32>> = BTreeMap::new();
    let tasks = member.current.assigned.keys();
    for held in tasks.filter(|held| held.role == role) {
        let part = topology.subtopologies.get(&held.task.subtopology);
        for topic in part.into_iter().flat_map(|part| part.input_topics()) {
            let count = topics.get(topic).map_or(0, Topic::partition_count);
            if held.task.partition < count {
                partitions
                    .entry(topic)
                    .or_default()
                    .push(held.task.partition);
            }
        }
    }
    let partitions = partitions.into_iter();
    partitions
        .map(|(topic, partitions)| TopicPartition {
            topic: topic.to_string().into(),
            partitions,
            ..TopicPartition::default()
        })
        .collect()
}
