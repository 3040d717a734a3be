//! The search for the aborted transactions among fetched batches.
//!
//! An abort is indexed in the segment that has its marker, which can be much later than its records. The search reads
//! transaction indexes in offset order, and ends when the outcome of every fetched transaction is known. Each of these
//! shows that a transaction has ended, and so has committed unless an entry up to that point says otherwise:
//!
//! - its marker among the fetched batches
//! - a later entry of the same producer
//! - an entry whose last stable offset is after the transaction's first fetched batch
//! - a producer snapshot in which its producer has no open transaction, or a later one

use std::collections::{BTreeMap, BTreeSet};

use ottla_records::{AnyHeader, BatchError, BatchView, Decompressor, control::ControlType};
use ottla_types::{Offset, ProducerId};

use crate::{
    AbortedRange, FetchQuery, RemoteSegment, SegmentIndexes, SegmentStore, StoreError,
    indexes::producers,
    read_transaction_index,
    scanner::{Batch, damaged},
};

/// The transactions that have records among the fetched batches.
#[derive(Default)]
pub(crate) struct Transactions {
    /// Those whose outcome is unknown, each with the offset of its first fetched batch.
    undecided: BTreeMap<ProducerId, Offset>,
    /// The fetched abort markers whose index entries have not been found yet.
    unmatched: BTreeSet<(Offset, ProducerId)>,
    /// The entries that overlap the batches, by marker. Overlapping segments repeat entries.
    aborted: BTreeMap<Offset, AbortedRange>,
}

impl Transactions {
    /// Takes note of the next fetched batch.
    pub(crate) fn observe(&mut self, batch: &Batch) -> Result<(), BatchError> {
        let AnyHeader::V2(header) = batch.header else {
            return Ok(());
        };
        // Compaction leaves empty batches, whose transactions may no longer be indexed.
        if !header.is_transactional() || header.records_count() == 0 {
            return Ok(());
        }
        let (producer, offset) = (header.producer_id(), header.base_offset());
        if !header.is_control() {
            self.undecided.entry(producer).or_insert(offset);
            return Ok(());
        }
        let mut decompressor = Decompressor::new();
        let (view, _) = BatchView::parse(&batch.bytes)?;
        let record = view.records(&mut decompressor)?.next().transpose()?;
        let kind = record.and_then(|record| ControlType::parse(record.key?));
        if matches!(kind, Some(ControlType::Abort | ControlType::Commit))
            && self.undecided.remove(&producer).is_some()
            && kind == Some(ControlType::Abort)
        {
            self.unmatched.insert((header.last_offset(), producer));
        }
        Ok(())
    }

    /// Searches the query's sources. Returns the aborted transactions, and whether later segments can be ignored.
    ///
    /// The batches end before `next_offset`. `loaded` are the indexes of the query's segment, if they have been read.
    pub(crate) async fn search(
        mut self,
        store: &impl SegmentStore,
        query: &FetchQuery,
        next_offset: Offset,
        mut loaded: Option<SegmentIndexes>,
    ) -> Result<(Vec<AbortedRange>, bool), StoreError> {
        for (segment, limit) in &query.abort_sources {
            if self.is_complete() {
                break;
            }
            let is_fetched = segment.id == query.segment.id;
            let has_markers = is_fetched && !self.unmatched.is_empty();
            let indexes = match loaded.take_if(|_| is_fetched) {
                Some(indexes) => indexes,
                None if segment.is_txn_index_empty && !has_markers => continue,
                None => store.indexes(segment).await?,
            };
            let fetched = query.offset..next_offset;
            let mut result = self.read_index(segment, *limit, &indexes.transaction, fetched);
            if result.is_ok()
                && is_fetched
                && let Some((offset, _)) = self.unmatched.first().filter(|m| m.0 < *limit)
            {
                let problem = format_args!("the transaction index lacks the abort at {offset}");
                result = Err(damaged(segment, problem));
            }
            result.inspect_err(|_| store.forget(segment))?;
            if *limit >= segment.next_offset() {
                self.read_snapshot(segment, &indexes.producer_snapshot);
            }
        }
        let is_complete = self.is_complete();
        Ok((self.aborted.into_values().collect(), is_complete))
    }

    fn is_complete(&self) -> bool {
        self.undecided.is_empty() && self.unmatched.is_empty()
    }

    /// Reads the entries whose markers are before `limit`.
    fn read_index(
        &mut self,
        segment: &RemoteSegment,
        limit: Offset,
        index: &[u8],
        fetched: std::ops::Range<Offset>,
    ) -> Result<(), StoreError> {
        let entries = read_transaction_index(index).map_err(|error| damaged(segment, error))?;
        let offsets = segment.start_offset..=segment.end_offset;
        if !(entries.iter()).all(|entry| offsets.contains(&entry.aborted.last_offset)) {
            let problem = "the transaction index has a marker outside the segment";
            return Err(damaged(segment, problem));
        }
        let mut stable = Offset(0);
        for entry in entries.iter().take_while(|e| e.aborted.last_offset < limit) {
            let (producer, marker) = (entry.aborted.producer_id, entry.aborted.last_offset);
            if marker >= fetched.start && entry.aborted.first_offset < fetched.end {
                self.aborted.insert(marker, entry.aborted);
            }
            self.unmatched.remove(&(marker, producer));
            if marker >= fetched.end {
                self.undecided.remove(&producer);
            }
            // A follower that appends many batches at once can store an offset beyond the marker, which proves nothing.
            stable = stable.max(entry.last_stable_offset.min(marker.next()));
        }
        self.undecided.retain(|_, first| *first >= stable);
        Ok(())
    }

    /// Reads the snapshot at the end of `segment`. An invalid snapshot, or a producer that it lacks, proves nothing.
    fn read_snapshot(&mut self, segment: &RemoteSegment, snapshot: &[u8]) {
        if self.undecided.is_empty() {
            return;
        }
        for producer in producers(snapshot).into_iter().flatten() {
            if let Some(&first) = self.undecided.get(&producer.id)
                && (producer.last_offset)
                    .is_none_or(|last| (first..=segment.end_offset).contains(&last))
                && producer.open_since.is_none_or(|since| since > first)
            {
                self.undecided.remove(&producer.id);
            }
        }
    }
}
