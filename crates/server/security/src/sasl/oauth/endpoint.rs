//! The URL of a provider's keys or tokens.

use std::time::Duration;

use crate::{
    config_error::ConfigError,
    host::{Host, HttpRequest},
    jaas::Module,
    sasl::settings::{Properties, list, millis, text},
};

/// The system property that lists the URLs which may be used.
const ALLOWED_URLS: &str = "org.apache.kafka.sasl.oauthbearer.allowed.urls";

/// A file, or a GET request.
#[derive(Debug)]
pub(super) enum Endpoint {
    File(String),
    Http(HttpRequest),
}

impl Endpoint {
    /// The endpoint in the setting `key`. `retry` is the prefix of its keys `backoff.ms` and `backoff.max.ms`.
    pub(super) fn new(
        (key, retry): (&str, &str),
        properties: &Properties,
        module: &Module,
        host: &dyn Host,
    ) -> Result<Self, ConfigError> {
        let invalid = |reason: &str| ConfigError::new(key, reason);
        let url = text(properties, key).ok_or_else(|| invalid("A URL is required"))?;
        let allowed = host.system_property(ALLOWED_URLS).unwrap_or_default();
        if !list(&allowed).any(|it| it == url) {
            return Err(invalid(&format!(
                "The URL cannot be accessed due to restrictions. Update the system property '{ALLOWED_URLS}' to \
                 allow the URL to be accessed. Set it with -D in KAFKA_OPTS"
            )));
        }
        let (scheme, rest) = url.split_once(':').unwrap_or_default();
        match scheme.to_lowercase().as_str() {
            "file" => Ok(Self::File(
                rest.strip_prefix("//").unwrap_or(rest).to_owned(),
            )),
            "http" | "https" => {
                host.check_http()
                    .map_err(|error| invalid(&format!("The URL cannot be used: {error}")))?;
                let ssl = module
                    .options()
                    .filter(|(key, _)| key.starts_with("ssl.") || key.starts_with("ottla.ssl."));
                let timeout = |key| {
                    let timeout = millis(properties, key, 0)?;
                    Ok(Some(timeout)
                        .filter(|it| !it.is_zero())
                        .unwrap_or(Duration::from_secs(5)))
                };
                Ok(Self::Http(HttpRequest {
                    ssl: ssl.map(|(key, it)| (key.to_owned(), it.into())).collect(),
                    connect_timeout: timeout("sasl.login.connect.timeout.ms")?,
                    read_timeout: timeout("sasl.login.read.timeout.ms")?,
                    retry_backoff: millis(properties, &format!("{retry}.backoff.ms"), 100)?,
                    retry_for: millis(properties, &format!("{retry}.backoff.max.ms"), 10_000)?,
                    ..HttpRequest::get(url)
                }))
            }
            _ => Err(invalid("The URL must begin with http:, https: or file:")),
        }
    }
}
