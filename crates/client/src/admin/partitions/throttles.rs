//! Replication throttles (KIP-73), as `kafka-reassign-partitions` sets and clears them.
//!
//! A throttle has two parts: each topic lists its throttled replicas, and each broker has a rate
//! that all its throttled replicas share.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use ottla_types::TopicPartition;

use super::reassignments::without;
use crate::{Admin, AlterConfig, ClientError, ConfigResource};

/// The topic keys that list the throttled replicas: for leaders, then for followers.
pub const REPLICA_KEYS: [&str; 2] = [
    "leader.replication.throttled.replicas",
    "follower.replication.throttled.replicas",
];

/// The broker keys of the rates: for leaders, then for followers.
pub const RATE_KEYS: [&str; 2] = [
    "leader.replication.throttled.rate",
    "follower.replication.throttled.rate",
];

/// The broker key of the rate of moves between log directories.
pub const LOG_DIR_RATE_KEY: &str = "replica.alter.log.dirs.io.max.bytes.per.second";

/// Changes to the configurations of topics and brokers.
pub type Changes = BTreeMap<ConfigResource, Vec<AlterConfig>>;

/// The brokers that send a partition in a move, and those that receive it.
pub fn senders_and_receivers(from: &[i32], to: &[i32]) -> [Vec<i32>; 2] {
    [from.to_vec(), without(to, from)]
}

/// A replica in a list of throttled replicas.
pub fn list_entry(partition: &TopicPartition, broker: i32) -> String {
    format!("{}:{broker}", partition.partition)
}

impl Admin {
    /// Limits moves to `rate` bytes per second on each broker. `moves` has the replicas of each
    /// partition before and after its move.
    ///
    /// The throttled replicas of their topics are replaced, so `moves` should include the
    /// reassignments that are under way.
    ///
    /// # Errors
    /// The first error of [`Admin::alter_each_config`].
    pub async fn throttle_reassignments(
        &self,
        moves: &BTreeMap<TopicPartition, (Vec<i32>, Vec<i32>)>,
        rate: u64,
    ) -> Result<(), ClientError> {
        let mut brokers = BTreeSet::new();
        let mut lists: BTreeMap<&str, [BTreeSet<String>; 2]> = BTreeMap::new();
        for (partition, (from, to)) in moves {
            let lists = lists.entry(&partition.topic).or_default();
            for (list, ids) in lists.iter_mut().zip(senders_and_receivers(from, to)) {
                list.extend(ids.iter().map(|id| list_entry(partition, *id)));
                brokers.extend(ids);
            }
        }
        let mut topics = Changes::new();
        for (topic, lists) in lists {
            let values = lists.map(|list| Vec::from_iter(list).join(","));
            let changes = REPLICA_KEYS.into_iter().zip(values);
            let changes = changes.map(|(key, value)| AlterConfig::set(key, value));
            topics.insert(ConfigResource::topic(topic), changes.collect());
        }
        self.apply_changes(&topics).await?;
        let rates = RATE_KEYS.map(|key| AlterConfig::set(key, rate.to_string()));
        self.change_brokers(&Vec::from_iter(brokers), &rates).await
    }

    /// Limits the moves between the log directories of each of `brokers` to `rate` bytes per second.
    ///
    /// # Errors
    /// The first error of [`Admin::alter_each_config`].
    pub async fn throttle_log_dir_moves(
        &self,
        brokers: &[i32],
        rate: u64,
    ) -> Result<(), ClientError> {
        let change = AlterConfig::set(LOG_DIR_RATE_KEY, rate.to_string());
        self.change_brokers(brokers, &[change]).await
    }

    /// Removes the rates of `brokers` for replication and for moves between log directories.
    ///
    /// # Errors
    /// The first error of [`Admin::alter_each_config`].
    pub async fn clear_broker_throttles(&self, brokers: &[i32]) -> Result<(), ClientError> {
        let changes = [RATE_KEYS[0], RATE_KEYS[1], LOG_DIR_RATE_KEY].map(AlterConfig::delete);
        self.change_brokers(brokers, &changes).await
    }

    /// Removes the lists of throttled replicas from `topics`.
    ///
    /// # Errors
    /// The first error of [`Admin::alter_each_config`].
    pub async fn clear_topic_throttles(&self, topics: &[Arc<str>]) -> Result<(), ClientError> {
        let mut changes = Changes::new();
        for topic in topics {
            let deletions = REPLICA_KEYS.map(AlterConfig::delete);
            changes.insert(ConfigResource::topic(&**topic), deletions.to_vec());
        }
        self.apply_changes(&changes).await
    }

    async fn change_brokers(
        &self,
        brokers: &[i32],
        changes: &[AlterConfig],
    ) -> Result<(), ClientError> {
        let mut all = Changes::new();
        for broker in brokers {
            all.insert(ConfigResource::broker(*broker), changes.to_vec());
        }
        self.apply_changes(&all).await
    }

    #[doc(hidden)]
    pub async fn apply_changes(&self, changes: &Changes) -> Result<(), ClientError> {
        let results = self.alter_each_config(changes).await;
        results.into_values().collect()
    }
}
