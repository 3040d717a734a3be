//! [`ObjectName`]: the keys of a segment's three objects.

use std::{fmt, sync::Arc};

use ottla_tiering::RemoteSegment;
use ottla_types::{Offset, PartitionIndex, TopicId, Uuid};

/// The length of a UUID in Kafka's base64.
const ID_LENGTH: usize = 22;

/// One of the three objects of a segment, in the order of their upload.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum ObjectKind {
    /// The batches.
    Log,
    /// The indexes, the producer snapshot and the leader epochs.
    Indexes,
    /// The description of the other two.
    Manifest,
}

impl ObjectKind {
    pub(crate) const ALL: [Self; 3] = [Self::Log, Self::Indexes, Self::Manifest];

    pub(crate) const fn suffix(self) -> &'static str {
        match self {
            Self::Log => ".log",
            Self::Indexes => ".indexes",
            Self::Manifest => ".rsm-manifest",
        }
    }
}

/// The parts of a key without the key prefix. `Display` writes the key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ObjectName {
    /// Name of the topic.
    pub topic: Arc<str>,
    /// Id of the topic.
    pub topic_id: TopicId,
    /// Index of the partition.
    pub partition: PartitionIndex,
    /// The base offset of the segment.
    pub start_offset: Offset,
    /// Id of the upload.
    pub id: Uuid,
    /// Which object of the segment it is.
    pub kind: ObjectKind,
}

impl ObjectName {
    /// The name of an object of `segment`.
    #[must_use]
    pub fn of(segment: &RemoteSegment, kind: ObjectKind) -> Self {
        Self {
            topic: Arc::clone(&segment.topic),
            topic_id: segment.topic_id,
            partition: segment.partition,
            start_offset: segment.start_offset,
            id: segment.id,
            kind,
        }
    }

    /// Parses `TOPIC-TOPIC_ID/PARTITION/START_OFFSET-ID.SUFFIX`. `None` for every key that no upload would write.
    #[must_use]
    pub fn parse(key: &str) -> Option<Self> {
        let strip = |kind: ObjectKind| Some((kind, key.strip_suffix(kind.suffix())?));
        let (kind, stem) = ObjectKind::ALL.into_iter().find_map(strip)?;
        let (topic, rest) = stem.split_once('/')?;
        let (partition, file) = rest.split_once('/')?;
        let (topic, topic_id) = split_id(topic)?;
        let (start_offset, id) = split_id(file)?;
        let is_legal = |it: u8| it.is_ascii_alphanumeric() || b"-._".contains(&it);
        let name = Self {
            topic: topic.into(),
            topic_id,
            partition: PartitionIndex(partition.parse().ok().filter(|it| *it >= 0)?),
            start_offset: Offset(start_offset.parse().ok().filter(|it| *it >= 0)?),
            id,
            kind,
        };
        (!topic.is_empty() && topic.bytes().all(is_legal) && name.to_string() == key)
            .then_some(name)
    }

    /// The key without its suffix.
    pub(crate) fn stem(&self) -> String {
        let Self {
            topic,
            topic_id,
            partition,
            start_offset,
            id,
            ..
        } = self;
        format!("{topic}-{topic_id}/{partition}/{:020}-{id}", start_offset.0)
    }
}

impl fmt::Display for ObjectName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", self.stem(), self.kind.suffix())
    }
}

/// Splits `TEXT-ID` by length, since both parts can contain hyphens.
fn split_id(text: &str) -> Option<(&str, Uuid)> {
    let (rest, id) = text.split_at_checked(text.len().checked_sub(ID_LENGTH)?)?;
    Some((rest.strip_suffix('-')?, id.parse().ok()?))
}
