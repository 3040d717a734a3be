//! The JVM's proxy options, which in Apache Kafka apply only to requests to OAuth providers.

use ottla_security::{jvm::Property, sasl::ConfigError};
use ottla_tls::ureq::http::Uri;

use super::refusal;
use crate::System;

/// The hosts that Java reaches directly in addition to a list that is not empty.
const LOCAL_HOSTS: &str = "localhost|127.*|[::1]|0.0.0.0|[::0]";

impl System {
    /// Fails if Java would send a request for `url` through a proxy. Ottla would bypass it.
    pub(crate) fn check_proxy(&self, url: &Uri) -> Result<(), ConfigError> {
        let own = format!(
            "{}.proxyHost",
            url.scheme_str().unwrap_or_default().to_lowercase()
        );
        let mut proxies = [&own, "proxyHost", "socksProxyHost"]
            .into_iter()
            .filter_map(|name| self.options.property(name));
        let Some(proxy) = proxies.find(|it| !it.value().is_empty()) else {
            return Ok(());
        };
        let direct = match self
            .options
            .property("http.nonProxyHosts")
            .map(Property::value)
        {
            Some("") => String::new(),
            list => format!("{}|{LOCAL_HOSTS}", list.unwrap_or_default().to_lowercase()),
        };
        let host = url.host().unwrap_or_default().to_lowercase();
        if direct.split('|').any(|pattern| matches(pattern, &host)) {
            return Ok(());
        }
        let reason = format!(
            "Ottla uses no proxy. If this host may reach {host} directly, add that name to -Dhttp.nonProxyHosts"
        );
        Err(refusal(proxy, &reason))
    }
}

/// Whether `host` matches a name that may begin or end with `*`.
fn matches(pattern: &str, host: &str) -> bool {
    match (pattern.strip_prefix('*'), pattern.strip_suffix('*')) {
        (Some(_), Some(_)) => host.contains(pattern.trim_matches('*')),
        (Some(end), None) => host.ends_with(end),
        (None, Some(start)) => host.starts_with(start),
        (None, None) => host == pattern,
    }
}
