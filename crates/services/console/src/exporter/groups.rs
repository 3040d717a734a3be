//! The members and offsets of groups.

use std::collections::BTreeMap;

use futures_util::future::join;
use ottla_client::{
    Admin, ClientError, TopicPartition,
    admin::groups::{GroupDescription, GroupKind, GroupResults},
};

/// A group with its offsets, which are in the order of their partitions.
#[derive(Debug)]
pub(super) struct Group {
    pub(super) description: GroupDescription,
    pub(super) offsets: Vec<Position>,
}

/// The position of a group in a partition.
#[derive(Clone, Debug)]
pub(super) struct Position {
    pub(super) partition: TopicPartition,
    pub(super) offset: i64,
    /// The coordinator's count, for a share group.
    pub(super) lag: Option<i64>,
}

/// Describes groups of one kind.
pub(super) async fn describe(
    admin: &Admin,
    kind: GroupKind,
    ids: &[String],
) -> Vec<Result<Group, ClientError>> {
    let (described, mut offsets) =
        join(admin.describe_groups(kind, ids), offsets(admin, kind, ids)).await;
    let groups = described.into_iter().map(|(id, description)| {
        let mut offsets = offsets.remove(&id).transpose()?.unwrap_or_default();
        offsets.sort_unstable_by(|a, b| a.partition.cmp(&b.partition));
        Ok(Group {
            description: description?,
            offsets,
        })
    });
    groups.collect()
}

async fn offsets(admin: &Admin, kind: GroupKind, ids: &[String]) -> GroupResults<Vec<Position>> {
    if kind == GroupKind::Share {
        let groups = admin.share_group_offsets(ids).await;
        return positions(groups, |it| Some((it.start_offset?, it.lag)));
    }
    positions(admin.group_offsets(ids).await, |it| Some((it.offset, None)))
}

fn positions<T>(
    groups: GroupResults<Vec<(TopicPartition, T)>>,
    offset_and_lag: impl Fn(T) -> Option<(i64, Option<i64>)>,
) -> BTreeMap<String, Result<Vec<Position>, ClientError>> {
    let position = |(partition, value)| {
        let (offset, lag) = offset_and_lag(value).filter(|(offset, _)| *offset >= 0)?;
        Some(Position {
            partition,
            offset,
            lag,
        })
    };
    let convert = |offsets: Vec<_>| offsets.into_iter().filter_map(position).collect();
    let groups = groups.into_iter();
    groups.map(|(id, it)| (id, it.map(convert))).collect()
}
