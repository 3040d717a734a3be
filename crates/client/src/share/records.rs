//! The records that a share consumer has acquired.
//!
//! Brokers send whole batches, and list the offsets that the member has acquired. Some records in
//! the batches are not acquired, and some acquired offsets have no record: transaction markers, and
//! the gaps that compaction leaves.

use std::ops::ControlFlow;

use bytes::Bytes;
use ottla_records::{AnyBatch, Decompressor, any_batches};
use ottla_types::{Saturate, TopicPartition, Uuid};

use crate::{ClientError, ConsumedRecord, PartitionBatches};

/// Consecutive offsets with the same delivery count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Run {
    pub(super) first: i64,
    pub(super) last: i64,
    pub(super) delivery_count: i16,
}

impl Run {
    pub(super) fn len(self) -> usize {
        let len: usize = self.last.abs_diff(self.first).saturate();
        len.saturating_add(1)
    }
}

/// A record that a share consumer has acquired.
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct ShareRecord<'a> {
    /// The record, with properties of its batch.
    pub consumed: ConsumedRecord<'a>,
    /// How often the record has been delivered to the group, including this time.
    pub delivery_count: i16,
}

/// The records of a partition that one poll returned. [`for_each`](Self::for_each) reads them.
#[derive(Clone, Debug)]
pub struct ShareRecords {
    batches: PartitionBatches,
    topic_id: Uuid,
    /// The acquired offsets that have a record, in ascending order.
    pub(super) runs: Vec<Run>,
}

impl ShareRecords {
    /// No records yet of those in `bytes`.
    pub(super) fn new(partition: TopicPartition, topic_id: Uuid, bytes: Bytes) -> Self {
        Self {
            batches: PartitionBatches::unfiltered(partition, bytes),
            topic_id,
            runs: Vec::new(),
        }
    }

    /// The partition that the records are from.
    #[must_use]
    pub const fn partition(&self) -> &TopicPartition {
        self.batches.partition()
    }

    /// Id of the partition's topic.
    #[must_use]
    pub const fn topic_id(&self) -> Uuid {
        self.topic_id
    }

    /// The number of records.
    #[must_use]
    pub fn count(&self) -> usize {
        self.runs.iter().map(|run| run.len()).sum()
    }

    /// The offsets of the records, in ascending order.
    pub fn offsets(&self) -> impl Iterator<Item = i64> {
        self.runs.iter().flat_map(|run| run.first..=run.last)
    }

    /// Calls `each` for every record, in order, until it returns `ControlFlow::Break`. Compressed
    /// batches are decompressed with `decompressor`, which a program keeps for all its calls.
    ///
    /// # Errors
    /// [`ClientError::Records`] if a batch is corrupt. With implicit acknowledgement, close the
    /// consumer then: another poll would accept the unread records.
    pub fn for_each(
        &self,
        decompressor: &mut Decompressor,
        mut each: impl FnMut(ShareRecord<'_>) -> ControlFlow<()>,
    ) -> Result<(), ClientError> {
        let mut runs = self.runs.iter().peekable();
        self.batches.for_each(decompressor, |consumed| {
            let offset = consumed.record.offset.0;
            while runs.next_if(|run| run.last < offset).is_some() {}
            match runs.peek() {
                None => ControlFlow::Break(()),
                Some(run) if offset < run.first => ControlFlow::Continue(()),
                Some(run) => each(ShareRecord {
                    consumed,
                    delivery_count: run.delivery_count,
                }),
            }
        })
    }

    /// Selects the records at the `acquired` offsets. Returns the acquired offsets without a record.
    pub(super) fn select(
        &mut self,
        acquired: &[Run],
        check_crcs: bool,
        decompressor: &mut Decompressor,
    ) -> Result<Vec<Run>, ClientError> {
        let present = self.present(check_crcs, decompressor).map_err(|cause| {
            let partition = self.partition();
            let text = format!("Record batch for partition {partition} is invalid, cause: {cause}");
            ClientError::Records(text.into())
        })?;
        let (runs, gaps) = split(acquired, &present);
        self.runs = runs;
        Ok(gaps)
    }

    /// The first and last offsets of the ranges that hold records. Only batches with gaps are
    /// decoded.
    fn present(
        &self,
        check_crcs: bool,
        decompressor: &mut Decompressor,
    ) -> Result<Vec<(i64, i64)>, ottla_records::BatchError> {
        let mut present: Vec<(i64, i64)> = Vec::new();
        let mut add = |first: i64, last: i64| match present.last_mut() {
            Some((_, end)) if first <= end.saturating_add(1) => *end = last.max(*end),
            _ => present.push((first, last)),
        };
        for batch in any_batches(self.batches.bytes()) {
            let batch = batch?;
            if check_crcs {
                batch.check_crc()?;
            }
            if let AnyBatch::V2(view) = &batch {
                if view.is_control() {
                    continue;
                }
                let count = view.records_count();
                // The size bounds the memory that a false count can claim.
                let is_plausible = (1..=view.bytes().len().saturate()).contains(&count);
                if is_plausible && count - 1 == view.last_offset_delta() {
                    add(view.base_offset().0, view.last_offset().0);
                    continue;
                }
            }
            for record in batch.records(decompressor)? {
                let offset = record?.offset.0;
                add(offset, offset);
            }
        }
        Ok(present)
    }
}

/// Divides `acquired` into the parts within the ranges `present` and the parts outside them.
fn split(acquired: &[Run], present: &[(i64, i64)]) -> (Vec<Run>, Vec<Run>) {
    let (mut records, mut gaps) = (Vec::new(), Vec::new());
    let mut present = present.iter().peekable();
    let mut next = 0;
    for run in acquired {
        next = run.first.max(next);
        while next <= run.last && next < i64::MAX {
            while present.next_if(|(_, last)| *last < next).is_some() {}
            let (list, last) = match present.peek() {
                Some((first, last)) if *first <= next => (&mut records, *last),
                Some((first, _)) => (&mut gaps, first - 1),
                None => (&mut gaps, run.last),
            };
            let last = last.min(run.last);
            list.push(Run {
                first: next,
                last,
                ..*run
            });
            next = last.saturating_add(1);
        }
    }
    (records, gaps)
}

#[cfg(test)]
mod tests {
    use ottla_records::{BatchBuilder, RecordDraft};
    use ottla_types::Offset;

    use super::*;

    fn run(first: i64, last: i64, delivery_count: i16) -> Run {
        Run {
            first,
            last,
            delivery_count,
        }
    }

    fn batch(offsets: &[i64]) -> Vec<u8> {
        let mut builder = BatchBuilder::new().base_offset(Offset(offsets[0]));
        for offset in offsets {
            builder.append_at(Offset(*offset), &RecordDraft::default());
        }
        builder.build().expect("builds")
    }

    fn records(bytes: Vec<u8>) -> ShareRecords {
        ShareRecords::new(TopicPartition::new("t", 0), Uuid::ZERO, bytes.into())
    }

    #[test]
    fn only_acquired_records_are_read_and_missing_ones_are_gaps() {
        let mut records = records([batch(&[0, 1, 2]), batch(&[4, 7, 8])].concat());
        let mut decompressor = Decompressor::new();
        let acquired = [run(1, 4, 2), run(6, 7, 1), run(9, 10, 1)];
        let gaps = records.select(&acquired, true, &mut decompressor);
        assert_eq!(
            gaps.expect("valid"),
            [run(3, 3, 2), run(6, 6, 1), run(9, 10, 1)]
        );
        let mut seen = Vec::new();
        let read = records.for_each(&mut decompressor, |record| {
            seen.push((record.consumed.record.offset.0, record.delivery_count));
            ControlFlow::Continue(())
        });
        read.expect("valid");
        assert_eq!(seen, [(1, 2), (2, 2), (4, 2), (7, 1)]);
        assert_eq!(records.count(), 4);
    }

    #[test]
    fn a_wrong_checksum_selects_nothing() {
        let mut bytes = batch(&[0, 1]);
        *bytes.last_mut().expect("not empty") ^= 1;
        let mut records = records(bytes);
        let selected = records.select(&[run(0, 1, 1)], true, &mut Decompressor::new());
        assert!(matches!(selected, Err(ClientError::Records(_))));
        assert_eq!(records.count(), 0);
    }
}
