//! Finds out whether the offsets that a source has beyond a fork hold only aborted transactions, which are no loss.
//!
//! A source that returns after a `--stop` aborts the transactions that were open, so its logs grow although no producer runs.

use std::{collections::BTreeMap, ops::Range, time::Duration};

use ottla_client::{
    Admin, ConsumerConfig, ErrorCode, Isolation, TopicPartition,
    relay::{BatchFetcher, PartitionReader},
};
use ottla_records::{AnyBatch, BatchView};
use ottla_types::LeaderEpoch;
use tracing::debug;

use super::Excess;
use crate::{Context as _, Failure, copy::may_stand_in};

/// The most bytes of one fetch. The first record usually decides, so a larger response would be wasted.
const FETCH_BYTES: i32 = 64 << 10;

/// The result of reading a partition from the offset `start`.
#[derive(Clone, Copy)]
struct Scan {
    start: i64,
    /// The offsets from `start` up to here hold only aborted records and abort markers.
    aborted_end: i64,
    /// Whether the scan has stopped for good, at a committed record, a commit marker, or a gap that may have had one.
    is_final: bool,
    /// Whether the source has deleted the offset `aborted_end`.
    is_deleted: bool,
}

/// The kind of records at some offsets.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Outcome {
    Aborted,
    /// Some are committed, are in an open transaction, or cannot be read now.
    Other,
    /// The source has deleted some before they were read.
    Unknown,
}

/// The aborted offsets that a link has found so far in each partition of its source, so that it reads no offset twice.
#[derive(Default)]
pub(crate) struct Aborted {
    /// The client of the source, once there are offsets to read.
    pub(crate) fetcher: Option<BatchFetcher>,
    scans: BTreeMap<(TopicPartition, LeaderEpoch), Scan>,
}

impl Aborted {
    /// Reads `offsets` of the partition, as far as that is needed.
    pub(super) async fn outcome(
        &mut self,
        source: &Admin,
        excess: &Excess,
        offsets: Range<i64>,
    ) -> Outcome {
        let unread = Scan {
            start: offsets.start,
            aborted_end: offsets.start,
            is_final: false,
            is_deleted: false,
        };
        let key = (excess.partition.clone(), excess.epoch);
        let scan = self.scans.entry(key).or_insert(unread);
        if scan.start != offsets.start || scan.aborted_end > offsets.end {
            *scan = unread;
        }
        if !scan.is_final && scan.aborted_end < offsets.end {
            let fetcher = self.fetcher.get_or_insert_with(|| fetcher(source));
            let partition = &excess.partition;
            if let Err(failure) = scan.advance(fetcher, partition, offsets.end).await {
                scan.is_deleted = failure.code() == Some(ErrorCode::OFFSET_OUT_OF_RANGE);
                debug!(
                    "Cannot read the late offsets of {partition}, so they count as records: {failure}"
                );
            }
        }
        match scan.aborted_end >= offsets.end {
            true => Outcome::Aborted,
            false if scan.is_deleted => Outcome::Unknown,
            false => Outcome::Other,
        }
    }
}

impl Scan {
    /// Reads up to `end`, an open transaction, or the first offset that is not aborted.
    async fn advance(
        &mut self,
        fetcher: &BatchFetcher,
        partition: &TopicPartition,
        end: i64,
    ) -> Result<(), Failure> {
        let topics = std::slice::from_ref(&partition.topic);
        let metadata = fetcher.metadata(topics).await.at(fetcher.endpoint())?;
        let reader = PartitionReader::new(fetcher, &metadata, partition, None)?;
        self.is_deleted = false;
        while self.aborted_end < end {
            let before = self.aborted_end;
            let fetched = reader.fetch(before, None, FETCH_BYTES).await?.batches;
            for batch in fetched.iter().flat_map(|it| it.batches()) {
                let (batch, is_visible) = batch.context("read a batch")?;
                match batch {
                    AnyBatch::V2(it)
                        if it.base_offset().0 <= self.aborted_end
                            && is_aborted(&it, is_visible) =>
                    {
                        self.aborted_end = it.last_offset().next().0.clamp(before, end);
                    }
                    _ => {
                        self.is_final = true;
                        return Ok(());
                    }
                }
            }
            if self.aborted_end == before {
                break;
            }
        }
        Ok(())
    }
}

/// Whether a batch is an abort marker or has aborted records. A marker without a producer stands in for records that the source has lost.
fn is_aborted(batch: &BatchView<'_>, is_visible: bool) -> bool {
    let is_aborted = match batch.is_control() {
        true => may_stand_in(batch),
        false => batch.is_transactional() && !is_visible,
    };
    is_aborted && batch.has_producer_id() && batch.check_crc().is_ok()
}

fn fetcher(source: &Admin) -> BatchFetcher {
    let config = ConsumerConfig {
        isolation: Isolation::ReadCommitted,
        fetch_max_wait: Duration::ZERO,
        ..ConsumerConfig::default()
    };
    BatchFetcher::new(source.cluster().connector().clone(), config)
}
