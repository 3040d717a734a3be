//! Infers from the states of version 1 what a later manifest would say in its marks.

use std::collections::BTreeMap;

use crate::{
    Context, Error,
    restore::{
        choice::Backup, is_of_object, origin::IN_PROGRESS, plan::TopicPlan, series::Point,
        text::backup_option,
    },
    state::{Mark, MarkKind, State, Version},
    utc,
};

/// Adds the log ends and the unfinished restores of `state` to its `point`.
pub(in crate::restore) fn outline(state: &State, point: &mut Point) {
    point
        .marks
        .retain(|it| it.kind != MarkKind::UnfinishedRestore);
    for topic in &state.topics {
        let partitions = (0..).zip(&topic.partitions);
        point
            .ends
            .extend(partitions.filter_map(|(index, it)| {
                Some(((topic.id, index), it.bounds.as_ref()?.value.end))
            }));
        if topic
            .settings
            .as_ref()
            .is_some_and(|it| it.value.is_on(IN_PROGRESS))
        {
            point.marks.push(Mark {
                kind: MarkKind::UnfinishedRestore,
                topic: Some(topic.id),
                partition: None,
                since: state.time,
                last_good: None,
                detail: "its restore had not finished".to_owned(),
            });
        }
    }
}

/// Marks each of the ascending `points` that follows a fall of a log end.
pub(in crate::restore) fn mark_losses<'p>(points: impl Iterator<Item = &'p mut Point>) {
    let (mut ends, mut marks) = (BTreeMap::new(), BTreeMap::new());
    for point in points.filter(|it| it.version == Version::V1) {
        for (key, end) in &point.ends {
            if let Some((before, time)) = ends.insert(*key, (*end, point.time))
                && *end < before
            {
                marks.entry(*key).or_insert_with(|| Mark {
                    kind: MarkKind::RecordsLost,
                    topic: Some(key.0),
                    partition: Some(key.1),
                    since: point.time,
                    last_good: Some(time),
                    detail: format!("its log end fell from {before} to {end}"),
                });
            }
        }
        point.marks.extend(marks.values().cloned());
    }
}

/// Whether the restored logs reach their ends in `state`, apart from those of unprotected topics.
fn has_ends(topics: &[TopicPlan], state: &State) -> bool {
    topics.iter().all(|topic| {
        let listed = state
            .topic(topic.origin.topic)
            .filter(|it| !it.is_unprotected());
        let mut pairs = listed
            .into_iter()
            .flat_map(|it| &it.partitions)
            .zip(&topic.partitions);
        pairs.all(|(listed, plan)| {
            let tail = plan.missing.last().filter(|it| it.end >= plan.offsets.end);
            let both = listed.bounds.as_ref().zip(tail);
            both.is_none_or(|(bounds, tail)| bounds.value.end <= tail.start)
        })
    })
}

/// A note about the distance between the group offsets of a state and the records that their applications have written.
pub(in crate::restore) async fn lost_output(
    topics: &[TopicPlan],
    backup: &Backup,
) -> Result<String, Error> {
    if has_ends(topics, &backup.base) {
        return Ok("An earlier release wrote this backup, and read the group offsets at another time than the records. Even \
                   an exactly-once application may process some input twice."
            .to_owned());
    }
    let archive = &backup.archive;
    let mut remedy =
        "No backup is early enough to avoid that; reset such groups to an earlier time.".to_owned();
    let times = archive
        .state_times()
        .await
        .context_at(archive, "list the backups")?;
    for time in times.into_iter().rev().filter(|it| *it < backup.base.time) {
        let state = match archive.state(time).await {
            Err(error) if is_of_object(&error) => continue,
            result => result.context_at(archive, "read an earlier backup")?,
        };
        if has_ends(topics, &state) {
            let option = backup_option(format_args!("{}/{time}", archive.id));
            remedy = format!(
                "{option} ({}) avoids that, and leaves later records out.",
                utc(time)
            );
            break;
        }
    }
    Ok(format!(
        "The group offsets are newer than the last records of some partitions. An application that wrote the missing records \
         does not read their input again. {remedy}"
    ))
}
