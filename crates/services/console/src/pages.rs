//! The pages, one module for each area.
//!
//! # Adding a page
//!
//! 1. Give the area's module a `pub(super) fn routes() -> Router`, and merge it in [`routes`]. Take `get` and `post`
//!    from [`routing`](crate::routing).
//! 2. A handler takes a [`Visit`](crate::visit::Visit), a [`Name`](crate::urls::Name) if the path has one, and
//!    [`Fields`](crate::form::Fields) for a posted form. It talks to the cluster only through `visit.admin()`,
//!    and returns `Result<Response>`; `?` turns a `ClientError` into the error page.
//! 3. Its template extends `layout.html`, fills the block `content` (and `head`, for a script or stylesheet that is
//!    listed in `assets.rs`), and has the field `frame: visit.frame(section, title)`. `ui::render` makes the response.
//!    A tab of a topic begins with a [`TopicHeader`](crate::ui::TopicHeader).
//! 4. A part that may fail on its own is a `Result` in the template: `{% when Err(error) %}{{ error.notice("ACLs") }}`.
//! 5. A change is a POST with `{{ frame.csrf_field() }}`, inside `{% if !frame.read_only %}`, whose handler uses
//!    [`Change`](crate::change::Change). Its fields are filled from [`frame.form`](crate::ui::FormState), and an error
//!    that is [`at`](crate::error::Error::at) one of them is shown beside it. A script sends the header `x-csrf-token`, from `<meta name="csrf">`.
//!
//! The guard has checked the host, the origin, the session, the CSRF token and read-only mode before a handler runs.
//! It refuses every POST in read-only mode, so anything that only reads is a GET, unless its input is too long for a
//! URL and [`only_reads`] lists it. A handler has 60 seconds to return; a streamed body may go on, until `visit.ended()`.
//!
//! Tables use [`Listing`](crate::ui::Listing), charts [`Chart`](crate::ui::Chart) with `visit.history()`, links
//! [`urls`](crate::urls), and numbers [`format`](crate::format). `assets/components.css` shows the markup of each
//! component. An element with an id and `data-live` is reloaded every five seconds.
//!
//! The `Visit` of a GET request has the health verdict, which the layout shows if there is a problem. A page never
//! decides about health itself, and never shows a failed request as an empty list.

mod backups;
mod brokers;
mod clients;
mod configs;
mod groups;
mod mirrors;
mod overview;
mod reassignments;
mod records;
mod schemas;
mod security;
mod topics;
mod transactions;

use axum::{Extension, Router};

/// Whether a POST to `path` changes nothing, so that read-only mode allows it.
pub(crate) fn only_reads(path: &str) -> bool {
    path == schemas::CHECK_PATH
}

pub(crate) fn routes() -> Router {
    Router::new()
        .merge(overview::routes())
        .merge(backups::routes())
        .merge(brokers::routes())
        .merge(topics::routes())
        .merge(groups::routes())
        .merge(clients::routes())
        .merge(mirrors::routes())
        .merge(reassignments::routes())
        .merge(records::routes())
        .merge(schemas::routes())
        .merge(security::routes())
        .merge(transactions::routes())
        .layer(Extension(records::Slots::new()))
}
