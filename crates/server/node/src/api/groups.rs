//! The APIs of consumer groups. Their requests are passed to the group coordinators (`coordinators.rs`).
//!
//! OffsetCommit (8), OffsetFetch (9), JoinGroup (11), Heartbeat (12), LeaveGroup (13), SyncGroup
//! (14), DescribeGroups (15), ListGroups (16), DeleteGroups (42), OffsetDelete (47).
//!
//! A request may concern several coordinators. It is split into one call for each group, and parked until all
//! of them are answered. The response has the groups in the order of the request.

use std::{borrow::Cow, collections::BTreeSet, sync::Arc};

use ottla_groups::{GroupReply, GroupRequest};
use ottla_protocol::messages::{
    DeleteGroupsRequest, DeleteGroupsResponse, DescribeGroupsRequest, DescribeGroupsResponse,
    HeartbeatRequest, JoinGroupRequest, LeaveGroupRequest, ListGroupsRequest, ListGroupsResponse,
    SyncGroupRequest,
};
use ottla_types::{ErrorCode, effort};

use crate::{
    admission::{Admitted, Resource},
    coordinators::{
        PartitionCoordinator, PendingCall,
        groups::{ClientRequest, GroupAnswer, GroupCall, Groups, RequestDetails},
    },
    node::Node,
    request::{Call, Reply, answer_when_complete},
    topics::group_coordinator_index,
};

/// A group id, or the error if the client may not use the group, and the request for its coordinator.
type CoordinatorRequest = (Result<Admitted<String>, ErrorCode>, GroupRequest);

pub(crate) fn join(call: &mut Call<'_>, request: JoinGroupRequest<'_>) -> Reply {
    let group = request.group_id.to_string();
    ask_one(
        call,
        call.access().group(group),
        GroupRequest::JoinGroup(request.into_owned()),
    )
}

pub(crate) fn sync(call: &mut Call<'_>, request: SyncGroupRequest<'_>) -> Reply {
    // As in Apache Kafka, every client is told that the protocol is missing, which version 5 requires.
    let group = if call.version() >= 5
        && (request.protocol_type.is_none() || request.protocol_name.is_none())
    {
        Err(ErrorCode::INCONSISTENT_GROUP_PROTOCOL)
    } else {
        call.access().group(request.group_id.to_string())
    };
    ask_one(call, group, GroupRequest::SyncGroup(request.into_owned()))
}

pub(crate) fn heartbeat(call: &mut Call<'_>, request: HeartbeatRequest<'_>) -> Reply {
    let group = request.group_id.to_string();
    ask_one(
        call,
        call.access().group(group),
        GroupRequest::Heartbeat(request.into_owned()),
    )
}

pub(crate) fn leave(call: &mut Call<'_>, request: LeaveGroupRequest<'_>) -> Reply {
    let group = request.group_id.to_string();
    ask_one(
        call,
        call.access().group(group),
        GroupRequest::LeaveGroup(request.into_owned()),
    )
}

pub(crate) fn describe(call: &mut Call<'_>, request: DescribeGroupsRequest<'_>) -> Reply {
    let operations = request.include_authorized_operations;
    let requests = once_each(&request.groups)
        .map(|group| {
            let part = DescribeGroupsRequest {
                groups: vec![Cow::Owned(group.to_string())],
                ..DescribeGroupsRequest::default()
            };
            let group = call.access().group(group.to_string());
            (group, GroupRequest::DescribeGroups(part))
        })
        .collect();
    ask(call, requests, move |call, replies| {
        respond_described(call, replies, operations)
    })
}

/// Removes repeated groups. Otherwise a small request could cause a very large response.
pub(crate) fn once_each<'t, 'a>(
    groups: &'t [Cow<'a, str>],
) -> impl Iterator<Item = &'t Cow<'a, str>> {
    let mut known = BTreeSet::new();
    groups.iter().filter(move |group| known.insert(&***group))
}

pub(crate) fn delete(call: &mut Call<'_>, request: DeleteGroupsRequest<'_>) -> Reply {
    let requests = once_each(&request.groups_names)
        .map(|group| {
            let part = DeleteGroupsRequest {
                groups_names: vec![Cow::Owned(group.to_string())],
                ..DeleteGroupsRequest::default()
            };
            let group = call.access().group(group.to_string());
            (group, GroupRequest::DeleteGroups(part))
        })
        .collect();
    ask(call, requests, respond_deleted)
}

pub(crate) fn list(call: &mut Call<'_>, request: ListGroupsRequest<'_>) -> Reply {
    if let Some(question) = request
        .unknown_tags
        .get(ottla_protocol::broker::deleted_topics::TAG)
    {
        return super::saved_offsets::handle(call, question);
    }
    let request = GroupRequest::ListGroups(request.into_owned());
    let coordinators = call.node.coordinators().groups.all();
    let calls = coordinators
        .iter()
        .map(|coordinator| {
            call_coordinator(
                call,
                coordinator,
                request.clone(),
                RequestDetails::default(),
            )
        })
        .collect();
    answer_when_complete(call, calls, |call, answers| {
        respond_listed(call, replies_of(answers))
    })
}

/// Passes a request to the coordinator of its group, whose reply is the response.
pub(crate) fn ask_one(
    call: &mut Call<'_>,
    group: Result<Admitted<String>, ErrorCode>,
    request: GroupRequest,
) -> Reply {
    ask(call, vec![(group, request)], |call, replies| {
        let reply = replies.into_iter().next();
        reply.map_or(Reply::Close, |reply| respond_single(call, reply))
    })
}

/// Calls the coordinators of all groups that the client may use. The others are answered with an error.
/// `respond` gets the replies in the order of the requests.
pub(crate) fn ask(
    call: &mut Call<'_>,
    requests: Vec<CoordinatorRequest>,
    respond: impl FnOnce(&mut Call<'_>, Vec<GroupReply>) -> Reply + Send + 'static,
) -> Reply {
    let calls = requests
        .into_iter()
        .map(
            |(group, request)| match group.and_then(|group| coordinator_of(call.node, &group)) {
                Ok(coordinator) => {
                    call_coordinator(call, &coordinator, request, RequestDetails::default())
                }
                Err(code) => {
                    let refused = request.refused(call.version(), code);
                    PendingCall::Answered(GroupAnswer::Reply(Box::new(refused)))
                }
            },
        )
        .collect();
    answer_when_complete(call, calls, |call, answers| {
        respond(call, replies_of(answers))
    })
}

/// The coordinator of a group. As in Apache Kafka, the error is the same before `__consumer_offsets` exists.
pub(crate) fn coordinator_of(
    node: &Node,
    group: &Admitted<String>,
) -> Result<Arc<PartitionCoordinator<Groups>>, ErrorCode> {
    let index = group_coordinator_index(&node.image(), group);
    let coordinator = index.and_then(|index| node.coordinators().groups.get(index));
    coordinator.ok_or(ErrorCode::NOT_COORDINATOR)
}

/// Passes a request to a coordinator.
pub(crate) fn call_coordinator(
    call: &mut Call<'_>,
    coordinator: &Arc<PartitionCoordinator<Groups>>,
    request: GroupRequest,
    details: RequestDetails,
) -> PendingCall<Groups> {
    let request = GroupCall::Request(Box::new(ClientRequest {
        api_version: call.version(),
        client_id: call.client_id.to_owned(),
        client_host: format!("/{}", call.connection.peer.ip()),
        request,
        details,
        rights: call.topic_rights(),
    }));
    effort::advance(&mut call.now);
    let coordinators = &call.node.coordinators().groups;
    coordinators.ask(coordinator, call.now, call.token, request, call.out)
}

pub(crate) fn replies_of(answers: Vec<GroupAnswer>) -> Vec<GroupReply> {
    let replies = answers.into_iter().filter_map(|answer| match answer {
        GroupAnswer::Reply(reply) => Some(*reply),
        GroupAnswer::Marked(_) | GroupAnswer::SavedGroups(..) => None,
    });
    replies.collect()
}

fn respond_single(call: &Call<'_>, reply: GroupReply) -> Reply {
    match reply {
        GroupReply::JoinGroup(response) => call.respond(response),
        GroupReply::SyncGroup(response) => call.respond(response),
        GroupReply::Heartbeat(response) => call.respond(response),
        GroupReply::LeaveGroup(response) => call.respond(response),
        GroupReply::OffsetCommit(response) => call.respond(response),
        GroupReply::ListGroups(response) => call.respond(response),
        GroupReply::DescribeGroups(response) => call.respond(response),
        GroupReply::DeleteGroups(response) => call.respond(response),
        GroupReply::ConsumerGroupHeartbeat(response) => call.respond(response),
        GroupReply::ShareGroupHeartbeat(response) => call.respond(response),
        GroupReply::TxnOffsetCommit(_)
        | GroupReply::StreamsGroupHeartbeat(_)
        | GroupReply::OffsetFetch(_)
        | GroupReply::OffsetDelete(_)
        | GroupReply::ConsumerGroupDescribe(_)
        | GroupReply::ShareGroupDescribe(_)
        | GroupReply::StreamsGroupDescribe(_)
        | GroupReply::DescribeShareGroupOffsets(_)
        | GroupReply::AlterShareGroupOffsets(_)
        | GroupReply::DeleteShareGroupOffsets(_) => Reply::Close,
    }
}

fn respond_described(call: &Call<'_>, replies: Vec<GroupReply>, operations: bool) -> Reply {
    let mut response = DescribeGroupsResponse::default();
    for reply in replies {
        if let GroupReply::DescribeGroups(part) = reply {
            response.groups.extend(part.groups);
        }
    }
    if operations {
        let found = response.groups.iter_mut();
        for group in found.filter(|group| group.error_code.is_none()) {
            let resource = Resource::Group(&group.group_id);
            group.authorized_operations = call.access().authorized_operations(resource);
        }
    }
    call.respond(response)
}

fn respond_deleted(call: &mut Call<'_>, replies: Vec<GroupReply>) -> Reply {
    let mut response = DeleteGroupsResponse::default();
    for reply in replies {
        if let GroupReply::DeleteGroups(part) = reply {
            response.results.extend(part.results);
        }
    }
    call.respond(response)
}

fn respond_listed(call: &Call<'_>, replies: Vec<GroupReply>) -> Reply {
    let mut response = ListGroupsResponse::default();
    for reply in replies {
        if let GroupReply::ListGroups(part) = reply {
            if !part.error_code.is_none() {
                response.error_code = part.error_code;
            }
            let groups = part.groups.into_iter();
            let access = call.access().probing();
            let visible = groups.filter(|group| access.group(&group.group_id).is_ok());
            response.groups.extend(visible);
        }
    }
    call.respond(response)
}
