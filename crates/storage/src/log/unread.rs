//! The next record that a consumer would receive, and the facts that decide when retention deletes it.

use std::{ops::Range, time::Duration};

use ottla_records::AnyHeader;
use ottla_types::{Offset, effort};

use super::{Log, StorageError, View, append::scan_failed};

/// The most batches that one search skips. The batch after them counts as a record.
const MAX_SKIPPED: usize = 1000;
/// The estimated work of skipping one batch.
const SKIP: Duration = Duration::from_micros(20);
/// The most offsets of removed records that a log remembers.
const MAX_REMEMBERED: usize = 64;

/// Whether consumers could have received a record from a range of offsets before the log start.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum DeletedRecords {
    /// The range had at least one such record.
    Some,
    /// The range had only transaction markers and aborted records.
    None,
    /// The log has not seen the range since it was opened.
    Unknown,
}

/// The facts about the segments that were removed since the log was opened.
#[derive(Debug, Default)]
pub(super) struct Removed {
    /// Offsets of records that consumers could receive, in order. Several are kept, since the start of a tiered log
    /// passes them later.
    records: Vec<i64>,
    /// The latest range that is known to have had no such record.
    without_records: Range<i64>,
}

/// A record that a consumer has yet to read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct Unread {
    /// Its offset.
    pub offset: i64,
    /// The largest timestamp of its batch; negative if there is none.
    pub timestamp: i64,
    /// The timestamp from which `retention.ms` counts for its segment.
    pub segment_timestamp: i64,
    /// The size of all later segments.
    pub later_bytes: u64,
    /// The bytes that its segment can still take.
    pub room: u64,
    /// Whether a later record may be the first one, since the search has ended at its limit or in a batch with gaps.
    pub is_estimate: bool,
}

impl Log {
    /// The first local record in `from..to` that is neither a transaction marker nor aborted. Reads only batch headers.
    ///
    /// # Errors
    /// [`StorageError`].
    #[doc(hidden)]
    pub fn first_unread(&self, from: Offset, to: Offset) -> Result<Option<Unread>, StorageError> {
        self.consistently(|view| {
            let (mut next, mut skipped) = (from, 0);
            for (index, segment) in view.segments.iter().enumerate().skip(view.floor(from)) {
                while next < to.min(view.end_of(index)) {
                    let found = segment.locate(next.0, view.size_of(index));
                    let Some(found) = found.map_err(|error| scan_failed(segment, error))? else {
                        break;
                    };
                    let (first, is_dense) = extent(&found.header);
                    if first >= to.0 {
                        return Ok(None);
                    }
                    if skipped == MAX_SKIPPED || self.is_delivered(&found.header)? {
                        return Ok(Some(Unread {
                            offset: next.0.max(first),
                            is_estimate: skipped == MAX_SKIPPED || !is_dense,
                            timestamp: found.header.max_timestamp(),
                            segment_timestamp: self.newest_timestamp(segment)?,
                            later_bytes: view
                                .segments
                                .iter()
                                .skip(index + 1)
                                .map(|it| it.size())
                                .sum(),
                            room: self.room_in(view, index),
                        }));
                    }
                    effort::defer(SKIP);
                    (next, skipped) = (found.header.last_offset().next(), skipped + 1);
                }
            }
            Ok(None)
        })
    }

    /// Whether records were deleted between `from` and the log start offset.
    ///
    /// # Errors
    /// [`StorageError`].
    #[doc(hidden)]
    pub fn deleted_records(&self, from: Offset) -> Result<DeletedRecords, StorageError> {
        let start = self.log_start_offset();
        let first_base = |view: &View| view.segments.first().map_or(0, |it| it.base());
        let before = first_base(&self.view());
        // The first segments may still hold records before the log start.
        let hidden = self.first_unread(from.max(Offset(before)), start)?;
        let removed_end = first_base(&self.view()).min(start.0);
        let removed = self.removed_records.lock();
        let Range {
            start: low,
            end: high,
        } = removed.without_records;
        let mut records = removed.records.iter();
        let is_known = from.0 >= removed_end || low <= from.0 && removed_end <= high;
        Ok(match hidden {
            Some(it) if !it.is_estimate => DeletedRecords::Some,
            _ if records.any(|it| (from.0..start.0).contains(it)) => DeletedRecords::Some,
            None if is_known => DeletedRecords::None,
            _ => DeletedRecords::Unknown,
        })
    }

    /// Remembers the last record of the first `count` segments, before they are removed. Usually reads one batch header.
    pub(super) fn note_removed_records(&self, count: usize) {
        let view = self.view();
        let base = |index: usize| view.segments.get(index).map_or(view.end.0, |it| it.base());
        let (first, end) = (base(0), base(count));
        let (mut clean_from, mut span, mut budget) = (end, 1_i64, 2 * MAX_SKIPPED);
        let mut last = None;
        while last.is_none() && clean_from > first {
            let from = clean_from.saturating_sub(span).max(first);
            // Without an answer, the status of a group that has not read these offsets is unknown.
            let Some(found) = self.last_record_in(&view, from..clean_from, &mut budget) else {
                break;
            };
            (last, clean_from) = found.map_or((None, from), |it| (Some(it.start), it.end));
            span = span.saturating_mul(16);
        }
        let mut removed = self.removed_records.lock();
        if clean_from == first && removed.without_records.end == first {
            clean_from = removed.without_records.start;
        }
        removed.without_records = clean_from..end;
        let start = self.log_start_offset().0;
        let passed = removed.records.partition_point(|it| *it < start);
        removed.records.drain(..passed.saturating_sub(1));
        if removed.records.len() >= MAX_REMEMBERED {
            removed.records = removed.records.iter().copied().step_by(2).collect();
        }
        removed.records.extend(last);
    }

    /// The offsets that contain the last record in `range` that a consumer would receive. The outer `None` means that a
    /// batch is unreadable, or that more than `budget` batches would have to be read.
    fn last_record_in(
        &self,
        view: &View,
        range: Range<i64>,
        budget: &mut usize,
    ) -> Option<Option<Range<i64>>> {
        let (mut next, mut last) = (range.start, None);
        let segments = view.segments.iter().enumerate();
        for (index, segment) in segments.skip(view.floor(Offset(next))) {
            while next < range.end.min(view.end_of(index).0) {
                *budget = budget.checked_sub(1)?;
                let found = segment.locate(next, view.size_of(index));
                let found = found.inspect_err(|error| segment.health.note(error)).ok()?;
                let Some(found) = found.filter(|it| extent(&it.header).0 < range.end) else {
                    break;
                };
                next = found.header.last_offset().next().0;
                if self.is_delivered(&found.header).ok()? {
                    let (first, is_dense) = extent(&found.header);
                    last = Some(if is_dense { next - 1 } else { first }..next);
                }
            }
        }
        Some(last)
    }

    /// The largest timestamp in the last segment that has records.
    ///
    /// # Errors
    /// [`StorageError`].
    #[doc(hidden)]
    pub fn last_timestamp(&self) -> Result<Option<i64>, StorageError> {
        self.consistently(|view| {
            let last = view.segments.iter().rfind(|it| it.size() > 0);
            last.map(|it| self.newest_timestamp(it)).transpose()
        })
    }

    fn room_in(&self, view: &View, index: usize) -> u64 {
        match index + 1 == view.segments.len() {
            true => self.config().segment_bytes.saturating_sub(view.position),
            false => 0,
        }
    }

    fn is_delivered(&self, header: &AnyHeader) -> Result<bool, StorageError> {
        let AnyHeader::V2(batch) = header else {
            return Ok(true);
        };
        if batch.is_control() || batch.records_count() == 0 {
            return Ok(false);
        }
        if !batch.is_transactional() {
            return Ok(true);
        }
        let aborted =
            self.aborted_transactions(batch.base_offset(), header.last_offset().next())?;
        Ok(aborted
            .iter()
            .all(|it| it.producer_id != batch.producer_id()))
    }
}

/// The lowest offset that a batch may have, and whether it has a record at each of its offsets.
fn extent(header: &AnyHeader) -> (i64, bool) {
    let AnyHeader::V2(batch) = header else {
        return (0, false);
    };
    let first = batch.base_offset().0;
    let count = header.last_offset().next().0.saturating_sub(first);
    (first, count == i64::from(batch.records_count()))
}
