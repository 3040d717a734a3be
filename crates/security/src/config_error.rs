//! The error of a SASL setting. Its message contains no secret.

use std::fmt::Display;

use thiserror::Error;

/// A SASL setting that is missing, invalid or not supported.
#[derive(Clone, Debug, PartialEq, Eq, Error)]
#[error("{key}: {reason}")]
#[non_exhaustive]
pub struct ConfigError {
    /// The key of the setting.
    pub key: String,
    /// The fault, in Apache Kafka's words where it has the same check.
    pub reason: String,
}

impl ConfigError {
    /// An error about the setting `key`.
    #[must_use]
    pub fn new(key: impl Into<String>, reason: impl Display) -> Self {
        Self {
            key: key.into(),
            reason: reason.to_string(),
        }
    }
}
