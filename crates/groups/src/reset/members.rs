//! Finds out which members have followed a reset.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use ottla_protocol::messages::ConsumerProtocolAssignment;
use ottla_wire::Reader;

use super::{Phase, Reset, Step};
use crate::{
    classic::group::GroupState, config::millis, coordinator::Coordinator, offsets::OffsetKey,
};

/// A member that the group had when the reset began.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Follower {
    pub(super) id: Arc<str>,
    pub(super) client_id: String,
    pub(super) client_host: String,
    pub(super) session_timeout: Duration,
    /// Whether it has a new assignment, and has fetched the new offsets of its partitions.
    pub(super) has_followed: bool,
    /// Whether it may have partitions that are not reset.
    has_other_partitions: bool,
    /// Whether records of those partitions may repeat, since it did not hand back the others in time (R5).
    pub(super) was_late: bool,
}

impl Reset {
    pub(super) fn note_late_members(&mut self) {
        for it in &mut self.followers {
            it.was_late = it.has_other_partitions
                && (self.drain.removed.contains(&it.id)
                    || self.fence.unreturned.contains_key(&it.id));
        }
    }
}

impl Coordinator {
    /// The members of a group, and those that an earlier reset has removed and still waits for.
    pub(super) fn initial_followers(
        &self,
        group: &Arc<str>,
        steps: &BTreeMap<OffsetKey, Step>,
    ) -> Vec<Follower> {
        let mut members = self.current_members(group);
        for (id, member) in &mut members {
            let own = self.partitions_of(group, id);
            member.has_other_partitions =
                own.is_none_or(|keys| !keys.iter().all(|it| steps.contains_key(it)));
        }
        let earlier = self
            .resets
            .get(group)
            .filter(|it| it.phase == Phase::Following);
        let awaited = earlier
            .into_iter()
            .flat_map(|it| &it.followers)
            .filter(|it| !it.has_followed);
        members.extend(awaited.map(|it| (Arc::clone(&it.id), it.clone())));
        members.into_values().collect()
    }

    pub(super) fn current_members(&self, group: &str) -> BTreeMap<Arc<str>, Follower> {
        let classic = self
            .groups
            .get(group)
            .into_iter()
            .flat_map(|it| &it.members);
        let classic = classic.map(|(id, it)| {
            (
                id,
                &it.client_id,
                &it.client_host,
                millis(it.session_timeout_ms),
            )
        });
        let timeout = self.config.settings_of(group).consumer.session_timeout;
        let consumers = self
            .consumer_groups
            .latest(group)
            .into_iter()
            .flat_map(|it| &it.members);
        let consumers = consumers.map(|(id, it)| {
            (
                id,
                &it.metadata.client_id,
                &it.metadata.client_host,
                timeout,
            )
        });
        let all = classic
            .chain(consumers)
            .map(|(id, client_id, client_host, session_timeout)| Follower {
                id: Arc::clone(id),
                client_id: client_id.clone(),
                client_host: client_host.clone(),
                session_timeout,
                has_followed: false,
                has_other_partitions: false,
                was_late: false,
            });
        all.map(|it| (Arc::clone(&it.id), it)).collect()
    }

    /// A removed member may return under a new id. It is then recognized by its client id and host.
    pub(super) fn update_followers(&self, group: &Arc<str>, reset: &mut Reset) {
        let members = self.current_members(group);
        let known: BTreeSet<_> = reset.followers.iter().map(|it| &it.id).collect();
        let mut newcomers: Vec<_> = members
            .values()
            .filter(|it| !known.contains(&it.id))
            .collect();
        for follower in reset.followers.iter_mut().filter(|it| !it.has_followed) {
            if !members.contains_key(&follower.id)
                && let Some(at) = newcomers.iter().position(|it| {
                    it.client_id == follower.client_id && it.client_host == follower.client_host
                })
            {
                follower.id = Arc::clone(&newcomers.swap_remove(at).id);
            }
            let id = &follower.id;
            follower.has_followed = self.is_settled(group, id)
                && (self.partitions_of(group, id))
                    .is_some_and(|keys| !keys.iter().any(|it| reset.fence.is_unread(id, it)));
        }
    }

    /// Whether a member has been given its whole assignment.
    fn is_settled(&self, group: &str, id: &str) -> bool {
        if let Some(state) = self.consumer_groups.latest(group) {
            let member = state.members.get(id);
            return member.is_some_and(|it| it.current.is_stable_at(state.epoch.number));
        }
        let classic = self.groups.get(group);
        classic.is_some_and(|it| it.state == GroupState::Stable && !it.pending_syncs.contains(id))
    }

    /// The partitions of a member's last assignment. `None` if there is no such member, or its assignment is unreadable.
    pub(super) fn partitions_of(&self, group: &Arc<str>, id: &str) -> Option<Vec<OffsetKey>> {
        let key = |topic: &str, partition| OffsetKey {
            group: Arc::clone(group),
            topic: topic.into(),
            partition,
        };
        if let Some(state) = self.consumer_groups.latest(group) {
            let assigned = state.members.get(id)?.current.assigned.keys();
            return Some(
                assigned
                    .filter_map(|it| Some(key(self.topics.name_of(it.topic)?, it.partition)))
                    .collect(),
            );
        }
        let classic = self.groups.get(group)?;
        // Later versions only add fields. A member for which the leader has nothing may have no bytes at all.
        let Some(bytes) = classic.members.get(id)?.assignment.get(2..) else {
            return Some(Vec::new());
        };
        let assignment = ConsumerProtocolAssignment::decode(&mut Reader::new(bytes), 0).ok()?;
        let mut keys = Vec::new();
        for topic in &assignment.assigned_partitions {
            keys.extend(topic.partitions.iter().map(|it| key(&topic.topic, *it)));
        }
        Some(keys)
    }
}
