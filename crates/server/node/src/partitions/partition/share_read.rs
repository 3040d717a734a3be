//! Reads for share groups, which need to know where each batch lies.

use std::{collections::BTreeSet, ops::Range};

use bytes::Bytes;
use ottla_records::{
    AnyBatch, BatchError, BatchView, Decompressor, any_batches, control::EndTxnMarker,
};
use ottla_shares::LogBatch;
use ottla_storage::broker::{AbortedTransaction, FetchRead};
use ottla_types::{ErrorCode, Mono, Offset, ProducerId};
use tracing::warn;

use super::{Partition, ReadBound};

/// Batches of a log.
#[derive(Debug)]
pub(crate) struct SharedRead {
    pub(crate) data: Bytes,
    /// Each batch, and its place in `data`.
    pub(crate) batches: Vec<(LogBatch, Range<usize>)>,
}

impl Partition {
    /// Reads from the batch with the record at `offset` on: at least one batch, if there is any.
    pub(crate) fn read_shared(
        &self,
        now: Mono,
        offset: Offset,
        max_bytes: usize,
        bound: ReadBound,
    ) -> Result<SharedRead, ErrorCode> {
        let log = self.log();
        let _request = log.begin_request()?;
        let mut wanted = FetchRead::new(offset, max_bytes, self.visible_end(bound));
        (wanted.is_committed, wanted.now) = (bound == ReadBound::LastStable, Some(now));
        let read = log.read_checked(&wanted);
        // The segment may have left the disk during the read, with its transaction index.
        if wanted.is_committed && self.is_remote(offset) {
            return Err(ErrorCode::OFFSET_OUT_OF_RANGE);
        }
        let (data, aborted) = read.map_err(|error| self.code_at(offset, &error))?;
        self.index_batches(offset, data, aborted)
    }

    /// Finds the batches in `data`, which was read at `offset`, and marks those of aborted transactions.
    pub(crate) fn index_batches(
        &self,
        offset: Offset,
        data: Bytes,
        mut aborted: Vec<AbortedTransaction>,
    ) -> Result<SharedRead, ErrorCode> {
        aborted.sort_unstable_by_key(|aborted| aborted.first_offset);
        let mut aborted = aborted.into_iter().peekable();
        let mut open: BTreeSet<ProducerId> = BTreeSet::new();
        let (mut found, mut position) = (Vec::new(), 0);
        let mut decompressor = Decompressor::new();
        let corrupt = |error: BatchError| {
            self.log().repair().suspect(offset);
            warn!(
                "A share group cannot read {} at offset {offset}: {error}",
                self.name()
            );
            ErrorCode::CORRUPT_MESSAGE
        };
        for batch in any_batches(&data) {
            let batch = batch.map_err(corrupt)?;
            let last_offset = batch.header().last_offset();
            while let Some(begun) = aborted.next_if(|it| it.first_offset <= last_offset) {
                open.insert(begun.producer_id);
            }
            let mut is_aborted = false;
            if let AnyBatch::V2(batch) = &batch {
                let header = batch.header();
                if header.is_control() && is_abort(batch).map_err(corrupt)? {
                    open.remove(&header.producer_id());
                }
                is_aborted = header.is_transactional() && open.contains(&header.producer_id());
            }
            let next = position + batch.bytes().len();
            let batch = LogBatch {
                first_offset: batch.base_offset(&mut decompressor).map_err(corrupt)?,
                last_offset,
                is_aborted,
            };
            found.push((batch, position..next));
            position = next;
        }
        Ok(SharedRead {
            data,
            batches: found,
        })
    }
}

fn is_abort(batch: &BatchView<'_>) -> Result<bool, BatchError> {
    let mut decompressor = Decompressor::new();
    let record = batch.records(&mut decompressor)?.next().transpose()?;
    let marker = record.and_then(|record| EndTxnMarker::parse(record.key?, record.value?));
    Ok(marker.is_some_and(|marker| !marker.committed))
}
