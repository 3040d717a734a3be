//! Requests to the provider, with the TLS settings, time limits and credentials of the options.

use std::{collections::BTreeMap, io, sync::Arc, time::Duration};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use ottla_types::text::Escaped;
use serde_json::{Map, Value};

use super::options::{Options, invalid};
use crate::{
    Secret,
    config_error::ConfigError,
    host::{Host, HttpRequest},
    sasl::oauth::client::{form_encoded, read_token},
};

/// An endpoint of the OAuth provider.
#[derive(Debug)]
pub(super) struct Endpoint {
    /// The option with the URL.
    pub(super) name: &'static str,
    pub(super) host: Arc<dyn Host>,
    pub(super) request: HttpRequest,
}

impl Endpoint {
    /// The endpoint in the option `name`, if that is set. Its trust store is read, and nothing is sent.
    pub(super) fn new(
        name: &'static str,
        options: &Options<'_>,
        host: &Arc<dyn Host>,
    ) -> Result<Option<Self>, ConfigError> {
        let Some(url) = options.text(name) else {
            return Ok(None);
        };
        let ssl = trust_store(options);
        let is_plain = url.starts_with("http://");
        if !is_plain && !url.starts_with("https://") {
            return Err(invalid(name, "must begin with http:// or https://"));
        }
        if is_plain && !ssl.is_empty() {
            return Err(invalid(
                name,
                "must begin with https://, since oauth.ssl.truststore.* is set",
            ));
        }
        let mut request = HttpRequest {
            ssl,
            connect_timeout: options.seconds("oauth.connect.timeout.seconds", 1, 60)?,
            read_timeout: options.seconds("oauth.read.timeout.seconds", 1, 60)?,
            accepts_json: options.flag("oauth.include.accept.header", true)?,
            // Strimzi also takes 204, which has no body.
            max_success_status: 201,
            ..HttpRequest::get(url)
        };
        if let Some(crl) = options.crl_location() {
            request
                .ssl
                .insert("ottla.ssl.crl.location".to_owned(), crl.into());
        }
        let usable = host.check_request(&request);
        usable.map_err(|error| invalid(name, format_args!("cannot be used: {error}")))?;
        let host = Arc::clone(host);
        Ok(Some(Self {
            name,
            host,
            request,
        }))
    }

    /// Like [`Self::new`], with the retries of the options.
    pub(super) fn with_retries(
        name: &'static str,
        options: &Options<'_>,
        host: &Arc<dyn Host>,
    ) -> Result<Option<Self>, ConfigError> {
        let Some(mut endpoint) = Self::new(name, options, host)? else {
            return Ok(None);
        };
        let pause = options.number("oauth.http.retry.pause.millis", 0, 0)?;
        endpoint.request.retries = Some(options.number("oauth.http.retries", 0, 0)?);
        endpoint.request.retry_backoff = Duration::from_millis(pause.into());
        Ok(Some(endpoint))
    }

    /// Sends a POST request with the `form`, or else a GET request. The error has the kind of [`Host::http`].
    pub(super) fn send(
        &self,
        authorization: Option<Secret>,
        form: Option<String>,
    ) -> io::Result<Map<String, Value>> {
        let mut request = self.request.clone();
        match form {
            Some(form) => request.post = Some((authorization.unwrap_or_default(), form)),
            None => request.authorization = authorization,
        }
        let url = Escaped(crate::without_credentials(&request.url));
        let body = self.host.http(&request).map(Secret::new);
        let body = body.map_err(|error| {
            io::Error::new(
                error.kind(),
                format!("the request to {url} has failed: {error}"),
            )
        })?;
        serde_json::from_str(body.expose())
            .map_err(|_| io::Error::other(format!("the response of {url} is not a JSON object")))
    }
}

/// The `ssl.*` properties for the `oauth.ssl.truststore.*` options.
fn trust_store(options: &Options<'_>) -> BTreeMap<String, Secret> {
    let format = options.text("oauth.ssl.truststore.type");
    let format = format.map_or_else(|| "PKCS12".to_owned(), |it| it.to_uppercase());
    let (name, value) = match options.text("oauth.ssl.truststore.certificates") {
        Some(text) => ("certificates", Some(text)),
        None => ("location", options.text("oauth.ssl.truststore.location")),
    };
    if value.is_none() {
        return BTreeMap::new();
    }
    let password = (format != "PEM").then(|| options.text("oauth.ssl.truststore.password"));
    [
        (name, value),
        ("password", password.flatten()),
        ("type", Some(format)),
    ]
    .into_iter()
    .filter_map(|(name, value)| Some((format!("ssl.truststore.{name}"), value?.into())))
    .collect()
}

/// The credentials with which a node asks for keys, or about a token.
#[derive(Debug)]
pub(super) enum Credentials {
    None,
    Header(Secret),
    /// A file with a bearer token, which is read for each request.
    File(String),
}

impl Credentials {
    pub(super) fn new(options: &Options<'_>, host: &dyn Host) -> Result<Self, ConfigError> {
        const FILE: &str = "oauth.server.bearer.token.location";
        let id = options.text("oauth.client.id");
        let bearer = match options.text(FILE) {
            Some(path) => {
                read_token(&path, host)
                    .map_err(|it| invalid(FILE, format_args!("cannot be used: {it}")))?;
                Some(Self::File(path))
            }
            None => options
                .text("oauth.server.bearer.token")
                .map(|it| Self::Header(bearer(&it))),
        };
        match (id, bearer) {
            (Some(_), Some(_)) => Err(invalid(
                "oauth.client.id",
                "cannot be used with oauth.server.bearer.token",
            )),
            (None, bearer) => Ok(bearer.unwrap_or(Self::None)),
            // An id without a secret only names the audience.
            (Some(id), None) => Ok(options
                .text("oauth.client.secret")
                .map_or(Self::None, |secret| Self::Header(basic(&id, &secret)))),
        }
    }

    /// The `Authorization` header for a request to `endpoint`.
    pub(super) fn header(&self, endpoint: &Endpoint) -> Result<Option<Secret>, String> {
        match self {
            Self::None => Ok(None),
            Self::Header(header) => Ok(Some(header.clone())),
            Self::File(path) => Ok(Some(bearer(read_token(path, &*endpoint.host)?.expose()))),
        }
    }
}

pub(super) fn bearer(token: &str) -> Secret {
    format!("Bearer {token}").into()
}

fn basic(id: &str, secret: &str) -> Secret {
    format!("Basic {}", STANDARD.encode(format!("{id}:{secret}"))).into()
}

/// The `Authorization` header for a token endpoint, which gets its parts encoded (RFC 6749, 2.3.1).
pub(super) fn client_authorization(id: &str, secret: &str) -> Secret {
    basic(&form_encoded(id), &form_encoded(secret))
}

/// The form of the client credentials grant.
pub(super) fn grant_form(options: &Options<'_>) -> String {
    let grant = options.text("oauth.client.credentials.grant.type");
    let mut form = format!(
        "grant_type={}",
        form_encoded(grant.as_deref().unwrap_or("client_credentials"))
    );
    for (field, name) in [("scope", "oauth.scope"), ("audience", "oauth.audience")] {
        if let Some(value) = options.text(name) {
            form += &format!("&{field}={}", form_encoded(&value));
        }
    }
    form
}
