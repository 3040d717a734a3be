//! Reconciliation: the steps of a member towards its target assignment. See `assignment.rs`.

use std::{collections::BTreeSet, sync::Arc};

use super::{
    Change,
    edit::Edit,
    state::{CurrentAssignment, Member},
};
use crate::{
    assignment::{MemberState, may_own},
    partition_set::TopicIdPartition,
};

/// The part of a heartbeat that concerns the assignment.
#[derive(Clone, Copy, Debug)]
pub(super) struct Report<'a> {
    /// The partitions that it has; `None` if that has not changed since its last report.
    pub(super) owned: Option<&'a BTreeSet<TopicIdPartition>>,
    /// Whether it subscribes to other topics than before.
    pub(super) has_new_subscription: bool,
    /// The partitions that a forced reset keeps from it.
    pub(super) withheld: &'a BTreeSet<TopicIdPartition>,
}

impl Edit<'_> {
    /// Brings a member as near to its target assignment as its report and the other members allow.
    pub(super) fn reconcile(&mut self, id: &Arc<str>, report: Report<'_>) {
        let Some(member) = self.state().members.get(id) else {
            return;
        };
        let current = &member.current;
        let must_return = current.state == MemberState::Stable
            && (report.withheld.iter()).any(|it| current.assigned.contains_key(it));
        let next = if must_return || !current.is_at_rest(self.state().target.number, report.owned) {
            self.advance(member, report)
        } else if report.has_new_subscription {
            self.withdraw(member, report)
        } else {
            return;
        };
        if next != **current {
            self.put(Change::Current(Arc::clone(id), Some(Arc::new(next))));
        }
    }

    /// The next step towards the target assignment.
    fn advance(&self, member: &Member, report: Report<'_>) -> CurrentAssignment {
        let subscribed = self.topic_ids_of(&member.metadata);
        let target = member.target.iter().flat_map(|target| target.iter());
        let target = target.filter(|p| subscribed.contains(&p.topic));
        let (withheld, target): (BTreeSet<_>, _) =
            target.partition(|p| report.withheld.contains(p));
        let epoch = self.state().target.number;
        let take = |partition: &_| (!self.state().is_owned(partition)).then_some(epoch);
        let mut next = member.current.advance(epoch, &target, report.owned, take);
        if next.state == MemberState::Stable && !withheld.is_empty() {
            // In this state each heartbeat tries to get them, also at the next coordinator.
            next.state = MemberState::Unreleased;
        }
        next
    }

    /// Takes the partitions of topics away that the member no longer subscribes to. Does not wait for the next
    /// target assignment.
    fn withdraw(&self, member: &Member, report: Report<'_>) -> CurrentAssignment {
        let current = &member.current;
        let subscribed = self.topic_ids_of(&member.metadata);
        let (assigned, lost) = current.split(|p| subscribed.contains(&p.topic));
        if lost.is_empty() {
            return (**current).clone();
        }
        let mut next = CurrentAssignment {
            previous_epoch: current.epoch,
            assigned,
            ..(**current).clone()
        };
        if may_own(report.owned, &lost) {
            next.state = MemberState::Unrevoked;
            next.pending_revocation.extend(lost);
        }
        next
    }

    /// Whether a member waits for partitions that no longer have an owner.
    pub(super) fn can_get_more(&self, member: &Member) -> bool {
        let subscribed = self.topic_ids_of(&member.metadata);
        let target = member.target.iter().flat_map(|target| target.iter());
        let mut missing = target
            .filter(|p| subscribed.contains(&p.topic) && !member.current.assigned.contains_key(p));
        missing.any(|partition| !self.state().is_owned(partition))
    }
}
