//! The links and mirrors that copy to and from this cluster.

use askama::Template;
use axum::{Router, response::Response};

use crate::{
    error::{Error, Result},
    format,
    linking::{Links, SHOWN},
    mirrors::{Mirrors, Traces},
    routing::get,
    ui::{Frame, Section, render},
    urls,
    visit::Visit,
};

pub(super) fn routes() -> Router {
    Router::new().route("/mirrors", get(show))
}

#[derive(Template)]
#[template(path = "mirrors/page.html")]
struct Page {
    frame: Frame,
    cluster_links: Links,
    mirrors: Mirrors,
    traces: Vec<Traces>,
    group_error: Option<Error>,
}

async fn show(visit: Visit) -> Result<Response> {
    let snapshot = visit.snapshot().await?;
    let (cluster_links, mirrors, traces) = tokio::join!(
        Links::load(visit.admin(), &snapshot),
        Mirrors::find(&visit, &snapshot),
        Traces::find(visit.admin(), &snapshot)
    );
    render(&Page {
        frame: visit
            .frame(Section::Mirrors, "Links and mirrors")
            .showing(&snapshot),
        cluster_links,
        mirrors,
        traces,
        group_error: snapshot.group_error.clone(),
    })
}
