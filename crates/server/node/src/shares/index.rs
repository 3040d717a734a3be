//! [`ShareIndex`]: the share partitions of a node, by group and by partition.

use std::{collections::BTreeMap, sync::Arc};

use ottla_shares::{RetryTimes, SharePartitionKey};
use ottla_types::{LeaderEpoch, PartitionIndex, TopicId};

use super::SharedPartition;
use crate::partitions::Partition;

#[derive(Debug, Default)]
pub(super) struct ShareIndex {
    by_group: BTreeMap<SharePartitionKey, Arc<SharedPartition>>,
    by_partition: BTreeMap<(TopicId, PartitionIndex, Arc<str>), Arc<SharedPartition>>,
    /// The waits of share partitions that were dropped for lack of sessions. Without them, each new session would start
    /// the waits again, and a consumer that runs only briefly would never get a retry. An entry also shows that no member
    /// holds a record.
    suspended: BTreeMap<SharePartitionKey, (LeaderEpoch, Option<RetryTimes>)>,
}

impl ShareIndex {
    pub(super) fn get(&self, key: &SharePartitionKey) -> Option<Arc<SharedPartition>> {
        self.by_group.get(key).cloned()
    }

    pub(super) fn all(&self) -> Vec<Arc<SharedPartition>> {
        self.by_group.values().cloned().collect()
    }

    pub(super) fn of_group(&self, group: &Arc<str>) -> Vec<Arc<SharedPartition>> {
        // Topic ids are signed, so the group's keys lie on both sides of this one.
        let middle = SharePartitionKey {
            group: Arc::clone(group),
            topic_id: TopicId::ZERO,
            partition: PartitionIndex(0),
        };
        let is_of_group = |(key, _): &(&SharePartitionKey, _)| key.group == *group;
        let below = self.by_group.range(..&middle).rev().take_while(is_of_group);
        let above = self.by_group.range(&middle..).take_while(is_of_group);
        below
            .chain(above)
            .map(|(_, shared)| Arc::clone(shared))
            .collect()
    }

    pub(super) fn of_partition(&self, partition: &Arc<Partition>) -> Vec<Arc<SharedPartition>> {
        let (topic, index) = (partition.topic_id(), partition.index());
        let found = self.by_partition.range((topic, index, Arc::default())..);
        let found = found.take_while(|(key, _)| (key.0, key.1) == (topic, index));
        found
            .map(|(_, shared)| shared)
            .filter(|it| Arc::ptr_eq(&it.partition, partition))
            .cloned()
            .collect()
    }

    /// Adds a share partition, unless its key is taken. Returns the one with that key.
    pub(super) fn get_or_insert(&mut self, shared: &Arc<SharedPartition>) -> Arc<SharedPartition> {
        Arc::clone(self.by_group.entry(shared.key.clone()).or_insert_with(|| {
            self.by_partition
                .insert(partition_first(&shared.key), Arc::clone(shared));
            Arc::clone(shared)
        }))
    }

    /// Removes the share partition of a queue that has no sessions, and keeps its waits.
    pub(super) fn suspend(&mut self, shared: &Arc<SharedPartition>, times: Option<RetryTimes>) {
        if self.has(shared) {
            self.suspended
                .insert(shared.key.clone(), (shared.leader_epoch, times));
        }
        self.remove(shared);
    }

    /// Takes the waits that a share partition had when it was suspended. `None` unless that was in the same leader epoch.
    pub(super) fn take_suspended(
        &mut self,
        shared: &SharedPartition,
    ) -> Option<Option<RetryTimes>> {
        let (epoch, times) = self.suspended.remove(&shared.key)?;
        (epoch == shared.leader_epoch).then_some(times)
    }

    pub(super) fn forget_suspended(&mut self, matches: impl Fn(&SharePartitionKey) -> bool) {
        self.suspended.retain(|key, _| !matches(key));
    }

    fn has(&self, shared: &Arc<SharedPartition>) -> bool {
        self.by_group
            .get(&shared.key)
            .is_some_and(|it| Arc::ptr_eq(it, shared))
    }

    /// Removes a share partition, unless another one has replaced it.
    pub(super) fn remove(&mut self, shared: &Arc<SharedPartition>) {
        if self.has(shared) {
            self.by_group.remove(&shared.key);
            self.by_partition.remove(&partition_first(&shared.key));
        }
    }
}

fn partition_first(key: &SharePartitionKey) -> (TopicId, PartitionIndex, Arc<str>) {
    (key.topic_id, key.partition, Arc::clone(&key.group))
}
