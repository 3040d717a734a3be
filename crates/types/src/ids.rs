//! Ids, offsets and epochs, each with a type of its own, so that they cannot be confused.

use std::{fmt, sync::Arc};

use crate::Uuid;

macro_rules! id {
    ($(#[$doc:meta])* $name:ident($inner:ty), none = $none:expr) => {
        $(#[$doc])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
        #[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
        pub struct $name(pub $inner);

        impl $name {
            /// The value that stands for "none" in Kafka's messages and files.
            pub const NONE: Self = Self($none);
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }

        impl From<$inner> for $name {
            fn from(value: $inner) -> Self {
                Self(value)
            }
        }
    };
}

id!(
    /// Position of a record in a partition, from 0. `NONE` is -1.
    Offset(i64),
    none = -1
);
id!(
    /// Epoch of a partition's leader, or of the metadata quorum's leader, from 0. Each newly
    /// elected leader has a higher one. `NONE` is -1.
    LeaderEpoch(i32),
    none = -1
);
id!(
    /// Node id of a broker or controller, at least 0. `NONE` is -1.
    BrokerId(i32),
    none = -1
);
id!(
    /// Epoch of a broker's registration: the offset of the registration's record in the metadata
    /// log. A broker has a new one after each restart. `NONE` is -1.
    BrokerEpoch(i64),
    none = -1
);
id!(
    /// Index of a partition within its topic, from 0. `NONE` is -1.
    PartitionIndex(i32),
    none = -1
);
id!(
    /// Id of an idempotent or transactional producer, from 0. `NONE` is -1.
    ProducerId(i64),
    none = -1
);
id!(
    /// Epoch of a producer id, 0 to 32767. The newest producer with an id has the highest epoch;
    /// brokers refuse the older ones. `NONE` is -1.
    ProducerEpoch(i16),
    none = -1
);

/// Id of a topic. A topic that is deleted and created again under the same name has a new id.
pub type TopicId = Uuid;

impl Offset {
    /// The offset that follows this one.
    #[must_use]
    pub const fn next(self) -> Self {
        Self(self.0.saturating_add(1))
    }

    /// This offset plus `delta`.
    #[must_use]
    pub const fn plus(self, delta: i64) -> Self {
        Self(self.0.saturating_add(delta))
    }
}

/// Identifies a request that a state machine answers later. The machine returns the token with its
/// answer; the caller knows which connection the token stands for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct RequestToken(pub u64);

/// A partition, identified by the name of its topic and its index. Clones share the name's memory.
///
/// ```
/// use ottla_types::TopicPartition;
///
/// assert_eq!(TopicPartition::new("orders", 3).to_string(), "orders-3");
/// ```
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TopicPartition {
    /// Name of the topic.
    pub topic: Arc<str>,
    /// Index of the partition within the topic, from 0.
    pub partition: PartitionIndex,
}

impl TopicPartition {
    /// The partition of `topic` with the index `partition`.
    pub fn new(topic: impl Into<Arc<str>>, partition: impl Into<PartitionIndex>) -> Self {
        Self {
            topic: topic.into(),
            partition: partition.into(),
        }
    }
}

impl fmt::Display for TopicPartition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.topic, self.partition)
    }
}
