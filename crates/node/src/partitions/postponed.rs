//! The batches of idempotent producers that got a retriable error, and will be sent again.
//!
//! A log accepts any sequence number from a producer that it does not know. A later batch in flight could so overtake a refused
//! first one. librdkafka then takes the first one for written, and its records are lost. The error may precede the partition or
//! its leadership on this node, so the batches are remembered by their connection.

use std::{
    collections::BTreeMap,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
};

use ottla_records::BatchHeader;
use ottla_types::{ErrorCode, ProducerEpoch, ProducerId, Saturate, TopicId};
use parking_lot::{Mutex, MutexGuard};

use super::Partition;

/// The number of locks among which the connections are spread.
const SHARDS: u64 = 32;
/// The most entries of a shard. Beyond that, it forgets those of the oldest connection.
const MAX_ENTRIES: usize = 2048;

/// A partition as a request of one connection names it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Destination<'a> {
    pub(crate) connection: u64,
    pub(crate) topic: (TopicId, &'a str),
    pub(crate) index: i32,
}

/// The connection, the producer, and the hash of the partition.
type Key = (u64, ProducerId, ProducerEpoch, u64);

/// The first sequence number of a producer's refused batches, and the one after them.
type Shard = BTreeMap<Key, (i32, i32)>;

#[derive(Debug, Default)]
pub(crate) struct Postponed([Mutex<Shard>; SHARDS as usize]);

impl Destination<'_> {
    fn key(self, header: &BatchHeader) -> Key {
        let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one((self.topic, self.index));
        let (id, epoch) = (header.producer_id(), header.producer_epoch());
        (self.connection, id, epoch, hash)
    }
}

impl Postponed {
    fn shard(&self, to: Destination<'_>) -> Option<MutexGuard<'_, Shard>> {
        let index: usize = (to.connection % SHARDS).saturate();
        self.0.get(index).map(Mutex::lock)
    }

    /// Notes that a batch is refused with `code`.
    #[cold]
    pub(crate) fn note(&self, to: Destination<'_>, header: &BatchHeader, code: ErrorCode) {
        let Some(mut shard) = self.shard(to).filter(|_| header.has_producer_id()) else {
            return;
        };
        let first = header.base_sequence();
        let next = (first.saturating_add(header.last_offset_delta())).saturating_add(1);
        match shard.get_mut(&to.key(header)) {
            Some(known) if first <= known.1 => *known = (known.0.min(first), known.1.max(next)),
            _ if code.is_retriable() => drop(shard.insert(to.key(header), (first, next))),
            _ => {}
        }
        if shard.len() > MAX_ENTRIES {
            shard.pop_first();
        }
    }

    /// Whether a valid batch overtakes no refused one. If so, the log checks its producer's order from then on.
    pub(crate) fn admit(
        &self,
        to: Destination<'_>,
        header: &BatchHeader,
        partition: &Partition,
    ) -> bool {
        if !header.has_producer_id() {
            return true;
        }
        let shard = self.shard(to).filter(|it| !it.is_empty());
        let Some((first, next)) = shard.and_then(|mut it| it.remove(&to.key(header))) else {
            return true;
        };
        // A batch that does not follow the refused ones directly was sent after they had been written elsewhere.
        let sequence = header.base_sequence();
        let is_known = || {
            let producer = partition.log().producer(header.producer_id());
            producer.is_some_and(|it| it.epoch != ProducerEpoch::NONE)
        };
        let is_in_order = sequence <= first || sequence > next || is_known();
        if let Some(mut shard) = self.shard(to).filter(|_| !is_in_order) {
            shard.insert(to.key(header), (first, next));
        }
        is_in_order
    }
}
