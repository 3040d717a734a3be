//! The topic settings and names with which `ottla topics repartition` changes a topic's number of partitions.

use std::fmt;

use crate::TopicId;
pub use crate::extensions::{names::WORK_TOPICS, topic_settings::REPARTITION as STATE};

/// The word after [`WORK_TOPICS`] in the name of the topic that has the records in their new partitions.
pub const COPY: &str = "copy_";
/// The word after [`WORK_TOPICS`] in the name of the topic that lists the ranges in the copy.
pub const JOURNAL: &str = "journal_";

/// A part of the message with which a leader refuses records during the swap. Other refusals have the same error code.
pub const SEALED: &str = "is sealed while its number of partitions changes";
/// The start of the message with which a leader refuses a key in the wrong partition. Other refusals have the same error code.
pub const MISPLACED: &str = "The key belongs in partition";

/// Whether `topic` has the name of a repartition's copy.
#[must_use]
pub fn is_copy(topic: &str) -> bool {
    (topic.strip_prefix(WORK_TOPICS)).is_some_and(|it| it.starts_with(COPY))
}

/// Whether `topic` has the name of a repartition's copy or journal.
#[must_use]
#[inline]
pub fn is_work_topic(topic: &str) -> bool {
    topic.starts_with(WORK_TOPICS)
}

/// A topic's part in a repartition: the value of [`STATE`]. Retention and compaction wait in every topic that has one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role<'a> {
    /// The topic is being copied, and accepts producers.
    Copying,
    /// The topic refuses producers, since the copy with this id is about to replace it.
    Sealed(TopicId),
    /// The topic is the copy or the journal of the named one.
    WorkFor(&'a str),
}

impl<'a> Role<'a> {
    /// `None` for an empty value. An unknown one, from a later release, counts as sealed.
    #[must_use]
    pub fn parse(value: &'a str) -> Option<Self> {
        match value.trim() {
            "" => None,
            "copying" => Some(Self::Copying),
            other => Some(match other.split_once(':') {
                Some(("for", topic)) => Self::WorkFor(topic),
                Some(("sealed", id)) => Self::Sealed(id.parse().unwrap_or(TopicId::ZERO)),
                _ => Self::Sealed(TopicId::ZERO),
            }),
        }
    }

    /// Whether the topic refuses producers.
    #[must_use]
    pub const fn is_sealed(self) -> bool {
        matches!(self, Self::Sealed(_))
    }
}

impl fmt::Display for Role<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Copying => f.write_str("copying"),
            Self::Sealed(copy) => write!(f, "sealed:{copy}"),
            Self::WorkFor(topic) => write!(f, "for:{topic}"),
        }
    }
}

/// The hash with which producers choose the partition of a key. The names are those of librdkafka.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Partitioner {
    /// Murmur2.
    Murmur2,
    /// CRC-32. An empty key counts as none.
    Consistent,
    /// FNV-1a.
    Fnv1a,
}

impl Partitioner {
    /// The topic setting with the partitioner that the leaders enforce.
    pub const SETTING: &str = "ottla.partitioner";
    /// All partitioners.
    pub const ALL: [Self; 3] = [Self::Murmur2, Self::Consistent, Self::Fnv1a];

    /// The value of [`Self::SETTING`].
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Murmur2 => "murmur2",
            Self::Consistent => "consistent",
            Self::Fnv1a => "fnv1a",
        }
    }

    /// The partitioner with this name, if there is one.
    #[must_use]
    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.into_iter().find(|it| it.name() == name.trim())
    }

    /// The best known libraries that have it as their default.
    #[must_use]
    pub const fn libraries(self) -> &'static str {
        match self {
            Self::Murmur2 => "Java, kafka-python, KafkaJS, franz-go",
            Self::Consistent => "librdkafka and its bindings",
            Self::Fnv1a => "Sarama, kafka-go's Hash",
        }
    }
}
