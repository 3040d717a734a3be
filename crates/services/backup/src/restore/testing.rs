//! A partition in a directory bucket, for the tests of plans.

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use ottla_objects::{ObjectKind, ObjectName};
use ottla_records::{BatchBuilder, ProducerEpoch, ProducerId, RecordDraft};
use ottla_tiering::{RemoteSegment, SegmentIndexes, SegmentStore as _};
use ottla_types::{LeaderEpoch, Offset, PartitionIndex, WallMs};

use super::{
    Source,
    batches::{Object, Piece},
    partition::{Facts, PartitionPlan},
};
use crate::{
    BackupId,
    archive::Archive,
    state::{Bounds, Partition},
    testing::{self, batch, id, part},
};

pub(super) const UPLOADED_AT: i64 = 10_000;

pub(super) struct Log {
    _directory: tempfile::TempDir,
    pub(super) source: Source,
}

impl Log {
    pub(super) fn new() -> Self {
        let directory = tempfile::TempDir::new().unwrap();
        let (bucket, segments) = testing::store(&directory);
        Self {
            _directory: directory,
            source: Source { bucket, segments },
        }
    }

    /// Uploads a segment with a batch for each offset. `history` is the leader's epochs from the log start on.
    pub(super) async fn upload(
        &self,
        number: u8,
        offsets: Range<i64>,
        history: &[(i32, i64)],
    ) -> RemoteSegment {
        let records = Vec::from_iter(offsets.map(|it| (it, it)));
        self.upload_records(number, &records, history).await
    }

    pub(super) async fn upload_records(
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
        let indexes = SegmentIndexes {
            leader_epochs: format!("0\n{}\n{lines}", history.len()).into(),
            ..SegmentIndexes::default()
        };
        let copy = self
            .source
            .segments
            .copy(&segment, Arc::new(data), &indexes);
        copy.await.unwrap();
        segment
    }

    pub(super) async fn remove(&self, segment: &RemoteSegment, kind: ObjectKind) {
        let key = ObjectName::of(segment, kind).to_string();
        self.source.bucket.delete(&key).await.unwrap();
    }

    pub(super) fn archive(&self, incarnation: u8) -> Archive {
        Archive::new(
            self.source.bucket.clone(),
            BackupId::new("same", id(incarnation)),
        )
    }

    /// Continues `partition` with a chunk up to the offset `end`.
    pub(super) async fn append(&self, partition: &mut Partition, end: i64, batches: &[u8]) {
        let (archive, bounds) = (
            self.archive(1),
            &mut partition.bounds.as_mut().unwrap().value,
        );
        let chunk = archive
            .put_chunk(1, (id(1), 0), bounds.end..end, batches)
            .await;
        let set = partition.set.get_or_insert_default();
        set.chunks.push(chunk.unwrap());
        (set.next_offset, bounds.end) = (end, end);
    }

    pub(super) fn facts<'a>(&self, listed: &'a Partition) -> Facts<'a> {
        Facts {
            archive: Some(Arc::new(self.archive(1))),
            listed: Some(listed),
            ..Facts::default()
        }
    }
}

pub(super) fn bounded(start: i64, end: i64, leader_epoch: i32) -> Partition {
    Partition {
        bounds: Some(part(Bounds {
            start,
            end,
            leader_epoch,
        })),
        ..Partition::default()
    }
}

/// A batch in a transaction of the producer 7.
pub(super) fn transactional(offset: i64, timestamp: i64) -> Vec<u8> {
    let builder = BatchBuilder::new().base_offset(Offset(offset));
    let mut builder = builder
        .producer(ProducerId(7), ProducerEpoch(0), 0)
        .transactional();
    builder.append(&RecordDraft::new(WallMs(timestamp), None, Some(b"v")));
    builder.build().unwrap()
}

/// The number of each piece's segment, and its offsets.
pub(super) fn spans(plan: &PartitionPlan) -> Vec<(u8, Range<i64>)> {
    let span = |piece: &Piece| match &piece.object {
        Object::Segment(segment) => (segment.id.0[0], piece.offsets.clone()),
        Object::Chunk(..) => (0, piece.offsets.clone()),
    };
    plan.pieces.iter().map(span).collect()
}
