//! Restores the offsets of groups.

use std::{collections::BTreeMap, ops::Range};

use ottla_client::{
    Admin, ClientError, TopicPartition,
    admin::groups::{CommittedOffset, GroupFilter},
};
use ottla_types::{Saturate, text::Quoted};

use super::{
    Options, Plan,
    choice::{self, Backup},
    plan::TopicPlan,
};
use crate::{Context, Error, state::State, utc};

#[derive(Debug)]
pub(super) struct GroupPlan {
    pub(super) id: String,
    is_share: bool,
    /// The offsets as they were. They have no leader epochs, since the target has others.
    pub(super) offsets: BTreeMap<TopicPartition, CommittedOffset>,
    /// The number of offsets outside the records that are restored.
    pub(super) moved: usize,
}

/// Adds the groups that have offsets in the topics of `plan`.
pub(super) async fn plan(
    plan: &mut Plan,
    admin: &Admin,
    backup: &Backup,
    options: &Options,
) -> Result<(), Error> {
    if options.skips_groups || plan.topics.is_empty() {
        return Ok(());
    }
    let state = match options.until {
        Some(_) => backup.before.as_ref(),
        None => Some(&backup.base),
    };
    let Some(state) = state else {
        let text = "No backup is as old as the point in time, so no group offsets are restored.";
        plan.notes.push(text.to_owned());
        return Ok(());
    };
    if options.until.is_some() {
        plan.notes
            .push(format!("The group offsets are from {}.", utc(state.time)));
    }
    if state.groups_listed_at.is_none_or(|it| it < state.time) {
        let text = "The backup could not list all groups, so new ones may be missing.";
        plan.notes.push(text.to_owned());
    }
    let topics = BTreeMap::from_iter(plan.topics.iter().map(|it| (it.origin.topic, it)));
    for group in &state.groups {
        let (mut offsets, mut moved) = (BTreeMap::new(), 0);
        for stored in &group.offsets.value {
            let place: usize = stored.partition.saturate();
            let topic = topics.get(&stored.topic);
            let Some((topic, partition)) =
                topic.and_then(|it| Some((it, it.partitions.get(place)?)))
            else {
                continue;
            };
            moved += usize::from(clamp(stored.offset, &partition.offsets) != stored.offset);
            let mut committed = CommittedOffset::new(stored.offset);
            committed.metadata.clone_from(&stored.metadata);
            offsets.insert(
                TopicPartition::new(&*topic.name, stored.partition),
                committed,
            );
        }
        if offsets.is_empty() {
            continue;
        }
        if group.offsets.read_at < state.time {
            let (id, time) = (Quoted(&group.id), utc(group.offsets.read_at));
            plan.notes.push(format!(
                "The offsets of the group {id} are older, from {time}."
            ));
        }
        plan.groups.push(GroupPlan {
            id: group.id.clone(),
            is_share: group.is_share,
            offsets,
            moved,
        });
    }
    if plan.groups.is_empty() {
        return Ok(());
    }
    plan.notes
        .extend(lost_output(&plan.topics, backup, state).await?);
    let existing = admin.list_groups(&GroupFilter::default()).await;
    for group in existing.context("list the groups")? {
        if !group.state.is_inactive() && plan.groups.iter().any(|it| it.id == group.id) {
            plan.obstacles.push(format!(
                "The group {} has members, so its offsets cannot be set. Stop them, or use --no-groups.",
                Quoted(&group.id)
            ));
        }
    }
    Ok(())
}

/// Whether the bucket has the records of `topics` up to their log ends in `state`, apart from gaps and unprotected topics.
fn has_ends(topics: &[TopicPlan], state: &State) -> bool {
    topics.iter().filter(|it| !it.is_unprotected).all(|topic| {
        let listed = state.topic(topic.origin.topic).into_iter();
        let mut pairs = listed.flat_map(|it| &it.partitions).zip(&topic.partitions);
        pairs.all(|(listed, plan)| {
            let both = listed.bounds.as_ref().zip(plan.lost_from());
            both.is_none_or(|(bounds, lost_from)| bounds.value.end <= lost_from)
        })
    })
}

/// A note if the offsets in `state` may be ahead of what their groups have written to the restored topics.
async fn lost_output(
    topics: &[TopicPlan],
    backup: &Backup,
    state: &State,
) -> Result<Option<String>, Error> {
    if has_ends(topics, state) {
        return Ok(None);
    }
    let times = &backup.times[..backup.times.partition_point(|it| *it < state.time)];
    let safe = choice::last_state(&backup.archive, times, |it| has_ends(topics, it)).await?;
    let remedy = safe.map_or_else(
        || {
            "No backup is early enough to avoid that; reset such groups to an earlier time."
                .to_owned()
        },
        |it| {
            format!(
                "--until {} ({}) avoids that, and leaves later records out.",
                it.last_read(),
                utc(it.last_read())
            )
        },
    );
    Ok(Some(format!(
        "The group offsets are newer than the last records of some partitions. An application that wrote the missing records \
         does not read their input again. {remedy}"
    )))
}

fn clamp(offset: i64, log: &Range<i64>) -> i64 {
    offset.min(log.end).max(log.start)
}

impl GroupPlan {
    /// Commits the offsets for the partitions in `logs`, each within its log. Returns their number.
    pub(super) async fn commit(
        &self,
        admin: &Admin,
        logs: &BTreeMap<TopicPartition, Range<i64>>,
    ) -> Result<usize, Error> {
        let mut offsets = self.offsets.clone();
        offsets.retain(|partition, committed| {
            let log = logs.get(partition);
            log.inspect(|log| committed.offset = clamp(committed.offset, log))
                .is_some()
        });
        if offsets.is_empty() {
            return Ok(0);
        }
        let attempt = async || {
            let results = if self.is_share {
                let starts = offsets.iter().map(|(of, it)| (of.clone(), it.offset));
                admin
                    .alter_share_group_offsets(&self.id, &starts.collect())
                    .await?
            } else {
                admin.alter_group_offsets(&self.id, &offsets).await?
            };
            results.into_values().collect::<Result<(), ClientError>>()
        };
        let committed = super::writer::retry(attempt).await;
        committed.context(format_args!(
            "set the offsets of the group {}",
            Quoted(&self.id)
        ))?;
        Ok(offsets.len())
    }
}
