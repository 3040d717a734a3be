//! OffsetFetch (key 9), versions 1-10.
//!
//! KIPs: 320 (leader epochs), 447 (stable offsets), 516 (topic ids), 709 (several groups), 848. Up to version
//! 7 a request has one group, in the top-level fields.

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
};

use ottla_groups::{GroupReply, GroupRequest};
use ottla_metadata::{Image, state::ConfigKind};
use ottla_protocol::messages::{
    OffsetFetchRequest, OffsetFetchResponse,
    offset_fetch_request::{OffsetFetchRequestGroup, OffsetFetchRequestTopics},
    offset_fetch_response::{
        OffsetFetchResponseGroup, OffsetFetchResponsePartition, OffsetFetchResponsePartitions,
        OffsetFetchResponseTopic, OffsetFetchResponseTopics,
    },
};
use ottla_types::{ErrorCode, extensions::tags};

use crate::{
    admission::TopicKey,
    api::groups::{ask, coordinator_of},
    request::{Call, Reply, confirm_coordinators},
};

/// First version with several groups.
const GROUPS: i16 = 8;
/// First version with topic ids instead of names.
const BY_ID: i16 = 10;
/// First version with an error code for the group.
const GROUP_ERROR: i16 = 2;

/// The properties of a request that its response depends on.
#[derive(Debug)]
struct ResponseShape {
    /// For each group, the topics that were refused before the coordinator was called.
    refused: Vec<Vec<OffsetFetchResponseTopics<'static>>>,
    /// For each group, whether all of its offsets are asked for.
    wholes: Vec<bool>,
    /// The requested partitions by topic, only for versions without an error code for the group: they need
    /// the error at each partition.
    asked: Vec<(String, Vec<i32>)>,
    /// Whether the request asks for the facts behind the status of its groups.
    wants_status: bool,
}

pub(crate) fn handle(call: &mut Call<'_>, request: OffsetFetchRequest<'_>) -> Reply {
    let image = call.node.image();
    let mut shape = ResponseShape {
        refused: Vec::new(),
        wholes: Vec::new(),
        asked: Vec::new(),
        wants_status: request
            .groups
            .iter()
            .any(|it| it.unknown_tags.get(tags::GROUP_STATUS).is_some()),
    };
    let require_stable = request.require_stable;
    let mut groups = if call.version() >= GROUPS {
        // Removes repeated requests for all offsets of a group. Otherwise a small request could cause a very
        // large response.
        let mut wholes = BTreeSet::new();
        request
            .groups
            .into_iter()
            .filter(|group| group.topics.is_some() || wholes.insert(group.group_id.to_string()))
            .map(OffsetFetchRequestGroup::into_owned)
            .collect()
    } else {
        vec![only_group(call.version(), request, &mut shape)]
    };
    remove_repeated_partitions(&mut groups);
    let mut requests = Vec::new();
    for mut group in groups {
        let mut refused = Vec::new();
        if call.version() >= BY_ID {
            name_topics(&image, &mut group, &mut refused);
        }
        take_forbidden(call, &mut group, &mut refused);
        shape.refused.push(refused);
        shape.wholes.push(group.topics.is_none());
        requests.push((call.access().group(group.group_id.to_string()), group));
    }
    // A deposed coordinator lacks the latest commits, so a consumer would repeat records, or whole transactions.
    let node = call.node;
    let admitted = requests.iter().filter_map(|it| it.0.as_ref().ok());
    let coordinators = Vec::from_iter(admitted.filter_map(|it| coordinator_of(node, it).ok()));
    confirm_coordinators(call, coordinators, move |call, confirmed| {
        let requests = requests.into_iter().map(|(admitted, group)| {
            let admitted = admitted.and_then(|id| {
                // Consumers name their topics. Tools that ask for all offsets of a group do not wait for a swap.
                let mut topics = group.topics.iter().flatten();
                if !confirmed.includes(&*coordinator_of(call.node, &id)?) {
                    Err(ErrorCode::NOT_COORDINATOR)
                } else if topics.any(|it| call.awaits_swap_of(&it.name)) {
                    Err(ErrorCode::COORDINATOR_LOAD_IN_PROGRESS)
                } else {
                    Ok(id)
                }
            });
            let request = GroupRequest::OffsetFetch {
                group,
                require_stable,
            };
            (admitted, request)
        });
        let requests = Vec::from_iter(requests);
        ask(call, requests, |call, replies| {
            respond(call, replies, shape)
        })
    })
}

/// Keeps the first mention of each partition of a group. Each answer can have kilobytes of metadata.
fn remove_repeated_partitions(groups: &mut [OffsetFetchRequestGroup<'static>]) {
    let mut known = BTreeMap::<_, BTreeSet<i32>>::new();
    for group in groups {
        for topic in group.topics.iter_mut().flatten() {
            let known = known
                .entry((&*group.group_id, &*topic.name, topic.topic_id))
                .or_default();
            topic.partition_indexes.retain(|index| known.insert(*index));
        }
    }
}

fn only_group(
    version: i16,
    request: OffsetFetchRequest<'_>,
    shape: &mut ResponseShape,
) -> OffsetFetchRequestGroup<'static> {
    let topics = request.topics.map(|topics| {
        topics
            .into_iter()
            .map(|topic| {
                if version < GROUP_ERROR {
                    shape
                        .asked
                        .push((topic.name.to_string(), topic.partition_indexes.clone()));
                }
                OffsetFetchRequestTopics {
                    name: Cow::Owned(topic.name.to_string()),
                    partition_indexes: topic.partition_indexes,
                    ..OffsetFetchRequestTopics::default()
                }
            })
            .collect()
    });
    OffsetFetchRequestGroup {
        group_id: Cow::Owned(request.group_id.to_string()),
        topics,
        ..OffsetFetchRequestGroup::default()
    }
}

/// Sets the topic names for the ids of a request. Topics with unknown ids are moved to `refused`.
fn name_topics(
    image: &Image,
    group: &mut OffsetFetchRequestGroup<'static>,
    refused: &mut Vec<OffsetFetchResponseTopics<'static>>,
) {
    let Some(topics) = &mut group.topics else {
        return;
    };
    topics.retain_mut(|topic| match image.topics().by_id(topic.topic_id) {
        Some(found) => {
            topic.name = Cow::Owned(found.name.to_string());
            true
        }
        None => {
            refused.push(refuse(topic, ErrorCode::UNKNOWN_TOPIC_ID));
            false
        }
    });
}

/// Moves the topics that the client may not describe to `refused`.
fn take_forbidden(
    call: &Call<'_>,
    group: &mut OffsetFetchRequestGroup<'static>,
    refused: &mut Vec<OffsetFetchResponseTopics<'static>>,
) {
    let topics = group.topics.iter_mut();
    topics.for_each(|topics| {
        topics.retain(
            |topic| match call.access().topic(TopicKey::Name(&topic.name)) {
                Ok(_) => true,
                Err(error_code) => {
                    refused.push(refuse(topic, error_code));
                    false
                }
            },
        );
    });
}

fn refuse(
    topic: &OffsetFetchRequestTopics<'static>,
    error_code: ErrorCode,
) -> OffsetFetchResponseTopics<'static> {
    let partition = |index: &i32| OffsetFetchResponsePartitions {
        partition_index: *index,
        committed_offset: -1,
        metadata: Some(Cow::Borrowed("")),
        error_code,
        ..OffsetFetchResponsePartitions::default()
    };
    OffsetFetchResponseTopics {
        name: topic.name.clone(),
        topic_id: topic.topic_id,
        partitions: topic.partition_indexes.iter().map(partition).collect(),
        ..OffsetFetchResponseTopics::default()
    }
}

/// Answers with the coordinators' replies, in the format of the request's version.
fn respond(call: &Call<'_>, replies: Vec<GroupReply>, shape: ResponseShape) -> Reply {
    let image = call.node.image();
    let groups = replies.into_iter().filter_map(|reply| match reply {
        GroupReply::OffsetFetch(group) => Some(group),
        _ => None,
    });
    let groups = groups.zip(shape.refused).zip(shape.wholes);
    let mut groups = groups.map(|((mut group, refused), is_whole)| {
        let access = call.access().probing();
        // The reply to a request for all topics may have some that the client may not describe.
        let is_visible = |name: &str| access.topic(TopicKey::Name(name)).is_ok();
        let count = group.topics.len();
        group.topics.retain(|topic| is_visible(&topic.name));
        if shape.wants_status && group.error_code.is_none() {
            let mut status = vec![
                u8::from(is_batch_job(&image, &group.group_id)),
                u8::from(group.topics.len() < count),
            ];
            let of_coordinator = std::mem::take(&mut group.unknown_tags);
            status.extend(of_coordinator.get(tags::GROUP_STATUS).unwrap_or_default());
            group.unknown_tags.push(tags::GROUP_STATUS, &status);
        }
        if call.version() >= BY_ID && is_whole {
            identify_topics(&image, &mut group);
        }
        if group.error_code.is_none() {
            group.topics.extend(refused);
        }
        group
    });
    if call.version() >= GROUPS {
        let response = OffsetFetchResponse {
            groups: groups.collect(),
            ..OffsetFetchResponse::default()
        };
        return call.respond(response);
    }
    let group = groups.next().unwrap_or_default();
    let error_code = group.error_code;
    let topics = if !error_code.is_none() && call.version() < GROUP_ERROR {
        shape
            .asked
            .into_iter()
            .map(|(name, asked)| refused(name, &asked, error_code))
            .collect()
    } else {
        group.topics.into_iter().map(plain_topic).collect()
    };
    let response = OffsetFetchResponse {
        topics,
        error_code,
        ..OffsetFetchResponse::default()
    };
    call.respond(response)
}

fn is_batch_job(image: &Image, group: &str) -> bool {
    let settings = image.configs().of(ConfigKind::GROUP, group);
    let value = settings.and_then(|it| it.get("ottla.consumer.batch.job"));
    value.is_some_and(|it| it.trim().eq_ignore_ascii_case("true"))
}

/// Sets the topic ids, since the coordinator may know older topics. Topics that were deleted meanwhile are left out.
fn identify_topics(image: &Image, group: &mut OffsetFetchResponseGroup<'static>) {
    group.topics.retain_mut(|topic| {
        topic.topic_id = image.topics().id_of(&topic.name).unwrap_or_default();
        !topic.topic_id.is_zero()
    });
}

fn refused(
    name: String,
    asked: &[i32],
    error_code: ErrorCode,
) -> OffsetFetchResponseTopic<'static> {
    OffsetFetchResponseTopic {
        name: Cow::Owned(name),
        partitions: asked
            .iter()
            .map(|index| OffsetFetchResponsePartition {
                partition_index: *index,
                committed_offset: -1,
                metadata: Some(Cow::Borrowed("")),
                error_code,
                ..OffsetFetchResponsePartition::default()
            })
            .collect(),
        ..OffsetFetchResponseTopic::default()
    }
}

fn plain_topic(topic: OffsetFetchResponseTopics<'static>) -> OffsetFetchResponseTopic<'static> {
    OffsetFetchResponseTopic {
        name: topic.name,
        partitions: topic
            .partitions
            .into_iter()
            .map(|partition| OffsetFetchResponsePartition {
                partition_index: partition.partition_index,
                committed_offset: partition.committed_offset,
                committed_leader_epoch: partition.committed_leader_epoch,
                metadata: partition.metadata,
                error_code: partition.error_code,
                ..OffsetFetchResponsePartition::default()
            })
            .collect(),
        ..OffsetFetchResponseTopic::default()
    }
}
