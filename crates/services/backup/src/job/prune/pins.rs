//! Finds the backups that thinning must not remove, since they are the last to have something.

use std::collections::{BTreeMap, BTreeSet};

use ottla_types::system_topics::{RESTORE_IN_PROGRESS, RESTORE_SOURCE};

use super::{HOUR_MS, commit::Base, is_due};
use crate::{
    BackupId,
    manifest::{Root, TopicEntry},
    state::{Partition, Settings, State, Topic},
};

/// The divisor of a partition's offsets that gives the size of the smallest mass removal.
const MASS_DIVISOR: i64 = 10;
/// The number of backups in a row that the removals of one topic may pin, before one per [`PIN_INTERVAL_MS`]. Otherwise a
/// topic that is purged all the time, as by Kafka Streams, would pin them all.
const PIN_BURST: i64 = 16;
const PIN_INTERVAL_MS: i64 = 6 * HOUR_MS;
/// The time after a topic's retention was shortened in which no removal counts as routine.
const SHORTENED_MS: i64 = HOUR_MS;

/// Whether `base` is the last backup before the deletion of a topic, or before a mass removal of records. Continues the
/// history of removals in `root`, which is that of `state`.
pub(super) fn compare(base: &Base, state: &State, root: &mut Root) -> bool {
    let mut entries = BTreeMap::from_iter(base.root.topics.iter().map(|it| (it.id, it)));
    let topics = BTreeMap::from_iter(base.state.topics.iter().map(|it| (it.id, it)));
    let (now, mut is_pinned) = (state.time, false);
    for (entry, topic) in root.topics.iter_mut().zip(&state.topics) {
        let Some((old, before)) = entries.remove(&entry.id).zip(topics.get(&entry.id)) else {
            continue;
        };
        entry.before_removal = old.before_removal;
        (entry.shortened_at, entry.pins_free_at) = (old.shortened_at, old.pins_free_at);
        if !old.has_records {
            continue;
        }
        if !entry.has_records
            || settings(before)
                .zip(settings(topic))
                .is_some_and(is_shortened)
        {
            (entry.shortened_at, entry.pins_free_at) = (Some(now), 0);
            is_pinned = true;
        }
        if has_mass_removal(entry, before, topic, now) && take_pin(entry, now) {
            entry.before_removal = Some(base.root.time);
            is_pinned = true;
        }
    }
    is_pinned || !entries.is_empty()
}

fn settings(topic: &Topic) -> Option<&Settings> {
    topic.settings.as_ref().map(|it| &it.value)
}

/// The value of a retention setting; the maximum if it is unlimited or unknown.
fn limit(settings: &Settings, key: &str) -> i64 {
    let value = settings.get(key).and_then(|it| it.parse().ok());
    value.filter(|it| *it >= 0).unwrap_or(i64::MAX)
}

fn is_shortened((before, after): (&Settings, &Settings)) -> bool {
    let is_lower = |key| limit(after, key) < limit(before, key);
    is_lower("retention.ms")
        || is_lower("retention.bytes")
        || before.get("cleanup.policy") != after.get("cleanup.policy")
}

fn has_mass_removal(entry: &TopicEntry, before: &Topic, after: &Topic, now: i64) -> bool {
    let is_settled = entry
        .shortened_at
        .is_none_or(|it| is_due(it, now, SHORTENED_MS));
    let retention = settings(after).map_or(i64::MAX, |it| limit(it, "retention.ms"));
    before
        .partitions
        .iter()
        .zip(&after.partitions)
        .any(|(partition, next)| {
            let Some((old, new)) = partition.bounds.as_ref().zip(next.bounds.as_ref()) else {
                return false;
            };
            let (old, start) = (old.value, new.value.start.min(old.value.end));
            let removed = start.saturating_sub(old.start);
            let is_small = removed < old.end.saturating_sub(old.start) / MASS_DIVISOR;
            let is_routine =
                is_small || has_expired(partition, start, now.saturating_sub(retention));
            removed > 0 && !(is_settled && is_routine)
        })
}

/// Whether all offsets before `start` are known to be in segments without a timestamp after `deadline`.
fn has_expired(partition: &Partition, start: i64, deadline: i64) -> bool {
    let count = partition.segments.partition_point(|it| it.start < start);
    let removed = &partition.segments[..count];
    removed.last().is_some_and(|it| it.end >= start)
        && removed
            .iter()
            .all(|it| it.segment.max_timestamp.0 <= deadline)
}

fn take_pin(entry: &mut TopicEntry, now: i64) -> bool {
    let free_at = entry.pins_free_at.max(now).saturating_add(PIN_INTERVAL_MS);
    let is_allowed = free_at - now <= PIN_BURST * PIN_INTERVAL_MS;
    if is_allowed {
        entry.pins_free_at = free_at;
    }
    is_allowed
}

/// The times of the backups from which topics of the cluster itself are being restored.
pub(super) fn of_restores(id: &BackupId, state: &State) -> BTreeSet<i64> {
    let prefix = format!("backup={id}/");
    let restoring = state
        .topics
        .iter()
        .filter_map(settings)
        .filter(|it| it.is_on(RESTORE_IN_PROGRESS));
    let words = restoring
        .filter_map(|it| it.get(RESTORE_SOURCE))
        .flat_map(|it| it.split(' '));
    words
        .filter_map(|it| it.strip_prefix(&prefix)?.parse().ok())
        .collect()
}
