//! Histories of backups in a directory, written without a cluster.

mod damage;
mod objects;
mod packs;
mod retention;
mod tools;

use std::{collections::BTreeSet, sync::Arc};

use bytes::Bytes;
use ottla_objects::{ObjectKind, ObjectName, Segments};
use ottla_tiering::{RemoteSegment, SegmentIndexes, SegmentStore as _};
use ottla_types::{LeaderEpoch, Offset, PartitionIndex, Uuid, WallMs};
use tempfile::TempDir;

use super::{HOUR_MS, Pruner};
use crate::{
    Error,
    archive::Archive,
    state::{Bounds, ChunkSet, NamedSegment, Partition, State, Topic},
    testing::{self, batch, full_state, id, part},
};

const MINUTE_MS: i64 = 60_000;
const START: i64 = 1680 * HOUR_MS;

/// A job whose rounds write `state`. Its first topic is `prices`, with the id 1.
struct Writer {
    directory: Arc<TempDir>,
    archive: Archive,
    pruner: Pruner,
    state: State,
}

fn topic(name: &str, number: u8) -> Topic {
    let partition = Partition {
        bounds: Some(part(Bounds {
            start: 0,
            end: 0,
            leader_epoch: 0,
        })),
        set: Some(ChunkSet::default()),
        ..Partition::default()
    };
    Topic {
        name: name.to_owned(),
        id: id(number),
        partitions: vec![partition],
        ..full_state().topics.remove(0)
    }
}

/// A segment of `prices` with one offset.
fn segment(offset: i64) -> NamedSegment {
    let own = Uuid((i128::from(offset) + 100).to_be_bytes());
    let mut segment = RemoteSegment::new("prices".into(), id(1), PartitionIndex(0), own);
    (segment.start_offset, segment.end_offset) = (Offset(offset), Offset(offset));
    segment.epochs = vec![(LeaderEpoch(0), Offset(offset))];
    (segment.size, segment.max_timestamp) = (batch(&[(offset, 0)]).len() as u64, WallMs(START));
    NamedSegment {
        segment: Arc::new(segment),
        start: offset,
        end: offset + 1,
    }
}

fn log_key(segment: &RemoteSegment) -> String {
    ObjectName::of(segment, ObjectKind::Log).to_string()
}

impl Writer {
    /// Has written the first state at [`START`], which begins a week.
    async fn new() -> Self {
        let (directory, archive) = testing::archive("c", 1);
        let state = State {
            time: START,
            topics: vec![topic("prices", 1)],
            ..full_state()
        };
        let mut writer = Self {
            directory: Arc::new(directory),
            archive,
            pruner: Pruner::default(),
            state,
        };
        writer.round(0).await;
        writer
    }

    /// Another job, which has not read the bucket yet.
    fn successor(&self) -> Self {
        Self {
            directory: Arc::clone(&self.directory),
            archive: self.archive.uncached(),
            pruner: Pruner {
                retention: self.pruner.retention,
                ..Pruner::default()
            },
            state: self.state.clone(),
        }
    }

    async fn resume(&mut self) -> Vec<Error> {
        let (times, mut problems) = (self.times().await, Vec::new());
        if let Some(state) = self
            .pruner
            .resume(&self.archive, &times, &mut problems)
            .await
            .unwrap()
        {
            self.state = State {
                time: self.state.time.max(state.time),
                ..state
            };
        }
        problems
    }

    async fn try_round(&mut self, after_ms: i64) -> Result<Option<Error>, Error> {
        self.state.time += after_ms;
        self.pruner.commit(&self.archive, &self.state).await?;
        Ok(self.pruner.run(&self.archive, &self.state).await)
    }

    /// Returns the time of the new state.
    async fn round(&mut self, after_ms: i64) -> i64 {
        assert_eq!(self.try_round(after_ms).await, Ok(None));
        self.state.time
    }

    async fn problem(&mut self, after_ms: i64) -> String {
        self.try_round(after_ms).await.unwrap().unwrap().to_string()
    }

    fn partition(&mut self) -> &mut Partition {
        &mut self.state.topics[0].partitions[0]
    }

    fn bounds(&mut self) -> &mut Bounds {
        &mut self.partition().bounds.as_mut().unwrap().value
    }

    /// Appends a record in a chunk, and returns its key.
    async fn copy(&mut self) -> String {
        let (offset, place) = (self.bounds().end, (self.state.topics[0].id, 0));
        let bytes = batch(&[(offset, 0)]);
        let chunk = self
            .archive
            .put_chunk(self.state.time, place, offset..offset + 1, &bytes)
            .await
            .unwrap();
        let key = self.archive.id.chunk_key(&chunk);
        self.partition().set.as_mut().unwrap().chunks.push(chunk);
        self.bounds().end += 1;
        key
    }

    /// Appends a record in a segment.
    async fn upload(&mut self) -> Arc<RemoteSegment> {
        let named = segment(self.bounds().end);
        let (data, segments) = (
            Bytes::from(batch(&[(named.start, 0)])),
            testing::store(&self.directory).1,
        );
        segments
            .copy(&named.segment, Arc::new(data), &SegmentIndexes::default())
            .await
            .unwrap();
        self.partition().segments.push(named.clone());
        self.bounds().end += 1;
        named.segment
    }

    /// Deletes all records, as a broker does.
    async fn clear(&mut self) {
        for named in std::mem::take(&mut self.partition().segments) {
            self.archive
                .holds()
                .note(&named.segment, self.state.time)
                .await
                .unwrap();
        }
        self.partition().set = Some(ChunkSet::default());
        self.bounds().start = self.bounds().end;
    }

    async fn times(&self) -> Vec<i64> {
        self.archive.state_times().await.unwrap()
    }

    async fn keys(&self, folder: &str) -> BTreeSet<String> {
        let objects = self.archive.bucket.list(&self.archive.id.key(folder)).await;
        objects.unwrap().into_iter().map(|it| it.key).collect()
    }

    async fn topic_key(&self) -> String {
        let entry = &self.archive.root(self.state.time).await.unwrap().topics[0];
        self.archive.id.part_key((Some(entry.id), entry.part))
    }

    fn has(&self, key: &str) -> bool {
        self.directory.path().join(key).exists()
    }

    async fn spoil(&self, key: &str, is_removed: bool) {
        match is_removed {
            true => self.archive.bucket.delete(key).await.unwrap(),
            false => self.archive.bucket.put(key, "x".into()).await.unwrap(),
        }
    }

    async fn assert_all_readable(&self) {
        for time in self.times().await {
            let state = self.archive.state(time).await.unwrap();
            for chunk in state.chunks() {
                self.archive.chunk(chunk).await.unwrap();
            }
            for named in state.segments() {
                Segments::check_in(&self.archive.bucket, &named.segment)
                    .await
                    .unwrap();
            }
        }
    }
}
