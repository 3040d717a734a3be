//! Refused commands.

use ottla_types::ErrorCode;

/// Why a command was refused: an error code and a message for the client. It is a normal reply, not an error
/// of the controller.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{code}({}): {}", code.0, message.as_deref().unwrap_or("no message"))]
pub struct Refusal {
    /// Kafka's code.
    pub code: ErrorCode,
    /// Kafka's message, where it has one of its own.
    pub message: Option<String>,
}

impl Refusal {
    /// A refusal without a message.
    #[must_use]
    pub fn bare(code: ErrorCode) -> Self {
        Self {
            code,
            message: None,
        }
    }

    /// A refusal with a message.
    #[must_use]
    pub fn new(code: ErrorCode, message: impl Into<String>) -> Self {
        Self {
            code,
            message: Some(message.into()),
        }
    }
}
