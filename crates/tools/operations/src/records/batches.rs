//! Decodes fetched batches, and finds the outcome of each record's transaction.

use std::{collections::BTreeSet, ops::ControlFlow};

use ottla_records::{AnyBatch, BatchError, Decompressor, control::ControlType};

use super::record::{Borrowed, Transaction};

/// The most that one batch may decompress to.
pub(super) const MAX_BATCH_BYTES: usize = 32 << 20;
/// The most headers in a record. An empty header takes 2 bytes in a batch, but 48 in memory.
const MAX_HEADERS: u32 = 100_000;

/// Follows the transactions through the batches of one response.
pub(super) struct Transactions<'a> {
    /// The aborted transactions that begin after the current batch.
    ahead: &'a [(i64, i64)],
    aborting: BTreeSet<i64>,
    is_stable: bool,
}

impl<'a> Transactions<'a> {
    pub(super) const fn new(aborted: &'a [(i64, i64)], is_stable: bool) -> Self {
        Self {
            ahead: aborted,
            aborting: BTreeSet::new(),
            is_stable,
        }
    }

    /// The outcome for the records of `batch`; `None` for a control batch. Call it for each batch,
    /// in order.
    pub(super) fn outcome(
        &mut self,
        batch: &AnyBatch<'_>,
        decompressor: &mut Decompressor,
    ) -> Result<Option<Transaction>, BatchError> {
        let AnyBatch::V2(batch) = batch else {
            return Ok(Some(Transaction::None));
        };
        while let [(first, producer), rest @ ..] = self.ahead
            && *first <= batch.last_offset().0
        {
            self.aborting.insert(*producer);
            self.ahead = rest;
        }
        let producer = batch.producer_id().0;
        if batch.is_control() {
            let marker = batch.records(decompressor)?.next().transpose()?;
            if marker.and_then(|it| ControlType::parse(it.key?)) == Some(ControlType::Abort) {
                self.aborting.remove(&producer);
            }
            return Ok(None);
        }
        Ok(Some(if !batch.is_transactional() {
            Transaction::None
        } else if !self.is_stable {
            Transaction::Undecided
        } else if self.aborting.contains(&producer) {
            Transaction::Aborted
        } else {
            Transaction::Committed
        }))
    }
}

/// Calls `each` for the records of `batch` until it breaks. The error says why the rest of the batch
/// cannot be read.
pub(super) fn for_each(
    batch: &AnyBatch<'_>,
    transaction: Transaction,
    decompressor: &mut Decompressor,
    mut each: impl FnMut(Borrowed<'_>) -> ControlFlow<()>,
) -> Result<ControlFlow<()>, String> {
    let text = |error: BatchError| error.to_string();
    batch.check_crc().map_err(text)?;
    let timestamp_type = batch.header().timestamp_type();
    for view in batch.records(decompressor).map_err(text)? {
        let view = view.map_err(text)?;
        if view.headers.count_left() > MAX_HEADERS {
            return Err(format!("a record has more than {MAX_HEADERS} headers"));
        }
        let record = Borrowed {
            view,
            timestamp_type,
            transaction,
        };
        if each(record).is_break() {
            return Ok(ControlFlow::Break(()));
        }
    }
    Ok(ControlFlow::Continue(()))
}
