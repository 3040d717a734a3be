//! The record batches that a consumer has fetched. They are decoded when the application reads
//! them.

use std::{
    collections::BTreeSet,
    ops::ControlFlow,
    sync::{Arc, OnceLock},
};

use bytes::Bytes;
use ottla_protocol::messages::fetch_response::PartitionData;
use ottla_records::{
    AnyBatch, BatchError, Decompressor, RecordView, TimestampType, any_batches,
    control::{ControlType, EndTxnMarker},
};
use ottla_types::{LeaderEpoch, Offset, ProducerId, TopicPartition};

use super::{ConsumerConfig, Isolation, Place};
use crate::{ClientError, Reply};

/// A record that a consumer has read, with properties of its batch.
#[derive(Clone, Copy, Debug)]
pub struct ConsumedRecord<'a> {
    /// The record.
    pub record: RecordView<'a>,
    /// The source of the timestamp; `None` for records in the oldest format, which has no
    /// timestamps.
    pub timestamp_type: Option<TimestampType>,
    /// Epoch of the leader that appended the record to its log, if the format has it.
    pub leader_epoch: Option<LeaderEpoch>,
}

/// The records of a partition that one fetch returned. [`for_each`](Self::for_each) reads them.
#[derive(Clone, Debug)]
pub struct PartitionBatches {
    pub(super) partition: TopicPartition,
    pub(super) bytes: Bytes,
    /// The offset that was requested. The first batch may begin before it.
    pub(super) from: i64,
    pub(super) isolation: Isolation,
    /// First offset and producer of the aborted transactions, ordered by offset.
    pub(super) aborted: Vec<(i64, ProducerId)>,
    /// Whether the checksums still have to be compared.
    pub(super) check_crcs: bool,
    /// The first offset that [`for_each`](Self::for_each) could not decode, for the consumer to return to.
    pub(super) failed_at: Arc<OnceLock<i64>>,
}

impl PartitionBatches {
    /// The records in `data`, a part of `reply`; `None` if there are none.
    pub(super) fn of(
        reply: &Reply,
        data: &PartitionData<'_>,
        partition: &TopicPartition,
        from: i64,
        config: &ConsumerConfig,
    ) -> Option<Self> {
        let bytes = data.records.as_ref()?.as_slice();
        let bytes = bytes.filter(|bytes| !bytes.is_empty())?;
        let mut aborted: Vec<_> = data
            .aborted_transactions
            .iter()
            .flatten()
            .map(|aborted| (aborted.first_offset, ProducerId(aborted.producer_id)))
            .collect();
        aborted.sort_unstable();
        Some(Self {
            partition: partition.clone(),
            bytes: reply.share(bytes),
            from,
            isolation: config.isolation,
            aborted,
            check_crcs: config.check_crcs,
            failed_at: Arc::default(),
        })
    }

    /// All records in `bytes`, whose checksums the caller compares.
    pub(crate) fn unfiltered(partition: TopicPartition, bytes: Bytes) -> Self {
        Self {
            partition,
            bytes,
            from: 0,
            isolation: Isolation::ReadUncommitted,
            aborted: Vec::new(),
            check_crcs: false,
            failed_at: Arc::default(),
        }
    }

    /// The batches as the broker sent them. The last one may be incomplete.
    #[must_use]
    pub const fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// Iterates over the complete batches, without decoding their records or comparing their
    /// checksums. Each comes with a flag that is false for control batches, and with
    /// [`Isolation::ReadCommitted`] for batches of aborted transactions. The iteration ends after an error.
    pub fn batches(&self) -> impl Iterator<Item = Result<(AnyBatch<'_>, bool), BatchError>> {
        let mut open = OpenAborts::new(&self.aborted);
        let mut decompressor = Decompressor::new();
        any_batches(&self.bytes).map(move |batch| {
            let batch = batch?;
            let is_aborted =
                self.isolation == Isolation::ReadCommitted && open.hides(&batch, &mut decompressor);
            Ok((batch, !is_aborted && !is_control(&batch)))
        })
    }

    /// The offset after the last complete batch.
    #[doc(hidden)]
    pub fn next_offset(&self) -> Option<i64> {
        let last = any_batches(&self.bytes).map_while(Result::ok).last()?;
        Some(last.header().last_offset().next().0)
    }

    /// The partition that the records are from.
    #[must_use]
    pub const fn partition(&self) -> &TopicPartition {
        &self.partition
    }

    /// The offset at which reading starts. There may be no record with exactly this offset.
    #[must_use]
    pub const fn from(&self) -> i64 {
        self.from
    }

    /// Drops the first corrupt batch and all after it. Returns the position after the last batch that is left, or
    /// `None` if there is no complete batch.
    ///
    /// # Errors
    /// [`ClientError::Records`] if the first batch is corrupt.
    pub(super) fn keep_intact(&mut self) -> Result<Option<Place>, ClientError> {
        let (mut end, mut length) = (None, 0);
        let checked = any_batches(&self.bytes).try_for_each(|batch| {
            let batch = batch.map_err(|error| self.corrupt(None, &error.to_string()))?;
            self.check_crc(&batch)?;
            let offset = batch.header().last_offset().next().0.max(self.from);
            end = Some(Place::new(offset, epoch_of(&batch)));
            length += batch.bytes().len();
            Ok(())
        });
        if let Err(error) = checked {
            if end.is_none_or(|end| end.offset == self.from) {
                return Err(error);
            }
            self.bytes.truncate(length);
        }
        self.check_crcs = false;
        Ok(end)
    }

    fn check_crc(&self, batch: &AnyBatch<'_>) -> Result<(), ClientError> {
        if !self.check_crcs {
            return Ok(());
        }
        let last = batch.header().last_offset();
        batch
            .check_crc()
            .map_err(|error| self.corrupt(Some(last), &error.to_string()))
    }

    /// Calls `each` for every record, in order, until it returns `ControlFlow::Break`. Compressed
    /// batches are decompressed with `decompressor`, which a program keeps for all its calls.
    ///
    /// # Errors
    /// [`ClientError::Records`] if a batch is corrupt. If the batches are from a consumer's last poll, its position
    /// returns to the first record that was not read.
    pub fn for_each(
        &self,
        decompressor: &mut Decompressor,
        mut each: impl FnMut(ConsumedRecord<'_>) -> ControlFlow<()>,
    ) -> Result<(), ClientError> {
        let mut next = self.from;
        let decoded = self.decode(decompressor, |consumed| {
            next = consumed.record.offset.next().0;
            each(consumed)
        });
        if decoded.is_err() {
            self.failed_at.get_or_init(|| next);
        }
        decoded
    }

    fn decode(
        &self,
        decompressor: &mut Decompressor,
        mut each: impl FnMut(ConsumedRecord<'_>) -> ControlFlow<()>,
    ) -> Result<(), ClientError> {
        for batch in self.batches() {
            let (batch, is_visible) =
                batch.map_err(|error| self.corrupt(None, &error.to_string()))?;
            let last = batch.header().last_offset();
            self.check_crc(&batch)?;
            if !is_visible {
                continue;
            }
            let timestamp_type = batch.header().timestamp_type();
            let leader_epoch = epoch_of(&batch);
            let records = batch
                .records(decompressor)
                .map_err(|error| self.corrupt(Some(last), &error.to_string()))?;
            for record in records {
                let record =
                    record.map_err(|error| self.corrupt(Some(last), &error.to_string()))?;
                // A position beyond the batch would skip the records of other batches.
                if let AnyBatch::V2(batch) = &batch
                    && !(batch.base_offset()..=last).contains(&record.offset)
                {
                    let text = format!("it has a record with the offset {}", record.offset);
                    return Err(self.corrupt(Some(last), &text));
                }
                if record.offset.0 < self.from {
                    continue;
                }
                let consumed = ConsumedRecord {
                    record,
                    timestamp_type,
                    leader_epoch,
                };
                if each(consumed).is_break() {
                    return Ok(());
                }
            }
        }
        Ok(())
    }

    fn corrupt(&self, at: Option<Offset>, text: &str) -> ClientError {
        let partition = &self.partition;
        let text = match at {
            Some(offset) => format!(
                "Record batch for partition {partition} at offset {offset} is invalid, cause: {text}"
            ),
            None => format!("Record batch for partition {partition} is invalid, cause: {text}"),
        };
        ClientError::Records(text.into())
    }
}

fn epoch_of(batch: &AnyBatch<'_>) -> Option<LeaderEpoch> {
    match batch {
        AnyBatch::V2(batch) => {
            Some(batch.partition_leader_epoch()).filter(|epoch| *epoch != LeaderEpoch::NONE)
        }
        AnyBatch::Legacy(_) => None,
    }
}

fn is_control(batch: &AnyBatch<'_>) -> bool {
    matches!(batch, AnyBatch::V2(batch) if batch.is_control())
}

/// The producers whose aborted transactions have begun, but not ended, at the current batch.
struct OpenAborts<'a> {
    /// The aborted transactions that begin after the current batch.
    ahead: std::slice::Iter<'a, (i64, ProducerId)>,
    open: BTreeSet<ProducerId>,
}

impl<'a> OpenAborts<'a> {
    fn new(aborted: &'a [(i64, ProducerId)]) -> Self {
        Self {
            ahead: aborted.iter(),
            open: BTreeSet::new(),
        }
    }

    /// Advances to `batch`, and says whether it belongs to an aborted transaction.
    fn hides(&mut self, batch: &AnyBatch<'_>, decompressor: &mut Decompressor) -> bool {
        let AnyBatch::V2(batch) = batch else {
            return false;
        };
        let last = batch.last_offset().0;
        while let Some((first, producer)) = self.ahead.as_slice().first()
            && *first <= last
        {
            self.open.insert(*producer);
            self.ahead.next();
        }
        let producer = batch.producer_id();
        if batch.is_control() {
            let marker = batch
                .records(decompressor)
                .ok()
                .and_then(|mut records| records.next()?.ok())
                .and_then(|record| EndTxnMarker::parse(record.key?, record.value?));
            if marker.is_some_and(|marker| marker.control_type() == ControlType::Abort) {
                self.open.remove(&producer);
            }
            return false;
        }
        batch.is_transactional() && self.open.contains(&producer)
    }
}

#[cfg(test)]
mod tests {
    use ottla_records::{BatchBuilder, RecordDraft, recompute_crc};

    use super::*;

    #[test]
    fn a_record_with_an_offset_outside_its_batch_is_an_error() {
        let mut builder = BatchBuilder::new();
        builder.append_at(Offset(0), &RecordDraft::default());
        builder.append_at(Offset(100), &RecordDraft::default());
        let mut bytes = builder.build().unwrap();
        // The header's last offset delta.
        bytes[26] = 1;
        let (header, payload) = bytes.split_first_chunk_mut().unwrap();
        recompute_crc(header, payload);
        let batches = PartitionBatches::unfiltered(TopicPartition::new("t", 0), bytes.into());
        let mut offsets = Vec::new();
        let read = batches.for_each(&mut Decompressor::new(), |it| {
            offsets.push(it.record.offset.0);
            ControlFlow::Continue(())
        });
        assert!(read.unwrap_err().to_string().contains("offset 100"));
        assert_eq!(offsets, [0]);
    }
}
