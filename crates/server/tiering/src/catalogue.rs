//! [`Catalogue`]: the remote segments of all partitions, as the records of `__remote_log_metadata` describe them.
//!
//! I1  every partition in the catalogue has a segment
//! I2  a record that is refused or dropped changes nothing

use std::{collections::BTreeMap, sync::Arc};

use bytes::Bytes;
use ottla_types::{Offset, PartitionIndex, TopicId, Uuid};

use crate::{
    RecordError, RemoteLog, RemoteSegment, SegmentState,
    record::{Event, Renewal, decode},
};

/// The step that a record has made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Change {
    /// Id of the topic.
    pub topic_id: TopicId,
    /// Index of the partition.
    pub partition: PartitionIndex,
    /// Id of the upload.
    pub id: Uuid,
    /// The state after the record.
    pub state: SegmentState,
}

/// The remote segments of all partitions. Of the deleted ones, it keeps only the highest end of each partition.
#[derive(Clone, Debug, Default)]
pub struct Catalogue {
    partitions: BTreeMap<(TopicId, PartitionIndex), RemoteLog>,
    deleted_ends: BTreeMap<(TopicId, PartitionIndex), Offset>,
}

impl Catalogue {
    /// Applies the value of the next record. A repeat of a segment's current state counts as a change.
    ///
    /// Returns `None` for a transition that Kafka does not allow, an update of an unknown segment, and a record about the
    /// deletion of a partition. The last removes no segment, since it does not prove that the objects are gone.
    ///
    /// # Errors
    /// If the record is damaged, or has an unknown type, version or state. The catalogue is then unchanged.
    pub fn apply(&mut self, value: &[u8]) -> Result<Option<Change>, RecordError> {
        Ok(match decode(value)? {
            Event::Started(segment) => self.start(segment),
            Event::Updated(change, custom_metadata, renewal) => {
                self.update(change, custom_metadata, renewal)
            }
            Event::PartitionDeletion => None,
        })
    }

    /// The segments of a partition, if it has any.
    #[must_use]
    pub fn partition(&self, topic_id: TopicId, index: PartitionIndex) -> Option<&RemoteLog> {
        self.partitions.get(&(topic_id, index))
    }

    /// The partitions that have segments, by topic id and index.
    pub fn partitions(&self) -> impl Iterator<Item = ((TopicId, PartitionIndex), &RemoteLog)> {
        self.partitions.iter().map(|(key, log)| (*key, log))
    }

    /// The highest end, exclusive, of a partition's finished segments whose deletion has started.
    #[must_use]
    pub fn deleted_end(&self, topic_id: TopicId, index: PartitionIndex) -> Option<Offset> {
        self.deleted_ends.get(&(topic_id, index)).copied()
    }

    fn start(&mut self, mut segment: RemoteSegment) -> Option<Change> {
        let change = Change {
            topic_id: segment.topic_id,
            partition: segment.partition,
            id: segment.id,
            state: SegmentState::CopyStarted,
        };
        let first_of_topic = (segment.topic_id, PartitionIndex(i32::MIN));
        if let Some((_, log)) = self.partitions.range(first_of_topic..).next()
            && log.topic == segment.topic
        {
            segment.topic = Arc::clone(&log.topic);
        }
        let log = (self.partitions.entry((change.topic_id, change.partition)))
            .or_insert_with(|| RemoteLog::new(Arc::clone(&segment.topic)));
        log.start(segment).then_some(change)
    }

    fn update(
        &mut self,
        change: Change,
        custom_metadata: Option<Bytes>,
        renewal: Option<Renewal>,
    ) -> Option<Change> {
        let key = (change.topic_id, change.partition);
        let log = self.partitions.get_mut(&key)?;
        if change.state == SegmentState::DeleteStarted
            && let Some((segment, SegmentState::CopyFinished)) = log.segment(change.id)
        {
            let end = self.deleted_ends.entry(key).or_insert(Offset(0));
            *end = segment.next_offset().max(*end);
        }
        let is_applied = log.update(change.id, change.state, custom_metadata, renewal);
        if log.is_empty() {
            self.partitions.remove(&key);
        }
        is_applied.then_some(change)
    }
}
