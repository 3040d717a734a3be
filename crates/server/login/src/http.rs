//! Requests to an OAuth provider, or to the API server of Kubernetes.

use std::{io, time::Duration};

use ottla_security::{Secret, sasl::HttpRequest};
use ottla_tls::{
    Settings, https_agent,
    ureq::{self, Agent, RequestBuilder},
};

use crate::MAX_BYTES;

/// Sends a request, and repeats it after failures that may pass.
pub(crate) fn send(request: &HttpRequest, settings: &Settings) -> io::Result<String> {
    let timeout = request.connect_timeout.saturating_add(request.read_timeout);
    let agent = https_agent(settings, timeout).map_err(io::Error::other)?;
    #[expect(clippy::disallowed_methods, reason = "this crate is the clock of SASL")]
    let begun = std::time::Instant::now();
    let mut backoff = request.retry_backoff.max(Duration::from_millis(1));
    let mut retries = request.retries;
    loop {
        let (error, reason) = match attempt(&agent, request) {
            Ok(Answer::Accepted(body)) => return Ok(body),
            Ok(Answer::Refused(status, reason)) => (ureq::Error::StatusCode(status), reason),
            Err(error) => (error, None),
        };
        let may_pass = match &error {
            ureq::Error::StatusCode(status) => matches!(status, 408 | 429 | 500..),
            // rustls reports a refused certificate as invalid data.
            ureq::Error::Io(error) => error.kind() != io::ErrorKind::InvalidData,
            ureq::Error::Timeout(_) | ureq::Error::HostNotFound | ureq::Error::ConnectionFailed => {
                true
            }
            _ => false,
        };
        let is_last = match retries {
            Some(left) => left == 0,
            None => begun.elapsed().saturating_add(backoff) > request.retry_for,
        };
        if !may_pass || is_last {
            let kind = kind_of(&error, reason.as_deref());
            return Err(match reason {
                Some(reason) => {
                    io::Error::new(kind, format!("{error}; the provider says {reason}"))
                }
                None => io::Error::new(kind, error),
            });
        }
        #[expect(
            clippy::disallowed_methods,
            reason = "a backoff has no condition to wait on"
        )]
        std::thread::sleep(backoff);
        match &mut retries {
            Some(left) => *left -= 1,
            None => backoff = backoff.saturating_mul(2),
        }
    }
}

/// The kind of a failure. A provider may also refuse the sender's credentials with the status 400 (RFC 6749, 5.2).
fn kind_of(error: &ureq::Error, reason: Option<&str>) -> io::ErrorKind {
    let code = reason.and_then(|it| it.trim_matches('"').split(':').next());
    match (error, code) {
        (ureq::Error::StatusCode(401 | 403), _)
        | (ureq::Error::StatusCode(400), Some("invalid_client" | "unauthorized_client")) => {
            io::ErrorKind::PermissionDenied
        }
        (ureq::Error::StatusCode(400 | 422), _) => io::ErrorKind::InvalidInput,
        _ => io::ErrorKind::Other,
    }
}

enum Answer {
    /// The body.
    Accepted(String),
    /// The status, and the provider's reason.
    Refused(u16, Option<String>),
}

fn attempt(agent: &Agent, request: &HttpRequest) -> Result<Answer, ureq::Error> {
    let mut response = match &request.post {
        Some((authorization, form)) => {
            let post = prepare(agent.post(&request.url), request, Some(authorization));
            post.content_type("application/x-www-form-urlencoded")
                .send(form)
        }
        None => prepare(
            agent.get(&request.url),
            request,
            request.authorization.as_ref(),
        )
        .call(),
    }?;
    let status = response.status();
    let body = response.body_mut().with_config().limit(MAX_BYTES);
    // The agent follows no redirect, which could lead to a URL that the operator has not allowed.
    if (200..=request.max_success_status).contains(&status.as_u16()) {
        return body.read_to_string().map(Answer::Accepted);
    }
    // The status is reported even if the body cannot be read.
    let reason = body
        .read_to_vec()
        .ok()
        .and_then(|body| request.refusal_reason(&body));
    Ok(Answer::Refused(status.as_u16(), reason))
}

/// Adds the headers and the time limit that all methods share.
fn prepare<B>(
    mut builder: RequestBuilder<B>,
    request: &HttpRequest,
    authorization: Option<&Secret>,
) -> RequestBuilder<B> {
    if request.accepts_json {
        builder = builder.header("Accept", "application/json");
    }
    if let Some(authorization) = authorization.filter(|it| !it.expose().is_empty()) {
        builder = builder.header("Authorization", authorization.expose());
    }
    let config = builder
        .config()
        .timeout_connect(Some(request.connect_timeout));
    config.http_status_as_error(false).build()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refused_credentials_differ_from_a_refused_token() {
        for (code, kind) in [
            ("invalid_client", io::ErrorKind::PermissionDenied),
            ("invalid_token", io::ErrorKind::InvalidInput),
        ] {
            let body = format!(r#"{{"error":"{code}","error_description":"No"}}"#);
            let reason = HttpRequest::get("http://provider").refusal_reason(body.as_bytes());
            assert_eq!(
                kind_of(&ureq::Error::StatusCode(400), reason.as_deref()),
                kind
            );
        }
    }
}
