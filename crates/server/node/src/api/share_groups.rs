//! The members of share groups: ShareGroupHeartbeat (key 76), version 1, and ShareGroupDescribe (key 77), version 1.
//!
//! KIPs: 932, 1043.

use ottla_groups::{GroupReply, GroupRequest};
use ottla_protocol::messages::{
    ShareGroupDescribeRequest, ShareGroupDescribeResponse, ShareGroupHeartbeatRequest,
};
use ottla_types::ErrorCode;

use crate::{
    admission::Resource,
    api::{
        groups::ask_one,
        newer_groups::{Protocol, admit_member, describe_groups},
    },
    request::{Call, Reply},
};

pub(crate) fn heartbeat(call: &mut Call<'_>, request: ShareGroupHeartbeatRequest<'_>) -> Reply {
    let names = request.subscribed_topic_names.iter().flatten();
    let group = admit_member(call, Protocol::Share, &request.group_id, names);
    let request = GroupRequest::ShareGroupHeartbeat(request.into_owned());
    ask_one(call, group, request)
}

describe_groups! {
    Share: ShareGroupDescribeRequest => ShareGroupDescribeResponse, ShareGroupDescribe, |group| {
        let members = group.members.iter();
        let topics = members.flat_map(|member| &member.assignment.topic_partitions);
        topics.map(|topic| &topic.topic_name)
    }
}
