//! Members of a consumer group that still use the classic protocol.
//!
//! They join, sync and send heartbeats as usual, but do not wait for each other: a JoinGroup is
//! answered at once, with the epoch of the member as its generation. A member that has to give up
//! partitions, or gets new ones, is told of a rebalance by its heartbeat, and joins again.

use std::{collections::BTreeSet, sync::Arc};

use ottla_protocol::messages::{
    HeartbeatRequest, JoinGroupRequest, JoinGroupResponse, LeaveGroupRequest, SyncGroupRequest,
    SyncGroupResponse,
};
use ottla_types::{ErrorCode, Now};

use super::{
    State,
    edit::Edit,
    protocol::{Subscription, read_subscription, write_assignment},
    reconcile::Report,
    state::{ClassicMetadata, Member, MemberMetadata},
};
use crate::{
    assignment::MemberState,
    classic::{
        group::CONSUMER_PROTOCOL,
        join::FIRST_WITH_MEMBER_ID_REQUIRED,
        member::{Protocol, protocols_of},
        membership::{leaving, left, left_all},
    },
    config::{MigrationPolicy, millis},
    coordinator::{Coordinator, IncomingCall},
    journal::Continuation,
    recorded::Conversion,
    refusals::{heartbeat, join_refused, sync_refused},
    request::{Call, GroupReply},
    timers::MemberTimer,
};

impl Coordinator {
    /// JoinGroup to a consumer group that has members.
    pub(crate) fn join_consumer_group(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &JoinGroupRequest<'static>,
    ) {
        if let Err(code) = self.join_as_classic_member(incoming, request) {
            // `MEMBER_ID_REQUIRED` is the only refusal that carries a member id, as in Apache Kafka.
            let member_id = match code {
                ErrorCode::MEMBER_ID_REQUIRED => self.member_ids.next_uuid(),
                _ => String::new(),
            };
            let reply = join_refused(incoming.call.api_version, &member_id, code);
            self.journal
                .reply(incoming.call.token, GroupReply::JoinGroup(reply));
        }
    }

    fn join_as_classic_member(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &JoinGroupRequest<'static>,
    ) -> Result<(), ErrorCode> {
        let IncomingCall { now, call } = incoming;
        let id = &*request.group_id;
        let joining = self.admit_classic(incoming, request)?;
        let is_unknown = request.member_id.is_empty();
        let member_id: Arc<str> = if is_unknown {
            self.member_ids.next_uuid().into()
        } else {
            request.member_id.as_ref().into()
        };
        let Some(mut edit) = self.edit(now, id) else {
            return Err(ErrorCode::UNKNOWN_MEMBER_ID);
        };
        let mut was_consumer = false;
        if let Some(former) = joining.holder.as_ref().filter(|_| is_unknown) {
            let found = edit.state().members.get(former);
            was_consumer = found.is_some_and(|member| member.metadata.classic.is_none());
            edit.replace(former, &member_id);
        }
        let response = edit.join_classic(&member_id, joining);
        let then = Continuation::Reply(call.token, GroupReply::JoinGroup(response));
        // The last member of the new protocol may have been a static one that comes back with the classic one.
        if was_consumer && self.can_downgrade(id, &[]) {
            self.downgrade(now, id, &[], then);
            return Ok(());
        }
        self.append_changes(now, id, Conversion::default(), then);
        self.await_member(now, id, &member_id, MemberTimer::Sync);
        Ok(())
    }

    fn admit_classic<'a>(
        &self,
        incoming: IncomingCall<'a>,
        request: &'a JoinGroupRequest<'static>,
    ) -> Result<Joining<'a>, ErrorCode> {
        let member_id = &*request.member_id;
        self.require_topics().map_err(|refusal| refusal.code)?;
        let Some(state) = self.consumer_groups.latest(&request.group_id) else {
            return Err(ErrorCode::UNKNOWN_MEMBER_ID);
        };
        if self.config.consumer.migration == MigrationPolicy::Disabled {
            return Err(ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
        }
        let instance = request.group_instance_id.as_deref();
        let holder = instance.and_then(|instance| state.static_members.get(instance));
        let is_member = holder.is_some() || state.members.contains_key(member_id);
        if !is_member && state.members.len() >= self.config.consumer.max_size {
            return Err(ErrorCode::GROUP_MAX_SIZE_REACHED);
        }
        let protocols = protocols_of(&request.protocols);
        if request.protocol_type != CONSUMER_PROTOCOL || !state.supports_one_of(&protocols) {
            return Err(ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
        }
        // The subscription of a client that only gets its member id is not read.
        let must_come_back = incoming.call.api_version >= FIRST_WITH_MEMBER_ID_REQUIRED;
        if must_come_back && member_id.is_empty() && instance.is_none() {
            return Err(ErrorCode::MEMBER_ID_REQUIRED);
        }
        let subscription = protocols.first();
        let subscription = subscription.map(|p| read_subscription(&p.metadata, &self.topics));
        let Some(Ok(subscription)) = subscription else {
            return Err(ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
        };
        if !member_id.is_empty() && holder.is_some_and(|holder| **holder != *member_id) {
            return Err(ErrorCode::FENCED_INSTANCE_ID);
        }
        // The member was removed, and its partitions may have gone to others. This makes it drop them. Apache
        // Kafka lets it join, so that for a moment two members read from one partition.
        if !member_id.is_empty() && !is_member && !subscription.owned.is_empty() {
            return Err(ErrorCode::UNKNOWN_MEMBER_ID);
        }
        Ok(Joining {
            call: incoming.call,
            request,
            holder: holder.cloned(),
            protocols,
            subscription,
        })
    }

    /// A classic member has done its last step. It has to do the next one within its rebalance timeout.
    fn await_member(&mut self, now: Now, group: &str, member: &Arc<str>, next: MemberTimer) {
        self.renew_member(now, group, member);
        let (groups, cx) = self.split_all(now);
        let Some(group) = groups.consumer.get(group) else {
            return;
        };
        let Some(found) = group.latest().members.get(member) else {
            return;
        };
        let deadline = now.mono + millis(found.metadata.rebalance_timeout_ms);
        let key = group.timer(member, next);
        match next {
            // A member that joins again has to sync again.
            MemberTimer::Sync => {
                cx.timers.cancel(&group.timer(member, MemberTimer::Rejoin));
                cx.timers.set(key, deadline);
            }
            // Further heartbeats do not give it more time.
            MemberTimer::Rejoin | MemberTimer::Revocation => {
                if !cx.timers.is_set(&key) {
                    cx.timers.set(key, deadline);
                }
            }
        }
    }

    /// SyncGroup of a classic member.
    pub(crate) fn sync_consumer_group(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &SyncGroupRequest<'static>,
    ) {
        let IncomingCall { now, call } = incoming;
        let id = &*request.group_id;
        let outcome = match self.edit(now, id) {
            Some(edit) => edit.sync_classic(request),
            None => Err(ErrorCode::UNKNOWN_MEMBER_ID),
        };
        match outcome {
            Err(code) => {
                let reply = GroupReply::SyncGroup(sync_refused(code));
                self.journal.reply(call.token, reply);
            }
            Ok(response) => {
                let member = request.member_id.as_ref().into();
                self.renew_member(now, id, &member);
                if let Some(group) = self.consumer_groups.get(id) {
                    self.timers.cancel(&group.timer(&member, MemberTimer::Sync));
                }
                let reply = GroupReply::SyncGroup(response);
                self.journal.reply_when_committed(call.token, reply);
            }
        }
    }

    /// Heartbeat of a classic member.
    pub(crate) fn heartbeat_consumer_group(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &HeartbeatRequest<'static>,
    ) {
        let IncomingCall { now, call } = incoming;
        let id = &*request.group_id;
        let instance = request.group_instance_id.as_deref();
        let outcome = self
            .edit(now, id)
            .ok_or(ErrorCode::UNKNOWN_MEMBER_ID)
            .and_then(|edit| {
                let (id, member) =
                    edit.state()
                        .find_classic_member(id, &request.member_id, instance)?;
                if request.generation_id != member.current.epoch {
                    return Err(ErrorCode::ILLEGAL_GENERATION);
                }
                Ok((Arc::clone(id), edit.must_rejoin(member)))
            });
        let code = match outcome {
            Err(code) => {
                let reply = GroupReply::Heartbeat(heartbeat(code));
                return self.journal.reply(call.token, reply);
            }
            Ok((member, true)) => {
                self.await_member(now, id, &member, MemberTimer::Rejoin);
                ErrorCode::REBALANCE_IN_PROGRESS
            }
            Ok((member, false)) => {
                self.renew_member(now, id, &member);
                ErrorCode::NONE
            }
        };
        let reply = GroupReply::Heartbeat(heartbeat(code));
        self.journal.reply_when_committed(call.token, reply);
    }

    /// LeaveGroup of a classic member, or of an administrator who removes members of either protocol.
    pub(crate) fn leave_consumer_group(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &LeaveGroupRequest<'static>,
    ) {
        let IncomingCall { now, call } = incoming;
        let id = &*request.group_id;
        let Some(group) = self.consumer_groups.get(id) else {
            return;
        };
        let state = group.latest();
        let mut members: Vec<Arc<str>> = Vec::new();
        let responses = leaving(call.api_version, request)
            .into_iter()
            .map(|member| {
                let instance = member.group_instance_id.as_deref();
                // An administrator names static members of either protocol by their instance id alone.
                let holder = instance.and_then(|instance| state.static_members.get(instance));
                let found = match holder.filter(|_| member.member_id.is_empty()) {
                    Some(holder) => Ok(holder),
                    None => state.find_member(id, &member.member_id, instance),
                };
                let code = match found {
                    Ok(id) if members.contains(id) => ErrorCode::UNKNOWN_MEMBER_ID,
                    Ok(id) => {
                        members.push(Arc::clone(id));
                        ErrorCode::NONE
                    }
                    Err(refusal) => refusal.code,
                };
                left(&member, code)
            });
        let responses = responses.collect();
        let reply = GroupReply::LeaveGroup(left_all(call.api_version, responses));
        if members.is_empty() {
            return self.journal.reply_when_committed(call.token, reply);
        }
        self.remove_members(now, id, &members, Continuation::Reply(call.token, reply));
    }
}

impl State {
    fn find_classic_member(
        &self,
        group: &str,
        member: &str,
        instance: Option<&str>,
    ) -> Result<(&Arc<str>, &Member), ErrorCode> {
        let id = self
            .find_member(group, member, instance)
            .map_err(|it| it.code)?;
        let found = self.members.get_key_value(id);
        found
            .filter(|(_, member)| member.metadata.classic.is_some())
            .ok_or(ErrorCode::UNKNOWN_MEMBER_ID)
    }

    /// Whether all classic members support one of the protocols.
    fn supports_one_of(&self, protocols: &[Protocol]) -> bool {
        let members = self.members.values();
        let classic: Vec<_> = members
            .filter_map(|m| m.metadata.classic.as_ref())
            .collect();
        let supports = |member: &ClassicMetadata, name: &str| {
            member
                .protocols
                .iter()
                .any(|protocol| protocol.name == name)
        };
        let mut names = protocols.iter().map(|protocol| protocol.name.as_str());
        names.any(|name| classic.iter().all(|member| supports(member, name)))
    }
}

/// A JoinGroup that was admitted.
struct Joining<'a> {
    call: Call<'a>,
    request: &'a JoinGroupRequest<'static>,
    /// The member that has its group instance id.
    holder: Option<Arc<str>>,
    protocols: Vec<Protocol>,
    subscription: Subscription,
}

impl Edit<'_> {
    fn join_classic(&mut self, id: &Arc<str>, joining: Joining<'_>) -> JoinGroupResponse<'static> {
        let Joining {
            call,
            request,
            protocols,
            subscription,
            ..
        } = joining;
        let protocol_name = protocols.first().map(|protocol| protocol.name.clone());
        let has_new_subscription = self.update_metadata(
            id,
            MemberMetadata {
                instance_id: request.group_instance_id.as_deref().map(str::to_owned),
                rack_id: subscription.rack_id,
                client_id: call.client_id.to_owned(),
                client_host: call.client_host.to_owned(),
                topics: subscription.topics,
                regex: None,
                // Version 0 has the session timeout only.
                rebalance_timeout_ms: match request.rebalance_timeout_ms {
                    _ if call.api_version == 0 => request.session_timeout_ms,
                    given => given,
                },
                assignor: None,
                classic: Some(ClassicMetadata {
                    session_timeout_ms: request.session_timeout_ms,
                    protocols,
                }),
            },
        );
        self.update_target();
        let report = Report {
            owned: Some(&subscription.owned),
            has_new_subscription,
            withheld: &BTreeSet::new(),
        };
        self.reconcile(id, report);
        let epoch = self
            .state()
            .members
            .get(id)
            .map_or(0, |member| member.current.epoch);
        JoinGroupResponse {
            generation_id: epoch,
            protocol_type: Some(CONSUMER_PROTOCOL.into()),
            protocol_name: protocol_name.map(Into::into),
            member_id: id.to_string().into(),
            ..JoinGroupResponse::default()
        }
    }

    fn sync_classic(
        &self,
        request: &SyncGroupRequest<'static>,
    ) -> Result<SyncGroupResponse<'static>, ErrorCode> {
        let state = self.state();
        let instance = request.group_instance_id.as_deref();
        let (_, member) =
            state.find_classic_member(&request.group_id, &request.member_id, instance)?;
        let protocols = member
            .metadata
            .classic
            .as_ref()
            .map(|classic| &classic.protocols);
        let protocol = protocols.and_then(|protocols| protocols.first());
        let protocol = protocol.ok_or(ErrorCode::UNKNOWN_MEMBER_ID)?;
        let differs = |given: Option<&str>, ours: &str| given.is_some_and(|given| given != ours);
        if request.generation_id != member.current.epoch {
            Err(ErrorCode::ILLEGAL_GENERATION)
        } else if differs(request.protocol_type.as_deref(), CONSUMER_PROTOCOL)
            || differs(request.protocol_name.as_deref(), &protocol.name)
        {
            Err(ErrorCode::INCONSISTENT_GROUP_PROTOCOL)
        } else if state.target.number > member.current.epoch
            && member.current.state != MemberState::Unrevoked
        {
            Err(ErrorCode::REBALANCE_IN_PROGRESS)
        } else {
            let assigned = member.current.assigned.keys().copied();
            let assignment = write_assignment(&protocol.metadata, assigned, self.topics);
            Ok(SyncGroupResponse {
                protocol_type: Some(CONSUMER_PROTOCOL.into()),
                protocol_name: Some(protocol.name.clone().into()),
                assignment: assignment
                    .map_err(|_| ErrorCode::UNKNOWN_SERVER_ERROR)?
                    .into(),
                ..SyncGroupResponse::default()
            })
        }
    }

    /// Whether a classic member has to join again to get on with its assignment.
    fn must_rejoin(&self, member: &Member) -> bool {
        let state = self.state();
        let is_behind = member.current.epoch < state.target.number;
        let has_step = match member.current.state {
            MemberState::Stable => false,
            MemberState::Unrevoked | MemberState::Unknown => true,
            MemberState::Unreleased => self.can_get_more(member),
        };
        // Only joins and heartbeats of the new protocol make target assignments. Without members that send the
        // latter, a classic one has to join for it.
        let is_classic = |member: &Member| member.metadata.classic.is_some();
        let needs_target = || self.is_target_due() || self.have_topics_changed();
        is_behind || has_step || state.members.values().all(is_classic) && needs_target()
    }
}
