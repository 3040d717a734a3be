//! The promise of one log: what it must contain after a power cut.
//!
//! A scenario calls a `begin` method before a change of the log, and the `end` method when the change is durable.

use std::collections::BTreeMap;

use ottla_storage::Log;

use super::contents::Record;

/// The required content of a log after a power cut.
#[derive(Clone, Debug, Default)]
pub(super) struct LogPromise {
    /// Whether the directory of the partition must exist, since its log was flushed.
    pub(super) must_exist: bool,
    /// All appended records, durable or not.
    pub(super) written: Vec<Record>,
    /// The records before a truncation that may not be durable yet.
    pub(super) before_truncation: Option<Vec<Record>>,
    /// Records before this offset are durable.
    pub(super) durable: i64,
    /// The range of the log start offset.
    pub(super) least_start: i64,
    pub(super) most_start: i64,
    /// Last sequence numbers that the log must know, by producer id.
    pub(super) sequences: BTreeMap<i64, i32>,
    /// Aborted transactions: producer, first offset, offset of the marker.
    pub(super) aborted: Vec<(i64, i64, i64)>,
    /// The last leader epoch. The controller knows it even if the log is lost.
    pub(super) epoch: i32,
    /// Number of the last record, which makes its value unique.
    pub(super) values: u64,
}

impl LogPromise {
    /// Records before `end` are durable.
    pub(super) fn flushed(&mut self, end: i64) {
        (self.must_exist, self.durable) = (true, end);
    }

    /// A start has found these records. All others are lost.
    pub(super) fn found(&mut self, log: &Log, records: Vec<Record>) {
        self.written = records;
        self.before_truncation = None;
        self.most_start = log.log_start_offset().0;
        let end = log.log_end_offset().0;
        self.aborted.retain(|(.., marker)| *marker < end);
    }

    /// The log is about to be truncated to `offset`.
    pub(super) fn begin_truncation(&mut self, offset: i64) {
        // A truncation removes the whole batch that contains the offset. No batch has more than 4 records.
        let batch = self.written.iter().find(|record| record.offset >= offset);
        let kept = batch.map_or(offset, |record| record.offset - 4);
        self.durable = self.durable.min(kept);
        self.least_start = self.least_start.min(kept);
        self.sequences.clear();
        self.before_truncation = Some(self.written.clone());
        self.written.retain(|record| record.offset < offset);
    }

    /// The log was truncated to `end`.
    pub(super) fn end_truncation(&mut self, end: i64, durable: i64) {
        self.before_truncation = None;
        self.durable = durable;
        self.written.retain(|record| record.offset < end);
        self.aborted.retain(|(.., marker)| *marker < end);
    }

    /// All records are about to be removed, and the log to restart at `offset`.
    pub(super) fn begin_restart(&mut self, offset: i64) {
        self.durable = 0;
        self.sequences.clear();
        self.before_truncation = Some(std::mem::take(&mut self.written));
        // A log without a segment starts at the offset of the checkpoint file, which may be old.
        self.least_start = 0;
        self.most_start = offset;
    }

    /// The log is empty, and starts at `offset`.
    pub(super) fn end_restart(&mut self, offset: i64) {
        self.before_truncation = None;
        self.aborted.clear();
        self.flushed(offset);
        self.least_start = offset;
    }

    /// The records before `offset` are about to be deleted.
    pub(super) fn begin_delete(&mut self, offset: i64) {
        self.most_start = offset;
        // If all records before the new start are lost, the log starts there as an empty one, without producers.
        if offset > self.durable {
            self.sequences.clear();
        }
    }
}
