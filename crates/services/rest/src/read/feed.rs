//! The records that a reader has fetched, but has not been given yet.

use std::{collections::VecDeque, ops::ControlFlow};

use ottla_client::{Decompressor, PartitionBatches, RecordView, TopicPartition};
use ottla_operations::records::Content;

use crate::{
    call::Call,
    error::{Refusal, Result, refusal},
    limits::{Claim, Limits},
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
    /// are gone (H2). Returns whether the batches have no further records.
    fn unpack(&mut self, limit: usize) -> Result<bool> {
        let Some(batches) = &self.batches else {
            return Ok(true);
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
            Ok(()) => Ok(bytes < UNPACKED_BYTES && excess.is_none()),
            Err(error) if self.records.is_empty() => {
                Err(Refusal::from(error).at(&self.partition, self.next_offset))
            }
            // The batches stay, so a later call meets the error again and returns it.
            Err(_) => Ok(false),
        }
    }
}

/// Fetched records, in the order in which they are given out. It is refilled only when it is empty.
#[derive(Debug)]
pub(crate) struct Feed {
    fetched: VecDeque<Fetched>,
    record_bytes: usize,
    /// The memory of the records that have been copied out. The batches count towards the limit for fetches.
    claim: Claim,
}

impl Feed {
    pub(crate) fn new(call: &Call<'_>) -> Result<Self> {
        Ok(Self {
            fetched: VecDeque::new(),
            record_bytes: call.shared.limits.record_bytes,
            claim: call.response_claim()?,
        })
    }

    /// Whether other readers may soon lack memory, so that one which is not read from should give its records up.
    pub(crate) fn is_memory_scarce(&self, limits: &Limits) -> bool {
        limits.fetched_bytes.is_scarce() || self.claim.is_scarce()
    }

    /// Drops all records. The caller moves the positions back.
    pub(crate) fn clear(&mut self) {
        self.fetched.clear();
        self.claim.clear();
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
            let first = fetched.next_offset;
            let is_done = fetched.unpack(self.record_bytes)?;
            if let Err(refusal) = self
                .claim
                .resize(fetched.records.iter().map(|it| it.content.weight()).sum())
            {
                (fetched.records, fetched.next_offset) = (VecDeque::new(), first);
                return Err(refusal);
            }
            if is_done {
                fetched.batches = None;
            }
            if fetched.records.is_empty() {
                self.fetched.pop_front();
            }
        }
        if self.fetched.is_empty() {
            self.claim.clear();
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
