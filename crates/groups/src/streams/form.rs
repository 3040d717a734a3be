//! The checks of a StreamsGroupHeartbeat that do not depend on the group.

use ottla_protocol::messages::{
    StreamsGroupHeartbeatRequest,
    streams_group_heartbeat_request::{Subtopology, Topology},
};
use ottla_types::{ErrorCode, system_topics::is_kafka_internal};

use crate::{
    epochs::{JOIN, LEAVE_STATIC},
    refusals::Refusal,
};

const TOPIC_NAME_LENGTH_MAX: usize = 249;

pub(crate) fn check_form(request: &StreamsGroupHeartbeatRequest<'static>) -> Result<(), Refusal> {
    let topology = request.topology.as_ref();
    topology.map_or(Ok(()), check_topic_names)?;
    if let Some(fault) = find_fault(request) {
        return Err(Refusal::new(ErrorCode::INVALID_REQUEST, fault));
    }
    let subtopologies = topology
        .into_iter()
        .flat_map(|topology| &topology.subtopologies);
    let mut changelogs = subtopologies.flat_map(|part| &part.state_changelog_topics);
    match changelogs.find(|topic| topic.partitions != 0) {
        None => Ok(()),
        Some(topic) => {
            let message = format!(
                "the changelog {} has a fixed number of partitions",
                topic.name
            );
            Err(Refusal::new(ErrorCode::STREAMS_INVALID_TOPOLOGY, message))
        }
    }
}

fn check_topic_names(topology: &Topology<'_>) -> Result<(), Refusal> {
    let mut names = topology.subtopologies.iter().flat_map(topic_names);
    let is_legal = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    let is_fault = |name: &str| {
        let has_valid_length = (1..=TOPIC_NAME_LENGTH_MAX).contains(&name.len());
        let is_valid =
            has_valid_length && name != "." && name != ".." && name.chars().all(is_legal);
        !is_valid || is_kafka_internal(name)
    };
    match names.find(|name| is_fault(name)) {
        None => Ok(()),
        Some(name) => {
            let message = format!("an application may not use the topic \"{name}\"");
            Err(Refusal::new(ErrorCode::STREAMS_INVALID_TOPOLOGY, message))
        }
    }
}

fn topic_names<'a>(part: &'a Subtopology<'_>) -> impl Iterator<Item = &'a str> {
    let names = part
        .source_topics
        .iter()
        .chain(&part.repartition_sink_topics);
    let internal = part.repartition_source_topics.iter();
    let internal = internal.chain(&part.state_changelog_topics);
    names
        .map(|name| &**name)
        .chain(internal.map(|topic| &*topic.name))
}

fn find_fault(request: &StreamsGroupHeartbeatRequest<'static>) -> Option<&'static str> {
    let epoch = request.member_epoch;
    let lists = [
        &request.active_tasks,
        &request.standby_tasks,
        &request.warmup_tasks,
    ];
    let has_regex = request.topology.as_ref().is_some_and(|topology| {
        let mut parts = topology.subtopologies.iter();
        parts.any(|part| !part.source_topic_regex.is_empty())
    });
    let faults = [
        (has_regex, "SourceTopicRegex is not supported"),
        (request.group_id.is_empty(), "GroupId is empty"),
        (request.member_id.is_empty(), "MemberId is empty"),
        (
            request.instance_id.as_deref() == Some(""),
            "InstanceId is empty",
        ),
        (request.rack_id.as_deref() == Some(""), "RackId is empty"),
        (epoch < LEAVE_STATIC, "MemberEpoch is below -2"),
        (
            epoch == LEAVE_STATIC && request.instance_id.is_none(),
            "a member that leaves with MemberEpoch -2 must have an InstanceId",
        ),
        (
            epoch == JOIN && request.rebalance_timeout_ms == -1,
            "a member that joins must have a RebalanceTimeoutMs",
        ),
        (
            epoch == JOIN && request.topology.is_none(),
            "a member that joins must have a Topology",
        ),
        (
            epoch != JOIN && request.topology.is_some(),
            "only a member that joins may have a Topology",
        ),
        (
            epoch == JOIN
                && !lists
                    .iter()
                    .all(|list| list.as_ref().is_some_and(Vec::is_empty)),
            "a member that joins must have empty lists of tasks",
        ),
        (
            lists.iter().any(|list| list.is_some()) && lists.iter().any(|list| list.is_none()),
            "either all lists of tasks must be there or none",
        ),
    ];
    let fault = faults.into_iter().find(|(is_fault, _)| *is_fault);
    fault.map(|(_, message)| message)
}
