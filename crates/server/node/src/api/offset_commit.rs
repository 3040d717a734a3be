//! OffsetCommit (key 8), versions 2-10.
//!
//! KIPs: 320 (leader epochs), 345 (static members), 516 (topic ids), 848 (member epochs). Topics and
//! partitions that do not exist are refused here, so the coordinator gets only existing ones.
//!
//! With the tag `FORCED_RESET`, the request resets a group that has members, and takes effect for all partitions or none.

use std::{borrow::Cow, collections::BTreeMap};

use ottla_groups::{GroupReply, GroupRequest, broker::starts_forced_reset};
use ottla_metadata::{Image, state::ConfigKind};
use ottla_protocol::messages::{
    OffsetCommitRequest, OffsetCommitResponse,
    offset_commit_request::OffsetCommitRequestTopic,
    offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic},
};
use ottla_types::{
    ErrorCode, PartitionIndex,
    cluster_mirror::{CLIENT_ID, MirrorState, STATE},
    extensions::tags,
};

use crate::{
    admission::{Operation, Resource, TopicKey},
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
    let is_forced = request.unknown_tags.get(tags::FORCED_RESET).is_some();
    let group = group.and_then(|group| {
        if is_forced {
            check_forced(call, &request.group_id)?;
        }
        Ok(group)
    });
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
    let nothing_left = (is_forced || known.is_empty()) && !refused.is_empty();
    request.topics = known;
    if nothing_left {
        return respond(call, Vec::new(), refused);
    }
    if starts_forced_reset(&request) {
        call.access().log_changes(|| {
            [format!(
                "force a reset of the offsets of group {}",
                request.group_id
            )]
        });
    }
    let question = (group, GroupRequest::OffsetCommit(request));
    ask(call, vec![question], |call, replies| {
        respond(call, replies, refused)
    })
}

/// A forced reset removes members, so it needs the right to delete the group. A link must never disturb consumers.
fn check_forced(call: &Call<'_>, group: &str) -> Result<(), ErrorCode> {
    if !call
        .access()
        .allows(Operation::Delete, Resource::Group(group))
    {
        Err(ErrorCode::GROUP_AUTHORIZATION_FAILED)
    } else if call.client_id == CLIENT_ID {
        Err(ErrorCode::POLICY_VIOLATION)
    } else {
        Ok(())
    }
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
    let answered = replies.into_iter().find_map(|reply| match reply {
        GroupReply::OffsetCommit(response) => Some(response),
        _ => None,
    });
    let answered = answered.unwrap_or_default();
    let mut places = BTreeMap::new();
    let mut topics: Vec<RefusedTopic> = Vec::new();
    for topic in refused.into_iter().chain(answered.topics) {
        let place = *places
            .entry((topic.name.clone(), topic.topic_id))
            .or_insert(topics.len());
        match topics.get_mut(place) {
            Some(known) => known.partitions.extend(topic.partitions),
            None => topics.push(topic),
        }
    }
    call.respond(OffsetCommitResponse { topics, ..answered })
}
