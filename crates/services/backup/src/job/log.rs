//! [`Log`]: fetches the batches of one partition.
//!
//! Every request has the topic id and the leader epoch from before the cut. So all batches come from the log whose bounds the
//! cut has read, or the request fails.

use std::time::Duration;

use bytes::Bytes;
use ottla_client::{
    ClientError, ClusterMetadata, Connector, ConsumerConfig, ErrorCode, Isolation, LeaderEpoch,
    TopicPartition,
    admin::OffsetQuery,
    relay::{BatchFetcher, FetchOutcome, PartitionReader},
};
use ottla_records::{AnyBatch, BatchHeader, any_batches};

use super::{Key, Round};
use crate::{
    Context, Error,
    state::{Anchor, Bounds},
};

pub(super) const FETCH_BYTES: i32 = 4 << 20;
/// The limit for each partition in a request for many.
pub(super) const PREFETCH_BYTES: i32 = 64 << 10;
/// A fetch from remote storage returns nothing until the broker has read the object.
const MAX_EMPTY_FETCHES: usize = 10;
const UNAVAILABLE: ClientError = ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE);

pub(super) fn fetcher(connector: &Connector, max_partition_fetch_bytes: i32) -> BatchFetcher {
    let config = ConsumerConfig {
        fetch_max_wait: Duration::ZERO,
        max_partition_fetch_bytes,
        ..ConsumerConfig::default()
    };
    BatchFetcher::new(connector.clone(), config)
}

/// Consecutive batches of a log with valid checksums and ascending offsets. There is at least one.
#[derive(Clone, Debug)]
pub(super) struct Fetched {
    from: i64,
    next_offset: i64,
    bytes: Bytes,
    pub(super) high_watermark: i64,
}

impl Fetched {
    /// `None` if `bytes` has no whole batch at or after the offset `from`.
    ///
    /// The checksum of a batch does not cover its offset, so a gap may be damage. If the last of several batches follows a gap,
    /// it is left for the next fetch, which also returns its successor.
    pub(super) fn parse(
        from: i64,
        bytes: &[u8],
        high_watermark: i64,
    ) -> Result<Option<Self>, ClientError> {
        let damaged = |reason: String| ClientError::Records(reason.into());
        let (mut next_offset, mut length, mut before_gap) = (0, 0, None);
        for batch in any_batches(bytes) {
            let batch = batch.and_then(|it| it.check_crc().map(|()| it));
            let batch = batch.map_err(|it| damaged(it.to_string()))?;
            let Anchor {
                base_offset,
                last_offset,
                ..
            } = BatchSummary::of(&batch).anchor;
            if !(next_offset..high_watermark).contains(&base_offset) {
                return Err(damaged(format!("the offset {base_offset} is out of order")));
            }
            before_gap =
                (from < next_offset && next_offset < base_offset).then_some((next_offset, length));
            (next_offset, length) = (last_offset.saturating_add(1), length + batch.bytes().len());
        }
        if let Some(confirmed) = before_gap.filter(|_| next_offset < high_watermark) {
            (next_offset, length) = confirmed;
        }
        Ok((next_offset > from).then(|| Self {
            from,
            next_offset,
            bytes: Bytes::copy_from_slice(&bytes[..length]),
            high_watermark,
        }))
    }

    fn of(from: i64, outcome: &FetchOutcome) -> Result<Option<Self>, ClientError> {
        let bytes = outcome.batches.as_ref().map_or(&[][..], |it| it.bytes());
        Self::parse(from, bytes, outcome.high_watermark.unwrap_or(i64::MAX))
    }

    /// The batches that end at or after `offset`.
    pub(super) fn batches_from(&self, offset: i64) -> impl Iterator<Item = AnyBatch<'_>> {
        let batches = any_batches(&self.bytes).map_while(Result::ok);
        batches.filter(move |it| it.header().last_offset().0 >= offset)
    }
}

/// The facts about one batch by which logs are compared.
#[derive(Clone, Copy, Debug)]
pub(super) struct BatchSummary {
    pub(super) anchor: Anchor,
    pub(super) size: usize,
    pub(super) max_timestamp: i64,
    /// Whether compaction may have changed it without lowering [`Anchor::records`]. An empty marker may lose its control flag.
    pub(super) may_be_rewritten: bool,
}

impl BatchSummary {
    /// A batch in a legacy format counts as one record at its last offset.
    pub(super) fn of(batch: &AnyBatch<'_>) -> Self {
        let header = batch.header();
        let current = match batch {
            AnyBatch::V2(batch) => Some(batch.header()),
            AnyBatch::Legacy(_) => None,
        };
        let last_offset = header.last_offset().0;
        Self {
            anchor: Anchor {
                base_offset: current.map_or(last_offset, |it| it.base_offset().0),
                last_offset,
                leader_epoch: current.map_or(-1, |it| it.partition_leader_epoch().0),
                crc: header.crc(),
                records: current.map_or(1, BatchHeader::records_count),
            },
            size: header.size_in_bytes(),
            max_timestamp: header.max_timestamp(),
            may_be_rewritten: current
                .is_none_or(|it| it.has_delete_horizon() || it.records_count() == 0),
        }
    }
}

/// A partition with its bounds at the cut.
pub(super) struct Log<'a> {
    pub(super) round: &'a Round<'a>,
    pub(super) metadata: &'a ClusterMetadata,
    pub(super) name: TopicPartition,
    pub(super) key: Key,
    pub(super) bounds: Bounds,
    /// The result of [`prefetch`]. An error is that of the whole request, which saves each partition its own timeout.
    pub(super) prefetched: Result<Option<Fetched>, Error>,
}

impl Log<'_> {
    fn reader(&self) -> Result<PartitionReader<'_>, Error> {
        self.prefetched.as_ref().map_err(Clone::clone)?;
        let (fetcher, id) = (&self.round.fetcher, Some(self.key.0));
        PartitionReader::new(fetcher, self.metadata, &self.name, id)
    }

    /// The prefetched batches, if they cover the offsets from `start` up to `end`.
    pub(super) fn cached(&self, start: i64, end: i64) -> Option<&Fetched> {
        let fetched = self.prefetched.as_ref().ok()?.as_ref();
        fetched.filter(|it| it.from <= start && end <= it.next_offset)
    }

    /// At least one batch at or after `offset`, which must lie within the bounds.
    pub(super) async fn read(&self, offset: i64, max_bytes: i32) -> Result<Fetched, Error> {
        if let Some(fetched) = self.cached(offset, offset + 1) {
            return Ok(fetched.clone());
        }
        let reader = self.reader()?;
        for _ in 0..MAX_EMPTY_FETCHES {
            let outcome = reader.fetch(offset, None, max_bytes).await?;
            if let Some(fetched) = Fetched::of(offset, &outcome).at(reader)? {
                return Ok(fetched);
            }
        }
        Err(UNAVAILABLE).at(reader)
    }

    /// The batch that has `offset`, or the next one if compaction has removed it.
    pub(super) async fn batch_at(&self, offset: i64) -> Result<BatchSummary, Error> {
        let fetched = self.read(offset, PREFETCH_BYTES).await?;
        let first = fetched.batches_from(offset).next();
        let first = first.as_ref().map(BatchSummary::of);
        first.ok_or(UNAVAILABLE).at(self.round.admin)
    }

    /// The last batch before the cut; `None` if the log is empty, or compaction has removed that batch.
    pub(super) async fn last_batch(&self) -> Result<Option<Anchor>, Error> {
        if self.bounds.start >= self.bounds.end {
            return Ok(None);
        }
        let found = self.batch_at(self.bounds.end - 1).await?.anchor;
        Ok((found.last_offset < self.bounds.end).then_some(found))
    }

    /// Whether the leader's epochs show that its log never had `anchor`.
    pub(super) async fn diverges_from(&self, anchor: Anchor) -> Result<bool, Error> {
        let reader = self.reader()?;
        let epoch = (anchor.leader_epoch >= 0).then_some(LeaderEpoch(anchor.leader_epoch));
        let outcome = reader.fetch(anchor.last_offset + 1, epoch, 1).await;
        match outcome {
            // The leader knows no such epoch.
            Err(error) if error.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE) => reader
                .fetch(anchor.last_offset + 1, None, 1)
                .await
                .map(|_| true),
            outcome => Ok(outcome?.divergence.is_some()),
        }
    }

    /// The first offset on the leader's disk.
    pub(super) async fn local_start(&self) -> Result<i64, Error> {
        self.prefetched.as_ref().map_err(Clone::clone)?;
        let query = [(self.name.clone(), OffsetQuery::EarliestLocal)];
        let admin = self.round.admin;
        let mut answers = admin
            .partition_offsets(&query, Isolation::ReadUncommitted)
            .await;
        let answer = answers.remove(&self.name).transpose().at(admin)?.flatten();
        Ok(answer.ok_or(UNAVAILABLE).at(admin)?.offset)
    }
}

/// Fetches a little of each log from the given offset, with one request to each leader. A partition that fails here is
/// fetched again on its own, which returns the error.
pub(super) async fn prefetch(wanted: Vec<(&mut Log<'_>, i64)>) {
    let (mut readers, mut slots) = (Vec::new(), Vec::new());
    for (log, offset) in wanted {
        let (fetcher, id) = (&log.round.prefetcher, Some(log.key.0));
        if let Ok(reader) = PartitionReader::new(fetcher, log.metadata, &log.name, id) {
            readers.push((reader, offset));
            slots.push((&mut log.prefetched, offset));
        }
    }
    let results = PartitionReader::fetch_each(&readers, i32::MAX).await;
    for ((slot, offset), result) in slots.into_iter().zip(results) {
        *slot = result.map(|outcome| Fetched::of(offset, &outcome.ok()?).ok()?);
    }
}
