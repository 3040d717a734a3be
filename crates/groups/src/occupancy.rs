//! The time since which each group has had members, for the status of a batch job or of a group without commits.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_types::Mono;

use crate::{coordinator::Coordinator, epochs::JOIN, request::GroupRequest};

/// The fewest entries at which those of empty groups are dropped.
const MIN_SWEEP: usize = 64;

#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Occupancy {
    /// The time that stands for groups whose members were loaded from the log.
    pub(crate) loaded_at: Mono,
    since: BTreeMap<Arc<str>, Mono>,
    sweep_at: usize,
}

impl Coordinator {
    /// Notes the time if `request` may give a group its first member.
    pub(crate) fn note_first_member(&mut self, now: Mono, request: &GroupRequest) {
        #[expect(
            clippy::wildcard_enum_match_arm,
            reason = "only consumers have a status that needs this"
        )]
        let group = match request {
            GroupRequest::JoinGroup(it) => &it.group_id,
            GroupRequest::ConsumerGroupHeartbeat(it) if it.member_epoch == JOIN => &it.group_id,
            GroupRequest::StreamsGroupHeartbeat(it) if it.member_epoch == JOIN => &it.group_id,
            _ => return,
        };
        if self.has_consumers(group) {
            return;
        }
        let mut since = std::mem::take(&mut self.occupancy.since);
        if since.len() >= self.occupancy.sweep_at {
            since.retain(|id, _| self.has_consumers(id));
            self.occupancy.sweep_at = since.len().saturating_mul(2).max(MIN_SWEEP);
        }
        since.insert(group.as_ref().into(), now);
        self.occupancy.since = since;
    }

    /// The time for which a group has had members without a break, as far as this coordinator has seen it.
    pub(crate) fn occupied_for(&self, now: Mono, group: &str) -> Option<Duration> {
        let since = self.occupancy.since.get(group);
        self.has_consumers(group)
            .then(|| now.since(*since.unwrap_or(&self.occupancy.loaded_at)))
    }

    fn has_consumers(&self, group: &str) -> bool {
        let classic = self.groups.get(group);
        classic.is_some_and(|it| !it.members.is_empty() || !it.pending_joins.is_empty())
            || (self.consumer_groups.latest(group)).is_some_and(|it| !it.members.is_empty())
            || (self.streams_groups.latest(group)).is_some_and(|it| !it.members.is_empty())
    }
}
