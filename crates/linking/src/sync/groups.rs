//! Copies the committed offsets of groups.
//!
//! G1  an offset is committed within the copy's range, and without a leader epoch
//! G2  each value of the source is committed once, also if it is a rewind; so a group that has moved to the target keeps its
//!     own progress until it commits at the source again
//! G3  a value that is refused because the group has members here is committed once they have left, unless they have reached it
//! G4  no offset is deleted, since a group that has moved may have committed it too; one that the source lacks is left to expire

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

use super::explain;
use crate::{
    Context as _, Failure, Remark, Subject,
    store::{Binding, Change, CopiedOffset, Fact, Store, Value},
};

/// The number of groups whose offsets are in memory at a time.
const GROUPS_PER_STEP: usize = 100;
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

    copied: Copied,
}

type Copied = BTreeMap<TopicPartition, CopiedOffset>;
type Offsets = BTreeMap<TopicPartition, CommittedOffset>;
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

/// Copies the offsets in `topics`. A problem among the remarks means that a group may be behind.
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
    let (shares, groups): (Vec<_>, Vec<_>) = groups
        .into_iter()
        .map(|it| (it.kind, it.id))
        .partition(|it| it.0 == GroupKind::Share);
    let mut remarks = Vec::from_iter(shares.into_iter().map(|(_, id)| {
        let text = format!("The progress of the share group {id} is not copied.");
        Remark::note(Subject::Group(id), text)
    }));
    let mut groups = BTreeMap::from_iter(groups.into_iter().map(|it| (it.1, Vec::new())));
    {
        // A group that the source no longer lists is deleted, or hidden from the link.
        let records = sides.store.read();
        for (topic, binding) in topics {
            for id in records.groups(&binding.run).filter(|it| filter.accepts(it)) {
                groups
                    .entry(id.to_owned())
                    .or_default()
                    .push(Arc::clone(topic));
            }
        }
    }
    let groups = Vec::from_iter(groups);
    for groups in groups.chunks(GROUPS_PER_STEP) {
        step(sides, groups, topics, &mut remarks).await?;
    }
    Ok(remarks)
}

pub(crate) fn failure(group: &str, error: &ClientError) -> Remark {
    let reason = explain(error, "Describe on the group");
    let text = format!("The offsets of the group {group} are not copied: {reason}");
    Remark::problem(Subject::Group(group.to_owned()), text)
}

/// The offsets of each group in `topics`. With `is_last`, a group fails while a transaction commits one of them.
pub(crate) async fn read<T>(
    admin: &Admin,
    groups: &[String],
    topics: &BTreeMap<Arc<str>, T>,
    is_last: bool,
) -> BTreeMap<String, Result<Offsets, ClientError>> {
    let is_wanted = |topic: &str| topics.contains_key(topic);
    let all = match is_last {
        true => admin.complete_group_offsets(groups, is_wanted).await,
        false => admin.group_offsets(groups).await,
    };
    let convert = |offsets: Result<Vec<(TopicPartition, _)>, ClientError>| match offsets {
        Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => Ok(Offsets::new()),
        offsets => offsets.map(|all| {
            all.into_iter()
                .filter(|it| is_wanted(&it.0.topic))
                .collect()
        }),
    };
    all.into_iter()
        .map(|(group, offsets)| (group, convert(offsets)))
        .collect()
}

/// Copies the offsets of some groups. Each comes with the topics in which it has copied offsets.
async fn step(
    sides: &Sides<'_>,
    groups: &[(String, Vec<Arc<str>>)],
    topics: &Topics,
    remarks: &mut Vec<Remark>,
) -> Result<(), Failure> {
    let ids = Vec::from_iter(groups.iter().map(|it| it.0.clone()));
    let (mut of_source, mut of_target) = tokio::join!(
        read(sides.source, &ids, topics, sides.pass == Pass::Last),
        read(sides.target, &ids, topics, false)
    );
    let mut plans = Vec::new();
    for (group, known) in groups {
        let [theirs, ours] = [&mut of_source, &mut of_target]
            .map(|it| it.remove(group).unwrap_or(Err(ClientError::Disconnected)));
        match (theirs, ours) {
            (Ok(theirs), _) if theirs.is_empty() && known.is_empty() => {}
            (Ok(theirs), Ok(ours)) => {
                let copied = stored(sides.store, (group, known), topics);
                let (plan, note) = plan(group, (theirs, &ours), copied, sides.pass);
                remarks.extend(note);
                plans.push((group, known, plan));
            }
            (Err(error), _) | (_, Err(error)) => remarks.push(failure(group, &error)),
        }
    }
    let due = plans.iter().flat_map(|it| it.2.commits.keys());
    let ranges = ranges(sides, due.collect(), topics).await?;
    let commits = plans
        .iter_mut()
        .map(|(group, _, plan)| commit(sides.target, group, plan, &ranges));
    remarks.extend(join_all(commits).await.into_iter().flatten());
    let changes = plans.iter().flat_map(|(group, known, plan)| {
        changes(sides.store, (group, known), &plan.copied, topics)
    });
    sides
        .store
        .write(&Vec::from_iter(changes), sides.now_ms)
        .await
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
        let is_left_over =
            !theirs.contains_key(partition) && it.written.is_some() && own(partition) == it.written;
        if is_left_over && pass == Pass::Last {
note = Some(format!("The group {group} keeps offsets that the source no longer has. If it is to start anew, delete it here."));
}
is_left_over || theirs.contains_key(partition)
    });
    theirs.retain(|partition, it| {
        let step = decide(it.offset, own(partition), copied.get(partition).copied(), pass);
        if step == Step::KeepOwn {
            copied.entry(partition.clone()).and_modify(|it| it.is_due = false);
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
    let ask = async |query| {
        let queries = Vec::from_iter(
            partitions
                .iter()
                .copied()
                .filter(is_bound)
                .map(|it| (it.clone(), query)),
        );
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
    Ok(ranges.collect())
}

/// Commits the offsets of one group (G1), and notes the results in its plan.
async fn commit(target: &Admin, group: &str, plan: &mut Plan, ranges: &Ranges) -> Option<Remark> {
    let (mut wanted, mut remark) = (Offsets::new(), None);
    for (partition, offset) in &plan.commits {
        match ranges.get(partition) {
            Some(Ok((start, end))) => {
                let mut clamped = CommittedOffset::new(offset.offset.min(*end).max(*start));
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
    let results = match target.alter_group_offsets(group, &wanted).await {
        Ok(results) => results,
        Err(error) => return Some(failure(group, &error)),
    };
    for (partition, result) in results {
        let Some((source, committed)) = plan.commits.get(&partition).zip(wanted.get(&partition))
        else {
            continue;
        };
        let (source, earlier) = (source.offset, plan.copied.get(&partition));
        let (written, is_due) = match result {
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
        });
        let steps = |own| {
            [Pass::Changes, Pass::Renewal, Pass::Last].map(|it| decide(4, Some(own), copied, it))
        };
        assert_eq!(steps(4), [Step::Keep, Step::Commit, Step::Commit]);
        assert_eq!(steps(6), [Step::KeepOwn, Step::KeepOwn, Step::KeepOwn]);
        assert_eq!(steps(0), [Step::KeepOwn, Step::KeepOwn, Step::Commit]);
    }
}
