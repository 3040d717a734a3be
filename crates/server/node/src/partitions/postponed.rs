//! The batches of idempotent producers that were refused, and will be sent again.
//!
//! A log accepts any sequence number from a producer that it does not know. A later batch in flight could so overtake a refused
//! first one. librdkafka then takes the first one for written, and its records are lost. The error may precede the partition or
//! its leadership on this node, so the batches are remembered by their connection.

use std::{
    collections::BTreeMap,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
    time::Duration,
};

use ottla_records::BatchHeader;
use ottla_types::{ErrorCode, Mono, ProducerEpoch, ProducerId, Saturate, TopicId};
use parking_lot::{Mutex, MutexGuard};

use super::Partition;

/// The number of locks among which the connections are spread.
const SHARDS: usize = 32;
/// The most partitions and producers of one connection that are remembered.
const MAX_ENTRIES: usize = 4096;
/// The time after a refusal in which a batch may have been in flight behind it. A later one follows a retry at another leader.
const IN_FLIGHT_TIME: Duration = Duration::from_secs(30);
/// The same after MESSAGE_TOO_LARGE. It is short, since clients that give up such a batch wait for it with their next one.
const SPLIT_TIME: Duration = Duration::from_secs(1);

/// A partition as a request of one connection names it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Destination<'a> {
    pub(crate) connection: u64,
    pub(crate) topic: (TopicId, &'a str),
    pub(crate) index: i32,
}

/// The producer, and the hash of the partition.
type Key = (ProducerId, ProducerEpoch, u64);

/// Consecutive refused batches of one producer.
#[derive(Clone, Copy, Debug)]
struct Refused {
    /// The first sequence number, and the one after the last.
    first: i32,
    next: i32,
    /// The time of the last refusal that asked for a retry.
    at: Mono,
    is_too_large: bool,
}

/// The refused batches of each connection that has any, and the time of its last refusal.
type Shard = BTreeMap<u64, (BTreeMap<Key, Refused>, Mono)>;

#[derive(Debug, Default)]
pub(crate) struct Postponed([Mutex<Shard>; SHARDS]);

impl Destination<'_> {
    fn key(self, header: &BatchHeader) -> Key {
        let hash = BuildHasherDefault::<DefaultHasher>::new().hash_one((self.topic, self.index));
        (header.producer_id(), header.producer_epoch(), hash)
    }
}

/// Whether a client may send the records of a refused batch again, with the same sequence numbers.
fn is_sent_again(header: &BatchHeader, code: ErrorCode) -> bool {
    match code {
        // The Java producer splits such a batch.
        ErrorCode::MESSAGE_TOO_LARGE => header.last_offset_delta() > 0,
        ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER => header.base_sequence() == 0,
        _ => code.is_retriable() || code == ErrorCode::UNKNOWN_PRODUCER_ID,
    }
}

impl Postponed {
    fn shard(&self, connection: u64) -> Option<MutexGuard<'_, Shard>> {
        let index: usize = (connection % SHARDS as u64).saturate();
        self.0.get(index).map(Mutex::lock)
    }

    /// Notes that a batch is refused with `code`.
    #[cold]
    pub(crate) fn note(
        &self,
        now: Mono,
        to: Destination<'_>,
        header: &BatchHeader,
        code: ErrorCode,
    ) {
        let Some(mut shard) = self
            .shard(to.connection)
            .filter(|_| header.has_producer_id())
        else {
            return;
        };
        let (all, last) = shard
            .entry(to.connection)
            .or_insert_with(|| (BTreeMap::new(), now));
        let (key, first) = (to.key(header), header.base_sequence());
        let next = (first.saturating_add(header.last_offset_delta())).saturating_add(1);
        let known = all
            .remove(&key)
            .filter(|it| first <= it.next && now.since(it.at) < IN_FLIGHT_TIME);
        let next = known.map_or(next, |it| it.next.max(next));
        let is_held_back = known.is_some_and(|it| it.is_too_large && it.first < first);
        let refused = match is_sent_again(header, code) && !is_held_back {
            true => Some(Refused {
                first: known.map_or(first, |it| it.first.min(first)),
                next,
                at: now,
                is_too_large: code == ErrorCode::MESSAGE_TOO_LARGE,
            }),
            // A final error of the first batch leaves nothing to wait for.
            false => known
                .filter(|it| it.first < first)
                .map(|it| Refused { next, ..it }),
        };
        if all.len() >= MAX_ENTRIES {
            all.pop_first();
        }
        all.extend(refused.map(|it| (key, it)));
        *last = now;
    }

    /// Refuses a valid batch that would overtake a refused one. Otherwise, the log checks its producer's order from then on.
    pub(crate) fn admit(
        &self,
        now: Mono,
        to: Destination<'_>,
        header: &BatchHeader,
        partition: &Partition,
    ) -> Result<(), ErrorCode> {
        if !header.has_producer_id() {
            return Ok(());
        }
        let Some(refused) = self.take(now, to, header) else {
            return Ok(());
        };
        let (sequence, log) = (header.base_sequence(), partition.log());
        let expiration = Duration::from_millis(log.config().producer_id_expiration_ms.saturate());
        let (time, code) = match refused.is_too_large {
            true => (SPLIT_TIME, ErrorCode::NOT_ENOUGH_REPLICAS),
            false => (IN_FLIGHT_TIME, ErrorCode::OUT_OF_ORDER_SEQUENCE_NUMBER),
        };
        // A batch that does not follow the refused ones directly was sent after they had been written elsewhere.
        let is_in_order = sequence <= refused.first
            || sequence > refused.next
            || now.since(refused.at) >= time.min(expiration)
            || (log.producer(header.producer_id()))
                .is_some_and(|it| it.epoch != ProducerEpoch::NONE);
        if !is_in_order
            && let Some(mut shard) = self.shard(to.connection)
            && let Some((all, _)) = shard.get_mut(&to.connection)
        {
            all.insert(to.key(header), refused);
        }
        is_in_order.then_some(()).ok_or(code)
    }

    fn take(&self, now: Mono, to: Destination<'_>, header: &BatchHeader) -> Option<Refused> {
        let mut shard = self.shard(to.connection)?;
        let (all, last) = shard.get_mut(&to.connection)?;
        if all.is_empty() || now.since(*last) >= IN_FLIGHT_TIME {
            shard.remove(&to.connection);
            return None;
        }
        all.remove(&to.key(header))
    }

    pub(crate) fn connection_closed(&self, connection: u64) {
        if let Some(mut shard) = self.shard(connection) {
            shard.remove(&connection);
        }
    }
}
