//! The records of a dead-letter topic as a table of their origins and causes.

use std::time::Duration;

use askama::Template;
use axum::response::Response;
use ottla_operations::records::{Budget, Direction, Record, Resolved, Scan, Stop, Topic};

use super::{
    browse::pager,
    context::Context,
    dead_letter::{Origin, has_copy},
    row,
    selection::{Selection, Start},
    text::Shown,
};
use crate::{
    error::Result,
    format,
    ui::{Frame, TopicHeader, render},
};

const MAX_READ_BYTES: u64 = 256 << 20;
const MAX_TIME: Duration = Duration::from_secs(15);
/// The limit on the records of one page. They are kept whole, since a preview cuts headers.
const MAX_KEPT_BYTES: usize = 16 << 20;

#[derive(Template)]
#[template(path = "records/dead_letters.html")]
struct Page<'a> {
    frame: Frame,
    header: TopicHeader,
    base: &'a str,
    topic: &'a Topic,
    selection: &'a Selection,
    rows: Vec<(Record, Option<Origin>)>,
    warnings: Vec<String>,
    /// Label, `rel` and URL of the links to other pages.
    pager: Vec<(&'static str, &'static str, String)>,
}

pub(super) async fn page(context: Context) -> Result<Response> {
    let selection = context.selection(&context.visit.query)?;
    let _slot = context.slots.short().await?;
    let Resolved { plan, extents, .. } = selection.resolve_whole(&context).await?;
    let budget = Budget::new(selection.limit, MAX_READ_BYTES, MAX_TIME);
    let mut outcome = Scan::new(context.topic.clone(), plan, budget)
        .collect(MAX_KEPT_BYTES)
        .await?;
    if (selection.start == Start::Newest) != (selection.direction() == Direction::Backward) {
        outcome.records.reverse();
    }
    let pager = pager(
        &context.path("dead-letters"),
        &selection,
        &outcome,
        &extents,
    );
    let mut warnings = [outcome.problems, outcome.unexamined.sentences()].concat();
    if matches!(outcome.stop, Stop::Bytes | Stop::Time) {
        warnings.push("Reading stopped at a limit. The next page continues.".to_owned());
    }
    let with_origin = |record: Record| {
        let origin = Origin::of(&record.content);
        (record, origin)
    };
    render(&Page {
        frame: context.frame("Dead letters"),
        header: context.header(),
        base: &context.base,
        topic: &context.topic,
        selection: &selection,
        rows: outcome.records.into_iter().map(with_origin).collect(),
        warnings,
        pager,
    })
}

impl Page<'_> {
    fn time(record: &Record) -> String {
        row::time(record.timestamp)
    }

    /// The link to the form that sends back one letter, or all selected ones.
    fn send_back_link(&self, record: Option<&Record>) -> String {
        let path = format!("{}/resend", self.base);
        let choices = [("to", "origin"), ("strip", "yes")];
        let Some(record) = record else {
            return self.selection.link(&path, &choices);
        };
        Selection::single(self.topic, record.partition, record.offset).exact_link(&path, &choices)
    }
}
