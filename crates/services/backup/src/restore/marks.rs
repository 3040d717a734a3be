//! Decides what the marks of a restore point mean for a restore.
//!
//! M1  a point whose cluster had lost records or was half restored is restored only if the user names it
//! M2  a stale or unproved point is restored only if the user names it, or if no earlier one is consistent
//! M3  every mark of a restored point that concerns the restored topics is reported as missing

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_types::{TopicId, text::Escaped};

use super::{
    choice::Request,
    series::{Point, Series, Unreadable},
};
use crate::{
    Error,
    state::{Mark, MarkKind},
    utc,
};

/// The most by which a consistent point may be older than an inconsistent one that it replaces unasked. That covers the last
/// backups of a cluster whose brokers fail one after the other.
const STEP_BACK_MS: i64 = 300_000;
/// The most marks that an error lists.
const SHOWN_MARKS: usize = 5;
/// The description of a result of [`before_losses`].
pub(super) const BEFORE_LOSS: &str =
    "the last before a loss; it may have records that the others lack";

/// The marks that concern the wanted topics, and that are a reason to prefer another point.
pub(super) fn relevant<'p>(request: Request<'_>, point: &'p Point) -> Vec<&'p Mark> {
    let mut marks = of_wanted(request, point);
    marks.retain(|it| it.detail != Mark::OF_COPY);
    marks
}

/// All marks that concern the wanted topics.
fn of_wanted<'p>(request: Request<'_>, point: &'p Point) -> Vec<&'p Mark> {
    let ids = BTreeSet::from_iter(request.topics(point).iter().map(|it| it.id));
    let is_everything = request.options.topics.is_empty();
    let is_relevant = |mark: &&Mark| match mark.topic {
        Some(id) => ids.contains(&id),
        None => is_everything || mark.kind != MarkKind::UnfinishedRestore,
    };
    point.marks.iter().filter(is_relevant).collect()
}

pub(super) fn is_damaged(request: Request<'_>, point: &Point) -> bool {
    let mut kinds = relevant(request, point).into_iter().map(|it| it.kind);
    kinds.any(|it| matches!(it, MarkKind::RecordsLost | MarkKind::UnfinishedRestore))
}

/// Whether the point is neither damaged nor inconsistent. It may be incomplete.
fn is_sound(request: Request<'_>, point: &Point) -> bool {
    let marks = relevant(request, point);
    marks.iter().all(|it| it.kind == MarkKind::Incomplete)
}

/// Whether `other` has the topics of `point` that the options name, or any of them if the options name none.
pub(super) fn has_topics_of(request: Request<'_>, point: &Point, other: &Point) -> bool {
    let topics = request.topics(point);
    match request.options.topics.is_empty() {
        true => topics.is_empty() || topics.iter().any(|it| other.has(it.id)),
        false => topics.iter().all(|it| other.has(it.id)),
    }
}

/// A clause for each kind of mark of each topic.
pub(super) fn describe(request: Request<'_>, point: &Point) -> Vec<(Option<TopicId>, String)> {
    let mut groups = BTreeMap::new();
    for mark in of_wanted(request, point) {
        groups.entry((mark.kind, mark.topic)).or_insert((mark, 0)).1 += 1;
    }
    let names = BTreeMap::from_iter(point.topics.iter().map(|it| (it.id, &it.name)));
    let clauses = groups.into_values().map(|(mark, count)| {
        let place = match (mark.topic.and_then(|it| names.get(&it)), mark.partition) {
            (Some(name), Some(index)) => format!(" in {name}-{index}"),
            (Some(name), None) => format!(" in {name}"),
            (None, _) => String::new(),
        };
        let more = match count - 1 {
            0 => String::new(),
            more => format!(" (and {more} more)"),
        };
        let (kind, detail) = (mark.kind.name(), mark.detail.trim_end_matches('.'));
        (mark.topic, format!("{kind}{place}: {detail}{more}"))
    });
    clauses.collect()
}

/// The times of the last restore points before the latest losses of `point`, if they pass `has_topics`. The records that
/// were written between two losses are in no sound point.
pub(super) async fn before_losses(
    series: &mut Series<'_>,
    request: Request<'_>,
    point: &Point,
    has_topics: impl Fn(&Point) -> bool,
) -> Result<BTreeSet<i64>, Error> {
    let marks = relevant(request, point).into_iter();
    let losses = marks.filter(|it| it.kind == MarkKind::RecordsLost);
    let limits = BTreeSet::from_iter(losses.filter_map(|it| it.last_good));
    let mut times = BTreeSet::new();
    for limit in limits.into_iter().rev().take(SHOWN_MARKS) {
        let before = series.last(limit, Unreadable::Skip, |_| true).await?;
        times.extend(before.filter(|it| has_topics(it)).map(|it| it.time));
    }
    Ok(times)
}

/// The restore point that shows best what happened before `first`. That is a slightly later one if `first` could not read
/// everything, as after a restart.
pub(super) async fn first_whole(
    series: &mut Series<'_>,
    request: Request<'_>,
    first: Arc<Point>,
    limit: i64,
) -> Result<Arc<Point>, Error> {
    let limit = limit.min(first.time.saturating_add(STEP_BACK_MS));
    let test = |point: &Point| {
        let mut kinds = relevant(request, point).into_iter().map(|it| it.kind);
        point.time > limit || !kinds.any(|it| matches!(it, MarkKind::Stale | MarkKind::Incomplete))
    };
    let whole = series.first_after(first.time - 1, test).await?;
    let is_usable =
        |point: &Arc<Point>| point.time <= limit && first.topics.iter().all(|it| point.has(it.id));
    Ok(whole.filter(is_usable).unwrap_or(first))
}

/// The restore point to use if the user has named none, and `point` is the newest with the wanted topics.
pub(super) async fn settle(
    series: &mut Series<'_>,
    request: Request<'_>,
    point: &Arc<Point>,
) -> Result<Arc<Point>, Error> {
    let topics = request.topics(point);
    if !is_damaged(request, point) {
        // The missing records of an incomplete point may be parts of transactions too.
        let is_old = |it: &Point| point.time - it.time > STEP_BACK_MS;
        let test = |it: &Point| is_old(it) || relevant(request, it).is_empty();
        if let Some(whole) = series.last(point.time, Unreadable::Skip, test).await?
            && (whole.time == point.time
                || !is_old(&whole) && topics.iter().all(|it| whole.has(it.id)))
        {
            return Ok(whole);
        }
    }
    if is_sound(request, point) {
        return Ok(Arc::clone(point));
    }
    let has_topics = |other: &Point| has_topics_of(request, point, other);
    let test = |it: &Point| has_topics(it) && is_sound(request, it);
    let sound = series.last(point.time, Unreadable::Skip, test).await?;
    let test = |it: &Point| has_topics(it) && !is_damaged(request, it);
    let undamaged = series.last(point.time, Unreadable::Skip, test).await?;
    if !is_damaged(request, point) {
        match &sound {
            None => return Ok(Arc::clone(point)),
            Some(it) if point.time - it.time <= STEP_BACK_MS => return Ok(Arc::clone(it)),
            Some(_) => {}
        }
    }
    let losses = before_losses(series, request, point, has_topics).await?;
    let mut choices = BTreeMap::from_iter(losses.into_iter().map(|it| (it, BEFORE_LOSS)));
    choices.extend(undamaged.map(|it| {
        (
            it.time,
            "the last before the damage; it may split transactions",
        )
    }));
    choices.extend(sound.map(|it| (it.time, "the last sound one")));
    choices.insert(point.time, "this one, as it is");
    let mut lines = vec![format!("The backup of {} is marked:", utc(point.time))];
    let marks = describe(request, point);
    lines.extend(
        marks
            .iter()
            .take(SHOWN_MARKS)
            .map(|it| format!("  {}", Escaped(&it.1))),
    );
    if marks.len() > SHOWN_MARKS {
        lines.push(format!("  and {} more", marks.len() - SHOWN_MARKS));
    }
    if choices.len() == 1 {
        lines.push("This cluster has no sound backup of the topics. `ottla backup list` shows those of others.".to_owned());
    }
    lines.push("Nothing was changed. Run the same command with:".to_owned());
    for (time, text) in choices {
        lines.push(format!(
            "  {}  ({}, {text})",
            series.option(time),
            utc(time)
        ));
    }
    Err(Error::new(lines.join("\n")))
}
