//! The checks of a StreamsGroupHeartbeat that do not depend on the group.

use std::collections::BTreeSet;

use ottla_protocol::messages::{
    StreamsGroupHeartbeatRequest,
    streams_group_heartbeat_request::{Subtopology, Topology},
};
use ottla_types::{ErrorCode, system_topics::is_kafka_internal};

use crate::{
    epochs::{JOIN, LEAVE_STATIC},
    refusals::{Refusal, is_blank, shortened},
};

const TOPIC_NAME_LENGTH_MAX: usize = 249;

pub(crate) fn check_form(request: &StreamsGroupHeartbeatRequest<'static>) -> Result<(), Refusal> {
    let invalid = |message| Refusal::new(ErrorCode::STREAMS_INVALID_TOPOLOGY, message);
    let topology = request.topology.as_ref();
    if let Some(message) = topology.and_then(find_invalid_topics) {
        return Err(invalid(message));
    }
    check_fields(request)?;
    let subtopologies = topology
        .into_iter()
        .flat_map(|topology| &topology.subtopologies);
    let mut changelogs = subtopologies.flat_map(|part| &part.state_changelog_topics);
    match changelogs.find(|topic| topic.partitions != 0) {
        None => Ok(()),
        Some(topic) => Err(invalid(format!(
            "Changelog topic {} must have an undefined partition count, but it is set to {}.",
            topic.name, topic.partitions
        ))),
    }
}

/// The error message for a topology that has internal topics of Kafka, or invalid topic names.
#[must_use]
pub fn find_invalid_topics(topology: &Topology<'_>) -> Option<String> {
    let list = |is_fault: fn(&str) -> bool| {
        let mut listed = BTreeSet::new();
        let names = topology.subtopologies.iter().flat_map(topic_names);
        let names = Vec::from_iter(names.filter(|name| is_fault(name) && listed.insert(*name)));
        (!names.is_empty()).then(|| names.join(","))
    };
    let message = match list(is_kafka_internal) {
        Some(names) => format!(
            "Use of Kafka internal topics {names} in a Kafka Streams topology is prohibited."
        ),
        None => format!(
            "Topic names {} are not valid topic names.",
            list(is_invalid_name)?
        ),
    };
    Some(shortened(message))
}

fn is_invalid_name(name: &str) -> bool {
    let is_legal = |c: char| c.is_ascii_alphanumeric() || "._-".contains(c);
    !(1..=TOPIC_NAME_LENGTH_MAX).contains(&name.len())
        || name == "."
        || name == ".."
        || !name.chars().all(is_legal)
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

fn check_fields(request: &StreamsGroupHeartbeatRequest<'static>) -> Result<(), Refusal> {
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
    Refusal::check(&[
        (
            has_regex,
            "Regular expressions for source topics are not supported yet.",
        ),
        (is_blank(&request.member_id), "MemberId can't be empty."),
        (is_blank(&request.group_id), "GroupId can't be empty."),
        (
            request.instance_id.as_deref().is_some_and(is_blank),
            "InstanceId can't be empty.",
        ),
        (
            request.rack_id.as_deref().is_some_and(is_blank),
            "RackId can't be empty.",
        ),
    ])?;
    if epoch < LEAVE_STATIC {
        return Err(Refusal::invalid(format!(
            "MemberEpoch is {epoch}, but must be greater than or equal to -2."
        )));
    }
    let [has_active, has_standby, has_warmup] =
        lists.map(|list| epoch == JOIN && !list.as_ref().is_some_and(Vec::is_empty));
    Refusal::check(&[
        (
            epoch == LEAVE_STATIC && request.instance_id.is_none(),
            "InstanceId can't be null.",
        ),
        (
            epoch == JOIN && request.rebalance_timeout_ms == -1,
            "RebalanceTimeoutMs must be provided in first request.",
        ),
        (has_active, "ActiveTasks must be empty when (re-)joining."),
        (has_standby, "StandbyTasks must be empty when (re-)joining."),
        (has_warmup, "WarmupTasks must be empty when (re-)joining."),
        (
            epoch == JOIN && request.topology.is_none(),
            "Topology must be non-null when (re-)joining.",
        ),
        (
            lists.iter().any(|list| list.is_some()) && lists.iter().any(|list| list.is_none()),
            "If one task-type is non-null, all must be non-null.",
        ),
        (
            epoch != JOIN && request.topology.is_some(),
            "Topology can only be provided when (re-)joining.",
        ),
    ])
}
