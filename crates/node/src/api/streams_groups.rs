//! Groups of Kafka Streams: StreamsGroupHeartbeat (key 88), version 0, and StreamsGroupDescribe (key 89), version 0.
//!
//! KIPs: 1071.

use ottla_groups::{GroupReply, GroupRequest};
use ottla_metadata::check_topic_name;
use ottla_protocol::messages::{
    StreamsGroupDescribeRequest, StreamsGroupDescribeResponse, StreamsGroupHeartbeatRequest,
};
use ottla_types::ErrorCode;

use crate::{
    admission::Resource,
    api::{
        groups::ask_one,
        newer_groups::{Protocol, admit_member, describe_groups},
    },
    request::{Call, Reply},
    topics::is_internal_topic,
};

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
    let is_invalid = topics
        .clone()
        .any(|name| is_internal_topic(name) || check_topic_name(name).is_err());
    // As in Apache Kafka, an invalid topology comes before the rights on its topics.
    let group = match admit_member(call, Protocol::Streams, &request.group_id, topics) {
        Err(ErrorCode::TOPIC_AUTHORIZATION_FAILED) if is_invalid => {
            Err(ErrorCode::STREAMS_INVALID_TOPOLOGY)
        }
        group => group,
    };
    let request = GroupRequest::StreamsGroupHeartbeat(request.into_owned());
    ask_one(call, group, request)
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
