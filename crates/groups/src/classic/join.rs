//! JoinGroup: new members, members that rejoin, and static members that come back.

use std::sync::Arc;

use ottla_protocol::messages::{JoinGroupRequest, JoinGroupResponse};
use ottla_types::{ErrorCode, Now};

use super::{
    group::{Group, GroupState},
    member::{Member, Parked, Protocol, protocols_of},
};
use crate::{
    coordinator::{Coordinator, GroupKind, IncomingCall},
    journal::{Context, Continuation, Effects, Rejoin, Write},
    refusals::join_refused,
    request::{Call, GroupReply},
};

/// A JoinGroup request that is being handled.
struct Join<'a> {
    call: Call<'a>,
    request: &'a JoinGroupRequest<'static>,
    protocols: Vec<Protocol>,
    rebalance_timeout_ms: i32,
}

impl Join<'_> {
    const fn parked(&self) -> Parked {
        Parked {
            token: self.call.token,
            api_version: self.call.api_version,
        }
    }

    fn reply(&self, cx: &mut Context<'_>, reply: JoinGroupResponse<'static>) {
        cx.journal
            .reply(self.call.token, GroupReply::JoinGroup(reply));
    }

    fn refuse(&self, cx: &mut Context<'_>, member: &str, code: ErrorCode) {
        self.reply(cx, join_refused(self.call.api_version, member, code));
    }

    fn instance_id(&self) -> Option<&str> {
        self.request.group_instance_id.as_deref()
    }
}

impl Coordinator {
    pub(crate) fn join(&mut self, incoming: IncomingCall<'_>, request: &JoinGroupRequest<'static>) {
        let IncomingCall { now, call } = incoming;
        // Version 0 has the session timeout only.
        let rebalance_timeout_ms = match request.rebalance_timeout_ms {
            _ if call.api_version == 0 => request.session_timeout_ms,
            given => given,
        };
        let join = Join {
            call,
            request,
            protocols: protocols_of(&request.protocols),
            rebalance_timeout_ms,
        };
        let is_unknown = request.member_id.is_empty();
        let mut tombstones = Vec::new();
        let is_empty = match self.kind(&request.group_id) {
            GroupKind::Missing | GroupKind::Classic => false,
            GroupKind::Share => return self.refuse_join(now, &join),
            GroupKind::Consumer => {
                let group = self.consumer_groups.latest(&request.group_id);
                if group.is_some_and(|group| !group.members.is_empty()) {
                    return self.join_consumer_group(incoming, request);
                }
                true
            }
            GroupKind::Streams => {
                let group = self.streams_groups.latest(&request.group_id);
                if group.is_some_and(|group| !group.members.is_empty()) {
                    return self.refuse_join(now, &join);
                }
                true
            }
        };
        // An empty group takes the protocol of the next member.
        if is_empty && is_unknown {
            tombstones = self.delete_recorded_group(now, &request.group_id);
        }
        let is_new_group = !self.groups.contains_key(&*request.group_id);
        if is_new_group && is_unknown {
            let id: Arc<str> = request.group_id.as_ref().into();
            self.groups
                .insert(Arc::clone(&id), Group::new(id, now.wall));
        }
        let member_id = is_unknown.then(|| {
            let prefix = request.group_instance_id.as_deref();
            self.member_ids.next(prefix.unwrap_or(call.client_id))
        });
        let (groups, mut cx) = self.split(now);
        let Some(group) = groups.get_mut(&*request.group_id) else {
            return join.refuse(&mut cx, &request.member_id, ErrorCode::UNKNOWN_MEMBER_ID);
        };
        let write = group.handle_join(&mut cx, &join, member_id);
        match write {
            Some(write) => _ = cx.append(write),
            None if is_new_group => {
                let replaced = (!tombstones.is_empty()).then(|| Arc::clone(&group.id));
                tombstones.push(group.empty_record());
                let write = Write {
                    records: tombstones.into_iter().collect(),
                    transaction: None,
                    effects: Effects {
                        created: Some(Arc::clone(&group.id)),
                        changed_groups: replaced.into_iter().collect(),
                        ..Effects::default()
                    },
                    then: Continuation::Nothing,
                };
                group.created_by = Some(cx.append(write));
            }
            None => {}
        }
    }
}

impl Coordinator {
    /// The group has members of a protocol with which the classic one cannot be mixed.
    fn refuse_join(&mut self, now: Now, join: &Join<'_>) {
        let (_, mut cx) = self.split(now);
        let code = ErrorCode::INCONSISTENT_GROUP_PROTOCOL;
        join.refuse(&mut cx, "", code);
    }
}

impl Group {
    fn handle_join(
        &mut self,
        cx: &mut Context<'_>,
        join: &Join<'_>,
        new_id: Option<String>,
    ) -> Option<Write> {
        let member = &*join.request.member_id;
        if !self.has_room_for(member, cx.config.max_size) {
            self.remove(cx, member);
            join.refuse(cx, "", ErrorCode::GROUP_MAX_SIZE_REACHED);
            return None;
        }
        let names = join.protocols.iter().map(|protocol| protocol.name.as_str());
        if !self.supports(&join.request.protocol_type, names) {
            join.refuse(cx, member, ErrorCode::INCONSISTENT_GROUP_PROTOCOL);
            return None;
        }
        match new_id {
            Some(id) => self.join_new(cx, join, id.into()),
            None => self.join_known(cx, join),
        }
    }

    fn has_room_for(&self, member: &str, max_size: usize) -> bool {
        match self.state {
            GroupState::Empty => true,
            GroupState::PreparingRebalance => {
                let is_waiting = |m: &Member| m.awaiting_join.is_some();
                self.members.get(member).is_some_and(is_waiting) || self.awaiting_join() < max_size
            }
            GroupState::CompletingRebalance | GroupState::Stable => {
                self.members.contains_key(member) || self.members.len() < max_size
            }
        }
    }

    fn join_new(&mut self, cx: &mut Context<'_>, join: &Join<'_>, id: Arc<str>) -> Option<Write> {
        if let Some(instance) = join.instance_id() {
            return match self.static_members.get(instance).map(Arc::clone) {
                Some(former) => self.rejoin_static(cx, join, &former, id),
                None => self.add_joining(cx, join, id),
            };
        }
        if join.call.api_version < FIRST_WITH_MEMBER_ID_REQUIRED {
            return self.add_joining(cx, join, id);
        }
        self.pending_joins.insert(Arc::clone(&id));
        self.start_session_timer(cx, &id, join.request.session_timeout_ms);
        join.refuse(cx, &id, ErrorCode::MEMBER_ID_REQUIRED);
        None
    }

    fn join_known(&mut self, cx: &mut Context<'_>, join: &Join<'_>) -> Option<Write> {
        let id = &*join.request.member_id;
        if self.pending_joins.contains(id) {
            if join.instance_id().is_some() {
                join.refuse(cx, "", ErrorCode::UNKNOWN_SERVER_ERROR);
                return None;
            }
            return self.add_joining(cx, join, id.into());
        }
        if let Err(code) = self.check_member(id, join.instance_id()) {
            join.refuse(cx, id, code);
            return None;
        }
        let is_unchanged = self
            .members
            .get(id)
            .is_some_and(|m| m.protocols == join.protocols);
        let is_leader = self.is_leader(id);
        match self.state {
            GroupState::PreparingRebalance => self.update_joining(cx, join, id),
            // The member repeats its JoinGroup: the answer to the first one was lost.
            GroupState::CompletingRebalance if is_unchanged => {
                let reply = self.joined(id, join.call.api_version, is_leader);
                join.reply(cx, reply);
                None
            }
            // A leader may always ask for a new assignment.
            GroupState::Stable if is_unchanged && !is_leader => {
                let reply = self.joined(id, join.call.api_version, false);
                join.reply(cx, reply);
                None
            }
            GroupState::CompletingRebalance | GroupState::Stable => {
                self.update_joining(cx, join, id)
            }
            GroupState::Empty => {
                join.refuse(cx, id, ErrorCode::UNKNOWN_MEMBER_ID);
                None
            }
        }
    }

    fn add_joining(
        &mut self,
        cx: &mut Context<'_>,
        join: &Join<'_>,
        id: Arc<str>,
    ) -> Option<Write> {
        if self.state == GroupState::PreparingRebalance && self.is_initial {
            self.new_member_added = true;
        }
        let member = Member {
            id: Arc::clone(&id),
            instance_id: join.instance_id().map(str::to_owned),
            client_id: join.call.client_id.to_owned(),
            client_host: join.call.client_host.to_owned(),
            rebalance_timeout_ms: join.rebalance_timeout_ms,
            session_timeout_ms: join.request.session_timeout_ms,
            protocols: join.protocols.clone(),
            assignment: Vec::new(),
            is_new: true,
            awaiting_join: Some(join.parked()),
            awaiting_sync: None,
        };
        self.add(member, &join.request.protocol_type);
        self.start_session_timer(cx, &id, cx.config.new_member_join_timeout_ms);
        self.rebalance_or_complete(cx)
    }

    fn update_joining(&mut self, cx: &mut Context<'_>, join: &Join<'_>, id: &str) -> Option<Write> {
        self.update_and_park(cx, join, id);
        self.rebalance_or_complete(cx)
    }

    /// Updates the protocols and timeouts of a member from its JoinGroup, and parks the request.
    fn update_and_park(&mut self, cx: &mut Context<'_>, join: &Join<'_>, id: &str) {
        self.update(id, |member| {
            member.protocols.clone_from(&join.protocols);
            member.rebalance_timeout_ms = join.rebalance_timeout_ms;
            member.session_timeout_ms = join.request.session_timeout_ms;
        });
        self.park_join(cx, id, join.parked());
    }

    /// A static member comes back without its member id, after a restart. A stable group does not rebalance
    /// for it, as long as it keeps its protocol (KIP-345).
    fn rejoin_static(
        &mut self,
        cx: &mut Context<'_>,
        join: &Join<'_>,
        former_id: &str,
        id: Arc<str>,
    ) -> Option<Write> {
        let former_leader = self.leader.clone();
        self.cancel_session_timer(cx, former_id);
        self.replace(cx, former_id, Arc::clone(&id));
        let former = Member {
            id: former_id.into(),
            ..self.members.get(&id)?.clone()
        };
        self.renew_session(cx, &id);
        self.update_and_park(cx, join, &id);
        match self.state {
            GroupState::Stable if self.select_protocol() == self.protocol => {
                let rejoin = Rejoin {
                    group: Arc::clone(&self.id),
                    member: id,
                    former,
                    former_leader,
                    token: join.call.token,
                };
                let record = self.record(|member| member.assignment.clone());
                Some(Write::one(record, Continuation::Rejoin(Box::new(rejoin))))
            }
            GroupState::Stable => self.rebalance_or_complete(cx),
            GroupState::CompletingRebalance => self.prepare_rebalance(cx),
            GroupState::PreparingRebalance | GroupState::Empty => self.complete_join_if_due(cx),
        }
    }

    /// Whether the JoinGroup of `rejoin` is still parked.
    fn awaits(&self, rejoin: &Rejoin) -> bool {
        let parked = self
            .members
            .get(&rejoin.member)
            .and_then(|m| m.awaiting_join);
        parked.is_some_and(|parked| parked.token == rejoin.token)
    }

    /// The record with the new id of a static member is committed.
    pub(crate) fn rejoin_committed(&mut self, cx: &mut Context<'_>, rejoin: &Rejoin) {
        // A rebalance that has begun since answers the join when it completes.
        if self.state != GroupState::Stable || !self.awaits(rejoin) {
            return;
        }
        let id = Arc::clone(&rejoin.member);
        self.answer_join(cx, &id, |group, version| {
            if version < FIRST_WITH_SKIP_ASSIGNMENT {
                // The member sees the former leader's id, so that it does not compute an assignment.
                let leader = rejoin.former_leader.as_deref().unwrap_or("");
                return JoinGroupResponse {
                    leader: leader.to_owned().into(),
                    ..group.joined(&id, version, false)
                };
            }
            let is_leader = group.is_leader(&id);
            JoinGroupResponse {
                skip_assignment: is_leader,
                ..group.joined(&id, version, is_leader)
            }
        });
    }

    /// The new id of a static member could not be written: the member gets its former id back.
    pub(crate) fn rejoin_failed(&mut self, cx: &mut Context<'_>, rejoin: &Rejoin, code: ErrorCode) {
        if !self.awaits(rejoin) {
            return;
        }
        let id = Arc::clone(&rejoin.member);
        let leader = rejoin.former_leader.as_deref().unwrap_or("");
        self.answer_join(cx, &id, |group, version| JoinGroupResponse {
            error_code: code.to_coordinator_error(),
            leader: leader.to_owned().into(),
            ..group.joined("", version, false)
        });
        if self.state != GroupState::Stable {
            return;
        }
        self.cancel_session_timer(cx, &id);
        self.replace(cx, &id, Arc::clone(&rejoin.former.id));
        self.update(&rejoin.former.id, |member| *member = rejoin.former.clone());
        self.renew_session(cx, &rejoin.former.id);
    }
}

/// First JoinGroup version whose clients must join again with the member id that they are given (KIP-394).
pub(crate) const FIRST_WITH_MEMBER_ID_REQUIRED: i16 = 4;
/// First JoinGroup version whose response can tell the leader to skip the assignment (KIP-814).
const FIRST_WITH_SKIP_ASSIGNMENT: i16 = 9;
