//! Copies the committed offsets of groups, and the start offsets of share groups.
//!
//! G1  an offset is committed within the copy's range, and without a leader epoch
//! G2  each value of the source is committed once, also if it is a rewind; so a group that has moved to the target keeps its
//!     own progress until it commits at the source again
//! G3  a value that is refused because the group has members here is committed once they have left, unless they have reached it
//! G4  no offset is deleted, since a group that has moved may have committed it too; one that the source lacks is left to expire
//! G5  in a failed partition, a group keeps the last copied offset, since later ones may mean other records
//! G6  a new offset is stored before it is committed, so that the link never takes its own commit for the group's

mod finished;
mod offsets;
pub(super) mod settings;

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures_util::future::join_all;
use ottla_client::{
    Admin, ClientError, ClusterMetadata, ErrorCode, Isolation, TopicPartition,
    admin::{
        OffsetQuery,
        groups::{CommittedOffset, GroupFilter, GroupKind, GroupListing},
    },
};
use ottla_config::patterns::Filter;
use ottla_types::text::counted;

pub(crate) use self::offsets::read_listed;
use self::offsets::{Offsets, read_counted};
use super::explain;
use crate::{
    Context as _, Failure, Remark, Subject,
    store::{Binding, Change, CopiedOffset, Fact, Records, Store, Value},
};

/// The number of groups whose offsets are in memory at a time.
const GROUPS_PER_STEP: usize = 500;
const LISTING: &str = "list the source's groups";

/// The clusters between which offsets are copied.
pub(crate) struct Sides<'a> {
    pub(crate) source: &'a Admin,
    pub(crate) target: &'a Admin,
    pub(crate) store: &'a Store,
    pub(crate) now_ms: i64,
    pub(crate) pass: Pass,
}

/// The extent of one sync.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pass {
    Changes,
    /// Unchanged offsets are committed too, since they expire by the time of their commit.
    Renewal,
    /// The renewal of a promote. It waits for offsets in transactions, and raises groups that are behind.
    Last,
}

/// The step for the offset of a group in one partition.
#[derive(Debug, PartialEq, Eq)]
enum Step {
    Keep,
    Commit,
    /// The group has committed another offset here, which stays (G2).
    KeepOwn,
}

/// `own` is the group's offset in this cluster.
fn decide(source: i64, own: Option<i64>, copied: Option<CopiedOffset>, pass: Pass) -> Step {
    let Some((own, copied)) = own.zip(copied).filter(|it| it.1.source == source) else {
        return Step::Commit;
    };
    match copied.written == Some(own) {
        true if copied.is_due || pass != Pass::Changes => Step::Commit,
        true => Step::Keep,
        false if own < source && (copied.is_due || pass == Pass::Last) => Step::Commit,
        false => Step::KeepOwn,
    }
}

/// The work for one group.
struct Plan {
    commits: Offsets,
    /// Later offsets for `commits`, before which a share group has finished all records.
    finished: BTreeMap<TopicPartition, i64>,
    copied: Copied,
}

impl Plan {
    /// The offset to commit in a partition whose copy has the offsets `start` to `end` (G1).
    fn clamped(&self, partition: &TopicPartition, offset: i64, start: i64, end: i64) -> i64 {
        let next = self.finished.get(partition).copied().unwrap_or(offset);
        next.min(end).max(start)
    }

    /// Notes the offsets that are about to be committed (G6). A partition without a copied offset is committed again anyway.
    fn note_pending(&mut self, ranges: &Ranges) {
        for (partition, offset) in &self.commits {
            let range = ranges.get(partition).and_then(|it| it.as_ref().ok());
            let next = range.map(|it| self.clamped(partition, offset.offset, it.0, it.1));
            if let Some(copied) = self.copied.get_mut(partition)
                && next.is_some()
                && next != copied.written
            {
                copied.pending = next;
            }
        }
    }
}

/// A group that the source has, or once had.
#[derive(Default)]
struct Group {
    is_share: bool,
    /// The topics in which it has copied offsets.
    known: Vec<Arc<str>>,
}

/// The result of [`copy`].
#[derive(Default)]
pub(super) struct Outcome {
    pub(super) remarks: Vec<Remark>,
    /// The groups that have the source's offsets now, as far as the copies reach.
    pub(super) current: Vec<String>,
    /// The number of offsets that the source has sent.
    pub(super) received: usize,
    pub(super) has_changed: bool,
}

type Copied = BTreeMap<TopicPartition, CopiedOffset>;
type Topics = BTreeMap<Arc<str>, Binding>;

/// The source's groups that the link selects. Fails if an offline coordinator may have more.
pub(crate) async fn list(source: &Admin, filter: &Filter) -> Result<Vec<GroupListing>, Failure> {
    if !filter.include.items.is_empty() {
        source
            .check_group_coordinators()
            .await
            .context_at(source, LISTING)?;
    }
    list_available(source, filter).await
}

/// All groups of the link's own cluster. Fails if an offline coordinator may have more.
pub(crate) async fn list_own(target: &Admin) -> Result<Vec<GroupListing>, Failure> {
    let action = "list the groups";
    target
        .check_group_coordinators()
        .await
        .context_at(target, action)?;
    target
        .list_groups(&GroupFilter::default())
        .await
        .context_at(target, action)
}

/// The problem of a round that copies only the groups of the source's running coordinators.
pub(super) fn unlisted(
    source: &ClusterMetadata,
    filter: &Filter,
    topics: &Topics,
) -> Option<Remark> {
    let failure = source.check_group_coordinators().context(LISTING).err()?;
    (!topics.is_empty() && !filter.include.items.is_empty())
        .then(|| Remark::problem(Subject::Link, failure))
}

/// The selected groups of the source's running coordinators.
pub(super) async fn list_available(
    source: &Admin,
    filter: &Filter,
) -> Result<Vec<GroupListing>, Failure> {
    if filter.include.items.is_empty() {
        return Ok(Vec::new());
    }
    let groups = source.list_groups(&GroupFilter::default()).await;
    let mut groups = groups.context_at(source, LISTING)?;
    groups.retain(|it| filter.accepts(&it.id));
    Ok(groups)
}

/// Copies the offsets in `topics`, and the groups' settings. A problem among the remarks means that a group may be behind.
pub(crate) async fn sync(
    sides: &Sides<'_>,
    filter: &Filter,
    topics: &Topics,
) -> Result<Vec<Remark>, Failure> {
    if topics.is_empty() {
        return Ok(Vec::new());
    }
    let groups = match sides.pass {
        Pass::Last => list(sides.source, filter).await?,
        Pass::Changes | Pass::Renewal => list_available(sides.source, filter).await?,
    };
    let mut remarks = copy(sides, &groups, filter, topics).await?.remarks;
    let ids = groups.into_iter().map(|it| it.id).collect();
    remarks.extend(settings::sync(sides, ids, topics, &mut settings::Seen::default()).await?);
    Ok(remarks)
}

/// Copies the offsets of the source's groups `listed`, and of those that were copied before.
pub(super) async fn copy(
    sides: &Sides<'_>,
    listed: &[GroupListing],
    filter: &Filter,
    topics: &Topics,
) -> Result<Outcome, Failure> {
    let (mut groups, mut outcome) = (BTreeMap::<String, Group>::new(), Outcome::default());
    if topics.is_empty() {
        return Ok(outcome);
    }
    for (topic, binding) in topics {
        for id in sides
            .store
            .read()
            .groups(&binding.run)
            .filter(|it| filter.accepts(it))
        {
            groups
                .entry(id.to_owned())
                .or_default()
                .known
                .push(Arc::clone(topic));
        }
    }
    // A group that the source no longer lists is deleted, or hidden from the link. Its copy shows its kind.
    if listed
        .iter()
        .filter(|it| groups.contains_key(&it.id))
        .count()
        < groups.len()
    {
        let shares = sides
            .target
            .list_groups(&GroupFilter::of_kind(GroupKind::Share))
            .await;
        for group in shares.context_at(sides.target, "list the groups")? {
            groups.entry(group.id).and_modify(|it| it.is_share = true);
        }
    }
    for group in listed {
        groups.entry(group.id.clone()).or_default().is_share = group.kind == GroupKind::Share;
    }
    for groups in Vec::from_iter(groups).chunks(GROUPS_PER_STEP) {
        step(sides, groups, topics, &mut outcome).await?;
    }
    Ok(outcome)
}

pub(crate) fn failure(group: &str, error: &ClientError) -> Remark {
    let reason = explain(error, "Describe on the group");
    let text = format!("The offsets of the group {group} are not copied: {reason}");
    Remark::problem(Subject::Group(group.to_owned()), text)
}

/// Copies the offsets of some groups.
async fn step(
    sides: &Sides<'_>,
    groups: &[(String, Group)],
    topics: &Topics,
    outcome: &mut Outcome,
) -> Result<(), Failure> {
    let ids = || groups.iter().map(|it| (&it.0, it.1.is_share));
    let ((mut of_source, received), (mut of_target, _)) = tokio::join!(
        read_counted(sides.source, ids(), topics, sides.pass == Pass::Last),
        read_counted(sides.target, ids(), topics, false)
    );
    outcome.received += received;
    let (mut plans, mut behind) = (Vec::new(), BTreeSet::new());
    for (id, group) in groups {
        let [theirs, ours] = [&mut of_source, &mut of_target]
            .map(|it| it.remove(id).unwrap_or(Err(ClientError::Disconnected)));
        match (theirs, ours) {
            (Ok(theirs), _) if theirs.is_empty() && group.known.is_empty() => {}
            (Ok(mut theirs), Ok(ours)) => {
                let copied = stored(sides.store, (id, &group.known), topics);
                let held = hold_failed(sides.store, topics, (&mut theirs, &ours), &copied);
                if !held.is_empty() {
                    behind.insert(id);
                    let count = counted(held.len(), "failed partition");
                    let text = format!(
                        "The offsets of the group {id} no longer follow the source in {count}."
                    );
                    outcome
                        .remarks
                        .push(Remark::note(Subject::Group(id.clone()), text));
                }
                let pass = match sides.pass {
                    // Start offsets do not expire, and setting one resets the delivery counts.
                    Pass::Renewal if group.is_share => Pass::Changes,
                    pass => pass,
                };
                let (plan, note) = plan(id, (theirs, &ours), copied, pass);
                outcome.remarks.extend(note);
                plans.push((id, group, plan));
            }
            (Err(error), _) | (_, Err(error)) => outcome.remarks.push(failure(id, &error)),
        }
    }
    let due = plans.iter().flat_map(|it| it.2.commits.keys());
    let ranges = ranges(sides, due.collect(), topics).await?;
    if sides.pass == Pass::Last {
        let shares = plans
            .iter()
            .filter(|it| it.1.is_share && !it.2.commits.is_empty());
        let ids = Vec::from_iter(shares.map(|it| it.0.clone()));
        let mut starts =
            finished::skip(sides.source, &ids, (topics, &ranges), &mut outcome.remarks).await?;
        let records = sides.store.read();
        for (id, _, plan) in &mut plans {
            plan.finished = starts.remove(*id).unwrap_or_default();
            plan.finished
                .retain(|it, _| !has_failed(&records, topics, it));
        }
    }
    let mut pending = Vec::new();
    for (id, group, plan) in &mut plans {
        plan.note_pending(&ranges);
        pending.extend(changes(
            sides.store,
            (id, &group.known),
            &plan.copied,
            topics,
        ));
    }
    outcome.has_changed |= !pending.is_empty();
    sides.store.write(&pending, sides.now_ms).await?;
    let commits = plans
        .iter_mut()
        .map(|(id, group, plan)| commit(sides.target, (id, group.is_share), plan, &ranges));
    let (remarks, mut all) = (join_all(commits).await, Vec::new());
    for ((id, group, plan), remark) in plans.into_iter().zip(remarks) {
        outcome
            .current
            .extend((remark.is_none() && !behind.contains(id)).then(|| id.clone()));
        outcome.remarks.extend(remark);
        all.extend(changes(
            sides.store,
            (id, &group.known),
            &plan.copied,
            topics,
        ));
    }
    outcome.has_changed |= !all.is_empty();
    sides.store.write(&all, sides.now_ms).await
}

fn has_failed(records: &Records, topics: &Topics, partition: &TopicPartition) -> bool {
    (topics.get(&partition.topic))
        .is_some_and(|it| records.failure(&it.run, partition.partition.0).is_some())
}

/// Replaces the source's offsets in failed partitions by the last copied ones (G5), which are so still renewed. Returns the
/// partitions in which they differ.
fn hold_failed(
    store: &Store,
    topics: &Topics,
    (theirs, ours): (&mut Offsets, &Offsets),
    copied: &Copied,
) -> Vec<TopicPartition> {
    let (records, mut held) = (store.read(), Vec::new());
    let failed = theirs
        .keys()
        .chain(copied.keys())
        .filter(|it| has_failed(&records, topics, it));
    for partition in BTreeSet::from_iter(failed.cloned()) {
        let last = copied.get(&partition).map(|it| it.source);
        if theirs.remove(&partition).map(|it| it.offset) != last {
            held.push(partition.clone());
        }
        if let Some((mut own, offset)) = ours.get(&partition).cloned().zip(last) {
            own.offset = offset;
            theirs.insert(partition, own);
        }
    }
    held
}

/// The work for one group, and a note if it keeps offsets of its own.
fn plan(
    group: &str,
    (mut theirs, ours): (Offsets, &Offsets),
    mut copied: Copied,
    pass: Pass,
) -> (Plan, Option<Remark>) {
    let own = |partition: &TopicPartition| ours.get(partition).map(|it| it.offset);
    let mut note = None;
    copied.retain(|partition, it| {
        // The link was interrupted after this commit. At the source's own offset, it makes no difference who has committed.
        if it.pending.is_some() && own(partition) == it.pending && it.pending != Some(it.source) {
            (it.written, it.is_due) = (it.pending.take(), true);
        }
        let is_left_over =
            !theirs.contains_key(partition) && it.written.is_some() && own(partition) == it.written;
        if is_left_over && pass == Pass::Last {
            note = Some(format!(
                "The group {group} keeps offsets that the source no longer has. If it is to start anew, delete it here."
            ));
        }
        is_left_over || theirs.contains_key(partition)
    });
    theirs.retain(|partition, it| {
        let step = decide(it.offset, own(partition), copied.get(partition).copied(), pass);
        if step == Step::KeepOwn {
            copied.entry(partition.clone()).and_modify(|it| (it.is_due, it.pending) = (false, None));
            if note.is_none() && own(partition) != Some(it.offset) {
                note = Some(format!(
                    "The group {group} has committed offsets in this cluster, and continues from those, not from the source's \
                     ({} in {partition}). If that was a trial, delete the group here.",
                    it.offset
                ));
            }
        }
        step == Step::Commit
    });
    let note = note.map(|it| Remark::note(Subject::Group(group.to_owned()), it));
    (
        Plan {
            commits: theirs,
            finished: BTreeMap::new(),
            copied,
        },
        note,
    )
}

type Ranges = BTreeMap<TopicPartition, Result<(i64, i64), ClientError>>;

/// The log start and the high watermark of the copies. A topic that the source has replaced since the offsets were read has none.
async fn ranges(
    sides: &Sides<'_>,
    partitions: BTreeSet<&TopicPartition>,
    topics: &Topics,
) -> Result<Ranges, Failure> {
    if partitions.is_empty() {
        return Ok(Ranges::new());
    }
    let names = BTreeSet::from_iter(partitions.iter().map(|it| Arc::clone(&it.topic)));
    let names = Vec::from_iter(names);
    let (at_source, at_target) = tokio::join!(
        sides.source.describe_partitions(&names),
        sides.target.describe_partitions(&names)
    );
    let (at_source, at_target) = (
        at_source.context_at(sides.source, "describe the source's topics")?,
        at_target.context_at(sides.target, "describe the copies")?,
    );
    let is_bound = |partition: &&TopicPartition| {
        let pair = at_source
            .topics
            .get(&partition.topic)
            .zip(topics.get(&partition.topic));
        pair.is_some_and(|(topic, binding)| topic.id.to_string() == binding.source_id)
            && at_target
                .partition(&partition.topic, partition.partition.0)
                .is_some()
    };
    // A request for a partition without a leader would hold up all others.
    let (led, offline): (Vec<_>, Vec<_>) =
        partitions.into_iter().filter(is_bound).partition(|it| {
            at_target
                .partition(&it.topic, it.partition.0)
                .is_some_and(|it| it.leader >= 0)
        });
    let offline = offline.into_iter().map(|it| {
        (
            it.clone(),
            Err(ClientError::api(ErrorCode::LEADER_NOT_AVAILABLE)),
        )
    });
    let ask = async |query| {
        let queries = Vec::from_iter(led.iter().map(|&it| (it.clone(), query)));
        sides
            .target
            .partition_offsets(&queries, Isolation::ReadUncommitted)
            .await
    };
    let (starts, mut ends) = tokio::join!(ask(OffsetQuery::Earliest), ask(OffsetQuery::Latest));
    let ranges = starts.into_iter().map(|(partition, start)| {
        let end = ends.remove(&partition).unwrap_or(Ok(None));
        let range = start.and_then(|start| {
            let range = start
                .zip(end?)
                .map(|(start, end)| (start.offset, end.offset));
            range.ok_or(ClientError::api(ErrorCode::OFFSET_NOT_AVAILABLE))
        });
        (partition, range)
    });
    Ok(ranges.chain(offline).collect())
}

/// Commits the offsets of one group (G1), and notes the results in its plan.
async fn commit(
    target: &Admin,
    (group, is_share): (&str, bool),
    plan: &mut Plan,
    ranges: &Ranges,
) -> Option<Remark> {
    let (mut wanted, mut remark) = (Offsets::new(), None);
    for (partition, offset) in &plan.commits {
        match ranges.get(partition) {
            Some(Ok(range)) => {
                let mut clamped =
                    CommittedOffset::new(plan.clamped(partition, offset.offset, range.0, range.1));
                clamped.metadata.clone_from(&offset.metadata);
                wanted.insert(partition.clone(), clamped);
            }
            Some(Err(error)) => remark = Some(failure(group, error)),
            None => {}
        }
    }
    if wanted.is_empty() {
        return remark;
    }
    let results = match offsets::write(target, (group, is_share), &wanted).await {
        Ok(results) => results,
        Err(error) => return Some(failure(group, &error)),
    };
    for (partition, result) in results {
        let Some((source, committed)) = plan.commits.get(&partition).zip(wanted.get(&partition))
        else {
            continue;
        };
        let (source, earlier) = (source.offset, plan.copied.get(&partition));
        // Clearing it after each refusal would store the group twice in every round.
        let pending = earlier
            .filter(|_| result.is_err())
            .and_then(|it| it.pending);
        let (written, is_due) = match result {
            // If the promote fails, the next round returns to the reported offset, since a rewind to that would go unnoticed.
            Ok(()) if plan.finished.contains_key(&partition) => (Some(committed.offset), true),
            // A group that is ahead of the copy is moved on in later rounds.
            Ok(()) => (Some(committed.offset), committed.offset < source),
            // The coordinator refuses the commit while the group has members, so no check before it can be outdated.
            Err(error) if error.code() == Some(ErrorCode::UNKNOWN_MEMBER_ID) => {
                let is_due = earlier.is_none_or(|it| it.is_due || it.source != source);
                remark = remark.or_else(|| is_due.then(|| has_members(group)));
                (earlier.and_then(|it| it.written), is_due)
            }
            Err(error) => {
                remark = Some(failure(group, &error));
                continue;
            }
        };
        plan.copied.insert(
            partition,
            CopiedOffset {
                source,
                written,
                is_due,
                pending,
            },
        );
    }
    remark
}

fn has_members(group: &str) -> Remark {
    let text = format!(
        "The group {group} has members in this cluster, so its offsets at the source are not copied."
    );
    Remark::note(Subject::Group(group.to_owned()), text)
}

/// The copied offsets of a group in the topics `known`.
fn stored(store: &Store, (group, known): (&str, &[Arc<str>]), topics: &Topics) -> Copied {
    let (records, mut copied) = (store.read(), Copied::new());
    for (name, binding) in known.iter().filter_map(|it| topics.get_key_value(it)) {
        for (&index, &offset) in records.group(&binding.run, group).into_iter().flatten() {
            copied.insert(TopicPartition::new(Arc::clone(name), index), offset);
        }
    }
    copied
}

/// The records that replace the stored offsets of a group by `copied`.
fn changes(
    store: &Store,
    (group, known): (&str, &[Arc<str>]),
    copied: &Copied,
    topics: &Topics,
) -> Vec<Change> {
    let mut by_topic = BTreeMap::from_iter(known.iter().map(|it| (it, BTreeMap::new())));
    for (partition, offset) in copied {
        by_topic
            .entry(&partition.topic)
            .or_default()
            .insert(partition.partition.0, *offset);
    }
    let records = store.read();
    let changes = by_topic.into_iter().filter_map(|(topic, offsets)| {
        let (binding, offsets) = (
            topics.get(topic)?,
            Some(offsets).filter(|it| !it.is_empty()),
        );
        (records.group(&binding.run, group) != offsets.as_ref())
            .then(|| binding.fact(Fact::Group(group.to_owned()), offsets.map(Value::Group)))
    });
    changes.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_links_own_commits_are_renewed() {
        let copied = Some(CopiedOffset {
            source: 4,
            written: Some(4),
            is_due: false,
            pending: None,
        });
        let steps = |own| {
            [Pass::Changes, Pass::Renewal, Pass::Last].map(|it| decide(4, Some(own), copied, it))
        };
        assert_eq!(steps(4), [Step::Keep, Step::Commit, Step::Commit]);
        assert_eq!(steps(6), [Step::KeepOwn, Step::KeepOwn, Step::KeepOwn]);
        assert_eq!(steps(0), [Step::KeepOwn, Step::KeepOwn, Step::Commit]);
    }
}
