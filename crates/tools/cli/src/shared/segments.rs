//! Checks the objects of finished segments, and on request all their data.

use std::{collections::BTreeSet, fmt::Display, sync::Arc};

use futures_util::{StreamExt as _, stream};
use ottla_records::{AnyBatch, BatchError};
use ottla_tiering::{RemoteSegment, SegmentStore, StoreCause, StoreError, StoreErrorKind};
use ottla_types::{Offset, Saturate};

use crate::{io::Sink, print::progress};

/// The number of segments that are checked, or downloaded, at the same time.
const PARALLEL_CHECKS: usize = 16;
const PARALLEL_DOWNLOADS: usize = 4;
/// The number of unanswered checks in a row after which the others are given up. Each may take minutes.
const MAX_FAILURES: usize = 16;
const READ_BYTES: u64 = 4 << 20;
/// The largest batch that is verified, since a batch is held in memory.
const MAX_BATCH_BYTES: u64 = 128 << 20;
const OFFSET_ENTRY_BYTES: usize = 8;

#[derive(Debug, Default)]
pub(crate) struct Checks {
    pub(crate) is_data_verified: bool,
    /// The number and the size of the segments without a fault.
    pub(crate) passed: usize,
    pub(crate) passed_bytes: u64,
    pub(crate) failed: Vec<(Arc<RemoteSegment>, StoreError)>,
    /// The number of segments that were given up.
    pub(crate) untried: usize,
}

/// Whether `error` says something about the segment, as opposed to the store or this user's keys.
pub(crate) fn is_fault(error: &StoreError) -> bool {
    matches!(error.reason(), StoreCause::Missing | StoreCause::Damaged)
}

pub(crate) async fn check_all(
    store: &impl SegmentStore,
    segments: Vec<Arc<RemoteSegment>>,
    verifies_data: bool,
    err: &Sink,
) -> Checks {
    let mut checks = Checks {
        is_data_verified: verifies_data,
        untried: segments.len(),
        ..Checks::default()
    };
    let bar = progress::count(err, segments.len().saturate(), "segments");
    let check = async |segment: Arc<RemoteSegment>| {
        let mut result = store.check(&segment).await;
        if verifies_data && result.is_ok() {
            result = verify(store, &segment).await;
            store.forget(&segment);
        }
        (segment, result)
    };
    let parallel = if verifies_data {
        PARALLEL_DOWNLOADS
    } else {
        PARALLEL_CHECKS
    };
    let mut results = stream::iter(segments).map(check).buffered(parallel);
    let mut failures = 0;
    while failures < MAX_FAILURES
        && let Some((segment, result)) = results.next().await
    {
        bar.inc(1);
        checks.untried -= 1;
        let is_unanswered = result
            .as_ref()
            .is_err_and(|it| it.kind() == StoreErrorKind::Unavailable);
        failures = if is_unanswered { failures + 1 } else { 0 };
        match result {
            Ok(()) => {
                checks.passed += 1;
                checks.passed_bytes = checks.passed_bytes.saturating_add(segment.size);
            }
            Err(error) => checks.failed.push((segment, error)),
        }
    }
    bar.finish_and_clear();
    checks
}

fn damage(position: u64, problem: impl Display) -> StoreError {
    let text = format!("The data is damaged at byte {position}: {problem}");
    StoreError::new(StoreErrorKind::Corrupt, text)
}

/// Reads the whole segment, and compares its batches with their checksums, the catalogue and the offset index.
async fn verify(store: &impl SegmentStore, segment: &RemoteSegment) -> Result<(), StoreError> {
    let index = store.indexes(segment).await?.offset;
    let (entries, rest) = index.as_chunks::<OFFSET_ENTRY_BYTES>();
    if !rest.is_empty() {
        return Err(StoreError::new(
            StoreErrorKind::Corrupt,
            "The offset index ends within an entry",
        ));
    }
    let positions = entries
        .iter()
        .map(|&[_, _, _, _, a, b, c, d]| u64::from(u32::from_be_bytes([a, b, c, d])));
    let mut walk = Walk {
        segment,
        position: 0,
        next_offset: segment.start_offset,
        indexed: positions.filter(|it| *it > 0).collect(),
    };
    let (mut buffer, mut read) = (Vec::new(), 0);
    while read < segment.size {
        let end = segment.size.min(read + READ_BYTES);
        buffer.extend_from_slice(&store.read(segment, read..end, &[]).await?);
        read = end;
        let used = walk.advance(&buffer)?;
        buffer.drain(..used);
    }
    match walk.indexed.first() {
        _ if walk.position != segment.size => {
            Err(damage(walk.position, "the last batch is incomplete"))
        }
        Some(position) => Err(damage(
            *position,
            "the offset index points there, but no batch begins",
        )),
        None => Ok(()),
    }
}

/// The progress through the batches of a segment.
struct Walk<'a> {
    segment: &'a RemoteSegment,
    /// The position of the next batch, and the lowest offset that it may have.
    position: u64,
    next_offset: Offset,
    /// The positions in the offset index that no batch has matched yet.
    indexed: BTreeSet<u64>,
}

impl Walk<'_> {
    /// Checks the whole batches in `bytes`, which begin at `position`. Returns their size.
    fn advance(&mut self, bytes: &[u8]) -> Result<usize, StoreError> {
        let mut rest = bytes;
        while !rest.is_empty() {
            let (batch, after) = match AnyBatch::parse(rest) {
                Ok(parsed) => parsed,
                Err(BatchError::Truncated { needed, .. }) => {
                    self.check_size(needed.saturate())?;
                    break;
                }
                Err(error) => return Err(damage(self.position, error)),
            };
            self.check(&batch)?;
            rest = after;
        }
        Ok(bytes.len() - rest.len())
    }

    fn check_size(&self, size: u64) -> Result<(), StoreError> {
        if size > self.segment.size.saturating_sub(self.position) {
            return Err(damage(
                self.position,
                "the batch reaches past the end of the segment",
            ));
        }
        if size > MAX_BATCH_BYTES {
            let text = format!(
                "The batch at byte {} has {size} bytes, too many to verify",
                self.position
            );
            return Err(StoreError::new(StoreErrorKind::Local, text));
        }
        Ok(())
    }

    fn check(&mut self, batch: &AnyBatch<'_>) -> Result<(), StoreError> {
        batch
            .check_crc()
            .map_err(|error| damage(self.position, error))?;
        let last = batch.header().last_offset();
        // The checksum does not cover the offsets. The header of an old format has only the last one.
        let first = match batch {
            AnyBatch::V2(batch) => batch.base_offset(),
            AnyBatch::Legacy(_) => last,
        };
        let (lowest, highest) = (self.next_offset, self.segment.end_offset);
        if first < lowest || last > highest {
            let problem = format!(
                "offsets {} to {} are not within {} to {}",
                first.0, last.0, lowest.0, highest.0
            );
            return Err(damage(self.position, problem));
        }
        self.indexed.remove(&self.position);
        self.position += batch.bytes().len() as u64;
        self.next_offset = last.next();
        Ok(())
    }
}
