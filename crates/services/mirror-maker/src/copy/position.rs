//! Positions, and their format in Kafka Connect's offsets topic.
//!
//! ```text
//! key    ["MirrorSourceConnector",{"cluster":"A","partition":0,"topic":"orders"}]
//! value  {"offset":41,"leader_epoch":3,"topic_id":"...","target_topic_id":"...","upstream":41,"downstream":57}
//! ```
//!
//! Connect compares keys byte by byte, and so does this module. `offset` is the last offset that needs no copy.
//! MirrorMaker 2 ignores the other fields, and does not write them.

use ottla_client::{LeaderEpoch, TopicPartition, Uuid};
use serde_json::{Map, Value, json};

/// A place in the log of a source partition.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Cursor {
    /// The next offset to copy.
    pub(super) next: i64,
    /// Leader epoch of the batch before `next`, if it is known.
    pub(super) epoch: Option<LeaderEpoch>,
}

/// The progress of a partition. Unknown topic ids are zero.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Position {
    pub(super) cursor: Cursor,
    pub(super) source_id: Uuid,
    pub(super) target_id: Uuid,
    /// The source and target offsets of the last copied record. The next owner repeats them as an offset sync, because
    /// a crash just after a commit loses its syncs.
    pub(super) last_copy: Option<(i64, i64)>,
    /// The offset at which the remote partition has ended, if that was before `last_copy`. It is stored because the aborted
    /// writes of later attempts would hide the loss.
    pub(super) truncated_at: Option<i64>,
}

impl Position {
    pub(super) fn encode(&self) -> Vec<u8> {
        let mut fields = Map::new();
        fields.insert("offset".into(), (self.cursor.next - 1).into());
        if let Some(epoch) = self.cursor.epoch {
            fields.insert("leader_epoch".into(), epoch.0.into());
        }
        for (name, id) in [
            ("topic_id", self.source_id),
            ("target_topic_id", self.target_id),
        ] {
            // At offset 0, even the zero id of a broker before Kafka 2.8 shows that the value is a position.
            if !id.is_zero() || self.cursor.next == 0 {
                fields.insert(name.into(), id.to_string().into());
            }
        }
        if let Some((upstream, downstream)) = self.last_copy {
            fields.insert("upstream".into(), upstream.into());
            fields.insert("downstream".into(), downstream.into());
        }
        if let Some(end) = self.truncated_at {
            fields.insert("target_truncated_at".into(), end.into());
        }
        Value::Object(fields).to_string().into_bytes()
    }

    /// Decodes a value. Returns `None` for the values that MirrorMaker 2 takes for "no position".
    pub(super) fn decode(value: &[u8]) -> Result<Option<Self>, String> {
        let fields: Option<Map<String, Value>> =
            serde_json::from_slice(value).map_err(|error| error.to_string())?;
        let field = |name| fields.as_ref()?.get(name).filter(|it| !it.is_null());
        let Some(offset) = field("offset") else {
            return Ok(None);
        };
        let next = offset.as_i64().and_then(|last| last.checked_add(1));
        let next = next.ok_or("\"offset\" is not an offset")?;
        let id = |name| match field(name) {
            None => Ok(Uuid::ZERO),
            Some(id) => {
                let id = id.as_str().and_then(|text| text.parse().ok());
                id.ok_or_else(|| format!("\"{name}\" is not a topic id"))
            }
        };
        let epoch = field("leader_epoch").and_then(|epoch| i32::try_from(epoch.as_u64()?).ok());
        let offset = |name| field(name)?.as_i64().filter(|it| *it >= 0);
        let position = Self {
            cursor: Cursor {
                next,
                epoch: epoch.map(LeaderEpoch),
            },
            source_id: id("topic_id")?,
            target_id: id("target_topic_id")?,
            last_copy: offset("upstream").zip(offset("downstream")),
            truncated_at: offset("target_truncated_at"),
        };
        // Only this program writes -1 with a topic id, for a partition that starts again at offset 0.
        let is_set = next > 0 || next == 0 && field("topic_id").is_some();
        Ok(is_set.then_some(position))
    }
}

/// The key of a partition's position.
pub(super) fn key(connector: &str, cluster: &str, partition: &TopicPartition) -> Vec<u8> {
    let (prefix, suffix) = (key_prefix(connector, cluster), key_suffix(&partition.topic));
    format!("{prefix}{}{suffix}", partition.partition.0).into_bytes()
}

/// The end of all keys of a topic.
pub(super) fn key_suffix(topic: &str) -> String {
    format!(",\"topic\":{}}}]", json!(topic))
}

/// Whether two topic ids are both known, and not equal.
pub(super) fn differ(stored: Uuid, current: Uuid) -> bool {
    !stored.is_zero() && !current.is_zero() && stored != current
}

/// The beginning of all keys of a flow.
pub(super) fn key_prefix(connector: &str, cluster: &str) -> String {
    format!(
        "[{},{{\"cluster\":{},\"partition\":",
        json!(connector),
        json!(cluster)
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keys_and_values_have_connects_format() {
        let key = key(
            "MirrorSourceConnector",
            "A",
            &TopicPartition::new("orders", 7),
        );
        let expected =
            r#"["MirrorSourceConnector",{"cluster":"A","partition":7,"topic":"orders"}]"#;
        assert_eq!(key, expected.as_bytes());
        let mut position = Position::decode(br#"{"offset":41}"#).unwrap().unwrap();
        assert_eq!(
            position.cursor,
            Cursor {
                next: 42,
                epoch: None
            }
        );
        assert_eq!(position.encode(), br#"{"offset":41}"#);
        position.source_id = Uuid::from_entropy([7; 16]).unwrap();
        position.target_id = Uuid::from_entropy([8; 16]).unwrap();
        position.last_copy = Some((5, 9));
        position.truncated_at = Some(4);
        position.cursor = Cursor {
            next: 0,
            epoch: Some(LeaderEpoch(3)),
        };
        assert_eq!(Position::decode(&position.encode()), Ok(Some(position)));
    }

    #[test]
    fn the_start_of_a_topic_without_an_id_is_a_position() {
        let position = Position {
            cursor: Cursor::default(),
            source_id: Uuid::ZERO,
            target_id: Uuid::ZERO,
            last_copy: None,
            truncated_at: None,
        };
        assert_eq!(Position::decode(&position.encode()), Ok(Some(position)));
    }

    #[test]
    fn absent_positions_differ_from_damaged_ones() {
        for value in [
            "null",
            "{}",
            r#"{"offset":null}"#,
            r#"{"offset":-1}"#,
            r#"{"offset":-7}"#,
        ] {
            assert_eq!(Position::decode(value.as_bytes()), Ok(None), "{value}");
        }
        let too_large = format!(r#"{{"offset":{}}}"#, i64::MAX);
        for value in [
            "",
            "7",
            r#"{"offset":"7"}"#,
            r#"{"offset":1,"topic_id":5}"#,
            &too_large,
        ] {
            assert!(Position::decode(value.as_bytes()).is_err(), "{value}");
        }
    }
}
