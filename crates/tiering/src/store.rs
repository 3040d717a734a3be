//! [`SegmentStore`]: the operations on the objects of remote segments.

use std::{fmt, io, ops::Range, sync::Arc};

use bytes::Bytes;

use crate::RemoteSegment;

/// The files that accompany a segment, in Kafka's formats.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct SegmentIndexes {
    /// The `.index` file.
    pub offset: Bytes,
    /// The `.timeindex` file.
    pub time: Bytes,
    /// The producer snapshot at the offset after the segment.
    pub producer_snapshot: Bytes,
    /// The leader epochs from the log start to the end of the segment, as in `leader-epoch-checkpoint`.
    pub leader_epochs: Bytes,
    /// The `.txnindex` file; empty if there is none.
    pub transaction: Bytes,
}

/// The batches of a closed local segment.
pub trait SegmentData: fmt::Debug + Send + Sync {
    /// Fills `buffer` from `position` on. May wait for a disk.
    ///
    /// # Errors
    /// When the file cannot be read, or the segment was truncated or removed.
    fn read_at(&self, position: u64, buffer: &mut [u8]) -> io::Result<()>;
}

/// The class of a [`StoreError`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum StoreErrorKind {
    /// The store has answered that the object does not exist.
    NotFound,
    /// An object has invalid contents, or cannot be decrypted.
    Corrupt,
    /// The store has failed, refused the request or not answered. A write may still take effect.
    Unavailable,
    /// The local segment could not be read.
    Local,
}

/// A failed operation of a store. The message contains no credentials.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct StoreError {
    kind: StoreErrorKind,
    message: Arc<str>,
}

impl StoreError {
    /// Creates an error.
    #[must_use]
    pub fn new(kind: StoreErrorKind, message: impl fmt::Display) -> Self {
        Self {
            kind,
            message: message.to_string().into(),
        }
    }

    /// The class of the error.
    #[must_use]
    pub const fn kind(&self) -> StoreErrorKind {
        self.kind
    }
}

/// A store of segments. Every call ends in bounded time.
pub trait SegmentStore: Send + Sync {
    /// Uploads `segment.size` bytes of `data` with the indexes, and returns the segment's custom metadata.
    fn copy(
        &self,
        segment: &RemoteSegment,
        data: Arc<dyn SegmentData>,
        indexes: &SegmentIndexes,
    ) -> impl Future<Output = Result<Option<Bytes>, StoreError>> + Send;

    /// Confirms that the store has all objects of the segment, and that this broker can decode them. Uses no cache.
    fn check(&self, segment: &RemoteSegment)
    -> impl Future<Output = Result<(), StoreError>> + Send;

    /// Deletes all objects of the segment. A missing object is no error.
    fn delete(
        &self,
        segment: &RemoteSegment,
    ) -> impl Future<Output = Result<(), StoreError>> + Send;

    /// Reads the indexes.
    fn indexes(
        &self,
        segment: &RemoteSegment,
    ) -> impl Future<Output = Result<SegmentIndexes, StoreError>> + Send;

    /// Reads a range of the segment file, which lies within `segment.size`. A read-ahead continues in `following`, the
    /// next segments of the partition.
    fn read(
        &self,
        segment: &RemoteSegment,
        range: Range<u64>,
        following: &[Arc<RemoteSegment>],
    ) -> impl Future<Output = Result<Bytes, StoreError>> + Send;

    /// Drops the cached data of a segment in which a reader has found damage.
    fn forget(&self, _segment: &RemoteSegment) {}
}
