//! The checks of `Host` and `Origin`.

use std::net::IpAddr;

use axum::{
    extract::Request,
    http::{Method, StatusCode, header, uri::Authority},
};
use ottla_http::Peer;

use crate::{
    error::{Error, Result},
    settings::Settings,
};

/// The value of a header. One that is not text counts as empty.
pub(super) fn text(request: &Request, name: impl header::AsHeaderName) -> Option<&str> {
    request
        .headers()
        .get(name)
        .map(|it| it.to_str().unwrap_or_default())
}

/// The host and port that the browser has asked for.
pub(super) fn authority(request: &Request) -> Result<Authority> {
    let host = text(request, header::HOST).filter(|it| !it.contains('@'));
    let authority = host.and_then(|it| it.parse().ok());
    authority.ok_or_else(|| Error::invalid("The request has no valid Host header."))
}

/// Whether the console itself has received the request over TLS.
pub(super) fn is_https(settings: &Settings, request: &Request) -> bool {
    settings.https
        || request
            .extensions()
            .get::<Peer>()
            .is_some_and(|it| it.is_tls)
}

/// Refuses a request for an unknown host name, and one that another site has caused, unless it follows a link.
pub(super) fn check(settings: &Settings, request: &Request) -> Result<()> {
    let authority = authority(request)?;
    let host = authority.host();
    let mut names = settings
        .allowed_hosts
        .iter()
        .map(String::as_str)
        .chain(["localhost"]);
    let is_address = host.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
    if !is_address && !names.any(|it| it.eq_ignore_ascii_case(host)) {
        let message = format!(
            "{host} is not among the allowed hosts of this console. Add it, or use an IP address."
        );
        return Err(Error::new(StatusCode::MISDIRECTED_REQUEST, message));
    }
    // A proxy may have ended TLS, so `https:` is always accepted.
    let is_own = |origin: &str| {
        let plain = origin
            .strip_prefix("http://")
            .filter(|_| !is_https(settings, request));
        let rest = origin.strip_prefix("https://").or(plain);
        rest.is_some_and(|it| it.eq_ignore_ascii_case(authority.as_str()))
    };
    let follows_link =
        request.method() == Method::GET && text(request, "sec-fetch-mode") == Some("navigate");
    let is_foreign = matches!(
        text(request, "sec-fetch-site"),
        Some("cross-site" | "same-site")
    );
    if !text(request, header::ORIGIN).is_none_or(is_own) || (is_foreign && !follows_link) {
        return Err(Error::forbidden("The request comes from another site."));
    }
    Ok(())
}
