//! The records that a reader has fetched, but has not been given yet.

use std::{collections::VecDeque, ops::ControlFlow};

use ottla_client::{Decompressor, PartitionBatches, RecordView, TopicPartition};
use ottla_operations::records::Content;

use crate::{
    error::{Refusal, Result, refusal},
    limits::Limits,
};

/// The size of the records that are copied out of their batches at once. Compressed batches can hold a thousand times their size.
const UNPACKED_BYTES: usize = 512 << 10;

/// A record that has been copied out of its batch.
#[derive(Debug)]
pub(crate) struct Record {
    pub(crate) offset: i64,
    pub(crate) timestamp: i64,
    pub(crate) content: Content,
}

impl Record {
    fn of(view: &RecordView<'_>) -> Self {
        let owned = |bytes: Option<&[u8]>| bytes.map(<[u8]>::to_vec);
        let headers = view.headers.map(|it| (it.key.to_vec(), owned(it.value)));
        Self {
            offset: view.offset.0,
            timestamp: view.timestamp,
            content: Content::new(owned(view.key), owned(view.value), headers.collect()),
        }
    }
}

fn size_of_record(view: &RecordView<'_>) -> usize {
    let length = |bytes: Option<&[u8]>| bytes.map_or(0, <[u8]>::len);
    let headers = view.headers.map(|it| it.key.len() + length(it.value));
    length(view.key) + length(view.value) + headers.sum::<usize>()
}

/// The rest of one fetch of one partition.
#[derive(Debug)]
struct Fetched {
    partition: TopicPartition,
    records: VecDeque<Record>,
    /// `None` once all records have been copied out.
    batches: Option<PartitionBatches>,
    /// The offset from which `batches` have not been copied out.
    next_offset: i64,
}

impl Fetched {
    fn first_offset(&self) -> i64 {
        self.records
            .front()
            .map_or(self.next_offset, |it| it.offset)
    }

    /// Copies the next records out of the batches. A damaged batch, or a record above `limit`, is an error once the records before it
    /// are gone (H2).
    fn unpack(&mut self, limit: usize) -> Result<()> {
        let Some(batches) = &self.batches else {
            return Ok(());
        };
        let (mut bytes, mut excess) = (0, None);
        let outcome = batches.for_each(&mut Decompressor::new(), |consumed| {
            if bytes >= UNPACKED_BYTES {
                return ControlFlow::Break(());
            }
            if consumed.record.offset.0 >= self.next_offset {
                let size = size_of_record(&consumed.record);
                if size > limit {
                    excess = Some((consumed.record.offset.0, size));
                    return ControlFlow::Break(());
                }
                let record = Record::of(&consumed.record);
                bytes += record.content.weight();
                self.next_offset = record.offset.saturating_add(1);
                self.records.push_back(record);
            }
            ControlFlow::Continue(())
        });
        if let Some((offset, size)) = excess.filter(|_| self.records.is_empty()) {
            let refusal = refusal!(
                TOO_LARGE,
                "The record has {size} bytes, and the proxy reads at most {limit}"
            );
            return Err(refusal.at(&self.partition, offset));
        }
        match outcome {
            Ok(()) if bytes < UNPACKED_BYTES && excess.is_none() => self.batches = None,
            Err(error) if self.records.is_empty() => {
                return Err(Refusal::from(error).at(&self.partition, self.next_offset));
            }
            // The batches stay, so a later call meets the error again and returns it.
            Ok(()) | Err(_) => {}
        }
        Ok(())
    }
}

/// Fetched records, in the order in which they are given out. It is refilled only when it is empty.
#[derive(Debug)]
pub(crate) struct Feed {
    fetched: VecDeque<Fetched>,
    record_bytes: usize,
}

impl Feed {
    pub(crate) const fn new(limits: &Limits) -> Self {
        Self {
            fetched: VecDeque::new(),
            record_bytes: limits.record_bytes,
        }
    }

    pub(crate) fn extend(&mut self, fetched: impl IntoIterator<Item = PartitionBatches>) {
        self.fetched
            .extend(fetched.into_iter().map(|batches| Fetched {
                partition: batches.partition().clone(),
                records: VecDeque::new(),
                next_offset: batches.from(),
                batches: Some(batches),
            }));
    }

    /// The next record, which stays in the feed until [`Self::advance`].
    pub(crate) fn peek(&mut self) -> Result<Option<(&TopicPartition, &Record)>> {
        while let Some(fetched) = self.fetched.front_mut().filter(|it| it.records.is_empty()) {
            fetched.unpack(self.record_bytes)?;
            if fetched.records.is_empty() {
                self.fetched.pop_front();
            }
        }
        Ok(self
            .fetched
            .front()
            .and_then(|it| Some((&it.partition, it.records.front()?))))
    }

    pub(crate) fn advance(&mut self) {
        if let Some(fetched) = self.fetched.front_mut() {
            fetched.records.pop_front();
        }
        self.fetched
            .pop_front_if(|it| it.records.is_empty() && it.batches.is_none());
    }

    /// The first offset of each partition that has not been given out.
    pub(crate) fn first_offsets(&self) -> impl Iterator<Item = (&TopicPartition, i64)> {
        self.fetched
            .iter()
            .map(|it| (&it.partition, it.first_offset()))
    }

    /// Drops the records of a partition. The caller moves its position.
    pub(crate) fn forget(&mut self, partition: &TopicPartition) {
        self.fetched.retain(|it| it.partition != *partition);
    }
}
