//! [`StoredSegment`]: the downloads from the objects of one segment, without a cache.

use std::{ops::Range, sync::Arc};

use bytes::Bytes;
use ottla_tiering::{RemoteSegment, SegmentIndexes};

use crate::{
    Bucket, ObjectKind, ObjectName,
    error::{StoreResult, corrupt},
    keys::{DataKey, KeyRing},
    layout::{
        chunks::ChunkIndex,
        custom::Redirect,
        indexes::IndexRanges,
        manifest::{Document, MAX_MANIFEST_BYTES},
    },
    threads::ThreadLimit,
};

/// A segment whose manifest has been read.
pub(super) struct StoredSegment {
    bucket: Bucket,
    decoders: ThreadLimit,
    log_key: String,
    indexes_key: String,
    pub(super) chunks: ChunkIndex,
    pub(super) indexes: IndexRanges,
    data_key: Option<DataKey>,
}

impl StoredSegment {
    /// Downloads the manifest. As in the plugin, custom metadata redirects the reads of the other two objects only.
    pub(super) async fn open(
        bucket: Bucket,
        decoders: ThreadLimit,
        segment: &RemoteSegment,
    ) -> StoreResult<Self> {
        let name = ObjectName::of(segment, ObjectKind::Manifest);
        let manifest_key = bucket.full_key(&name.to_string());
        let failed = |error| bucket.failure("use", &manifest_key, &error);
        let redirect = Redirect::parse(segment.custom_metadata.as_deref().unwrap_or_default())
            .map_err(failed)?;
        let stem = [
            redirect.prefix.unwrap_or(&bucket.prefix),
            redirect.stem.unwrap_or(&name.stem()),
        ]
        .concat();
        let text = bucket.read(&manifest_key, MAX_MANIFEST_BYTES).await?;
        let (keys, size) = (bucket.keys.clone(), segment.size);
        let parse = move || {
            let manifest = Document::parse(&text)?.manifest()?;
            if manifest.chunks.file_size != size {
                let stored = manifest.chunks.file_size;
                return Err(corrupt(format_args!(
                    "it describes {stored} bytes, but the segment has {size}"
                )));
            }
            let data_key = manifest
                .encryption
                .as_ref()
                .map(|it| KeyRing::open_key(keys.as_deref(), it));
            Ok((manifest, data_key.transpose()?))
        };
        let (manifest, data_key) = decoders.clone().run(parse).await.map_err(failed)?;
        Ok(Self {
            log_key: format!("{stem}{}", ObjectKind::Log.suffix()),
            indexes_key: format!("{stem}{}", ObjectKind::Indexes.suffix()),
            chunks: manifest.chunks,
            indexes: manifest.indexes,
            data_key,
            bucket,
            decoders,
        })
    }

    /// An estimate of the memory that this value keeps.
    pub(super) fn memory(&self) -> u64 {
        let key = if self.data_key.is_some() { 1024 } else { 0 };
        (size_of::<Self>() + self.log_key.len() + self.indexes_key.len() + key) as u64
            + self.chunks.heap_bytes()
    }

    /// The size of the ranges in which to download the file: `target`, rounded to whole chunks if it has to be.
    pub(super) fn block_size(&self, target: u64) -> u64 {
        if self.chunks.is_transformed() {
            (target / self.chunks.chunk_size).max(1) * self.chunks.chunk_size
        } else {
            target
        }
    }

    /// The memory that [`Self::read_block`] needs, apart from that of the decoders.
    pub(super) fn download_memory(&self, block: &Range<u64>) -> u64 {
        let stored = self.chunks.stored_range(block);
        (stored.end - stored.start).max(block.end - block.start)
    }

    pub(super) async fn read_block(self: Arc<Self>, block: Range<u64>) -> StoreResult<Bytes> {
        let stored = self
            .bucket
            .read_range(&self.log_key, self.chunks.stored_range(&block))
            .await?;
        if !self.chunks.is_transformed() {
            return Ok(stored);
        }
        self.decoders
            .clone()
            .run(move || {
                let decoded = self.chunks.decode(&block, stored, self.data_key.as_ref());
                decoded.map_err(|error| self.bucket.failure("use", &self.log_key, &error))
            })
            .await
    }

    pub(super) async fn read_indexes(self: Arc<Self>) -> StoreResult<SegmentIndexes> {
        let stored = self
            .bucket
            .read_range(&self.indexes_key, 0..self.indexes.stored_size())
            .await?;
        self.decoders
            .clone()
            .run(move || {
                let decoded = self.indexes.decode(&stored, self.data_key.as_ref());
                decoded.map_err(|error| self.bucket.failure("use", &self.indexes_key, &error))
            })
            .await
    }

    /// Compares the sizes of the objects with the manifest, and decodes the indexes and the end of the file.
    pub(super) async fn check(self: Arc<Self>) -> StoreResult<()> {
        for (key, expected) in [
            (&self.log_key, self.chunks.stored_size()),
            (&self.indexes_key, self.indexes.stored_size()),
        ] {
            let size = self.bucket.size(key).await?;
            if size != expected {
                let error = corrupt(format_args!(
                    "it has {size} bytes, but its manifest says {expected}"
                ));
                return Err(self.bucket.failure("use", key, &error));
            }
        }
        Arc::clone(&self).read_indexes().await?;
        self.check_end().await
    }

    /// Decodes the end of the file.
    pub(super) async fn check_end(self: Arc<Self>) -> StoreResult<()> {
        let (size, block_size) = (self.chunks.file_size, self.block_size(4096));
        let last_block = size.saturating_sub(1) / block_size * block_size..size;
        self.read_block(last_block).await.map(drop)
    }
}
