//! The documents of the REST API.

use std::fmt;

use ottla_schemas::Format;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::{RegistryError, context_prefix};

/// A version of a subject.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Version {
    /// The newest version that is not deleted.
    Latest,
    /// The version with this number.
    Number(i32),
}

impl Version {
    /// Parses `latest`, -1 or a number from 1.
    pub fn parse(text: &str) -> Option<Self> {
        match text {
            "latest" | "-1" => Some(Self::Latest),
            _ => text.parse().ok().filter(|it| *it > 0).map(Self::Number),
        }
    }
}

impl fmt::Display for Version {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Latest => f.write_str("latest"),
            Self::Number(number) => number.fmt(f),
        }
    }
}

/// A schema's reference to a version of another subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reference {
    /// An Avro full name, the target of a `$ref`, or a Protobuf import path.
    pub name: String,
    /// The subject. Without a context, it is in that of the referring schema.
    pub subject: String,
    /// The version; -1 for the latest.
    pub version: i32,
}

impl Reference {
    /// The reference `name` to a version of `subject`.
    pub fn new(name: impl Into<String>, subject: impl Into<String>, version: i32) -> Self {
        Self {
            name: name.into(),
            subject: subject.into(),
            version,
        }
    }
}

/// A schema's text with everything that belongs to its identity.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Definition {
    /// The name of the format, such as `AVRO`. A registry may have formats that [`Format`] lacks.
    #[serde(default = "avro")]
    pub schema_type: String,
    /// The direct references.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub references: Vec<Reference>,
    /// Tags and properties.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub metadata: Option<Value>,
    /// Rules that clients apply.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub rule_set: Option<Value>,
    /// The text.
    pub schema: String,
}

fn avro() -> String {
    Format::Avro.name().to_owned()
}

impl Definition {
    /// A definition without metadata and rules.
    pub fn new(format: Format, schema: impl Into<String>, references: Vec<Reference>) -> Self {
        Self {
            schema_type: format.name().to_owned(),
            references,
            metadata: None,
            rule_set: None,
            schema: schema.into(),
        }
    }

    /// The format, unless it is unknown.
    pub fn format(&self) -> Result<Format, RegistryError> {
        Format::from_name(&self.schema_type).ok_or_else(|| {
            RegistryError::invalid(format!("The schema type {} is unknown.", self.schema_type))
        })
    }
}

/// A version of a subject.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The subject, with its context unless that is the default one.
    pub subject: String,
    /// The version.
    pub version: i32,
    /// The id of the schema in the subject's context.
    pub id: i32,
    /// The hash of the schema. Older registries have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub guid: Option<String>,
    /// The schema.
    #[serde(flatten)]
    pub definition: Definition,
    /// The time of the last change, in milliseconds since the epoch. Older registries have none.
    #[serde(default, rename = "ts", skip_serializing_if = "Option::is_none")]
    pub timestamp: Option<i64>,
    /// Whether the version is soft-deleted. Older registries do not say so.
    #[serde(default)]
    pub deleted: bool,
}

/// The name of a version.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct SubjectVersion {
    /// The subject.
    pub subject: String,
    /// The version.
    pub version: i32,
}

/// The result of a compatibility check.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Compatibility {
    /// Whether the schema may be registered.
    pub is_compatible: bool,
    /// The registry's findings.
    #[serde(default)]
    pub messages: Vec<String>,
}

/// The settings of a subject, a context or the registry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Config {
    /// The compatibility level, such as `BACKWARD`.
    #[serde(
        default,
        rename = "compatibility",
        alias = "compatibilityLevel",
        skip_serializing_if = "Option::is_none"
    )]
    pub level: Option<String>,
    /// The other settings, such as `normalize` and `alias`.
    #[serde(flatten)]
    pub others: Map<String, Value>,
}

impl Config {
    /// The subject that requests for this one go to.
    pub fn alias(&self) -> Option<&str> {
        self.others
            .get("alias")?
            .as_str()
            .filter(|it| !it.is_empty())
    }
}

/// `subject` as the schemas of `referrer` mean it: with the context of `referrer`, unless it has its own.
pub fn qualified(subject: &str, referrer: &str) -> String {
    match context_prefix(subject) {
        "" => format!("{}{subject}", context_prefix(referrer)),
        ":.:" => subject[3..].to_owned(),
        _ => subject.to_owned(),
    }
}
