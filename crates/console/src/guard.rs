//! The checks that every request passes before it reaches a page.

mod origin;

use std::{sync::Arc, time::Duration};

use askama::Template;
use axum::{
    body::{Body, to_bytes},
    extract::{Request, State},
    http::{HeaderMap, HeaderValue, Method, StatusCode, header},
    middleware::Next,
    response::{IntoResponse, Response},
};
use subtle::ConstantTimeEq as _;
use tokio::{sync::OnceCell, time::timeout};

use crate::{
    error::{Error, Result},
    form::Fields,
    session::Session,
    settings::Settings,
    ui::{Frame, Section, render},
    visit::Visit,
};

/// The largest body: a record of 1 MiB fits even if each byte is percent-encoded.
pub(crate) const MAX_BODY_BYTES: usize = 4 << 20;
/// The most fields of a form.
const MAX_FIELDS: usize = 50_000;
/// The time in which a request must be read and its response must begin.
const TIME_LIMIT: Duration = Duration::from_secs(60);

const HEADERS: [(&str, &str); 6] = [
    (
        "content-security-policy",
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'; \
         form-action 'self'; base-uri 'none'; frame-ancestors 'none'",
    ),
    ("x-content-type-options", "nosniff"),
    ("x-frame-options", "DENY"),
    // With `no-referrer`, browsers would send `Origin: null` with the console's own forms.
    ("referrer-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("cache-control", "no-store"),
];

/// The state of the guard.
pub(crate) struct Gate {
    settings: Arc<Settings>,
    /// The session of all visitors, if there is no login.
    shared: OnceCell<Arc<Session>>,
}

impl Gate {
    pub(crate) fn new(settings: Settings) -> Self {
        Self {
            settings: Arc::new(settings),
            shared: OnceCell::new(),
        }
    }

    async fn session(&self) -> Result<Arc<Session>> {
        if self.settings.mechanisms.is_some() {
            return Err(Error::new(StatusCode::UNAUTHORIZED, "Log in to continue."));
        }
        let create = async || Session::new(self.settings.connector.clone(), None).map(Arc::new);
        self.shared.get_or_try_init(create).await.cloned()
    }
}

/// The outer layer: checks `Host` and `Origin`, limits the time, and adds the security headers.
pub(crate) async fn protect(
    State(gate): State<Arc<Gate>>,
    request: Request,
    next: Next,
) -> Response {
    let mut response = match origin::check(&gate.settings, &request) {
        Ok(()) => timeout(TIME_LIMIT, next.run(request))
            .await
            .unwrap_or_else(|_| {
                let message =
                    "The request took more than a minute. A change may still take effect.";
                Error::new(StatusCode::GATEWAY_TIMEOUT, message).into_response()
            }),
        Err(error) => error.into_response(),
    };
    for (name, value) in HEADERS {
        response
            .headers_mut()
            .entry(name)
            .or_insert(HeaderValue::from_static(value));
    }
    response
}

/// The inner layer: finds the session, checks changes, and shows errors as pages.
pub(crate) async fn admit(
    State(gate): State<Arc<Gate>>,
    request: Request,
    next: Next,
) -> Result<Response> {
    let visit = Visit {
        settings: Arc::clone(&gate.settings),
        session: gate.session().await?,
        path: request.uri().path().to_owned(),
        query: Fields::decode(request.uri().query().unwrap_or_default().as_bytes()),
    };
    let wants_page = wants_page(request.headers());
    let mut response = match check_change(&visit, request).await {
        Ok(mut request) => {
            request.extensions_mut().insert(visit.clone());
            next.run(request).await
        }
        Err(error) => error.into_response(),
    };
    match response.extensions_mut().remove::<Error>() {
        Some(error) if wants_page => error_page(&visit, &error),
        _ => Ok(response),
    }
}

fn wants_page(headers: &HeaderMap) -> bool {
    let accept = headers.get(header::ACCEPT).and_then(|it| it.to_str().ok());
    accept.is_some_and(|it| it.contains("text/html"))
}

/// Refuses a request that may change something in read-only mode, or without the session's CSRF token.
async fn check_change(visit: &Visit, request: Request) -> Result<Request> {
    if matches!(*request.method(), Method::GET | Method::HEAD) {
        return Ok(request);
    }
    if visit.settings.read_only {
        return Err(Error::forbidden("This console is read-only."));
    }
    check_token(request, &visit.session.csrf, MAX_BODY_BYTES).await
}

/// Reads a body of at most `limit` bytes, and requires `expected` in its field `csrf` or in `x-csrf-token`.
async fn check_token(request: Request, expected: &str, limit: usize) -> Result<Request> {
    let (parts, body) = request.into_parts();
    let too_large = || {
        let size = crate::format::bytes(limit);
        let message =
            format!("The request is incomplete, or has more than {size} or {MAX_FIELDS} fields.");
        Error::new(StatusCode::PAYLOAD_TOO_LARGE, message)
    };
    let body = to_bytes(body, limit).await.map_err(|_| too_large())?;
    if body.split(|it| *it == b'&').count() > MAX_FIELDS {
        return Err(too_large());
    }
    let field = form_urlencoded::parse(&body).find(|(name, _)| name == "csrf");
    let header = parts.headers.get("x-csrf-token").map(HeaderValue::as_bytes);
    let token = header.or_else(|| field.as_ref().map(|(_, value)| value.as_bytes()));
    if !bool::from(token.unwrap_or_default().ct_eq(expected.as_bytes())) {
        return Err(Error::forbidden(
            "The form is out of date. Reload its page and try again.",
        ));
    }
    Ok(Request::from_parts(parts, Body::from(body)))
}

#[derive(Template)]
#[template(path = "error.html")]
struct ErrorPage<'a> {
    frame: Frame,
    error: &'a Error,
}

fn error_page(visit: &Visit, error: &Error) -> Result<Response> {
    let mut frame = visit.frame(Section::Overview, error.title());
    let area = visit.path.split('/').nth(1);
    let entry = frame
        .navigation()
        .find(|(it, _)| it.path.strip_prefix('/') == area);
    frame.section = entry.map(|(it, _)| it.section);
    Ok((error.status, render(&ErrorPage { frame, error })?).into_response())
}
