//! The checks that every request passes before it reaches a page.

mod attempts;
mod credentials;
mod history;
mod login;
mod origin;
mod sessions;
#[cfg(test)]
mod tests;
mod token;

use std::{sync::Arc, time::Duration};

use askama::Template;
use axum::{
    body::{Body, Bytes, HttpBody as _},
    extract::{Request, State},
    http::{HeaderValue, Method, StatusCode, header},
    middleware::Next,
    response::{IntoResponse, Redirect, Response},
};
use tokio::{
    sync::{OnceCell, Semaphore},
    time::timeout,
};

pub(crate) use self::history::REFUSED_FIELD;
use crate::{
    change,
    error::{Error, Result},
    form::Fields,
    pages,
    refusal::Refusal,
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
    answers: history::Answers,
    /// The session of all visitors, if there is no login.
    shared: OnceCell<Arc<Session>>,
}

impl Gate {
    pub(crate) fn new(settings: Settings) -> Self {
        Self {
            settings: Arc::new(settings),
            door: login::Door::default(),
            answers: history::Answers::default(),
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
            refusal: None,
            outdated: None,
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
    let wants_page = wants_page(&request);
    if gate.settings.mechanisms.is_none() {
        let Settings {
            connector,
            certificates,
            ..
        } = &*gate.settings;
        let create =
            async || Session::new(connector.clone(), None, certificates.clone()).map(Arc::new);
        let visit = gate.visit(gate.shared.get_or_try_init(create).await?, &request);
        return serve(&gate, visit, None, request, next).await;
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
            match login::log_out(&gate.settings, &login, request).await {
                Err(error) if wants_page => error_page(&visit, &error).await,
                result => result,
            }
        } else {
            serve(&gate, visit, Some(&login), request, next).await
        };
        match result {
            Err(error) if error.status == StatusCode::UNAUTHORIZED => login.session.end(),
            result => return result,
        }
    }
    if wants_page {
        return Ok(Redirect::to(&login_url).into_response());
    }
    Err(Error::new(StatusCode::UNAUTHORIZED, "Log in to continue."))
}

/// Whether a browser will show the response. A script gets errors as plain text, and no redirect to a held page.
fn wants_page(request: &Request) -> bool {
    origin::text(request, header::ACCEPT).is_some_and(|it| it.contains("text/html"))
}

/// Answers the request of a session. A browser gets a refused form back, and any other error as a page.
async fn serve(
    gate: &Gate,
    mut visit: Visit,
    login: Option<&sessions::Login>,
    request: Request,
    next: Next,
) -> Result<Response> {
    let is_change = !matches!(*request.method(), Method::GET | Method::HEAD);
    let wants_page = wants_page(&request);
    let form_page = history::form_page(&request);
    let mut posted = None;
    let result = if is_change {
        post(&visit, login, request, next, &mut posted).await
    } else if let Some(held) = gate.answers.page(&visit) {
        held
    } else {
        visit.refusal = gate.answers.refusal(&visit).filter(|_| wants_page);
        dispatch(&visit, request, next).await
    };
    let response = match result {
        Ok(response) => response,
        Err(error) if !wants_page => return Err(error),
        Err(error) if error.status == StatusCode::UNAUTHORIZED && login.is_some() => {
            return Err(error);
        }
        Err(error) => {
            // A page that fails although it was sent its own refused form would redirect to itself for ever.
            let is_form = error.field.is_some() && !visit.query.has(REFUSED_FIELD);
            let typed = posted.or_else(|| is_form.then(|| visit.query.clone()));
            let page = error.rest.as_deref().map(str::to_owned).or(form_page);
            if let Some((page, typed)) = page.zip(typed) {
                let refusal = Refusal::new(typed, error);
                return gate.answers.return_form(&visit, &page, refusal);
            }
            visit.refusal = None;
            error_page(&visit, &error).await?
        }
    };
    match is_change && wants_page {
        true => gate.answers.hold_page(&visit, response).await,
        false => Ok(response),
    }
}

/// Runs a request that may change something. It needs a writable console, the session's CSRF token, and credentials that
/// are still valid. `posted` gets its fields once these are known to be the visitor's.
async fn post(
    visit: &Visit,
    login: Option<&sessions::Login>,
    request: Request,
    next: Next,
    posted: &mut Option<Fields>,
) -> Result<Response> {
    if !pages::only_reads(&visit.path) {
        visit.check_writable()?;
    }
    let mut turn = None;
    let size = request.body().size_hint().upper();
    if size.is_none_or(|it| it > SMALL_BODY_BYTES) {
        turn = Some(LARGE_BODIES.acquire().await.map_err(Error::internal)?);
    }
    let request = token::check(request, &visit.session.csrf, MAX_BODY_BYTES).await?;
    let form = posted.insert(Fields::decode(request.body()));
    if let Some(login) = login {
        login.verify().await?;
    }
    let unconfirmed = change::preview_behind(form);
    // A change often alters its own subject, so a repetition would look like a change of somebody else.
    if unconfirmed.is_some() && visit.session.has_confirmed(form.required("preview")?) {
        return Err(change::repetition());
    }
    let visit = visit.clone();
    // In a task of its own, a change does not stop halfway and unlogged if the browser goes away.
    let task = tokio::spawn(async move {
        let _turn = turn;
        confirm_or_preview(visit, request, next, unconfirmed).await
    });
    task.await.map_err(Error::internal)?
}

/// Runs a POST. If it is a confirmation that no longer applies, the handler runs again with the fields of the `preview`.
async fn confirm_or_preview(
    mut visit: Visit,
    request: Request<Bytes>,
    next: Next,
    preview: Option<Fields>,
) -> Result<Response> {
    let result = dispatch(&visit, request.clone().map(Body::from), next.clone()).await;
    match (result, preview) {
        (Err(error), Some(preview))
            if error.status.is_client_error()
                && error.status != StatusCode::UNAUTHORIZED
                && error.rest.is_none() =>
        {
            visit.outdated = Some(error);
            let request = request.map(|_| Body::from(preview.encode()));
            dispatch(&visit, request, next).await.map_err(|mut error| {
                error.message.insert_str(0, "Nothing was changed. ");
                error
            })
        }
        (result, _) => result,
    }
}

/// Runs the handler.
async fn dispatch(visit: &Visit, mut request: Request, next: Next) -> Result<Response> {
    visit.session.note_visit();
    request.extensions_mut().insert(visit.clone());
    let mut response = next.run(request).await;
    let error = response.extensions_mut().remove::<Error>();
    error.map_or(Ok(response), Err)
}

#[derive(Template)]
#[template(path = "error.html")]
struct ErrorPage<'a> {
    frame: Frame,
    error: &'a Error,
    /// The verdict, if the cluster has failed to answer.
    verdict: Option<Verdict>,
}

async fn error_page(visit: &Visit, error: &Error) -> Result<Response> {
    let mut verdict = None;
    if matches!(
        error.status,
        StatusCode::BAD_GATEWAY | StatusCode::GATEWAY_TIMEOUT
    ) {
        verdict = Some(Verdict::full(visit, &*visit.health().await));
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
            error,
            verdict,
        })?,
    )
        .into_response())
}
