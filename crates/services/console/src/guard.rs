//! The checks that every request passes before it reaches a page.

mod attempts;
mod credentials;
mod login;
mod origin;
mod sessions;
#[cfg(test)]
mod tests;
mod token;

use std::{sync::Arc, time::Duration};

use askama::Template;
use axum::{
    body::HttpBody as _,
    extract::{Request, State},
    http::{HeaderValue, Method, StatusCode, header},
    middleware::Next,
    response::{IntoResponse, Redirect, Response},
};
use tokio::{
    sync::{OnceCell, Semaphore},
    time::timeout,
};

use crate::{
    error::{Error, Result},
    form::Fields,
    pages,
    session::Session,
    settings::Settings,
    ui::{Frame, Section, Verdict, render},
    visit::Visit,
};

/// The largest body: a record of 1 MiB fits even if each byte is percent-encoded.
pub(crate) const MAX_BODY_BYTES: usize = 4 << 20;
/// The size up to which a body needs no turn.
const SMALL_BODY_BYTES: u64 = 64 << 10;
/// The turns of the requests with a larger body. Each holds several copies of it.
static LARGE_BODIES: Semaphore = Semaphore::const_new(4);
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
    door: login::Door,
    /// The session of all visitors, if there is no login.
    shared: OnceCell<Arc<Session>>,
}

impl Gate {
    pub(crate) fn new(settings: Settings) -> Self {
        Self {
            settings: Arc::new(settings),
            door: login::Door::default(),
            shared: OnceCell::new(),
        }
    }

    fn visit(&self, session: &Arc<Session>, request: &Request) -> Visit {
        Visit {
            settings: Arc::clone(&self.settings),
            session: Arc::clone(session),
            path: request.uri().path().to_owned(),
            query: Fields::decode(request.uri().query().unwrap_or_default().as_bytes()),
            health: None,
        }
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
    let accept = origin::text(&request, header::ACCEPT);
    let wants_page = accept.is_some_and(|it| it.contains("text/html"));
    if gate.settings.mechanisms.is_none() {
        let Settings {
            connector,
            certificates,
            ..
        } = &*gate.settings;
        let create =
            async || Session::new(connector.clone(), None, certificates.clone()).map(Arc::new);
        let visit = gate.visit(gate.shared.get_or_try_init(create).await?, &request);
        return match run(&visit, None, request, next).await {
            Ok(response) => Ok(response),
            Err(error) => show(visit, error, wants_page).await,
        };
    }
    if request.uri().path() == "/login" {
        return gate.door.log_in(&gate.settings, request).await;
    }
    let login_url = login::url_for(&request);
    if let Some(login) = gate.door.find(&request) {
        // A page that updates itself does not keep its session alive.
        if !request.headers().contains_key("x-background") {
            login.touch();
        }
        let visit = gate.visit(&login.session, &request);
        let result = if visit.path == "/logout" && request.method() == Method::POST {
            login::log_out(&gate.settings, &login, request).await
        } else {
            run(&visit, Some(&login), request, next).await
        };
        match result {
            Err(error) if error.status == StatusCode::UNAUTHORIZED => login.session.end(),
            Err(error) => return show(visit, error, wants_page).await,
            Ok(response) => return Ok(response),
        }
    }
    if wants_page {
        return Ok(Redirect::to(&login_url).into_response());
    }
    Err(Error::new(StatusCode::UNAUTHORIZED, "Log in to continue."))
}

/// Runs the handler. A request that may change something needs a writable console, the session's CSRF token, and
/// credentials that are still valid.
async fn run(
    visit: &Visit,
    login: Option<&sessions::Login>,
    mut request: Request,
    next: Next,
) -> Result<Response> {
    let is_change = !matches!(*request.method(), Method::GET | Method::HEAD);
    let mut turn = None;
    if is_change {
        if !pages::only_reads(&visit.path) {
            visit.check_writable()?;
        }
        if request
            .body()
            .size_hint()
            .upper()
            .is_none_or(|it| it > SMALL_BODY_BYTES)
        {
            turn = Some(LARGE_BODIES.acquire().await.map_err(Error::internal)?);
        }
        request = token::check(request, &visit.session.csrf, MAX_BODY_BYTES).await?;
        if let Some(login) = login {
            login.verify().await?;
        }
    }
    visit.session.note_visit();
    request.extensions_mut().insert(visit.clone());
    // In a task of its own, a change does not stop halfway and unlogged if the browser goes away.
    let mut response = match is_change {
        true => tokio::spawn(async move {
            let _turn = turn;
            next.run(request).await
        })
        .await
        .map_err(Error::internal)?,
        false => next.run(request).await,
    };
    response
        .extensions_mut()
        .remove::<Error>()
        .map_or(Ok(response), Err)
}

#[derive(Template)]
#[template(path = "error.html")]
struct ErrorPage<'a> {
    frame: Frame,
    error: &'a Error,
    /// The verdict, if the cluster has failed to answer.
    verdict: Option<Verdict>,
}

/// The error page, or the plain error for a script.
async fn show(visit: Visit, error: Error, wants_page: bool) -> Result<Response> {
    if !wants_page {
        return Err(error);
    }
    let mut verdict = None;
    if matches!(
        error.status,
        StatusCode::BAD_GATEWAY | StatusCode::GATEWAY_TIMEOUT
    ) {
        verdict = Some(Verdict::full(&visit, &*visit.health().await));
    }
    let mut frame = visit.frame(Section::Overview, error.title());
    let area = visit.path.split('/').nth(1);
    let entry = frame
        .navigation()
        .find(|(it, _)| it.path.strip_prefix('/') == area);
    frame.section = entry.map(|(it, _)| it.section);
    Ok((
        error.status,
        render(&ErrorPage {
            frame,
            error: &error,
            verdict,
        })?,
    )
        .into_response())
}
