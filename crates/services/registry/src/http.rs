//! The HTTP side of the API: media types, the limit of a body, and the guard against web pages.

use std::{net::IpAddr, sync::Arc};

use axum::{
    Router,
    body::to_bytes,
    extract::{Request, State},
    http::{HeaderMap, HeaderName, HeaderValue, Method, StatusCode, header},
    response::{IntoResponse, Response},
};
use ottla_http::Peer;
use ottla_schemas::subjects::Answer;
use tokio::sync::Semaphore;

use crate::{Access, Registry};

/// The size of a request's body. The escapes of JSON can double a schema's size.
const MAX_BODY_BYTES: usize = 3 << 20;
/// The total size of the large bodies in memory, counted in [`MAX_BODY_BYTES`] each.
const MAX_LARGE_BODIES: usize = 16;
/// The size up to which a body needs no permit.
const SMALL_BODY_BYTES: usize = 64 << 10;

/// The media types of requests and responses, preferred one first.
const MEDIA_TYPES: [&str; 3] = [
    "application/vnd.schemaregistry.v1+json",
    "application/vnd.schemaregistry+json",
    "application/json",
];

struct Site {
    registry: Registry,
    access: Access,
    large_bodies: Semaphore,
}

impl Registry {
    /// The routes of the API, for [`ottla_http::serve`].
    pub fn router(&self, access: Access) -> Router {
        let site = Site {
            registry: self.clone(),
            access,
            large_bodies: Semaphore::new(MAX_LARGE_BODIES),
        };
        Router::new().fallback(handle).with_state(Arc::new(site))
    }

    /// A response with an error in the form of the API, for a server that refuses a request itself.
    #[must_use]
    pub fn refusal(code: u32, message: &str) -> Response {
        respond(Answer::error(code, message), MEDIA_TYPES[0])
    }
}

async fn handle(State(site): State<Arc<Site>>, request: Request) -> Response {
    match accepted(request.headers()) {
        Some(media_type) => respond(
            answer(&site, request).await.unwrap_or_else(|error| error),
            media_type,
        ),
        None => Registry::refusal(406, "HTTP 406 Not Acceptable"),
    }
}

async fn answer(site: &Site, request: Request) -> Result<Answer, Answer> {
    let (request, body) = request.into_parts();
    let (headers, peer) = (&request.headers, request.extensions.get::<Peer>());
    if is_from_web_page(headers, peer) {
        return Err(Answer::error(
            40301,
            "Web pages may not use the registry. Use the console, or an IP address or localhost in the URL.",
        ));
    }
    // Health checks have no credentials.
    let is_open = request.uri.path() == "/" && matches!(request.method, Method::GET | Method::HEAD);
    let authorization = headers
        .get(header::AUTHORIZATION)
        .map(HeaderValue::as_bytes);
    let session = if is_open {
        Ok(None)
    } else {
        site.access.session(authorization).await
    };
    let session = session.map_err(|failure| Answer::error(failure.code, &failure.message))?;
    let mut bytes = Default::default();
    let mut _permit = None;
    if matches!(request.method, Method::POST | Method::PUT) {
        let media_type =
            text(headers, &header::CONTENT_TYPE).map(|it| essence(it).to_ascii_lowercase());
        if media_type
            .is_some_and(|it| !MEDIA_TYPES.contains(&&*it) && it != "application/octet-stream")
        {
            return Err(Answer::error(415, "HTTP 415 Unsupported Media Type"));
        }
        let length = text(headers, &header::CONTENT_LENGTH).and_then(|it| it.parse::<usize>().ok());
        if length.is_none_or(|it| it > SMALL_BODY_BYTES) {
            _permit = Some(site.large_bodies.acquire().await);
        }
        let too_large = |_| {
            Answer::error(
                413,
                &format!("The body is incomplete, or exceeds {MAX_BODY_BYTES} bytes"),
            )
        };
        bytes = to_bytes(body, MAX_BODY_BYTES).await.map_err(too_large)?;
    }
    let caller = session.as_ref().map(|it| it.admin.clone());
    let user = session.as_ref().and_then(|it| it.credentials.user());
    let address = peer.map_or_else(
        || "an unknown address".to_owned(),
        |it| it.address.ip().to_string(),
    );
    let sender = user.map_or_else(|| address.clone(), |user| format!("{user} at {address}"));
    let target = request.uri.path_and_query().map_or("/", |it| it.as_str());
    Ok(site
        .registry
        .answer(caller, &sender, request.method.as_str(), target, &bytes)
        .await)
}

fn text<'a>(headers: &'a HeaderMap, name: &HeaderName) -> Option<&'a str> {
    headers.get(name).map(|it| it.to_str().unwrap_or_default())
}

/// A media type without its parameters.
fn essence(text: &str) -> &str {
    text.split(';').next().unwrap_or_default().trim()
}

/// The first of our media types that the Accept header allows.
fn accepted(headers: &HeaderMap) -> Option<&'static str> {
    let values = headers
        .get_all(header::ACCEPT)
        .iter()
        .map(|it| it.to_str().unwrap_or_default());
    let ranges: Vec<_> = values
        .flat_map(|it| it.split(','))
        .map(essence)
        .filter(|it| !it.is_empty())
        .collect();
    let is_named = |media_type: &&str| ranges.iter().any(|it| it.eq_ignore_ascii_case(media_type));
    let allows_any = ranges.is_empty()
        || ranges
            .iter()
            .any(|it| matches!(*it, "*/*" | "application/*"));
    MEDIA_TYPES
        .into_iter()
        .find(is_named)
        .or_else(|| allows_any.then_some(MEDIA_TYPES[0]))
}

/// Whether a page in a browser has sent the request: across origins, or under a host name that resolves to the loopback
/// address. Either would let any web site use a registry on a developer's machine.
fn is_from_web_page(headers: &HeaderMap, peer: Option<&Peer>) -> bool {
    if headers.contains_key(header::ORIGIN) {
        return true;
    }
    if !text(headers, &header::USER_AGENT)
        .is_some_and(|it| it.starts_with("Mozilla/") && !it.contains("PowerShell"))
    {
        return false;
    }
    let host = text(headers, &header::HOST).unwrap_or_default();
    let name = host
        .rsplit_once(':')
        .filter(|it| !it.1.ends_with(']'))
        .map_or(host, |it| it.0);
    let is_literal = name == "localhost" || name.trim_matches(['[', ']']).parse::<IpAddr>().is_ok();
    !is_literal && peer.is_some_and(|it| it.address.ip().is_loopback() && !it.is_tls)
}

fn respond(answer: Answer, media_type: &'static str) -> Response {
    let status = StatusCode::from_u16(answer.status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
    let headers = [
        (header::CONTENT_TYPE, media_type),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    let mut response = (status, headers, answer.body).into_response();
    if status == StatusCode::UNAUTHORIZED {
        let challenge =
            HeaderValue::from_static("Basic realm=\"Schema registry\", charset=\"UTF-8\"");
        response
            .headers_mut()
            .insert(header::WWW_AUTHENTICATE, challenge);
    }
    response
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(pairs: &[(&'static str, &'static str)]) -> HeaderMap {
        pairs
            .iter()
            .map(|(name, value)| {
                (
                    HeaderName::from_static(name),
                    HeaderValue::from_static(value),
                )
            })
            .collect()
    }

    #[test]
    fn the_response_has_a_media_type_that_the_client_accepts() {
        assert_eq!(accepted(&headers(&[])), Some(MEDIA_TYPES[0]));
        assert_eq!(
            accepted(&headers(&[("accept", "text/html, */*;q=0.8")])),
            Some(MEDIA_TYPES[0])
        );
        assert_eq!(
            accepted(&headers(&[("accept", "Application/JSON; q=1")])),
            Some("application/json")
        );
        assert_eq!(accepted(&headers(&[("accept", "text/html")])), None);
    }

    #[test]
    fn web_pages_are_told_from_other_clients() {
        let peer = Peer::new(([127, 0, 0, 1], 1).into(), false);
        let is_page = |pairs| is_from_web_page(&headers(pairs), Some(&peer));
        assert!(!is_page(&[
            ("user-agent", "curl/8"),
            ("host", "registry.example:8081")
        ]));
        assert!(!is_page(&[
            ("user-agent", "Mozilla/5.0"),
            ("host", "[::1]:8081")
        ]));
        assert!(is_page(&[
            ("user-agent", "Mozilla/5.0"),
            ("host", "rebound.example:8081")
        ]));
        assert!(is_page(&[
            ("user-agent", "chosen by the page"),
            ("host", "localhost:8081"),
            ("origin", "http://a.example")
        ]));
    }
}
