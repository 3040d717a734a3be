//! ConsumerGroupHeartbeat: the one request by which members join, take part and leave.
//!
//! Spec: KIP-848; ConsumerGroupHeartbeat v0 and v1.

use std::{borrow::Cow, collections::BTreeSet, sync::Arc};

use ottla_protocol::messages::{
    ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse,
    consumer_group_heartbeat_response::{Assignment, TopicPartitions},
};
use ottla_types::{ErrorCode, Now};

use super::{
    Change, TopicFilter,
    edit::Edit,
    reconcile::Report,
    state::{CurrentAssignment, Member, MemberMetadata},
};
use crate::{
    config::ConsumerGroupConfig,
    coordinator::{Coordinator, GroupKind, IncomingCall},
    epochs::{JOIN, LEAVE, LEAVE_STATIC},
    journal::{Continuation, Output},
    partition_set::{TopicIdPartition, by_topic, of_topic},
    recorded::Conversion,
    refusals::{Refusal, is_blank},
    request::{Call, GroupReply},
};

/// A heartbeat that is being handled.
struct Heartbeat<'a> {
    call: Call<'a>,
    request: &'a ConsumerGroupHeartbeatRequest<'static>,
    member_id: Arc<str>,
    owned: Option<BTreeSet<TopicIdPartition>>,
    withheld: BTreeSet<TopicIdPartition>,
}

/// How the sender of a heartbeat relates to the members of the group.
enum Admission {
    Member,
    New,
    /// A member that takes the place of this one, which has the same group instance id.
    Successor(Arc<str>),
}

/// Checks what does not depend on the state of a group.
pub(crate) fn check_form(
    request: &ConsumerGroupHeartbeatRequest<'static>,
    api_version: i16,
    config: &ConsumerGroupConfig,
) -> Result<(), Refusal> {
    check_fields(request, api_version)?;
    let mut known = config.assignors.iter().map(|assignor| assignor.name());
    match request.server_assignor.as_deref() {
        Some(name) if !known.any(|known| known == name) => {
            let supported: Vec<_> = config.assignors.iter().map(|it| it.name()).collect();
            let supported = supported.join(", ");
            let message = format!(
                "ServerAssignor {name} is not supported. Supported assignors: {supported}."
            );
            Err(Refusal::new(ErrorCode::UNSUPPORTED_ASSIGNOR, message))
        }
        _ => Ok(()),
    }
}

fn check_fields(
    request: &ConsumerGroupHeartbeatRequest<'static>,
    api_version: i16,
) -> Result<(), Refusal> {
    let epoch = request.member_epoch;
    let needs_member_id = api_version >= 1 || epoch > JOIN || epoch == LEAVE;
    let has_subscription =
        request.subscribed_topic_names.is_some() || request.subscribed_topic_regex.is_some();
    let owns_nothing = request.topic_partitions.as_ref().is_some_and(Vec::is_empty);
    Refusal::check(&[
        (
            needs_member_id && is_blank(&request.member_id),
            "MemberId can't be empty.",
        ),
        (is_blank(&request.group_id), "GroupId can't be empty."),
        (
            request.instance_id.as_deref().is_some_and(is_blank),
            "InstanceId can't be empty.",
        ),
        (
            request.rack_id.as_deref().is_some_and(is_blank),
            "RackId can't be empty.",
        ),
        (epoch < LEAVE_STATIC, "MemberEpoch is invalid."),
        (
            epoch == LEAVE_STATIC && request.instance_id.is_none(),
            "InstanceId can't be null.",
        ),
        (
            epoch == JOIN && request.rebalance_timeout_ms == -1,
            "RebalanceTimeoutMs must be provided in first request.",
        ),
        (
            epoch == JOIN && !owns_nothing,
            "TopicPartitions must be empty when (re-)joining.",
        ),
        (
            epoch == JOIN && !has_subscription,
            "Either SubscribedTopicNames or SubscribedTopicRegex must be non-null when (re-)joining.",
        ),
    ])
}

impl Coordinator {
    pub(crate) fn consumer_heartbeat(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &ConsumerGroupHeartbeatRequest<'static>,
        filter: Option<&TopicFilter>,
    ) {
        let outcome = if request.member_epoch < JOIN {
            self.leave_by_heartbeat(incoming, request)
        } else {
            self.keep_member(incoming, request, filter)
        };
        if let Err(refusal) = outcome {
            let reply = GroupReply::ConsumerGroupHeartbeat(heartbeat_refused(refusal));
            self.journal.reply(incoming.call.token, reply);
        }
    }

    fn keep_member(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &ConsumerGroupHeartbeatRequest<'static>,
        filter: Option<&TopicFilter>,
    ) -> Result<(), Refusal> {
        let IncomingCall { now, call } = incoming;
        self.require_topics()?;
        let id = &*request.group_id;
        self.open_group(now, id, request.member_epoch == JOIN)?;
        let member_id: Arc<str> = if request.member_id.is_empty() {
            self.member_ids.next_uuid().into()
        } else {
            request.member_id.as_ref().into()
        };
        let heartbeat = Heartbeat {
            call,
            request,
            member_id: Arc::clone(&member_id),
            withheld: self.withheld_for_reset(id, &member_id),
            owned: request.topic_partitions.as_ref().map(|topics| {
                let partitions = topics
                    .iter()
                    .flat_map(|t| of_topic(t.topic_id, &t.partitions));
                partitions.collect()
            }),
        };
        let Some(mut edit) = self.edit(now, id) else {
            return Err(Refusal::group_not_found("consumer", id));
        };
        let response = match edit.handle_heartbeat(&heartbeat, filter) {
            Ok(response) => response,
            Err(refusal) => {
                self.consumer_groups.discard(id);
                return Err(refusal);
            }
        };
        // The job is output before the answer, while the caller still knows which client sent the
        // request.
        if let Some(job) = edit.regex_job(call.token) {
            self.journal.outputs.push_back(Output::MatchRegexes(job));
        }
        let conversion = Conversion {
            from: self.close_classic_group(now, id),
            ..Conversion::default()
        };
        let reply = GroupReply::ConsumerGroupHeartbeat(response);
        self.append_changes(now, id, conversion, Continuation::Reply(call.token, reply));
        self.renew_member(now, id, &member_id);
        Ok(())
    }

    /// Makes sure that there is a consumer group for the heartbeat of a member.
    fn open_group(&mut self, now: Now, id: &str, is_joining: bool) -> Result<(), Refusal> {
        match self.kind(id) {
            GroupKind::Consumer => Ok(()),
            GroupKind::Missing if is_joining => {
                self.consumer_groups.open(id);
                Ok(())
            }
            GroupKind::Classic if is_joining => self.upgrade(now, id),
            GroupKind::Missing => Err(Refusal::group_not_found("consumer", id)),
            GroupKind::Classic | GroupKind::Share | GroupKind::Streams => {
                Err(Refusal::other_kind("consumer", id))
            }
        }
    }

    /// Restarts the session of a member.
    pub(super) fn renew_member(&mut self, now: Now, group: &str, member: &Arc<str>) {
        let (groups, mut cx) = self.split_all(now);
        if let Some(group) = groups.consumer.get(group) {
            group.renew_session(&mut cx, member);
        }
    }

    /// Without the topics of the cluster, every member would lose all its partitions.
    pub(crate) fn require_topics(&self) -> Result<(), Refusal> {
        if self.topics_update == 0 {
            let code = ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;
            return Err(Refusal::new(
                code,
                "The coordinator is loading and hence can't process requests.",
            ));
        }
        Ok(())
    }
}

impl Edit<'_> {
    fn handle_heartbeat(
        &mut self,
        heartbeat: &Heartbeat<'_>,
        filter: Option<&TopicFilter>,
    ) -> Result<ConsumerGroupHeartbeatResponse<'static>, Refusal> {
        let admission = self.admit(heartbeat)?;
        self.check_regex(heartbeat)?;
        let id = &heartbeat.member_id;
        if let Admission::Successor(former) = admission {
            self.replace(&former, id);
        }
        let former = self.state().members.get(id).cloned().unwrap_or_default();
        let has_new_subscription = match heartbeat.metadata(&former) {
            Some(metadata) => self.update_metadata(id, metadata),
            None => {
                self.raise_epoch(false);
                false
            }
        };
        self.update_visibility(id, filter);
        self.update_target();
        let report = Report {
            owned: heartbeat.owned.as_ref(),
            has_new_subscription,
            withheld: &heartbeat.withheld,
        };
        self.reconcile(id, report);
        Ok(self.respond(heartbeat, &former.current))
    }

    fn admit(&self, heartbeat: &Heartbeat<'_>) -> Result<Admission, Refusal> {
        let state = self.state();
        let id = &heartbeat.member_id;
        let epoch = heartbeat.request.member_epoch;
        let member = state.members.get(id);
        let instance = heartbeat.request.instance_id.as_deref();
        let holder = instance.and_then(|instance| state.static_members.get(instance));
        if member.is_none() && holder.is_none() && state.members.len() >= self.config.max_size {
            return Err(Refusal::group_is_full("consumer", self.config.max_size));
        }
        match (instance, holder) {
            (Some(instance), Some(holder)) if holder != id => {
                let has_left = state.members.get(holder).is_none_or(|holder| {
                    holder.current.epoch == LEAVE_STATIC || holder.metadata.classic.is_some()
                });
                if epoch != JOIN {
                    Err(Refusal::fenced_instance(id, instance, holder))
                } else if has_left {
                    Ok(Admission::Successor(Arc::clone(holder)))
                } else {
                    Err(Refusal::unreleased_instance(id, instance, holder))
                }
            }
            (Some(instance), None) if epoch != JOIN => Err(Refusal::unknown_instance(instance)),
            _ => match member {
                Some(member) => {
                    let owned = heartbeat.owned.as_ref();
                    let checked =
                        member
                            .current
                            .check_epoch(epoch, owned, ("consumer", "partitions"));
                    checked.map(|()| Admission::Member)
                }
                None if epoch == JOIN => Ok(Admission::New),
                None => Err(Refusal::unknown_member(id, &self.group.id)),
            },
        }
    }

    /// A regular expression that another member uses was checked before.
    fn check_regex(&self, heartbeat: &Heartbeat<'_>) -> Result<(), Refusal> {
        match heartbeat.request.subscribed_topic_regex.as_deref() {
            Some(regex) if !regex.is_empty() && !self.state().is_regex_used(regex) => {
                super::regexes::check(regex)
            }
            _ => Ok(()),
        }
    }

    /// Gives the member `id` the place of a static member, with its partitions.
    pub(super) fn replace(&mut self, former: &Arc<str>, id: &Arc<str>) {
        let Some(member) = self.state().members.get(former).cloned() else {
            return;
        };
        self.group.remove_member(former);
        self.group.progress.viewers.remove(former);
        self.put(Change::Member(Arc::clone(id), Some(member.metadata)));
        let target = member.target.unwrap_or_default();
        self.put(Change::Target(Arc::clone(id), Some(target)));
        let current = member.current.for_successor();
        self.put(Change::Current(Arc::clone(id), Some(Arc::new(current))));
    }

    /// The answer to a heartbeat. It has the partitions of the member only if they have changed, or if the member
    /// may not know them.
    fn respond(
        &self,
        heartbeat: &Heartbeat<'_>,
        former: &CurrentAssignment,
    ) -> ConsumerGroupHeartbeatResponse<'static> {
        let member = self.state().members.get(&heartbeat.member_id);
        let current = member
            .map(|member| Arc::clone(&member.current))
            .unwrap_or_default();
        let has_changed = !current.assigned.keys().eq(former.assigned.keys());
        let is_told = has_changed || heartbeat.request.member_epoch == JOIN || heartbeat.is_full();
        ConsumerGroupHeartbeatResponse {
            member_id: Some(heartbeat.member_id.to_string().into()),
            member_epoch: current.epoch,
            heartbeat_interval_ms: self.settings.heartbeat_interval_ms,
            assignment: is_told.then(|| Assignment {
                topic_partitions: by_topic(current.assigned.keys().copied())
                    .into_iter()
                    .map(|(topic_id, partitions)| TopicPartitions {
                        topic_id,
                        partitions,
                        ..TopicPartitions::default()
                    })
                    .collect(),
                ..Assignment::default()
            }),
            ..ConsumerGroupHeartbeatResponse::default()
        }
    }
}

impl Heartbeat<'_> {
    /// Whether the member has sent everything about itself, as it does when it has missed an answer.
    const fn is_full(&self) -> bool {
        let request = self.request;
        request.rebalance_timeout_ms != -1
            && (request.subscribed_topic_names.is_some()
                || request.subscribed_topic_regex.is_some())
            && request.topic_partitions.is_some()
    }

    /// The metadata of the member. Fields that the request leaves out stay as they are in `former`. `None` if
    /// there is nothing new.
    fn metadata(&self, former: &Member) -> Option<MemberMetadata> {
        let Self { call, request, .. } = self;
        let former = &*former.metadata;
        let is_short = request.member_epoch != JOIN
            && request.rack_id.is_none()
            && request.rebalance_timeout_ms == -1
            && request.subscribed_topic_names.is_none()
            && request.subscribed_topic_regex.is_none()
            && request.server_assignor.is_none();
        if is_short
            && former.classic.is_none()
            && former.client_id == call.client_id
            && former.client_host == call.client_host
        {
            return None;
        }
        let text = |new: &Option<Cow<'_, str>>, old: &Option<String>| {
            new.as_deref().map(str::to_owned).or_else(|| old.clone())
        };
        Some(MemberMetadata {
            instance_id: text(&request.instance_id, &former.instance_id),
            rack_id: text(&request.rack_id, &former.rack_id),
            client_id: call.client_id.to_owned(),
            client_host: call.client_host.to_owned(),
            topics: match &request.subscribed_topic_names {
                Some(names) => names.iter().map(|name| name.as_ref().into()).collect(),
                None => former.topics.clone(),
            },
            regex: match request.subscribed_topic_regex.as_deref() {
                Some("") => None,
                Some(regex) => Some(regex.into()),
                None => former.regex.clone(),
            },
            rebalance_timeout_ms: match request.rebalance_timeout_ms {
                -1 => former.rebalance_timeout_ms,
                given => given,
            },
            assignor: text(&request.server_assignor, &former.assignor),
            classic: None,
        })
    }
}

pub(crate) fn heartbeat_refused(refusal: Refusal) -> ConsumerGroupHeartbeatResponse<'static> {
    ConsumerGroupHeartbeatResponse {
        error_code: refusal.code,
        error_message: refusal.message.map(Into::into),
        ..ConsumerGroupHeartbeatResponse::default()
    }
}
