//! The numbers of groups, for monitoring.

use crate::{classic::group::GroupState, coordinator::Coordinator};

/// The numbers of groups by protocol, and of classic groups by state.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct GroupCounts {
    /// Classic groups without members.
    pub empty: usize,
    /// Classic groups that wait for their members to join.
    pub preparing_rebalance: usize,
    /// Classic groups that wait for their leader's assignment.
    pub completing_rebalance: usize,
    /// Classic groups whose members have their assignments.
    pub stable: usize,
    /// Groups of the consumer protocol (KIP-848).
    pub consumer: usize,
    /// Share groups.
    pub share: usize,
    /// Streams groups.
    pub streams: usize,
    /// Committed offsets of all groups.
    pub offsets: usize,
}

impl GroupCounts {
    /// Classic groups in all states.
    #[must_use]
    pub const fn classic(&self) -> usize {
        self.empty + self.preparing_rebalance + self.completing_rebalance + self.stable
    }

    /// Adds the groups of another coordinator.
    pub const fn add(&mut self, other: &Self) {
        self.empty += other.empty;
        self.preparing_rebalance += other.preparing_rebalance;
        self.completing_rebalance += other.completing_rebalance;
        self.stable += other.stable;
        self.consumer += other.consumer;
        self.share += other.share;
        self.streams += other.streams;
        self.offsets += other.offsets;
    }
}

impl Coordinator {
    /// Counts the groups.
    #[must_use]
    pub fn group_counts(&self) -> GroupCounts {
        let topics = self.offsets.groups().flat_map(|(_, it)| it.values());
        let offsets = topics.flat_map(|partitions| partitions.values());
        let mut counts = GroupCounts {
            consumer: self.consumer_groups.iter().count(),
            share: self.share_groups.iter().count(),
            streams: self.streams_groups.iter().count(),
            offsets: offsets.filter(|it| it.committed().is_some()).count(),
            ..GroupCounts::default()
        };
        for group in self.committed_groups() {
            *match group.state {
                GroupState::Empty => &mut counts.empty,
                GroupState::PreparingRebalance => &mut counts.preparing_rebalance,
                GroupState::CompletingRebalance => &mut counts.completing_rebalance,
                GroupState::Stable => &mut counts.stable,
            } += 1;
        }
        counts
    }
}
