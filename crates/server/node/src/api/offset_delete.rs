//! OffsetDelete (key 47), version 0: deletes committed offsets of a group.
//!
//! KIPs: 496. Topics and partitions that do not exist are refused here, so the coordinator gets only existing
//! ones.

use std::{borrow::Cow, collections::BTreeMap};

use ottla_groups::{GroupReply, GroupRequest};
use ottla_metadata::Image;
use ottla_protocol::messages::{
    OffsetDeleteRequest,
    offset_delete_request::OffsetDeleteRequestTopic,
    offset_delete_response::{OffsetDeleteResponsePartition, OffsetDeleteResponseTopic},
};
use ottla_types::{ErrorCode, PartitionIndex};

use crate::{
    admission::TopicKey,
    api::groups::ask,
    request::{Call, Reply},
};

pub(crate) fn handle(call: &mut Call<'_>, request: OffsetDeleteRequest<'_>) -> Reply {
    let image = call.node.image();
    let mut request = request.into_owned();
    let mut refused = Vec::new();
    for topic in &mut request.topics {
        refused.extend(take_unknown(call, &image, topic));
    }
    request.topics.retain(|topic| !topic.partitions.is_empty());
    let group = call.access().group(request.group_id.to_string());
    let question = (group, GroupRequest::OffsetDelete(request));
    ask(call, vec![question], |call, replies| {
        respond(call, replies, refused)
    })
}

/// Removes the partitions from a topic that do not exist or that the client may not read. Returns their
/// errors.
fn take_unknown(
    call: &Call<'_>,
    image: &Image,
    topic: &mut OffsetDeleteRequestTopic<'static>,
) -> Option<OffsetDeleteResponseTopic<'static>> {
    let (found, error_code) = match call.access().topic(TopicKey::Name(&topic.name)) {
        Ok(_) => (
            image.topics().by_name(&topic.name),
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        ),
        Err(refusal) => (None, refusal),
    };
    let is_known = |index| found.is_some_and(|it| it.partition(PartitionIndex(index)).is_some());
    let (known, unknown): (Vec<_>, Vec<_>) = std::mem::take(&mut topic.partitions)
        .into_iter()
        .partition(|partition| is_known(partition.partition_index));
    topic.partitions = known;
    if unknown.is_empty() {
        return None;
    }
    Some(OffsetDeleteResponseTopic {
        name: Cow::Owned(topic.name.to_string()),
        partitions: unknown
            .into_iter()
            .map(|partition| OffsetDeleteResponsePartition {
                partition_index: partition.partition_index,
                error_code,
            })
            .collect(),
    })
}

/// Answers with the coordinator's reply. Unless that is an error for the whole request, the refused
/// partitions are added.
fn respond(
    call: &Call<'_>,
    replies: Vec<GroupReply>,
    refused: Vec<OffsetDeleteResponseTopic<'static>>,
) -> Reply {
    let Some(GroupReply::OffsetDelete(mut response)) = replies.into_iter().next() else {
        return Reply::Close;
    };
    if response.error_code.is_none() {
        let named =
            |(at, topic): (usize, &OffsetDeleteResponseTopic<'_>)| (topic.name.to_string(), at);
        let answered: BTreeMap<String, usize> =
            response.topics.iter().enumerate().map(named).collect();
        for topic in refused {
            let at = answered.get(&*topic.name);
            match at.and_then(|at| response.topics.get_mut(*at)) {
                Some(known) => known.partitions.extend(topic.partitions),
                None => response.topics.push(topic),
            }
        }
    }
    call.respond(response)
}
