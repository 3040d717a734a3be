//! Retries the syncs that have failed for lack of file descriptors or space.
//!
//! Such a log stays in service, and nothing else may order its next sync: a follower does not fetch until its log is
//! synced, and a Produce request with `acks=all` only waits.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use ottla_types::{Mono, PartitionIndex, TopicId};
use parking_lot::Mutex;

use super::{Alarm, Output, Partition};

/// The minimum time between two rounds of retries.
const BACKOFF: Duration = Duration::from_secs(1);

/// The partitions that wait for another sync.
#[derive(Debug, Default)]
pub(super) struct SyncRetries {
    next_round: Alarm,
    state: Mutex<State>,
}

#[derive(Debug, Default)]
struct State {
    waiting: BTreeMap<(TopicId, PartitionIndex), Arc<Partition>>,
    last_round: Option<Mono>,
}

impl SyncRetries {
    /// Schedules a sync of the partition for the next round.
    pub(super) fn add(&self, partition: &Arc<Partition>, out: &mut Vec<Output>) {
        let mut state = self.state.lock();
        let key = (partition.topic_id(), partition.index());
        state.waiting.insert(key, Arc::clone(partition));
        let due = state.last_round.map_or(Mono(0), |last| last + BACKOFF);
        self.next_round.set(due, out);
    }

    /// The time of the next round, if a partition waits.
    pub(super) fn due(&self) -> Option<Mono> {
        self.next_round.due()
    }

    /// Orders the syncs if their round is due.
    pub(super) fn tick(&self, now: Mono, out: &mut Vec<Output>) {
        let mut state = self.state.lock();
        if self.next_round.take_if_due(now) {
            state.last_round = Some(now);
            for partition in std::mem::take(&mut state.waiting).values() {
                partition.ask_sync(out);
            }
        }
    }
}
