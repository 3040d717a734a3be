//! ShareGroupHeartbeat: members join, take part and leave.
//!
//! Spec: KIP-932; ShareGroupHeartbeat v1.

use std::sync::Arc;

use ottla_protocol::messages::{
    ShareGroupHeartbeatRequest, ShareGroupHeartbeatResponse,
    share_group_heartbeat_response::{Assignment, TopicPartitions},
};
use ottla_types::Now;

use super::{
    calls::Purpose,
    edit::Edit,
    state::{CurrentAssignment, MemberMetadata},
};
use crate::{
    coordinator::{Coordinator, GroupKind, IncomingCall},
    epochs::{JOIN, LEAVE},
    journal::Continuation,
    partition_set::by_topic,
    refusals::{Refusal, is_blank},
    request::{Call, GroupReply},
};

/// Length of a member id in UTF-16 units, as Kafka counts it. Clients send UUIDs.
const MEMBER_ID_LENGTH_MAX: usize = 36;

/// Checks what does not depend on the state of a group.
pub(crate) fn check_form(request: &ShareGroupHeartbeatRequest<'static>) -> Result<(), Refusal> {
    let id_length = request.member_id.encode_utf16().count();
    let topics = request.subscribed_topic_names.as_ref();
    Refusal::check(&[
        (is_blank(&request.member_id), "MemberId can't be empty."),
        (
            id_length > MEMBER_ID_LENGTH_MAX,
            "MemberId can't have more than 36 characters.",
        ),
        (is_blank(&request.group_id), "GroupId can't be empty."),
        (
            request.rack_id.as_deref().is_some_and(is_blank),
            "RackId can't be empty.",
        ),
        (request.member_epoch < LEAVE, "MemberEpoch is invalid."),
        (
            request.member_epoch == JOIN && topics.is_none_or(Vec::is_empty),
            "SubscribedTopicNames must be set in first request.",
        ),
    ])
}

impl Coordinator {
    pub(crate) fn share_heartbeat(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &ShareGroupHeartbeatRequest<'static>,
    ) {
        let outcome = if request.member_epoch == LEAVE {
            self.leave_share_group(incoming, request)
        } else {
            self.keep_share_member(incoming, request)
        };
        if let Err(refusal) = outcome {
            self.share_groups.discard(&request.group_id);
            let reply = GroupReply::ShareGroupHeartbeat(heartbeat_refused(refusal));
            self.journal.reply(incoming.call.token, reply);
        }
    }

    fn keep_share_member(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &ShareGroupHeartbeatRequest<'static>,
    ) -> Result<(), Refusal> {
        let IncomingCall { now, call } = incoming;
        self.require_topics()?;
        let id = &*request.group_id;
        match self.kind(id) {
            GroupKind::Share => {}
            GroupKind::Missing if request.member_epoch == JOIN => _ = self.share_groups.open(id),
            GroupKind::Missing => return Err(Refusal::group_not_found("share", id)),
            GroupKind::Classic | GroupKind::Consumer | GroupKind::Streams => {
                return Err(Refusal::other_kind("share", id));
            }
        }
        let max_size = self.config.share.max_size;
        let Some(mut edit) = self.edit_share_group(now, id) else {
            return Err(Refusal::group_not_found("share", id));
        };
        edit.admit(request, max_size)?;
        edit.continue_epochs();
        let member_id: Arc<str> = request.member_id.as_ref().into();
        let response = edit.handle_heartbeat(&call, request, &member_id);
        let initializing = edit.begin_initialization(&member_id);
        let reply = GroupReply::ShareGroupHeartbeat(response);
        if initializing.is_empty() {
            self.append_share_changes(now, id, Continuation::Reply(call.token, reply));
        } else {
            let then = self.initialize(now, id, &initializing, Purpose::Initialize);
            self.append_share_changes(now, id, then);
            self.journal.reply_when_committed(call.token, reply);
        }
        let (groups, mut cx) = self.split_all(now);
        if let Some(group) = groups.share.get(id) {
            group.renew_session(&mut cx, &member_id);
        }
        Ok(())
    }

    fn leave_share_group(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &ShareGroupHeartbeatRequest<'static>,
    ) -> Result<(), Refusal> {
        let id = &*request.group_id;
        let group = self.share_groups.latest(id);
        let group = group.ok_or_else(|| self.no_group_of("share", id))?;
        let member = group.members.get_key_value(&*request.member_id);
        let Some(member) = member.map(|(member, _)| Arc::clone(member)) else {
            return Err(Refusal::unknown_member(
                &request.member_id,
                &request.group_id,
            ));
        };
        let response = ShareGroupHeartbeatResponse {
            member_id: Some(request.member_id.clone()),
            member_epoch: LEAVE,
            ..ShareGroupHeartbeatResponse::default()
        };
        let reply = GroupReply::ShareGroupHeartbeat(response);
        let then = Continuation::Reply(incoming.call.token, reply);
        self.remove_share_member(incoming.now, id, &member, then);
        Ok(())
    }

    fn remove_share_member(
        &mut self,
        now: Now,
        group: &str,
        member: &Arc<str>,
        then: Continuation,
    ) {
        if let Some(mut edit) = self.edit_share_group(now, group) {
            edit.remove_member(member);
            self.append_share_changes(now, group, then);
        }
    }

    /// The session of a member has timed out: removes the member.
    pub(crate) fn remove_late_share_member(&mut self, now: Now, group: &str, member: &Arc<str>) {
        let found = self.share_groups.latest(group);
        if found.is_some_and(|group| group.members.contains_key(member)) {
            self.remove_share_member(now, group, member, Continuation::Nothing);
        }
    }
}

impl Edit<'_> {
    fn admit(
        &self,
        request: &ShareGroupHeartbeatRequest<'static>,
        max_size: usize,
    ) -> Result<(), Refusal> {
        let members = &self.state().members;
        let epoch = request.member_epoch;
        let Some(member) = members.get(&*request.member_id) else {
            if members.len() >= max_size {
                return Err(Refusal::group_is_full("share", max_size));
            }
            return if epoch == JOIN {
                Ok(())
            } else {
                Err(Refusal::unknown_member(
                    &request.member_id,
                    &request.group_id,
                ))
            };
        };
        let current = &member.current;
        if [JOIN, current.epoch, current.previous_epoch].contains(&epoch) {
            return Ok(());
        }
        let previous = Some(current.previous_epoch);
        Err(Refusal::fenced_epoch(
            "share",
            epoch,
            current.epoch,
            previous,
        ))
    }

    fn handle_heartbeat(
        &mut self,
        call: &Call<'_>,
        request: &ShareGroupHeartbeatRequest<'static>,
        id: &Arc<str>,
    ) -> ShareGroupHeartbeatResponse<'static> {
        let former = self.state().members.get(id).cloned().unwrap_or_default();
        let rack_id = request.rack_id.as_deref().map(str::to_owned);
        let topics = request.subscribed_topic_names.as_ref();
        let metadata = MemberMetadata {
            rack_id: rack_id.or_else(|| former.metadata.rack_id.clone()),
            client_id: call.client_id.to_owned(),
            client_host: call.client_host.to_owned(),
            topics: match topics {
                Some(names) => names.iter().map(|name| name.as_ref().into()).collect(),
                None => former.metadata.topics.clone(),
            },
        };
        self.update_metadata(id, metadata);
        self.update_target();
        self.reconcile(id);
        self.respond(request, &former.current)
    }

    /// The answer to a heartbeat. It has the partitions of the member only if they have changed, or if the
    /// member may not know them.
    fn respond(
        &self,
        request: &ShareGroupHeartbeatRequest<'static>,
        former: &CurrentAssignment,
    ) -> ShareGroupHeartbeatResponse<'static> {
        let member = self.state().members.get(&*request.member_id);
        let current = member.map(|member| Arc::clone(&member.current));
        let current = current.unwrap_or_default();
        let is_told = request.member_epoch == JOIN
            || request.subscribed_topic_names.is_some()
            || current.assigned != former.assigned;
        let topics = || by_topic(current.assigned.iter().copied()).into_iter();
        ShareGroupHeartbeatResponse {
            member_id: Some(request.member_id.clone()),
            member_epoch: current.epoch,
            heartbeat_interval_ms: self.settings.heartbeat_interval_ms,
            assignment: is_told.then(|| Assignment {
                topic_partitions: topics()
                    .map(|(topic_id, partitions)| TopicPartitions {
                        topic_id,
                        partitions,
                        ..TopicPartitions::default()
                    })
                    .collect(),
                ..Assignment::default()
            }),
            ..ShareGroupHeartbeatResponse::default()
        }
    }
}

pub(crate) fn heartbeat_refused(refusal: Refusal) -> ShareGroupHeartbeatResponse<'static> {
    ShareGroupHeartbeatResponse {
        error_code: refusal.code,
        error_message: refusal.message.map(Into::into),
        ..ShareGroupHeartbeatResponse::default()
    }
}
