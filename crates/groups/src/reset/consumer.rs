//! Takes the partitions of a reset from the members of the consumer protocol. They keep their other partitions.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_types::Mono;

use super::{Phase, Reset};
use crate::{
    config::millis, coordinator::Coordinator, epochs::LEAVE_STATIC, partition_set::TopicIdPartition,
};

/// The time that members have to give up the partitions. The offsets are then written nevertheless.
pub(super) const PATIENCE: Duration = Duration::from_secs(30);

impl Coordinator {
    /// The partitions that a member must give up, and cannot get yet.
    pub(crate) fn withheld_for_reset(
        &mut self,
        group: &str,
        member: &str,
    ) -> BTreeSet<TopicIdPartition> {
        let Some(reset) = self.resets.get(group) else {
            return BTreeSet::new();
        };
        let late = reset.fence.unreturned.get(member);
        let late = late.filter(|it| !self.held_of(group, member, it).is_empty());
        let (mut withheld, has_returned) = (late.cloned().unwrap_or_default(), late.is_none());
        if matches!(reset.phase, Phase::Draining | Phase::Writing(_)) {
            withheld.extend(self.ids_of(reset));
        }
        if has_returned && let Some(reset) = self.resets.get_mut(group) {
            reset.fence.unreturned.remove(member);
        }
        withheld
    }

    /// The members that still hold partitions of a reset, with those partitions.
    pub(super) fn holders(
        &self,
        group: &str,
        reset: &Reset,
    ) -> BTreeMap<Arc<str>, BTreeSet<TopicIdPartition>> {
        let Some(state) = self.consumer_groups.latest(group) else {
            return BTreeMap::new();
        };
        let partitions = self.ids_of(reset);
        let members = state.members.keys();
        let held = members.map(|id| (Arc::clone(id), self.held_of(group, id, &partitions)));
        held.filter(|it| !it.1.is_empty()).collect()
    }

    /// Starts the fence at the write of the offsets.
    pub(super) fn raise_fence(&self, now: Mono, group: &str, reset: &mut Reset) {
        for (member, held) in self.holders(group, reset) {
            let unreturned = reset.fence.unreturned.entry(member).or_default();
            unreturned.extend(held);
        }
        let fence = &mut reset.fence;
        let unread = reset.steps.keys().map(|it| (it.clone(), BTreeSet::new()));
        fence.readers.extend(unread);
        let consumers = self.consumer_groups.latest(group);
        for (id, member) in consumers.into_iter().flat_map(|it| &it.members) {
            fence.suspects.insert(Arc::clone(id));
            // Clients send their `max.poll.interval.ms` as this timeout.
            let longest_poll = millis(member.metadata.rebalance_timeout_ms);
            fence.until = fence.until.max(now + longest_poll);
        }
    }

    fn ids_of(&self, reset: &Reset) -> BTreeSet<TopicIdPartition> {
        let ids = reset.steps.keys().filter_map(|key| {
            Some(TopicIdPartition {
                topic: self.topics.get(&key.topic)?.id(),
                partition: key.partition,
            })
        });
        ids.collect()
    }

    /// The partitions in `partitions` that a member may be reading. A static member that has left reads none.
    fn held_of(
        &self,
        group: &str,
        member: &str,
        partitions: &BTreeSet<TopicIdPartition>,
    ) -> BTreeSet<TopicIdPartition> {
        let state = self.consumer_groups.latest(group);
        let member = state.and_then(|it| it.members.get(member));
        let running = member.filter(|it| it.current.epoch != LEAVE_STATIC);
        let held = running.into_iter().flat_map(|it| it.current.held());
        held.filter(|it| partitions.contains(it)).copied().collect()
    }
}
