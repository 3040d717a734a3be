//! The topic settings and names with which `ottla topics repartition` changes a topic's number of partitions.

use std::fmt;

pub use crate::extensions::{names::WORK_TOPICS, topic_settings::REPARTITION as STATE};

/// The suffix of the work topic that has the records in their new partitions.
pub const COPY_SUFFIX: &str = "_copy";
/// The suffix of the work topic that lists the ranges in the copy.
pub const JOURNAL_SUFFIX: &str = "_journal";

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
    /// The topic refuses producers, since its copy is about to replace it.
    Sealed,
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
            other => Some(
                other
                    .strip_prefix("for:")
                    .map_or(Self::Sealed, Self::WorkFor),
            ),
        }
    }
}

impl fmt::Display for Role<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Copying => f.write_str("copying"),
            Self::Sealed => f.write_str("sealed"),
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
