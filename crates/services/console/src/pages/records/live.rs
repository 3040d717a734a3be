//! One poll of a live tail: the newest records since the previous poll.
//!
//! A poll reads backward from the end, so a tail keeps up with a topic of any rate, and reports
//! how many offsets it had to leave out.

use std::time::Duration;

use axum::Json;
use ottla_operations::records::{Budget, Cursor, Direction, Keep, Scan};
use serde::Serialize;

use super::{
    context::Context,
    row::Row,
    selection::{Start, TOPIC_ID, is_of_other_topic},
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
    /// Whether the topic was created again since the previous poll. The tail then goes on at its start.
    is_replaced: bool,
    problems: Vec<String>,
    unexamined: Vec<(&'static str, u64)>,
    next: String,
}

pub(super) async fn next(context: Context) -> Result<Json<Poll>> {
    let query = &context.visit.query;
    let mut selection = context.selection(&query.clone().without(|name| name == TOPIC_ID))?;
    selection.start = Start::Newest;
    selection.search.before = None;
    let is_replaced = is_of_other_topic(query, context.topic.metadata().id);
    if is_replaced {
        selection.search.after = Some(Cursor::default());
    }
    let is_first = selection.search.after.is_none();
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
        is_replaced,
        problems: outcome.problems,
        unexamined: outcome.unexamined.counts(),
        next: selection.link(&context.path("live/next"), &[("after", &after)]),
    }))
}
