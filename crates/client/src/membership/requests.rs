//! The requests ConsumerGroupHeartbeat and ShareGroupHeartbeat.

use std::{borrow::Cow, time::Duration};

use ottla_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse, ShareGroupHeartbeatRequest,
    ShareGroupHeartbeatResponse, consumer_group_heartbeat_request::TopicPartitions,
};
use ottla_types::Uuid;
use tokio::time::Instant;

use super::{Interest, PartitionIds};
use crate::{
    ClientError, Reply,
    coordinator::{Coordinator, by_topic, millis},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum GroupKind {
    Consumer,
    Share,
}

/// The properties of a member that never change.
#[derive(Clone, Debug)]
pub(crate) struct Settings {
    pub(crate) kind: GroupKind,
    pub(crate) instance_id: Option<String>,
    pub(crate) assignor: Option<String>,
    pub(crate) rack: String,
    pub(crate) max_poll_interval: Duration,
}

impl Settings {
    /// The epoch with which the member leaves. With -2, a static member keeps its partitions.
    pub(super) const fn leave_epoch(&self) -> i32 {
        if self.instance_id.is_some() { -2 } else { -1 }
    }

    fn rack(&self) -> Option<Cow<'_, str>> {
        (!self.rack.is_empty()).then(|| self.rack.as_str().into())
    }
}

/// The contents of a heartbeat.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Beat {
    pub(super) member_id: String,
    pub(super) epoch: i32,
    pub(super) interest: Interest,
    pub(super) owned: PartitionIds,
}

#[derive(Debug)]
pub(super) struct Response {
    pub(super) member_id: Option<String>,
    pub(super) epoch: i32,
    pub(super) interval: Duration,
    /// `None` if the assignment has not changed.
    pub(super) assignment: Option<PartitionIds>,
}

impl Beat {
    /// Sends the heartbeat once. Unless `is_full`, it only identifies the member.
    pub(super) async fn send(
        &self,
        coordinator: &Coordinator,
        settings: &Settings,
        is_full: bool,
        deadline: Instant,
    ) -> Result<Response, ClientError> {
        let group = coordinator.key();
        let is_full = is_full || self.epoch == 0;
        match settings.kind {
            GroupKind::Consumer => {
                let request = |version| self.consumer_request(group, settings, is_full, version);
                coordinator
                    .call_once(deadline, i16::MAX, request, consumer_response)
                    .await
            }
            GroupKind::Share => {
                let request = |_| ShareGroupHeartbeatRequest {
                    group_id: group.into(),
                    member_id: self.member_id.as_str().into(),
                    member_epoch: self.epoch,
                    rack_id: settings.rack().filter(|_| is_full),
                    subscribed_topic_names: is_full.then(|| self.names()),
                    ..ShareGroupHeartbeatRequest::default()
                };
                coordinator
                    .call_once(deadline, i16::MAX, request, share_response)
                    .await
            }
        }
    }

    fn consumer_request<'a>(
        &'a self,
        group: &'a str,
        settings: &'a Settings,
        is_full: bool,
        version: i16,
    ) -> ConsumerGroupHeartbeatRequest<'a> {
        let brief = ConsumerGroupHeartbeatRequest {
            group_id: group.into(),
            member_id: self.member_id.as_str().into(),
            member_epoch: self.epoch,
            instance_id: settings.instance_id.as_deref().map(Into::into),
            ..ConsumerGroupHeartbeatRequest::default()
        };
        if !is_full {
            return brief;
        }
        let regex = self.interest.regex.as_str();
        let owned = by_topic(self.owned.iter().copied());
        let owned = owned.map(|(topic_id, partitions)| TopicPartitions {
            topic_id,
            partitions,
            ..TopicPartitions::default()
        });
        ConsumerGroupHeartbeatRequest {
            rack_id: settings.rack(),
            rebalance_timeout_ms: millis(settings.max_poll_interval),
            subscribed_topic_names: Some(self.names()),
            // Version 0 cannot express a regular expression: encoding one fails.
            subscribed_topic_regex: (version > 0 || !regex.is_empty()).then(|| regex.into()),
            server_assignor: settings.assignor.as_deref().map(Into::into),
            topic_partitions: Some(owned.collect()),
            ..brief
        }
    }

    fn names(&self) -> Vec<Cow<'_, str>> {
        let names = self.interest.names.iter();
        names.map(|name| name.as_ref().into()).collect()
    }
}

fn consumer_response(reply: &Reply) -> Result<Response, ClientError> {
    let response = reply.decode(ConsumerGroupHeartbeatResponse::decode)?;
    ClientError::check(response.error_code, response.error_message.as_deref())?;
    Ok(Response {
        member_id: response.member_id.map(Cow::into_owned),
        epoch: response.member_epoch,
        interval: interval(response.heartbeat_interval_ms),
        assignment: response.assignment.map(|assignment| {
            let topics = assignment.topic_partitions.into_iter();
            flatten(topics.map(|topic| (topic.topic_id, topic.partitions)))
        }),
    })
}

fn share_response(reply: &Reply) -> Result<Response, ClientError> {
    let response = reply.decode(ShareGroupHeartbeatResponse::decode)?;
    ClientError::check(response.error_code, response.error_message.as_deref())?;
    Ok(Response {
        member_id: response.member_id.map(Cow::into_owned),
        epoch: response.member_epoch,
        interval: interval(response.heartbeat_interval_ms),
        assignment: response.assignment.map(|assignment| {
            let topics = assignment.topic_partitions.into_iter();
            flatten(topics.map(|topic| (topic.topic_id, topic.partitions)))
        }),
    })
}

fn interval(millis: i32) -> Duration {
    Duration::from_millis(millis.try_into().unwrap_or(0))
}

fn flatten(topics: impl Iterator<Item = (Uuid, Vec<i32>)>) -> PartitionIds {
    topics
        .flat_map(|(id, indexes)| indexes.into_iter().map(move |index| (id, index)))
        .collect()
}
