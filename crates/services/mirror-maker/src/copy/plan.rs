//! The conversion of fetched batches into batches for the target. It does no I/O.
//!
//! A batch passes through if a producer could have sent it, and the [`Limits`] allow it. The records of the other
//! batches are encoded again, into as few batches as possible.

#[cfg(test)]
mod tests;

use std::cell::RefCell;

use bytes::Bytes;
use ottla_client::relay::PreparedBatch;
use ottla_records::{
    AnyBatch, BatchBuilder, BatchError, Compression, Decompressor, LeaderEpoch, Offset, RecordView,
};

use super::position::Cursor;

/// Batches below this size are merged when many of them wait, because each batch takes a request of its own.
const TINY: usize = 4 << 10;

/// The most that a record can grow when its offset and timestamp get another base.
const GROWTH: usize = 16;

thread_local! {
    static DECOMPRESSOR: RefCell<Decompressor> = RefCell::default();
}

/// The rules for the batches of one plan.
#[derive(Clone, Copy, Debug)]
pub(super) struct Limits {
    /// The codec of all batches; `None` keeps the source's.
    pub(super) codec: Option<Compression>,
    pub(super) level: Option<i32>,
    /// The size above which a batch of several records is split.
    pub(super) max_bytes: usize,
    /// The size of re-encoded batches before compression.
    pub(super) merged_bytes: usize,
    pub(super) max_records: i32,
    pub(super) max_batches: usize,
    pub(super) merges_tiny: bool,
    /// Whether a batch may be sent as it is, without reading its records.
    pub(super) may_pass: bool,
    pub(super) check_crcs: bool,
}

/// Consecutive source offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Run {
    pub(super) first: i64,
    pub(super) count: i64,
}

/// The origin of a planned batch.
#[derive(Debug)]
pub(super) struct Origin {
    /// The source offsets of its records. Never empty.
    pub(super) runs: Vec<Run>,
    /// The position once the batch is written.
    pub(super) after: Cursor,
    pub(super) max_timestamp: i64,
    pub(super) is_passed_through: bool,
}

impl Origin {
    pub(super) fn first_offset(&self) -> i64 {
        self.runs.first().map_or(self.after.next, |run| run.first)
    }
}

/// The reason for which a plan ends.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum End {
    /// The plan covers all fetched batches.
    Complete,
    /// The plan has reached a limit.
    Full,
    /// The next batch cannot be read or converted.
    Fault(String),
    /// The record at this offset takes this many bytes, which is more than `max.request.size`.
    Oversized(i64, usize),
}

/// The next batches to write to a partition.
#[derive(Debug)]
pub(super) struct Plan {
    pub(super) batches: Vec<PreparedBatch>,
    /// One element for each of `batches`.
    pub(super) origins: Vec<Origin>,
    /// The position once all batches are written.
    pub(super) after: Cursor,
    pub(super) end: End,
}

/// Plans the copy of `batches` from the cursor `from`. They borrow from `bytes`, and are flagged as visible or not.
/// The size of re-encoded records is taken from `budget`, which the last batch may exceed.
pub(super) fn plan<'a>(
    bytes: &Bytes,
    batches: impl Iterator<Item = Result<(AnyBatch<'a>, bool), BatchError>>,
    from: Cursor,
    limits: &Limits,
    budget: &mut usize,
) -> Plan {
    let mut planner = Planner {
        limits,
        budget,
        from: from.next,
        cursor: from,
        open: None,
        plan: Plan {
            batches: Vec::new(),
            origins: Vec::new(),
            after: from,
            end: End::Complete,
        },
    };
    let ended = planner.walk(bytes, batches);
    let closed = planner.close();
    let mut plan = planner.plan;
    plan.end = closed.and(ended).err().unwrap_or(End::Complete);
    plan
}

/// The position after `batch`.
pub(super) fn cursor_after(batch: &AnyBatch<'_>) -> Cursor {
    let epoch = match batch {
        AnyBatch::V2(batch) => Some(batch.partition_leader_epoch()),
        AnyBatch::Legacy(_) => None,
    };
    Cursor {
        next: batch.header().last_offset().0.saturating_add(1),
        epoch: epoch.filter(|epoch| *epoch > LeaderEpoch::NONE),
    }
}

struct Planner<'a> {
    limits: &'a Limits,
    budget: &'a mut usize,
    from: i64,
    /// The position after the records in `plan` and `open`.
    cursor: Cursor,
    open: Option<Open>,
    plan: Plan,
}

/// A batch to which records are being added.
#[derive(Default)]
struct Open {
    builder: BatchBuilder,
    codec: Compression,
    runs: Vec<Run>,
    max_timestamp: i64,
}

fn fault(error: impl ToString) -> End {
    End::Fault(error.to_string())
}

impl Planner<'_> {
    fn walk<'a>(
        &mut self,
        bytes: &Bytes,
        batches: impl Iterator<Item = Result<(AnyBatch<'a>, bool), BatchError>>,
    ) -> Result<(), End> {
        let mut batches = batches.peekable();
        while let Some(batch) = batches.next() {
            let (batch, is_visible) = batch.map_err(fault)?;
            let after = cursor_after(&batch);
            if after.next <= self.from {
                continue;
            }
            if self.limits.check_crcs {
                batch.check_crc().map_err(fault)?;
            }
            let is_empty = matches!(batch, AnyBatch::V2(batch) if batch.records_count() == 0);
            if is_visible && !is_empty {
                let has_company = self.open.is_some()
                    || matches!(batches.peek(), Some(Ok((next, _))) if next.bytes().len() < TINY);
                let is_merged =
                    self.limits.merges_tiny && batch.bytes().len() < TINY && has_company;
                if is_merged || !self.pass(bytes, &batch, after)? {
                    DECOMPRESSOR.with_borrow_mut(|it| self.encode(&batch, after, it))?;
                }
            }
            self.cursor = after;
        }
        Ok(())
    }

    /// Adds `batch` as it is. Returns false if that is not possible.
    fn pass(&mut self, bytes: &Bytes, batch: &AnyBatch<'_>, after: Cursor) -> Result<bool, End> {
        let (AnyBatch::V2(batch), limits) = (batch, self.limits) else {
            return Ok(false);
        };
        let codec = batch.compression().map_err(fault)?;
        let is_allowed = limits.may_pass
            && batch.base_offset().0 >= self.from
            && limits.codec.is_none_or(|wanted| wanted == codec)
            && batch.records_count() <= limits.max_records
            && (batch.bytes().len() <= limits.max_bytes || batch.records_count() == 1);
        let prepared = is_allowed.then(|| PreparedBatch::new(&bytes.slice_ref(batch.bytes())));
        let Some(prepared) = prepared.flatten() else {
            return Ok(false);
        };
        self.close()?;
        if self.plan.batches.len() >= limits.max_batches {
            return Err(End::Full);
        }
        let run = Run {
            first: batch.base_offset().0,
            count: batch.records_count().into(),
        };
        self.plan.batches.push(prepared);
        self.plan.origins.push(Origin {
            runs: vec![run],
            after,
            max_timestamp: batch.max_timestamp(),
            is_passed_through: true,
        });
        self.plan.after = after;
        Ok(true)
    }

    /// Adds the records of `batch` one by one.
    fn encode(
        &mut self,
        batch: &AnyBatch<'_>,
        after: Cursor,
        decompressor: &mut Decompressor,
    ) -> Result<(), End> {
        self.check_room()?;
        let limits = self.limits;
        let codec = batch.header().compression().map_err(fault)?;
        let max_bytes = limits.max_bytes.min(limits.merged_bytes);
        for record in batch.checked_records(decompressor).map_err(fault)? {
            let record = record.map_err(fault)?;
            if record.offset.0 < self.from {
                continue;
            }
            if self.open.as_ref().is_some_and(|Open { builder, .. }| {
                builder.records_count() >= limits.max_records
                    || builder.size_in_bytes() + record.size_in_bytes + GROWTH > max_bytes
            }) {
                self.close()?;
                self.check_room()?;
            }
            let open = self.open.get_or_insert_default();
            if open.codec == Compression::None {
                open.codec = limits.codec.unwrap_or(codec);
            }
            open.add(&record);
            self.cursor = Cursor {
                next: record.offset.0.saturating_add(1).min(after.next),
                epoch: after.epoch,
            };
        }
        Ok(())
    }

    /// Fails if there is no open batch, and none may be opened.
    fn check_room(&self) -> Result<(), End> {
        let is_full = self.plan.batches.len() >= self.limits.max_batches || *self.budget == 0;
        if is_full && self.open.is_none() {
            return Err(End::Full);
        }
        Ok(())
    }

    /// Finishes the open batch, and moves the end of the plan to the cursor.
    fn close(&mut self) -> Result<(), End> {
        if let Some(open) = self.open.take() {
            *self.budget = self.budget.saturating_sub(open.builder.size_in_bytes());
            let builder = open
                .builder
                .compression(open.codec)
                .level(self.limits.level);
            let built = builder.build().map_err(fault).and_then(|mut bytes| {
                bytes.shrink_to_fit();
                PreparedBatch::new(&bytes.into()).ok_or_else(|| fault("the new batch is invalid"))
            });
            // After a failure, the records of the open batch are not part of the plan.
            self.plan
                .batches
                .push(built.inspect_err(|_| self.cursor = self.plan.after)?);
            self.plan.origins.push(Origin {
                runs: open.runs,
                after: self.cursor,
                max_timestamp: open.max_timestamp,
                is_passed_through: false,
            });
        }
        self.plan.after = self.cursor;
        Ok(())
    }
}

impl Open {
    fn add(&mut self, record: &RecordView<'_>) {
        let offset = Offset(self.builder.records_count().into());
        self.builder.append_view(&RecordView { offset, ..*record });
        self.max_timestamp = self.max_timestamp.max(record.timestamp);
        match self.runs.last_mut() {
            Some(run) if run.first.checked_add(run.count) == Some(record.offset.0) => {
                run.count += 1
            }
            _ => self.runs.push(Run {
                first: record.offset.0,
                count: 1,
            }),
        }
    }
}
