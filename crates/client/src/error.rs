//! The errors of this crate.

use std::sync::Arc;

use ottla_protocol::ApiKey;
use ottla_types::ErrorCode;
use ottla_wire::{DecodeError, EncodeError};
use thiserror::Error;

mod texts;
mod timeout;
mod transaction;

pub use timeout::{Awaited, TimedOut};
pub use transaction::{TransactionError, TransactionErrorKind};

/// Why a call failed. Cheap to clone, as one cause may fail many calls.
///
/// The texts are those of Apache's clients.
#[derive(Clone, Debug, Error)]
#[non_exhaustive]
pub enum ClientError {
    /// The broker responded with an error.
    #[error("{}", .message.as_deref().unwrap_or_else(|| texts::of(*.code)))]
    Api {
        /// The error code of the response.
        code: ErrorCode,
        /// The broker's explanation, if it gave one.
        message: Option<Arc<str>>,
    },
    /// A time limit has passed. The text says what the call was waiting for.
    #[error("{0}")]
    Timeout(TimedOut),
    /// The connection could not be established, or ended before the response arrived.
    /// [`Cluster::explain`](crate::Cluster::explain) adds the broker, its address and the reason.
    #[error("The connection was closed before a response was received.")]
    Disconnected,
    /// The broker does not support the API, or none of the versions that this client supports.
    #[error("The node does not support {}", constant_name(*.0))]
    UnsupportedApi(ApiKey),
    /// The request cannot be expressed at a version that the broker supports.
    #[error(transparent)]
    Encode(#[from] EncodeError),
    /// The response is malformed.
    #[error(transparent)]
    Decode(#[from] DecodeError),
    /// A partition has no committed offset, and
    /// [`AutoOffsetReset::None`](crate::AutoOffsetReset::None) forbids choosing one.
    #[error("Undefined offset with no reset policy for partitions: [{0}]")]
    NoOffset(Arc<str>),
    /// A record batch cannot be read or built.
    #[error("{0}")]
    Records(Arc<str>),
    /// A setting is invalid.
    #[error("{0}")]
    Config(Arc<str>),
    /// An argument is invalid, or the call is not possible in the current state.
    #[error("{0}")]
    Argument(Arc<str>),
    /// The TLS handshake has failed: a certificate was refused by either side, or the protocols do not match.
    #[error("{0}")]
    Tls(Arc<str>),
}

/// `LIST_OFFSETS` for `ListOffsets`, as Apache Kafka's clients name an API in their errors.
fn constant_name(api: ApiKey) -> String {
    let mut name = String::new();
    for letter in api.name().chars() {
        if letter.is_ascii_uppercase() && !name.is_empty() {
            name.push('_');
        }
        name.push(letter.to_ascii_uppercase());
    }
    name
}

impl ClientError {
    /// The error for an error code in a response.
    #[must_use]
    pub const fn api(code: ErrorCode) -> Self {
        Self::Api {
            code,
            message: None,
        }
    }

    /// Like [`api`](Self::api), with the broker's explanation.
    #[must_use]
    pub fn api_with(code: ErrorCode, message: Option<&str>) -> Self {
        Self::Api {
            code,
            message: message.map(Arc::from),
        }
    }

    /// The error code that a broker gave for `topic`. The message names a forbidden or invalid topic, as in Java.
    pub(crate) fn of_topic(code: ErrorCode, topic: &str) -> Self {
        let cause = match code {
            ErrorCode::TOPIC_AUTHORIZATION_FAILED => "Not authorized to access topics",
            ErrorCode::INVALID_TOPIC_EXCEPTION => "Invalid topics",
            _ => return Self::api(code),
        };
        Self::api_with(code, Some(&format!("{cause}: [{topic}]")))
    }

    /// Turns the error code of a response into a result.
    ///
    /// # Errors
    /// [`ClientError::Api`] unless `code` is [`ErrorCode::NONE`].
    pub fn check(code: ErrorCode, message: Option<&str>) -> Result<(), Self> {
        if code.is_none() {
            return Ok(());
        }
        Err(Self::api_with(code, message))
    }

    /// The error code, if a broker responded with one.
    #[must_use]
    pub const fn code(&self) -> Option<ErrorCode> {
        match self {
            Self::Api { code, .. } => Some(*code),
            _ => None,
        }
    }

    /// Whether the same call may succeed when it is repeated. Timeouts do not count: the call has
    /// already been repeated until its time limit.
    #[must_use]
    pub fn is_retriable(&self) -> bool {
        match self {
            Self::Api { code, .. } => code.is_retriable(),
            Self::Disconnected => true,
            _ => false,
        }
    }

    /// Whether TLS or SASL has refused the connection. Calls are not retried after such an error.
    #[must_use]
    pub const fn is_authentication_failure(&self) -> bool {
        matches!(
            self,
            Self::Tls(_)
                | Self::Api {
                    code: ErrorCode::SASL_AUTHENTICATION_FAILED
                        | ErrorCode::UNSUPPORTED_SASL_MECHANISM
                        | ErrorCode::ILLEGAL_SASL_STATE,
                    ..
                }
        )
    }

    /// Whether a single request that failed with this error may succeed on another attempt.
    #[doc(hidden)]
    pub fn is_transient(&self) -> bool {
        self.is_retriable() || matches!(self, Self::Timeout(_))
    }

    /// Full name of the exception class that Apache's clients raise in this case.
    #[must_use]
    pub fn exception(&self) -> String {
        let name = match self {
            Self::Api { code, .. } => match *code {
                ErrorCode::INVALID_RECORD => {
                    return "org.apache.kafka.common.InvalidRecordException".to_owned();
                }
                code => code.exception(),
            },
            Self::Tls(_) => "SslAuthenticationException",
            Self::Timeout(_) => "TimeoutException",
            Self::Disconnected => "DisconnectException",
            Self::UnsupportedApi(_) | Self::Encode(_) => "UnsupportedVersionException",
            Self::Decode(_) => "SerializationException",
            Self::Records(_) => "CorruptRecordException",
            Self::Config(_) => return "org.apache.kafka.common.config.ConfigException".to_owned(),
            Self::NoOffset(_) => {
                return "org.apache.kafka.clients.consumer.NoOffsetForPartitionException"
                    .to_owned();
            }
            Self::Argument(_) => return "java.lang.IllegalArgumentException".to_owned(),
        };
        format!("org.apache.kafka.common.errors.{name}")
    }
}
