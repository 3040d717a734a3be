//! The search by timestamp for a [`SearchQuery`].

use std::{cmp::Reverse, ops::Range};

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
    if query.finds_largest {
        return search_largest(store, query).await;
    }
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

async fn search_largest(
    store: &impl SegmentStore,
    query: &SearchQuery,
) -> Result<Option<FoundRecord>, StoreError> {
    let mut best: Option<FoundRecord> = None;
    for (segment, offsets) in &query.segments {
        let least = best.map_or(Some(query.timestamp.0), |it| it.timestamp.0.checked_add(1));
        let least = least.filter(|it| *it <= segment.max_timestamp.0 && !offsets.is_empty());
        if let Some(least) = least {
            let mut scanner = Scanner::new(store, segment, &[]);
            let result = largest_in_segment(&mut scanner, segment, offsets, WallMs(least)).await;
            best = scanner.finish(result)?.0.or(best);
        }
    }
    Ok(best)
}

/// The first of the records with the largest timestamp, if that is at least `least`.
async fn largest_in_segment<S: SegmentStore>(
    scanner: &mut Scanner<'_, S>,
    segment: &RemoteSegment,
    offsets: &Range<Offset>,
    least: WallMs,
) -> Result<Option<FoundRecord>, StoreError> {
    let mut best = search_segment(scanner, segment, offsets, segment.max_timestamp).await?;
    if best.is_some() {
        return Ok(best);
    }
    // The segment's largest timestamp belongs to a record outside `offsets`.
    let mut next = first_candidate(scanner, segment, offsets.start, least).await?;
    while let Some(batch) = next {
        if batch.header.max_timestamp() >= least.0 {
            let records = records_of(&batch, offsets, least)
                .map_err(|error| scanner.damaged_at(batch.position, error))?;
            let all = best.into_iter().chain(records);
            best = all.min_by_key(|it| Reverse(it.timestamp));
        }
        if batch.header.last_offset().next() >= offsets.end {
            break;
        }
        next = scanner.next().await?;
    }
    Ok(best)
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
            let found = records_of(&batch, offsets, timestamp)
                .map_err(|error| scanner.damaged_at(batch.position, error))?;
            if let Some(first) = found.first() {
                return Ok(Some(*first));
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

/// The records within `offsets` whose timestamp is at least `timestamp`, and larger than those before them.
fn records_of(
    batch: &Batch,
    offsets: &Range<Offset>,
    timestamp: WallMs,
) -> Result<Vec<FoundRecord>, BatchError> {
    let leader_epoch = match batch.header {
        AnyHeader::V2(header) => header.partition_leader_epoch(),
        AnyHeader::Legacy(_) => LeaderEpoch::NONE,
    };
    let mut decompressor = Decompressor::new();
    let (view, _) = AnyBatch::parse(&batch.bytes)?;
    let mut found: Vec<FoundRecord> = Vec::new();
    for record in view.timestamps(&mut decompressor)? {
        let (offset, time) = record?;
        let is_larger = found.last().is_none_or(|it| time > it.timestamp.0);
        if is_larger && time >= timestamp.0 && offsets.contains(&offset) {
            found.push(FoundRecord {
                offset,
                timestamp: WallMs(time),
                leader_epoch,
            });
        }
    }
    Ok(found)
}
