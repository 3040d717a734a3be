//! The result of a reset, with the former and the new offsets.

use axum::http::StatusCode;
use ottla_client::admin::groups::{PlannedOffset, ResetOutcome, ResetPlan};
use ottla_types::text::abridged;

use crate::{
    change::Done,
    error::{Error, Result},
    format, urls,
};

/// The most members or partitions that the result names.
const MAX_NAMED: usize = 100;

pub(super) fn of(plan: &ResetPlan) -> Done {
    Done::new(summary(plan, None), urls::group(&plan.group))
}

pub(super) fn of_forced(outcome: &ResetOutcome) -> Result<Done> {
    if let Some(reason) = outcome.unknown.as_ref().filter(|_| !outcome.is_stored) {
        let text = format!(
            "It is unknown whether the offsets were reset. Check the group before you try again. {reason}"
        );
        return Err(Error::new(StatusCode::BAD_GATEWAY, text));
    }
    let trouble = trouble(outcome);
    let success = (!outcome.members.is_empty()).then_some("All members followed.");
    let message = summary(&outcome.plan, trouble.as_deref().or(success));
    Ok(Done::new(message, urls::group(&outcome.plan.group)).complete_if(trouble.is_none()))
}

/// A sentence about the members, unless all have followed in time.
fn trouble(outcome: &ResetOutcome) -> Option<String> {
    let absent = outcome.members.iter().filter(|it| !it.has_followed);
    let absent = Vec::from_iter(
        absent.map(|it| format!("{} at {}", it.client_id, it.host.trim_start_matches('/'))),
    );
    if let Some(reason) = &outcome.unknown {
        Some(format!(
            "It is unknown whether all members followed. {reason}"
        ))
    } else if !absent.is_empty() {
        Some(format!(
            "These members have not followed yet: {}. Restart them if they are stuck.",
            abridged(absent, MAX_NAMED)
        ))
    } else {
        let text =
            "All members followed, but some too late, so records of other partitions may repeat.";
        (outcome.members.iter().any(|it| it.was_late)).then(|| text.to_owned())
    }
}

fn summary(plan: &ResetPlan, members: Option<&str>) -> String {
    let list = |label: &str, offset: fn(&PlannedOffset) -> Option<i64>| {
        let planned = plan.partitions.iter();
        let places =
            Vec::from_iter(planned.filter_map(|(id, it)| Some(format!("{} in {id}", offset(it)?))));
        (!places.is_empty()).then(|| format!("{label} offsets: {}.", abridged(places, MAX_NAMED)))
    };
    let count = format::plural(plan.partitions.len(), "partition");
    let sentences = [
        Some(format!("Reset the offsets of {count}.")),
        members.map(str::to_owned),
        list("Former", |it| it.current),
        list("New", |it| Some(it.offset)),
    ];
    Vec::from_iter(sentences.into_iter().flatten()).join(" ")
}
