//! Reads and writes the offsets of any kind of group. A share group's start offset counts as its committed offset.

use std::{collections::BTreeMap, sync::Arc};

use ottla_client::{
    Admin, ClientError, ErrorCode, TopicPartition,
    admin::groups::{CommittedOffset, GroupKind, GroupListing, GroupResults},
};

pub(super) type Offsets = BTreeMap<TopicPartition, CommittedOffset>;

/// The offsets of each group in `topics`. With `is_last`, a group fails while a transaction commits one of them.
pub(crate) async fn read_listed<T>(
    admin: &Admin,
    groups: &[GroupListing],
    topics: &BTreeMap<Arc<str>, T>,
    is_last: bool,
) -> GroupResults<Offsets> {
    let groups = groups
        .iter()
        .map(|it| (&it.id, it.kind == GroupKind::Share));
    read_counted(admin, groups, topics, is_last).await.0
}

/// Each id comes with whether it is a share group's. Also returns the number of offsets that were received, in any topic.
pub(super) async fn read_counted<T>(
    admin: &Admin,
    groups: impl Iterator<Item = (&String, bool)>,
    topics: &BTreeMap<Arc<str>, T>,
    is_last: bool,
) -> (GroupResults<Offsets>, usize) {
    let (mut shares, mut others) = (Vec::new(), Vec::new());
    for (id, is_share) in groups {
        match is_share {
            true => shares.push(id.clone()),
            false => others.push(id.clone()),
        }
    }
    let is_wanted = |topic: &str| topics.contains_key(topic);
    let committed = async {
        match is_last {
            true => admin.complete_group_offsets(&others, is_wanted).await,
            false => admin.group_offsets(&others).await,
        }
    };
    let (mut all, starts) = tokio::join!(
        committed,
        admin.complete_share_group_offsets(&shares, is_wanted)
    );
    for (id, starts) in starts {
        let offsets = starts.map(|all| {
            let known = all
                .into_iter()
                .filter_map(|it| Some((it.0, CommittedOffset::new(it.1.start_offset?))));
            known.collect()
        });
        all.insert(id, offsets);
    }
    let count = all.values().flatten().map(Vec::len).sum();
    let all = all.into_iter().map(|(id, offsets)| match offsets {
        Ok(all) => (
            id,
            Ok(all
                .into_iter()
                .filter(|it| is_wanted(&it.0.topic))
                .collect()),
        ),
        Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => {
            (id, Ok(Offsets::new()))
        }
        Err(error) => (id, Err(error)),
    });
    (all.collect(), count)
}

/// Sets offsets. While the group has members, each partition has the error `UNKNOWN_MEMBER_ID`.
pub(super) async fn write(
    admin: &Admin,
    (id, is_share): (&str, bool),
    offsets: &Offsets,
) -> Result<BTreeMap<TopicPartition, Result<(), ClientError>>, ClientError> {
    if !is_share {
        return admin.alter_group_offsets(id, offsets).await;
    }
    let starts = BTreeMap::from_iter(offsets.iter().map(|it| (it.0.clone(), it.1.offset)));
    match admin.alter_share_group_offsets(id, &starts).await {
        Err(error) if error.code() == Some(ErrorCode::NON_EMPTY_GROUP) => {
            let refused = |it| (it, Err(ClientError::api(ErrorCode::UNKNOWN_MEMBER_ID)));
            Ok(starts.into_keys().map(refused).collect())
        }
        results => results,
    }
}
