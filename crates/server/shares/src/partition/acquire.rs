//! How members acquire records: which ones, how many, and with which delivery count.
//!
//! A record that crashes its consumers also fails the records that are delivered with it. So the
//! batches that were delivered often are delivered in smaller and smaller parts, and the last
//! attempt is one record.

use std::{ops::Range, sync::Arc};

use ottla_types::{Mono, Offset};

use super::{
    SharePartition,
    in_flight::{Lock, Outcome, Record, RecordState, len},
};

/// ShareAcquireMode of a ShareFetch request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcquireMode {
    /// Whole log batches: the one that holds the last of `max_records` is acquired completely.
    BatchOptimized,
    /// Never more than `max_records`.
    RecordLimit,
}

/// The limits of a ShareFetch request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcquireLimits {
    /// ShareAcquireMode.
    pub mode: AcquireMode,
    /// MaxRecords.
    pub max_records: i32,
    /// BatchSize: an acquired range ends with a log batch once it has this many records.
    pub batch_size: i32,
}

/// A batch of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogBatch {
    /// Base offset of the batch.
    pub first_offset: Offset,
    /// Last offset of the batch.
    pub last_offset: Offset,
    /// Whether the group reads committed records only, and the transaction of the batch was aborted.
    pub is_aborted: bool,
}

/// The result of a read of the log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogRead<'a> {
    /// The offset from which the log was read.
    pub from: Offset,
    /// The batches, without a gap except where the log has none. Control batches are among them. For a group
    /// that reads committed records only, they end at the last stable offset, otherwise at the high watermark.
    pub batches: &'a [LogBatch],
}

/// AcquiredRecords of a ShareFetch response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct AcquiredRecords {
    /// First offset.
    pub first_offset: Offset,
    /// Last offset.
    pub last_offset: Offset,
    /// How often they were delivered, this time included.
    pub delivery_count: i16,
}

/// Records that a member is about to acquire.
struct Selection {
    limits: AcquireLimits,
    count: i64,
    ranges: Vec<AcquiredRecords>,
    /// Set if the first selected record is isolated.
    part: Option<Part>,
    is_complete: bool,
}

/// The limits of one delivery from an isolated batch.
#[derive(Clone, Copy)]
struct Part {
    max_records: i64,
    batch_end: Offset,
}

impl Selection {
    /// Adds a range. `batch` is the first offset of its log batch.
    fn add(&mut self, range: &Range<Offset>, delivery_count: i16, batch: Offset) {
        let last_offset = range.end.plus(-1);
        self.count = self.count.saturating_add(len(range));
        match self.ranges.last_mut() {
            Some(last)
                if last.last_offset.next() == range.start
                    && last.delivery_count == delivery_count
                    && (range.start != batch
                        || len(&(last.first_offset..range.start))
                            < self.limits.batch_size.into()) =>
            {
                last.last_offset = last_offset;
            }
            _ => self.ranges.push(AcquiredRecords {
                first_offset: range.start,
                last_offset,
                delivery_count,
            }),
        }
    }
}

impl SharePartition {
    /// The offset from which to read the log for the next fetch; `None` if there is nothing to acquire, since
    /// as many records are in flight as the settings allow. Released records come before new ones.
    #[must_use]
    pub fn fetch_offset(&self) -> Option<Offset> {
        if self.is_closed {
            return None;
        }
        self.first_ready()
            .or_else(|| self.first_needed(self.known_end()))
    }

    /// The first record in flight that a member may acquire.
    pub(super) fn first_ready(&self) -> Option<Offset> {
        let mut known = self.records.iter(self.records.start()..self.known_end());
        known.find_map(|(range, record)| record.is_ready().then_some(range.start))
    }

    /// The first unfinished record from `from` on, or else the first new one if there is room for it.
    pub(super) fn first_needed(&self, from: Offset) -> Option<Offset> {
        let mut rest = self.records.iter(from..self.records.end());
        let unfinished =
            rest.find_map(|(range, record)| (!record.is_finished()).then_some(range.start));
        unfinished.or_else(|| (!self.is_full()).then(|| self.records.end()))
    }

    /// Lets `member` acquire records of the batches that were read. The response to the member has to hold
    /// these batches from the first acquired offset to the last.
    ///
    /// The log may have been read before other calls: records that have been acquired since are left out.
    pub fn acquire(
        &mut self,
        now: Mono,
        member: &Arc<str>,
        read: LogRead<'_>,
        limits: AcquireLimits,
    ) -> Vec<AcquiredRecords> {
        self.admit_keys();
        let (limits, is_ordered) = (self.fair_limits(limits), self.order.is_some());
        let mut selection = Selection {
            limits,
            count: 0,
            ranges: Vec::new(),
            part: None,
            is_complete: limits.max_records <= 0 || self.is_closed,
        };
        let mut read_end = read.from;
        let mut group = self.records.end()..self.records.end();
        for batch in read.batches {
            if selection.is_complete {
                break;
            }
            let end = batch.last_offset.next();
            let most = if is_ordered {
                self.known_end()
            } else {
                self.admit(read_end, *batch, limits, &mut group)
            };
            // The log has nothing between two batches.
            self.skip(read_end..batch.first_offset);
            if batch.is_aborted {
                self.skip(batch.first_offset..end);
            }
            self.select(batch.first_offset, end.min(most), &mut selection);
            selection.is_complete |= most < end;
            read_end = read_end.max(end);
        }
        self.end_group(&group);
        let ends = selection.ranges.first().zip(selection.ranges.last());
        let together = ends
            .filter(|_| is_ordered)
            .map(|(first, last)| first.first_offset..last.last_offset.next());
        let until = now + self.config.record_lock_duration;
        for range in &selection.ranges {
            let lock = Lock {
                member: Arc::clone(member),
                until,
            };
            let acquired = range.first_offset..range.last_offset.next();
            self.records.update(acquired, |record| {
                record.state = RecordState::Acquired(lock.clone());
                if let Some(together) = together.as_ref().filter(|_| record.delivery_count == 0) {
                    record.batch = together.clone();
                }
                record.delivery_count = range.delivery_count;
            });
            self.check_locks_at(until);
        }
        self.advance();
        self.write_state();
        selection.ranges
    }

    /// Starts to track a batch of the log, as far as it is new and there is room. `read_end` is the end of the
    /// batch before it. Returns the offset up to which records of the batch may be acquired now.
    fn admit(
        &mut self,
        read_end: Offset,
        batch: LogBatch,
        limits: AcquireLimits,
        group: &mut Range<Offset>,
    ) -> Offset {
        let (first, end) = (batch.first_offset, batch.last_offset.next());
        let known = self.records.end();
        let mut most = end;
        if end > known {
            if self.is_full() || read_end > known {
                most = known;
            } else {
                if len(group) >= limits.batch_size.into() {
                    self.end_group(group);
                    *group = known..known;
                }
                if limits.mode == AcquireMode::RecordLimit {
                    most = known.plus(self.room());
                }
                self.records.extend(first, Record::NEW);
                self.records.extend(end, Record::NEW);
                group.end = end;
            }
        }
        most
    }

    /// Notes the offsets of a batch that was acquired for the first time.
    fn end_group(&mut self, group: &Range<Offset>) {
        self.records.update(group.clone(), |record| {
            if record.state != RecordState::Finished {
                record.batch = group.clone();
            }
        });
    }

    /// Finishes records that hold nothing for a consumer.
    pub(super) fn skip(&mut self, within: Range<Offset>) {
        if !self.queue.is_on() {
            return self.records.update(within, |record| {
                if record.needs_delivery() {
                    *record = Record::FINISHED;
                }
            });
        }
        // A queue stores this, since a key may wait for it, and since the start offset may stay far behind.
        let skipped = self
            .records
            .iter(within)
            .filter(|(_, record)| record.needs_delivery());
        for (range, count) in Vec::from_iter(skipped.map(|(range, it)| (range, it.delivery_count)))
        {
            self.change(range, count, Outcome::Archived);
            self.write_due = true;
        }
    }

    /// Selects available records of the log batch that begins at `batch`, up to `end`.
    fn select(&self, batch: Offset, end: Offset, selection: &mut Selection) {
        let max_records = i64::from(selection.limits.max_records);
        for (range, record) in self.records.iter(batch..end) {
            if !record.is_ready() {
                continue;
            }
            let alone = self.isolated_len(record);
            let may_join = match selection.part {
                Some(part) => range.start < part.batch_end && !self.is_last_attempt(record),
                None => alone.is_none(),
            };
            if selection.count == 0 {
                selection.part = alone.map(|max_records| Part {
                    max_records,
                    batch_end: record.batch.end,
                });
            } else if !may_join {
                selection.is_complete = true;
                return;
            }
            let most = match selection.limits.mode {
                AcquireMode::BatchOptimized => i64::MAX,
                AcquireMode::RecordLimit => max_records,
            };
            let most = selection.part.map_or(most, |it| it.max_records.min(most));
            let count = len(&range).min(most - selection.count);
            let selected = range.start..range.start.plus(count);
            selection.add(&selected, record.delivery_count.saturating_add(1), batch);
            if selection.count >= most {
                selection.is_complete = true;
                return;
            }
        }
        selection.is_complete |=
            selection.count >= max_records || selection.part.is_some_and(|it| it.batch_end <= end);
    }

    const fn is_last_attempt(&self, record: &Record) -> bool {
        record.delivery_count >= self.config.delivery_count_limit - 1
    }

    /// How many records of an often delivered batch are delivered together, without any others; `None` if it is
    /// not isolated yet.
    fn isolated_len(&self, record: &Record) -> Option<i64> {
        let limit = self.config.delivery_count_limit;
        let threshold = (limit / 2 + limit % 2).max(2);
        let excess = record.delivery_count.checked_sub(threshold)?;
        if excess < 0 {
            None
        } else if self.is_last_attempt(record) {
            Some(1)
        } else {
            let part = len(&record.batch).checked_shr(u32::from(excess.unsigned_abs()) + 1);
            Some(part.unwrap_or(0).max(1))
        }
    }
}
