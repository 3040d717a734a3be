//! Exports the selected records as a file.

use std::{io, time::Duration};

use askama::Template;
use axum::{
    http::header,
    response::{IntoResponse, Response},
};
use ottla_operations::{
    records::{Budget, Cursor, Keep, Scan, Step, Stop, Topic},
    schemas::Notation,
};

use super::{
    commands,
    context::Context,
    export_format::{Format, attachment},
    selection::{self, Selection},
    stream::{self, Sink},
};
use crate::{
    command::CommandLine,
    error::Result,
    format,
    ui::{Frame, TopicHeader, render},
    urls,
};

const FORMATS: [(&str, &str); 2] = [("jsonl", "JSON lines"), ("csv", "CSV")];
const NOTATIONS: [(&str, &str); 2] = [
    ("readable", "As on the pages"),
    ("plain", "For calculating"),
];
const DEFAULT_RECORDS: usize = 10_000;
const MAX_RECORDS: usize = 1_000_000;
const MAX_BYTES: u64 = 1 << 30;
/// Less than the time after which the server closes a connection that has sent nothing.
const MAX_TIME: Duration = Duration::from_secs(90);
const CHUNK_BYTES: usize = 64 << 10;

#[derive(Template)]
#[template(path = "records/export.html")]
struct Page<'a> {
    frame: Frame,
    header: TopicHeader,
    base: &'a str,
    selection: Selection,
    /// The link to the records that were shown.
    back: String,
    command: Option<CommandLine>,
}

pub(super) async fn form(context: Context) -> Result<Response> {
    let shown = context.selection(&context.visit.query)?;
    let back = shown.link(&context.base, &[]);
    let selection = shown.oldest_first()?;
    render(&Page {
        frame: context.frame("Export"),
        header: context.header(),
        base: &context.base,
        command: commands::search(&context, &selection).filter(|_| !selection.has_cursor()),
        selection,
        back,
    })
}

pub(super) async fn file(context: Context) -> Result<Response> {
    let query = &context.visit.query;
    let selection = context.selection(query)?.oldest_first()?;
    let format = match selection::choice(query, "format", &FORMATS)? {
        "csv" => Format::Csv,
        _ => Format::JsonLines,
    };
    let records = selection::count(query, "count", DEFAULT_RECORDS, MAX_RECORDS)?;
    let slot = context.slots.long().await?;
    let notation = selection::choice(query, "notation", &NOTATIONS)?;
    let mut plan = selection.plan_all(&context, Keep::Whole).await?;
    plan.decoder =
        (plan.decoder.take()).map(|it| it.notation(Notation::named(notation).unwrap_or_default()));
    let budget = Budget::new(records, MAX_BYTES, MAX_TIME);
    let scan = Scan::new(context.topic.clone(), plan, budget)
        .start()
        .await?;
    let name = context.topic.name().to_owned();
    let disposition = attachment(&name, format.extension());
    let options = [
        ("format", format.extension()),
        ("notation", notation),
        ("count", &records.to_string()),
    ];
    let path = urls::with_query(&context.path("export/file"), options);
    let body = stream::body(slot, context.visit.ended(), |sink| async move {
        let next = |cursor: &Cursor| selection.continuation(&path, cursor);
        write(scan, format, &name, next, sink).await
    });
    let headers = [
        (header::CONTENT_TYPE, format.content_type()),
        (header::CONTENT_DISPOSITION, &disposition),
    ];
    Ok((headers, body).into_response())
}

async fn write(
    mut scan: Scan<Topic>,
    format: Format,
    topic: &str,
    next: impl Fn(&Cursor) -> String,
    sink: Sink,
) -> io::Result<()> {
    let mut chunk = format.head()?;
    let reason = loop {
        match scan.step().await {
            Ok(Step::Record(record)) => chunk.extend(format.record(topic, &record)?),
            Ok(Step::Stopped(stop)) => break explain(stop),
            Ok(_) => {}
            Err(error) => break Some(format!("Reading failed. {error}")),
        }
        if chunk.len() >= CHUNK_BYTES {
            sink.send(std::mem::take(&mut chunk)).await?;
        }
    };
    let reasons = reason.into_iter().chain(scan.problems());
    let reasons: Vec<_> = reasons.chain(scan.unexamined().sentences()).collect();
    if !reasons.is_empty() {
        chunk.extend(format.incomplete(&reasons.join(" "), &next(&scan.cursor()))?);
    }
    sink.send(chunk).await
}

fn explain(stop: Stop) -> Option<String> {
    let limit = match stop {
        Stop::End => return None,
        Stop::Records => "the requested number of records".to_owned(),
        Stop::Bytes => format!("the limit of {} read", format::bytes(MAX_BYTES)),
        _ => format!("the limit of {} seconds", MAX_TIME.as_secs()),
    };
    Some(format!("The export stopped at {limit}."))
}
