//! The settings of a proxy.

use axum::http::Uri;
use ottla_types::text::Quoted;

/// The settings of a [`Proxy`](crate::Proxy).
#[derive(Clone, Debug)]
pub struct Settings {
    /// The URL at which clients reach this proxy, for the `base_uri` of consumer instances. By default it has the machine's
    /// host name, if that is known, or the address that the client has reached.
    pub advertised_url: Option<String>,
    /// The names that the Host header may have, or `*`. The machine's name, `localhost` and IP addresses are always allowed.
    pub allowed_hosts: Vec<String>,
    /// The origins of the web pages that may use the proxy, such as `https://app.example.com`, or `*`. Default: none.
    pub allowed_origins: Vec<String>,
    /// The size of a request's body, and of one object in a stream of records. Default: 8 MiB.
    pub max_body_bytes: usize,
    /// The number of HTTP connections. Half as many instances and streams are allowed, up to 1,000 each. Default: 4,096.
    pub connections: usize,
}

/// A setting that cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum InvalidSetting {
    /// The advertised URL.
    #[error("the URL {} must have the form http://HOST:PORT or https://HOST:PORT, with an optional path", Quoted(.0))]
    AdvertisedUrl(String),
    /// An allowed host.
    #[error("the allowed host {} must be a name without a scheme and a port, or *", Quoted(.0))]
    Host(String),
    /// An allowed origin.
    #[error("the allowed origin {} must have the form SCHEME://HOST or SCHEME://HOST:PORT without a path, or be *", Quoted(.0))]
    Origin(String),
}

impl Default for Settings {
    fn default() -> Self {
        Self {
            advertised_url: None,
            allowed_hosts: Vec::new(),
            allowed_origins: Vec::new(),
            max_body_bytes: 8 << 20,
            connections: 4096,
        }
    }
}

impl Settings {
    /// Checks the form of the URL, the hosts and the origins.
    pub fn check(&self) -> Result<(), InvalidSetting> {
        if let Some(url) = &self.advertised_url
            && self.advertised_host().is_none()
        {
            return Err(InvalidSetting::AdvertisedUrl(url.clone()));
        }
        let mut hosts = self.allowed_hosts.iter();
        if let Some(host) = hosts.find(|it| *it != "*" && !is_name(it, "")) {
            return Err(InvalidSetting::Host(host.clone()));
        }
        let is_origin = |text: &str| {
            let parts = text.split_once("://");
            parts.is_some_and(|(scheme, host)| is_name(scheme, "+") && is_name(host, ":[]"))
        };
        let mut origins = self.allowed_origins.iter();
        match origins.find(|it| *it != "*" && !is_origin(it)) {
            Some(origin) => Err(InvalidSetting::Origin(origin.clone())),
            None => Ok(()),
        }
    }

    /// The host in the advertised URL, if that is valid.
    pub(crate) fn advertised_host(&self) -> Option<String> {
        let url = self.advertised_url.as_ref()?;
        let uri = url.parse::<Uri>().ok()?;
        let is_http = matches!(uri.scheme_str(), Some("http" | "https"));
        let host = uri.host().filter(|it| !it.is_empty())?;
        (is_http && !url.contains(['@', '?', '#'])).then(|| host.to_owned())
    }
}

fn is_name(text: &str, more: &str) -> bool {
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c) || more.contains(c);
    !text.is_empty() && text.chars().all(is_allowed)
}
