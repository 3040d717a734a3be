//! A remote topic that was restored from a backup.

use ottla_broker::{Broker, Topic};
use ottla_client::{ConfigResource, Producer, ProducerConfig, Uuid};

use super::{POSITIONS, end_of, expect, mirror, numbers, set, store};
use crate::harness::{Clusters, admin, client, stop, until, until_status, write};

/// Clusters whose `A.t` has `counts` of the five records of each partition of `t`. All positions follow the third record.
async fn restored(counts: &[usize]) -> Clusters {
    let old = Uuid::from_entropy([7; 16]).unwrap();
    let partitions = i32::try_from(counts.len()).unwrap();
    let copy = Topic::new("A.t", partitions).set("retention.ms", "-1").set(
        "ottla.restore.source",
        format!("version=1 topic={old} retention.ms="),
    );
    let clusters = Clusters::of(
        Broker::builder().topic("t", partitions),
        Broker::builder().topic(POSITIONS, 1).topic_with(copy),
    );
    let producer = Producer::new(client(&clusters.b), ProducerConfig::default());
    let position =
        format!(r#"{{"offset":2,"target_topic_id":"{old}","upstream":2,"downstream":2}}"#);
    for (index, count) in (0..).zip(counts) {
        write(&clusters.a, "t", index, numbers(0..5)).await;
        write(&clusters.b, "A.t", index, numbers(0..*count)).await;
        store(&producer, index, Some(&position)).await;
    }
    clusters
}

#[tokio::test]
async fn a_restored_partition_gets_neither_duplicates_nor_gaps() {
    let clusters = restored(&[3, 0, 2, 4, 3, 0]).await;
    let producer = Producer::new(client(&clusters.b), ProducerConfig::default());
    for index in [4, 5] {
        store(&producer, index, None).await;
    }
    let running = mirror(&clusters, "");
    for index in [0, 1, 5] {
        expect(&clusters, "A.t", index, &numbers(0..5)).await;
    }
    for (index, end, cause) in [
        (2, 2, "lacks records before"),
        (3, 4, "has records after"),
        (4, 3, "no stored position"),
    ] {
        until_status(&running, cause, |it| format!("{it:?}").contains(cause)).await;
        assert_eq!(end_of(&clusters.b, "A.t", index).await, end);
    }
    stop(running).await;

    store(&producer, 2, Some(r#"{"offset":1}"#)).await;
    let running = mirror(&clusters, "");
    expect(&clusters, "A.t", 2, &numbers(0..5)).await;
    stop(running).await;
}

#[tokio::test]
async fn copying_waits_for_a_restore_and_leaves_its_retention_off() {
    let clusters = restored(&[3]).await;
    set(&clusters.a, "t", "segment.ms", "7654321").await;
    set(&clusters.b, "A.t", "ottla.restore.in.progress", "true").await;
    let running = mirror(&clusters, "sync.topic.configs.enabled = true");
    until_status(&running, "the wait", |it| {
        format!("{it:?}").contains("is being restored")
    })
    .await;
    set(&clusters.b, "A.t", "ottla.restore.in.progress", "false").await;
    expect(&clusters, "A.t", 0, &numbers(0..5)).await;

    let (admin, topic) = (admin(&clusters.b), [ConfigResource::topic("A.t")]);
    let value = async |key| {
        admin
            .describe_config_keys(&topic, &[key])
            .await
            .pop()?
            .ok()?
            .pop()?
            .value
    };
    until("the sync", async || {
        value("segment.ms").await.filter(|it| it == "7654321")
    })
    .await;
    assert_eq!(value("retention.ms").await.as_deref(), Some("-1"));
    stop(running).await;
}
