//! ConsumerGroupDescribe.

use std::{collections::BTreeSet, sync::Arc};

use ottla_protocol::messages::{
    ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse,
    consumer_group_describe_response::{
        Assignment, DescribedGroup, Member as DescribedMember, TopicPartitions,
    },
};
use ottla_types::ErrorCode;

use super::{State, state::Member, target::chosen_assignor};
use crate::{
    coordinator::{Coordinator, IncomingCall},
    partition_set::{TopicIdPartition, by_topic},
    request::GroupReply,
    topics::Topics,
};

impl Coordinator {
    pub(crate) fn describe_consumer_groups(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &ConsumerGroupDescribeRequest<'static>,
    ) {
        let groups = request.group_ids.iter().map(|id| {
            let described = match self.consumer_groups.committed(id) {
                Some(group) => self.describe_consumer_group(group),
                None if id.is_empty() => described_refused(ErrorCode::INVALID_GROUP_ID),
                None => DescribedGroup {
                    error_message: Some(self.why_missing(id, "consumer").into()),
                    ..described_refused(ErrorCode::GROUP_ID_NOT_FOUND)
                },
            };
            DescribedGroup {
                group_id: id.clone(),
                ..described
            }
        });
        let reply = ConsumerGroupDescribeResponse {
            groups: groups.collect(),
            ..ConsumerGroupDescribeResponse::default()
        };
        self.journal.reply(
            incoming.call.token,
            GroupReply::ConsumerGroupDescribe(reply),
        );
    }

    fn describe_consumer_group(&self, group: &State) -> DescribedGroup<'static> {
        let members = group.members.iter();
        DescribedGroup {
            group_state: group.name().into(),
            group_epoch: group.epoch.number,
            assignment_epoch: group.target.number,
            assignor_name: chosen_assignor(&self.config.consumer, group).name().into(),
            members: members
                .map(|(id, member)| member.describe(id, &self.topics))
                .collect(),
            ..DescribedGroup::default()
        }
    }
}

impl Member {
    fn describe(&self, id: &Arc<str>, topics: &Topics) -> DescribedMember<'static> {
        let metadata = &self.metadata;
        let target = self.target.iter().flat_map(|target| target.iter());
        let regex = metadata.regex.as_deref().unwrap_or_default();
        let held: BTreeSet<_> = self.current.held().collect();
        DescribedMember {
            member_id: id.to_string().into(),
            instance_id: metadata.instance_id.clone().map(Into::into),
            rack_id: metadata.rack_id.clone().map(Into::into),
            member_epoch: self.current.epoch,
            client_id: metadata.client_id.clone().into(),
            client_host: metadata.client_host.clone().into(),
            subscribed_topic_names: metadata
                .topics
                .iter()
                .map(|t| t.to_string().into())
                .collect(),
            subscribed_topic_regex: Some(regex.to_owned().into()),
            // A member is responsible for a partition until it has confirmed its revocation.
            assignment: describe_partitions(held.into_iter(), topics),
            target_assignment: describe_partitions(target, topics),
            member_type: i8::from(metadata.classic.is_none()),
            ..DescribedMember::default()
        }
    }
}

/// Partitions of deleted topics are left out, since they have no name.
fn describe_partitions<'a>(
    partitions: impl Iterator<Item = &'a TopicIdPartition>,
    topics: &Topics,
) -> Assignment<'static> {
    let partitions = by_topic(partitions.copied()).into_iter();
    let partitions = partitions.filter_map(|(topic_id, partitions)| {
        Some(TopicPartitions {
            topic_id,
            topic_name: topics.name_of(topic_id)?.to_string().into(),
            partitions,
            ..TopicPartitions::default()
        })
    });
    Assignment {
        topic_partitions: partitions.collect(),
        ..Assignment::default()
    }
}

fn described_refused(error_code: ErrorCode) -> DescribedGroup<'static> {
    DescribedGroup {
        error_code,
        ..DescribedGroup::default()
    }
}
