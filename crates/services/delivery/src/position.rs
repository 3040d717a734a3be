//! The position of a partition's delivery, and the record that stores it.

use ottla_client::relay::{Context as _, Failure};
use ottla_records::{BatchBuilder, Header, RecordDraft};
use ottla_types::delivery::{POSITION, Time};
use serde::{Deserialize, Serialize};

const VERSION: u32 = 1;

/// The place of a record in the order of delivery.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Key {
    pub(crate) due: i64,
    pub(crate) offset: i64,
}

impl Key {
    /// The key of a record with this `time` and `timestamp`, in a topic with this fixed `delay`.
    pub(crate) fn of(time: Option<Time>, timestamp: i64, offset: i64, delay: i64) -> Self {
        let due = time.unwrap_or(Time::In(delay)).due(timestamp);
        Self { due, offset }
    }
}

/// The statement that all records before the offset `end` whose key is below (`due`, `offset`) are finished.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Step {
    pub(crate) end: i64,
    pub(crate) due: i64,
    pub(crate) offset: i64,
    /// The topic's fixed delay at that time, on which the keys of some records depend.
    pub(crate) delay: i64,
}

impl Step {
    fn bound(self, shift: i64) -> Key {
        Key {
            due: self.due.saturating_sub(shift),
            offset: self.offset,
        }
    }

    fn includes(self, other: Self) -> bool {
        self.end >= other.end
            && self.bound(0) >= other.bound(0)
            && self.bound(self.delay) >= other.bound(other.delay)
    }
}

/// A record by its offset and the hash of its content. It finds the same record in a copy with other offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Landmark {
    pub(crate) offset: i64,
    pub(crate) hash: u64,
}

/// The moment at which a copy began to deliver without knowing how far its original has come.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Takeover {
    pub(crate) time: i64,
    /// The log end offset at that time.
    pub(crate) end: i64,
    /// The number of records that were overdue then, and have been delivered since.
    pub(crate) count: i64,
}

impl Takeover {
    /// Whether the original may have delivered the record.
    pub(crate) const fn doubts(self, key: Key) -> bool {
        key.due <= self.time && key.offset < self.end
    }
}

/// The records of a partition that are finished. It is stored as JSON, in a record with the header [`POSITION`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Position {
    version: u32,
    /// The id of the topic to whose offsets the position refers.
    pub(crate) topic: String,
    /// No record before this offset waits.
    pub(crate) first: i64,
    /// Usually there is one. Another stays while the newest has a lower time: after a record that was overdue when it
    /// arrived, a jump of the clock back, or a longer fixed delay.
    pub(crate) steps: Vec<Step>,
    /// The last record before the end of the newest step.
    pub(crate) last: Option<Landmark>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) takeover: Option<Takeover>,
}

#[derive(Deserialize)]
struct Versioned {
    version: u32,
}

impl Position {
    /// Whether `value` is a position of any version.
    pub(crate) fn has_version(value: &[u8]) -> bool {
        serde_json::from_slice::<Versioned>(value).is_ok()
    }

    /// Reads the value of the record at `offset`.
    pub(crate) fn decode(value: &[u8], offset: i64) -> Result<Self, Failure> {
        let action = format_args!("read the position at offset {offset}");
        let Versioned { version } = serde_json::from_slice(value).context(action)?;
        if version != VERSION {
            return Err(Failure::new(format!(
                "The position at offset {offset} has the unknown version {version}. Upgrade this broker."
            )));
        }
        serde_json::from_slice(value).context(action)
    }

    pub(crate) fn encode(&self) -> crate::Result<Vec<u8>> {
        let versioned = Self {
            version: VERSION,
            ..self.clone()
        };
        serde_json::to_vec(&versioned).context("encode the position")
    }

    /// The batch with a record that has this `value`.
    pub(crate) fn batch(value: &[u8], now_ms: i64) -> BatchBuilder {
        let mut builder = BatchBuilder::new();
        builder.append(&RecordDraft {
            timestamp: now_ms,
            key: None,
            value: Some(value),
            headers: &[Header {
                key: POSITION.as_bytes(),
                value: None,
            }],
        });
        builder
    }

    /// Whether the position makes no statement about records from `offset` on.
    pub(crate) fn precedes(&self, offset: i64) -> bool {
        self.first <= offset && self.steps.iter().all(|it| it.end <= offset)
    }

    /// Whether the record is delivered, or was replaced before it was due.
    pub(crate) fn covers(&self, time: Option<Time>, timestamp: i64, offset: i64) -> bool {
        (self.steps.iter())
            .any(|it| offset < it.end && Key::of(time, timestamp, offset, it.delay) < it.bound(0))
    }

    pub(crate) fn add(&mut self, step: Step) {
        self.steps.retain(|it| !step.includes(*it));
        self.steps.push(step);
    }

    /// The position in a copy with other offsets, where the [`last`](Self::last) record is at `offset`. It covers no
    /// more records than the original.
    pub(crate) fn translated(&self, offset: Option<i64>) -> Self {
        let step = self.steps.last().zip(offset).map(|(step, last)| Step {
            end: last + 1,
            offset: 0,
            ..*step
        });
        Self {
            topic: self.topic.clone(),
            steps: step.into_iter().collect(),
            ..Self::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_stored_form_is_stable_and_another_version_is_refused() {
        let stored = r#"{"version":1,"topic":"t","first":2,"steps":[{"end":5,"due":70,"offset":3,"delay":10}],"last":{"offset":4,"hash":9},"takeover":{"time":60,"end":5,"count":1}}"#;
        let position = Position::decode(stored.as_bytes(), 5).unwrap();
        assert_eq!(position.encode().unwrap(), stored.as_bytes());
        assert!(position.covers(None, 60, 2) && !position.covers(None, 60, 3));
        assert!(
            position.covers(Some(Time::At(69)), 99, 4) && !position.covers(Some(Time::At(0)), 0, 5)
        );
        let refusal = Position::decode(br#"{"version":2,"steps":7}"#, 5).unwrap_err();
        assert!(refusal.to_string().contains("unknown version 2"));
    }
}
