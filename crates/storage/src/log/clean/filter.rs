//! Selects the batches and records that a compaction keeps.

use std::collections::BTreeMap;

use ottla_records::{AnyHeader, BatchHeader, RecordView, control::EndTxnMarker};
use ottla_types::{Offset, ProducerEpoch};

use super::{
    super::{index::TxnEntry, producers::Producers},
    offset_map::OffsetMap,
    transactions::{MarkerUse, Transactions},
};

/// The last batch that is known of a producer.
#[derive(Clone, Copy, Debug)]
struct LastBatch {
    /// Its last offset. `None` if the log holds no batch with records of the producer.
    offset: Option<Offset>,
    epoch: ProducerEpoch,
}

/// The last batch of each known producer.
#[derive(Debug)]
pub(super) struct LastBatches(BTreeMap<i64, LastBatch>);

/// Decides about one batch after the other, in the order of the log.
#[derive(Debug)]
pub(super) struct Filter<'a> {
    pub(super) map: &'a OffsetMap,
    /// The offset map knows the keys of the records before this offset.
    pub(super) mapped_end: Offset,
    pub(super) now_ms: i64,
    /// Tombstones and markers from this offset on do not expire.
    pub(super) keep_from: Offset,
    /// Whether records without a key stay. A broker removes them, as Apache Kafka does.
    pub(super) keeps_keyless: bool,
    pub(super) transactions: Transactions,
    pub(super) first_uncleanable: Offset,
    pub(super) log_end: Offset,
    pub(super) last_batches: LastBatches,
}

/// The decision about a batch.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct Decision {
    /// Whether the batch stays even if no record of it does.
    pub(super) keeps_place: bool,
    /// Whether all of its records are removed.
    pub(super) drops_records: bool,
    /// Whether it is a transaction marker that stays only for `delete.retention.ms`.
    pub(super) is_passing_marker: bool,
    /// The aborted transaction that its index entry must name.
    pub(super) aborted: Option<TxnEntry>,
}

impl Filter<'_> {
    /// Decides about a v2 batch.
    pub(super) fn batch(&mut self, header: &BatchHeader, marker: Option<EndTxnMarker>) -> Decision {
        let keeps_place =
            header.next_offset() == self.first_uncleanable || self.last_batches.contains(header);
        if !header.is_control() {
            return Decision {
                keeps_place,
                drops_records: self.transactions.meet_batch(header),
                is_passing_marker: false,
                aborted: None,
            };
        }
        let used = self.transactions.meet_control(header, marker);
        let is_over = header
            .delete_horizon_ms()
            .is_some_and(|horizon| horizon <= self.now_ms && header.last_offset() < self.keep_from);
        Decision {
            keeps_place,
            drops_records: used == MarkerUse::Emptied
                && is_over
                && header.next_offset() < self.log_end,
            is_passing_marker: used == MarkerUse::Emptied,
            aborted: match used {
                MarkerUse::Needed { aborted } => aborted,
                MarkerUse::Emptied | MarkerUse::Other => None,
            },
        }
    }

    /// Whether a record stays. Legacy batches cannot hold a delete horizon: `keeps_old_tombstones`
    /// decides about theirs.
    pub(super) fn keeps(
        &self,
        batch: &AnyHeader,
        record: &RecordView<'_>,
        keeps_old_tombstones: bool,
    ) -> bool {
        if record.offset >= self.mapped_end {
            return true;
        }
        // C7. Superseded records of that batch are removed, or they would outlive a tombstone in it.
        let is_last_batch = batch.last_offset().next() >= self.log_end;
        let Some(key) = record.key else {
            return is_last_batch || self.keeps_keyless;
        };
        if self.map.get(key).is_some_and(|last| record.offset.0 < last) {
            return false;
        }
        record.value.is_some()
            || is_last_batch
            || record.offset >= self.keep_from
            || match batch {
                AnyHeader::V2(header) => header
                    .delete_horizon_ms()
                    .is_none_or(|horizon| self.now_ms < horizon),
                AnyHeader::Legacy(_) => keeps_old_tombstones,
            }
    }
}

impl LastBatches {
    pub(super) fn of(producers: &Producers) -> Self {
        let last = producers.iter().map(|(id, state)| {
            let offset = state.batches.last().map(|batch| batch.last_offset);
            let epoch = state.epoch;
            (id.0, LastBatch { offset, epoch })
        });
        Self(last.collect())
    }

    /// Whether this batch alone records the last sequence number, or the epoch, of its producer.
    pub(super) fn contains(&self, header: &BatchHeader) -> bool {
        if !header.has_producer_id() {
            return false;
        }
        match self.0.get(&header.producer_id().0) {
            None => false,
            Some(LastBatch {
                offset: Some(offset),
                ..
            }) => header.last_offset() == *offset,
            Some(LastBatch {
                offset: None,
                epoch,
            }) => header.is_control() && header.producer_epoch() == *epoch,
        }
    }
}
