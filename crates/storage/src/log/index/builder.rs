//! Building the indexes of a segment from its batches.
//!
//! Recovery and compaction share this, so that they leave the same indexes.

use ottla_records::AnyHeader;
use ottla_types::{Offset, Saturate};

use super::{OffsetEntry, SparseIndex, TimeEntry, TxnEntry};
use crate::log::{
    epochs::EpochRun,
    segment::{LargestTimestamp, SegmentParts},
};

/// The position from which on a segment is read, and its index entries before that.
#[derive(Debug)]
pub(in crate::log) struct ResumePoint {
    pub(in crate::log) position: u64,
    pub(in crate::log) offsets: SparseIndex<OffsetEntry>,
    pub(in crate::log) times: SparseIndex<TimeEntry>,
    pub(in crate::log) aborted: SparseIndex<TxnEntry>,
    pub(in crate::log) largest: Option<TimeEntry>,
}

impl ResumePoint {
    /// Reads the segment from its start.
    pub(in crate::log) const fn nothing() -> Self {
        Self {
            position: 0,
            offsets: SparseIndex::empty(),
            times: SparseIndex::empty(),
            aborted: SparseIndex::empty(),
            largest: None,
        }
    }
}

/// The indexes while they are built.
#[derive(Debug)]
pub(in crate::log) struct IndexBuilder {
    base: i64,
    interval: u64,
    position: u64,
    end: Offset,
    bytes_since_index: u64,
    offsets: SparseIndex<OffsetEntry>,
    times: SparseIndex<TimeEntry>,
    aborted: SparseIndex<TxnEntry>,
    largest: Option<TimeEntry>,
    indexed: Option<TimeEntry>,
    epochs: Vec<EpochRun>,
}

impl IndexBuilder {
    /// Builds the indexes of the segment at `base`, with an entry after every `interval` bytes.
    pub(in crate::log) fn new(base: i64, interval: u64, resume: ResumePoint) -> Self {
        Self {
            base,
            interval,
            position: resume.position,
            end: Offset(base),
            bytes_since_index: 0,
            offsets: resume.offsets,
            times: resume.times,
            aborted: resume.aborted,
            largest: resume.largest,
            indexed: resume.largest,
            epochs: Vec::new(),
        }
    }

    /// The position behind the last batch.
    pub(in crate::log) const fn position(&self) -> u64 {
        self.position
    }

    /// The offset behind the last batch.
    pub(in crate::log) const fn end(&self) -> Offset {
        self.end
    }

    /// Whether the offsets of the batch follow the last one, and fit the segment.
    pub(in crate::log) fn fits(&self, header: &AnyHeader) -> bool {
        let last = header.last_offset();
        let first = match header {
            AnyHeader::V2(header) => header.base_offset(),
            AnyHeader::Legacy(_) => last,
        };
        first >= self.end && first <= last && i32::try_from(last.0 - self.base).is_ok()
    }

    /// Adds the next batch.
    pub(in crate::log) fn add(&mut self, header: &AnyHeader, size: u64) {
        let last = header.last_offset();
        let relative: u32 = (last.0 - self.base).saturate();
        let timestamp = header.max_timestamp();
        if timestamp > self.largest.map_or(-1, |largest| largest.timestamp) {
            self.largest = Some(TimeEntry {
                timestamp,
                relative,
            });
        }
        if self.bytes_since_index > self.interval {
            let position: u32 = self.position.saturate();
            self.offsets.push(OffsetEntry { relative, position });
            self.push_time();
            self.bytes_since_index = 0;
        }
        self.bytes_since_index += size;
        self.position += size;
        self.end = last.next();
        if let AnyHeader::V2(header) = header {
            let (epoch, first) = (header.partition_leader_epoch(), header.base_offset());
            match self.epochs.last_mut().filter(|run| run.epoch == epoch) {
                Some(run) => run.last = first,
                None => self.epochs.push(EpochRun {
                    epoch,
                    first,
                    last: first,
                }),
            }
        }
    }

    /// Skips bytes that are no batch. The next batch gets an index entry, since no reader can step to it.
    pub(in crate::log) const fn skip(&mut self, bytes: u64) {
        self.position += bytes;
        self.bytes_since_index = u64::MAX;
    }

    /// Adds the last entry of the time index.
    pub(in crate::log) fn push_time(&mut self) {
        if let Some(largest) = self.largest
            && self.indexed.is_none_or(|i| largest.timestamp > i.timestamp)
        {
            self.times.push(largest);
            self.indexed = Some(largest);
        }
    }

    /// Adds an aborted transaction, whose marker was in the last batch.
    pub(in crate::log) fn push_aborted(&mut self, entry: TxnEntry) {
        self.aborted.push(entry);
    }

    /// The number of aborted transactions so far.
    pub(in crate::log) const fn aborted_count(&self) -> usize {
        self.aborted.count()
    }

    /// The leader epochs of the batches.
    pub(in crate::log) fn take_epochs(&mut self) -> Vec<EpochRun> {
        std::mem::take(&mut self.epochs)
    }

    /// The segment as it was built.
    pub(in crate::log) fn into_parts(self, created_ms: i64) -> SegmentParts {
        SegmentParts {
            size: self.position,
            offsets: self.offsets,
            times: self.times,
            aborted: self.aborted,
            largest: LargestTimestamp::Known {
                largest: self.largest,
                indexed: self.indexed,
            },
            synced: false,
            sealed: false,
            created_ms,
        }
    }
}
