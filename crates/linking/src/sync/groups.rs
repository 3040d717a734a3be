//! Copies the committed offsets of groups.
//!
//! G1  an offset is committed within the copy's range, and without a leader epoch
//! G2  each value of the source is committed once, also if it is a rewind; so a group that has moved to the target keeps its
//!     own progress until it commits at the source again
//! G3  a value that is refused because the group has members here is committed once they have left, unless they have reached it

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures_util::future::join_all;
use ottla_client::{
    Admin, ClientError, ErrorCode, Isolation, TopicPartition,
    admin::{
        OffsetQuery,
        groups::{CommittedOffset, GroupFilter, GroupKind, GroupListing},
    },
};
use ottla_config::patterns::Filter;

use super::explain;
use crate::{
    Context as _, Failure, Remark, Subject,
    store::{Binding, Change, Fact, Store, Value},
};

/// The number of groups whose offsets are in memory at a time.
const GROUPS_PER_STEP: usize = 100;

/// The clusters between which offsets are copied.
pub(crate) struct Sides<'a> {
    pub(crate) source: &'a Admin,
    pub(crate) target: &'a Admin,
    pub(crate) store: &'a Store,
    pub(crate) now_ms: i64,
    /// Whether no sync follows. A group then fails while a transaction has yet to end that commits one of its offsets.
    pub(crate) is_last: bool,
}

/// The stored form of a value that the group's members have held back (G3). It is negative, unlike any offset.
const fn held_back(offset: i64) -> i64 {
    !offset
}

type Offsets = BTreeMap<TopicPartition, CommittedOffset>;
type Topics = BTreeMap<Arc<str>, Binding>;

/// The source's groups that the link selects.
pub(crate) async fn list(source: &Admin, filter: &Filter) -> Result<Vec<GroupListing>, Failure> {
    if filter.include.items.is_empty() {
        return Ok(Vec::new());
    }
    let groups = source.list_groups(&GroupFilter::default()).await;
    let mut groups = groups.context("list the source's groups")?;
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
    let groups = list(sides.source, filter).await?;
    let (shares, groups): (Vec<_>, Vec<_>) = groups
        .into_iter()
        .map(|it| (it.kind, it.id))
        .partition(|it| it.0 == GroupKind::Share);
    let mut remarks = Vec::from_iter(shares.into_iter().map(|(_, id)| {
        let text = format!("The progress of the share group {id} is not copied.");
        Remark::note(Subject::Group(id), text)
    }));
    let groups = Vec::from_iter(groups.into_iter().map(|it| it.1));
    for groups in groups.chunks(GROUPS_PER_STEP) {
        step(sides, groups, topics, &mut remarks).await?;
    }
    Ok(remarks)
}

fn failure(group: &str, error: &ClientError) -> Remark {
    let reason = explain(error, "Describe on the group");
    let text = format!("The offsets of the group {group} are not copied: {reason}");
    Remark::problem(Subject::Group(group.to_owned()), text)
}

/// The offsets of each group in `topics`. See [`Sides::is_last`] for `is_last`.
pub(crate) async fn read(
    admin: &Admin,
    groups: &[String],
    topics: &Topics,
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

async fn step(
    sides: &Sides<'_>,
    groups: &[String],
    topics: &Topics,
    remarks: &mut Vec<Remark>,
) -> Result<(), Failure> {
    let (of_source, mut of_target) = tokio::join!(
        read(sides.source, groups, topics, sides.is_last),
        read(sides.target, groups, topics, false)
    );
    let mut due = BTreeMap::new();
    for (group, offsets) in of_source {
        let current = of_target
            .remove(&group)
            .unwrap_or_else(|| Ok(Offsets::new()));
        let (mut offsets, current) = match (offsets, current) {
            (Ok(offsets), _) if offsets.is_empty() => continue,
            (Ok(offsets), Ok(current)) => (offsets, current),
            (Err(error), _) | (_, Err(error)) => {
                remarks.push(failure(&group, &error));
                continue;
            }
        };
        let (records, mut reached) = (sides.store.read(), Vec::new());
        offsets.retain(|partition, &mut CommittedOffset { offset, .. }| {
            let stored = topics
                .get(&partition.topic)
                .and_then(|it| records.group(&it.run, &group)?.get(&partition.partition.0));
            match stored.zip(current.get(partition)) {
                Some((&stored, own)) if stored == held_back(offset) && own.offset >= offset => {
                    reached.push((partition.clone(), offset));
                    false
                }
                Some((&stored, _)) => stored != offset,
                None => true,
            }
        });
        if !offsets.is_empty() || !reached.is_empty() {
            due.insert(group, (offsets, reached));
        }
    }
    if due.is_empty() {
        return Ok(());
    }
    let ranges = ranges(
        sides,
        due.values().flat_map(|it| it.0.keys()).collect(),
        topics,
    )
    .await?;
    let commits = due
        .iter()
        .map(|(group, (offsets, _))| commit(sides.target, group, offsets, &ranges));
    let mut changes = Vec::new();
    for ((group, (_, reached)), (mut settled, remark)) in due.iter().zip(join_all(commits).await) {
        settled.extend_from_slice(reached);
        settled.sort();
        remarks.extend(remark);
        changes.extend(settle(sides.store, group, &settled, topics));
    }
    sides.store.write(&changes, sides.now_ms).await
}

type Ranges = BTreeMap<TopicPartition, Result<(i64, i64), ClientError>>;

/// The log start and the high watermark of the copies. A topic that the source has replaced since the offsets were read has none.
async fn ranges(
    sides: &Sides<'_>,
    partitions: BTreeSet<&TopicPartition>,
    topics: &Topics,
) -> Result<Ranges, Failure> {
    let names = BTreeSet::from_iter(partitions.iter().map(|it| Arc::clone(&it.topic)));
    let names = Vec::from_iter(names);
    let (at_source, at_target) = tokio::join!(
        sides.source.describe_partitions(&names),
        sides.target.describe_partitions(&names)
    );
    let (at_source, at_target) = (
        at_source.context("describe the source's topics")?,
        at_target.context("describe the copies")?,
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

/// Commits the offsets of one group (G1). Returns the source's values that need no further commit, or are held back.
async fn commit(
    target: &Admin,
    group: &str,
    offsets: &Offsets,
    ranges: &Ranges,
) -> (Vec<(TopicPartition, i64)>, Option<Remark>) {
    let (mut wanted, mut settled, mut remark) = (Offsets::new(), Vec::new(), None);
    for (partition, offset) in offsets {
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
        return (settled, remark);
    }
    let results = match target.alter_group_offsets(group, &wanted).await {
        Ok(results) => results,
        Err(error) => return (settled, Some(failure(group, &error))),
    };
    for (partition, result) in results {
        let Some((source, committed)) = offsets.get(&partition).zip(wanted.get(&partition)) else {
            continue;
        };
        match result {
            // The group is ahead of the copy, and is moved on in later rounds.
            Ok(()) if committed.offset < source.offset => {}
            Ok(()) => settled.push((partition, source.offset)),
            // The coordinator refuses the commit while the group has members, so no check before it can be outdated.
            Err(error) if error.code() == Some(ErrorCode::UNKNOWN_MEMBER_ID) => {
                let text = format!(
                    "The group {group} has members in this cluster, so its offsets at the source are not copied."
                );
                remark =
                    remark.or_else(|| Some(Remark::note(Subject::Group(group.to_owned()), text)));
                settled.push((partition, held_back(source.offset)));
            }
            Err(error) => remark = Some(failure(group, &error)),
        }
    }
    (settled, remark)
}

/// The records that add `settled` to the stored values of a group (G2).
fn settle(
    store: &Store,
    group: &str,
    settled: &[(TopicPartition, i64)],
    topics: &Topics,
) -> Vec<Change> {
    let records = store.read();
    let of_topics = settled
        .chunk_by(|a, b| a.0.topic == b.0.topic)
        .filter_map(|offsets| {
            let binding = topics.get(&offsets.first()?.0.topic)?;
            let stored = records.group(&binding.run, group);
            let mut all = stored.cloned().unwrap_or_default();
            all.extend(
                offsets
                    .iter()
                    .map(|(partition, offset)| (partition.partition.0, *offset)),
            );
            (stored != Some(&all))
                .then(|| binding.fact(Fact::Group(group.to_owned()), Some(Value::Group(all))))
        });
    of_topics.collect()
}
