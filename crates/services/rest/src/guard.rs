//! Keeps foreign web pages out, and admits the listed ones with CORS.
//!
//! Without these checks, any page that a developer opens could use the broker on that machine: directly, or under a host name that
//! the page's owner resolves to the loopback address.

use std::net::IpAddr;

use axum::{
    http::{HeaderMap, HeaderValue, StatusCode, header, uri::Authority},
    response::{IntoResponse, Response},
};
use ottla_types::text::Quoted;

use crate::{
    Settings,
    error::{Result, refusal},
    read,
};

/// The origin of a page that may use the proxy.
#[derive(Debug)]
pub(crate) struct Origin {
    value: HeaderValue,
    /// Whether the settings name it. Only then may the browser add a password that it has stored.
    is_named: bool,
}

/// The origin of the page that has sent the request, if a page has.
pub(crate) fn check_origin(settings: &Settings, headers: &HeaderMap) -> Result<Option<Origin>> {
    let Some(value) = headers.get(header::ORIGIN) else {
        // An image or a link has no Origin header, but its GET request would move a consumer instance.
        let site = headers.get("sec-fetch-site");
        return match site.is_some_and(|it| it == "cross-site" || it == "same-site") {
            true => Err(refusal!(
                RIGHTS,
                "A web page may use the proxy only with CORS"
            )),
            false => Ok(None),
        };
    };
    let (text, allowed) = (
        String::from_utf8_lossy(value.as_bytes()),
        &settings.allowed_origins,
    );
    let is_named = allowed
        .iter()
        .any(|it| it != "*" && it.eq_ignore_ascii_case(&text));
    if !is_named && !allowed.iter().any(|it| it == "*") {
        return Err(refusal!(
            RIGHTS,
            "The origin {} is not allowed. List it in ottla.rest.proxy.allowed.origins, or with --allowed-origin",
            Quoted(&text)
        ));
    }
    let value = value.clone();
    Ok(Some(Origin { value, is_named }))
}

/// Fails for a browser's request that does not tell which page has sent it. Browsers omit Sec-Fetch-Site for plain HTTP to another machine.
pub(crate) fn check_browser(headers: &HeaderMap) -> Result<()> {
    // PowerShell also calls itself Mozilla, but names no language.
    let is_browser = headers.contains_key(header::ACCEPT_LANGUAGE)
        && headers
            .get(header::USER_AGENT)
            .is_some_and(|it| it.as_bytes().starts_with(b"Mozilla/"));
    match is_browser
        && !headers.contains_key(header::ORIGIN)
        && !headers.contains_key("sec-fetch-site")
    {
        true => Err(refusal!(
            RIGHTS,
            "A web page may use an instance only with CORS"
        )),
        false => Ok(()),
    }
}

/// Fails if the Host header has a name that is neither allowed nor among `own_names`.
pub(crate) fn check_host(
    settings: &Settings,
    headers: &HeaderMap,
    own_names: impl FnOnce() -> Vec<String>,
) -> Result<()> {
    let Some(value) = headers.get(header::HOST) else {
        return Ok(());
    };
    let is_allowed = authority(headers).is_some_and(|authority| {
        let host = host_of(&authority);
        let is_host = |name: &String| name.eq_ignore_ascii_case(host);
        host.eq_ignore_ascii_case("localhost")
            || host.parse::<IpAddr>().is_ok()
            || settings
                .allowed_hosts
                .iter()
                .any(|it| it == "*" || is_host(it))
            || own_names().iter().any(is_host)
    });
    if is_allowed {
        return Ok(());
    }
    let value = String::from_utf8_lossy(value.as_bytes());
    Err(refusal!(
        RIGHTS,
        "The host {} is not allowed. List its name in ottla.rest.proxy.allowed.hosts, or with --allowed-host",
        Quoted(&value)
    ))
}

/// The Host header, if it is valid.
pub(crate) fn authority(headers: &HeaderMap) -> Option<Authority> {
    let value = headers.get(header::HOST)?.as_bytes();
    Authority::try_from(value)
        .ok()
        .filter(|_| !value.contains(&b'@'))
}

/// The name or address in `authority`, without brackets.
pub(crate) fn host_of(authority: &Authority) -> &str {
    authority.host().trim_matches(['[', ']'])
}

impl Origin {
    /// The answer to a browser's question whether it may send a request.
    pub(crate) fn preflight() -> Response {
        let headers = [
            (header::ACCESS_CONTROL_ALLOW_METHODS, "GET, POST, DELETE"),
            (
                header::ACCESS_CONTROL_ALLOW_HEADERS,
                "accept, authorization, cache-control, content-type, last-event-id",
            ),
            (header::ACCESS_CONTROL_MAX_AGE, "600"),
        ];
        (StatusCode::NO_CONTENT, headers).into_response()
    }

    /// Lets the page read a response.
    pub(crate) fn admit(self, headers: &mut HeaderMap) {
        headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, self.value);
        headers.insert(
            header::ACCESS_CONTROL_EXPOSE_HEADERS,
            HeaderValue::from_static(read::HEADERS),
        );
        if self.is_named {
            headers.insert(
                header::ACCESS_CONTROL_ALLOW_CREDENTIALS,
                HeaderValue::from_static("true"),
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use axum::http::HeaderName;

    use super::*;

    fn one(name: &'static str, value: &'static str) -> HeaderMap {
        HeaderMap::from_iter([(
            HeaderName::from_static(name),
            HeaderValue::from_static(value),
        )])
    }

    #[test]
    fn only_known_hosts_and_listed_origins_are_admitted() {
        let settings = Settings {
            allowed_hosts: vec!["proxy.example".into()],
            allowed_origins: vec!["https://app.example".into()],
            ..Settings::default()
        };
        let has_host =
            |host| check_host(&settings, &one("host", host), || vec!["node1".into()]).is_ok();
        assert_eq!(
            [
                "localhost:1",
                "[::1]:1",
                "192.0.2.1",
                "Proxy.Example:80",
                "node1:1"
            ]
            .map(has_host),
            [true; 5]
        );
        assert_eq!(
            ["rebound.example:1", "localhost.example", "a@localhost", ""].map(has_host),
            [false; 4]
        );
        let has_origin = |origin| check_origin(&settings, &one("origin", origin)).is_ok();
        assert!(has_origin("https://app.example"));
        assert_eq!(
            ["http://app.example", "https://app.example:1", "null", "*"].map(has_origin),
            [false; 4]
        );
        assert!(check_origin(&settings, &one("sec-fetch-site", "cross-site")).is_err());
        assert!(check_origin(&settings, &one("sec-fetch-site", "none")).is_ok());
        let mut browser = one("user-agent", "Mozilla/5.0");
        assert!(check_browser(&browser).is_ok());
        browser.extend(one("accept-language", "en"));
        assert!(check_browser(&browser).is_err());
        browser.extend(one("origin", "https://app.example"));
        assert!(check_browser(&browser).is_ok());
    }
}
