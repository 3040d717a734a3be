//! The definition of one configuration key: name, type, default, check, and whether it can change while the
//! node runs.

use super::{check::Check, value::Value};
use crate::{error::ConfigError, terms::Type};

/// One configuration key, declared once in the tables of this crate.
#[derive(Debug, Clone, Copy)]
pub struct Key {
    /// Name in files and in requests.
    pub name: &'static str,
    /// Type of its value.
    pub kind: Type,
    /// Value that holds when nothing else is given.
    pub default: DefaultValue,
    /// Condition on the value, beyond its type.
    pub check: Check,
    /// How much the key matters, as the reference documentation ranks it.
    pub importance: Importance,
    /// Whether and how the key may change while the node runs.
    pub mode: UpdateMode,
    /// Whether DescribeConfigs lists it only where it is set: internal keys of Apache Kafka, and those that
    /// only Ottla has.
    pub hidden: bool,
    /// Keys that can supply the value, in order of precedence. For a topic or group key these are broker
    /// keys. Empty for a broker key without synonyms.
    pub synonyms: &'static [&'static str],
    /// The protection that the key asks for, if this version does not have it: a node does not
    /// start with such a key, since its operator would wrongly assume that the node is protected.
    pub missing_protection: Option<&'static str>,
    /// One line of documentation.
    pub doc: &'static str,
}

impl Key {
    /// Parses and checks a value given as text.
    ///
    /// # Errors
    /// [`ConfigError::Invalid`] and the list errors, with Apache Kafka's text.
    pub fn parse(&self, text: &str) -> Result<Value, ConfigError> {
        let value = self
            .check
            .prepare(Value::parse(self.name, self.kind, text)?);
        self.check.verify(self.name, &value)?;
        Ok(value)
    }

    /// The default as a value; [`Value::Null`] when there is none.
    #[must_use]
    pub fn default_value(&self) -> Value {
        match self.default {
            DefaultValue::Text(text) => {
                Value::parse(self.name, self.kind, text).unwrap_or(Value::Null)
            }
            DefaultValue::Null | DefaultValue::Required => Value::Null,
        }
    }

    /// Whether the value must never be shown.
    #[must_use]
    pub const fn is_sensitive(&self) -> bool {
        matches!(self.kind, Type::Password)
    }

    /// Whether the key may change while the node runs.
    #[must_use]
    pub const fn is_dynamic(&self) -> bool {
        !matches!(self.mode, UpdateMode::ReadOnly)
    }
}

/// The value of a key that is not set.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DefaultValue {
    /// The key must be given.
    Required,
    /// No value.
    Null,
    /// This value.
    Text(&'static str),
}

/// How much a key matters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Importance {
    /// To be considered in most installations.
    High,
    /// To be considered in some installations.
    Medium,
    /// To be considered in few installations.
    Low,
}

/// Whether and how a broker key may change while the node runs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum UpdateMode {
    /// Only in the file, with a restart.
    ReadOnly,
    /// For one broker.
    PerBroker,
    /// For one broker, or for all at once.
    ClusterWide,
}

impl UpdateMode {
    /// Name as the reference documentation writes it.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::ReadOnly => "read-only",
            Self::PerBroker => "per-broker",
            Self::ClusterWide => "cluster-wide",
        }
    }
}
