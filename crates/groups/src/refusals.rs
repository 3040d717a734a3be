//! Refusals: the answers to requests that are not carried out, and their error codes.

use std::borrow::Cow;

use ottla_protocol::messages::{
    AlterShareGroupOffsetsResponse, ConsumerGroupDescribeResponse, DeleteGroupsResponse,
    DeleteShareGroupOffsetsResponse, DescribeGroupsResponse, HeartbeatResponse, JoinGroupResponse,
    LeaveGroupResponse, ListGroupsResponse, OffsetCommitRequest, OffsetCommitResponse,
    OffsetDeleteResponse, ShareGroupDescribeResponse, StreamsGroupDescribeResponse,
    SyncGroupResponse, TxnOffsetCommitRequest, TxnOffsetCommitResponse,
    consumer_group_describe_response::DescribedGroup as DescribedConsumerGroup,
    delete_groups_response::DeletableGroupResult,
    describe_groups_response::DescribedGroup,
    describe_share_group_offsets_response::DescribeShareGroupOffsetsResponseGroup,
    offset_commit_response::{OffsetCommitResponsePartition, OffsetCommitResponseTopic},
    offset_fetch_response::OffsetFetchResponseGroup,
    share_group_describe_response::DescribedGroup as DescribedShareGroup,
    streams_group_describe_response::DescribedGroup as DescribedStreamsGroup,
    txn_offset_commit_response::{TxnOffsetCommitResponsePartition, TxnOffsetCommitResponseTopic},
};
use ottla_types::ErrorCode;

use crate::{
    consumer::heartbeat_refused,
    coordinator::{Coordinator, GroupKind},
    request::{GroupReply, GroupRequest},
    share, streams,
};

impl GroupRequest {
    /// The answer that refuses all of the request with `code`.
    #[must_use]
    pub fn refused(&self, api_version: i16, code: ErrorCode) -> GroupReply {
        match self {
            Self::JoinGroup(_) => GroupReply::JoinGroup(join_refused(api_version, "", code)),
            Self::SyncGroup(_) => GroupReply::SyncGroup(sync_refused(code)),
            Self::Heartbeat(_) => GroupReply::Heartbeat(heartbeat(code)),
            Self::LeaveGroup(_) => GroupReply::LeaveGroup(LeaveGroupResponse {
                error_code: code,
                ..LeaveGroupResponse::default()
            }),
            Self::OffsetCommit(request) => GroupReply::OffsetCommit(commit_refused(request, code)),
            Self::TxnOffsetCommit(request) => {
                GroupReply::TxnOffsetCommit(txn_commit_refused(request, code))
            }
            Self::OffsetFetch { group, .. } => GroupReply::OffsetFetch(OffsetFetchResponseGroup {
                group_id: group.group_id.clone(),
                error_code: fetch_code(code),
                ..OffsetFetchResponseGroup::default()
            }),
            Self::OffsetDelete(_) => GroupReply::OffsetDelete(OffsetDeleteResponse {
                error_code: code,
                ..OffsetDeleteResponse::default()
            }),
            Self::ListGroups(_) => GroupReply::ListGroups(list_refused(code)),
            Self::DescribeGroups(request) => GroupReply::DescribeGroups(DescribeGroupsResponse {
                groups: each(&request.groups, |group_id| DescribedGroup {
                    error_code: code,
                    group_id,
                    ..DescribedGroup::default()
                }),
                ..DescribeGroupsResponse::default()
            }),
            Self::DeleteGroups(request) => GroupReply::DeleteGroups(DeleteGroupsResponse {
                results: each(&request.groups_names, |group_id| DeletableGroupResult {
                    error_code: code,
                    group_id,
                    ..DeletableGroupResult::default()
                }),
                ..DeleteGroupsResponse::default()
            }),
            Self::ConsumerGroupHeartbeat(_) => {
                GroupReply::ConsumerGroupHeartbeat(heartbeat_refused(code.into()))
            }
            Self::ConsumerGroupDescribe(request) => {
                GroupReply::ConsumerGroupDescribe(ConsumerGroupDescribeResponse {
                    groups: each(&request.group_ids, |group_id| DescribedConsumerGroup {
                        error_code: code,
                        group_id,
                        ..DescribedConsumerGroup::default()
                    }),
                    ..ConsumerGroupDescribeResponse::default()
                })
            }
            Self::ShareGroupHeartbeat(_) => {
                GroupReply::ShareGroupHeartbeat(share::heartbeat_refused(code.into()))
            }
            Self::ShareGroupDescribe(request) => {
                GroupReply::ShareGroupDescribe(ShareGroupDescribeResponse {
                    groups: each(&request.group_ids, |group_id| DescribedShareGroup {
                        error_code: code,
                        group_id,
                        ..DescribedShareGroup::default()
                    }),
                    ..ShareGroupDescribeResponse::default()
                })
            }
            Self::StreamsGroupHeartbeat(_) => {
                GroupReply::StreamsGroupHeartbeat(streams::heartbeat_refused(code.into()))
            }
            Self::StreamsGroupDescribe(request) => {
                GroupReply::StreamsGroupDescribe(StreamsGroupDescribeResponse {
                    groups: each(&request.group_ids, |group_id| DescribedStreamsGroup {
                        error_code: code,
                        group_id,
                        ..DescribedStreamsGroup::default()
                    }),
                    ..StreamsGroupDescribeResponse::default()
                })
            }
            Self::DescribeShareGroupOffsets(group) => {
                GroupReply::DescribeShareGroupOffsets(DescribeShareGroupOffsetsResponseGroup {
                    group_id: group.group_id.clone(),
                    error_code: code,
                    ..DescribeShareGroupOffsetsResponseGroup::default()
                })
            }
            Self::AlterShareGroupOffsets(_) => {
                GroupReply::AlterShareGroupOffsets(AlterShareGroupOffsetsResponse {
                    error_code: code,
                    ..AlterShareGroupOffsetsResponse::default()
                })
            }
            Self::DeleteShareGroupOffsets(_) => {
                GroupReply::DeleteShareGroupOffsets(DeleteShareGroupOffsetsResponse {
                    error_code: code,
                    ..DeleteShareGroupOffsetsResponse::default()
                })
            }
        }
    }
}

impl GroupReply {
    /// Turns an answer into a refusal, since the append that it waited for has failed.
    pub(crate) fn refuse(&mut self, code: ErrorCode) {
        match self {
            Self::JoinGroup(reply) => reply.error_code = code,
            Self::SyncGroup(reply) => *reply = sync_refused(code),
            Self::Heartbeat(reply) => reply.error_code = code,
            Self::LeaveGroup(reply) => {
                reply.error_code = code;
                reply.members.clear();
            }
            Self::OffsetCommit(reply) => {
                for topic in &mut reply.topics {
                    topic
                        .partitions
                        .iter_mut()
                        .for_each(|p| p.error_code = code);
                }
            }
            Self::TxnOffsetCommit(reply) => {
                for topic in &mut reply.topics {
                    topic
                        .partitions
                        .iter_mut()
                        .for_each(|p| p.error_code = code);
                }
            }
            Self::OffsetFetch(reply) => {
                reply.error_code = fetch_code(code);
                reply.topics.clear();
            }
            Self::OffsetDelete(reply) => {
                reply.error_code = code;
                reply.topics.clear();
            }
            Self::ListGroups(reply) => *reply = list_refused(code),
            Self::DescribeGroups(reply) => {
                for group in &mut reply.groups {
                    *group = DescribedGroup {
                        error_code: code,
                        group_id: std::mem::take(&mut group.group_id),
                        ..DescribedGroup::default()
                    };
                }
            }
            Self::DeleteGroups(reply) => {
                reply.results.iter_mut().for_each(|r| r.error_code = code);
            }
            Self::ConsumerGroupHeartbeat(reply) => *reply = heartbeat_refused(code.into()),
            Self::ConsumerGroupDescribe(reply) => {
                for group in &mut reply.groups {
                    *group = DescribedConsumerGroup {
                        error_code: code,
                        group_id: std::mem::take(&mut group.group_id),
                        ..DescribedConsumerGroup::default()
                    };
                }
            }
            Self::ShareGroupHeartbeat(reply) => *reply = share::heartbeat_refused(code.into()),
            Self::ShareGroupDescribe(reply) => {
                for group in &mut reply.groups {
                    *group = DescribedShareGroup {
                        error_code: code,
                        group_id: std::mem::take(&mut group.group_id),
                        ..DescribedShareGroup::default()
                    };
                }
            }
            Self::StreamsGroupHeartbeat(reply) => *reply = streams::heartbeat_refused(code.into()),
            Self::StreamsGroupDescribe(reply) => {
                for group in &mut reply.groups {
                    *group = DescribedStreamsGroup {
                        error_code: code,
                        group_id: std::mem::take(&mut group.group_id),
                        ..DescribedStreamsGroup::default()
                    };
                }
            }
            Self::DescribeShareGroupOffsets(reply) => {
                reply.error_code = code;
                reply.topics.clear();
            }
            Self::AlterShareGroupOffsets(reply) => {
                reply.error_code = code;
                reply.responses.clear();
            }
            Self::DeleteShareGroupOffsets(reply) => {
                reply.error_code = code;
                reply.responses.clear();
            }
        }
    }
}

/// One refusal for each group in a request.
fn each<T>(ids: &[Cow<'static, str>], refusal: impl Fn(Cow<'static, str>) -> T) -> Vec<T> {
    ids.iter().cloned().map(refusal).collect()
}

/// Why a request of a member is refused, in protocols whose answers have room for a reason.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Refusal {
    pub(crate) code: ErrorCode,
    /// The reason, for the client's log.
    pub(crate) message: Option<String>,
}

impl Refusal {
    pub(crate) fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self {
            code,
            message: Some(shortened(message.into())),
        }
    }

    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::new(ErrorCode::INVALID_REQUEST, message)
    }

    /// The refusal for the first fault that a request has.
    pub(crate) fn check(faults: &[(bool, &str)]) -> Result<(), Self> {
        let fault = faults.iter().find(|(is_fault, _)| *is_fault);
        fault.map_or(Ok(()), |(_, message)| Err(Self::invalid(*message)))
    }

    /// `kind` is the kind of group that the request is for, in lower case.
    pub(crate) fn group_not_found(kind: &str, group: &str) -> Self {
        let (initial, rest) = kind.split_at_checked(1).unwrap_or_default();
        let message = format!("{}{rest} group {group} not found.", initial.to_uppercase());
        Self::new(ErrorCode::GROUP_ID_NOT_FOUND, message)
    }

    pub(crate) fn other_kind(kind: &str, group: &str) -> Self {
        let message = format!("Group {group} is not a {kind} group.");
        Self::new(ErrorCode::GROUP_ID_NOT_FOUND, message)
    }

    pub(crate) fn unknown_member(member: &str, group: &str) -> Self {
        let message = format!("Member {member} is not a member of group {group}.");
        Self::new(ErrorCode::UNKNOWN_MEMBER_ID, message)
    }

    pub(crate) fn unknown_instance(instance: &str) -> Self {
        let message = format!("Instance id {instance} is unknown.");
        Self::new(ErrorCode::UNKNOWN_MEMBER_ID, message)
    }

    pub(crate) fn fenced_instance(member: &str, instance: &str, holder: &str) -> Self {
        let message = format!(
            "Static member {member} with instance id {instance} was fenced by member {holder}."
        );
        Self::new(ErrorCode::FENCED_INSTANCE_ID, message)
    }

    pub(crate) fn unreleased_instance(member: &str, instance: &str, holder: &str) -> Self {
        let message = format!(
            "Static member {member} with instance id {instance} cannot join the group because the instance id is \
             owned by {holder} member."
        );
        Self::new(ErrorCode::UNRELEASED_INSTANCE_ID, message)
    }

    pub(crate) fn group_is_full(kind: &str, max_size: usize) -> Self {
        let message =
            format!("The {kind} group has reached its maximum capacity of {max_size} members.");
        Self::new(ErrorCode::GROUP_MAX_SIZE_REACHED, message)
    }

    /// `previous` is the member's previous epoch, which only the message of share groups names.
    pub(crate) fn fenced_epoch(kind: &str, sent: i32, current: i32, previous: Option<i32>) -> Self {
        let relation = if sent > current { "greater" } else { "smaller" };
        let previous = previous.filter(|_| sent < current);
        let previous = previous.map_or_else(String::new, |epoch| {
            format!(", and it does not match the previous member epoch ({epoch})")
        });
        let message = format!(
            "The {kind} group member has a {relation} member epoch ({sent}) than the one known by the group \
             coordinator ({current}){previous}. The member must abandon all its partitions and rejoin."
        );
        Self::new(ErrorCode::FENCED_MEMBER_EPOCH, message)
    }
}

impl Coordinator {
    /// The refusal of a request that needs an existing group of this kind, such as that of a member that leaves.
    pub(crate) fn no_group_of(&self, kind: &str, group: &str) -> Refusal {
        if self.kind(group) != GroupKind::Missing {
            return Refusal::other_kind(kind, group);
        }
        let message = format!("Group {group} not found.");
        Refusal::new(ErrorCode::GROUP_ID_NOT_FOUND, message)
    }
}

/// Whether an id counts as empty: as in Apache Kafka, spaces and control characters do not count.
pub(crate) fn is_blank(id: &str) -> bool {
    id.bytes().all(|byte| byte <= b' ')
}

/// Cuts off a message that quotes too much of a request for a string of the protocol.
pub(crate) fn shortened(mut message: String) -> String {
    const LENGTH_MAX: usize = 8_000;
    if message.len() > LENGTH_MAX {
        let end = (0..=LENGTH_MAX).rfind(|at| message.is_char_boundary(*at));
        message.truncate(end.unwrap_or(0));
        message += "...";
    }
    message
}

impl From<ErrorCode> for Refusal {
    fn from(code: ErrorCode) -> Self {
        Self {
            code,
            message: None,
        }
    }
}

pub(crate) fn join_refused(
    api_version: i16,
    member_id: &str,
    code: ErrorCode,
) -> JoinGroupResponse<'static> {
    JoinGroupResponse {
        error_code: code,
        member_id: member_id.to_owned().into(),
        protocol_name: no_protocol(api_version),
        ..JoinGroupResponse::default()
    }
}

/// Before version 7 the name of the protocol is not nullable.
pub(crate) fn no_protocol(api_version: i16) -> Option<Cow<'static, str>> {
    (api_version < 7).then_some(Cow::Borrowed(""))
}

pub(crate) fn sync_refused(code: ErrorCode) -> SyncGroupResponse<'static> {
    SyncGroupResponse {
        error_code: code,
        ..SyncGroupResponse::default()
    }
}

pub(crate) fn heartbeat(code: ErrorCode) -> HeartbeatResponse<'static> {
    HeartbeatResponse {
        error_code: code,
        ..HeartbeatResponse::default()
    }
}

pub(crate) fn commit_refused(
    request: &OffsetCommitRequest<'static>,
    code: ErrorCode,
) -> OffsetCommitResponse<'static> {
    OffsetCommitResponse {
        topics: request
            .topics
            .iter()
            .map(|topic| OffsetCommitResponseTopic {
                name: topic.name.clone(),
                topic_id: topic.topic_id,
                partitions: topic
                    .partitions
                    .iter()
                    .map(|partition| OffsetCommitResponsePartition {
                        partition_index: partition.partition_index,
                        error_code: code,
                        ..OffsetCommitResponsePartition::default()
                    })
                    .collect(),
                ..OffsetCommitResponseTopic::default()
            })
            .collect(),
        ..OffsetCommitResponse::default()
    }
}

pub(crate) fn txn_commit_refused(
    request: &TxnOffsetCommitRequest<'static>,
    code: ErrorCode,
) -> TxnOffsetCommitResponse<'static> {
    TxnOffsetCommitResponse {
        topics: request
            .topics
            .iter()
            .map(|topic| TxnOffsetCommitResponseTopic {
                name: topic.name.clone(),
                topic_id: topic.topic_id,
                partitions: topic
                    .partitions
                    .iter()
                    .map(|partition| TxnOffsetCommitResponsePartition {
                        partition_index: partition.partition_index,
                        error_code: code,
                        ..TxnOffsetCommitResponsePartition::default()
                    })
                    .collect(),
                ..TxnOffsetCommitResponseTopic::default()
            })
            .collect(),
        ..TxnOffsetCommitResponse::default()
    }
}

/// Consumers before 3.9 do not retry an OffsetFetch on COORDINATOR_NOT_AVAILABLE.
const fn fetch_code(code: ErrorCode) -> ErrorCode {
    match code {
        ErrorCode::COORDINATOR_NOT_AVAILABLE => ErrorCode::NOT_COORDINATOR,
        other => other,
    }
}

/// A broker that coordinates none of the groups answers with an empty list, not with an error.
fn list_refused(code: ErrorCode) -> ListGroupsResponse<'static> {
    ListGroupsResponse {
        error_code: if code == ErrorCode::NOT_COORDINATOR {
            ErrorCode::NONE
        } else {
            code
        },
        ..ListGroupsResponse::default()
    }
}
