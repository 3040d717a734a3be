//! The facts for the diagnosis of under-replicated and offline partitions.

mod explain;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures_util::future::join_all;
use ottla_types::TopicPartition;
use tokio::time::{sleep, timeout};

use super::diagnosis::{Diagnosis, Skipped};
use crate::{
    Admin, BrokerNode, ClientError, ConfigResource, PartitionMetadata,
    admin::partitions::{LogDir, OngoingReassignment},
};

/// A time to watch followers for.
pub const REPLICATION_INTERVAL: Duration = Duration::from_secs(2);

/// The time limit of each check, since the brokers that it needs may be the ones that are down.
const PATIENCE: Duration = Duration::from_secs(5);

/// The log directories of brokers. A broker that did not answer has `None`.
type Directories = BTreeMap<i32, Option<Vec<LogDir>>>;

/// The state of the partitions that lack a leader or an in-sync replica.
#[derive(Debug, Default)]
struct Facts {
    /// The number of all partitions.
    total: usize,
    partitions: BTreeMap<TopicPartition, PartitionMetadata>,
    /// The brokers that are not fenced.
    running: BTreeMap<i32, BrokerNode>,
    reassignments: BTreeMap<TopicPartition, OngoingReassignment>,
    directories: Directories,
    /// The directories at an earlier time, if the followers were watched.
    earlier: Option<Directories>,
    /// The settings of topics and brokers that have a value.
    settings: BTreeMap<ConfigResource, BTreeMap<String, String>>,
}

/// Explains why partitions are under-replicated or offline.
///
/// Followers that are running but out of sync are watched for `interval`, to see whether they fetch. With a zero
/// interval the call does not wait for that. A healthy cluster costs one Metadata request.
///
/// # Errors
/// The errors of [`Admin::describe_all_partitions`]. Other failures are listed in [`Diagnosis::notes`].
pub async fn under_replicated(admin: &Admin, interval: Duration) -> Result<Diagnosis, ClientError> {
    let metadata = admin.describe_all_partitions().await?;
    let mut facts = Facts {
        running: metadata.brokers,
        ..Facts::default()
    };
    for (topic, described) in metadata.topics {
        facts.total += described.partitions.len();
        for it in described.partitions {
            if it.isr.len() < it.replicas.len() || !facts.running.contains_key(&it.leader) {
                facts
                    .partitions
                    .insert(TopicPartition::new(topic.clone(), it.index), it);
            }
        }
    }
    let mut skipped = Skipped::default();
    if !facts.partitions.is_empty() {
        gather(admin, &mut facts, interval, &mut skipped).await;
    }
    Ok(explain::explain(&facts).completed(admin, skipped))
}

async fn gather(admin: &Admin, facts: &mut Facts, interval: Duration, skipped: &mut Skipped) {
    let mut brokers = BTreeSet::new();
    for partition in facts.partitions.values() {
        let has_leader = facts.running.contains_key(&partition.leader);
        let behind = partition
            .replicas
            .iter()
            .filter(|id| !has_leader || !partition.isr.contains(id));
        for follower in behind.filter(|id| facts.running.contains_key(id)) {
            brokers.insert(*follower);
            brokers.extend(has_leader.then_some(partition.leader));
        }
    }
    facts.directories = directories(admin, &brokers, skipped).await;
    // A broker that did not answer is not waited for again.
    brokers.retain(|id| matches!(facts.directories.get(id), Some(Some(_))));
    if !brokers.is_empty() {
        if !interval.is_zero() {
            sleep(interval).await;
            facts.earlier = Some(facts.directories.clone());
            facts
                .directories
                .extend(directories(admin, &brokers, skipped).await);
        }
        let ongoing = patiently(admin.list_partition_reassignments()).await;
        facts.reassignments = skipped
            .note("Reassignments", ongoing.flatten())
            .unwrap_or_default();
    }
    let topics = facts
        .partitions
        .keys()
        .map(|it| ConfigResource::topic(&*it.topic));
    let resources =
        BTreeSet::from_iter(topics.chain(brokers.into_iter().map(ConfigResource::broker)));
    let resources = Vec::from_iter(resources);
    let described = patiently(admin.describe_each_config(&resources, false)).await;
    let described = skipped.note("Settings", described).unwrap_or_default();
    for (resource, entries) in resources.into_iter().zip(described) {
        let entries = skipped.note("Settings", entries).into_iter().flatten();
        let values = entries.filter_map(|it| Some((it.name, it.value?)));
        facts.settings.insert(resource, values.collect());
    }
}

async fn directories(admin: &Admin, brokers: &BTreeSet<i32>, skipped: &mut Skipped) -> Directories {
    let requests = brokers.iter().map(|id| async move {
        let answer = patiently(admin.describe_log_dirs(&[*id])).await;
        (*id, answer.ok().and_then(|mut it| it.remove(id)))
    });
    let mut directories = Directories::new();
    for (id, answer) in join_all(requests).await {
        match answer {
            // A refusal says nothing about the broker's health.
            Some(Err(error)) if error.code().is_some() => {
                skipped.note::<()>("Log directories", Err(error));
            }
            answer => {
                directories.insert(id, answer.and_then(Result::ok));
            }
        }
    }
    directories
}

async fn patiently<T>(check: impl Future<Output = T>) -> Result<T, ClientError> {
    let late =
        |_| ClientError::Timeout(format!("No answer within {} s.", PATIENCE.as_secs()).into());
    timeout(PATIENCE, check).await.map_err(late)
}
