//! The partitions that must not move, or cannot, because of damaged or set-aside records.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures_util::future::join_all;
use ottla_client::{ClientError, admin::scrub::ScrubReport};
use ottla_types::TopicPartition;

use super::{Balancer, Goal, Move, PartitionLayout};
use crate::health::Health;

/// The brokers' reports on their records, by partition.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Damage {
    /// The brokers with a damaged replica.
    damaged: BTreeMap<TopicPartition, BTreeSet<i32>>,
    /// The brokers with `.truncated` files, which are deleted with their replica.
    set_aside: BTreeMap<TopicPartition, BTreeSet<i32>>,
    lost: BTreeSet<TopicPartition>,
}

impl Damage {
    /// The damage that a health check has found.
    #[must_use]
    pub fn of(health: &Health) -> Self {
        let mut damage = Self::default();
        for &broker in health.brokers.keys() {
            if let Some(report) = health.scrub_report(broker) {
                damage.add(broker, report);
            }
        }
        damage
    }

    pub(super) fn add(&mut self, broker: i32, report: &ScrubReport) {
        for range in &report.damaged {
            let id = TopicPartition::new(Arc::clone(&range.topic), range.partition.0);
            self.lost.extend(range.is_lost.then(|| id.clone()));
            self.damaged.entry(id).or_default().insert(broker);
        }
        for replica in &report.set_aside {
            let id = TopicPartition::new(Arc::clone(&replica.topic), replica.partition.0);
            self.set_aside.entry(id).or_default().insert(broker);
        }
    }

    /// Whether `partition` has offsets that no copy has. A follower cannot fetch past them.
    #[must_use]
    pub fn is_lost(&self, partition: &TopicPartition) -> bool {
        self.lost.contains(partition)
    }

    pub(super) fn is_damaged_on(&self, partition: &TopicPartition, broker: i32) -> bool {
        self.damaged
            .get(partition)
            .is_some_and(|it| it.contains(&broker))
    }

    /// Whether a plan for `goal` must leave a partition alone.
    pub(super) fn holds(
        &self,
        partition: &TopicPartition,
        state: &PartitionLayout,
        goal: &Goal,
    ) -> bool {
        let lacks_source = self.is_lost(partition)
            || state
                .leader
                .is_some_and(|it| self.is_damaged_on(partition, it));
        let may_remove_any = goal.is_balance()
            || goal
                .replication_factor
                .is_some_and(|it| it < state.replicas.len());
        let mut with_files = self.set_aside.get(partition).into_iter().flatten();
        lacks_source
            || (may_remove_any && self.damaged.contains_key(partition))
            || with_files.any(|id| may_remove_any || goal.drained.contains(id))
    }

    /// Whether a move cannot end without an operator: offsets are lost, or only a broker that is down may have them.
    pub(super) fn blocks(&self, change: &Move, running: &BTreeSet<i32>) -> bool {
        let (up, down): (Vec<i32>, Vec<i32>) =
            change.from.iter().partition(|id| running.contains(id));
        let lacks_source = !up.is_empty()
            && up
                .iter()
                .all(|id| self.is_damaged_on(&change.partition, *id));
        !change.added().is_empty()
            && (self.is_lost(&change.partition) || (lacks_source && !down.is_empty()))
    }
}

impl Balancer<'_> {
    pub(super) async fn damage_on(self, brokers: &BTreeSet<i32>) -> Result<Damage, ClientError> {
        let requests = Vec::from_iter(brokers.iter().map(|id| self.admin.describe_scrub(*id)));
        let mut damage = Damage::default();
        for (broker, report) in brokers.iter().zip(join_all(requests).await) {
            if let Some(report) = report? {
                damage.add(*broker, &report);
            }
        }
        Ok(damage)
    }
}
