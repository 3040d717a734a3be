//! The APIs of the newer consumer groups: ConsumerGroupHeartbeat (key 68), versions 0-1, and ConsumerGroupDescribe (key
//! 69), versions 0-1.
//!
//! KIPs: 848, 1043.

use ottla_groups::{GroupReply, GroupRequest};
use ottla_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, ConsumerGroupHeartbeatRequest,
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

pub(crate) fn heartbeat(call: &mut Call<'_>, request: ConsumerGroupHeartbeatRequest<'_>) -> Reply {
    let names = request.subscribed_topic_names.iter().flatten();
    let group = admit_member(call, Protocol::Consumer, &request.group_id, names);
    let request = GroupRequest::ConsumerGroupHeartbeat(request.into_owned());
    ask_one(call, group, request)
}

describe_groups! {
    Consumer: ConsumerGroupDescribeRequest => ConsumerGroupDescribeResponse, ConsumerGroupDescribe, |group| {
        let topics = group.members.iter().flat_map(|member| {
            let assigned = member.assignment.topic_partitions.iter();
            assigned.chain(&member.target_assignment.topic_partitions)
        });
        topics.map(|topic| &topic.topic_name)
    }
}
