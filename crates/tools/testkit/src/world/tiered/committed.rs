//! A copy of all batches that were ever committed to a partition. It is what the nodes' answers are compared with.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use ottla_records::{BatchView, batches};
use ottla_types::{LeaderEpoch, ProducerId};

use crate::world::replicas::is_abort_marker;

/// What a reader with `read_committed` does with a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Visibility {
    Visible,
    /// A marker, or a batch of an aborted transaction.
    Hidden,
    /// Its transaction has not ended.
    Open,
}

#[derive(Debug)]
pub(super) struct Batch {
    pub(super) offsets: Range<i64>,
    /// Its part of [`CommittedLog::bytes`].
    pub(super) positions: Range<usize>,
    pub(super) max_timestamp: i64,
    pub(super) visibility: Visibility,
}

/// The batches from offset 0 on, without gaps.
#[derive(Debug, Default)]
pub(super) struct CommittedLog {
    bytes: Vec<u8>,
    batches: Vec<Batch>,
    /// The indexes of the batches of each producer's open transaction.
    open: BTreeMap<ProducerId, Vec<usize>>,
    /// The leader epoch of the last batch.
    pub(super) last_epoch: Option<LeaderEpoch>,
}

impl CommittedLog {
    pub(super) fn end(&self) -> i64 {
        self.batches.last().map_or(0, |it| it.offsets.end)
    }

    pub(super) fn bytes(&self) -> &[u8] {
        &self.bytes
    }

    pub(super) fn append(&mut self, bytes: &[u8]) {
        for batch in batches(bytes) {
            self.append_batch(&batch.expect("a whole batch"));
        }
    }

    fn append_batch(&mut self, batch: &BatchView<'_>) {
        let header = batch.header();
        assert_eq!(header.base_offset().0, self.end(), "V7: a gap in a log");
        let visibility = if header.is_control() {
            self.decide(batch);
            self.open.remove(&header.producer_id());
            Visibility::Hidden
        } else if header.is_transactional() {
            let open = self.open.entry(header.producer_id()).or_default();
            open.push(self.batches.len());
            Visibility::Open
        } else {
            Visibility::Visible
        };
        self.last_epoch = Some(header.partition_leader_epoch());
        let position = self.bytes.len();
        self.bytes.extend_from_slice(batch.bytes());
        self.batches.push(Batch {
            offsets: header.base_offset().0..header.next_offset().0,
            positions: position..self.bytes.len(),
            max_timestamp: header.max_timestamp(),
            visibility,
        });
    }

    /// Gives the open transaction of a marker's producer its outcome, which must never change.
    fn decide(&mut self, marker: &BatchView<'_>) {
        let outcome = match is_abort_marker(marker) {
            true => Visibility::Hidden,
            false => Visibility::Visible,
        };
        let producer = marker.header().producer_id();
        for index in self.open.get(&producer).into_iter().flatten() {
            let before = std::mem::replace(&mut self.batches[*index].visibility, outcome);
            assert!(
                before == Visibility::Open || before == outcome,
                "S5: a transaction of {producer:?} has two outcomes"
            );
        }
    }

    /// The first offset of the transactions without a committed marker.
    pub(super) fn first_open(&self) -> Option<i64> {
        let first = self.open.values().filter_map(|it| it.first()).min()?;
        Some(self.batches[*first].offsets.start)
    }

    /// Takes the outcomes of open transactions from the uncommitted batches that follow this log.
    pub(super) fn decide_by(&mut self, uncommitted: &[u8]) {
        let mut decided = BTreeSet::new();
        for batch in batches(uncommitted) {
            let batch = batch.expect("a whole batch");
            if batch.header().is_control() && decided.insert(batch.header().producer_id()) {
                self.decide(&batch);
            }
        }
    }

    /// The batches from the one that contains `offset` on.
    pub(super) fn batches_from(&self, offset: i64) -> &[Batch] {
        &self.batches[self.batches.partition_point(|it| it.offsets.end <= offset)..]
    }

    /// The batches that contain some of these offsets.
    pub(super) fn batches_in(&self, offsets: Range<i64>) -> &[Batch] {
        let rest = self.batches_from(offsets.start);
        &rest[..rest.partition_point(|it| it.offsets.start < offsets.end)]
    }

    /// The bytes of [`Self::batches_in`].
    pub(super) fn bytes_in(&self, offsets: Range<i64>) -> &[u8] {
        let batches = self.batches_in(offsets);
        let ends = batches.first().zip(batches.last());
        ends.map_or(&[], |(first, last)| {
            &self.bytes[first.positions.start..last.positions.end]
        })
    }

    /// The first offset from `from` on that a retention by time must keep.
    pub(super) fn first_since(&self, from: i64, timestamp: i64) -> i64 {
        let mut batches = self.batches_from(from).iter();
        let first = batches.find(|it| it.max_timestamp >= timestamp);
        first.map_or_else(|| self.end(), |it| it.offsets.start.max(from))
    }

    /// The highest start that leaves at least `size` bytes; 0 if there is none.
    pub(super) fn start_keeping(&self, size: usize) -> i64 {
        let Some(excess) = self.bytes.len().checked_sub(size) else {
            return 0;
        };
        let count = self
            .batches
            .partition_point(|it| it.positions.end <= excess);
        self.batches[..count].last().map_or(0, |it| it.offsets.end)
    }
}
