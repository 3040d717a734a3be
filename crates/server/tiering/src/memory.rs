//! [`MemorySegments`]: a store of segments in memory, for simulations and tests.

use std::{
    collections::BTreeMap,
    io,
    ops::Range,
    pin::pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll, Waker},
};

use bytes::Bytes;
use ottla_types::{Offset, PartitionIndex, Saturate, TopicId, Uuid, WallMs};

use crate::{
    RemoteSegment, SegmentData, SegmentIndexes, SegmentStore, StoreCall, StoreError,
    StoreErrorKind, StoreReply,
};

type Key = (TopicId, PartitionIndex, Offset, Uuid);

/// A deterministic [`SegmentStore`] whose futures are always ready. Clones share the segments.
#[derive(Clone, Debug, Default)]
pub struct MemorySegments {
    stored: Arc<Mutex<BTreeMap<Key, Stored>>>,
    last_changes: Arc<Mutex<BTreeMap<TopicId, Option<WallMs>>>>,
}

#[derive(Debug)]
struct Stored {
    segment: RemoteSegment,
    log: Bytes,
    indexes: SegmentIndexes,
}

impl MemorySegments {
    /// Creates an empty store.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Runs `call` on this store, without a runtime.
    #[must_use]
    pub fn answer(&self, call: &StoreCall) -> StoreReply {
        match pin!(call.run(self)).poll(&mut Context::from_waker(Waker::noop())) {
            Poll::Ready(reply) => reply,
            Poll::Pending => call.failed(StoreError::new(
                StoreErrorKind::Unavailable,
                "the store in memory was not ready",
            )),
        }
    }

    /// The stored segments, by topic id, partition and start offset.
    #[must_use]
    pub fn segments(&self) -> Vec<RemoteSegment> {
        (self.lock().values().map(|stored| stored.segment.clone())).collect()
    }

    /// The number of stored segments.
    #[must_use]
    pub fn len(&self) -> usize {
        self.lock().len()
    }

    /// Whether no segment is stored.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.lock().is_empty()
    }

    /// Whether `segment` is stored.
    #[must_use]
    pub fn contains(&self, segment: &RemoteSegment) -> bool {
        self.lock().contains_key(&key_of(segment))
    }

    /// The segment file and the indexes of `segment`.
    #[must_use]
    pub fn get(&self, segment: &RemoteSegment) -> Option<(Bytes, SegmentIndexes)> {
        let stored = self.lock();
        let stored = stored.get(&key_of(segment))?;
        Some((stored.log.clone(), stored.indexes.clone()))
    }

    /// Stores or replaces a segment. Nothing is checked, so a test can store damaged data.
    pub fn insert(&self, segment: &RemoteSegment, log: Bytes, indexes: SegmentIndexes) {
        let stored = Stored {
            segment: segment.clone(),
            log,
            indexes,
        };
        self.lock().insert(key_of(segment), stored);
    }

    /// Removes `segment`, and returns whether it was stored.
    pub fn remove(&self, segment: &RemoteSegment) -> bool {
        self.lock().remove(&key_of(segment)).is_some()
    }

    fn find(&self, segment: &RemoteSegment) -> Result<(Bytes, SegmentIndexes), StoreError> {
        self.get(segment).ok_or_else(|| {
            let message = format_args!("segment {} is not in the store", segment.id);
            StoreError::new(StoreErrorKind::NotFound, message)
        })
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Key, Stored>> {
        self.stored.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

const fn key_of(segment: &RemoteSegment) -> Key {
    (
        segment.topic_id,
        segment.partition,
        segment.start_offset,
        segment.id,
    )
}

fn slice(segment: &RemoteSegment, log: &Bytes, range: Range<u64>) -> Result<Bytes, StoreError> {
    let range: Range<usize> = range.start.saturate()..range.end.saturate();
    if log.get(range.clone()).is_some() {
        return Ok(log.slice(range));
    }
    let message = format_args!("segment {} does not have the bytes {range:?}", segment.id);
    Err(StoreError::new(StoreErrorKind::Corrupt, message))
}

impl SegmentStore for MemorySegments {
    async fn copy(
        &self,
        segment: &RemoteSegment,
        data: Arc<dyn SegmentData>,
        indexes: &SegmentIndexes,
    ) -> Result<Option<Bytes>, StoreError> {
        let mut log = vec![0; segment.size.saturate()];
        (data.read_at(0, &mut log))
            .map_err(|error| StoreError::new(StoreErrorKind::Local, error))?;
        self.insert(segment, log.into(), indexes.clone());
        Ok(None)
    }

    async fn check(&self, segment: &RemoteSegment) -> Result<(), StoreError> {
        slice(segment, &self.find(segment)?.0, 0..segment.size).map(drop)
    }

    async fn delete(&self, segment: &RemoteSegment) -> Result<(), StoreError> {
        self.remove(segment);
        Ok(())
    }

    async fn indexes(&self, segment: &RemoteSegment) -> Result<SegmentIndexes, StoreError> {
        Ok(self.find(segment)?.1)
    }

    async fn read(
        &self,
        segment: &RemoteSegment,
        range: Range<u64>,
        _following: &[Arc<RemoteSegment>],
    ) -> Result<Bytes, StoreError> {
        slice(segment, &self.find(segment)?.0, range)
    }

    async fn last_change(
        &self,
        cluster: TopicId,
        time: Option<WallMs>,
    ) -> Result<Option<WallMs>, StoreError> {
        let mut all = (self.last_changes.lock()).unwrap_or_else(PoisonError::into_inner);
        let stored = all.entry(cluster).or_default();
        *stored = time.max(*stored);
        Ok(*stored)
    }
}

impl SegmentData for Bytes {
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> io::Result<()> {
        let position: usize = position.saturate();
        let part = (self.get(position..)).and_then(|rest| rest.get(..buffer.len()));
        buffer.copy_from_slice(part.ok_or(io::ErrorKind::UnexpectedEof)?);
        Ok(())
    }
}
