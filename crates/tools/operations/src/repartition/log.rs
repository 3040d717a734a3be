//! [`Log`]: reads the committed records of one topic, through changes of its leaders.

use std::{cell::RefCell, ops::ControlFlow, sync::Arc, time::Duration};

use ottla_client::{
    Admin, ClientError, ClusterMetadata, Compression, ConsumedRecord, ConsumerConfig, Decompressor,
    ErrorCode, Isolation, LeaderEpoch, OffsetSpec, PartitionBatches, TopicPartition,
    relay::{
        BatchFetcher, Context as _, Failure, FetchOutcome, PartitionReader, writer::patiently,
    },
};
use ottla_records::AnyBatch;
use ottla_types::{Saturate, TopicId};

use super::{Result, index_of, spoiled, topics::Topic};

/// The most bytes of one fetch.
const FETCH_BYTES: usize = 1 << 20;

/// A place in a partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Place {
    pub(super) offset: i64,
    /// The leader epoch of the batch before the offset. With it, the leader tells whether its log still has that batch.
    pub(super) epoch: Option<i32>,
}

/// Consecutive batches of one partition.
#[derive(Debug, Default)]
pub(super) struct Slice {
    pub(super) partition: u32,
    pub(super) from: i64,
    pub(super) to: Place,
    /// The stored size, including aborted records.
    pub(super) bytes: usize,
    /// The codec of the first compressed batch.
    pub(super) codec: Option<Compression>,
    fetched: Vec<PartitionBatches>,
}

impl Slice {
    /// Calls `each` for the committed records, in order.
    pub(super) fn for_each(
        &self,
        decompressor: &mut Decompressor,
        mut each: impl FnMut(&ConsumedRecord<'_>),
    ) -> Result<()> {
        for batches in &self.fetched {
            let visit = |consumed: ConsumedRecord<'_>| {
                if consumed.record.offset.0 >= self.to.offset {
                    return ControlFlow::Break(());
                }
                each(&consumed);
                ControlFlow::Continue(())
            };
            batches.for_each(decompressor, visit).map_err(Failure::of)?;
        }
        Ok(())
    }

    /// Takes batches until the slice reaches the offset `end` or has `limit` bytes.
    fn extend(&mut self, batches: PartitionBatches, end: i64, limit: usize) -> Result<()> {
        for batch in batches.batches() {
            let (batch, _) = batch.context(format_args!("read {}", batches.partition()))?;
            if self.to.offset >= end || self.bytes >= limit {
                break;
            }
            let header = batch.header();
            self.bytes += batch.bytes().len();
            self.codec = (self.codec).or_else(|| {
                let codec = header.compression().ok();
                codec.filter(|it| *it != Compression::None)
            });
            self.to.offset = header.last_offset().next().0.max(self.to.offset);
            self.to.epoch = match batch {
                AnyBatch::V2(batch) => Some(batch.partition_leader_epoch().0).filter(|it| *it >= 0),
                AnyBatch::Legacy(_) => None,
            };
        }
        self.fetched.push(batches);
        Ok(())
    }
}

/// The reader of one topic. It never reads another topic of the same name.
#[derive(Debug)]
pub(super) struct Log<'a> {
    admin: &'a Admin,
    fetcher: BatchFetcher,
    id: TopicId,
    partitions: Vec<TopicPartition>,
    metadata: RefCell<Option<Arc<ClusterMetadata>>>,
}

impl<'a> Log<'a> {
    pub(super) fn new(admin: &'a Admin, topic: &Topic) -> Self {
        let config = ConsumerConfig {
            isolation: Isolation::ReadCommitted,
            fetch_max_wait: Duration::ZERO,
            max_partition_fetch_bytes: FETCH_BYTES.saturate(),
            ..ConsumerConfig::default()
        };
        Self {
            admin,
            fetcher: BatchFetcher::new(admin.cluster().connector().clone(), config),
            id: topic.id,
            partitions: topic.all_partitions(),
            metadata: RefCell::new(None),
        }
    }

    pub(super) fn partition(&self, index: u32) -> Result<&TopicPartition> {
        let found = self.partitions.get(index_of(index));
        found.ok_or_else(|| spoiled(format_args!("The topic has no partition {index}.")))
    }

    /// An offset of each partition.
    pub(super) async fn offsets(&self, spec: OffsetSpec, isolation: Isolation) -> Result<Vec<i64>> {
        let action = format!("read the offsets of {}", self.partition(0)?.topic);
        let found = self.admin.list_offsets(&self.partitions, spec, isolation);
        let found = found.await.context(&action)?;
        let each = self.partitions.iter().map(|it| found.get(it).copied());
        let all: Option<Vec<i64>> = each.collect();
        all.ok_or(ClientError::Disconnected).context(&action)
    }

    pub(super) async fn starts(&self) -> Result<Vec<i64>> {
        self.offsets(OffsetSpec::Earliest, Isolation::ReadUncommitted)
            .await
    }

    /// The offsets before which no transaction is open.
    pub(super) async fn ends(&self) -> Result<Vec<i64>> {
        self.offsets(OffsetSpec::Latest, Isolation::ReadCommitted)
            .await
    }

    /// The ends, and a partition with an open transaction, if there is one.
    pub(super) async fn ends_and_transaction(&self) -> Result<(Vec<i64>, Option<&TopicPartition>)> {
        let written = self.offsets(OffsetSpec::Latest, Isolation::ReadUncommitted);
        let (written, ends) = (written.await?, self.ends().await?);
        let mut each = self.partitions.iter().zip(written.iter().zip(&ends));
        let open = each.find(|(_, (written, end))| written > end);
        let open = open.map(|it| it.0);
        Ok((ends, open))
    }

    /// The fewest batches from `from` that reach the offset `end` or have `limit` bytes. The result does not depend on
    /// the replica or its segments, so that a plan and a copy divide a partition in the same way. If retention has
    /// deleted the records at `from`, the slice begins at the log start.
    pub(super) async fn read(
        &self,
        partition: u32,
        from: Place,
        end: i64,
        limit: usize,
    ) -> Result<Slice> {
        let mut slice = Slice {
            partition,
            from: from.offset,
            to: from,
            ..Slice::default()
        };
        while slice.to.offset < end && slice.bytes < limit {
            let max_bytes = FETCH_BYTES.min(limit - slice.bytes);
            match self.fetch(partition, slice.to, Some(max_bytes)).await? {
                Fetched::Batches(batches) => slice.extend(batches, end, limit)?,
                Fetched::StartsAt(offset) => {
                    slice.to = Place {
                        offset,
                        epoch: None,
                    };
                }
                Fetched::Nothing => {}
            }
        }
        Ok(slice)
    }

    /// Fails if the partition no longer has the records that were read up to `place`.
    pub(super) async fn confirm(&self, partition: u32, place: Place) -> Result<()> {
        self.fetch(partition, place, None).await.map(drop)
    }

    /// Without `max_bytes`, the fetch need not return a batch.
    async fn fetch(&self, index: u32, at: Place, max_bytes: Option<usize>) -> Result<Fetched> {
        let partition = self.partition(index)?;
        let attempt = async || {
            let fetched = self.fetch_once(partition, at, max_bytes).await;
            if fetched.is_err() {
                self.metadata.take();
            }
            fetched
        };
        let fetched = patiently().run(Failure::is_transient, attempt).await;
        let fetched = fetched.context(format_args!("read {partition} at offset {}", at.offset))?;
        fetched.ok_or_else(|| {
            spoiled(format_args!(
                "{partition} has lost records before offset {} since they were read, as after an unclean election.",
                at.offset
            ))
        })
    }

    /// `None` if the log was truncated below `at`.
    async fn fetch_once(
        &self,
        partition: &TopicPartition,
        at: Place,
        max_bytes: Option<usize>,
    ) -> Result<Option<Fetched>> {
        let known = self.metadata.borrow().clone();
        let metadata = match known {
            Some(known) => known,
            None => {
                let names = [Arc::clone(&partition.topic)];
                self.fetcher.metadata(&names).await.map_err(Failure::of)?
            }
        };
        self.metadata.replace(Some(Arc::clone(&metadata)));
        let reader = PartitionReader::new(&self.fetcher, &metadata, partition, Some(self.id))?;
        let size = max_bytes.unwrap_or(1).saturate();
        match reader
            .fetch(at.offset, at.epoch.map(LeaderEpoch), size)
            .await
        {
            Ok(outcome) if outcome.divergence.is_some() => Ok(None),
            Ok(_) if max_bytes.is_none() => Ok(Some(Fetched::Nothing)),
            Ok(FetchOutcome {
                batches: Some(batches),
                ..
            }) if batches.next_offset() > Some(at.offset) => Ok(Some(Fetched::Batches(batches))),
            // The high watermark of a new leader lags.
            Ok(_) => Err(Failure::of(ClientError::api(
                ErrorCode::OFFSET_NOT_AVAILABLE,
            ))),
            Err(failure) if failure.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE) => {
                let start = reader.offset(OffsetSpec::Earliest).await?;
                Ok(start.filter(|it| *it > at.offset).map(Fetched::StartsAt))
            }
            Err(failure) => Err(failure),
        }
    }
}

enum Fetched {
    Batches(PartitionBatches),
    StartsAt(i64),
    Nothing,
}
