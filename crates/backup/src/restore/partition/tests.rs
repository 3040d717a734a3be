//! Plans of partitions in a directory bucket.
#![allow(
    clippy::single_range_in_vec_init,
    reason = "lists of ranges are compared"
)]

use bytes::Bytes;
use ottla_objects::{ObjectKind, ObjectName};
use ottla_records::{BatchBuilder, ProducerEpoch, ProducerId, RecordDraft};
use ottla_tiering::{RemoteSegment, SegmentIndexes, SegmentStore as _};
use ottla_types::{LeaderEpoch, Offset, PartitionIndex, WallMs};

use super::*;
use crate::{
    BackupId,
    restore::{
        batches::{abort_marker, restored_producer},
        inventory::Inventory,
    },
    testing::{self, batch, id},
};

const UPLOADED_AT: i64 = 10_000;

struct Log {
    _directory: tempfile::TempDir,
    source: Source,
}

impl Log {
    fn new() -> Self {
        let directory = tempfile::TempDir::new().unwrap();
        let (bucket, segments) = testing::store(&directory);
        Self {
            _directory: directory,
            source: Source { bucket, segments },
        }
    }

    /// Uploads a segment with a batch for each offset. `history` is the leader's epochs from the log start on.
    async fn upload(
        &self,
        number: u8,
        offsets: Range<i64>,
        history: &[(i32, i64)],
    ) -> RemoteSegment {
        let records = Vec::from_iter(offsets.map(|it| (it, it)));
        self.upload_records(number, &records, history).await
    }

    async fn upload_records(
        &self,
        number: u8,
        records: &[(i64, i64)],
        history: &[(i32, i64)],
    ) -> RemoteSegment {
        let data = Bytes::from_iter(records.chunks(1).flat_map(batch));
        let mut segment = RemoteSegment::new("t".into(), id(1), PartitionIndex(0), id(number));
        let start = records[0].0;
        segment.start_offset = Offset(start);
        segment.end_offset = Offset(records.last().unwrap().0);
        segment.max_timestamp = WallMs(records.iter().map(|it| it.1).max().unwrap());
        segment.started_at = WallMs(UPLOADED_AT + i64::from(number));
        segment.size = data.len() as u64;
        let first = history.iter().rposition(|it| it.1 <= start).unwrap_or(0);
        let own = history[first..].iter();
        segment.epochs = Vec::from_iter(own.map(|it| (LeaderEpoch(it.0), Offset(it.1.max(start)))));
        let lines = String::from_iter(history.iter().map(|it| format!("{} {}\n", it.0, it.1)));
        let mut indexes = SegmentIndexes::default();
        indexes.leader_epochs = format!("0\n{}\n{lines}", history.len()).into();
        let copy = self
            .source
            .segments
            .copy(&segment, Arc::new(data), &indexes);
        copy.await.unwrap();
        segment
    }

    async fn remove(&self, segment: &RemoteSegment, kind: ObjectKind) {
        let key = ObjectName::of(segment, kind).to_string();
        self.source.bucket.delete(&key).await.unwrap();
    }

    async fn plan(&self, facts: Facts<'_>) -> PartitionPlan {
        let inventory = Inventory::read(&self.source).await.unwrap();
        let uploads = inventory.topics.get(&id(1)).map(|it| &it.partitions[&0]);
        let facts = Facts { uploads, ..facts };
        PartitionPlan::make(&self.source, &facts).await.unwrap()
    }
}

fn bounded(start: i64, end: i64, leader_epoch: i32) -> Facts<'static> {
    Facts {
        bounds: Some(Bounds {
            start,
            end,
            leader_epoch,
        }),
        ..Facts::default()
    }
}

/// The number of each piece's segment, and its offsets.
fn spans(plan: &PartitionPlan) -> Vec<(u8, Range<i64>)> {
    let span = |piece: &Piece| match &piece.object {
        Object::Segment(segment) => (segment.id.0[0], piece.offsets.clone()),
        Object::Chunk(..) => (0, piece.offsets.clone()),
    };
    plan.pieces.iter().map(span).collect()
}

#[tokio::test]
async fn the_history_after_an_unclean_election_wins_over_a_longer_one() {
    let log = Log::new();
    log.upload(1, 0..10, &[(0, 0)]).await;
    log.upload(2, 10..30, &[(0, 0)]).await;
    log.upload(3, 30..40, &[(0, 0), (1, 35)]).await;
    let plan = log.plan(bounded(0, 15, 2)).await;
    assert_eq!(spans(&plan), [(1, 0..10), (2, 10..15)]);
    assert!(plan.notes[0].contains("unclean"));

    let last = log.upload(4, 18..25, &[(0, 0), (2, 15)]).await;
    let plan = log.plan(Facts::default()).await;
    assert_eq!(spans(&plan), [(1, 0..10), (2, 10..15), (4, 18..25)]);
    assert_eq!(plan.missing, [15..18]);

    log.upload(5, 12..18, &[(0, 0), (2, 15)]).await;
    let plan = log.plan(Facts::default()).await;
    let whole = [(1, 0..10), (2, 10..15), (5, 15..18), (4, 18..25)];
    assert_eq!((spans(&plan), plan.missing), (whole.to_vec(), vec![]));

    log.remove(&last, ObjectKind::Indexes).await;
    let plan = log.plan(Facts::default()).await;
    assert_eq!(
        (spans(&plan), plan.missing),
        (whole[..3].to_vec(), vec![18..25])
    );
}

#[tokio::test]
async fn every_kind_of_loss_is_named() {
    let log = Log::new();
    assert_eq!(log.plan(Facts::default()).await.damage.len(), 1);
    let empty = log.plan(bounded(3, 9, 0)).await;
    assert_eq!((empty.missing, empty.offsets), (vec![3..9], 9..9));

    let mut segments = Vec::new();
    for number in 1..=6 {
        let start = i64::from(number) * 10;
        segments.push(log.upload(number, start..start + 10, &[(0, 0)]).await);
    }
    log.remove(&segments[1], ObjectKind::Log).await;
    let key = ObjectName::of(&segments[3], ObjectKind::Manifest).to_string();
    log.source.bucket.put(&key, "{".into()).await.unwrap();
    log.remove(&segments[5], ObjectKind::Manifest).await;
    let plan = log.plan(Facts::default()).await;
    assert_eq!(plan.missing, [0..10, 20..30, 40..50]);
    assert_eq!(plan.damage.len(), 3, "{:?}", plan.damage);
    assert!(plan.has_unknown_loss);

    let skipping = Facts {
        skipped_segments: &[id(3)],
        ..bounded(0, 75, 0)
    };
    let skipping = log.plan(skipping).await;
    assert_eq!(skipping.missing, [0..10, 20..50, 60..75]);
    assert_eq!(skipping.identity, plan.identity);
}

#[tokio::test]
async fn deleted_records_stay_deleted() {
    let log = Log::new();
    log.upload(1, 0..10, &[(0, 0)]).await;
    log.upload(2, 10..20, &[(0, 4)]).await;
    for (facts, start) in [(Facts::default(), 4), (bounded(13, 20, 0), 13)] {
        let plan = log.plan(facts).await;
        assert_eq!((plan.offsets, plan.missing), (start..20, vec![]));
        assert!(plan.notes[0].contains("had been deleted"));
    }
}

#[tokio::test]
async fn a_resumed_plan_ignores_later_uploads() {
    let log = Log::new();
    log.upload(1, 0..10, &[(0, 0)]).await;
    let first = log.plan(Facts::default()).await;
    log.upload(2, 10..20, &[(0, 0)]).await;
    assert_ne!(log.plan(Facts::default()).await.identity, first.identity);
    let resumed = Facts {
        last_upload: Some(first.last_upload),
        ..Facts::default()
    };
    assert_eq!(log.plan(resumed).await.identity, first.identity);
}

#[tokio::test]
async fn a_point_in_time_cuts_at_the_first_later_record_that_may_have_been_written_later() {
    let log = Log::new();
    let future = UPLOADED_AT * 9;
    let history = [(0, 0)];
    log.upload_records(1, &[(0, 10), (1, future), (2, 12)], &history)
        .await;
    log.upload_records(2, &[(3, 13), (4, 50), (5, 14), (6, future)], &history)
        .await;
    for (until, end_before, end, remark) in [
        (20, None, 1, "3 records after it"),
        (20, Some(2), 4, "1 records after it"),
        (UPLOADED_AT + 1, None, 6, "later timestamp."),
    ] {
        let facts = Facts {
            until: Some(until),
            before: end_before.map(|end| 0..end),
            ..bounded(0, 9, 0)
        };
        let plan = log.plan(facts).await;
        assert_eq!((plan.offsets, plan.missing), (0..end, vec![]));
        assert!(plan.notes[0].contains(remark), "{:?}", plan.notes);
    }
}

#[tokio::test]
async fn a_damaged_chunk_ends_its_partition() {
    let log = Log::new();
    let archive = Arc::new(Archive {
        bucket: log.source.bucket.clone(),
        id: BackupId::new("c", id(1)),
    });
    let mut set = ChunkSet::default();
    for offset in 0..3 {
        let batches = batch(&[(offset, 0)]);
        let put = archive.put_chunk(1, (id(1), 0), offset..offset + 1, &batches);
        set.chunks.push(put.await.unwrap());
    }
    let [first, second] = [0, 1].map(|it| archive.id.chunk_key(&set.chunks[it].name));
    let other = archive.bucket.get(&first).await.unwrap();
    archive.bucket.put(&second, other).await.unwrap();
    let facts = Facts {
        set: Some((archive, &set)),
        ..bounded(0, 3, 0)
    };
    let plan = log.plan(facts).await;
    assert_eq!((plan.offsets, plan.missing), (0..1, vec![1..3]));
    assert_eq!(plan.damage.len(), 1);
}

#[tokio::test]
async fn a_changed_record_or_offset_in_a_segment_fails_its_read() {
    for position in [7, 65] {
        let log = Log::new();
        let segment = log.upload(1, 0..3, &[(0, 0)]).await;
        let key = ObjectName::of(&segment, ObjectKind::Log).to_string();
        let mut bytes = log.source.bucket.get(&key).await.unwrap().to_vec();
        bytes[position] ^= 1;
        log.source.bucket.put(&key, bytes.into()).await.unwrap();
        let plan = log.plan(Facts::default()).await;
        let read = BlockReader::new(&log.source, &plan.pieces[0]).next().await;
        assert!(read.is_err_and(|it| is_lasting(&it)), "{position}");
    }
}

#[tokio::test]
async fn missing_first_segments_are_a_gap_and_a_missing_tail_is_not() {
    let log = Log::new();
    log.upload(1, 10..20, &[(0, 0)]).await;
    let plan = log.plan(bounded(0, 20, 0)).await;
    assert_eq!((plan.has_gap(), plan.lost_from()), (true, None));
    let plan = log.plan(bounded(10, 25, 0)).await;
    assert_eq!((plan.has_gap(), plan.lost_from()), (false, Some(20)));
}

#[tokio::test]
async fn records_that_may_have_existed_at_the_point_in_time_are_missing() {
    let log = Log::new();
    for (before, start) in [(0..10, 10), (0..0, 0)] {
        let facts = Facts {
            until: Some(5),
            before: Some(before),
            ..bounded(start, 10, 0)
        };
        let plan = log.plan(facts).await;
        assert!(plan.has_gap());
        assert_eq!((plan.missing, plan.offsets), (vec![0..10], 10..10));
    }
}

#[tokio::test]
async fn a_part_of_a_segment_has_a_part_of_its_size() {
    let log = Log::new();
    let segment = log.upload(1, 0..10, &[(0, 0)]).await;
    let facts = Facts {
        until: Some(4),
        ..Facts::default()
    };
    assert_eq!(log.plan(facts).await.size(), segment.size / 2);
}

#[tokio::test]
async fn a_segment_that_fails_its_check_is_left_out_only_on_request() {
    let log = Log::new();
    let segment = log.upload(1, 0..10, &[(0, 0)]).await;
    log.upload(2, 10..20, &[(0, 0)]).await;
    let intact = log.plan(Facts::default()).await;
    let key = ObjectName::of(&segment, ObjectKind::Log).to_string();
    log.source.bucket.put(&key, "x".into()).await.unwrap();
    let plan = log.plan(Facts::default()).await;
    assert!(plan.unreadable.contains_key(&id(1)));
    assert_eq!((plan.missing, plan.identity), (vec![], intact.identity));
    let skipping = Facts {
        skipped_segments: &[id(1)],
        ..Facts::default()
    };
    let plan = log.plan(skipping).await;
    assert!(plan.unreadable.is_empty() && !plan.has_unknown_loss);
    assert_eq!(plan.missing, [0..10]);
}

#[tokio::test]
async fn a_transaction_whose_marker_begins_the_next_chunk_is_unfinished() {
    let log = Log::new();
    let archive = Arc::new(Archive {
        bucket: log.source.bucket.clone(),
        id: BackupId::new("c", id(1)),
    });
    let builder = BatchBuilder::new().producer(ProducerId(7), ProducerEpoch(0), 0);
    let mut builder = builder.transactional();
    builder.append(&RecordDraft::new(WallMs(1), None, Some(b"v")));
    let marker = |id| abort_marker((id, 1), 1, 50).unwrap();
    let mut set = ChunkSet {
        may_lack_tombstones: true,
        ..ChunkSet::default()
    };
    for (offset, batches) in (0..).zip([builder.build().unwrap(), marker(7)]) {
        let put = archive.put_chunk(1, (id(1), 0), offset..offset + 1, &batches);
        set.chunks.push(put.await.unwrap());
    }
    let facts = Facts {
        set: Some((archive, &set)),
        until: Some(20),
        before: Some(0..1),
        ..bounded(0, 2, 0)
    };
    let plan = log.plan(facts).await;
    let revoked = plan.unfinished.revoke(&marker(restored_producer(7)));
    assert!(revoked.unwrap().is_some());
    assert!(plan.notes[0].contains("may lack tombstones"));
}
