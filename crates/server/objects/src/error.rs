//! [`SettingsError`], and constructors of store errors.

use std::fmt::Display;

use ottla_tiering::{StoreError, StoreErrorKind};

pub(crate) type StoreResult<T> = Result<T, StoreError>;

/// Settings that describe no usable store. The message contains no secrets.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{message}")]
pub struct SettingsError {
    message: String,
}

impl SettingsError {
    pub(crate) fn new(message: impl Display) -> Self {
        Self {
            message: message.to_string(),
        }
    }

    /// An error whose message is the full name of the setting `key`, followed by `problem`.
    pub(crate) fn of(key: &str, problem: impl Display) -> Self {
        Self::new(format_args!("{} {problem}.", full_name(key)))
    }
}

/// The name of a store's setting in the broker's configuration.
pub(crate) fn full_name(key: &str) -> String {
    match key {
        "url" | "cache.bytes" => format!("ottla.tiering.{key}"),
        _ => format!("rsm.config.{}", ottla_types::text::Escaped(key)),
    }
}

pub(crate) fn corrupt(message: impl Display) -> StoreError {
    StoreError::new(StoreErrorKind::Corrupt, message)
}

pub(crate) fn unavailable(message: impl Display) -> StoreError {
    StoreError::new(StoreErrorKind::Unavailable, message)
}

/// Runs `work` on a thread that may block.
pub(crate) async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> StoreResult<T> + Send + 'static,
) -> StoreResult<T> {
    tokio::task::spawn_blocking(work)
        .await
        .map_err(unavailable)?
}
