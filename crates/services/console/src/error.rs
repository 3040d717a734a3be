//! The error of a page, or of a part of one.

use askama::Template;
use axum::{
    http::StatusCode,
    response::{IntoResponse, Response},
};
use ottla_client::{ClientError, ErrorCode};

pub(crate) type Result<T, E = Error> = std::result::Result<T, E>;

/// A failure with a message for the visitor. If a handler returns one for a form, the visitor gets that form back with the message.
/// Otherwise the error page is shown.
#[derive(Clone, Debug, thiserror::Error)]
#[error("{message}")]
pub(crate) struct Error {
    pub(crate) status: StatusCode,
    pub(crate) message: String,
    /// The name of the field that is wrong.
    pub(crate) field: Option<Box<str>>,
    /// The local URL at which to go on after a change that has taken effect in part.
    pub(crate) rest: Option<Box<str>>,
}

impl Error {
    pub(crate) fn new(status: StatusCode, message: impl Into<String>) -> Self {
        Self {
            status,
            message: message.into(),
            field: None,
            rest: None,
        }
    }

    /// Blames `field`, if the error is about the input and names no field yet.
    pub(crate) fn at(mut self, field: &str) -> Self {
        if self.status.is_client_error() {
            self.field.get_or_insert_with(|| field.into());
        }
        self
    }

    /// A request that relies on a state which has changed.
    pub(crate) fn outdated(message: impl Into<String>) -> Self {
        Self::new(StatusCode::CONFLICT, message)
    }

    /// Bad input.
    pub(crate) fn invalid(message: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, message)
    }

    pub(crate) fn not_found(message: impl Into<String>) -> Self {
        Self::new(StatusCode::NOT_FOUND, message)
    }

    pub(crate) fn forbidden(message: impl Into<String>) -> Self {
        Self::new(StatusCode::FORBIDDEN, message)
    }

    /// A fault of the console. It is logged as well.
    pub(crate) fn internal(cause: impl std::fmt::Display) -> Self {
        tracing::error!("The console failed: {cause}");
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, cause.to_string())
    }

    pub(crate) fn is_forbidden(&self) -> bool {
        self.status == StatusCode::FORBIDDEN
    }

    pub(crate) const fn title(&self) -> &'static str {
        match self.status {
            StatusCode::BAD_REQUEST | StatusCode::PAYLOAD_TOO_LARGE => "Invalid request",
            StatusCode::UNAUTHORIZED => "Not logged in",
            StatusCode::FORBIDDEN => "Not allowed",
            StatusCode::NOT_FOUND => "Not found",
            StatusCode::CONFLICT | StatusCode::GONE => "Out of date",
            StatusCode::TOO_MANY_REQUESTS => "Too many requests",
            StatusCode::UNPROCESSABLE_ENTITY => "The cluster refused the request",
            StatusCode::BAD_GATEWAY | StatusCode::GATEWAY_TIMEOUT => "The cluster does not answer",
            StatusCode::FAILED_DEPENDENCY => "The schema registry refused the request",
            StatusCode::SERVICE_UNAVAILABLE => "The schema registry is not available",
            _ => "Something went wrong",
        }
    }

    /// A box that stands in for a part of a page: `{{ error.notice("the quorum") }}`.
    pub(crate) const fn notice<'a>(&'a self, part: &'a str) -> Notice<'a> {
        Notice { error: self, part }
    }
}

/// See [`Error::notice`].
#[derive(Template)]
#[template(path = "ui/notice.html")]
pub(crate) struct Notice<'a> {
    error: &'a Error,
    part: &'a str,
}

impl askama::filters::HtmlSafe for Notice<'_> {}

impl From<ClientError> for Error {
    fn from(error: ClientError) -> Self {
        let status = match &error {
            ClientError::Api { code, .. } => match *code {
                ErrorCode::SASL_AUTHENTICATION_FAILED => StatusCode::UNAUTHORIZED,
                ErrorCode::UNKNOWN_TOPIC_OR_PARTITION
                | ErrorCode::UNKNOWN_TOPIC_ID
                | ErrorCode::GROUP_ID_NOT_FOUND
                | ErrorCode::TRANSACTIONAL_ID_NOT_FOUND => StatusCode::NOT_FOUND,
                ErrorCode::BROKER_NOT_AVAILABLE => StatusCode::BAD_GATEWAY,
                code if code.name().ends_with("AUTHORIZATION_FAILED") => StatusCode::FORBIDDEN,
                _ => StatusCode::UNPROCESSABLE_ENTITY,
            },
            ClientError::Timeout(_) => StatusCode::GATEWAY_TIMEOUT,
            ClientError::Disconnected | ClientError::Tls(_) => StatusCode::BAD_GATEWAY,
            ClientError::Argument(_) | ClientError::Config(_) => StatusCode::BAD_REQUEST,
            _ => StatusCode::UNPROCESSABLE_ENTITY,
        };
        Self::new(status, error.to_string())
    }
}

impl From<askama::Error> for Error {
    fn from(error: askama::Error) -> Self {
        Self::internal(error)
    }
}

impl IntoResponse for Error {
    /// The message as plain text. For a browser that navigates, the guard replaces it with the error page.
    fn into_response(self) -> Response {
        let mut response = (self.status, self.message.clone()).into_response();
        response.extensions_mut().insert(self);
        response
    }
}
