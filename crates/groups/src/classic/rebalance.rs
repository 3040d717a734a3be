//! Rebalances: how a group gets from one generation to the next, and what happens when a member is too late.

use std::{collections::BTreeMap, sync::Arc};

use ottla_protocol::messages::SyncGroupResponse;
use ottla_types::ErrorCode;

use super::{
    group::{Group, GroupState, InitialDelay},
    member::Member,
};
use crate::{
    config::millis,
    journal::{Context, Continuation, Write},
    refusals::sync_refused,
    request::GroupReply,
    timers::TimerKey,
};

impl Group {
    /// Restarts the session of a member: it times out after `timeout_ms`.
    pub(crate) fn start_session_timer(&self, cx: &mut Context<'_>, member: &str, timeout_ms: i32) {
        let key = session_key(self, member);
        cx.timers.set(key, cx.now.mono + millis(timeout_ms));
    }

    /// Like [`Group::start_session_timer`], with the session timeout of the member.
    pub(crate) fn renew_session(&self, cx: &mut Context<'_>, member: &str) {
        if let Some(found) = self.members.get(member) {
            self.start_session_timer(cx, member, found.session_timeout_ms);
        }
    }

    pub(crate) fn cancel_session_timer(&self, cx: &mut Context<'_>, member: &str) {
        cx.timers.cancel(&session_key(self, member));
    }

    /// Starts a rebalance; if one is in its join phase, ends that phase when it is complete.
    #[must_use]
    pub(crate) fn rebalance_or_complete(&mut self, cx: &mut Context<'_>) -> Option<Write> {
        match self.state {
            GroupState::PreparingRebalance => self.complete_join_if_due(cx),
            GroupState::Empty | GroupState::CompletingRebalance | GroupState::Stable => {
                self.prepare_rebalance(cx)
            }
        }
    }

    /// Ends the join phase if all members have joined, and this is not an initial rebalance, whose delay must
    /// pass.
    #[must_use]
    pub(crate) fn complete_join_if_due(&mut self, cx: &mut Context<'_>) -> Option<Write> {
        let is_due = self.state == GroupState::PreparingRebalance
            && !self.is_initial
            && self.has_all_joined();
        if is_due { self.complete_join(cx) } else { None }
    }

    #[must_use]
    pub(crate) fn prepare_rebalance(&mut self, cx: &mut Context<'_>) -> Option<Write> {
        if self.state == GroupState::CompletingRebalance {
            self.drop_assignment(cx, ErrorCode::REBALANCE_IN_PROGRESS);
        }
        self.pending_syncs.clear();
        cx.timers.cancel(&TimerKey::Sync(Arc::clone(&self.id)));
        let is_initial = self.is_empty();
        self.enter(GroupState::PreparingRebalance, cx.now.wall);
        if is_initial {
            let delay_ms = cx.config.initial_rebalance_delay_ms;
            let remaining_ms = self.rebalance_timeout_ms().saturating_sub(delay_ms).max(0);
            self.delay_initial_rebalance(cx, delay_ms, remaining_ms);
            return None;
        }
        if self.has_all_joined() {
            return self.complete_join(cx);
        }
        self.await_joins(cx);
        None
    }

    /// All members have to join again, since their requests were refused. Restarts their sessions.
    pub(crate) fn rejoin_all(&mut self, cx: &mut Context<'_>) {
        for member in self.members.keys() {
            self.renew_session(cx, member);
        }
        if let Some(write) = self.prepare_rebalance(cx) {
            cx.append(write);
        }
    }

    fn delay_initial_rebalance(&mut self, cx: &mut Context<'_>, delay_ms: i32, remaining_ms: i32) {
        self.initial_delay = Some(InitialDelay {
            delay_ms,
            remaining_ms,
        });
        let key = TimerKey::Join(Arc::clone(&self.id));
        cx.timers.set(key, cx.now.mono + millis(delay_ms));
    }

    fn await_joins(&mut self, cx: &mut Context<'_>) {
        self.initial_delay = None;
        let key = TimerKey::Join(Arc::clone(&self.id));
        cx.timers
            .set(key, cx.now.mono + millis(self.rebalance_timeout_ms()));
    }

    /// The time to join is over. An initial rebalance gets more time if members have joined since the last
    /// timer; otherwise the join phase ends without the absent members.
    #[must_use]
    pub(crate) fn join_timer_fired(&mut self, cx: &mut Context<'_>) -> Option<Write> {
        if self.state != GroupState::PreparingRebalance {
            return None;
        }
        if let Some(InitialDelay {
            delay_ms,
            remaining_ms,
        }) = self.initial_delay
            && self.new_member_added
            && remaining_ms != 0
        {
            self.new_member_added = false;
            let next = cx.config.initial_rebalance_delay_ms.min(remaining_ms);
            self.delay_initial_rebalance(cx, next, remaining_ms.saturating_sub(delay_ms).max(0));
            return None;
        }
        self.complete_join(cx)
    }

    /// Ends the join phase: starts the next generation with the members that have joined.
    #[must_use]
    pub(crate) fn complete_join(&mut self, cx: &mut Context<'_>) -> Option<Write> {
        cx.timers.cancel(&TimerKey::Join(Arc::clone(&self.id)));
        self.initial_delay = None;
        self.drop_absent_members(cx);
        if !self.elect_joined_leader() && !self.members.is_empty() {
            // Only static members are left, and none of them has come back.
            self.await_joins(cx);
            return None;
        }
        self.generation = self.generation.wrapping_add(1);
        self.pending_syncs.clear();
        self.protocol = self.select_protocol();
        self.subscribed_topics = self.read_subscriptions();
        if self.members.is_empty() {
            self.enter(GroupState::Empty, cx.now.wall);
            return Some(Write::one(
                self.record(|_| Vec::new()),
                Continuation::Nothing,
            ));
        }
        self.enter(GroupState::CompletingRebalance, cx.now.wall);
        self.answer_joins(cx);
        let key = TimerKey::Sync(Arc::clone(&self.id));
        cx.timers
            .set(key, cx.now.mono + millis(self.rebalance_timeout_ms()));
        None
    }

    fn drop_absent_members(&mut self, cx: &mut Context<'_>) {
        let is_absent = |m: &&Member| m.awaiting_join.is_none() && m.instance_id.is_none();
        let absent: Vec<_> = self
            .members
            .values()
            .filter(is_absent)
            .map(|m| Arc::clone(&m.id))
            .collect();
        for member in absent {
            self.remove(cx, &member);
            self.cancel_session_timer(cx, &member);
        }
    }

    /// Makes sure that the group's leader has joined, and elects another if not. Returns false if
    /// no member has joined.
    fn elect_joined_leader(&mut self) -> bool {
        let Some(leader) = &self.leader else {
            return false;
        };
        if self
            .members
            .get(leader)
            .is_some_and(|m| m.awaiting_join.is_some())
        {
            return true;
        }
        match self.members.values().find(|m| m.awaiting_join.is_some()) {
            Some(joined) => {
                self.leader = Some(Arc::clone(&joined.id));
                true
            }
            None => false,
        }
    }

    fn answer_joins(&mut self, cx: &mut Context<'_>) {
        let ids: Vec<_> = self.members.keys().map(Arc::clone).collect();
        for id in ids {
            let is_leader = self.is_leader(&id);
            self.answer_join(cx, &id, |group, version| {
                group.joined(&id, version, is_leader)
            });
            self.renew_session(cx, &id);
            if let Some(member) = self.members.get_mut(&id) {
                member.is_new = false;
            }
            self.pending_syncs.insert(id);
        }
    }

    /// The time to send a SyncGroup is over: members that have not sent one are removed.
    #[must_use]
    pub(crate) fn sync_timer_fired(&mut self, cx: &mut Context<'_>) -> Option<Write> {
        match self.state {
            GroupState::Empty | GroupState::PreparingRebalance => return None,
            GroupState::CompletingRebalance | GroupState::Stable => {}
        }
        if self.pending_syncs.is_empty() {
            return None;
        }
        for member in std::mem::take(&mut self.pending_syncs) {
            self.remove(cx, &member);
            self.cancel_session_timer(cx, &member);
        }
        self.prepare_rebalance(cx)
    }

    /// The session of a member has timed out, or a member id was not used in time.
    #[must_use]
    pub(crate) fn session_timer_fired(
        &mut self,
        cx: &mut Context<'_>,
        member: &str,
    ) -> Option<Write> {
        if self.pending_joins.contains(member) {
            self.remove(cx, member);
            let is_due = self.state == GroupState::PreparingRebalance && self.has_all_joined();
            return if is_due { self.complete_join(cx) } else { None };
        }
        if self.members.get(member)?.survives_session_timeout() {
            return None;
        }
        self.remove(cx, member);
        match self.state {
            GroupState::Stable | GroupState::CompletingRebalance => self.rebalance_or_complete(cx),
            GroupState::PreparingRebalance if self.has_all_joined() => self.complete_join(cx),
            GroupState::PreparingRebalance | GroupState::Empty => None,
        }
    }

    /// The assignment is committed: the group is stable.
    pub(crate) fn assign(
        &mut self,
        cx: &mut Context<'_>,
        mut assignment: BTreeMap<Arc<str>, Vec<u8>>,
    ) {
        for (id, member) in &mut self.members {
            member.assignment = assignment.remove(id).unwrap_or_default();
        }
        self.enter(GroupState::Stable, cx.now.wall);
        self.answer_syncs(cx, ErrorCode::NONE);
    }

    /// The assignment could not be written: the members must join again.
    #[must_use]
    pub(crate) fn assignment_failed(
        &mut self,
        cx: &mut Context<'_>,
        code: ErrorCode,
    ) -> Option<Write> {
        self.drop_assignment(cx, code.to_coordinator_error());
        self.rebalance_or_complete(cx)
    }

    fn drop_assignment(&mut self, cx: &mut Context<'_>, code: ErrorCode) {
        self.members.values_mut().for_each(|m| m.assignment.clear());
        self.answer_syncs(cx, code);
    }

    fn answer_syncs(&mut self, cx: &mut Context<'_>, code: ErrorCode) {
        let mut answered = Vec::new();
        for (id, member) in &mut self.members {
            if let Some(token) = member.awaiting_sync.take() {
                answered.push((Arc::clone(id), token));
            }
        }
        for (id, token) in answered {
            let reply = if code == ErrorCode::NONE {
                self.synced(&id)
            } else {
                sync_refused(code)
            };
            cx.journal.reply(token, GroupReply::SyncGroup(reply));
            self.renew_session(cx, &id);
        }
    }

    /// The answer to a SyncGroup of a stable group.
    pub(crate) fn synced(&self, member: &str) -> SyncGroupResponse<'static> {
        let assignment = self.members.get(member).map(|m| m.assignment.clone());
        SyncGroupResponse {
            protocol_type: self.protocol_type.clone().map(Into::into),
            protocol_name: self.protocol.clone().map(Into::into),
            assignment: assignment.unwrap_or_default().into(),
            ..SyncGroupResponse::default()
        }
    }
}

fn session_key(group: &Group, member: &str) -> TimerKey {
    TimerKey::Session {
        group: Arc::clone(&group.id),
        member: member.into(),
    }
}
