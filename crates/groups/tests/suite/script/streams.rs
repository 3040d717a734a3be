//! Streams groups in transcripts: their requests, answers and records.
//!
//! A topology is written as `0:source=t,sink=r;1:repartition=r,changelog=c`, tasks as `0:1+2,1:0`, and where
//! there may be standby tasks as `0:1/0:2`.

use ottla_groups::{GroupReply, GroupRequest};
use ottla_protocol::messages::{
    StreamsGroupCurrentMemberAssignmentValue, StreamsGroupDescribeRequest,
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse, StreamsGroupMemberMetadataValue,
    StreamsGroupMetadataValue, StreamsGroupTargetAssignmentMemberValue,
    StreamsGroupTargetAssignmentMetadataValue, StreamsGroupTopologyValue,
    create_topics_request::CreatableTopic,
    streams_group_describe_response::{Assignment, DescribedGroup},
    streams_group_heartbeat_request::{
        CopartitionGroup, Endpoint, Subtopology, TaskIds, TopicInfo, Topology,
    },
    streams_group_heartbeat_response::TopicPartition,
};
use ottla_wire::Reader;

use super::{Names, Script, Words, consumer::parse_partitions};

impl Script {
    pub(super) fn parse_streams(
        &self,
        verb: &str,
        words: &Words<'_>,
    ) -> Option<(i16, GroupRequest)> {
        let group_id = words.text("group", "g").into();
        let request = match verb {
            "streams-beat" => {
                GroupRequest::StreamsGroupHeartbeat(streams_heartbeat(group_id, words))
            }
            "streams-describe" => GroupRequest::StreamsGroupDescribe(StreamsGroupDescribeRequest {
                group_ids: vec![group_id],
                ..StreamsGroupDescribeRequest::default()
            }),
            _ => return None,
        };
        Some((0, request))
    }
}

/// A heartbeat. One with epoch 0 has all that a join needs.
fn streams_heartbeat(
    group_id: std::borrow::Cow<'static, str>,
    words: &Words<'_>,
) -> StreamsGroupHeartbeatRequest<'static> {
    let epoch = words.number("epoch", 0);
    let is_joining = epoch == 0;
    let owned = words
        .get("owned")
        .map(|text| text.split_once('/').unwrap_or((text, "")));
    let owned = owned.or_else(|| is_joining.then_some(("", "")));
    let text = |key: &str| words.get(key).map(|text| text.to_owned().into());
    StreamsGroupHeartbeatRequest {
        group_id,
        member_id: words.text("id", "").into(),
        member_epoch: epoch,
        endpoint_information_epoch: words.number("known", 0),
        instance_id: text("instance"),
        rebalance_timeout_ms: words.number("rebalance", if is_joining { 60_000 } else { -1 }),
        topology: words
            .get("topology")
            .map(|text| topology(text, words.number("at", 0))),
        active_tasks: owned.map(|(active, _)| tasks(active)),
        standby_tasks: owned.map(|(_, standby)| tasks(standby)),
        warmup_tasks: owned.map(|_| Vec::new()),
        process_id: text("process"),
        user_endpoint: words.get("port").map(|port| Endpoint {
            host: "h".into(),
            port: port.parse().unwrap(),
            ..Endpoint::default()
        }),
        shutdown_application: words.number("shutdown", false),
        ..StreamsGroupHeartbeatRequest::default()
    }
}

fn tasks(text: &str) -> Vec<TaskIds<'static>> {
    let tasks = parse_partitions(text).map(|(subtopology, partitions)| TaskIds {
        subtopology_id: subtopology.to_owned().into(),
        partitions,
        ..TaskIds::default()
    });
    tasks.collect()
}

fn topology(text: &str, epoch: i32) -> Topology<'static> {
    let subtopologies = text.split(';').filter(|part| !part.is_empty()).map(|part| {
        let (id, topics) = part.split_once(':').unwrap();
        let mut subtopology = Subtopology {
            subtopology_id: id.to_owned().into(),
            ..Subtopology::default()
        };
        for (kind, name) in topics.split(',').filter_map(|topic| topic.split_once('=')) {
            let (topic, partitions) = name.split_once('#').unwrap_or((name, "0"));
            let internal = TopicInfo {
                name: topic.to_owned().into(),
                partitions: partitions.parse().unwrap(),
                ..TopicInfo::default()
            };
            match kind {
                "source" => subtopology.source_topics.push(name.to_owned().into()),
                "sink" => subtopology
                    .repartition_sink_topics
                    .push(name.to_owned().into()),
                "repartition" => subtopology.repartition_source_topics.push(internal),
                "changelog" => subtopology.state_changelog_topics.push(internal),
                "regex" => subtopology.source_topic_regex.push(name.to_owned().into()),
                "join-sources" => subtopology.copartition_groups.push(CopartitionGroup {
                    source_topics: name.split('+').map(|at| at.parse().unwrap()).collect(),
                    ..CopartitionGroup::default()
                }),
                other => panic!("{other}"),
            }
        }
        subtopology
    });
    Topology {
        epoch,
        subtopologies: subtopologies.collect(),
        ..Topology::default()
    }
}

/// Lists of tasks, whose structs differ from message to message.
macro_rules! show_tasks {
    ($active:expr, $standby:expr) => {{
        let list = |lists: Vec<(&str, &[i32])>| {
            let lists = lists.iter().map(|(id, partitions)| {
                let partitions: Vec<_> = partitions.iter().map(ToString::to_string).collect();
                format!("{id}:{}", partitions.join("+"))
            });
            lists.collect::<Vec<_>>().join(",")
        };
        let active = $active.iter();
        let active = list(
            active
                .map(|t| (&*t.subtopology_id, &*t.partitions))
                .collect(),
        );
        let standby = $standby.iter();
        let standby = list(
            standby
                .map(|t| (&*t.subtopology_id, &*t.partitions))
                .collect(),
        );
        if standby.is_empty() {
            format!("[{active}]")
        } else {
            format!("[{active}/{standby}]")
        }
    }};
}

pub(super) fn created_topics(group: &str, topics: &[CreatableTopic<'_>]) -> String {
    let topics = topics
        .iter()
        .map(|topic| format!(" {}:{}", topic.name, topic.num_partitions));
    format!("create for {group}{}", topics.collect::<String>())
}

impl Names {
    /// The answer to a request about streams groups; `None` if `reply` is another one.
    pub(super) fn streams_reply(&self, reply: &GroupReply) -> Option<String> {
        match reply {
            GroupReply::StreamsGroupHeartbeat(reply) => Some(heartbeat(reply)),
            GroupReply::StreamsGroupDescribe(reply) => Some(described(&reply.groups[0])),
            _ => None,
        }
    }

    pub(super) fn streams_record(
        &self,
        kind: i16,
        key: &mut Reader<'_>,
        value: Option<Reader<'_>>,
    ) -> String {
        let group = key.string().unwrap();
        let id = match kind {
            17 | 20 | 23 => group.into_owned(),
            _ => key.string().unwrap().into_owned(),
        };
        let Some(mut value) = value else {
            return format!("{kind}({id} null)");
        };
        let value = &mut value;
        let shown = match kind {
            17 => {
                let value = StreamsGroupMetadataValue::decode(value, 0).unwrap();
                let configs = value.last_assignment_configs.unwrap();
                let configs: Vec<_> = configs.iter().map(|config| &*config.value).collect();
                let validated = value.validated_topology_epoch;
                format!(
                    "{} validated={validated} standbys={}",
                    value.epoch,
                    configs.join(",")
                )
            }
            19 => {
                let value = StreamsGroupMemberMetadataValue::decode(value, 0).unwrap();
                format!(
                    "process={} topology={}",
                    value.process_id, value.topology_epoch
                )
            }
            20 => {
                let value = StreamsGroupTargetAssignmentMetadataValue::decode(value, 0).unwrap();
                value.assignment_epoch.to_string()
            }
            21 => {
                let value = StreamsGroupTargetAssignmentMemberValue::decode(value, 0).unwrap();
                show_tasks!(value.active_tasks, value.standby_tasks)
            }
            22 => {
                let value = StreamsGroupCurrentMemberAssignmentValue::decode(value, 0).unwrap();
                let state = ["", "stable", "unrevoked", "unreleased"]
                    [usize::try_from(value.state).unwrap()];
                let assigned = show_tasks!(value.active_tasks, value.standby_tasks);
                let pending = show_tasks!(
                    value.active_tasks_pending_revocation,
                    value.standby_tasks_pending_revocation
                );
                let pending = if pending == "[]" {
                    String::new()
                } else {
                    format!("-{pending}")
                };
                let (previous, epoch) = (value.previous_member_epoch, value.member_epoch);
                format!("{previous}<{epoch} {state} {assigned}{pending}")
            }
            23 => {
                let value = StreamsGroupTopologyValue::decode(value, 0).unwrap();
                let ids = value.subtopologies.iter().map(|part| &*part.subtopology_id);
                format!("{} [{}]", value.epoch, ids.collect::<Vec<_>>().join(","))
            }
            other => panic!("key of type {other}"),
        };
        format!("{kind}({id} {shown})")
    }
}

fn heartbeat(reply: &StreamsGroupHeartbeatResponse<'_>) -> String {
    if !reply.error_code.is_none() {
        assert_eq!((reply.member_epoch, reply.heartbeat_interval_ms), (0, 0));
        return reply.error_code.name().to_owned();
    }
    assert_eq!(reply.heartbeat_interval_ms > 0, reply.member_epoch >= 0);
    let mut shown = format!("epoch={}", reply.member_epoch);
    match (&reply.active_tasks, &reply.standby_tasks) {
        (Some(active), Some(standby)) => shown += &format!(" {}", show_tasks!(active, standby)),
        (None, None) => shown += " null",
        other => panic!("{other:?}"),
    }
    assert_eq!(reply.warmup_tasks.is_some(), reply.active_tasks.is_some());
    for status in reply.status.iter().flatten() {
        shown += &format!(" ({}: {})", status.status_code, status.status_detail);
    }
    if let Some(endpoints) = &reply.partitions_by_user_endpoint {
        shown += &format!(" endpoints {}:", reply.endpoint_information_epoch);
        for endpoint in endpoints {
            let list = |topics: &[TopicPartition<'_>]| {
                let topics = topics.iter();
                let topics = topics.map(|topic| format!("{}{:?}", topic.topic, topic.partitions));
                topics.collect::<Vec<_>>().join(",")
            };
            let active = list(&endpoint.active_partitions);
            let standby = list(&endpoint.standby_partitions);
            shown += &format!(" {}={active}/{standby}", endpoint.user_endpoint.port);
        }
    }
    shown
}

fn described(group: &DescribedGroup<'_>) -> String {
    if !group.error_code.is_none() {
        return group.error_code.name().to_owned();
    }
    let (state, target, epoch) = (
        &group.group_state,
        group.assignment_epoch,
        group.group_epoch,
    );
    let mut shown = format!("{state} epoch={target}/{epoch}");
    for part in group
        .topology
        .iter()
        .flat_map(|t| t.subtopologies.iter().flatten())
    {
        let internal = part.repartition_source_topics.iter();
        for topic in internal.chain(&part.state_changelog_topics) {
            shown += &format!(" {}:{}", topic.name, topic.partitions);
        }
    }
    for member in &group.members {
        let show = |tasks: &Assignment<'_>| show_tasks!(tasks.active_tasks, tasks.standby_tasks);
        let (current, target) = (show(&member.assignment), show(&member.target_assignment));
        shown += &format!(
            " {}({} {current}->{target})",
            member.member_id, member.member_epoch
        );
    }
    shown
}
