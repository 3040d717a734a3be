//! [`RemoteSegment`]: the description of one upload of a log segment.

use std::sync::Arc;

use bytes::Bytes;
use ottla_types::{BrokerId, LeaderEpoch, Offset, PartitionIndex, TopicId, Uuid, WallMs};

/// One upload of a log segment. Each attempt has its own id.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RemoteSegment {
    /// Name of the topic.
    pub topic: Arc<str>,
    /// Id of the topic.
    pub topic_id: TopicId,
    /// Index of the partition.
    pub partition: PartitionIndex,
    /// Id of the upload.
    pub id: Uuid,
    /// The base offset of the segment.
    pub start_offset: Offset,
    /// The last offset, inclusive: the base offset of the next segment minus 1.
    pub end_offset: Offset,
    /// The largest timestamp of its records.
    pub max_timestamp: WallMs,
    /// The broker that started the upload.
    pub broker: BrokerId,
    /// The time at which the upload started.
    pub started_at: WallMs,
    /// Bytes of the segment file, before compression and encryption.
    pub size: u64,
    /// The leader epochs of its records in ascending order, each with its first offset within the segment.
    pub epochs: Vec<(LeaderEpoch, Offset)>,
    /// Whether the segment is known to have no transaction index.
    pub is_txn_index_empty: bool,
    /// The data that the store returned for the finished upload.
    pub custom_metadata: Option<Bytes>,
    /// The checksum of its last batch, which tells apart logs with equal offsets and leader epochs. `None` if the uploader
    /// has not recorded it, or compaction may have changed that batch.
    pub last_checksum: Option<u32>,
    /// The `retention.ms` and `retention.bytes` that a leader last applied; `None` if none has recorded them.
    pub retention: Option<(i64, i64)>,
    /// The highest leader epoch in which a leader has recorded `retention` again, after the upload.
    pub renewed_in: Option<LeaderEpoch>,
}

impl RemoteSegment {
    /// Creates the description of an empty segment. The caller sets the other fields.
    #[must_use]
    pub const fn new(
        topic: Arc<str>,
        topic_id: TopicId,
        partition: PartitionIndex,
        id: Uuid,
    ) -> Self {
        Self {
            topic,
            topic_id,
            partition,
            id,
            start_offset: Offset(0),
            end_offset: Offset(-1),
            max_timestamp: WallMs(-1),
            broker: BrokerId::NONE,
            started_at: WallMs(0),
            size: 0,
            epochs: Vec::new(),
            is_txn_index_empty: false,
            custom_metadata: None,
            last_checksum: None,
            retention: None,
            renewed_in: None,
        }
    }

    /// The highest leader epoch in which the segment is known to have been in use.
    #[must_use]
    pub fn last_used_in(&self) -> Option<LeaderEpoch> {
        self.epochs.last().map(|it| it.0).max(self.renewed_in)
    }

    /// The offset after the segment.
    #[must_use]
    pub const fn next_offset(&self) -> Offset {
        Offset(self.end_offset.0.saturating_add(1))
    }
}

/// The state of an upload in `__remote_log_metadata`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SegmentState {
    /// The objects may be incomplete.
    CopyStarted,
    /// The objects are complete. Only this state is readable.
    CopyFinished,
    /// Some objects may be gone.
    DeleteStarted,
    /// All objects are gone.
    DeleteFinished,
}
