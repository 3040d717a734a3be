//! The start offsets of share groups: DescribeShareGroupOffsets (key 90), versions 0-1, AlterShareGroupOffsets (key 91),
//! version 0, and DeleteShareGroupOffsets (key 92), version 0.
//!
//! KIPs: 932, 1226 (lag). The group coordinator knows the partitions of a group, and changes the offsets. Where a partition
//! starts is asked from its share coordinator, and where its log ends, from its leader.

use std::{borrow::Cow, collections::BTreeSet, sync::Arc};

use ottla_groups::{GroupReply, GroupRequest};
use ottla_protocol::messages::{
    AlterShareGroupOffsetsRequest, DeleteShareGroupOffsetsRequest,
    DescribeShareGroupOffsetsRequest, DescribeShareGroupOffsetsResponse,
    alter_share_group_offsets_response::{
        AlterShareGroupOffsetsResponsePartition, AlterShareGroupOffsetsResponseTopic,
    },
    delete_share_group_offsets_response::DeleteShareGroupOffsetsResponseTopic,
    describe_share_group_offsets_response::{
        DescribeShareGroupOffsetsResponseGroup, DescribeShareGroupOffsetsResponsePartition,
        DescribeShareGroupOffsetsResponseTopic,
    },
};
use ottla_shares::{Reply as StateReply, Request, SharePartitionKey, StateSummary};
use ottla_types::{ErrorCode, Mono, Offset, PartitionIndex, RequestToken, TopicId, TopicPartition};

use crate::{
    admission::{Admitted, TopicKey},
    api::{groups::ask, offset_commit::is_late_for_link},
    messages::{EndOffsetQuestion, Message, Receiver, ReplyCollector, StateRequest, StateSender},
    node::Node,
    partitions::Output,
    request::{Call, Reply, WaitingRequest},
};

/// Where the topic of a partition does not exist, or the state was never initialized.
const UNKNOWN: i64 = -1;

pub(crate) fn describe(
    call: &mut Call<'_>,
    request: DescribeShareGroupOffsetsRequest<'_>,
) -> Reply {
    let mut refused = Vec::new();
    let mut requests = Vec::new();
    // Asked for all partitions, a group is described once. Otherwise a small request could cause a very large response.
    let mut wholes = BTreeSet::new();
    let mut groups = request.into_owned().groups;
    groups.retain(|group| group.topics.is_some() || wholes.insert(group.group_id.clone()));
    for mut group in groups {
        let mut refused_topics = Vec::new();
        if let Some(topics) = &mut group.topics {
            topics.retain(|topic| {
                let access = call.access().topic(TopicKey::Name(&topic.topic_name));
                let Err(error_code) = access else {
                    return true;
                };
                let partitions = topic.partitions.iter();
                let partitions =
                    partitions.map(|index| DescribeShareGroupOffsetsResponsePartition {
                        partition_index: *index,
                        start_offset: UNKNOWN,
                        lag: UNKNOWN,
                        error_code,
                        ..DescribeShareGroupOffsetsResponsePartition::default()
                    });
                refused_topics.push(DescribeShareGroupOffsetsResponseTopic {
                    topic_name: topic.topic_name.clone(),
                    partitions: partitions.collect(),
                    ..DescribeShareGroupOffsetsResponseTopic::default()
                });
                false
            });
        }
        refused.push(refused_topics);
        let id = admit_group(call, &group.group_id);
        requests.push((id, GroupRequest::DescribeShareGroupOffsets(group)));
    }
    ask(call, requests, |call, replies| {
        let groups = replies.into_iter().filter_map(|reply| match reply {
            GroupReply::DescribeShareGroupOffsets(group) => Some(group),
            _ => None,
        });
        let groups = groups.zip(refused).collect();
        look_up(call, groups)
    })
}

/// Checks that there are share groups, and that the client may use this one.
fn admit_group(call: &Call<'_>, group: &str) -> Result<Admitted<String>, ErrorCode> {
    if call.node.image().features().level("share.version") < 1 {
        return Err(ErrorCode::UNSUPPORTED_VERSION);
    }
    call.access().group(group.to_owned())
}

/// A group of the response, and its topics that the client may not describe.
type Described = (
    DescribeShareGroupOffsetsResponseGroup<'static>,
    Vec<DescribeShareGroupOffsetsResponseTopic<'static>>,
);

/// Asks for the offsets of all partitions in the response.
fn look_up(call: &mut Call<'_>, mut groups: Vec<Described>) -> Reply {
    let image = call.node.image();
    let mut asked = BTreeSet::new();
    for (group, _) in &mut groups {
        group.topics.retain(|topic| {
            let access = call.access().probing();
            access.topic(TopicKey::Name(&topic.topic_name)).is_ok()
        });
        let id: Arc<str> = group.group_id.as_ref().into();
        for topic in &group.topics {
            let Some(known) = image.topics().by_id(topic.topic_id) else {
                continue;
            };
            let indexes = topic.partitions.iter();
            let indexes = indexes.map(|partition| PartitionIndex(partition.partition_index));
            let indexes = indexes.filter(|index| known.partition(*index).is_some());
            asked.extend(indexes.map(|partition| {
                let key = SharePartitionKey {
                    group: Arc::clone(&id),
                    topic_id: topic.topic_id,
                    partition,
                };
                let topic = Arc::clone(&known.name);
                (key, TopicPartition { topic, partition })
            }));
        }
    }
    let missing = asked.len() * 2;
    let state = DescribeState {
        groups,
        answers: ReplyCollector::new(missing, Receiver::Request(call.token)),
    };
    for (key, partition) in asked {
        let asker = Arc::clone(&state.answers);
        let question = EndOffsetQuestion {
            topic_id: key.topic_id,
            partition,
            asker: Arc::clone(&asker),
        };
        let summary = StateRequest {
            request: Request::Summary { key },
            sender: StateSender::OneOf(asker),
        };
        let messages = [Message::end_offset(question), Message::share_state(summary)];
        call.out.extend(messages.map(Output::Message));
    }
    finish_or_park(call, state)
}

/// A request that waits for the offsets of its partitions.
#[derive(Debug)]
struct DescribeState {
    groups: Vec<Described>,
    answers: Arc<ReplyCollector>,
}

fn finish_or_park(call: &Call<'_>, state: DescribeState) -> Reply {
    if !state.answers.is_complete() {
        return call.park(None, Box::new(state));
    }
    let answers = state.answers;
    let groups = state.groups.into_iter().map(|(mut group, refused)| {
        let id: Arc<str> = group.group_id.as_ref().into();
        for topic in &mut group.topics {
            for partition in &mut topic.partitions {
                fill_in(partition, topic.topic_id, &id, &answers);
            }
        }
        if group.error_code.is_none() {
            group.topics.extend(refused);
        }
        for partition in group.topics.iter_mut().flat_map(|it| &mut it.partitions) {
            explain(partition.error_code, &mut partition.error_message);
        }
        group
    });
    call.respond(DescribeShareGroupOffsetsResponse {
        groups: groups.collect(),
        ..DescribeShareGroupOffsetsResponse::default()
    })
}

fn fill_in(
    partition: &mut DescribeShareGroupOffsetsResponsePartition<'static>,
    topic_id: TopicId,
    group: &Arc<str>,
    answers: &ReplyCollector,
) {
    (partition.start_offset, partition.lag) = (UNKNOWN, UNKNOWN);
    let key = SharePartitionKey {
        group: Arc::clone(group),
        topic_id,
        partition: PartitionIndex(partition.partition_index),
    };
    let summary = match answers.state(&key) {
        Some(StateReply::Summary(summary)) => summary,
        Some(other) => {
            partition.error_code = other.error_code();
            return;
        }
        None if topic_id != TopicId::ZERO => {
            partition.error_code = ErrorCode::UNKNOWN_TOPIC_OR_PARTITION;
            return;
        }
        None => return,
    };
    partition.leader_epoch = summary.leader_epoch.0.max(0);
    if summary.start_offset == Offset::NONE {
        return;
    }
    match answers.end_offset((topic_id, key.partition)) {
        Some(Ok(end)) => {
            partition.start_offset = summary.start_offset.0;
            partition.lag = lag(&summary, end);
        }
        Some(Err(code)) => partition.error_code = code,
        None => {}
    }
}

/// The number of records that are not delivered completely.
fn lag(summary: &StateSummary, end: Offset) -> i64 {
    if summary.delivery_complete_count < 0 {
        return UNKNOWN;
    }
    // Clients can set any start offset.
    let complete = i64::from(summary.delivery_complete_count);
    let behind = end.0.saturating_sub(summary.start_offset.0);
    behind.saturating_sub(complete)
}

impl WaitingRequest for DescribeState {
    fn resume(self: Box<Self>, call: &mut Call<'_>, _: Mono) -> Reply {
        finish_or_park(call, *self)
    }

    fn cancel(self: Box<Self>, _: &Node, _: RequestToken) {}
}

pub(crate) fn alter(call: &mut Call<'_>, request: AlterShareGroupOffsetsRequest<'_>) -> Reply {
    let mut request = request.into_owned();
    let mut refused = Vec::new();
    request.topics.retain(|topic| {
        let access = call.access().topic(TopicKey::Name(&topic.topic_name));
        let error_code = match access {
            Err(refusal) => refusal,
            Ok(_) if is_late_for_link(call, &call.node.image(), &topic.topic_name) => {
                ErrorCode::POLICY_VIOLATION
            }
            Ok(_) => return true,
        };
        let partitions = topic.partitions.iter();
        let partitions = partitions.map(|partition| AlterShareGroupOffsetsResponsePartition {
            partition_index: partition.partition_index,
            error_code,
            ..AlterShareGroupOffsetsResponsePartition::default()
        });
        let topic_id = call.node.image().topics().id_of(&topic.topic_name);
        refused.push(AlterShareGroupOffsetsResponseTopic {
            topic_id: topic_id.unwrap_or_default(),
            topic_name: topic.topic_name.clone(),
            partitions: partitions.collect(),
            ..AlterShareGroupOffsetsResponseTopic::default()
        });
        false
    });
    let group = admit_group(call, &request.group_id);
    let request = vec![(group, GroupRequest::AlterShareGroupOffsets(request))];
    ask(call, request, |call, replies| {
        let Some(GroupReply::AlterShareGroupOffsets(mut response)) = replies.into_iter().next()
        else {
            return Reply::Close;
        };
        if response.error_code.is_none() {
            response.responses.splice(..0, refused);
        }
        explain(response.error_code, &mut response.error_message);
        for partition in response
            .responses
            .iter_mut()
            .flat_map(|it| &mut it.partitions)
        {
            explain(partition.error_code, &mut partition.error_message);
        }
        call.respond(response)
    })
}

pub(crate) fn delete(call: &mut Call<'_>, request: DeleteShareGroupOffsetsRequest<'_>) -> Reply {
    let mut request = request.into_owned();
    let mut refused = Vec::new();
    request.topics.retain(|topic| {
        let access = call.access().topic(TopicKey::Name(&topic.topic_name));
        let Err(error_code) = access else {
            return true;
        };
        refused.push(DeleteShareGroupOffsetsResponseTopic {
            topic_name: Cow::clone(&topic.topic_name),
            error_code,
            ..DeleteShareGroupOffsetsResponseTopic::default()
        });
        false
    });
    let group = admit_group(call, &request.group_id);
    let request = vec![(group, GroupRequest::DeleteShareGroupOffsets(request))];
    ask(call, request, |call, replies| {
        let Some(GroupReply::DeleteShareGroupOffsets(mut response)) = replies.into_iter().next()
        else {
            return Reply::Close;
        };
        if response.error_code.is_none() {
            response.responses.splice(..0, refused);
        }
        explain(response.error_code, &mut response.error_message);
        for topic in &mut response.responses {
            explain(topic.error_code, &mut topic.error_message);
        }
        call.respond(response)
    })
}

/// Gives an error without a message the one that Apache Kafka sends in these APIs.
fn explain(code: ErrorCode, message: &mut Option<Cow<'static, str>>) {
    let text = match code {
        ErrorCode::UNKNOWN_TOPIC_OR_PARTITION => "This server does not host this topic-partition.",
        ErrorCode::COORDINATOR_LOAD_IN_PROGRESS => {
            "The coordinator is loading and hence can't process requests."
        }
        ErrorCode::COORDINATOR_NOT_AVAILABLE => "The coordinator is not available.",
        ErrorCode::NOT_COORDINATOR => "This is not the correct coordinator.",
        ErrorCode::INVALID_GROUP_ID => "The group id is invalid.",
        ErrorCode::TOPIC_AUTHORIZATION_FAILED => "Topic authorization failed.",
        ErrorCode::GROUP_AUTHORIZATION_FAILED => "Group authorization failed.",
        ErrorCode::UNSUPPORTED_VERSION => "The version of API is not supported.",
        ErrorCode::FENCED_STATE_EPOCH => {
            "The share coordinator rejected the request because the share-group state epoch did not match."
        }
        _ => return,
    };
    message.get_or_insert_with(|| text.into());
}
