//! Reconciliation: how a member gets from the tasks that it has to its target assignment.
//!
//! A member gives up tasks before it gets new ones. An active task is free for it when no other
//! member has it active, and when its own process no longer has a copy of it; a standby task waits
//! for its own process only.

use std::{collections::BTreeSet, sync::Arc};

use super::{
    Change, State,
    edit::Edit,
    state::{CurrentAssignment, Member},
    tasks::{AssignedTask, Role},
};

impl Edit<'_> {
    /// Brings a member as near to its target assignment as its report and the other members allow.
    pub(super) fn reconcile(&mut self, id: &Arc<str>, owned: Option<&BTreeSet<AssignedTask>>) {
        let Some(member) = self.state().members.get(id) else {
            return;
        };
        let current = &member.current;
        if current.is_at_rest(self.state().target.number, owned) {
            return;
        }
        let next = self.state().advance(id, member, owned);
        if next != **current {
            self.put(Change::Current(Arc::clone(id), Some(Arc::new(next))));
        }
    }
}

impl State {
    /// The next step of a member towards the target assignment.
    fn advance(
        &self,
        id: &Arc<str>,
        member: &Member,
        owned: Option<&BTreeSet<AssignedTask>>,
    ) -> CurrentAssignment {
        let target = member.target.iter().flat_map(|target| target.iter());
        let epoch = self.target.number;
        let take = |task: &AssignedTask| {
            let since = if task.role == Role::Active { epoch } else { 0 };
            let is_blocked = self.is_blocked(task, id, &member.metadata.process_id);
            (!is_blocked).then_some(since)
        };
        let current = &member.current;
        current.advance(epoch, &target.collect(), owned, take)
    }

    /// Whether the member `id` of a process has to wait for a task.
    fn is_blocked(&self, wanted: &AssignedTask, id: &Arc<str>, process_id: &str) -> bool {
        let others = self.members.iter().filter(|(other, _)| *other != id);
        let mut others = others.map(|(_, member)| member);
        others.any(|other| {
            let is_same_process = other.metadata.process_id == process_id;
            let roles = [Role::Active, Role::Standby, Role::Warmup];
            let blocking = roles.into_iter().filter(|role| {
                is_same_process || *role == Role::Active && wanted.role == Role::Active
            });
            let mut blocking = blocking.map(|role| AssignedTask {
                role,
                task: wanted.task.clone(),
            });
            blocking.any(|held| other.current.holds(&held))
        })
    }
}

impl CurrentAssignment {
    /// Whether the member has the task, or still has to give it up.
    fn holds(&self, task: &AssignedTask) -> bool {
        self.assigned.contains_key(task) || self.pending_revocation.contains_key(task)
    }
}
