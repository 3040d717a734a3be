//! [`ColdReads`]: reads of segments through the cache, and the read-ahead that follows them.

use std::{collections::VecDeque, iter, ops::Range, sync::Arc};

use bytes::Bytes;
use ottla_tiering::{RemoteSegment, SegmentIndexes, StoreErrorKind};
use ottla_types::Saturate;
use parking_lot::Mutex;
use tokio::time::Instant;

use super::{
    cache::{Ahead, Cache, Download, Part, SegmentKey},
    readers::{Readers, Window},
    stored::StoredSegment,
};
use crate::{
    Bucket, ObjectKind, ObjectName,
    error::{StoreResult, corrupt},
    settings::MIB,
    threads::{DECODER_THREADS, ThreadLimit},
};

/// The blocks that one read downloads at once.
const BLOCKS_PER_READ: usize = 8;
/// The most segments after the current one that a read-ahead reaches.
const MAX_SEGMENTS_AHEAD: usize = 64;
/// The memory reserved for a manifest, whose size is not known before its download. Most have less than 2 KiB.
const MANIFEST_BYTES: u64 = 16 << 10;

pub(super) struct ColdReads {
    bucket: Bucket,
    pub(super) decoders: ThreadLimit,
    pub(super) cache: Arc<Cache>,
    readers: Mutex<Readers>,
    /// The size of the smallest request, unless a compressed or encrypted chunk is larger.
    block_target: u64,
}

impl ColdReads {
    pub(super) fn new(bucket: Bucket, cache_bytes: u64) -> Self {
        Self {
            bucket,
            decoders: ThreadLimit::new(DECODER_THREADS),
            cache: Arc::new(Cache::new(cache_bytes)),
            readers: Mutex::default(),
            block_target: (cache_bytes / 16).clamp(64 << 10, MIB),
        }
    }

    pub(super) async fn indexes(&self, segment: &RemoteSegment) -> StoreResult<SegmentIndexes> {
        let key = SegmentKey::of(segment);
        let read = async {
            let stored = self.cache.read(self.manifest(segment)).wait().await?;
            self.cache.read(indexes(key, &stored)).wait().await
        };
        Ok(SegmentIndexes::clone(
            &*self.noting_failure(key, read.await)?,
        ))
    }

    pub(super) async fn read(
        self: &Arc<Self>,
        segment: &RemoteSegment,
        range: Range<u64>,
        following: &[Arc<RemoteSegment>],
    ) -> StoreResult<Bytes> {
        if range.start > range.end || range.end > segment.size {
            let key = self
                .bucket
                .full_key(&ObjectName::of(segment, ObjectKind::Log).to_string());
            let error = corrupt(format_args!(
                "the range {range:?} is outside its {} bytes",
                segment.size
            ));
            return Err(self.bucket.failure("read", &key, &error));
        }
        if range.is_empty() {
            return Ok(Bytes::new());
        }
        let result = self.read_blocks(segment, range, following).await;
        self.noting_failure(SegmentKey::of(segment), result)
    }

    fn noting_failure<T>(&self, key: SegmentKey, result: StoreResult<T>) -> StoreResult<T> {
        if let Err(error) = &result {
            self.readers.lock().note_failure(key);
            // The damage may be in the cached manifest.
            if error.kind() == StoreErrorKind::Corrupt {
                self.cache.forget(key);
            }
        }
        result
    }

    async fn read_blocks(
        self: &Arc<Self>,
        segment: &RemoteSegment,
        range: Range<u64>,
        following: &[Arc<RemoteSegment>],
    ) -> StoreResult<Bytes> {
        let key = SegmentKey::of(segment);
        let stored = self.cache.read(self.manifest(segment)).wait().await?;
        let download = |block: &Range<u64>| self.cache.read(download_block(key, &stored, block));
        let start = |(block, part)| (download(&block), block, part);
        let mut blocks = self.blocks(key, &stored, &range, 0);
        let mut pending: VecDeque<_> = blocks.by_ref().take(BLOCKS_PER_READ).map(start).collect();
        let mut has_read_ahead = false;
        // The result is a copy, so that it does not keep evicted blocks in memory.
        let mut out = Vec::with_capacity((range.end - range.start).saturate());
        while let Some((loading, mut block, part)) = pending.pop_front() {
            // The read-ahead begins once all blocks of the read itself have their turn.
            if !has_read_ahead && pending.back().map_or(block.end, |last| last.1.end) >= range.end {
                has_read_ahead = true;
                self.read_ahead(key, &stored, &range, following);
            }
            let (from, to, unit) = (part.start, part.end, stored.block_size(self.block_target));
            let needed =
                block.start.max(from / unit * unit)..block.end.min(to.next_multiple_of(unit));
            let bytes = match loading.wait().await {
                // The damage in a large block of the read-ahead may lie outside this read.
                Err(error) if error.kind() == StoreErrorKind::Corrupt && needed != block => {
                    block = needed;
                    download(&block).wait().await?
                }
                result => result?,
            };
            let part: Range<usize> = (from - block.start).saturate()..(to - block.start).saturate();
            out.extend_from_slice(
                bytes
                    .get(part)
                    .ok_or_else(|| corrupt("The store has returned too few bytes"))?,
            );
            if to == block.end {
                self.cache
                    .mark_spent((key, Part::Block(block.start, block.end)));
            }
            pending.extend(blocks.next().map(start));
        }
        Ok(out.into())
    }

    /// The blocks that cover `range`, each with its part of `range`. Those that the cache lacks have up to `request_bytes`.
    fn blocks(
        &self,
        key: SegmentKey,
        stored: &StoredSegment,
        range: &Range<u64>,
        request_bytes: u64,
    ) -> impl Iterator<Item = (Range<u64>, Range<u64>)> + use<'_> {
        let (unit, file_size) = (
            stored.block_size(self.block_target),
            stored.chunks.file_size,
        );
        let size = (request_bytes / unit).max(1) * unit;
        let (mut from, end) = (range.start, range.end.min(file_size));
        iter::from_fn(move || {
            let start = (from < end).then_some(from / unit * unit)?;
            let block = self.cache.block_at(key, start..file_size.min(start + size));
            let part = from..end.min(block.end);
            from = part.end;
            Some((block, part))
        })
    }

    fn read_ahead(
        self: &Arc<Self>,
        key: SegmentKey,
        stored: &Arc<StoredSegment>,
        range: &Range<u64>,
        following: &[Arc<RemoteSegment>],
    ) {
        let next = following.first().map(|next| SegmentKey::of(next));
        let window =
            self.readers
                .lock()
                .note_read(Instant::now(), key, range, next, self.cache.capacity);
        if !self.read_blocks_ahead(key, stored, range.end, window) {
            return;
        }
        let mut distance = stored.chunks.file_size - range.end;
        for segment in following.iter().take(MAX_SEGMENTS_AHEAD) {
            let bytes = window.bytes.saturating_sub(distance);
            // Manifests are read a window earlier, since the downloads of their segments have to wait for them.
            if distance >= 2 * window.bytes
                || !self.read_segment_ahead(segment, Window { bytes, ..window })
            {
                return;
            }
            distance = distance.saturating_add(segment.size);
        }
    }

    /// Returns whether the read-ahead may go on.
    fn read_segment_ahead(self: &Arc<Self>, segment: &RemoteSegment, window: Window) -> bool {
        let key = SegmentKey::of(segment);
        match self.cache.read_ahead(self.manifest(segment)) {
            Ahead::Cached(stored) => self.read_start_ahead(key, &stored, window),
            Ahead::Started(manifest) => {
                let this = Arc::clone(self);
                tokio::spawn(async move {
                    // The cache logs an error, and the reader gets it from its own attempt.
                    if let Ok(stored) = manifest.wait().await {
                        this.read_start_ahead(key, &stored, window);
                    }
                });
                true
            }
            Ahead::Running => true,
            Ahead::NoMemory => false,
        }
    }

    fn read_start_ahead(
        &self,
        key: SegmentKey,
        stored: &Arc<StoredSegment>,
        window: Window,
    ) -> bool {
        if window.bytes == 0 {
            return true;
        }
        stored.indexes.stored_size() <= window.share
            && !matches!(self.cache.read_ahead(indexes(key, stored)), Ahead::NoMemory)
            && self.read_blocks_ahead(key, stored, 0, window)
    }

    fn read_blocks_ahead(
        &self,
        key: SegmentKey,
        stored: &Arc<StoredSegment>,
        from: u64,
        window: Window,
    ) -> bool {
        // A block that exceeds the reader's share would be evicted before the reader gets to it.
        self.blocks(
            key,
            stored,
            &(from..from + window.bytes),
            window.request_bytes,
        )
        .all(|(block, _)| {
            block.end - from <= window.share
                && !matches!(
                    self.cache.read_ahead(download_block(key, stored, &block)),
                    Ahead::NoMemory
                )
        })
    }

    fn manifest(
        &self,
        segment: &RemoteSegment,
    ) -> Download<impl Future<Output = StoreResult<(StoredSegment, u64)>> + use<>> {
        let (bucket, decoders, segment) =
            (self.bucket.clone(), self.decoders.clone(), segment.clone());
        Download {
            key: (SegmentKey::of(&segment), Part::Manifest),
            bytes: MANIFEST_BYTES,
            run: async move {
                let stored = StoredSegment::open(bucket, decoders, &segment).await?;
                let memory = stored.memory();
                Ok((stored, memory))
            },
        }
    }
}

fn indexes(
    key: SegmentKey,
    stored: &Arc<StoredSegment>,
) -> Download<impl Future<Output = StoreResult<(SegmentIndexes, u64)>> + use<>> {
    let (stored, size) = (Arc::clone(stored), stored.indexes.stored_size());
    Download {
        key: (key, Part::Indexes),
        bytes: size,
        run: async move { Ok((stored.read_indexes().await?, size)) },
    }
}

fn download_block(
    key: SegmentKey,
    stored: &Arc<StoredSegment>,
    block: &Range<u64>,
) -> Download<impl Future<Output = StoreResult<(Bytes, u64)>> + use<>> {
    let (stored, Range { start, end }) = (Arc::clone(stored), block.clone());
    Download {
        key: (key, Part::Block(start, end)),
        bytes: stored.download_memory(block),
        run: async move { Ok((stored.read_block(start..end).await?, end - start)) },
    }
}
