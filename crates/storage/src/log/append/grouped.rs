//! Appending several batches with as few writes as possible.
//!
//! The outcome of each batch is the same as if it were appended alone, except that a failed write fails
//! all batches in it.
//!
//! A run is a number of consecutive batches that share a write. None of them may depend on another one
//! being written. So a run ends before a batch
//!
//! - that would need a new segment: whether it does is decided again once the run is written;
//! - that repeats a batch of the run: only written batches are answered as duplicates;
//! - that belongs to a transaction: its verification guard is checked against what was written.

use std::io::IoSlice;

use ottla_records::{
    BatchHeader, BatchView, HEADER_LEN, TimestampType, control::EndTxnMarker, recompute_crc,
    set_max_timestamp, stamp, validate::ValidatedBatch,
};
use ottla_types::{LeaderEpoch, Now, Offset};
use parking_lot::MutexGuard;

use super::{Appended, PlacedBatch};
use crate::log::{
    Log, Writer,
    error::AppendError,
    producers::{AppendOrigin, Change, verification::Verification},
    roll::AppendSummary,
};

/// Appends batches of producers one after the other, and collects the outcomes.
pub(in crate::log) struct GroupAppend<'a> {
    log: &'a Log,
    writer: MutexGuard<'a, Writer>,
    now: Now,
    epoch: LeaderEpoch,
    run: SharedWrite<'a>,
    /// For each batch of the run its index in `outcomes`.
    unwritten: Vec<usize>,
    outcomes: Vec<Result<Appended, AppendError>>,
}

/// Batches with their offsets, to be written with one call.
#[derive(Default)]
pub(in crate::log) struct SharedWrite<'a> {
    drafts: Vec<BatchDraft<'a>>,
    placed: Vec<PlacedBatch>,
    incoming: Option<AppendSummary>,
    change: Change,
}

/// A batch that is about to be appended.
pub(in crate::log) struct BatchDraft<'a> {
    header: [u8; HEADER_LEN],
    fields: BatchHeader,
    payload: &'a [u8],
    marker: Option<EndTxnMarker>,
}

impl<'a> GroupAppend<'a> {
    pub(in crate::log) fn new(log: &'a Log, now: Now, epoch: LeaderEpoch) -> Self {
        Self {
            log,
            writer: log.lock_writer_unchecked(),
            now,
            epoch,
            run: SharedWrite::default(),
            unwritten: Vec::new(),
            outcomes: Vec::new(),
        }
    }

    /// Appends a batch.
    pub(in crate::log) fn add(&mut self, draft: BatchDraft<'a>, verification: Verification) {
        let outcome = self.plan(draft, verification);
        self.outcomes.push(outcome);
    }

    /// Writes the last run. Returns the outcome of each batch, in order.
    pub(in crate::log) fn finish(mut self) -> Vec<Result<Appended, AppendError>> {
        self.write();
        let Self {
            log,
            writer,
            mut outcomes,
            ..
        } = self;
        let flush_messages = writer.config.flush_messages;
        drop(writer);
        if let Err(error) = log.flush_if_many(flush_messages) {
            for outcome in outcomes.iter_mut().filter(|outcome| outcome.is_ok()) {
                *outcome = Err(error.clone().into());
            }
        }
        outcomes
    }

    /// Adds a batch to the run. Its outcome holds if the run is written.
    fn plan(
        &mut self,
        mut draft: BatchDraft<'a>,
        verification: Verification,
    ) -> Result<Appended, AppendError> {
        draft.set_append_time(&self.writer, self.now)?;
        if !self.joins(&draft) {
            self.write();
        }
        self.log.status.check_open()?;
        if let Some(batch) = self.log.duplicate_of(&self.run.change, &draft.fields) {
            return Ok(Appended::from(batch).timed(&self.writer));
        }
        self.log.check_transaction(&draft.fields, verification)?;
        let appended = self
            .run
            .push(self.log, draft, self.epoch, AppendOrigin::Client)?;
        self.unwritten.push(self.outcomes.len());
        Ok(appended.timed(&self.writer))
    }

    /// Whether a batch can share the write of the run. Every batch can share that of an empty run.
    fn joins(&self, draft: &BatchDraft<'_>) -> bool {
        let Some(incoming) = self.run.incoming else {
            return true;
        };
        let end = self.run.end(self.log);
        let together = incoming.with(&PlacedBatch::at(end, &draft.fields, self.epoch));
        together.batches <= SHARED_WRITE_BATCHES_MAX
            && !draft.fields.is_transactional()
            && !self.run.change.repeats(&draft.fields)
            && self.log.has_room(&self.writer, self.now, &together)
    }

    fn write(&mut self) {
        if self.unwritten.is_empty() {
            return;
        }
        let written = self.run.write(self.log, &mut self.writer, self.now);
        for index in self.unwritten.drain(..) {
            if let Err(error) = &written
                && let Some(outcome) = self.outcomes.get_mut(index)
            {
                *outcome = Err(error.clone());
            }
        }
    }
}

impl<'a> SharedWrite<'a> {
    /// The offset of the next batch.
    fn end(&self, log: &Log) -> Offset {
        self.placed
            .last()
            .map_or_else(|| log.log_end_offset(), |last| last.last.next())
    }

    /// Adds a batch at the end. A refused batch leaves the run unchanged.
    pub(in crate::log) fn push(
        &mut self,
        log: &Log,
        mut draft: BatchDraft<'a>,
        epoch: LeaderEpoch,
        origin: AppendOrigin,
    ) -> Result<Appended, AppendError> {
        let placed = PlacedBatch::at(self.end(log), &draft.fields, epoch);
        stamp(&mut draft.header, placed.first, epoch);
        draft.fields = BatchHeader::parse(&draft.header).map_err(AppendError::Corrupt)?;
        log.plan(&mut self.change, &draft.fields, draft.marker, origin)?;
        let alone = AppendSummary::alone(&placed);
        self.incoming = Some(self.incoming.map_or(alone, |run| run.with(&placed)));
        self.placed.push(placed);
        self.drafts.push(draft);
        Ok(alone.appended())
    }

    /// Writes the whole run or nothing, and empties it.
    pub(in crate::log) fn write(
        &mut self,
        log: &Log,
        writer: &mut Writer,
        now: Now,
    ) -> Result<Appended, AppendError> {
        let change = std::mem::take(&mut self.change);
        let mut parts = Vec::with_capacity(self.drafts.len() * 2);
        for draft in &self.drafts {
            parts.push(IoSlice::new(&draft.header));
            parts.push(IoSlice::new(draft.payload));
        }
        let written = log.write(writer, now, &parts, &self.placed, change);
        if written.is_ok() {
            for draft in &self.drafts {
                if draft.fields.is_transactional() {
                    log.producers
                        .verifications
                        .lock()
                        .end(draft.fields.producer_id());
                }
            }
        }
        self.drafts.clear();
        self.placed.clear();
        self.incoming = None;
        Ok(written?.timed(writer))
    }
}

impl<'a> BatchDraft<'a> {
    /// A batch from a producer that was validated.
    pub(in crate::log) fn of(batch: &'a ValidatedBatch<'_>) -> Self {
        Self {
            header: *batch.header_bytes(),
            fields: *batch.header(),
            payload: batch.payload(),
            marker: None,
        }
    }

    /// A batch that this broker built.
    pub(super) fn of_view(batch: &BatchView<'a>, marker: Option<EndTxnMarker>) -> Self {
        Self {
            header: batch.header().encode(),
            fields: *batch.header(),
            payload: batch.payload(),
            marker,
        }
    }

    /// Stamps the batch with the time of the append, if the settings ask for that and validation has not done it:
    /// the broker has built the batch, or the settings have changed since.
    pub(super) fn set_append_time(&mut self, writer: &Writer, now: Now) -> Result<(), AppendError> {
        if writer.config.timestamp_type == TimestampType::LogAppendTime
            && self.fields.timestamp_type() == TimestampType::CreateTime
        {
            set_max_timestamp(&mut self.header, TimestampType::LogAppendTime, now.wall.0);
            recompute_crc(&mut self.header, self.payload);
            self.fields = BatchHeader::parse(&self.header).map_err(AppendError::Corrupt)?;
        }
        Ok(())
    }
}

/// The most batches in a write: as many as a connection has requests in flight, by default.
const SHARED_WRITE_BATCHES_MAX: usize = 64;
