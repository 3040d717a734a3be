//! Members that leave a consumer group, or are removed because they were too late.

use std::sync::Arc;

use ottla_protocol::messages::{ConsumerGroupHeartbeatRequest, ConsumerGroupHeartbeatResponse};
use ottla_types::Now;

use super::{Change, State, edit::Edit};
use crate::{
    coordinator::{Coordinator, IncomingCall},
    epochs::LEAVE_STATIC,
    journal::Continuation,
    recorded::{Conversion, GroupState},
    refusals::Refusal,
    request::GroupReply,
};

impl Coordinator {
    pub(super) fn leave_by_heartbeat(
        &mut self,
        incoming: IncomingCall<'_>,
        request: &ConsumerGroupHeartbeatRequest<'static>,
    ) -> Result<(), Refusal> {
        let IncomingCall { now, call } = incoming;
        let id = &*request.group_id;
        let Some(mut edit) = self.edit(now, id).filter(|edit| edit.state().exists()) else {
            return Err(self.no_group_of("consumer", id));
        };
        let instance = request.instance_id.as_deref();
        let member = Arc::clone(edit.state().find_member(id, &request.member_id, instance)?);
        let response = ConsumerGroupHeartbeatResponse {
            member_id: Some(request.member_id.clone()),
            member_epoch: request.member_epoch,
            ..ConsumerGroupHeartbeatResponse::default()
        };
        let reply = GroupReply::ConsumerGroupHeartbeat(response);
        let then = Continuation::Reply(call.token, reply);
        if request.member_epoch == LEAVE_STATIC {
            edit.suspend(&member);
            self.append_changes(now, id, Conversion::default(), then);
        } else {
            self.remove_members(now, id, &[member], then);
        }
        Ok(())
    }

    /// Removes members from a group. If only classic ones are left, it becomes a classic group.
    pub(super) fn remove_members(
        &mut self,
        now: Now,
        id: &str,
        members: &[Arc<str>],
        then: Continuation,
    ) {
        let group = self.consumer_groups.get(id);
        let is_last = group.is_some_and(|group| group.latest().members.len() == members.len());
        if !is_last && self.can_downgrade(id, members) {
            return self.downgrade(now, id, members, then);
        }
        if let Some(mut edit) = self.edit(now, id) {
            edit.remove_members(members);
            self.append_changes(now, id, Conversion::default(), then);
        }
    }

    /// A timer of a member has fired: removes the member.
    pub(crate) fn remove_late_member(&mut self, now: Now, group: &str, member: &Arc<str>) {
        let found = self.consumer_groups.get(group);
        if found.is_some_and(|group| group.latest().members.contains_key(member)) {
            let members = [Arc::clone(member)];
            self.remove_members(now, group, &members, Continuation::Nothing);
        }
    }
}

impl State {
    /// The id of a member that is named by its member id, and by its group instance id if it has one.
    pub(super) fn find_member(
        &self,
        group: &str,
        member: &str,
        instance: Option<&str>,
    ) -> Result<&Arc<str>, Refusal> {
        let Some(instance) = instance else {
            let found = self.members.get_key_value(member).map(|(id, _)| id);
            return found.ok_or_else(|| Refusal::unknown_member(member, group));
        };
        match self.static_members.get(instance) {
            None => Err(Refusal::unknown_instance(instance)),
            Some(holder) if &**holder == member => Ok(holder),
            Some(holder) => Err(Refusal::fenced_instance(member, instance, holder)),
        }
    }
}

impl Edit<'_> {
    /// A static member leaves for a while. Its partitions are kept for it until its session times out.
    fn suspend(&mut self, id: &Arc<str>) {
        let Some(member) = self.state().members.get(id) else {
            return;
        };
        let suspended = member.current.suspended();
        if suspended != *member.current {
            self.put(Change::Current(Arc::clone(id), Some(Arc::new(suspended))));
        }
    }
}
