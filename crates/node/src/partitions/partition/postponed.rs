//! The batches of idempotent producers that could not be validated, and will be sent again.
//!
//! The log accepts any sequence number from a producer that it does not know. A later batch in flight would so overtake
//! a postponed first one, whose retry would then be out of order.

use std::collections::BTreeMap;

use ottla_records::BatchHeader;
use ottla_types::{LeaderEpoch, ProducerEpoch, ProducerId};
use parking_lot::Mutex;

use super::Partition;

/// The most producers that a partition remembers. Beyond that, it forgets those of the oldest leader epoch and lowest id.
const MAX_PRODUCERS: usize = 256;

type Key = (LeaderEpoch, ProducerId, ProducerEpoch);

/// The lowest postponed sequence number of each producer.
#[derive(Debug, Default)]
pub(super) struct Postponed(Mutex<BTreeMap<Key, i32>>);

impl Partition {
    /// Notes that the batch in `records` gets a retriable error in place of its validation.
    #[cold]
    pub(crate) fn postpone(&self, records: &[u8]) {
        if let Ok(header) = BatchHeader::parse(records)
            && header.has_producer_id()
            && !self.knows_producer(&header)
        {
            let (mut all, sequence) = (self.postponed.0.lock(), header.base_sequence());
            let lowest = all.entry(self.postponed_key(&header)).or_insert(sequence);
            *lowest = sequence.min(*lowest);
            if all.len() > MAX_PRODUCERS {
                all.pop_first();
            }
        }
    }

    /// Whether a valid batch overtakes no postponed one. If so, the log checks its producer's order from then on.
    pub(crate) fn admit_in_order(&self, header: &BatchHeader) -> bool {
        if !header.has_producer_id() {
            return true;
        }
        let key = self.postponed_key(header);
        let Some(lowest) = self.postponed.0.lock().get(&key).copied() else {
            return true;
        };
        let is_in_order = header.base_sequence() <= lowest || self.knows_producer(header);
        if is_in_order {
            self.postponed.0.lock().remove(&key);
        }
        is_in_order
    }

    fn postponed_key(&self, header: &BatchHeader) -> Key {
        (
            self.leader_epoch(),
            header.producer_id(),
            header.producer_epoch(),
        )
    }

    fn knows_producer(&self, header: &BatchHeader) -> bool {
        self.log()
            .producer(header.producer_id())
            .is_some_and(|it| it.epoch != ProducerEpoch::NONE)
    }
}
