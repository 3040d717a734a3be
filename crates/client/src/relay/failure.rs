//! [`Failure`]: the error of the backup, of links, and of the parts of `relay` that they share.

use std::{
    error::Error,
    fmt::Display,
    panic::{RefUnwindSafe, UnwindSafe},
    sync::Arc,
};

use crate::{Admin, ClientError, ErrorCode};

type Cause = dyn Error + Send + Sync;

/// The system to which a failed request was sent.
#[doc(hidden)]
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Endpoint {
    /// A cluster, by its bootstrap addresses.
    Cluster(Vec<(String, u16)>),
    /// A broker, by the bootstrap addresses of its cluster and its node id.
    Broker(Vec<(String, u16)>, i32),
    /// A bucket, by its URL and key prefix.
    Bucket(String),
}

impl From<&Admin> for Endpoint {
    fn from(admin: &Admin) -> Self {
        Self::Cluster(admin.cluster().config().bootstrap.clone())
    }
}

/// A failed operation, such as a backup or a restore. The text is a sentence for the user, and includes the cause.
/// Failures with the same text are equal.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{text}")]
pub struct Failure {
    text: String,
    cause: Option<Arc<Cause>>,
    endpoint: Option<Endpoint>,
}

#[doc(hidden)]
impl Failure {
    /// A failure that no other error has caused.
    pub fn new(text: impl Into<String>) -> Self {
        Self {
            text: text.into(),
            cause: None,
            endpoint: None,
        }
    }

    /// A failure with the text of `cause`. If that is a `Failure` itself, it is returned unchanged.
    pub fn of(cause: impl Into<Box<Cause>>) -> Self {
        match cause.into().downcast::<Self>() {
            Ok(failure) => *failure,
            Err(cause) => Self {
                text: cause.to_string(),
                cause: Some(cause.into()),
                endpoint: None,
            },
        }
    }

    /// Replaces the text, and keeps the cause and the endpoint.
    #[must_use]
    pub fn reworded(&self, text: String) -> Self {
        Self {
            text,
            ..self.clone()
        }
    }

    /// Sets the endpoint, unless the failure has one already.
    #[must_use]
    pub fn at(mut self, endpoint: impl Into<Endpoint>) -> Self {
        self.endpoint.get_or_insert_with(|| endpoint.into());
        self
    }

    /// The original error, if it has the type `E`.
    pub fn cause_as<E: Error + 'static>(&self) -> Option<&E> {
        self.cause.as_deref()?.downcast_ref()
    }

    /// The error code, if a broker has responded with one.
    pub fn code(&self) -> Option<ErrorCode> {
        self.cause_as().and_then(ClientError::code)
    }

    /// Whether the cause is an error of a client that [may pass](ClientError::is_transient).
    pub fn is_transient(&self) -> bool {
        self.cause_as().is_some_and(ClientError::is_transient)
    }

    /// The system that has failed, if one is known.
    pub const fn endpoint(&self) -> Option<&Endpoint> {
        self.endpoint.as_ref()
    }
}

impl PartialEq for Failure {
    fn eq(&self, other: &Self) -> bool {
        self.text == other.text
    }
}

impl Eq for Failure {}

// The cause is never changed, so a panic cannot leave it inconsistent.
impl UnwindSafe for Failure {}
impl RefUnwindSafe for Failure {}

/// Turns the error of a result into a [`Failure`] that keeps it as the cause.
#[doc(hidden)]
pub trait Context<T>: Sized {
    /// Adds the attempted action, which follows "Cannot".
    fn context(self, action: impl Display) -> Result<T, Failure>;

    /// Adds the endpoint, and leaves the text as it is.
    fn at(self, endpoint: impl Into<Endpoint>) -> Result<T, Failure>;

    /// Adds the endpoint and the attempted action.
    fn context_at(self, at: impl Into<Endpoint>, action: impl Display) -> Result<T, Failure> {
        self.at(at).context(action)
    }
}

impl<T, E: Into<Box<Cause>>> Context<T> for Result<T, E> {
    fn context(self, action: impl Display) -> Result<T, Failure> {
        self.map_err(Failure::of)
            .map_err(|it| it.reworded(format!("Cannot {action}: {it}")))
    }

    fn at(self, endpoint: impl Into<Endpoint>) -> Result<T, Failure> {
        self.map_err(|error| Failure::of(error).at(endpoint))
    }
}
