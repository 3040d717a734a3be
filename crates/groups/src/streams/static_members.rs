//! Static members of a streams group, which keep their tasks across a restart.
//!
//! A static member leaves with epoch -2. The next member that joins with its instance id takes its place, and no new
//! assignment follows. If none joins, the member is removed when its session ends.

use std::sync::Arc;

use ottla_protocol::messages::StreamsGroupHeartbeatRequest;

use super::{Change, State, edit::Edit, state::MemberMetadata};
use crate::{
    epochs::{JOIN, LEAVE_STATIC},
    refusals::Refusal,
};

impl State {
    /// The member that has the instance id of a heartbeat. It is another member than the sender only if the sender
    /// may take its place. `None` for a dynamic member, and for the first one that joins with its instance id.
    pub(super) fn static_member(
        &self,
        request: &StreamsGroupHeartbeatRequest<'_>,
    ) -> Result<Option<Arc<str>>, Refusal> {
        let Some(instance) = request.instance_id.as_deref() else {
            return Ok(None);
        };
        let mut members = self.members.iter();
        let holder = members.find(|(_, it)| it.metadata.instance_id.as_deref() == Some(instance));
        let is_joining = request.member_epoch == JOIN;
        let Some((id, holder)) = holder else {
            let unknown = || Refusal::unknown_instance(instance);
            return is_joining.then_some(None).ok_or_else(unknown);
        };
        let sender = &*request.member_id;
        if &**id == sender {
            Ok(Some(Arc::clone(id)))
        } else if !is_joining {
            Err(Refusal::fenced_instance(sender, instance, id))
        } else if holder.current.epoch != LEAVE_STATIC || self.members.contains_key(sender) {
            Err(Refusal::unreleased_instance(sender, instance, id))
        } else {
            Ok(Some(Arc::clone(id)))
        }
    }
}

impl Edit<'_> {
    /// Keeps the tasks of a static member that leaves for a while.
    pub(super) fn suspend(&mut self, id: &Arc<str>) {
        if let Some(member) = self.state().members.get(id) {
            let suspended = Arc::new(member.current.suspended());
            self.put(Change::Current(Arc::clone(id), Some(suspended)));
        }
    }

    /// Gives the member `id` the place and the tasks of the static member `former`, which may be itself.
    pub(super) fn replace(&mut self, former: &Arc<str>, id: &Arc<str>) {
        let Some(member) = self.state().members.get(former).cloned() else {
            return;
        };
        self.group.remove_member(former);
        self.group.progress.forget_member(former);
        self.put(Change::Member(Arc::clone(id), Some(member.metadata)));
        self.put(Change::Target(
            Arc::clone(id),
            Some(member.target.unwrap_or_default()),
        ));
        let current = Arc::new(member.current.for_successor());
        self.put(Change::Current(Arc::clone(id), Some(current)));
    }
}

impl MemberMetadata {
    /// Whether a change from `former` calls for a new assignment. For a static member, a new address does not.
    pub(super) fn needs_assignment_after(&self, former: &Self) -> bool {
        self.instance_id.is_none()
            || (
                self.topology_epoch,
                &self.rack_id,
                &self.tags,
                &self.process_id,
            ) != (
                former.topology_epoch,
                &former.rack_id,
                &former.tags,
                &former.process_id,
            )
    }
}
