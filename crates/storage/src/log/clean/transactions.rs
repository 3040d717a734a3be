//! Tracks aborted transactions and the markers that are still needed, while a compaction reads
//! batches in order.
//!
//! A marker is kept as long as a batch of its transaction is there, even an empty one. Without the
//! marker, readers would treat the transaction as still open.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use ottla_records::{BatchHeader, control::EndTxnMarker};

use super::super::index::TxnEntry;

/// The transactions of the batches that were read so far.
#[derive(Debug, Default)]
pub(super) struct Transactions {
    /// Aborted transactions that the compaction has not reached yet, ordered by first offset.
    ahead: VecDeque<TxnEntry>,
    /// Aborted transactions that the compaction has reached, by producer, and whether one of their
    /// batches was read.
    aborted: BTreeMap<i64, (TxnEntry, bool)>,
    /// Producers with a committed transaction of which a batch was read.
    committed: BTreeSet<i64>,
}

/// Whether a transaction marker is still needed.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum MarkerUse {
    /// The marker can be removed: its transaction has no batches left.
    Emptied,
    /// It ends a transaction that has batches.
    Needed {
        /// The entry of the transaction index that belongs to the marker.
        aborted: Option<TxnEntry>,
    },
    /// The control batch holds no transaction marker.
    Other,
}

impl Transactions {
    /// `aborted` holds, in any order, all aborted transactions with a record in the part that will be
    /// read.
    pub(super) fn new(mut aborted: Vec<TxnEntry>) -> Self {
        aborted.sort_unstable_by_key(|entry| (entry.first_offset, entry.last_offset));
        Self {
            ahead: aborted.into(),
            ..Self::default()
        }
    }

    /// Takes the next batch of records. Returns whether its transaction was aborted.
    pub(super) fn meet_batch(&mut self, batch: &BatchHeader) -> bool {
        self.reach(batch.last_offset().0);
        if !batch.is_transactional() {
            return false;
        }
        let id = batch.producer_id().0;
        match self.aborted.get_mut(&id) {
            Some((_, was_met)) => {
                *was_met = true;
                true
            }
            None => {
                self.committed.insert(id);
                false
            }
        }
    }

    /// Takes the next control batch. `marker` is `None` if it holds no transaction marker.
    pub(super) fn meet_control(
        &mut self,
        batch: &BatchHeader,
        marker: Option<EndTxnMarker>,
    ) -> MarkerUse {
        self.reach(batch.last_offset().0);
        if batch.records_count() == 0 {
            return MarkerUse::Emptied;
        }
        let id = batch.producer_id().0;
        match marker {
            None => MarkerUse::Other,
            Some(marker) if marker.committed => match self.committed.remove(&id) {
                true => MarkerUse::Needed { aborted: None },
                false => MarkerUse::Emptied,
            },
            Some(_) => match self.aborted.remove(&id) {
                Some((entry, true)) => MarkerUse::Needed {
                    aborted: Some(entry),
                },
                Some((_, false)) | None => MarkerUse::Emptied,
            },
        }
    }

    /// Moves the aborted transactions that begin at or before `offset` from `ahead` to `aborted`.
    fn reach(&mut self, offset: i64) {
        while let Some(entry) = self
            .ahead
            .pop_front_if(|entry| entry.first_offset <= offset)
        {
            // The next transaction of a producer begins only after the marker of the one before.
            self.aborted
                .entry(entry.producer_id)
                .or_insert((entry, false));
        }
    }
}
