//! Keeps the producer's metadata current, without holding up the partitions whose leaders are known.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use ottla_types::ErrorCode;
use tokio::{
    sync::Notify,
    time::{Instant, sleep, timeout_at},
};

use super::{
    Shared,
    sender::{give_up, report},
};
use crate::{ClientError, Connection, clock, cluster::Topics};

/// The producer's connections to leaders, and its requests for metadata.
#[derive(Default)]
pub(super) struct Leaders {
    /// The connection that last carried batches to each leader.
    connections: Mutex<BTreeMap<i32, Arc<Connection>>>,
    /// Wakes [`follow`] when a leader has to be looked up.
    pub(super) wanted: Notify,
}

impl Leaders {
    fn connections(&self) -> MutexGuard<'_, BTreeMap<i32, Arc<Connection>>> {
        self.connections
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
    }
}

/// Remembers that `connection` carries batches to `leader`, and wakes the sender when it ends.
pub(super) fn watch(shared: &Arc<Shared>, leader: i32, connection: &Arc<Connection>) {
    let current = Arc::clone(connection);
    let previous = shared.leaders.connections().insert(leader, current);
    match previous {
        Some(previous) if Arc::ptr_eq(&previous, connection) => return,
        Some(_) => shared.accumulator.mark_leader_stale(leader),
        None => {}
    }
    let (ended, shared) = (connection.ended(), Arc::downgrade(shared));
    tokio::spawn(async move {
        ended.await;
        if let Some(shared) = shared.upgrade() {
            shared.work.notify_one();
        }
    });
}

/// Marks the partitions of each leader whose connection has ended as stale. With `acks=0`, closing the connection is
/// a broker's only way to report an error.
pub(super) fn check_connections(shared: &Shared) {
    shared.leaders.connections().retain(|leader, connection| {
        let is_open = connection.is_open();
        if !is_open {
            shared.accumulator.mark_leader_stale(*leader);
        }
        is_open
    });
}

/// Requests metadata when a leader has to be looked up, and every `metadata.max.age.ms` to discover new partitions.
/// Never returns.
pub(super) async fn follow(shared: &Shared) {
    let config = shared.cluster.config();
    let mut due = clock::after(config.metadata_max_age);
    loop {
        let is_wanted = timeout_at(due, shared.leaders.wanted.notified()).await;
        if is_wanted.is_ok() && !shared.accumulator.needs_metadata() {
            continue;
        }
        due = if refresh(shared, &shared.accumulator.topics(), false).await {
            // Only a topic with records to write may be created again.
            refresh(shared, &shared.accumulator.missing_topics(), true).await;
            clock::after(config.metadata_max_age)
        } else {
            clock::after(config.reconnect_backoff_max)
        };
        shared.work.notify_one();
        sleep(config.retry_backoff).await;
    }
}

/// Requests the metadata of `topics`. Returns whether that succeeded.
async fn refresh(shared: &Shared, topics: &[Arc<str>], auto_create: bool) -> bool {
    if topics.is_empty() {
        return true;
    }
    let asked_at = Instant::now();
    let deadline = clock::after(shared.cluster.config().request_timeout);
    let refreshed = shared
        .cluster
        .refresh(Topics::Named(topics), auto_create, deadline)
        .await;
    match &refreshed {
        Ok(metadata) => {
            shared.accumulator.refresh(metadata, asked_at);
            let denial = |topic: &str| {
                let code = metadata.topics.get(topic)?.error;
                (code == ErrorCode::TOPIC_AUTHORIZATION_FAILED)
                    .then(|| ClientError::of_topic(code, topic))
            };
            give_up(shared, shared.accumulator.refused(denial));
        }
        Err(error) if error.is_transient() => {}
        Err(error) => report(shared, error),
    }
    refreshed.is_ok()
}
