//! The subjects of the schema registry, and the Schemas tab of a topic.

mod delete;
mod diff;
mod draft;
mod ids;
mod list;
mod subject;
mod text;
mod topic;
mod usage;

use axum::Router;

use crate::routing::{get, post};

pub(super) use self::{ids::versions_with, text::format_label};

/// The route that checks a draft. It is a POST only because a schema is too long for a URL.
pub(super) const CHECK_PATH: &str = "/schemas/check";
/// The most calls that one page makes to the registry at the same time.
const CONCURRENT_CALLS: usize = 8;

pub(super) fn routes() -> Router {
    Router::new()
        .route("/schemas", get(list::page))
        .route("/schemas/draft", get(draft::form))
        .route(CHECK_PATH, post(draft::check))
        .route("/schemas/register", post(draft::register))
        .route("/schemas/ids/{id}", get(ids::page))
        .route("/schemas/subjects/{name}", get(subject::page))
        .route("/schemas/subjects/{name}/delete", post(delete::subject))
        .route("/schemas/subjects/{name}/diff", get(subject::differences))
        .route("/schemas/subjects/{name}/topics", get(usage::page))
        .route("/topics/{name}/schemas", get(topic::page))
}
