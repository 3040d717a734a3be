//! Groups of Kafka Streams: StreamsGroupHeartbeat (key 88) and StreamsGroupDescribe (key 89), versions 0-1, and
//! StreamsGroupTopologyDescriptionUpdate (key 93), version 0.
//!
//! Descriptions of topologies are not stored, as in Apache Kafka without a plugin for them.
//!
//! KIPs: 1071.

use ottla_groups::{GroupReply, GroupRequest, broker::find_invalid_topics};
use ottla_protocol::messages::{
    StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, StreamsGroupHeartbeatRequest,
    StreamsGroupHeartbeatResponse, StreamsGroupTopologyDescriptionUpdateRequest,
    StreamsGroupTopologyDescriptionUpdateResponse, streams_group_heartbeat_request::Topology,
};
use ottla_types::ErrorCode;

use crate::{
    admission::Resource,
    api::{
        groups::{call_coordinator, coordinator_of, replies_of},
        newer_groups::{Protocol, admit_member, describe_groups},
    },
    coordinators::groups::RequestDetails,
    request::{Call, Reply, answer_when_complete},
};

/// The time for assigning and storing a task.
const NANOS_PER_TASK: u64 = 2_000;

/// An estimate of the number of tasks in the topology of a member that joins.
fn source_partitions(call: &Call<'_>, request: &StreamsGroupHeartbeatRequest<'_>) -> usize {
    let image = call.node.image();
    let parts = request.topology.iter().flat_map(|it| &it.subtopologies);
    let sources = parts.flat_map(|part| &part.source_topics);
    sources
        .filter_map(|name| Some(image.topics().by_name(name)?.partitions.len()))
        .sum()
}

/// The message about the first setting that the client may not give to a topic which the topology creates.
fn find_denied_setting(call: &Call<'_>, topology: &Topology<'_>) -> Option<String> {
    let parts = topology.subtopologies.iter();
    parts
        .flat_map(|it| [&it.state_changelog_topics, &it.repartition_source_topics])
        .flatten()
        .flat_map(|topic| topic.topic_configs.iter().map(|it| (&topic.name, it)))
        .find_map(|(topic, it)| {
            call.access()
                .topic_setting(topic, &it.key, Some(&it.value))
                .err()?
                .message
        })
}

pub(crate) fn heartbeat(call: &mut Call<'_>, request: StreamsGroupHeartbeatRequest<'_>) -> Reply {
    let parts = request.topology.iter().flat_map(|it| &it.subtopologies);
    let topics = parts.flat_map(|part| {
        let changelogs = part.state_changelog_topics.iter();
        let created = changelogs.chain(&part.repartition_source_topics);
        let named = part
            .source_topics
            .iter()
            .chain(&part.repartition_sink_topics);
        named.chain(created.map(|topic| &topic.name))
    });
    let group = admit_member(call, Protocol::Streams, &request.group_id, topics);
    // As in Apache Kafka, an invalid topology comes before the rights on its topics.
    if matches!(group, Ok(_) | Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED))
        && let Some(message) = request
            .topology
            .as_ref()
            .and_then(|it| find_invalid_topics(it).or_else(|| find_denied_setting(call, it)))
    {
        return call.respond(StreamsGroupHeartbeatResponse {
            error_code: ErrorCode::STREAMS_INVALID_TOPOLOGY,
            error_message: Some(message.into()),
            status: Some(Vec::new()),
            ..Default::default()
        });
    }
    if group.is_ok() && !call.may_compute(source_partitions(call, &request), NANOS_PER_TASK) {
        return Reply::Close;
    }
    let settings = MemberSettings::of(call, &request.group_id);
    let request = GroupRequest::StreamsGroupHeartbeat(request.into_owned());
    let coordinator = match group.and_then(|group| coordinator_of(call.node, &group)) {
        Ok(coordinator) => coordinator,
        Err(code) => return settings.respond(call, Some(request.refused(call.version(), code))),
    };
    let details = RequestDetails {
        rack_aware_tags: settings.rack_aware_tags.clone(),
        ..RequestDetails::default()
    };
    let pending = call_coordinator(call, &coordinator, request, details);
    answer_when_complete(call, vec![pending], move |call, answers| {
        settings.respond(call, replies_of(answers).into_iter().next())
    })
}

/// The settings of a group that are read for each heartbeat.
struct MemberSettings {
    task_offset_interval_ms: i32,
    acceptable_recovery_lag: i64,
    rack_aware_tags: Vec<String>,
}

impl MemberSettings {
    fn of(call: &Call<'_>, group: &str) -> Self {
        let (image, node) = (call.node.image(), call.node.config());
        let text = |name: &str| {
            let own = image.configs().group(group).and_then(|it| it.get(name));
            let own = own.map(|value| value.trim().to_owned());
            own.or_else(|| node.text(&format!("group.{name}")))
                .unwrap_or_default()
        };
        let tags = text("streams.rack.aware.assignment.tags");
        let tags = tags.split(',').map(str::trim).filter(|it| !it.is_empty());
        Self {
            task_offset_interval_ms: text("streams.task.offset.interval.ms")
                .parse()
                .unwrap_or_default(),
            acceptable_recovery_lag: text("streams.acceptable.recovery.lag")
                .parse()
                .unwrap_or_default(),
            rack_aware_tags: tags.map(str::to_owned).collect(),
        }
    }

    fn respond(&self, call: &Call<'_>, reply: Option<GroupReply>) -> Reply {
        let Some(GroupReply::StreamsGroupHeartbeat(mut response)) = reply else {
            return Reply::Close;
        };
        if response.error_code.is_none() && response.member_epoch >= 0 {
            response.task_offset_interval_ms = self.task_offset_interval_ms;
            response.acceptable_recovery_lag = self.acceptable_recovery_lag;
        }
        call.respond(response)
    }
}

pub(crate) fn update_description(
    call: &mut Call<'_>,
    request: StreamsGroupTopologyDescriptionUpdateRequest<'_>,
) -> Reply {
    let (error_code, message) = match admit_member(call, Protocol::Streams, &request.group_id, []) {
        Ok(_) => (
            ErrorCode::UNSUPPORTED_VERSION,
            Some("The broker has no streams group topology description plugin configured.".into()),
        ),
        Err(code) => (code, None),
    };
    call.respond(StreamsGroupTopologyDescriptionUpdateResponse {
        error_code,
        error_message: message,
        ..Default::default()
    })
}

describe_groups! {
    Streams: StreamsGroupDescribeRequest => StreamsGroupDescribeResponse, StreamsGroupDescribe, |group| {
        let parts = group.topology.iter().flat_map(|it| &it.subtopologies);
        parts.flatten().flat_map(|part| {
            let changelogs = part.state_changelog_topics.iter();
            let created = changelogs.chain(&part.repartition_source_topics);
            let named = part.source_topics.iter().chain(&part.repartition_sink_topics);
            named.chain(created.map(|topic| &topic.name))
        })
    }
}
