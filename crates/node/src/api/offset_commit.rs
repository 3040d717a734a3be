//! OffsetCommit (key 8), versions 2-10.
//!
//! KIPs: 320 (leader epochs), 345 (static members), 516 (topic ids), 848 (member epochs). Topics and
//! partitions that do not exist are refused here, so the coordinator gets only existing ones.

use std::{borrow::Cow, collections::BTreeMap};

use ottla_groups::{GroupReply, GroupRequest};
use ottla_metadata::{ConfigKind, Image};
use ottla_protocol::messages::{
    OffsetCommitRequest, OffsetCommitResponse,
    offset_commit_request::OffsetCommitRequestTopic,
    offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic},
};
use ottla_types::{
    ErrorCode, PartitionIndex,
    cluster_mirror::{CLIENT_ID, MirrorState, STATE},
};

use crate::{
    admission::TopicKey,
    api::groups::ask,
    request::{Call, Reply},
};

/// The partitions of a topic that were refused before the coordinator was called.
type RefusedTopic = OffsetCommitResponseTopic<'static>;

/// First version with topic ids instead of names.
const BY_ID: i16 = 10;

pub(crate) fn handle(call: &mut Call<'_>, request: OffsetCommitRequest<'_>) -> Reply {
    let mut request = request.into_owned();
    let group = call.access().group(request.group_id.to_string());
    if group.is_err() {
        let question = (group, GroupRequest::OffsetCommit(request));
        return ask(call, vec![question], |call, replies| {
            respond(call, replies, Vec::new())
        });
    }
    let image = call.node.image();
    let mut refused = Vec::new();
    let mut known = Vec::new();
    for topic in std::mem::take(&mut request.topics) {
        split(call, &image, topic, &mut known, &mut refused);
    }
    let nothing_left = known.is_empty() && !refused.is_empty();
    request.topics = known;
    if nothing_left {
        return respond(call, Vec::new(), refused);
    }
    let question = (group, GroupRequest::OffsetCommit(request));
    ask(call, vec![question], |call, replies| {
        respond(call, replies, refused)
    })
}

/// Adds the existing partitions of a topic to `known`. Adds errors to `refused` for those that do not exist
/// or that the client may not read.
fn split(
    call: &Call<'_>,
    image: &Image,
    mut topic: OffsetCommitRequestTopic<'static>,
    known: &mut Vec<OffsetCommitRequestTopic<'static>>,
    refused: &mut Vec<RefusedTopic>,
) {
    let (key, found, unknown) = if call.version() >= BY_ID {
        let found = image.topics().by_id(topic.topic_id);
        let unknown = match found {
            None => ErrorCode::UNKNOWN_TOPIC_ID,
            Some(_) => ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        };
        (TopicKey::Id(topic.topic_id), found, unknown)
    } else {
        let found = image.topics().by_name(&topic.name);
        let unknown = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
        (TopicKey::Name(&topic.name), found, unknown)
    };
    // If the client may not read the topic, it is handled as if it did not exist.
    let (found, unknown) = match call.access().topic(key) {
        Ok(_) if found.is_some_and(|it| is_late_for_link(call, image, &it.name)) => {
            (None, ErrorCode::POLICY_VIOLATION)
        }
        Ok(_) => (found, unknown),
        Err(refusal) => (None, refusal),
    };
    let exists =
        |index: i32| found.is_some_and(|topic| topic.partition(PartitionIndex(index)).is_some());
    let missing: Vec<OffsetCommitResponsePartition<'static>> = topic
        .partitions
        .iter()
        .filter(|partition| !exists(partition.partition_index))
        .map(|partition| OffsetCommitResponsePartition {
            partition_index: partition.partition_index,
            error_code: unknown,
            ..OffsetCommitResponsePartition::default()
        })
        .collect();
    topic
        .partitions
        .retain(|partition| exists(partition.partition_index));
    if let Some(found) = found {
        topic.name = Cow::Owned(found.name.to_string());
        topic.topic_id = found.id;
    }
    if !missing.is_empty() {
        refused.push(OffsetCommitResponseTopic {
            name: topic.name.clone(),
            topic_id: topic.topic_id,
            partitions: missing,
            ..OffsetCommitResponseTopic::default()
        });
    }
    if !topic.partitions.is_empty() {
        known.push(topic);
    }
}

/// Whether a link sets an offset in a topic that is no longer a copy. That must not move a group after the switch.
pub(super) fn is_late_for_link(call: &Call<'_>, image: &Image, topic: &str) -> bool {
    let state = || image.configs().value(ConfigKind::TOPIC, topic, STATE);
    call.client_id == CLIENT_ID && state().map(MirrorState::named) != Some(MirrorState::Copy)
}

/// Answers with the coordinator's reply and the refused partitions, with one entry for each topic.
fn respond(call: &Call<'_>, replies: Vec<GroupReply>, refused: Vec<RefusedTopic>) -> Reply {
    let answered = replies.into_iter().filter_map(|reply| match reply {
        GroupReply::OffsetCommit(part) => Some(part.topics),
        _ => None,
    });
    let mut places = BTreeMap::new();
    let mut topics: Vec<RefusedTopic> = Vec::new();
    for topic in refused.into_iter().chain(answered.flatten()) {
        let place = *places
            .entry((topic.name.clone(), topic.topic_id))
            .or_insert(topics.len());
        match topics.get_mut(place) {
            Some(known) => known.partitions.extend(topic.partitions),
            None => topics.push(topic),
        }
    }
    call.respond(OffsetCommitResponse {
        topics,
        ..OffsetCommitResponse::default()
    })
}
