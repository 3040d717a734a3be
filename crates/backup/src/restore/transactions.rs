//! Keeps a point in time from splitting a transaction.
//!
//! The markers of a transaction reach its partitions at slightly different times, so the cut may come after the marker in one
//! partition and before it in another. The commit marker then becomes an abort marker. That needs transaction version 2, in which
//! each marker has a new producer epoch. Under version 1, nothing tells which markers belong to one transaction.

use std::{collections::BTreeMap, ops::Range};

use ottla_records::{AnyBatch, BatchView, any_batches};
use ottla_tiering::StoreError;

use super::batches::{RESTORED_PRODUCER, abort_marker};

/// For each restored producer id, the epoch of its first marker that lies after the cut of some partition.
#[derive(Debug, Default)]
pub(super) struct Unfinished(BTreeMap<i64, i16>);

impl Unfinished {
    fn add(&mut self, producer: i64, epoch: i16) {
        let first = self.0.entry(producer).or_insert(epoch);
        *first = epoch.min(*first);
    }

    pub(super) fn merge(&mut self, other: &Self) {
        other.0.iter().for_each(|(id, epoch)| self.add(*id, *epoch));
    }

    /// Returns a prepared batch, or an abort marker in its place if it ends an unfinished transaction or a later one.
    pub(super) fn revoke(&self, batch: Vec<u8>) -> Result<Vec<u8>, StoreError> {
        let Ok((view, _)) = BatchView::parse(&batch) else {
            return Ok(batch);
        };
        let (id, epoch) = (view.producer_id().0, view.producer_epoch().0);
        match view.is_control() && self.0.get(&id).is_some_and(|first| epoch >= *first) {
            true => abort_marker((id, epoch), view.base_offset().0, view.max_timestamp()),
            false => Ok(batch),
        }
    }
}

/// Follows the transactions of one partition around its cut.
#[derive(Debug, Default)]
pub(super) struct Tracker {
    /// The epoch of each open transaction.
    open: BTreeMap<i64, i16>,
    pub(super) unfinished: Unfinished,
}

impl Tracker {
    /// Reads the batches of `block` within `offsets`. `cut` is known if it lies in this block or an earlier one.
    pub(super) fn read(&mut self, block: &[u8], offsets: &Range<i64>, cut: Option<i64>) {
        for batch in any_batches(block).flatten() {
            let AnyBatch::V2(batch) = batch else { continue };
            let offset = batch.base_offset().0;
            if !batch.is_transactional() || !offsets.contains(&offset) {
                continue;
            }
            let (id, epoch) = (batch.producer_id().0, batch.producer_epoch().0);
            if !batch.is_control() {
                self.open.insert(id, epoch);
            } else if self.open.remove(&id).is_some_and(|of_data| of_data < epoch)
                && cut.is_some_and(|cut| offset >= cut)
            {
                self.unfinished.add(id | RESTORED_PRODUCER, epoch);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use ottla_records::{
        BatchBuilder, LeaderEpoch, Offset, ProducerEpoch, ProducerId, RecordDraft, WallMs,
        control::EndTxnMarker, stamp,
    };

    use super::*;

    const PRODUCER: ProducerId = ProducerId(RESTORED_PRODUCER + 7);

    fn data(offset: i64, epoch: i16) -> Vec<u8> {
        let builder = BatchBuilder::new().base_offset(Offset(offset));
        let builder = builder.producer(PRODUCER, ProducerEpoch(epoch), 0);
        let mut builder = builder.transactional();
        builder.append(&RecordDraft::new(WallMs(1), None, Some(b"v")));
        builder.build().unwrap()
    }

    fn commit(offset: i64, epoch: i16) -> Vec<u8> {
        let marker = EndTxnMarker {
            committed: true,
            coordinator_epoch: 0,
        };
        let mut batch = marker.batch(PRODUCER, ProducerEpoch(epoch), 1).unwrap();
        stamp(
            batch.first_chunk_mut().unwrap(),
            Offset(offset),
            LeaderEpoch::NONE,
        );
        batch
    }

    fn cut_at_3(log: &[Vec<u8>]) -> Unfinished {
        let mut tracker = Tracker::default();
        tracker.read(&log.concat(), &(0..9), Some(3));
        tracker.unfinished
    }

    #[test]
    fn a_transaction_that_is_cut_in_one_partition_is_aborted_in_the_others() {
        let unfinished = cut_at_3(&[data(0, 4), commit(1, 5), data(2, 5), commit(3, 6)]);
        for kept in [commit(8, 5), data(8, 6)] {
            assert_eq!(unfinished.revoke(kept.clone()).unwrap(), kept);
        }
        let abort = abort_marker((PRODUCER.0, 6), 8, 1).unwrap();
        assert_eq!(unfinished.revoke(commit(8, 6)).unwrap(), abort);
    }

    #[test]
    fn earlier_transactions_of_the_same_epoch_stay_committed() {
        let version_1 = cut_at_3(&[data(0, 4), commit(1, 4), data(2, 4), commit(3, 4)]);
        assert_eq!(version_1.revoke(commit(8, 4)).unwrap(), commit(8, 4));
        let without_data = cut_at_3(&[data(0, 4), commit(1, 4), commit(3, 5)]);
        assert_eq!(without_data.revoke(commit(8, 5)).unwrap(), commit(8, 5));
    }
}
