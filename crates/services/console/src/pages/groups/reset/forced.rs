//! The reset of a group whose consumers are running.

use std::time::Duration;

use axum::http::StatusCode;
use ottla_client::{
    Admin,
    admin::groups::{ForcedReset, ResetOutcome, ResetPlan, ResetTarget},
};
use ottla_types::text::abridged;

use super::as_previewed;
use crate::{
    change::Done,
    error::{Error, Result},
    form::Fields,
    format,
    pages::groups::reset_plan,
    urls,
};

pub(super) const WARNING: &str = "The members read on until they notice the reset. Members with an eager assignor \
    resume their other partitions at their last commit. Consumers that use assign() or keep their own offsets are not moved.";

/// The wait for the members. It exceeds their default heartbeat interval, and fits into the time limit of a request.
const WAIT: Duration = Duration::from_secs(10);
/// The most members or partitions that the result names.
const MAX_NAMED: usize = 100;

pub(super) async fn apply(
    admin: &Admin,
    plan: ResetPlan,
    target: ResetTarget,
    form: &Fields,
) -> Result<Done> {
    let mut previewed = reset_plan::decode(form.text("plan"))?;
    // A running group has always committed since the preview.
    for (partition, (before, _)) in &mut previewed {
        *before = plan.partitions.get(partition).and_then(|it| it.current);
    }
    let mut reset = ForcedReset::new(as_previewed(plan, &previewed)?, target);
    reset.wait = WAIT;
    // A link that skips a record names the committed offset. Skipping must not rewind a group that has got past it.
    if form.has("at") && previewed.len() == 1 {
        let at: i64 = form.required("at")?;
        if matches!(reset.target, ResetTarget::Offset(offset) if offset > at) {
            reset.expected = previewed.into_keys().map(|it| (it, at)).collect();
        }
    }
    let outcome = admin.force_offset_reset(&reset).await?;
    if let Some(reason) = outcome.unknown.as_ref().filter(|_| !outcome.is_stored) {
        let text = format!(
            "It is unknown whether the offsets were reset. Check the group before you try again. {reason}"
        );
        return Err(Error::new(StatusCode::BAD_GATEWAY, text));
    }
    Ok(Done::new(
        summary(&outcome),
        urls::group(&outcome.plan.group),
    ))
}

fn summary(outcome: &ResetOutcome) -> String {
    let partitions = &outcome.plan.partitions;
    let mut sentences = vec![format!(
        "Reset the offsets of {}.",
        format::plural(partitions.len(), "partition")
    )];
    let absent = outcome.members.iter().filter(|it| !it.has_followed);
    let absent: Vec<_> = absent
        .map(|it| format!("{} at {}", it.client_id, it.host.trim_start_matches('/')))
        .collect();
    if let Some(reason) = &outcome.unknown {
        sentences.push(format!(
            "It is unknown whether all members followed. {reason}"
        ));
    } else if !absent.is_empty() {
        sentences.push(format!(
            "These members have not followed yet: {}. Restart them if they are stuck.",
            abridged(absent, MAX_NAMED)
        ));
    } else if outcome.members.iter().any(|it| it.was_late) {
        sentences.push(
            "All members followed, but some too late, so records of other partitions may repeat."
                .to_owned(),
        );
    } else if !outcome.members.is_empty() {
        sentences.push("All members followed.".to_owned());
    }
    let former: Vec<_> = partitions
        .iter()
        .filter_map(|(key, it)| Some(format!("{} in {key}", it.current?)))
        .collect();
    if !former.is_empty() {
        sentences.push(format!("Former offsets: {}.", abridged(former, MAX_NAMED)));
    }
    sentences.join(" ")
}
