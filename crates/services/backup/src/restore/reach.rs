//! Finds the time that a restore with `--until` reaches, and decides whether that is close enough.
//!
//! A restore reaches a time if it has everything that was committed by then. Only the restore points are evidence: whatever
//! differs in the next one, and is not restored, may have changed right after the one that is used.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::{TopicId, text::abridged};

use super::{
    Options, Plan,
    choice::{Backup, Request},
    plan::TopicPlan,
    series::{DEFAULT_INTERVAL_MS, Point, Series},
};
use crate::{
    Error,
    state::{GroupOffset, State},
    utc,
};

/// The least time that is allowed for taking a cut, in addition to the interval.
const MIN_SLACK_MS: i64 = 500;
const SHOWN_PARTS: usize = 5;

/// The time that a restore from `point` must reach to be complete.
pub(super) async fn required(
    series: &mut Series<'_>,
    request: Request<'_>,
    point: &Point,
    until: i64,
) -> Result<i64, Error> {
    let interval = series.interval(point);
    let required = until.saturating_sub(interval);
    let mut erased = series.erased.iter().copied();
    if let Some(time) = erased.rfind(|it| (point.time..=until).contains(it)) {
        return Ok(required.max(time));
    }
    let end = match series.first_after(point.time, |_| true).await? {
        // Topics that were deleted have no later changes.
        Some(next) if request.topics(&next).is_empty() && !point.topics.is_empty() => {
            next.cut_ended_at
        }
        Some(next) => next.cut_ended_at.max(until),
        None => until,
    };
    let slack = MIN_SLACK_MS.max(interval / 10);
    let is_on_schedule = end.saturating_sub(point.time) <= interval.saturating_add(slack);
    Ok(match is_on_schedule {
        true => required.min(point.time),
        false => required,
    })
}

/// Sets the time that `plan` reaches, and reports a shortfall as missing.
pub(super) fn judge(plan: &mut Plan, backup: Option<&Backup>, options: &Options) {
    let is_done = plan.topics.is_empty() && !plan.finished.is_empty();
    let Some(until) = plan.until.filter(|_| !is_done) else {
        return;
    };
    let mut parts = Vec::new();
    for topic in &plan.topics {
        let times = topic.partitions.iter().filter_map(|it| it.reached);
        let name = format!("the records of {}", topic.source_name);
        parts.extend(times.min().map(|time| (time, name)));
    }
    match backup {
        Some(backup) if backup.is_late => {
            let has_offsets = !offsets(&backup.base, &ids(plan)).is_empty();
            if has_offsets && !options.skips_groups {
                let text = "No backup is as old as the point in time, so no group offsets are restored. Set them before the \
                            consumers start.";
                plan.missing.push(text.to_owned());
            }
        }
        Some(backup) => parts.extend(of_metadata(plan, backup, options)),
        None => {}
    }
    plan.reached = parts.iter().map(|it| it.0.min(until)).min();
    let required = backup.and_then(|it| it.required);
    let required = required.unwrap_or_else(|| until.saturating_sub(DEFAULT_INTERVAL_MS));
    let Some(reached) = plan.reached.filter(|it| *it < required) else {
        return;
    };
    let short = parts.iter().filter(|it| it.0 < required).map(|it| &it.1);
    plan.missing.push(format!(
        "Changes between {} and {} may be missing from {}. {}",
        utc(reached),
        utc(until),
        abridged(short, SHOWN_PARTS),
        cause(backup)
    ));
}

fn cause(backup: Option<&Backup>) -> String {
    let Some(backup) = backup.filter(|it| !it.is_late) else {
        return "Without a backup of that time, only timestamps tell when records were written."
            .to_owned();
    };
    match &backup.following {
        Some(next) => format!(
            "The next usable backup is that of {}. To restore it with its later changes, use --until {}",
            utc(next.time),
            next.cut_ended_at
        ),
        None if backup.is_named => "--backup excludes later backups.".to_owned(),
        None => "The bucket has no later backup that can be used.".to_owned(),
    }
}

fn ids(plan: &Plan) -> BTreeSet<TopicId> {
    plan.topics.iter().map(|it| it.origin.topic).collect()
}

/// The time up to which each part besides the records is known to be unchanged, with its name.
fn of_metadata(plan: &Plan, backup: &Backup, options: &Options) -> Vec<(i64, String)> {
    let base = &backup.base;
    let Some(next) = &backup.next else {
        return vec![(base.time, "the settings and group offsets".to_owned())];
    };
    let planned = BTreeMap::from_iter(plan.topics.iter().map(|it| (it.origin.topic, it)));
    let mut parts = Vec::new();
    for topic in &next.topics {
        if plan.finished.contains(&topic.name) {
            continue;
        }
        let has_all = |it: &&TopicPlan| it.partitions.len() == topic.partitions.len();
        let before = base.topic(topic.id).unwrap_or(topic).settings.as_ref();
        let (time, part) = match before.zip(topic.settings.as_ref()) {
            _ if !planned.get(&topic.id).is_some_and(has_all) => (base.time, "new partitions"),
            Some((old, new)) if old.value == new.value => (new.read_at, "settings"),
            _ => (base.time, "settings"),
        };
        parts.push((time, format!("the {part} of {}", topic.name)));
    }
    if !options.skips_groups {
        let time = groups_unchanged_until([base, next], &ids(plan), options.topics.is_empty());
        let name = "the offsets or settings of groups".to_owned();
        parts.push((time.unwrap_or(base.time), name));
    }
    parts
}

/// The offsets of each group that has some in `topics`.
fn offsets<'s>(
    state: &'s State,
    topics: &BTreeSet<TopicId>,
) -> BTreeMap<&'s String, Vec<&'s GroupOffset>> {
    let groups = state.groups.iter().map(|group| {
        let all = group.offsets.value.iter();
        let mut own = Vec::from_iter(all.filter(|it| topics.contains(&it.topic)));
        own.sort_by_key(|it| (it.topic, it.partition));
        (&group.id, own)
    });
    groups.filter(|it| !it.1.is_empty()).collect()
}

/// The time at which the second state read the restored groups, if they are the same as in the first.
fn groups_unchanged_until(
    states: [&State; 2],
    topics: &BTreeSet<TopicId>,
    is_whole: bool,
) -> Option<i64> {
    let [old, new] = states.map(|it| offsets(it, topics));
    let [old_settings, new_settings] = states.map(|state| {
        let all = state.group_settings.iter().flat_map(|it| &it.value);
        Vec::from_iter(all.filter(|it| is_whole || old.contains_key(it.0)))
    });
    let [_, next] = states;
    let times = next.groups.iter().map(|it| it.offsets.read_at);
    let times = times.chain(next.group_settings.as_ref().map(|it| it.read_at));
    let time = times.fold(next.groups_listed_at?, i64::min);
    (old == new && old_settings == new_settings).then_some(time)
}
