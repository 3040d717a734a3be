//! A search, as a stream of JSON lines for `records.js`.
//!
//! Each line has the new rows and the URL that continues after them, so a search that is cancelled
//! at any point can go on without a gap or a repeated row.

use std::{io, time::Duration};

use axum::{
    http::header,
    response::{IntoResponse, Response},
};
use ottla_operations::records::{Budget, Keep, Scan, Step, Stop, Topic};
use serde_json::json;

use super::{
    context::Context,
    export_format::json_line,
    row::Row,
    selection::Selection,
    stream::{self, Sink},
};
use crate::{error::Result, format};

const MAX_BYTES: u64 = 1 << 30;
const MAX_TIME: Duration = Duration::from_secs(30);

pub(super) async fn events(context: Context) -> Result<Response> {
    let selection = context.selection(&context.visit.query)?;
    let slot = context.slots.long().await?;
    let plan = selection.plan_all(&context, Keep::Preview).await?;
    let budget = Budget::new(selection.limit, MAX_BYTES, MAX_TIME);
    let scan = Scan::new(context.topic.clone(), plan, budget)
        .start()
        .await?;
    let ended = context.visit.ended();
    let body = stream::body(slot, ended, |sink| run(context, selection, scan, sink));
    Ok(([(header::CONTENT_TYPE, "application/jsonl")], body).into_response())
}

async fn run(
    context: Context,
    selection: Selection,
    mut scan: Scan<Topic>,
    sink: Sink,
) -> io::Result<()> {
    let mut rows = Vec::new();
    loop {
        let (stop, error) = match scan.step().await {
            Ok(Step::Record(record)) => {
                rows.push(Row::new(context.topic.name(), &record, &selection));
                continue;
            }
            Ok(Step::Stopped(stop)) => (Some(stop), None),
            Ok(_) => (None, None),
            Err(error) => (None, Some(error.to_string())),
        };
        let (passed, total) = scan.progress();
        let mut problems = scan.problems();
        if !scan.unexamined().counts().is_empty() {
            problems.extend_from_slice(scan.schema_failures());
        }
        let event = json!({
            "rows": std::mem::take(&mut rows),
            "passed": passed,
            "total": total,
            "bytes": scan.bytes(),
            "problems": problems,
            "unexamined": scan.unexamined().counts(),
            "missing": scan.missing_fields(),
            "next": selection.continuation(&context.path("search"), &scan.cursor()),
            "stop": stop.map(explain),
            "is_at_end": stop == Some(Stop::End),
            "error": error,
        });
        sink.send(json_line(&event)).await?;
        if stop.is_some() || error.is_some() {
            return Ok(());
        }
    }
}

fn explain(stop: Stop) -> String {
    match stop {
        Stop::End => "Search complete".to_owned(),
        Stop::Records => "More records match".to_owned(),
        Stop::Bytes => format!("Paused at the limit of {}", format::bytes(MAX_BYTES)),
        _ => format!("Paused at the limit of {} seconds", MAX_TIME.as_secs()),
    }
}
