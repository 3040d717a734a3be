//! The probe's topic, in which each probed broker must lead a partition.

use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use ottla_client::{Admin, ClientError, NewPartitions, NewTopic, PartitionMetadata, TopicResult};
use ottla_types::{ErrorCode, Saturate};

use super::{TOPIC, not_yet, partitions_of, repeat};
use crate::health::observations::Observations;

/// The most replicas of a partition. With several, and an ISR of one, the topic stays writable when a broker stops.
const MAX_REPLICAS: usize = 3;
const SETTINGS: [(&str, &str); 4] = [
    ("cleanup.policy", "delete"),
    ("min.insync.replicas", "1"),
    ("retention.ms", "3600000"),
    ("segment.ms", "3600000"),
];

/// The brokers to probe, each with the reason if it has no partition. Drained brokers are left out.
pub(super) async fn prepare(
    admin: &Admin,
    seen: &Observations,
    limit: Duration,
) -> BTreeMap<i32, Result<(), ClientError>> {
    // If the marks cannot be read, the controller's refusal of the topic names a drained broker.
    let drained = admin.drained_brokers().await.unwrap_or_default();
    let is_closed = |id: i32| {
        let all = seen.directories(id);
        drained.contains(&id)
            || !all.is_empty() && all.iter().all(|it| it.is_cordoned || it.error.is_some())
    };
    let leads = |id: i32| seen.partitions().iter().any(|it| it.metadata.leader == id);
    let running = seen
        .brokers
        .keys()
        .copied()
        .filter(|id| seen.is_running(*id));
    let brokers = Vec::from_iter(running.filter(|id| !is_closed(*id) || leads(*id)));
    let hosts = Vec::from_iter(brokers.iter().copied().filter(|id| !is_closed(*id)));

    let is_replaced = AtomicBool::new(false);
    let arranged = repeat(limit, || arrange(admin, &hosts, &is_replaced)).await;
    let cordoned =
        ClientError::Config("It is drained or cordoned, but still leads partitions.".into());
    let (found, reason) = match arranged {
        Ok(found) => (found, cordoned),
        // The topic may still serve for some of the brokers.
        Err(error) => (partitions(admin).await.unwrap_or_default(), error),
    };
    let outcome = |id| {
        (
            id,
            if found.iter().any(|it| it.leader == id) {
                Ok(())
            } else {
                Err(reason.clone())
            },
        )
    };
    brokers.into_iter().map(outcome).collect()
}

/// The partitions, of which a missing topic has none.
async fn partitions(admin: &Admin) -> Result<Vec<PartitionMetadata>, ClientError> {
    match partitions_of(admin, TOPIC).await {
        Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => Ok(Vec::new()),
        result => result,
    }
}

/// Returns the partitions if all `hosts` lead one. Otherwise changes the topic, but deletes it only once.
async fn arrange(
    admin: &Admin,
    hosts: &[i32],
    is_replaced: &AtomicBool,
) -> Result<Vec<PartitionMetadata>, ClientError> {
    let found = partitions(admin).await?;
    if hosts
        .iter()
        .all(|id| found.iter().any(|it| it.leader == *id))
    {
        return Ok(found);
    }
    let pending = Err(not_yet(
        "The broker has not become the leader of its partition.",
    ));
    if !found.is_empty() && !is_replaced.load(Ordering::Relaxed) {
        match check(
            admin.delete_topics(&[TOPIC.to_owned()]).await?,
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        ) {
            Err(error) if error.code() == Some(ErrorCode::TOPIC_DELETION_DISABLED) => {
                return extend(admin, hosts, &found).await.and(pending);
            }
            result => result?,
        }
    }
    is_replaced.store(true, Ordering::Relaxed);
    let assignments = (0..hosts.len()).map(|first| replicas(hosts, first, MAX_REPLICAS));
    let topic = NewTopic::new(TOPIC).assignments((0..).zip(assignments).collect());
    let topic = SETTINGS
        .iter()
        .fold(topic, |topic, (key, value)| topic.config(*key, *value));
    check(
        admin.create_topics(&[topic]).await?,
        ErrorCode::TOPIC_ALREADY_EXISTS,
    )
    .and(pending)
}

/// Adds a partition for each host that is the preferred leader of none. The controller elects the others by itself.
async fn extend(
    admin: &Admin,
    hosts: &[i32],
    found: &[PartitionMetadata],
) -> Result<(), ClientError> {
    let factor = found.first().map_or(1, |it| it.replicas.len());
    let lacking =
        (0..hosts.len()).filter(|at| found.iter().all(|it| it.replicas.first() != hosts.get(*at)));
    let added = Vec::from_iter(lacking.map(|first| replicas(hosts, first, factor)));
    if added.is_empty() {
        return Ok(());
    }
    let more = NewPartitions {
        topic: TOPIC.to_owned(),
        total: (found.len() + added.len()).saturate(),
        assignments: Some(added),
    };
    check(
        admin.create_partitions(&[more]).await?,
        ErrorCode::INVALID_PARTITIONS,
    )
}

fn replicas(hosts: &[i32], first: usize, factor: usize) -> Vec<i32> {
    hosts
        .iter()
        .copied()
        .cycle()
        .skip(first)
        .take(factor.min(hosts.len()))
        .collect()
}

/// Fails with any error but `harmless`, which means that another probe was faster.
fn check(results: Vec<TopicResult>, harmless: ErrorCode) -> Result<(), ClientError> {
    let mut errors = results.into_iter().filter_map(|it| it.result.err());
    errors
        .find(|it| it.code() != Some(harmless))
        .map_or(Ok(()), Err)
}
