//! Keeps answers to POST requests out of the browser's history, where going back to one ends on the browser's error page.
//!
//! The console holds such an answer, and redirects to a URL that returns it. A refused form is held too, and the redirect
//! leads back to the form's page.

use std::{
    collections::VecDeque,
    sync::{Arc, Weak},
    time::Duration,
};

use axum::{
    body::{Bytes, to_bytes},
    extract::Request,
    http::{StatusCode, Uri, header},
    response::{Html, IntoResponse, Redirect, Response},
};
use parking_lot::Mutex;
use tokio::time::Instant;

use super::origin;
use crate::{
    error::{Error, Result},
    form::Fields,
    refusal::Refusal,
    session::{Session, random_token},
    urls,
    visit::Visit,
};

/// The query field with the id of a held page.
const PAGE_FIELD: &str = "answer";
/// The query field with the id of a refused form.
pub(crate) const REFUSED_FIELD: &str = "refused";
/// The limits for all sessions together. The newest answer is held whatever its size.
const MAX_ANSWERS: usize = 1000;
const MAX_BYTES: usize = 16 << 20;
const LIFETIME: Duration = Duration::from_secs(3600);

#[derive(Clone)]
enum Answer {
    Page(StatusCode, Bytes),
    Refusal(Arc<Refusal>),
}

struct Entry {
    id: String,
    owner: Weak<Session>,
    since: Instant,
    bytes: usize,
    answer: Answer,
}

/// The held answers, the newest first.
#[derive(Default)]
pub(super) struct Answers(Mutex<VecDeque<Entry>>);

impl Answers {
    /// The held page that the URL of a GET request names, if it names one.
    pub(super) fn page(&self, visit: &Visit) -> Option<Result<Response>> {
        Some(match self.find(visit, visit.query.get(PAGE_FIELD)?) {
            Some(Answer::Page(status, page)) => Ok((status, Html(page)).into_response()),
            _ => Err(Error::new(
                StatusCode::GONE,
                "This page was the answer to a form, and has expired. Fill in the form again.",
            )),
        })
    }

    /// The refused form that the URL names, unless it has expired.
    pub(super) fn refusal(&self, visit: &Visit) -> Option<Arc<Refusal>> {
        match self.find(visit, visit.query.get(REFUSED_FIELD)?)? {
            Answer::Refusal(refusal) => Some(refusal),
            Answer::Page(..) => None,
        }
    }

    /// Replaces a page that answers a POST with a redirect to it. Other responses stay as they are.
    pub(super) async fn hold_page(&self, visit: &Visit, response: Response) -> Result<Response> {
        let kind = response.headers().get(header::CONTENT_TYPE);
        if !kind.is_some_and(|it| it.as_bytes().starts_with(b"text/html")) {
            return Ok(response);
        }
        let status = response.status();
        let page = to_bytes(response.into_body(), usize::MAX).await;
        let page = page.map_err(Error::internal)?;
        let id = self.hold(visit, page.len(), Answer::Page(status, page))?;
        Ok(redirect(
            &lasting(&visit.path, &visit.query),
            PAGE_FIELD,
            &id,
        ))
    }

    /// Redirects to the page at the local URL `form`, which then shows `refusal`.
    pub(super) fn return_form(
        &self,
        visit: &Visit,
        form: &str,
        refusal: Refusal,
    ) -> Result<Response> {
        let id = self.hold(visit, refusal.bytes(), Answer::Refusal(Arc::new(refusal)))?;
        Ok(redirect(form, REFUSED_FIELD, &id))
    }

    fn hold(&self, visit: &Visit, bytes: usize, answer: Answer) -> Result<String> {
        let id = random_token()?[..22].to_owned();
        let mut entries = self.0.lock();
        let mut total = bytes;
        entries.truncate(MAX_ANSWERS - 1);
        entries.retain(|it| {
            total += it.bytes;
            total <= MAX_BYTES && it.since.elapsed() < LIFETIME && it.owner.strong_count() > 0
        });
        entries.push_front(Entry {
            id: id.clone(),
            owner: Arc::downgrade(&visit.session),
            since: Instant::now(),
            bytes,
            answer,
        });
        Ok(id)
    }

    fn find(&self, visit: &Visit, id: &str) -> Option<Answer> {
        let entries = self.0.lock();
        let entry = entries.iter().find(|it| it.id == id)?;
        let is_own = entry.owner.as_ptr() == Arc::as_ptr(&visit.session);
        (is_own && entry.since.elapsed() < LIFETIME).then(|| entry.answer.clone())
    }
}

/// The local URL of the page whose form or link has caused `request`, if that page can be made again.
pub(super) fn form_page(request: &Request) -> Option<String> {
    let referrer: Uri = origin::text(request, header::REFERER)?.parse().ok()?;
    let query = Fields::decode(referrer.query().unwrap_or_default().as_bytes());
    let path = referrer.path();
    // A browser reads a location that begins with two slashes as another host.
    let is_local = referrer.authority() == origin::authority(request).ok().as_ref()
        && !path.starts_with("//")
        && !path.contains('\\');
    (is_local && path != "/login" && !query.has(PAGE_FIELD)).then(|| lasting(path, &query))
}

/// The URL of a page, without the fields that name one answer.
fn lasting(path: &str, query: &Fields) -> String {
    let fields = query.iter();
    let fields = fields.filter(|(name, _)| ![PAGE_FIELD, REFUSED_FIELD, "done"].contains(name));
    urls::with_query(path, fields)
}

fn redirect(url: &str, field: &str, id: &str) -> Response {
    Redirect::to(&urls::with_query(url, [(field, id)])).into_response()
}
