//! StreamsGroupHeartbeat: members join, take part and leave.
//!
//! Spec: KIP-1071; StreamsGroupHeartbeat v0 and v1.

use std::{borrow::Cow, collections::BTreeSet, sync::Arc};

use ottla_protocol::messages::{
    StreamsGroupHeartbeatRequest, StreamsGroupHeartbeatResponse,
    streams_group_heartbeat_request::TaskIds,
};
use ottla_types::{ErrorCode, Now};

use super::{
    Change,
    change::TopologyChange,
    configure::{Configuration, TopicFault},
    edit::Edit,
    state::{Endpoint, MemberMetadata},
    tasks::{AssignedTask, Role, of_subtopology},
    topology::Topology,
};
use crate::{
    coordinator::{Coordinator, GroupKind, IncomingCall},
    epochs::{JOIN, LEAVE_STATIC},
    journal::Continuation,
    refusals::Refusal,
    request::{Call, CallDetails, GroupReply},
    timers::TimerKey,
};

/// A heartbeat that is being handled.
pub(super) struct Heartbeat<'a> {
    pub(super) call: Call<'a>,
    pub(super) request: &'a StreamsGroupHeartbeatRequest<'static>,
    pub(super) member_id: Arc<str>,
    /// The tasks that the member reports; `None` if they have not changed since its last report.
    pub(super) owned: Option<BTreeSet<AssignedTask>>,
    pub(super) details: CallDetails<'a>,
}

impl Coordinator {
    pub(crate) fn streams_heartbeat(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &StreamsGroupHeartbeatRequest<'static>,
        details: CallDetails<'_>,
    ) {
        let outcome = if request.member_epoch < JOIN {
            self.leave_streams_group(incoming, request)
        } else {
            self.keep_streams_member(incoming, request, details)
        };
        if let Err(refusal) = outcome {
            self.streams_groups.discard(&request.group_id);
            let reply = GroupReply::StreamsGroupHeartbeat(heartbeat_refused(refusal));
            self.journal.reply(incoming.call.token, reply);
        }
    }

    fn keep_streams_member(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &StreamsGroupHeartbeatRequest<'static>,
        details: CallDetails<'_>,
    ) -> Result<(), Refusal> {
        let IncomingCall { now, call } = incoming;
        self.require_topics()?;
        let id = &*request.group_id;
        self.open_streams_group(id, request.member_epoch == JOIN)?;
        let max_size = self.config.streams.max_size;
        let Some(mut edit) = self.edit_streams_group(now, id) else {
            return Err(Refusal::group_not_found("streams", id));
        };
        let heartbeat = Heartbeat::new(call, request, details);
        edit.admit(&heartbeat, max_size)?;
        // Other members may be about to join an empty group: they get their tasks together.
        let delay = edit.settings.initial_rebalance_delay;
        let is_first = edit.state().members.is_empty() && !delay.is_zero();
        edit.is_delayed |= is_first;
        let response = edit.handle_heartbeat(&heartbeat);
        let order = edit.order_topics(call.token);
        self.journal.outputs.extend(order);
        let classic = self.close_classic_group(now, id);
        let reply = GroupReply::StreamsGroupHeartbeat(response);
        self.append_streams_changes(now, id, classic, Continuation::Reply(call.token, reply));
        let (groups, mut cx) = self.split_all(now);
        if let Some(group) = groups.streams.get(id) {
            group.renew_session(&mut cx, &heartbeat.member_id);
            if is_first {
                let key = TimerKey::InitialDelay(Arc::clone(&group.id));
                cx.timers.set(key, now.mono + delay);
            }
        }
        Ok(())
    }

    /// Makes sure that there is a streams group for the heartbeat of a member. It may replace an empty
    /// classic one.
    fn open_streams_group(&mut self, id: &str, is_joining: bool) -> Result<(), Refusal> {
        let kind = self.kind(id);
        let can_open = match kind {
            GroupKind::Streams => return Ok(()),
            GroupKind::Missing => true,
            GroupKind::Classic => {
                let group = self.groups.get(id);
                group.is_some_and(|group| group.members.is_empty())
            }
            GroupKind::Consumer | GroupKind::Share => false,
        };
        if kind == GroupKind::Missing && !is_joining {
            return Err(Refusal::group_not_found("streams", id));
        }
        if !can_open || !is_joining {
            return Err(Refusal::other_kind("streams", id));
        }
        self.streams_groups.open(id);
        Ok(())
    }

    fn leave_streams_group(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &StreamsGroupHeartbeatRequest<'static>,
    ) -> Result<(), Refusal> {
        let id = &*request.group_id;
        let group = self.streams_groups.latest(id);
        let group = group.ok_or_else(|| self.no_group_of("streams", id))?;
        group.static_member(request)?;
        let member = group.members.get_key_value(&*request.member_id);
        let Some(member) = member.map(|(member, _)| Arc::clone(member)) else {
            return Err(Refusal::unknown_member(&request.member_id, id));
        };
        let response = StreamsGroupHeartbeatResponse {
            member_id: request.member_id.clone(),
            member_epoch: request.member_epoch,
            status: Some(Vec::new()),
            ..StreamsGroupHeartbeatResponse::default()
        };
        let reply = GroupReply::StreamsGroupHeartbeat(response);
        let then = Continuation::Reply(incoming.call.token, reply);
        let Some(mut edit) = self.edit_streams_group(incoming.now, id) else {
            return Err(Refusal::group_not_found("streams", id));
        };
        if request.shutdown_application {
            edit.group.progress.shutdown_by = Some(Arc::clone(&member));
        }
        if request.member_epoch == LEAVE_STATIC {
            edit.suspend(&member);
            self.append_streams_changes(incoming.now, id, None, then);
        } else {
            self.remove_streams_member(incoming.now, id, &member, then);
        }
        Ok(())
    }

    fn remove_streams_member(
        &mut self,
        now: Now,
        group: &str,
        member: &Arc<str>,
        then: Continuation,
    ) {
        let Some(mut edit) = self.edit_streams_group(now, group) else {
            return;
        };
        edit.remove_member(member);
        if edit.state().members.is_empty() {
            edit.group.progress.shutdown_by = None;
        }
        self.append_streams_changes(now, group, None, then);
    }

    /// A timer of a member has fired: removes the member.
    pub(crate) fn remove_late_streams_member(&mut self, now: Now, group: &str, member: &Arc<str>) {
        let found = self.streams_groups.latest(group);
        if found.is_some_and(|group| group.members.contains_key(member)) {
            self.remove_streams_member(now, group, member, Continuation::Nothing);
        }
    }

    /// The first members of a group have waited long enough for others: assigns their tasks.
    pub(crate) fn end_initial_delay(&mut self, now: Now, group: &str) {
        let Some(mut edit) = self.edit_streams_group(now, group) else {
            return;
        };
        if !edit.state().members.is_empty() {
            edit.make_target();
            self.append_streams_changes(now, group, None, Continuation::Nothing);
        }
    }
}

impl Edit<'_> {
    fn admit(&mut self, heartbeat: &Heartbeat<'_>, max_size: usize) -> Result<(), Refusal> {
        let request = heartbeat.request;
        let epoch = request.member_epoch;
        if let Some(holder) = self.state().static_member(request)?
            && epoch == JOIN
        {
            self.replace(&holder, &heartbeat.member_id);
        }
        let members = &self.state().members;
        match members.get(&heartbeat.member_id) {
            Some(member) => {
                let owned = heartbeat.owned.as_ref();
                member
                    .current
                    .check_epoch(epoch, owned, ("streams", "tasks"))?;
            }
            None if epoch == JOIN && members.len() >= max_size => {
                return Err(Refusal::group_is_full("streams", max_size));
            }
            None if epoch == JOIN => {}
            None => {
                return Err(Refusal::unknown_member(
                    &heartbeat.member_id,
                    &self.group.id,
                ));
            }
        }
        if let (Some(stored), Some(sent)) = (&self.state().topology, &request.topology)
            && sent.epoch >= stored.epoch
            && Topology::from_request(sent) != **stored
        {
            return Err(Refusal::invalid("Topology updates are not supported yet."));
        }
        self.check_topology(heartbeat)?;
        self.check_tasks(heartbeat)
    }

    /// Checks that the topology can have tasks: that of the group, or else that of its first member.
    fn check_topology(&mut self, heartbeat: &Heartbeat<'_>) -> Result<(), Refusal> {
        let configuration = match (self.configuration(), &heartbeat.request.topology) {
            (Some((_, configuration)), _) => configuration,
            (None, Some(sent)) => Arc::new(Configuration::new(
                &Topology::from_request(sent),
                self.topics,
            )),
            (None, None) => return Ok(()),
        };
        match &configuration.tasks {
            Err(TopicFault::Invalid(reason)) => {
                Err(Refusal::new(ErrorCode::STREAMS_INVALID_TOPOLOGY, reason))
            }
            _ => Ok(()),
        }
    }

    fn check_tasks(&mut self, heartbeat: &Heartbeat<'_>) -> Result<(), Refusal> {
        let Some((topology, configuration)) = self.configuration() else {
            return Ok(());
        };
        let counts = configuration.tasks.as_ref().ok();
        for AssignedTask { task, .. } in heartbeat.owned.iter().flatten() {
            let (id, partition) = (&task.subtopology, task.partition);
            if !topology.subtopologies.contains_key(id) {
                let message = format!("Subtopology {id} does not exist in the topology.");
                return Err(Refusal::invalid(message));
            }
            let count = counts.and_then(|counts| counts.tasks.get(id));
            if let Some(count) = count.filter(|count| !(0..**count).contains(&partition)) {
                return Err(Refusal::invalid(format!(
                    "Task {partition} for subtopology {id} is invalid. Number of tasks for this subtopology: {count}"
                )));
            }
        }
        Ok(())
    }

    fn handle_heartbeat(
        &mut self,
        heartbeat: &Heartbeat<'_>,
    ) -> StreamsGroupHeartbeatResponse<'static> {
        let id = &heartbeat.member_id;
        let former = self.state().members.get(id).cloned().unwrap_or_default();
        let has_changed = self.update_metadata(id, heartbeat.metadata(&former.metadata));
        if let Some(topology) = &heartbeat.request.topology
            && self.state().topology.is_none()
        {
            let topology = Arc::new(Topology::from_request(topology));
            self.put(Change::Own(TopologyChange(Some(topology))));
        }
        let request = heartbeat.request;
        if request.task_offsets.is_some() || request.task_end_offsets.is_some() {
            let reports = &mut self.group.progress.task_offsets;
            reports.entry(Arc::clone(id)).or_default().update(request);
        }
        self.raise_epoch(has_changed, heartbeat.details.rack_aware_tags.join(","));
        self.update_target();
        self.reconcile(id, heartbeat.owned.as_ref());
        if heartbeat.request.shutdown_application {
            self.group.progress.shutdown_by = Some(Arc::clone(id));
        }
        self.note_forbidden_topics(heartbeat.details.creatable);
        self.respond(heartbeat, &former)
    }
}

impl<'a> Heartbeat<'a> {
    fn new(
        call: Call<'a>,
        request: &'a StreamsGroupHeartbeatRequest<'static>,
        details: CallDetails<'a>,
    ) -> Self {
        let lists = [
            (Role::Active, &request.active_tasks),
            (Role::Standby, &request.standby_tasks),
            (Role::Warmup, &request.warmup_tasks),
        ];
        let read = |(role, tasks): (Role, &Vec<TaskIds<'_>>)| {
            let tasks = tasks.iter();
            let tasks = tasks.flat_map(|t| of_subtopology(role, &t.subtopology_id, &t.partitions));
            tasks.collect::<Vec<_>>()
        };
        // Either all lists are there or none.
        let lists = lists.into_iter();
        let lists = lists.map(|(role, tasks)| Some(read((role, tasks.as_ref()?))));
        let owned = lists.collect::<Option<Vec<_>>>();
        Self {
            call,
            request,
            member_id: request.member_id.as_ref().into(),
            details,
            owned: owned.map(|lists| lists.into_iter().flatten().collect()),
        }
    }

    /// The metadata of the member. Fields that the request leaves out stay as they are in `former`.
    fn metadata(&self, former: &MemberMetadata) -> MemberMetadata {
        let Self { call, request, .. } = self;
        let text = |new: &Option<Cow<'_, str>>| new.as_deref().map(str::to_owned);
        let endpoint = request.user_endpoint.as_ref().map(|endpoint| Endpoint {
            host: endpoint.host.to_string(),
            port: endpoint.port,
        });
        let tags = request.client_tags.as_ref().map(|tags| {
            let tags = tags.iter();
            tags.map(|tag| (tag.key.to_string(), tag.value.to_string()))
                .collect()
        });
        let topology = request.topology.as_ref();
        MemberMetadata {
            instance_id: text(&request.instance_id).or_else(|| former.instance_id.clone()),
            rack_id: text(&request.rack_id).or_else(|| former.rack_id.clone()),
            client_id: call.client_id.to_owned(),
            client_host: call.client_host.to_owned(),
            rebalance_timeout_ms: match request.rebalance_timeout_ms {
                -1 => former.rebalance_timeout_ms,
                given => given,
            },
            topology_epoch: topology.map_or(former.topology_epoch, |topology| topology.epoch),
            process_id: text(&request.process_id).unwrap_or_else(|| former.process_id.clone()),
            // A static member that returns without an endpoint no longer has one.
            endpoint: endpoint.or_else(|| {
                former
                    .endpoint
                    .clone()
                    .filter(|_| request.member_epoch != JOIN)
            }),
            tags: tags.unwrap_or_else(|| former.tags.clone()),
        }
    }
}

pub(crate) fn heartbeat_refused(refusal: Refusal) -> StreamsGroupHeartbeatResponse<'static> {
    StreamsGroupHeartbeatResponse {
        error_code: refusal.code,
        error_message: refusal.message.map(Into::into),
        status: Some(Vec::new()),
        ..StreamsGroupHeartbeatResponse::default()
    }
}
