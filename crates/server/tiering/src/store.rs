//! [`SegmentStore`]: the operations on the objects of remote segments.

use std::{fmt, io, ops::Range, sync::Arc};

use bytes::Bytes;
use ottla_types::{TopicId, WallMs};

use crate::RemoteSegment;

/// The files that accompany a segment, in Kafka's formats.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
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

/// The reason for a [`StoreError`], in more detail than its [`StoreErrorKind`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StoreCause {
    /// The store has answered that the object does not exist.
    Missing,
    /// The object has invalid contents.
    Damaged,
    /// The object needs a key pair that is not configured, or another one than is configured under that id.
    KeyPair,
    /// A later release has written the object.
    UnknownVersion,
    /// The store denies the request: a permission is missing, or the object is archived, locked or under a disabled key.
    Refused,
    /// The store has answered that it is overloaded, or has had an internal error.
    Busy,
    /// The connection has failed or timed out.
    NoAnswer,
    /// The location is not the expected bucket.
    WrongBucket,
    /// The store cannot be used for another reason, such as invalid credentials.
    Unusable,
    /// The local segment could not be read.
    Local,
}

impl StoreCause {
    /// Whether the same request may succeed later without an operator.
    #[must_use]
    pub const fn is_transient(self) -> bool {
        matches!(self, Self::Busy | Self::NoAnswer)
    }
}

/// A failed operation of a store. The message contains no credentials.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct StoreError {
    cause: StoreCause,
    message: Arc<str>,
}

impl StoreError {
    /// Creates an error.
    #[must_use]
    pub fn new(kind: StoreErrorKind, message: impl fmt::Display) -> Self {
        let cause = match kind {
            StoreErrorKind::NotFound => StoreCause::Missing,
            StoreErrorKind::Corrupt => StoreCause::Damaged,
            StoreErrorKind::Unavailable => StoreCause::Unusable,
            StoreErrorKind::Local => StoreCause::Local,
        };
        Self::because(cause, message)
    }

    /// Creates an error whose kind follows from `cause`.
    #[must_use]
    pub fn because(cause: StoreCause, message: impl fmt::Display) -> Self {
        Self {
            cause,
            message: message.to_string().into(),
        }
    }

    /// The class of the error.
    #[must_use]
    pub const fn kind(&self) -> StoreErrorKind {
        match self.cause {
            StoreCause::Missing => StoreErrorKind::NotFound,
            StoreCause::Damaged | StoreCause::KeyPair | StoreCause::UnknownVersion => {
                StoreErrorKind::Corrupt
            }
            StoreCause::Refused
            | StoreCause::Busy
            | StoreCause::NoAnswer
            | StoreCause::WrongBucket
            | StoreCause::Unusable => StoreErrorKind::Unavailable,
            StoreCause::Local => StoreErrorKind::Local,
        }
    }

    /// The reason for the error.
    #[must_use]
    pub const fn reason(&self) -> StoreCause {
        self.cause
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

    /// Returns the time of the latest change of settings in a cluster, after raising it to `time`. The cluster is named by the id
    /// of its `__remote_log_metadata`. The default stores nothing, so a rollback of all disks goes unnoticed.
    fn last_change(
        &self,
        _cluster: TopicId,
        time: Option<WallMs>,
    ) -> impl Future<Output = Result<Option<WallMs>, StoreError>> + Send {
        std::future::ready(Ok(time))
    }

    /// Drops the cached data of a segment in which a reader has found damage.
    fn forget(&self, _segment: &RemoteSegment) {}
}
