//! The counters of the hosted partitions, for monitoring.

use std::{
    collections::BTreeMap,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicI64, AtomicUsize, Ordering::Relaxed},
    },
};

use ottla_types::{BrokerId, PartitionIndex, Saturate, TopicId, WallMs};
use parking_lot::Mutex;

use crate::{clients::Direction, support::Counter};

macro_rules! traffic {
    ($($(#[$doc:meta])+ $field:ident,)+) => {
        /// The counters that some partitions of a topic share.
        #[derive(Debug, Default)]
        pub(crate) struct TrafficCounters {
            $(pub(crate) $field: Counter,)+
        }

        impl TrafficCounters {
            fn get(&self) -> Traffic {
                Traffic { $($field: self.$field.get(),)+ }
            }
        }

        /// The totals of one topic or of all topics since the node started.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
        pub struct Traffic {
            $($(#[$doc])+ pub $field: u64,)+
        }

        impl Traffic {
            const fn add(&mut self, other: &Self) {
                $(self.$field += other.$field;)+
            }
        }
    };
}

traffic! {
    /// Batches that were offered to a leader, including the refused ones.
    appends,
    /// Records appended as the leader.
    messages_in,
    /// The bytes of their batches, as they were sent.
    bytes_in,
    /// Those of the records whose batch was rewritten.
    conversions,
    /// Batches that were refused for an unexpected reason.
    failed_appends,
    /// The bytes of batches that were too large.
    bytes_rejected,
    /// Batches whose checksum was wrong.
    invalid_checksums,
    /// Batches with a record without a key, for a compacted topic.
    keyless_batches,
    /// Batches that schema validation has refused for invalid records.
    schema_invalid_batches,
    /// Batches that were refused because their schemas could not be checked.
    schema_unchecked_batches,
    /// Bytes appended as a follower.
    replication_bytes_in,
    /// Reads of a leader for consumers.
    leader_reads,
    /// Reads of a follower for consumers.
    reads_from_follower,
    /// Reads for followers.
    follower_reads,
    /// Reads that failed for an unexpected reason.
    failed_reads,
    /// Offsets that were deleted before a consumer or a share group had read them.
    skipped_offsets,
    /// The bytes of records sent to consumers.
    bytes_out,
    /// The bytes of records sent to followers.
    replication_bytes_out,
}

/// A prime, since the partitions on one broker often have evenly spaced indexes.
const TOPIC_SHARDS: usize = 13;
/// The precision of the time of a topic's last use.
const USE_STEP_MS: i64 = 100;

/// The counters of a topic, in shards that are allocated on first use.
#[derive(Debug, Default)]
pub(crate) struct TopicCounters {
    shards: [OnceLock<Box<TrafficCounters>>; TOPIC_SHARDS],
    /// The times of the last write and of the last read by a client; 0 for none.
    times: [AtomicI64; 2],
}

impl TopicCounters {
    /// Notes a use of the topic. The time advances in steps, since the threads of all its clients share it.
    pub(crate) fn note_use(&self, direction: Direction, now: WallMs) {
        let time = &self.times[direction as usize];
        if now.0.saturating_sub(time.load(Relaxed)) >= USE_STEP_MS {
            time.fetch_max(now.0, Relaxed);
        }
    }

    pub(super) fn times(&self) -> [WallMs; 2] {
        self.times.each_ref().map(|it| WallMs(it.load(Relaxed)))
    }

    pub(super) fn raise_times(&self, times: [WallMs; 2]) {
        for (own, time) in self.times.iter().zip(times) {
            own.fetch_max(time.0, Relaxed);
        }
    }

    pub(crate) fn of(&self, partition: PartitionIndex) -> &TrafficCounters {
        let index: usize = partition.0.saturate();
        self.shards[index % TOPIC_SHARDS].get_or_init(Box::default)
    }

    pub(crate) fn get(&self) -> Traffic {
        let mut total = Traffic::default();
        for shard in self.shards.iter().filter_map(OnceLock::get) {
            total.add(&shard.get());
        }
        total
    }
}

/// The effect of a proposal on an in-sync set.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct IsrChange {
    pub(crate) shrinks: bool,
    pub(crate) expands: bool,
}

/// The counters of all hosted partitions.
#[derive(Debug, Default)]
pub(crate) struct ReplicaCounters {
    topics: Mutex<Topics>,
    pub(crate) isr_shrinks: Counter,
    pub(crate) isr_expands: Counter,
    pub(crate) failed_isr_updates: Counter,
    /// The responses to each replica fetcher, by leader and number.
    pub(crate) fetches: Mutex<BTreeMap<(BrokerId, i32), u64>>,
    /// The partitions whose last fetch has failed.
    pub(crate) failing_fetches: AtomicUsize,
}

#[derive(Debug, Default)]
struct Topics {
    hosted: BTreeMap<TopicId, Arc<TopicCounters>>,
    /// The sum of the topics that are no longer hosted.
    departed: Traffic,
    /// The size of `hosted` after the last sweep.
    swept_len: usize,
}

impl ReplicaCounters {
    /// The counters for a new partition of a topic.
    pub(crate) fn of_topic(&self, id: TopicId) -> Arc<TopicCounters> {
        let mut topics = self.topics.lock();
        if topics.hosted.len() > 2 * topics.swept_len {
            topics.sweep();
        }
        Arc::clone(topics.hosted.entry(id).or_default())
    }

    /// The totals of the node. They do not fall when a topic is deleted.
    pub(crate) fn total(&self) -> Traffic {
        let mut topics = self.topics.lock();
        topics.sweep();
        let mut total = topics.departed;
        topics.hosted.values().for_each(|it| total.add(&it.get()));
        total
    }

    pub(crate) fn isr_changed(&self, change: IsrChange) {
        self.isr_shrinks.add(change.shrinks.into());
        self.isr_expands.add(change.expands.into());
    }
}

impl Topics {
    /// Drops the counters that no partition uses.
    fn sweep(&mut self) {
        self.hosted
            .retain(|_, counters| match Arc::get_mut(counters) {
                Some(unused) => {
                    self.departed.add(&unused.get());
                    false
                }
                None => true,
            });
        self.swept_len = self.hosted.len();
    }
}
