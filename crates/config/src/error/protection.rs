//! The error for a setting that asks for an unsupported protection.

use thiserror::Error;

/// A setting that asks for a protection which this version does not have.
#[derive(Debug, Clone, PartialEq, Eq, Error)]
#[error("{key} asks for {protection}, which Ottla does not have yet")]
pub struct MissingProtection {
    /// The key.
    pub key: String,
    /// The protection that the key asks for.
    pub protection: &'static str,
}
