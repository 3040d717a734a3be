//! The facts for the diagnosis of under-replicated and offline partitions.

mod explain;
#[cfg(test)]
mod tests;

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use futures_util::future::join_all;
use ottla_client::{
    Admin, ClientError, ConfigResource, PartitionMetadata,
    admin::partitions::{LogDir, OngoingReassignment},
};
use ottla_types::TopicPartition;
use tokio::time::{sleep, timeout};

use super::diagnosis::{Diagnosis, Skipped};
use crate::{
    balance::Damage,
    health::{Health, Monitor},
};

/// A time to watch followers for.
pub const REPLICATION_INTERVAL: Duration = Duration::from_secs(2);

/// The time limit of each check, since the brokers that it needs may be the ones that are down.
const PATIENCE: Duration = Duration::from_secs(5);

/// The log directories of the brokers that answered.
type Directories = BTreeMap<i32, Vec<LogDir>>;

/// The state of the followers that are out of sync, although their brokers, disks and leaders work.
#[derive(Debug, Default)]
struct Facts {
    /// The partitions, each with these followers.
    partitions: BTreeMap<TopicPartition, (PartitionMetadata, Vec<i32>)>,
    reassignments: BTreeMap<TopicPartition, OngoingReassignment>,
    directories: Directories,
    /// The directories at an earlier time, if the followers were watched.
    earlier: Option<Directories>,
    /// The settings of topics and brokers that have a value.
    settings: BTreeMap<ConfigResource, BTreeMap<String, String>>,
    /// A sentence for each broker that has trouble with the object store.
    store_troubles: BTreeMap<i32, String>,
    damage: Damage,
}

/// Explains why partitions are under-replicated or offline. It checks the [health](crate::health) of the
/// cluster, and continues as [`under_replicated_after`].
///
/// # Errors
/// The errors of [`under_replicated_after`].
pub async fn under_replicated(admin: &Admin, interval: Duration) -> Result<Diagnosis, ClientError> {
    under_replicated_after(admin, &Monitor::new(admin).check().await, interval).await
}

/// Explains why the partitions in `health` are under-replicated or offline: with its findings, and with the progress
/// of the followers that it has no explanation for.
///
/// These followers are watched for `interval`, to see whether they fetch. With a zero interval the call does not wait
/// for that. If there are none, no request is sent.
///
/// # Errors
/// The error with which the brokers failed to list the partitions. Other failures are in [`Diagnosis::notes`].
pub async fn under_replicated_after(
    admin: &Admin,
    health: &Health,
    interval: Duration,
) -> Result<Diagnosis, ClientError> {
    let mut facts = Facts::default();
    let able = health
        .brokers
        .keys()
        .filter(|id| health.can_replicate(**id));
    let able = BTreeSet::from_iter(able);
    for (id, partition) in health.partition_metadata()? {
        let behind = partition.replicas.iter().copied();
        let behind =
            Vec::from_iter(behind.filter(|it| able.contains(it) && !partition.isr.contains(it)));
        // Without a quorum, no follower can join an ISR.
        let can_join = health.is_running(partition.leader) && !health.is_quorum_lost();
        if can_join && !behind.is_empty() {
            facts
                .partitions
                .insert(id.clone(), (partition.clone(), behind));
        }
    }
    let troubles = able
        .iter()
        .filter_map(|id| Some((**id, health.store_trouble(**id)?)));
    facts.store_troubles = troubles.collect();
    facts.damage = Damage::of(health);
    let mut skipped = Skipped::default();
    if !facts.partitions.is_empty() {
        gather(admin, &mut facts, interval, &mut skipped).await;
    }
    Ok(explain::diagnose(health, &facts).completed(admin, skipped))
}

async fn gather(admin: &Admin, facts: &mut Facts, interval: Duration, skipped: &mut Skipped) {
    let mut brokers = BTreeSet::new();
    for (partition, followers) in facts.partitions.values() {
        brokers.extend(followers.iter().chain([&partition.leader]));
    }
    facts.directories = directories(admin, &brokers, skipped).await;
    // A broker that did not answer is not waited for again.
    brokers.retain(|id| facts.directories.contains_key(id));
    if !brokers.is_empty() && !interval.is_zero() {
        sleep(interval).await;
        let later = directories(admin, &brokers, skipped).await;
        facts.earlier = Some(std::mem::replace(&mut facts.directories, later));
    }
    let ongoing = patiently(admin.list_partition_reassignments()).await;
    facts.reassignments = skipped
        .note("Reassignments", ongoing.flatten())
        .unwrap_or_default();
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
    let requests = brokers
        .iter()
        .map(|id| async move { patiently(admin.describe_log_dirs(&[*id])).await });
    let mut directories = Directories::new();
    for answers in join_all(requests).await {
        for (id, answer) in skipped.note("Log directories", answers).unwrap_or_default() {
            directories.extend(skipped.note("Log directories", answer).map(|it| (id, it)));
        }
    }
    directories
}

async fn patiently<T>(check: impl Future<Output = T>) -> Result<T, ClientError> {
    let late =
        |_| ClientError::Timeout(format!("No answer within {} s.", PATIENCE.as_secs()).into());
    timeout(PATIENCE, check).await.map_err(late)
}
