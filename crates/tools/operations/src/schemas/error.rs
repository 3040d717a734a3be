//! The error of a call to a registry.

use ottla_types::text::Escaped;
use serde::Deserialize;

use super::Response;

/// The most characters that are kept of a registry's message.
const MAX_MESSAGE_CHARS: usize = 4000;

/// A failed call, or a schema or setting that cannot be used. It is displayed on one line, and holds no credentials.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}", Escaped(.message))]
pub struct RegistryError {
    kind: Kind,
    message: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Unreachable,
    Refused { status: u16, code: Option<u32> },
    Invalid,
}

#[derive(Deserialize)]
struct Body {
    error_code: u32,
    message: String,
}

impl RegistryError {
    /// The error of a request that got no response.
    pub fn unreachable(message: impl Into<String>) -> Self {
        Self {
            kind: Kind::Unreachable,
            message: message.into(),
        }
    }

    pub(super) fn invalid(message: impl Into<String>) -> Self {
        Self {
            kind: Kind::Invalid,
            message: message.into(),
        }
    }

    pub(super) fn refused(response: &Response) -> Self {
        let status = response.status;
        // Any other body may come from a proxy, which could repeat the request's headers.
        let body = serde_json::from_slice::<Body>(&response.body).ok();
        let code = body.as_ref().map(|it| it.error_code);
        let message = match (body, status) {
            (_, 401) => "The schema registry needs valid credentials (HTTP status 401). Set basic.auth.user.info, or \
                         basic.auth.credentials.source=SASL_INHERIT to send the Kafka login.".to_owned(),
            (Some(body), _) => body.message.chars().take(MAX_MESSAGE_CHARS).collect(),
            (None, 300..=399) => format!(
                "The schema registry answered with a redirect (HTTP status {status}), which is not followed."
            ),
            (None, _) => format!("The schema registry answered with HTTP status {status}."),
        };
        Self {
            kind: Kind::Refused { status, code },
            message,
        }
    }

    /// Puts `context` before the message.
    pub(super) fn during(mut self, context: impl std::fmt::Display) -> Self {
        self.message = format!("{context}: {}", self.message);
        self
    }

    /// The HTTP status, if the registry refused the call.
    pub const fn status(&self) -> Option<u16> {
        match self.kind {
            Kind::Refused { status, .. } => Some(status),
            _ => None,
        }
    }

    /// The registry's `error_code`, such as 40401.
    pub const fn code(&self) -> Option<u32> {
        match self.kind {
            Kind::Refused { code, .. } => code,
            _ => None,
        }
    }

    /// Whether the registry lacks the subject, version, schema or setting.
    pub const fn is_not_found(&self) -> bool {
        matches!(self.code(), Some(40400..40500))
    }

    /// Whether the registry did not answer.
    pub const fn is_unreachable(&self) -> bool {
        matches!(self.kind, Kind::Unreachable)
    }
}
