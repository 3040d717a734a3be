//! Finds the outcomes of transactions from their markers.

use std::{
    collections::{BTreeMap, VecDeque},
    ops::Range,
    sync::Arc,
};

use ottla_records::{AnyBatch, BatchView};
use ottla_types::{Offset, ProducerId};

use super::{
    ReaderError,
    batches::{Batches, Step},
    files::Files,
};
use crate::{
    directory,
    file_names::{self, Kind},
    log::{append::marker_of, producers::snapshot},
};

/// The first offset of the oldest transaction that is open at the end of the log. The batches after the last producer snapshot are read.
pub(super) fn first_open(
    files: &Arc<Files>,
    recovery_point: Offset,
) -> Result<Option<Offset>, ReaderError> {
    let (from, mut open) = last_snapshot(files, recovery_point)?;
    let mut batches = Batches::new(files, from);
    let mut note = |step: Step<'_>| match step {
        Step::Batch(AnyBatch::V2(batch)) if batch.is_control() => {
            open.remove(&batch.producer_id());
        }
        Step::Batch(AnyBatch::V2(batch))
            if batch.is_transactional() && batch.records_count() > 0 =>
        {
            open.entry(batch.producer_id())
                .or_insert_with(|| batch.base_offset());
        }
        Step::Batch(_) => {}
        // The markers may be lost. A read then reports the batches of these transactions, instead of ending before them.
        Step::Lost(_) => open.clear(),
    };
    while batches.next(&mut note)?.is_some() {}
    Ok(open.into_values().min())
}

/// The offset of the newest usable producer snapshot, and the first offsets of the transactions that are open there.
fn last_snapshot(
    files: &Files,
    recovery_point: Offset,
) -> Result<(Offset, BTreeMap<ProducerId, Offset>), ReaderError> {
    // A later snapshot may describe batches that a crash has taken.
    let last_base = files
        .segments
        .last()
        .map_or(files.end, |it| it.offsets.start);
    for &offset in files
        .snapshots
        .range(..=recovery_point.max(last_base).0)
        .rev()
    {
        let path = file_names::path(&files.dir, offset, Kind::Snapshot);
        let bytes = directory::read(&*files.fs, &path).map_err(ReaderError::of(&path))?;
        // Without a snapshot that is deleted or damaged, more batches are read.
        if let Some(producers) = bytes.and_then(|it| snapshot::decode(&it, 0, i64::MAX)) {
            let open = producers
                .iter()
                .filter_map(|(id, it)| Some((id, it.current_txn_first_offset?)));
            return Ok((Offset(offset), open.collect()));
        }
    }
    Ok((files.first_offset(), BTreeMap::new()))
}

/// Reads ahead of a reader, up to the marker of the transaction that the reader has reached.
#[derive(Debug)]
pub(super) struct Outcomes {
    files: Arc<Files>,
    ahead: Batches,
    /// The offsets of each producer's markers that only `ahead` has passed, and whether they commit.
    markers: BTreeMap<ProducerId, VecDeque<(Offset, bool)>>,
    /// The lost offsets that `ahead` has passed.
    lost: Vec<Range<Offset>>,
}

impl Outcomes {
    pub(super) fn new(files: &Arc<Files>) -> Self {
        Self {
            files: Arc::clone(files),
            ahead: Batches::new(files, files.first_offset()),
            markers: BTreeMap::new(),
            lost: Vec::new(),
        }
    }

    /// Whether a `read_committed` consumer gets the records of a batch. Call it for each batch, in order.
    pub(super) fn is_committed_data(&mut self, batch: &BatchView<'_>) -> Result<bool, ReaderError> {
        let producer = batch.producer_id();
        let offsets = batch.base_offset()..batch.next_offset();
        if !batch.is_transactional() {
            return Ok(!batch.is_control());
        }
        if let Some(markers) = self.markers.get_mut(&producer) {
            while markers.pop_front_if(|it| it.0 < offsets.end).is_some() {}
            if markers.is_empty() {
                self.markers.remove(&producer);
            }
        }
        if batch.is_control() || batch.records_count() == 0 {
            return Ok(false);
        }
        if self.ahead.unread.start < offsets.end {
            self.ahead.skip_to(offsets.end);
        }
        let marker = self.next_marker(producer, offsets.end)?;
        let until = marker.map_or(self.files.end, |it| it.0);
        if self
            .lost
            .iter()
            .any(|it| offsets.end < it.end && it.start < until)
        {
            let reason = "the marker of their transaction may be among later batches that are damaged or missing";
            return Err(self.files.damaged(offsets, reason));
        }
        let outcome = marker.map(|it| it.1);
        outcome.ok_or_else(|| {
            self.files
                .damaged(offsets, "their transaction has no marker")
        })
    }

    /// The producer's next marker. The search ends early at lost offsets after `offset`.
    fn next_marker(
        &mut self,
        producer: ProducerId,
        offset: Offset,
    ) -> Result<Option<(Offset, bool)>, ReaderError> {
        while !self.markers.contains_key(&producer)
            && self.lost.last().is_none_or(|it| it.end <= offset)
        {
            let read = self.ahead.next(|step| match step {
                Step::Batch(AnyBatch::V2(batch)) => {
                    if let Some(marker) = marker_of(&batch) {
                        let markers = self.markers.entry(batch.producer_id()).or_default();
                        markers.push_back((batch.base_offset(), marker.committed));
                    }
                }
                Step::Batch(AnyBatch::Legacy(_)) => {}
                Step::Lost(offsets) => self.lost.push(offsets),
            })?;
            if read.is_none() {
                break;
            }
        }
        Ok(self
            .markers
            .get(&producer)
            .and_then(VecDeque::front)
            .copied())
    }
}
