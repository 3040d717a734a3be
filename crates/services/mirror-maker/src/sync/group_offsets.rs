//! Commits translated offsets for the groups that have no members on the target.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use futures_util::future::join_all;
use ottla_client::{ClientError, ErrorCode, TopicPartition, Uuid, admin::groups::CommittedOffset};
use tokio::sync::watch;

use super::{
    Shared,
    failures::{Errors, Failures},
    schedule::Schedule,
};

/// The number of groups that are looked up together and then committed concurrently. A small number keeps the time
/// between the two short.
const GROUPS_PER_STEP: usize = 50;

/// The offsets on the target that a round of checkpoints has found.
#[derive(Debug, Default)]
pub(super) struct Offsets {
    /// By group and remote partition.
    pub(super) groups: BTreeMap<String, BTreeMap<TopicPartition, CommittedOffset>>,
    /// The ids that the remote topics had before the round. In a recreated topic, the offsets could skip records.
    pub(super) topic_ids: TopicIds,
}

pub(super) type TopicIds = BTreeMap<Arc<str>, Uuid>;

/// The ids of those of `topics` that exist on the target. They are zero before Kafka 2.8.
pub(super) async fn topic_ids(shared: &Shared, topics: &[Arc<str>]) -> Result<TopicIds, String> {
    let described = shared.target.describe_partitions(topics).await;
    let described =
        described.map_err(|error| format!("The remote topics cannot be described: {error}"))?;
    let found = described
        .topics
        .into_iter()
        .filter(|it| it.1.error.is_none());
    Ok(found.map(|(name, topic)| (name, topic.id)).collect())
}

pub(super) async fn run(shared: &Shared, mut translated: watch::Receiver<Arc<Offsets>>) {
    let Shared { context, .. } = shared;
    let checkpoints = context.flow.checkpoints.as_ref();
    let Some(interval) = checkpoints.and_then(|it| it.sync_group_offsets) else {
        return;
    };
    let mut failures = Failures::new(&context.status, "Committing the offsets of the group");
    let mut schedule = Schedule::new(Some(interval));
    loop {
        if translated.borrow().groups.is_empty() {
            failures.set(&Errors::new());
        }
        if translated
            .wait_for(|it| !it.groups.is_empty())
            .await
            .is_err()
        {
            return;
        }
        schedule.start_interval();
        let offsets = Arc::clone(&translated.borrow());
        let groups: Vec<_> = offsets.groups.keys().cloned().collect();
        let mut errors = Errors::new();
        for groups in groups.chunks(GROUPS_PER_STEP) {
            errors.extend(step(shared, &offsets, groups).await);
        }
        failures.set(&errors);
        schedule.next_round().await;
    }
}

/// Commits the offsets of `groups`, except those in topics that were recreated since their translation.
async fn step(shared: &Shared, offsets: &Offsets, groups: &[String]) -> Errors {
    let current = shared.target.group_offsets(groups).await;
    // The ids are read second, because the deletion of a topic is what removes its current offsets.
    let wanted = groups.iter().filter_map(|it| offsets.groups.get(it));
    let topics = wanted
        .flat_map(BTreeMap::keys)
        .map(|it| Arc::clone(&it.topic));
    let topics: Vec<_> = topics.collect::<BTreeSet<_>>().into_iter().collect();
    let ids = &topic_ids(shared, &topics).await;
    let commits = current.into_iter().map(|(group, current)| async move {
        let mut wanted = offsets.groups.get(&group).cloned().unwrap_or_default();
        let result = match ids {
            Ok(ids) => {
                wanted.retain(|it, _| {
                    let id = ids.get(&it.topic);
                    id.is_some() && id == offsets.topic_ids.get(&it.topic)
                });
                commit(shared, &group, wanted, current).await
            }
            Err(error) => Err(error.clone()),
        };
        result.err().map(|error| (group.into(), error))
    });
    join_all(commits).await.into_iter().flatten().collect()
}

/// Commits those of the `wanted` offsets that are ahead of the `current` ones.
async fn commit(
    shared: &Shared,
    group: &str,
    wanted: BTreeMap<TopicPartition, CommittedOffset>,
    current: Result<Vec<(TopicPartition, CommittedOffset)>, ClientError>,
) -> Result<(), String> {
    let current = match current {
        Err(error) if error.code() == Some(ErrorCode::GROUP_ID_NOT_FOUND) => Vec::new(),
        current => current.map_err(|error| error.to_string())?,
    };
    let mut ahead = wanted;
    for (partition, current) in current {
        if ahead
            .get(&partition)
            .is_some_and(|it| it.offset <= current.offset)
        {
            ahead.remove(&partition);
        }
    }
    if ahead.is_empty() {
        return Ok(());
    }
    let results = shared.target.alter_group_offsets(group, &ahead).await;
    let mut outcome = Ok(());
    for (partition, result) in results.map_err(|error| error.to_string())? {
        match result {
            Ok(()) => shared.context.status.count(|it| it.group_offsets += 1),
            // The coordinator refuses the commit while the group has members, so no check before it can be outdated.
            Err(error) if error.code() == Some(ErrorCode::UNKNOWN_MEMBER_ID) => {}
            Err(error) => outcome = Err(format!("{partition}: {error}")),
        }
    }
    outcome
}
