//! The error of a SASL setting. Its message contains no secret.

use std::fmt::Display;

use thiserror::Error;

/// A SASL setting that is missing, invalid or not supported.
#[derive(Clone, Debug, Eq, Error)]
#[error("{key}: {reason}")]
pub struct ConfigError {
    /// The key of the setting.
    pub key: String,
    /// The fault, in Apache Kafka's words where it has the same check.
    pub reason: String,
    is_provider_failure: bool,
}

/// Errors with the same key and reason are equal, so every error can be compared with one from [`ConfigError::new`].
impl PartialEq for ConfigError {
    fn eq(&self, other: &Self) -> bool {
        self.key == other.key && self.reason == other.reason
    }
}

impl ConfigError {
    /// An error about the setting `key`.
    #[must_use]
    pub fn new(key: impl Into<String>, reason: impl Display) -> Self {
        Self {
            key: key.into(),
            reason: reason.to_string(),
            is_provider_failure: false,
        }
    }

    /// Whether the keys of an identity provider could not be loaded. The same settings may then work later.
    #[must_use]
    pub const fn is_provider_failure(&self) -> bool {
        self.is_provider_failure
    }

    /// Marks the error as a failure to load the keys of an identity provider.
    pub(crate) const fn of_provider(mut self) -> Self {
        self.is_provider_failure = true;
        self
    }
}
