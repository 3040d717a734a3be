//! One poll of a live tail: the newest records since the previous poll.
//!
//! A poll reads backward from the end, so a tail keeps up with a topic of any rate, and reports
//! how many offsets it had to leave out.

use std::time::Duration;

use axum::Json;
use ottla_operations::records::{Budget, Direction, Keep, Scan};
use serde::Serialize;

use super::{
    context::Context,
    row::Row,
    selection::{Selection, Start},
};
use crate::error::Result;

const BUDGET: Budget = Budget::new(200, 32 << 20, Duration::from_secs(5));
/// The number of earlier records with which a tail begins.
const FIRST_RECORDS: usize = 10;

#[derive(Serialize)]
pub(super) struct Poll {
    /// Newest first.
    rows: Vec<Row>,
    skipped: i64,
    problems: Vec<String>,
    unexamined: Vec<(&'static str, u64)>,
    next: String,
}

pub(super) async fn next(context: Context) -> Result<Json<Poll>> {
    let mut selection = Selection::parse(&context.visit.query)?;
    (selection.start, selection.before) = (Start::Newest, None);
    let is_first = selection.after.is_none();
    let _slot = context.slots.short().await?;
    let mut plan = selection
        .resolve_decoded(&context, Keep::Preview)
        .await?
        .plan;
    plan.direction = Direction::Backward;
    let ranges = plan.ranges.clone();
    let records = if is_first {
        FIRST_RECORDS
    } else {
        BUDGET.records
    };
    let budget = Budget::new(records, BUDGET.bytes, BUDGET.time);
    let scan = Scan::new(context.topic.clone(), plan, budget);
    let outcome = scan.collect(usize::MAX).await?;
    let unread = ranges.iter().filter(|_| !is_first);
    let unread = unread.filter_map(|it| Some(outcome.end.get(it.partition)? - it.low));
    let row = |record| Row::new(context.topic.name(), record, &selection);
    let after = outcome.start.to_string();
    Ok(Json(Poll {
        rows: outcome.records.iter().map(row).collect(),
        skipped: unread.fold(0, i64::saturating_add),
        problems: outcome.problems,
        unexamined: outcome.unexamined.counts(),
        next: selection.link(&context.path("live/next"), &[("after", &after)]),
    }))
}
