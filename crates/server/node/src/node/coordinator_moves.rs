//! [`CoordinatorMoves`]: the recent moves of group coordinators, which librdkafka's producers may have missed.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_metadata::state::TopicChanges;
use ottla_types::{LeaderEpoch, Mono, PartitionIndex, ProducerId};
use parking_lot::Mutex;

use crate::{admission::OffsetsCall, topics::OFFSETS_TOPIC};

/// The time that all brokers get to learn of a move. The client may ask any of them.
const SPREAD_TIME: Duration = Duration::from_secs(1);
/// The 15 minutes for which librdkafka caches an unused coordinator, and a margin.
const CACHE_LIFETIME: Duration = Duration::from_secs(16 * 60);

/// The last move of each partition of `__consumer_offsets` that has a leader.
#[derive(Debug, Default)]
pub(crate) struct CoordinatorMoves(Mutex<BTreeMap<PartitionIndex, Move>>);

#[derive(Debug)]
struct Move {
    leader_epoch: LeaderEpoch,
    /// A move before the start of this process counts from that start.
    seen_at: Mono,
    /// The producers that know the new coordinator, since they had to reconnect.
    informed: BTreeSet<ProducerId>,
}

impl CoordinatorMoves {
    pub(crate) fn follow(&self, now: Mono, changes: &TopicChanges) {
        for (topic, index) in changes
            .changed
            .iter()
            .filter(|(topic, _)| &*topic.name == OFFSETS_TOPIC)
        {
            let mut moves = self.0.lock();
            let moved = topic
                .partition(*index)
                .filter(|it| it.leader.is_some() && it.leader_epoch.0 > 0);
            let Some(leader_epoch) = moved.map(|it| it.leader_epoch) else {
                moves.remove(index);
                continue;
            };
            if moves
                .get(index)
                .is_none_or(|it| it.leader_epoch != leader_epoch)
            {
                moves.insert(
                    *index,
                    Move {
                        leader_epoch,
                        seen_at: now,
                        informed: BTreeSet::new(),
                    },
                );
            }
        }
    }

    /// Whether the producer of an overdue call has to reconnect. Of its calls after a move, only the first one has to.
    pub(crate) fn take_reconnect(&self, now: Mono, call: OffsetsCall) -> bool {
        self.0.lock().get_mut(&call.partition).is_some_and(|it| {
            // A call from before the move may have reached the former coordinator, which then stays in the cache.
            (SPREAD_TIME..CACHE_LIFETIME).contains(&now.since(it.seen_at))
                && (call.answered_at <= it.seen_at || it.informed.insert(call.producer))
        })
    }
}
