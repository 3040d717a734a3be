//! The records of `_schemas`, in Confluent's format.
//!
//! Compaction compares the bytes of keys, so their members have Confluent's order.

use std::collections::BTreeMap;

use serde::{Deserialize, de::DeserializeOwned};
use serde_json::{Map, Value, json};

use super::{
    config::{Config, Mode},
    name::{self, DEFAULT_CONTEXT, Name},
    stored::{Extras, Metadata, Reference, RuleSet, Stored, or_empty},
};
use crate::Format;

/// A record for the topic.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Record {
    /// The key, as JSON.
    pub key: Vec<u8>,
    /// The value, as JSON. `None` is a tombstone.
    pub value: Option<Vec<u8>>,
}

/// A record that cannot be applied. It has changed no subject.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct InvalidRecord(pub(super) String);

const REDPANDA: &str = "The key has Redpanda's format";

impl InvalidRecord {
    /// Whether the record belongs to a registry with another format, whose ids this one would give out again.
    #[must_use]
    pub fn is_foreign_format(&self) -> bool {
        self.0 == REDPANDA
    }
}

impl Record {
    /// A record without effect. Appending it proves that the writer has seen the end of the topic.
    #[must_use]
    pub fn noop() -> Self {
        Self::new(&json!({"keytype": "NOOP", "magic": 0}), None)
    }

    pub(super) fn tombstone(key: &[u8]) -> Self {
        Self {
            key: key.to_vec(),
            value: None,
        }
    }

    fn new(key: &Value, value: Option<Value>) -> Self {
        Self {
            key: key.to_string().into_bytes(),
            value: value.map(|it| it.to_string().into_bytes()),
        }
    }

    /// A record whose key and value name `subject`. The default context has no name.
    fn about(kind: &str, subject: &str, members: Option<Map<String, Value>>) -> Self {
        let (mut key, mut value) = (json!({"keytype": kind}), Map::new());
        if !subject.is_empty() {
            key["subject"] = subject.into();
            value.insert("subject".to_owned(), subject.into());
        }
        key["magic"] = 0.into();
        Self::new(
            &key,
            members.map(|members| value.into_iter().chain(members).collect()),
        )
    }

    pub(super) fn version(
        subject: &str,
        version: i32,
        content: Option<(i32, &Stored, bool)>,
    ) -> Self {
        let key = json!({"keytype": "SCHEMA", "subject": subject, "version": version, "magic": 1});
        let value = content.map(|(id, stored, is_deleted)| {
            let mut value = json!({"subject": subject, "version": version, "id": id});
            stored.write(&mut value, &stored.text);
            value["deleted"] = is_deleted.into();
            value
        });
        Self::new(&key, value)
    }

    pub(super) fn config(scope: &str, config: Option<&Config>) -> Self {
        Self::about("CONFIG", scope, config.map(|it| it.0.clone()))
    }

    pub(super) fn mode(scope: &str, mode: Option<Mode>) -> Self {
        Self::about("MODE", scope, mode.map(|it| member("mode", it.name())))
    }

    pub(super) fn delete_subject(subject: &str, version: i32) -> Self {
        Self::about("DELETE_SUBJECT", subject, Some(member("version", version)))
    }

    pub(super) fn context(context: &str, exists: bool) -> Self {
        let key =
            json!({"keytype": "CONTEXT", "tenant": "default", "context": context, "magic": 0});
        Self::new(
            &key,
            exists.then(|| json!({"tenant": "default", "context": context})),
        )
    }

    /// The highest id of each context, which outlives the compaction of deleted schemas (R1). Other registries take the
    /// key for a NOOP, but its bytes differ from those that they write.
    pub(super) fn highest_ids(ids: &BTreeMap<&str, i32>) -> Self {
        let key = json!({"keytype": "NOOP", "subject": null, "magic": 0});
        Self::new(&key, Some(json!({"highestIds": ids})))
    }
}

fn member(key: &str, value: impl Into<Value>) -> Map<String, Value> {
    Map::from_iter([(key.to_owned(), value.into())])
}

/// The meaning of a record.
pub(super) enum Change {
    Version {
        subject: Name,
        version: i32,
        value: Option<Result<VersionValue, Unreadable>>,
    },
    Config(Name, Option<Config>),
    Mode(Name, Option<Mode>),
    /// The versions up to this one are soft-deleted.
    DeleteSubject(Name, i32),
    /// The soft-deleted versions of a subject or context are gone.
    Clear(Name),
    Context(Name, bool),
    HighestIds(BTreeMap<String, i32>),
    Nothing,
}

/// The value of a version that cannot be used, and its id if that can be read.
pub(super) struct Unreadable(pub(super) InvalidRecord, pub(super) Option<i32>);

#[derive(Deserialize)]
struct Key {
    keytype: String,
    subject: Option<String>,
    version: Option<i32>,
    context: Option<String>,
    /// The offset at which Redpanda's writer expected the record.
    seq: Option<i64>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct VersionValue {
    pub(super) id: i32,
    #[serde(default, deserialize_with = "or_empty")]
    pub(super) deleted: bool,
    schema_type: Option<String>,
    #[serde(default, deserialize_with = "or_empty")]
    references: Vec<Reference>,
    metadata: Option<Box<Metadata>>,
    rule_set: Option<Box<RuleSet>>,
    schema: String,
}

impl VersionValue {
    pub(super) fn stored(self) -> Result<Stored, InvalidRecord> {
        let name = self.schema_type.as_deref().unwrap_or("AVRO");
        let format = Format::from_name(name)
            .ok_or_else(|| InvalidRecord(format!("The schema type {name} is unknown")))?;
        let extras = Extras {
            metadata: self.metadata,
            rules: self.rule_set,
        };
        Ok(Stored::new(format, self.schema, self.references, extras))
    }
}

fn json<T: DeserializeOwned>(part: &str, bytes: &[u8]) -> Result<T, InvalidRecord> {
    serde_json::from_slice(bytes)
        .map_err(|error| InvalidRecord(format!("The {part} is malformed: {error}")))
}

fn version_value(bytes: &[u8]) -> Result<VersionValue, Unreadable> {
    json("value", bytes).map_err(|error| {
        let members = serde_json::from_slice::<Value>(bytes).unwrap_or_default();
        Unreadable(error, i32::deserialize(&members["id"]).ok())
    })
}

impl Change {
    /// The key under which this registry would replace or delete the record.
    pub(super) fn usual_key(&self) -> Option<Vec<u8>> {
        let tombstone = match self {
            Self::Version {
                subject, version, ..
            } => Record::version(subject, *version, None),
            Self::Config(scope, _) => Record::config(scope, None),
            Self::Mode(scope, _) => Record::mode(scope, None),
            Self::Context(context, _) => Record::context(context, false),
            _ => return None,
        };
        Some(tombstone.key)
    }

    pub(super) fn read(key: &[u8], value: Option<&[u8]>) -> Result<Self, InvalidRecord> {
        let key: Key = json("key", key)?;
        if key.seq.is_some() {
            return Err(InvalidRecord(REDPANDA.to_owned()));
        }
        let missing =
            |member| InvalidRecord(format!("The {} record has no valid {member}", key.keytype));
        let subject = name::qualify(DEFAULT_CONTEXT, key.subject.as_deref().unwrap_or_default());
        let object = || {
            value
                .map(|it| json::<Map<String, Value>>("value", it))
                .transpose()
        };
        Ok(match &*key.keytype {
            "SCHEMA" => Self::Version {
                subject,
                version: key.version.ok_or_else(|| missing("version"))?,
                value: value.map(version_value),
            },
            "CONFIG" => {
                let mut members = object()?;
                if let Some(members) = &mut members {
                    members.retain(|key, value| !value.is_null() && key != "subject");
                }
                Self::Config(subject, members.map(Config))
            }
            "MODE" => {
                let mode = |it: Map<_, _>| Mode::from_name(it.get("mode").and_then(Value::as_str)?);
                Self::Mode(
                    subject,
                    object()?
                        .map(|it| mode(it).ok_or_else(|| missing("mode")))
                        .transpose()?,
                )
            }
            "DELETE_SUBJECT" => match object()? {
                Some(members) => {
                    let version = members
                        .get("version")
                        .and_then(|it| i32::deserialize(it).ok());
                    Self::DeleteSubject(subject, version.ok_or_else(|| missing("version"))?)
                }
                None => Self::DeleteSubject(subject, i32::MIN),
            },
            "CLEAR_SUBJECT" if value.is_some() => Self::Clear(subject),
            "CONTEXT" => Self::Context(
                key.context
                    .as_deref()
                    .ok_or_else(|| missing("context"))?
                    .into(),
                value.is_some(),
            ),
            "NOOP" => match object()?.and_then(|mut it| it.remove("highestIds")) {
                Some(ids) => {
                    Self::HighestIds(BTreeMap::deserialize(ids).map_err(|_| missing("highestIds"))?)
                }
                None => Self::Nothing,
            },
            _ => Self::Nothing,
        })
    }
}
