//! [`Segments`]: the [`SegmentStore`] on a bucket.

mod cache;
mod last_change;
mod read;
mod readers;
mod stored;
mod upload;

use std::{fmt, ops::Range, sync::Arc};

use bytes::Bytes;
use ottla_tiering::{RemoteSegment, SegmentData, SegmentIndexes, SegmentStore, StoreError};
use ottla_types::{TopicId, WallMs};

pub use self::cache::CacheStatistics;
use self::{cache::SegmentKey, read::ColdReads, stored::StoredSegment, upload::Uploads};
use crate::{
    Bucket, ObjectKind, ObjectName, StoreSettings,
    error::{blocking, corrupt},
    layout::manifest::{Document, MAX_MANIFEST_BYTES},
    threads::ThreadLimit,
};

/// Remote segments in the layout of Aiven's plugin. Clones share the cache and the limit of the upload rate.
#[derive(Clone)]
pub struct Segments {
    bucket: Bucket,
    uploads: Arc<Uploads>,
    reads: Arc<ColdReads>,
}

impl fmt::Debug for Segments {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Segments")
            .field("bucket", &self.bucket)
            .finish_non_exhaustive()
    }
}

impl Segments {
    /// Creates a store with an empty cache. The format in `settings` applies to new uploads; reads follow the manifests.
    #[must_use]
    pub fn new(bucket: Bucket, settings: &StoreSettings) -> Self {
        Self {
            uploads: Arc::new(Uploads::new(bucket.clone(), settings)),
            reads: Arc::new(ColdReads::new(bucket.clone(), settings.cache_bytes)),
            bucket,
        }
    }

    /// Describes a segment from its manifest, which needs no key pair. The result has no custom metadata.
    ///
    /// The topic, the partition and the ids are those of the key. The manifest of a copied segment names the original.
    ///
    /// # Errors
    /// When the manifest cannot be read, is invalid, or has another start offset than its key.
    pub async fn describe(&self, manifest_key: &str) -> Result<RemoteSegment, StoreError> {
        let key = self.bucket.full_key(manifest_key);
        let failed = |error| self.bucket.failure("use", &key, &error);
        let name = ObjectName::parse(manifest_key).filter(|name| name.kind == ObjectKind::Manifest);
        let name = name.ok_or_else(|| failed(corrupt("it is not named like a manifest")))?;
        let text = self.bucket.read(&key, MAX_MANIFEST_BYTES).await?;
        let parse = move || {
            let mut segment =
                RemoteSegment::new(name.topic, name.topic_id, name.partition, name.id);
            Document::parse(&text)?.describe(&mut segment)?;
            if segment.start_offset != name.start_offset {
                return Err(corrupt(format_args!(
                    "it has the start offset {}",
                    segment.start_offset
                )));
            }
            Ok(segment)
        };
        blocking(parse).await.map_err(failed)
    }

    /// Checks with two requests that the records of a segment can be read: its manifest, its key pair and the end of its file.
    ///
    /// # Errors
    /// When one of these is missing, damaged or refused.
    pub async fn probe(&self, segment: &RemoteSegment) -> Result<(), StoreError> {
        let stored = StoredSegment::open(self.bucket.clone(), self.reads.decoders.clone(), segment);
        Arc::new(stored.await?).check_end().await
    }

    /// The counters of the cache.
    #[must_use]
    pub fn statistics(&self) -> CacheStatistics {
        self.reads.cache.statistics()
    }
}

impl Segments {
    /// The bucket of the segments.
    #[must_use]
    pub const fn bucket(&self) -> &Bucket {
        &self.bucket
    }

    /// [`SegmentStore::check`], for a caller that has only the bucket.
    pub async fn check_in(bucket: &Bucket, segment: &RemoteSegment) -> Result<(), StoreError> {
        let stored = StoredSegment::open(bucket.clone(), ThreadLimit::new(1), segment);
        Arc::new(stored.await?).check().await
    }
}

impl SegmentStore for Segments {
    async fn copy(
        &self,
        segment: &RemoteSegment,
        data: Arc<dyn SegmentData>,
        indexes: &SegmentIndexes,
    ) -> Result<Option<Bytes>, StoreError> {
        let custom_metadata = self.uploads.copy(segment, data, indexes).await?;
        self.bucket.confirm().await?;
        Ok(custom_metadata)
    }

    async fn check(&self, segment: &RemoteSegment) -> Result<(), StoreError> {
        self.bucket.confirm_recently().await?;
        let stored = StoredSegment::open(self.bucket.clone(), self.reads.decoders.clone(), segment);
        Arc::new(stored.await?).check().await?;
        self.bucket.confirm().await
    }

    async fn delete(&self, segment: &RemoteSegment) -> Result<(), StoreError> {
        // The manifest goes first, so that it never stands for missing objects.
        for kind in ObjectKind::ALL.into_iter().rev() {
            self.bucket
                .delete(&ObjectName::of(segment, kind).to_string())
                .await?;
        }
        self.forget(segment);
        self.bucket.confirm().await
    }

    async fn indexes(&self, segment: &RemoteSegment) -> Result<SegmentIndexes, StoreError> {
        self.reads.indexes(segment).await
    }

    async fn read(
        &self,
        segment: &RemoteSegment,
        range: Range<u64>,
        following: &[Arc<RemoteSegment>],
    ) -> Result<Bytes, StoreError> {
        self.reads.read(segment, range, following).await
    }

    async fn last_change(
        &self,
        cluster: TopicId,
        time: Option<WallMs>,
    ) -> Result<Option<WallMs>, StoreError> {
        last_change::raise(&self.bucket, cluster, time).await
    }

    fn forget(&self, segment: &RemoteSegment) {
        self.reads.cache.forget(SegmentKey::of(segment));
    }
}
