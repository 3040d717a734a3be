//! Keeps a point in time from splitting a transaction.
//!
//! The markers of a transaction reach its partitions at slightly different times, so the cut may come after the marker in one
//! partition and before it in another. The commit marker then becomes an abort marker. That needs transaction version 2, in which
//! each marker has a new producer epoch. Under version 1, nothing tells which markers belong to one transaction.

use std::{collections::BTreeMap, ops::Range};

use ottla_records::{AnyBatch, BatchView, any_batches};
use ottla_tiering::StoreError;

use super::batches::{abort_marker, restored_producer};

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

    /// The abort marker that replaces a prepared batch, if that ends an unfinished transaction or a later one.
    pub(super) fn revoke(&self, batch: &[u8]) -> Result<Option<Vec<u8>>, StoreError> {
        let Ok((view, _)) = BatchView::parse(batch) else {
            return Ok(None);
        };
        let (id, epoch) = (view.producer_id().0, view.producer_epoch().0);
        let is_revoked = view.is_control() && self.0.get(&id).is_some_and(|first| epoch >= *first);
        let marker = || abort_marker((id, epoch), view.base_offset().0, view.max_timestamp());
        is_revoked.then(marker).transpose()
    }
}

/// Follows the transactions of one partition around its cut.
#[derive(Debug, Default)]
pub(super) struct Tracker {
    /// For each producer that was seen, the epoch of its open transaction.
    open: BTreeMap<i64, Option<i16>>,
    /// The producer and epoch of each marker after the cut whose records lie before all that was read.
    unexplained: BTreeMap<i64, i16>,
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
            let open = self.open.insert(id, (!batch.is_control()).then_some(epoch));
            if batch.is_control() && cut.is_some_and(|cut| offset >= cut) {
                match open {
                    Some(of_data) => self.end_after_cut(id, of_data, epoch),
                    None => self.unexplained.extend([(id, epoch)]),
                }
            }
        }
    }

    fn end_after_cut(&mut self, id: i64, of_data: Option<i16>, of_marker: i16) {
        if of_data.is_some_and(|it| it < of_marker) {
            self.unfinished.add(restored_producer(id), of_marker);
        }
    }

    /// Whether earlier batches are needed to judge a marker after the cut.
    pub(super) fn needs_earlier(&self) -> bool {
        !self.unexplained.is_empty()
    }

    /// `earlier` has read the batches just before all that this one knows.
    pub(super) fn prepend(&mut self, earlier: &Self) {
        for (id, of_data) in &earlier.open {
            if let Some(epoch) = self.unexplained.remove(id) {
                self.end_after_cut(*id, *of_data, epoch);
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

    const SOURCE: i64 = 7;
    const TARGET: i64 = restored_producer(SOURCE);

    fn data(id: i64, offset: i64, epoch: i16) -> Vec<u8> {
        let builder = BatchBuilder::new().base_offset(Offset(offset));
        let builder = builder.producer(ProducerId(id), ProducerEpoch(epoch), 0);
        let mut builder = builder.transactional();
        builder.append(&RecordDraft::new(WallMs(1), None, Some(b"v")));
        builder.build().unwrap()
    }

    fn commit(id: i64, offset: i64, epoch: i16) -> Vec<u8> {
        let marker = EndTxnMarker {
            committed: true,
            coordinator_epoch: 0,
        };
        let mut batch = marker
            .batch(ProducerId(id), ProducerEpoch(epoch), 1)
            .unwrap();
        stamp(
            batch.first_chunk_mut().unwrap(),
            Offset(offset),
            LeaderEpoch::NONE,
        );
        batch
    }

    fn cut_at_3(log: &[Vec<u8>]) -> Tracker {
        let mut tracker = Tracker::default();
        tracker.read(&log.concat(), &(0..9), Some(3));
        tracker
    }

    fn revokes(tracker: &Tracker, batch: &[u8]) -> bool {
        tracker.unfinished.revoke(batch).unwrap().is_some()
    }

    #[test]
    fn a_transaction_that_is_cut_in_one_partition_is_aborted_in_the_others() {
        let tracker = cut_at_3(&[
            data(SOURCE, 0, 4),
            commit(SOURCE, 1, 5),
            data(SOURCE, 2, 5),
            commit(SOURCE, 3, 6),
        ]);
        assert!(!revokes(&tracker, &commit(TARGET, 8, 5)));
        assert!(!revokes(&tracker, &data(TARGET, 8, 6)));
        let abort = abort_marker((TARGET, 6), 8, 1).unwrap();
        assert_eq!(
            tracker.unfinished.revoke(&commit(TARGET, 8, 6)).unwrap(),
            Some(abort)
        );
    }

    #[test]
    fn a_producer_of_an_earlier_restore_with_the_same_number_keeps_its_commits() {
        let tracker = cut_at_3(&[data(SOURCE, 2, 5), commit(SOURCE, 3, 6)]);
        let mut id = TARGET;
        for _ in 0..100 {
            id = restored_producer(id);
            assert!(id > TARGET && !revokes(&tracker, &commit(id, 1, 9)));
        }
        assert!(restored_producer(i64::MAX) >= restored_producer(0));
    }

    #[test]
    fn earlier_transactions_of_the_same_epoch_stay_committed() {
        let first = [data(SOURCE, 0, 4), commit(SOURCE, 1, 4)].concat();
        let version_1 = cut_at_3(&[first.clone(), data(SOURCE, 2, 4), commit(SOURCE, 3, 4)]);
        assert!(!revokes(&version_1, &commit(TARGET, 8, 4)));
        let without_data = cut_at_3(&[first, commit(SOURCE, 3, 5)]);
        assert!(!revokes(&without_data, &commit(TARGET, 8, 5)));
    }

    #[test]
    fn a_marker_after_the_cut_is_judged_by_the_records_in_an_earlier_object() {
        let mut tracker = cut_at_3(&[commit(SOURCE, 3, 6)]);
        tracker.prepend(&cut_at_3(&[data(8, 2, 0)]));
        assert!(tracker.needs_earlier());
        tracker.prepend(&cut_at_3(&[data(SOURCE, 1, 5)]));
        assert!(!tracker.needs_earlier() && revokes(&tracker, &commit(TARGET, 8, 6)));
    }
}
