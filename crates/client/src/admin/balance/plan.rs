//! Goals, and the plans that reach them.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::TopicPartition;

use crate::admin::partitions::reassignments::without;

/// What a plan is to achieve.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Goal {
    /// The brokers to empty. If there are none, the goal is an even cluster.
    pub drained: BTreeSet<i32>,
    /// The brokers that neither get nor lose replicas or preferred leaders.
    pub excluded: BTreeSet<i32>,
    /// Whether all brokers count as one rack.
    pub ignores_racks: bool,
}

impl Goal {
    /// Even numbers of replicas and leaders on all brokers.
    #[must_use]
    pub fn balance() -> Self {
        Self::default()
    }

    /// No replica on `brokers`.
    pub fn drain(brokers: impl IntoIterator<Item = i32>) -> Self {
        Self {
            drained: brokers.into_iter().collect(),
            ..Self::default()
        }
    }

    /// Leaves `brokers` as they are, unless they are drained.
    #[must_use]
    pub fn excluding(mut self, brokers: impl IntoIterator<Item = i32>) -> Self {
        self.excluded.extend(brokers);
        self
    }

    /// Sets whether all brokers count as one rack.
    #[must_use]
    pub const fn ignoring_racks(mut self, ignores_racks: bool) -> Self {
        self.ignores_racks = ignores_racks;
        self
    }
}

/// The changes that take a cluster to a [`Goal`].
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Plan {
    /// The goal.
    pub goal: Goal,
    /// The partitions that get other replicas or another preferred leader, in order.
    pub moves: Vec<Move>,
    /// Other partitions whose preferred leader is to be elected.
    pub elections: Vec<TopicPartition>,
    /// The partitions that the goal concerns but the plan leaves alone: they are being reassigned,
    /// or have a replica on a broker that is down.
    pub skipped: Vec<TopicPartition>,
    /// The partitions that end up in fewer racks, because the remaining brokers allow no more.
    pub in_fewer_racks: Vec<TopicPartition>,
    /// The effect on each broker, by node id.
    pub brokers: BTreeMap<i32, BrokerChange>,
}

impl Plan {
    /// Number of new replicas.
    #[must_use]
    pub fn replicas_to_copy(&self) -> usize {
        self.moves.iter().map(|it| it.added().len()).sum()
    }

    /// Size of all new replicas.
    #[must_use]
    pub fn bytes_to_copy(&self) -> u64 {
        self.moves.iter().map(Move::bytes_to_copy).sum()
    }

    /// Whether there is nothing to do.
    #[must_use]
    pub const fn is_empty(&self) -> bool {
        self.moves.is_empty() && self.elections.is_empty()
    }
}

/// The reassignment of one partition. Replicas are node ids, the preferred leader first.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Move {
    /// The partition.
    pub partition: TopicPartition,
    /// Its replicas before the move.
    pub from: Vec<i32>,
    /// Its replicas after the move.
    pub to: Vec<i32>,
    /// Size of one replica in bytes.
    pub size: u64,
}

impl Move {
    /// The brokers that get a replica. There are none if only the preferred leader changes.
    #[must_use]
    pub fn added(&self) -> Vec<i32> {
        without(&self.to, &self.from)
    }

    /// Size of all new replicas.
    #[must_use]
    pub fn bytes_to_copy(&self) -> u64 {
        self.size.saturating_mul(self.added().len() as u64)
    }
}

/// The effect of a plan on a broker.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct BrokerChange {
    /// The broker's rack.
    pub rack: Option<String>,
    /// Whether the broker is running.
    pub is_running: bool,
    /// Its load now.
    pub before: Load,
    /// Its load after the plan.
    pub after: Load,
}

/// The share of a cluster's partitions that a broker has.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Load {
    /// Number of replicas.
    pub replicas: usize,
    /// Number of partitions that it leads.
    pub leaders: usize,
    /// Size of its replicas.
    pub bytes: u64,
}
