//! StreamsGroupDescribe.

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::messages::{
    StreamsGroupDescribeRequest, StreamsGroupDescribeResponse,
    streams_group_describe_response::{
        Assignment, DescribedGroup, Endpoint, KeyValue, Member as DescribedMember,
        Subtopology as DescribedSubtopology, TaskIds, TopicInfo, Topology as DescribedTopology,
    },
};
use ottla_types::ErrorCode;

use super::{
    State,
    configure::Configuration,
    state::Member,
    task_offsets,
    tasks::{AssignedTask, Role, by_subtopology},
    topology::{InternalTopic, Topology},
};
use crate::{
    coordinator::{Coordinator, IncomingCall},
    request::GroupReply,
    topics::Topics,
};

/// Partition counts of internal topics, as far as they are known.
type PartitionCounts = BTreeMap<Arc<str>, i32>;

/// The only assignor.
const ASSIGNOR: &str = "sticky";

/// The status of a topology description that was requested, but is not stored.
const NOT_STORED: i8 = 1;

impl Coordinator {
    pub(crate) fn describe_streams_groups(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &StreamsGroupDescribeRequest<'static>,
    ) {
        let groups = request.group_ids.iter().map(|id| {
            let described = match self.streams_groups.committed(id) {
                Some(state) => {
                    let mut described = state.describe(&self.topics);
                    self.add_task_offsets(id, &mut described);
                    described.assignor_name = Some(ASSIGNOR.into());
                    if request.include_topology_description {
                        described.topology_description_status = NOT_STORED;
                    }
                    described
                }
                None if id.is_empty() => described_refused(ErrorCode::INVALID_GROUP_ID),
                None => DescribedGroup {
                    error_message: Some(self.why_missing(id, "streams").into()),
                    ..described_refused(ErrorCode::GROUP_ID_NOT_FOUND)
                },
            };
            DescribedGroup {
                group_id: id.clone(),
                ..described
            }
        });
        let reply = StreamsGroupDescribeResponse {
            groups: groups.collect(),
            ..StreamsGroupDescribeResponse::default()
        };
        let reply = GroupReply::StreamsGroupDescribe(reply);
        self.journal.reply(incoming.call.token, reply);
    }

    fn add_task_offsets(&self, id: &str, described: &mut DescribedGroup<'static>) {
        let reports = self
            .streams_groups
            .get(id)
            .map(|it| &it.progress.task_offsets);
        for member in &mut described.members {
            if let Some(report) = reports.and_then(|all| all.get(&*member.member_id)) {
                member.task_offsets = task_offsets::describe(&report.reached);
                member.task_end_offsets = task_offsets::describe(&report.ends);
            }
        }
    }
}

impl State {
    pub(crate) fn configure(&self, topics: &Topics) -> Option<Configuration> {
        let topology = self.topology.as_ref()?;
        Some(Configuration::new(topology, topics))
    }

    fn describe(&self, topics: &Topics) -> DescribedGroup<'static> {
        let configuration = self.configure(topics);
        let counts = configuration.as_ref();
        let counts = counts.and_then(|configuration| configuration.tasks.as_ref().ok());
        let counts = counts.map(|counts| counts.partitions.clone());
        let counts = counts.unwrap_or_default();
        let members = self.members.iter();
        DescribedGroup {
            group_state: self.name(configuration.as_ref()).into(),
            group_epoch: self.epoch.group.number,
            assignment_epoch: self.target.number,
            topology: self
                .topology
                .as_ref()
                .map(|topology| topology.describe(&counts)),
            members: members.map(|(id, member)| member.describe(id)).collect(),
            ..DescribedGroup::default()
        }
    }
}

impl Topology {
    fn describe(&self, counts: &PartitionCounts) -> DescribedTopology<'static> {
        let text = |name: &Arc<str>| name.to_string().into();
        let topics = |topics: &BTreeMap<Arc<str>, InternalTopic>| {
            let topics = topics.iter();
            topics
                .map(|(name, topic)| topic.describe(name, counts))
                .collect()
        };
        let subtopologies = self
            .subtopologies
            .iter()
            .map(|(id, part)| DescribedSubtopology {
                subtopology_id: text(id),
                source_topics: part.source_topics.iter().map(text).collect(),
                repartition_sink_topics: part.repartition_sinks.iter().map(text).collect(),
                state_changelog_topics: topics(&part.changelogs),
                repartition_source_topics: topics(&part.repartition_sources),
                ..DescribedSubtopology::default()
            });
        DescribedTopology {
            epoch: self.epoch,
            subtopologies: Some(subtopologies.collect()),
            ..DescribedTopology::default()
        }
    }
}

impl InternalTopic {
    fn describe(&self, name: &Arc<str>, counts: &PartitionCounts) -> TopicInfo<'static> {
        let count = counts.get(name).copied();
        TopicInfo {
            name: name.to_string().into(),
            partitions: count.unwrap_or(self.partition_count),
            replication_factor: self.replication_factor,
            topic_configs: key_values(&self.configs),
            ..TopicInfo::default()
        }
    }
}

impl Member {
    fn describe(&self, id: &Arc<str>) -> DescribedMember<'static> {
        let metadata = &self.metadata;
        DescribedMember {
            member_id: id.to_string().into(),
            member_epoch: self.current.epoch,
            instance_id: metadata.instance_id.clone().map(Into::into),
            rack_id: metadata.rack_id.clone().map(Into::into),
            client_id: metadata.client_id.clone().into(),
            client_host: metadata.client_host.clone().into(),
            topology_epoch: metadata.topology_epoch,
            process_id: metadata.process_id.clone().into(),
            user_endpoint: metadata.endpoint.as_ref().map(|endpoint| Endpoint {
                host: endpoint.host.clone().into(),
                port: endpoint.port,
                ..Endpoint::default()
            }),
            client_tags: key_values(&metadata.tags),
            assignment: describe_tasks(self.current.assigned.keys()),
            target_assignment: describe_tasks(self.target.iter().flat_map(|t| t.iter())),
            ..DescribedMember::default()
        }
    }
}

fn key_values(map: &BTreeMap<String, String>) -> Vec<KeyValue<'static>> {
    let pairs = map.iter().map(|(key, value)| KeyValue {
        key: key.clone().into(),
        value: value.clone().into(),
        ..KeyValue::default()
    });
    pairs.collect()
}

fn describe_tasks<'a>(
    tasks: impl Iterator<Item = &'a AssignedTask> + Clone,
) -> Assignment<'static> {
    let list = |role| {
        by_subtopology(tasks.clone(), role, |id, partitions| TaskIds {
            subtopology_id: id.into(),
            partitions,
            ..TaskIds::default()
        })
    };
    Assignment {
        active_tasks: list(Role::Active),
        standby_tasks: list(Role::Standby),
        warmup_tasks: list(Role::Warmup),
        ..Assignment::default()
    }
}

fn described_refused(error_code: ErrorCode) -> DescribedGroup<'static> {
    DescribedGroup {
        error_code,
        ..DescribedGroup::default()
    }
}
