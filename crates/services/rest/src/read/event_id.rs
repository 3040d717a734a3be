//! The id of a server-sent event, which holds the position of its stream.

use std::{collections::BTreeMap, fmt};

use ottla_types::Uuid;

/// The id of a topic, and the next offset in each of its partitions. The text is `TOPIC_ID:0=17,1=4@TIME`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EventId {
    /// Offsets mean nothing in another topic of the same name.
    pub(crate) topic: Uuid,
    pub(crate) offsets: BTreeMap<i32, i64>,
    /// The time from which the stream goes on if a repartition changes the offsets. Newer records may not have been delivered.
    pub(crate) time: i64,
}

impl EventId {
    pub(crate) fn parse(text: &str) -> Option<Self> {
        let (text, time) = text.split_once('@').unwrap_or((text, "0"));
        let time = time.parse().ok().filter(|it| *it >= 0)?;
        let (topic, pairs) = text.split_once(':')?;
        let mut offsets = BTreeMap::new();
        for pair in pairs.split(',') {
            let (partition, offset) = pair.split_once('=')?;
            let (partition, offset) = (partition.parse().ok()?, offset.parse().ok()?);
            if partition < 0 || offset < 0 || offsets.insert(partition, offset).is_some() {
                return None;
            }
        }
        let topic = topic.parse().ok()?;
        Some(Self {
            topic,
            offsets,
            time,
        })
    }
}

impl fmt::Display for EventId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.topic)?;
        let mut separator = ':';
        for (partition, offset) in &self.offsets {
            write!(f, "{separator}{partition}={offset}")?;
            separator = ',';
        }
        write!(f, "@{}", self.time)
    }
}
