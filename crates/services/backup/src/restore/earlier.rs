//! Finds earlier restore points that the user may mean: those with a deleted topic of the same name, or with records that
//! were removed before their time.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::text::{counted, joined};

use super::{
    choice::Request,
    series::{Point, Series, Unreadable},
};
use crate::{
    Context, Error,
    state::{Partition, State, Topic},
    utc,
};

const DAY_MS: i64 = 24 * 3_600_000;

/// A note with the option for each such restore point. `base` is the state of `point`.
pub(super) async fn notes(
    series: &mut Series<'_>,
    request: Request<'_>,
    point: &Point,
    base: &State,
) -> Result<Vec<String>, Error> {
    let mut notes = namesakes(series, request, base).await?;
    let recorded = BTreeMap::from_iter(
        point
            .topics
            .iter()
            .filter_map(|it| Some((it.id, it.before_removal?))),
    );
    for topic in &base.topics {
        let mut times = BTreeSet::from_iter(recorded.get(&topic.id).copied());
        times.retain(|it| series.times.contains(it));
        // The manifest records only large removals. The search for the others costs several reads for each topic.
        if !request.options.topics.is_empty() {
            times.extend(before_removal(series, topic, base.time).await?);
        }
        notes.extend(times.into_iter().map(|time| {
            format!(
                "Retention or DeleteRecords has removed records of {} that the backup of {} still has. To restore them, {}",
                topic.name,
                utc(time),
                remedy(series, request, &topic.name, time)
            )
        }));
    }
    Ok(notes)
}

/// The way to restore a topic from the restore point of `time`. In a whole restore, that point would set all topics back.
fn remedy(series: &Series<'_>, request: Request<'_>, topic: &str, time: i64) -> String {
    match request.options.topics.is_empty() {
        true => format!(
            "run another restore with --topic={topic} --as NEW_NAME {}",
            series.option(time)
        ),
        false => format!("add {}", series.option(time)),
    }
}

/// A note for each topic whose retention was shortened, perhaps by mistake, in the day before `point`.
pub(super) fn short_retentions(point: &Point, base: &State) -> Vec<String> {
    let notes = point.topics.iter().filter_map(|entry| {
        let time = entry.shortened_at.filter(|it| point.time.saturating_sub(*it) < DAY_MS)?;
        let settings = &base.topic(entry.id)?.settings.as_ref()?.value;
        let keys = ["cleanup.policy", "retention.ms", "retention.bytes"].into_iter();
        let values = keys.filter_map(|key| Some(format!("{key}={}", settings.get(key)?)));
        Some(format!(
            "The retention of {} was changed shortly before {}, and this backup has {}. If that was a mistake, add \
             --config KEY=VALUE, or the restored records are deleted again.",
            entry.name,
            utc(time),
            joined(values)
        ))
    });
    notes.collect()
}

fn first_seen(topic: &Topic) -> i64 {
    topic.partitions.first().map_or(0, |it| it.seen_at)
}

async fn namesakes(
    series: &mut Series<'_>,
    request: Request<'_>,
    base: &State,
) -> Result<Vec<String>, Error> {
    let ids = BTreeMap::from_iter(base.topics.iter().map(|it| (&it.name, it.id)));
    let youngest = base.topics.iter().map(first_seen).fold(0, i64::max);
    let mut found = BTreeMap::new();
    let visit = |point: &Point| {
        for topic in point.topics.iter().filter(|it| it.offsets > 0) {
            if ids.get(&topic.name).is_some_and(|id| *id != topic.id) {
                found
                    .entry(topic.id)
                    .or_insert_with(|| (point.time, topic.clone()));
            }
        }
        false
    };
    series.last(youngest - 1, Unreadable::Skip, visit).await?;
    let mut found = Vec::from_iter(found.into_values());
    found.sort_by_key(|it| it.0);
    let mut notes = Vec::new();
    for (time, topic) in found {
        let erased = series
            .archive
            .erased(time)
            .await
            .context_at(&series.archive, "list the backups")?;
        if !erased.contains(&topic.id) {
            notes.push(format!(
                "The topic {} was deleted and created again, and this plan has the new one. The deleted one had {} at {}. To \
                 restore it, {}",
                topic.name,
                counted(topic.offsets, "offset"),
                utc(time),
                remedy(series, request, &topic.name, time)
            ));
        }
    }
    Ok(notes)
}

/// The last restore point with records that `topic` lacks at `now`, although that point's retention would have kept them.
async fn before_removal(
    series: &Series<'_>,
    topic: &Topic,
    now: i64,
) -> Result<Option<i64>, Error> {
    if topic
        .partitions
        .iter()
        .all(|it| start(it).is_none_or(|it| it == 0))
    {
        return Ok(None);
    }
    let lifetime = first_seen(topic)..now;
    let times = Vec::from_iter(
        series
            .times
            .iter()
            .copied()
            .filter(|it| lifetime.contains(it)),
    );
    let (mut rest, mut found, mut middle) = (&times[..], None, 0);
    // A binary search, which begins with the oldest point since that usually ends it.
    while let Some(time) = rest.get(middle).copied() {
        let state = match series.state(time, &BTreeSet::from([topic.id])).await {
            Err(error) if super::is_of_object(&error) => State::default(),
            result => result.context_at(&series.archive, "read an earlier backup")?,
        };
        rest = match state.topic(topic.id) {
            Some(old) if !is_removed_early((old, time), (topic, now)) => &rest[..middle],
            old => {
                found = old
                    .filter(|it| has_removed_records(it, topic))
                    .map(|_| time)
                    .or(found);
                &rest[middle + 1..]
            }
        };
        middle = rest.len() / 2;
    }
    Ok(found)
}

fn start(partition: &Partition) -> Option<i64> {
    Some(partition.bounds.as_ref()?.value.start)
}

fn has_removed_records(old: &Topic, new: &Topic) -> bool {
    let has_records = |it: &Partition| {
        it.bounds
            .as_ref()
            .is_some_and(|it| it.value.start < it.value.end)
    };
    let mut pairs = old.partitions.iter().zip(&new.partitions);
    !old.is_unprotected() && pairs.any(|(old, new)| has_records(old) && start(old) < start(new))
}

/// Whether a log start has moved further than the retention of `old` explains.
fn is_removed_early((old, then): (&Topic, i64), (new, now): (&Topic, i64)) -> bool {
    let limits = |topic: &Topic| {
        ["retention.ms", "retention.bytes"].map(|key| {
            let value = topic
                .settings
                .as_ref()
                .and_then(|it| it.value.get(key)?.parse().ok());
            value.filter(|it| *it >= 0).unwrap_or(i64::MAX)
        })
    };
    let ([old_ms, old_bytes], [new_ms, new_bytes]) = (limits(old), limits(new));
    let is_shortened = new_ms < old_ms || new_bytes < old_bytes;
    old.partitions
        .iter()
        .zip(&new.partitions)
        .any(|(old, new)| {
            let Some(last) = start(new)
                .filter(|it| *it > start(old).unwrap_or(0))
                .map(|it| it - 1)
            else {
                return false;
            };
            // The earliest time that the last removed record can be expected to have.
            let written = match old.segments.iter().rfind(|it| it.start <= last) {
                _ if old.bounds.as_ref().is_none_or(|it| it.value.end <= last) => then,
                Some(named) => named.segment.max_timestamp.0,
                None => old.seen_at,
            };
            is_shortened || old_bytes == i64::MAX && written.saturating_add(old_ms) > now
        })
}
