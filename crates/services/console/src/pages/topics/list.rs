//! The list of topics, with their sizes, rates, groups and lag.

use askama::Template;
use axum::response::Response;

use super::{contents::Contents, tiers::Tiers};
use crate::{
    error::Result,
    format,
    snapshot::{Snapshot, Topic},
    ui::{Frame, Listing, Section, SortKey, render},
    urls,
    visit::Visit,
};

/// The most groups that a row names.
const NAMED_GROUPS: usize = 2;

#[derive(Template)]
#[template(path = "topics/list.html")]
struct Page<'a> {
    frame: Frame,
    snapshot: &'a Snapshot,
    /// Whether the leaders and ISRs may be out of date.
    is_stale: bool,
    list: Listing,
    /// The filter: empty, `internal` or `unhealthy`.
    show: &'a str,
    matches: usize,
    rows: Vec<(&'a str, &'a Topic)>,
    contents: Contents,
    tiers: Tiers,
}

pub(super) async fn page(visit: Visit) -> Result<Response> {
    let snapshot = visit.snapshot().await?;
    let is_stale = visit.health().await.is_stale;
    let mut list = visit.listing("name");
    let show = visit.query.text("show");
    let is_shown = |topic: &Topic| match show {
        "internal" => topic.is_internal,
        "unhealthy" => topic.under_replicated + topic.offline > 0,
        _ => !topic.is_internal,
    };
    let rows = snapshot
        .topics
        .iter()
        .filter(|(name, topic)| is_shown(topic) && list.matches(name));
    let mut rows: Vec<_> = rows.map(|(name, topic)| (&**name, topic)).collect();
    // Only these orders need the contents of the topics on other pages.
    let needs_all = ["records", "retention", "cleanup"]
        .iter()
        .any(|it| list.is_sorted_by(it));
    let mut contents = Contents::default();
    if needs_all {
        contents = Contents::load(visit.admin(), &rows).await;
    }
    list.sort(&mut rows, |(name, topic), column| match column {
        "partitions" => SortKey::number(topic.partitions()),
        "replicas" => SortKey::number(topic.replication_factor),
        "records" => SortKey::number(contents.records(name)),
        "retention" => SortKey::number(contents.retention_ms(name)),
        "cleanup" => SortKey::Text(contents.policy(name)),
        "size" => SortKey::number(topic.size),
        "rate" => SortKey::number(topic.records_per_second()),
        "groups" => SortKey::number(topic.readers.len()),
        "lag" => SortKey::number(topic.max_lag().known),
        _ => SortKey::Text(name),
    });
    let (matches, rows) = (rows.len(), list.page(rows));
    let shown_contents = async {
        if !needs_all {
            contents = Contents::load(visit.admin(), &rows).await;
        }
    };
    let (tiers, ()) = tokio::join!(Tiers::load(visit.admin(), &rows), shown_contents);
    render(&Page {
        frame: visit.frame(Section::Topics, "Topics").showing(&snapshot),
        is_stale,
        snapshot: &snapshot,
        show,
        matches,
        rows,
        contents,
        tiers,
        list,
    })
}
