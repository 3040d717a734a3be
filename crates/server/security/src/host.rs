//! The interface to everything outside the process.

use std::{collections::BTreeMap, fmt, io, sync::Arc, time::Duration};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use ottla_types::{WallMs, text::Quoted};
use serde_json::Value;

use crate::{Secret, kerberos::Gssapi};

/// The files, clock and services that SASL mechanisms use. `ottla-login` implements it for the real system.
pub trait Host: fmt::Debug + Send + Sync {
    /// The value of a Java system property, such as `-Dname=value` in `KAFKA_OPTS`.
    fn system_property(&self, name: &str) -> Option<String>;

    /// The value of an environment variable. By default, none is set.
    fn variable(&self, _name: &str) -> Option<String> {
        None
    }

    /// The content of a small text file.
    fn read_file(&self, path: &str) -> io::Result<String>;

    /// The current time.
    fn now(&self) -> WallMs;

    /// Sends a request, and returns the body of a successful response.
    ///
    /// The kind of the error is `PermissionDenied` if the service refuses the credentials, and `InvalidInput` if it
    /// refuses the content of the request.
    fn http(&self, request: &HttpRequest) -> io::Result<String>;

    /// Fails if [`Self::http`] can never succeed, so that a configuration with an HTTP endpoint is refused at once.
    fn check_http(&self) -> io::Result<()> {
        Ok(())
    }

    /// Fails if `request` cannot succeed with its URL and TLS settings. Nothing is sent.
    fn check_request(&self, _request: &HttpRequest) -> io::Result<()> {
        self.check_http()
    }

    /// The Kerberos library.
    fn gssapi(&self) -> io::Result<Arc<dyn Gssapi>>;
}

/// A request to an OAuth provider, or to another service that answers with JSON.
#[derive(Clone, Debug)]
pub struct HttpRequest {
    /// The `http` or `https` URL.
    pub url: String,
    /// The `Authorization` header and the form of a POST request. `None` for a GET request. An empty header is not sent.
    pub post: Option<(Secret, String)>,
    /// The `Authorization` header of a GET request.
    pub authorization: Option<Secret>,
    /// The `ssl.*` and `ottla.ssl.*` options of the login module, for `https`.
    pub ssl: BTreeMap<String, Secret>,
    /// The time limit for connecting.
    pub connect_timeout: Duration,
    /// The time limit for the response.
    pub read_timeout: Duration,
    /// The delay before the first retry. It doubles with each further one.
    pub retry_backoff: Duration,
    /// The time after which no further attempt starts.
    pub retry_for: Duration,
    /// A number of retries, each after [`Self::retry_backoff`]. It replaces the doubling and [`Self::retry_for`].
    pub retries: Option<u32>,
    /// Whether the header `Accept: application/json` is sent.
    pub accepts_json: bool,
    /// The highest status that counts as a success.
    pub max_success_status: u16,
}

/// The most characters of a provider's reason that are shown.
const MAX_REASON_CHARS: usize = 500;

/// The length from which a client secret is hidden in a reason. A shorter one would match ordinary words.
const MIN_HIDDEN_BYTES: usize = 4;

impl HttpRequest {
    /// A GET request with one attempt, and 10 seconds each for the connection and the response.
    #[must_use]
    pub fn get(url: impl Into<String>) -> Self {
        Self {
            url: url.into(),
            post: None,
            authorization: None,
            ssl: BTreeMap::new(),
            connect_timeout: Duration::from_secs(10),
            read_timeout: Duration::from_secs(10),
            retry_backoff: Duration::ZERO,
            retry_for: Duration::ZERO,
            retries: None,
            accepts_json: true,
            max_success_status: 299,
        }
    }

    /// The `error` and `error_description` in the body of a refusal (RFC 6749, 5.2), as one quoted line of bounded length.
    /// The request's credentials are hidden if the provider repeats them.
    #[must_use]
    pub fn refusal_reason(&self, body: &[u8]) -> Option<String> {
        let body: Value = serde_json::from_slice(body).ok()?;
        let parts = ["error", "error_description"].map(|name| body[name].as_str());
        let mut reason = Vec::from_iter(parts.into_iter().flatten()).join(": ");
        let of_post = self.post.as_ref().map(|(authorization, _)| authorization);
        if let Some(authorization) = of_post.or(self.authorization.as_ref()) {
            let encoded = authorization.expose().trim_start_matches("Basic ");
            let encoded = encoded.trim_start_matches("Bearer ");
            let decoded = STANDARD.decode(encoded).unwrap_or_default();
            let decoded = Secret::new(String::from_utf8_lossy(&decoded).into_owned());
            let secret = decoded.expose().split_once(':').map_or("", |(_, it)| it);
            // With `sasl.oauthbearer.header.urlencode`, the provider repeats the secret after decoding it.
            let plain = form_urlencoded::parse(secret.as_bytes())
                .next()
                .unwrap_or_default()
                .0;
            for hidden in [encoded, secret, &plain] {
                if hidden.len() >= MIN_HIDDEN_BYTES {
                    reason = reason.replace(hidden, "[hidden]");
                }
            }
        }
        // The only field of an introspection request is a client's token.
        if let Some((_, form)) = self
            .post
            .as_ref()
            .filter(|it| !it.1.starts_with("grant_type="))
        {
            for (_, token) in
                form_urlencoded::parse(form.as_bytes()).filter(|it| it.1.len() >= MIN_HIDDEN_BYTES)
            {
                reason = reason.replace(&*token, "[hidden]");
            }
        }
        if let Some((end, _)) = reason.char_indices().nth(MAX_REASON_CHARS) {
            reason.replace_range(end.., "...");
        }
        (!reason.is_empty()).then(|| Quoted(reason).to_string())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_token_of_an_introspection_request_is_hidden() {
        let request = HttpRequest {
            post: Some((Secret::default(), "token=abc%2Fd".to_owned())),
            ..HttpRequest::get("")
        };
        let reason = request.refusal_reason(br#"{"error":"abc/d is unknown"}"#);
        assert_eq!(reason.as_deref(), Some("\"[hidden] is unknown\""));
    }

    #[test]
    fn a_secret_is_hidden_in_its_decoded_form_too() {
        let header = format!("Basic {}", STANDARD.encode("id:top%2Bsecret%2F1%3D"));
        let request = HttpRequest {
            post: Some((Secret::new(header), String::new())),
            ..HttpRequest::get("")
        };
        let reason = request.refusal_reason(br#"{"error":"top+secret/1= is wrong"}"#);
        assert_eq!(reason.as_deref(), Some("\"[hidden] is wrong\""));
    }
}
