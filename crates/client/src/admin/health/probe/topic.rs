//! The probe's topic, in which each probed broker must lead a partition.

use std::{
    collections::BTreeMap,
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

use ottla_types::ErrorCode;

use super::{TOPIC, not_yet, partitions_of, repeat};
use crate::{Admin, ClientError, NewTopic, TopicResult, admin::health::observations::Observations};

/// The most replicas of a partition. With several, and an ISR of one, the topic never keeps a broker from stopping.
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
    let (leaders, reason) = match arranged {
        Ok(leaders) => (leaders, cordoned),
        // The topic may still serve for some of the brokers.
        Err(error) => (leaders(admin).await.unwrap_or_default(), error),
    };
    let outcome = |id| {
        (
            id,
            if leaders.contains(&id) {
                Ok(())
            } else {
                Err(reason.clone())
            },
        )
    };
    brokers.into_iter().map(outcome).collect()
}

/// The leader of each partition. The list is empty if the topic does not exist.
async fn leaders(admin: &Admin) -> Result<Vec<i32>, ClientError> {
    match partitions_of(admin, TOPIC).await {
        Err(error) if error.code() == Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION) => Ok(Vec::new()),
        result => Ok(result?.iter().map(|it| it.leader).collect()),
    }
}

/// Returns the leaders if all `hosts` are among them. Otherwise replaces the topic, but only once.
async fn arrange(
    admin: &Admin,
    hosts: &[i32],
    is_replaced: &AtomicBool,
) -> Result<Vec<i32>, ClientError> {
    let leaders = leaders(admin).await?;
    if hosts.iter().all(|id| leaders.contains(id)) {
        return Ok(leaders);
    }
    if !leaders.is_empty() && !is_replaced.load(Ordering::Relaxed) {
        check(
            admin.delete_topics(&[TOPIC.to_owned()]).await?,
            ErrorCode::UNKNOWN_TOPIC_OR_PARTITION,
        )?;
    }
    is_replaced.store(true, Ordering::Relaxed);
    let replicas = |first| {
        hosts
            .iter()
            .copied()
            .cycle()
            .skip(first)
            .take(hosts.len().min(MAX_REPLICAS))
            .collect()
    };
    let topic =
        NewTopic::new(TOPIC).assignments((0..).zip((0..hosts.len()).map(replicas)).collect());
    let topic = SETTINGS
        .iter()
        .fold(topic, |topic, (key, value)| topic.config(*key, *value));
    check(
        admin.create_topics(&[topic]).await?,
        ErrorCode::TOPIC_ALREADY_EXISTS,
    )?;
    Err(not_yet(
        "The broker has not become the leader of its partition.",
    ))
}

/// Fails with any error but `harmless`, which means that another probe was faster.
fn check(results: Vec<TopicResult>, harmless: ErrorCode) -> Result<(), ClientError> {
    let mut errors = results.into_iter().filter_map(|it| it.result.err());
    errors
        .find(|it| it.code() != Some(harmless))
        .map_or(Ok(()), Err)
}
