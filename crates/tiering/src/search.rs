//! The search by timestamp for a [`SearchQuery`].

use std::ops::Range;

use ottla_records::{AnyBatch, AnyHeader, BatchError, Decompressor};
use ottla_types::{LeaderEpoch, Offset, WallMs};

use crate::{
    FoundRecord, RemoteSegment, SearchQuery, SegmentStore, StoreError,
    indexes::time_hint,
    scanner::{Batch, Scanner, damaged},
};

/// The size of the first read. With intact indexes, the record is usually within a few batches.
const FIRST_READ_BYTES: u64 = 64 << 10;

pub(crate) async fn search(
    store: &impl SegmentStore,
    query: &SearchQuery,
) -> Result<Option<FoundRecord>, StoreError> {
    for (segment, offsets) in &query.segments {
        if segment.max_timestamp < query.timestamp || offsets.is_empty() {
            continue;
        }
        let mut scanner = Scanner::new(store, segment, &[]);
        let result = search_segment(&mut scanner, segment, offsets, query.timestamp).await;
        // Damage that the search got around has no effect on its answer.
        if let (Some(found), _) = scanner.finish(result)? {
            return Ok(Some(found));
        }
    }
    Ok(None)
}

async fn search_segment<S: SegmentStore>(
    scanner: &mut Scanner<'_, S>,
    segment: &RemoteSegment,
    offsets: &Range<Offset>,
    timestamp: WallMs,
) -> Result<Option<FoundRecord>, StoreError> {
    let mut next = first_candidate(scanner, segment, offsets.start, timestamp).await?;
    while let Some(batch) = next {
        if batch.header.max_timestamp() >= timestamp.0 {
            let found = search_batch(&batch, offsets, timestamp)
                .map_err(|error| scanner.damaged_at(batch.position, error))?;
            if found.is_some() {
                return Ok(found);
            }
        }
        if batch.header.last_offset().next() >= offsets.end {
            break;
        }
        next = scanner.next().await?;
    }
    Ok(None)
}

/// A batch from `start` on, before which no record has `timestamp` or a later one.
async fn first_candidate<S: SegmentStore>(
    scanner: &mut Scanner<'_, S>,
    segment: &RemoteSegment,
    start: Offset,
    timestamp: WallMs,
) -> Result<Option<Batch>, StoreError> {
    let indexes = scanner.indexes().await?.unwrap_or_default();
    if let Some((largest, offset)) = time_hint(segment, &indexes.time, timestamp.0)
        && offset > start
    {
        let error = match scanner
            .seek(&indexes.offset, offset, FIRST_READ_BYTES)
            .await
        {
            Ok(Some(batch)) if batch.header.max_timestamp() == largest => return Ok(Some(batch)),
            Ok(_) => damaged(segment, "the time index has a wrong entry"),
            Err(error) => error,
        };
        scanner.tolerate(error)?;
    }
    scanner.seek(&indexes.offset, start, FIRST_READ_BYTES).await
}

fn search_batch(
    batch: &Batch,
    offsets: &Range<Offset>,
    timestamp: WallMs,
) -> Result<Option<FoundRecord>, BatchError> {
    let leader_epoch = match batch.header {
        AnyHeader::V2(header) => header.partition_leader_epoch(),
        AnyHeader::Legacy(_) => LeaderEpoch::NONE,
    };
    let mut decompressor = Decompressor::new();
    let (view, _) = AnyBatch::parse(&batch.bytes)?;
    for record in view.records(&mut decompressor)? {
        let record = record?;
        if record.timestamp >= timestamp.0 && offsets.contains(&record.offset) {
            return Ok(Some(FoundRecord {
                offset: record.offset,
                timestamp: WallMs(record.timestamp),
                leader_epoch,
            }));
        }
    }
    Ok(None)
}
