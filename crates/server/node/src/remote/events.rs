//! [`Event`]: the inputs of the background work of tiered storage that come from other threads.

use ottla_storage::broker::{SealedSegment, SegmentSummary};
use ottla_tiering::StoreReply;
use ottla_types::{ErrorCode, Offset, TopicId, Uuid};

use super::PartitionId;

#[derive(Debug)]
pub(crate) enum Event {
    /// Partitions or settings have changed.
    MetadataChanged,
    /// A tiered topic was deleted by a controller that keeps no deleted topics.
    TopicRemoved(TopicId),
    /// The backup asks for the upload of the records before this offset.
    UploadWanted(PartitionId, Offset),
    /// The value that `ottla.tiering.bucket.id` is to get.
    BucketId(String),
    /// The reply to an upload, a check or a deletion.
    Replied(StoreReply),
    /// The local segments of a replica after its maintenance, or the error.
    Maintained(PartitionId, Result<Vec<SegmentSummary>, String>),
    /// A remote segment, and whether the local records contradict it.
    Compared(PartitionId, Uuid, Result<bool, ErrorCode>),
    /// The segment to upload; `None` if it is gone.
    Sealed(PartitionId, Result<Option<Box<Sealed>>, String>),
}

/// A segment that is ready for its upload.
#[derive(Debug)]
pub(crate) struct Sealed {
    pub(crate) files: SealedSegment,
    pub(crate) last_checksum: Option<u32>,
}
