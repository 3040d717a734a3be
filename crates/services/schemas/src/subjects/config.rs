//! The settings and modes of subjects and contexts.

use serde::Deserialize;
use serde_json::{Map, Value};

use super::stored::{Extras, Metadata, RuleSet};
use crate::Policy;

pub(super) const LEVEL: &str = "compatibilityLevel";

/// A compatibility level. The default is `BACKWARD`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Compatibility(&'static str);

impl Default for Compatibility {
    fn default() -> Self {
        Self("BACKWARD")
    }
}

impl Compatibility {
    /// The names of all levels.
    pub const NAMES: [&'static str; 7] = [
        "NONE",
        "BACKWARD",
        "FORWARD",
        "FULL",
        "BACKWARD_TRANSITIVE",
        "FORWARD_TRANSITIVE",
        "FULL_TRANSITIVE",
    ];

    /// The level with this name, in any case.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::NAMES
            .into_iter()
            .find(|it| it.eq_ignore_ascii_case(name))
            .map(Self)
    }

    /// The name in upper case.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.0
    }

    /// Whether the new schema must read old data.
    pub(super) fn is_backward(self) -> bool {
        self.0.starts_with("BACKWARD") || self.0.starts_with("FULL")
    }

    /// Whether old schemas must read new data.
    pub(super) fn is_forward(self) -> bool {
        self.0.starts_with("FORWARD") || self.0.starts_with("FULL")
    }

    pub(super) fn is_transitive(self) -> bool {
        self.0.ends_with("TRANSITIVE")
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Mode {
    ReadWrite,
    ReadOnly,
    /// Read-only for a whole context, whatever the modes of its subjects.
    ReadOnlyOverride,
    Import,
    /// Confluent's mode for passing requests to another registry. Here it is read-only.
    Forward,
}

impl Mode {
    pub(super) fn from_name(name: &str) -> Option<Self> {
        let all = [
            Self::ReadWrite,
            Self::ReadOnly,
            Self::ReadOnlyOverride,
            Self::Import,
            Self::Forward,
        ];
        all.into_iter()
            .find(|it| it.name().eq_ignore_ascii_case(name))
    }

    pub(super) const fn name(self) -> &'static str {
        match self {
            Self::ReadWrite => "READWRITE",
            Self::ReadOnly => "READONLY",
            Self::ReadOnlyOverride => "READONLY_OVERRIDE",
            Self::Import => "IMPORT",
            Self::Forward => "FORWARD",
        }
    }
}

/// The members of a CONFIG record, without its subject. None is null.
#[derive(Clone, Debug, Default)]
pub(super) struct Config(pub(super) Map<String, Value>);

impl Config {
    pub(super) fn text(&self, key: &str) -> Option<&str> {
        self.0.get(key)?.as_str().filter(|it| !it.is_empty())
    }

    pub(super) fn flag(&self, key: &str) -> Option<bool> {
        self.0.get(key)?.as_bool()
    }

    pub(super) fn level(&self) -> Compatibility {
        self.text(LEVEL)
            .and_then(Compatibility::from_name)
            .unwrap_or_default()
    }

    pub(super) fn policy(&self) -> Policy {
        match self.text("compatibilityPolicy") {
            Some("LENIENT") => Policy::Lenient,
            _ => Policy::Strict,
        }
    }

    /// The metadata and rules whose keys start with `kind`, which is `default` or `override`.
    pub(super) fn extras(&self, kind: &str) -> Result<Extras, serde_json::Error> {
        let get = |suffix| self.0.get(&format!("{kind}{suffix}"));
        Ok(Extras {
            metadata: get("Metadata")
                .map(Metadata::deserialize)
                .transpose()?
                .map(Box::new),
            rules: get("RuleSet")
                .map(RuleSet::deserialize)
                .transpose()?
                .map(Box::new),
        })
    }
}
