//! Restores the settings and the offsets of groups.

mod settings;

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use ottla_client::{
    Admin, ClientError, ErrorCode, TopicPartition,
    admin::groups::{CommittedOffset, GroupFilter, GroupKind},
};
use ottla_types::{
    Saturate, TopicId,
    system_topics::SHARE_STATE_TOPIC,
    text::{Quoted, joined},
};

pub(super) use self::settings::set_settings;
use super::{Options, Plan, choice::Backup, effects::Inputs, plan::TopicPlan, target::Target};
use crate::{
    Context, Error,
    shares::{self, SharePartition},
    state::{Group, Topic},
    utc,
};

const WITHOUT_GROUPS: &str = "restore topics with --topic and --no-groups";

/// Adds the remedy to an error about a missing right on a group.
fn with_remedy(error: ClientError) -> ClientError {
    match error.code() {
        Some(code @ ErrorCode::GROUP_AUTHORIZATION_FAILED) => ClientError::api_with(
            code,
            Some("This user needs Read on the group. Grant it, or add --no-groups."),
        ),
        _ => error,
    }
}

/// The groups of the target, by their ids.
#[derive(Debug, Default)]
pub(super) struct ExistingGroups(pub(super) BTreeMap<String, ExistingGroup>);

#[derive(Debug, Default)]
pub(super) struct ExistingGroup {
    has_members: bool,
    /// Whether the backup has offsets or settings for a group with this id.
    is_stored: bool,
    /// The offsets of the group. They are read only if it [`Self::is_stored`].
    pub(super) offsets: BTreeMap<TopicPartition, i64>,
}

impl ExistingGroup {
    /// Whether the group is the target's own, and not one of the backup that has reconnected or was restored.
    pub(super) fn is_own(&self, is_restored: impl Fn(&str) -> bool) -> bool {
        match self.offsets.is_empty() {
            true => self.has_members || !self.is_stored,
            false => self.offsets.keys().any(|it| !is_restored(&it.topic)),
        }
    }
}

impl ExistingGroups {
    pub(super) async fn read(
        admin: &Admin,
        target: &Target,
        backup: Option<&Backup>,
        options: &Options,
    ) -> Result<Self, Error> {
        let (mut groups, is_whole) = (
            BTreeMap::<_, ExistingGroup>::new(),
            options.topics.is_empty(),
        );
        let Some(state) = backup
            .map(|it| &it.base)
            .filter(|_| is_whole || !options.skips_groups)
        else {
            return Ok(Self(groups));
        };
        let with_offsets = state
            .groups
            .iter()
            .filter(|it| !it.offsets.value.is_empty());
        let with_settings = state
            .group_settings
            .iter()
            .filter(|_| is_whole)
            .flat_map(|it| it.value.keys());
        let stored = BTreeSet::from_iter(with_offsets.map(|it| &it.id).chain(with_settings));
        if is_whole || !stored.is_empty() {
            let advice = "`ottla health` shows the repair. Until then, restore topics with --topic and --no-groups.";
            let metadata = admin
                .describe_all_partitions()
                .await
                .context_at(admin, "list the groups")?;
            let all_run = metadata.check_group_coordinators();
            all_run
                .map_err(|it| Error::of(it.clone()).reworded(format!("{it} {advice}")))
                .context_at(admin, "list the groups")?;
        }
        let (mut shares, mut others) = (Vec::new(), Vec::new());
        let list = async |_: &[i32]| admin.list_groups(&GroupFilter::default()).await;
        let listed = Box::pin(super::brokers::ask_all(admin, list)).await;
        for group in listed.context_at(admin, "list the groups")? {
            let ids = if group.kind == GroupKind::Share {
                &mut shares
            } else {
                &mut others
            };
            let is_stored = stored.contains(&group.id);
            ids.extend(is_stored.then(|| group.id.clone()));
            let existing = groups.entry(group.id).or_default();
            (existing.has_members, existing.is_stored) = (!group.state.is_inactive(), is_stored);
        }
        let outage = target.outage(SHARE_STATE_TOPIC, WITHOUT_GROUPS);
        if let Some(text) = outage.filter(|_| !shares.is_empty()) {
            return Err(Error::new(text));
        }
        let action = |id: &str| format!("read the offsets of the group {}", Quoted(id));
        for (id, offsets) in admin.group_offsets(&others).await {
            let offsets = offsets
                .map_err(with_remedy)
                .context_at(admin, action(&id))?
                .into_iter()
                .map(|(of, it)| (of, it.offset));
            groups.entry(id).or_default().offsets = offsets.filter(|it| it.1 >= 0).collect();
        }
        for (id, offsets) in admin.share_group_offsets(&shares).await {
            let offsets = offsets
                .map_err(with_remedy)
                .context_at(admin, action(&id))?
                .into_iter();
            groups.entry(id).or_default().offsets = offsets
                .filter_map(|(of, it)| Some((of, it.start_offset?)))
                .collect();
        }
        Ok(Self(groups))
    }
}

#[derive(Debug)]
pub(super) struct GroupPlan {
    pub(super) id: String,
    is_share: bool,
    /// The offsets to commit. They have no leader epochs, since the target has others.
    pub(super) offsets: BTreeMap<TopicPartition, CommittedOffset>,
    /// The number of offsets that were moved, since the records at them are not restored.
    pub(super) moved: usize,
    /// The later offsets that a share group has finished with.
    finished: BTreeMap<TopicPartition, Vec<Range<i64>>>,
    /// Whether the backup does not know all of those.
    may_repeat: bool,
}

/// Adds the settings of groups, and their offsets in the topics of `plan`.
pub(super) async fn plan(plan: &mut Plan, inputs: &Inputs<'_>) -> Result<(), Error> {
    let Some(backup) = inputs.backup.filter(|_| !inputs.options.skips_groups) else {
        return Ok(());
    };
    settings::plan(plan, inputs, &backup.base).await?;
    if plan.topics.is_empty() {
        return Ok(());
    }
    let Some(state) = backup.groups() else {
        return Ok(());
    };
    if inputs.options.until.is_some() {
        plan.notes
            .push(format!("The group offsets are from {}.", utc(state.time)));
    }
    if state.groups_listed_at.is_none_or(|it| it < state.time) {
        let text = "The backup could not list all groups, so new ones may be missing.";
        plan.notes.push(text.to_owned());
    }
    let topics = BTreeMap::from_iter(
        plan.topics
            .iter()
            .map(|it| (it.origin.topic, (it, state.topic(it.origin.topic)))),
    );
    for stored in &state.groups {
        let (mut group, id) = (GroupPlan::new(stored, &topics), Quoted(&stored.id));
        let existing = inputs.groups.0.get(&stored.id);
        plan.notes
            .extend(existing.and_then(|it| group.keep(it, inputs)));
        if group.offsets.is_empty() {
            continue;
        }
        if stored.offsets.read_at < state.time {
            let time = utc(stored.offsets.read_at);
            plan.notes.push(format!(
                "The offsets of the group {id} are older, from {time}."
            ));
        }
        if existing.is_some_and(|it| it.has_members) {
            plan.obstacles.push(format!("The group {id} has members, so its offsets cannot be set. Stop them, or use --no-groups."));
        }
        plan.effects.groups.push(group);
    }
    check_share_groups(plan, inputs).await
}

async fn check_share_groups(plan: &mut Plan, inputs: &Inputs<'_>) -> Result<(), Error> {
    let (admin, groups) = (inputs.admin, &mut plan.effects.groups);
    if groups.iter().any(|it| it.is_share) {
        plan.obstacles
            .extend(inputs.target.outage(SHARE_STATE_TOPIC, WITHOUT_GROUPS));
    }
    for group in groups {
        let id = Quoted(&group.id);
        if group.may_repeat {
            plan.notes.push(format!(
                "The backup has only the start offsets of the share group {id}. It gets all later records, even acknowledged ones."
            ));
        }
        if group.finished.is_empty() {
            continue;
        }
        let is_allowed = shares::may_write(admin, &group.id).await;
        if !is_allowed.context_at(admin, "check the right to restore share groups")? {
            plan.missing.push(format!(
                "The share group {id} gets some acknowledged records again. To avoid that, restore with ClusterAction on the cluster."
            ));
            group.finished.clear();
        }
    }
    Ok(())
}

impl GroupPlan {
    fn new(group: &Group, topics: &BTreeMap<TopicId, (&TopicPlan, Option<&Topic>)>) -> Self {
        let (mut offsets, mut moved) = (BTreeMap::new(), 0);
        let (mut finished, mut may_repeat) = (BTreeMap::new(), false);
        for stored in &group.offsets.value {
            let place: usize = stored.partition.saturate();
            let topic = topics
                .get(&stored.topic)
                .filter(|it| !it.0.origin.has_set_offsets(&group.id));
            let Some(((topic, listed), partition)) =
                topic.and_then(|it| Some((it, it.0.partitions.get(place)?)))
            else {
                continue;
            };
            let bounds = listed.and_then(|it| it.partitions.get(place)?.bounds.as_ref());
            let mut offset = stored.offset.min(partition.offsets.end);
            // An offset that was below the log start in the source too stays there.
            if bounds.is_none_or(|it| it.value.start <= stored.offset) {
                offset = offset.max(partition.offsets.start);
            }
            moved += usize::from(offset != stored.offset);
            let mut committed = CommittedOffset::new(offset);
            committed.metadata.clone_from(&stored.metadata);
            let name = TopicPartition::new(&*topic.name, stored.partition);
            let rest = offset..partition.offsets.end;
            if group.is_share && !rest.is_empty() {
                let ranges = shares::parse(&stored.metadata, &rest);
                may_repeat |= ranges.is_none();
                finished.extend(
                    ranges
                        .filter(|it| !it.is_empty())
                        .map(|it| (name.clone(), it)),
                );
            }
            offsets.insert(name, committed);
        }
        Self {
            id: group.id.clone(),
            is_share: group.is_share,
            offsets,
            moved,
            finished,
            may_repeat,
        }
    }

    /// Leaves out the partitions of unfinished topics in which the group has an offset (E3). Returns a note if one differs.
    fn keep(&mut self, existing: &ExistingGroup, inputs: &Inputs<'_>) -> Option<String> {
        let mut differences = Vec::new();
        let is_unfinished = |topic: &str| {
            inputs
                .target
                .topics
                .get(topic)
                .is_some_and(|it| it.is_in_progress)
        };
        for (partition, kept) in existing
            .offsets
            .iter()
            .filter(|it| is_unfinished(&it.0.topic))
        {
            // An earlier run may have ended after it had set only the start offset.
            let is_same = self
                .offsets
                .get(partition)
                .is_some_and(|it| it.offset == *kept);
            if is_same && self.finished.contains_key(partition) && !existing.has_members {
                continue;
            }
            self.finished.remove(partition);
            let stored = self
                .offsets
                .remove(partition)
                .filter(|it| it.offset != *kept);
            differences
                .extend(stored.map(|it| format!("{kept} instead of {} in {partition}", it.offset)));
        }
        self.moved = self.moved.min(self.offsets.len());
        (!differences.is_empty()).then(|| {
            format!(
                "The group {} keeps the offsets that it has got since the restore began: {}.",
                Quoted(&self.id),
                joined(differences)
            )
        })
    }

    /// Marks the finished records of a share group, in the partitions that have got their `starts`.
    async fn acknowledge(
        &self,
        admin: &Admin,
        starts: &BTreeMap<TopicPartition, CommittedOffset>,
    ) -> Result<(), ClientError> {
        if self.finished.is_empty() {
            return Ok(());
        }
        let topics = admin.list_topics().await?;
        for (name, ranges) in &self.finished {
            let Some(start) = starts.get(name) else {
                continue;
            };
            let topic = topics.iter().find(|it| *it.name == *name.topic);
            let topic = topic.ok_or(ClientError::api(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION))?;
            let partition = SharePartition {
                group: self.id.clone(),
                topic: topic.id,
                index: name.partition.0,
            };
            partition.write(admin, start.offset, ranges).await?;
        }
        Ok(())
    }

    /// Commits the offsets in `topics`. Returns their number.
    pub(super) async fn commit(
        &self,
        admin: &Admin,
        topics: &BTreeSet<&str>,
    ) -> Result<usize, Error> {
        let mut offsets = self.offsets.clone();
        offsets.retain(|partition, _| topics.contains(&*partition.topic));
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
            results.into_values().collect::<Result<(), ClientError>>()?;
            self.acknowledge(admin, &offsets).await
        };
        let committed = ottla_client::relay::writer::retry(attempt).await;
        committed.map_err(with_remedy).context_at(
            admin,
            format_args!("set the offsets of the group {}", Quoted(&self.id)),
        )?;
        Ok(offsets.len())
    }
}
