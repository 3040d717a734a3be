//! The Records tab of a topic: browse, search, live tail, export, produce and resend.
//!
//! Every view parses a [`Selection`](selection::Selection) from its URL, and runs a
//! [`Scan`](ottla_operations::records::Scan) with a budget of its own. The console keeps no records between requests: the
//! position of a page, a search or a tail is a cursor in the next URL.

mod browse;
mod commands;
mod context;
mod dead_letter;
mod dead_letter_list;
mod detail;
mod encoding;
mod export;
mod export_format;
mod latest_ids;
mod live;
mod marks;
mod originals;
mod placement;
mod produce;
mod resend;
mod row;
mod search;
mod selection;
mod skip;
mod stream;
mod syntax;
mod text;
mod views;
mod write;

use axum::Router;

use crate::routing::{get, post};

pub(super) use self::{
    context::{Context, Slots},
    latest_ids::{LATEST_RECORDS, LatestIds},
    skip::Excerpt,
    syntax::json::indent,
    text::Shown,
};

pub(super) fn routes() -> Router {
    let path = |rest: &str| format!("/topics/{{name}}/records{rest}");
    Router::new()
        .route(&path(""), get(browse::list))
        .route(&path("/search"), get(search::events))
        .route(&path("/live"), get(browse::live))
        .route(&path("/live/next"), get(live::next))
        .route(&path("/dead-letters"), get(dead_letter_list::page))
        .route(&path("/export"), get(export::form))
        .route(&path("/export/file"), get(export::file))
        .route(
            &path("/produce"),
            get(produce::form).merge(post(produce::submit)),
        )
        .route(
            &path("/resend"),
            get(resend::form).merge(post(resend::submit)),
        )
        .route(&path("/{partition}/{offset}"), get(detail::page))
        .route(&path("/{partition}/{offset}/key"), get(detail::key))
        .route(&path("/{partition}/{offset}/value"), get(detail::value))
        .route(&path("/{partition}/{offset}/skip"), get(skip::page))
}

/// A record at partition 2, offset 7.
#[cfg(test)]
fn sample(content: ottla_operations::records::Content) -> ottla_operations::records::Record {
    let kind = Some(ottla_client::TimestampType::CreateTime);
    ottla_operations::records::Record::new(2, 7, 1_700_000_000_123, kind, content)
}
