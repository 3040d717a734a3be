//! The functions that the fuzz targets `remote_metadata` and `remote_segment` run.

use std::sync::Arc;

use bytes::Bytes;
use ottla_records::any_batches;
use ottla_tiering::{
    Catalogue, FetchQuery, History, MemorySegments, RemoteSegment, SearchQuery, SegmentIndexes,
    SegmentState, StoreCall, StoreErrorKind, StoreOutcome, StoreRequest, read_leader_epochs,
    retained_start, started_record,
};
use ottla_types::{Offset, PartitionIndex, Uuid, WallMs};

/// Takes a part that has its length in the byte before it.
fn part<'a>(data: &mut &'a [u8]) -> &'a [u8] {
    let length = data.split_off_first().map_or(0, |length| *length);
    let (part, rest) = data.split_at(data.len().min(length.into()));
    *data = rest;
    part
}

/// The input is a sequence of record values, each after a byte with its length.
pub(crate) fn remote_metadata(mut data: &[u8]) {
    let mut catalogue = Catalogue::default();
    while !data.is_empty() {
        if let Ok(Some(change)) = catalogue.apply(part(&mut data)) {
            let log = catalogue.partition(change.topic_id, change.partition);
            let state = log.and_then(|log| log.state(change.id));
            assert_eq!(state.unwrap_or(SegmentState::DeleteFinished), change.state);
        }
    }
    for ((topic_id, partition), log) in catalogue.partitions() {
        assert!(!log.is_empty());
        for (segment, _) in log.segments() {
            let mut copy = Catalogue::default();
            copy.apply(&started_record(segment).unwrap()).unwrap();
            let copied = copy.partition(topic_id, partition).unwrap();
            assert_eq!(copied.segment(segment.id).unwrap().0, segment);

            let history = History::new(segment.epochs.clone(), Offset(i64::MAX));
            let Some(first) = log.first_from(&history, Offset(i64::MIN)) else {
                continue;
            };
            let spans: Vec<_> = log.chain(&history, first.offsets.start).collect();
            assert_eq!(spans[0], first);
            assert!(spans.is_sorted_by(|a, b| a.offsets.end == b.offsets.start));
            let start = retained_start(&spans, 1, 1, 1, WallMs(i64::MAX));
            assert!(start <= spans.last().map(|span| span.offsets.end));
        }
    }
}

/// The input is an offset and a size limit of one byte each, the five index files with a length byte each, and a segment.
pub(crate) fn remote_segment(data: &[u8]) {
    let Some((&[offset, max_bytes], mut data)) = data.split_first_chunk() else {
        return;
    };
    let mut indexes = SegmentIndexes::default();
    for file in [
        &mut indexes.offset,
        &mut indexes.time,
        &mut indexes.transaction,
        &mut indexes.producer_snapshot,
        &mut indexes.leader_epochs,
    ] {
        *file = Bytes::copy_from_slice(part(&mut data));
    }
    if let Ok(epochs) = read_leader_epochs(&indexes.leader_epochs) {
        assert!(epochs.is_sorted());
    }
    let mut segment = RemoteSegment::new("t".into(), Uuid::ZERO, PartitionIndex(0), Uuid::ZERO);
    segment.end_offset = Offset(255);
    segment.max_timestamp = WallMs(i64::MAX);
    segment.size = data.len().try_into().unwrap();
    let store = MemorySegments::new();
    store.insert(&segment, Bytes::copy_from_slice(data), indexes);

    let (segment, start, end) = (Arc::new(segment), Offset(offset.into()), Offset(256));
    let max_bytes = usize::from(max_bytes) * 8;
    let mut fetch = FetchQuery::new(Arc::clone(&segment), start, end, max_bytes);
    fetch.abort_sources.push((Arc::clone(&segment), end));
    let mut search = SearchQuery::new(WallMs(i64::from(offset) * 10));
    search.segments.push((segment, Offset(0)..end));
    for request in [StoreRequest::Fetch(fetch), StoreRequest::Search(search)] {
        match store.answer(&StoreCall::new(0, request)).result {
            Ok(StoreOutcome::Fetched(fetched)) => {
                let mut batches = any_batches(&fetched.records);
                let mut next = start;
                for (number, batch) in batches.by_ref().map(Result::unwrap).enumerate() {
                    batch.check_crc().unwrap();
                    assert!(batch.header().last_offset() >= next);
                    assert!(number == 0 || fetched.records.len() <= max_bytes);
                    next = batch.header().last_offset().next();
                }
                assert!(batches.rest().is_empty());
                assert_eq!(fetched.next_offset, if next == start { end } else { next });
            }
            Ok(StoreOutcome::Found(found)) => {
                assert!(found.is_none_or(|found| found.timestamp.0 >= i64::from(offset) * 10));
            }
            Ok(other) => panic!("{other:?}"),
            Err(error) => assert_eq!(error.kind(), StoreErrorKind::Corrupt),
        }
    }
}
