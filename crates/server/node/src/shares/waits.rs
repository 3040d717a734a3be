//! Reports the records of share groups that wait for a retry or for their key, and the time for which a group stands still.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_protocol::broker::share_waits::{Blocker, ShareWaits};
use ottla_shares::{QueueWaits, SharePartition, SharePartitionKey};
use ottla_types::{Mono, Saturate};

use super::{SharePartitions, SharedPartition, SharedState};
use crate::partitions::Partition;

/// The waiting records of one share group, in the partitions that this node leads.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QueueMetrics {
    /// The records whose retry backoff is not over.
    pub for_retry: u64,
    /// The records behind an unfinished one with the same key.
    pub for_key: u64,
}

impl SharedPartition {
    /// `None` if the group has no backoff and no key order, or if its state is not loaded.
    fn waits(&self) -> Option<QueueWaits> {
        let state = self.state.lock();
        state
            .machine
            .as_ref()
            .filter(|_| state.settings.queue.is_on())
            .map(SharePartition::waits)
    }
}

impl SharedState {
    /// Compares the finished records with those at the last call. Returns the time since they last changed.
    pub(super) fn note_progress(&mut self, now: Mono) -> Option<Duration> {
        let machine = self.machine.as_ref()?;
        let finished = (machine.start_offset(), machine.finished_count());
        self.progress.take_if(|it| it.0 != finished);
        Some(now.since(self.progress.get_or_insert((finished, now)).1))
    }
}

impl SharePartitions {
    /// The time since a group last finished a record of a partition. `None` if no member fetches from it, or if a retry
    /// backoff explains the pause.
    pub(crate) fn standstill(
        &self,
        now: Mono,
        group: &str,
        partition: &Partition,
    ) -> Option<Duration> {
        let shared = self.get(&SharePartitionKey {
            group: group.into(),
            topic_id: partition.topic_id(),
            partition: partition.index(),
        })?;
        let is_backing_off = shared.waits().is_some_and(|it| it.for_retry > 0);
        let time = shared.state.lock().note_progress(now);
        time.filter(|_| !is_backing_off)
    }

    /// The waits of a group in a partition. They are known only while members fetch from it.
    pub(crate) fn waits(&self, group: &Arc<str>, partition: &Partition) -> ShareWaits {
        let key = SharePartitionKey {
            group: Arc::clone(group),
            topic_id: partition.topic_id(),
            partition: partition.index(),
        };
        let shared = self.get(&key);
        let waits = shared
            .as_ref()
            .and_then(|it| it.waits())
            .unwrap_or_default();
        ShareWaits {
            is_taking_over: shared.is_some_and(|it| it.state.lock().takeover.is_some()),
            for_retry: waits.for_retry,
            for_key: waits.for_key,
            is_full: waits.is_full,
            blocker: waits.blocker.map(|it| Blocker {
                offset: it.offset.0,
                blocked: it.blocked,
                delivery_count: it.delivery_count,
                member: it.member.as_deref().unwrap_or_default().to_owned(),
            }),
        }
    }

    pub(crate) fn queue_metrics(&self) -> BTreeMap<Arc<str>, QueueMetrics> {
        let mut groups = BTreeMap::<_, QueueMetrics>::new();
        for shared in self.all() {
            if let Some(waits) = shared.waits() {
                let (for_retry, for_key): (u64, u64) =
                    (waits.for_retry.saturate(), waits.for_key.saturate());
                let group = groups.entry(Arc::clone(&shared.key.group)).or_default();
                group.for_retry += for_retry;
                group.for_key += for_key;
            }
        }
        groups
    }
}
