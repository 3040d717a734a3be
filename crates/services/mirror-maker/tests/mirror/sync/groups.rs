//! Checkpoints, and the offsets of groups on the target.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

use ottla_broker::EmbeddedCluster;
use ottla_client::{
    Consumer, ConsumerConfig, ProduceRecord, Producer, ProducerConfig, Subscription,
    TopicPartition, admin::groups::CommittedOffset,
};

use crate::harness::{
    Clusters, admin, client, read, recreate, stop, until, until_topic_exists, write,
};

const CHECKPOINTS: &str = "A.checkpoints.internal";

async fn commit(cluster: &EmbeddedCluster, group: &str, topic: &str, offset: i64) {
    let mut committed = CommittedOffset::new(offset);
    committed.metadata = "m".into();
    let offsets = BTreeMap::from([(TopicPartition::new(topic, 0), committed)]);
    let results = admin(cluster).alter_group_offsets(group, &offsets).await;
    results.unwrap().into_values().for_each(Result::unwrap);
}

async fn committed(cluster: &EmbeddedCluster, group: &str) -> Option<CommittedOffset> {
    let mut results = admin(cluster).group_offsets(&[group.to_owned()]).await;
    Some(results.remove(group)?.ok()?.pop()?.1)
}

/// The upstream and downstream offsets of all checkpoints of a group for `A.orders-0`.
async fn checkpoints(cluster: &EmbeddedCluster, group: &str) -> Vec<(i64, i64)> {
    let length = [0, u8::try_from(group.len()).unwrap()];
    let key = [&length, group.as_bytes(), b"\0\x08A.orders\0\0\0\0"].concat();
    let records = read(cluster, CHECKPOINTS, 0, 1).await.into_iter();
    let values = records
        .filter(|it| it.key.as_ref() == Some(&key))
        .filter_map(|it| it.value);
    let number = |bytes: &[u8]| i64::from_be_bytes(bytes.try_into().unwrap());
    values
        .map(|it| (number(&it[2..10]), number(&it[10..18])))
        .collect()
}

async fn until_checkpoint(cluster: &EmbeddedCluster, group: &str, expected: (i64, i64)) {
    until(
        &format!("the checkpoint {expected:?} of {group}"),
        async || (checkpoints(cluster, group).await.last() == Some(&expected)).then_some(()),
    )
    .await;
}

async fn until_committed(cluster: &EmbeddedCluster, group: &str, offset: i64) {
    until(&format!("the offset {offset} of {group}"), async || {
        let committed = committed(cluster, group).await?;
        (committed.offset == offset && committed.metadata == "m").then_some(())
    })
    .await;
}

/// Copies 300 records, and returns the offsets of the copies. The target starts with 7 records of its own.
async fn copy_records(clusters: &Clusters) -> Vec<i64> {
    write(&clusters.a, "orders", 0, (0..300).map(|it| it.to_string())).await;
    let copies = read(&clusters.b, "A.orders", 0, 307).await;
    copies[7..].iter().map(|it| it.offset).collect()
}

async fn clusters() -> Clusters {
    let cluster = |topic| ottla_broker::Broker::builder().topic(topic, 1);
    let clusters = Clusters::of(cluster("orders"), cluster("A.orders"));
    write(&clusters.b, "A.orders", 0, ["older"; 7]).await;
    clusters
}

#[tokio::test(flavor = "multi_thread")]
async fn a_group_that_fails_over_skips_nothing() {
    let mut clusters = clusters().await;
    let mirror = clusters.mirror("A->B.enabled = true\nsync.group.offsets.enabled = true");
    let copies = copy_records(&clusters).await;
    for (group, offset) in [("console-consumer-1", 300), ("behind", 150), ("done", 300)] {
        commit(&clusters.a, group, "orders", offset).await;
    }
    let b = &clusters.b;
    until_committed(b, "done", copies[299] + 1).await;
    until("a translation of 150", async || {
        committed(b, "behind")
            .await
            .filter(|it| it.offset > copies[0])
    })
    .await;

    clusters.a.kill_node(1).unwrap();
    drop(mirror);
    let resumed = committed(b, "behind").await.unwrap().offset;
    assert!(resumed <= copies[150], "{resumed}");
    assert_eq!(checkpoints(b, "console-consumer-1").await, []);
    assert_eq!(committed(b, "console-consumer-1").await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn offsets_on_the_target_never_go_back_or_disturb_members() {
    let clusters = clusters().await;
    let (a, b) = (&clusters.a, &clusters.b);
    let mirror = clusters.mirror("A->B.enabled = true\nsync.group.offsets.enabled = true");
    let copies = copy_records(&clusters).await;
    let end = copies[299] + 1;

    let config = ConsumerConfig {
        group_id: Some("active".into()),
        auto_commit: None,
        ..ConsumerConfig::default()
    };
    let mut member = Consumer::new(client(b), config);
    member.subscribe(Subscription::Topics(vec!["A.orders".into()]));
    while member.assignment().next().is_none() {
        member.poll(Duration::from_millis(50)).await.unwrap();
    }
    commit(b, "ahead", "A.orders", end).await;
    for (group, offset) in [("active", 300), ("ahead", 0), ("witness", 300)] {
        commit(a, group, "orders", offset).await;
    }
    until_committed(b, "witness", end).await;
    until_checkpoint(b, "ahead", (0, copies[0])).await;
    assert_eq!(committed(b, "ahead").await.unwrap().offset, end);
    assert_eq!(committed(b, "active").await, None);
    let problems = mirror.status().flow("A", "B").unwrap().problems.clone();
    assert!(
        !problems.iter().any(|it| it.0.ends_with("active")),
        "{problems:?}"
    );

    member.close().await;
    until_committed(b, "active", end).await;
    stop(mirror).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn checkpoints_follow_a_rewind_and_are_not_repeated_after_a_restart() {
    let clusters = clusters().await;
    let (a, b) = (&clusters.a, &clusters.b);
    let mirror = clusters.mirror("A->B.enabled = true");
    let copies = copy_records(&clusters).await;
    let end = (300, copies[299] + 1);
    for group in ["idle", "rewinding"] {
        commit(a, group, "orders", 300).await;
    }
    for group in ["idle", "rewinding"] {
        until_checkpoint(b, group, end).await;
    }
    stop(mirror).await;

    for (cluster, topic) in [(a, "mm2-offset-syncs.B.internal"), (b, CHECKPOINTS)] {
        until_topic_exists(cluster, topic).await;
        let producer = Producer::new(client(cluster), ProducerConfig::default());
        let unreadable = ProduceRecord {
            topic,
            key: Some(b"not a"),
            value: Some(b"record"),
            ..ProduceRecord::default()
        };
        producer
            .send(&unreadable)
            .await
            .unwrap()
            .wait()
            .await
            .unwrap();
    }
    let before = checkpoints(b, "idle").await;
    commit(a, "rewinding", "orders", 0).await;
    let mirror = clusters.mirror("A->B.enabled = true");
    until_checkpoint(b, "rewinding", (0, copies[0])).await;
    stop(mirror).await;
    assert_eq!(checkpoints(b, "idle").await, before);
    assert_eq!(committed(b, "idle").await, None);
}

#[tokio::test(flavor = "multi_thread")]
async fn offsets_for_a_deleted_topic_are_not_committed_for_its_successor() {
    let clusters = Clusters::start(&[("orders", 1), ("witness", 1)]);
    let (a, b) = (&clusters.a, &clusters.b);
    let mirror = clusters.mirror("A->B.enabled = true");
    for topic in ["orders", "witness"] {
        write(a, topic, 0, ["read"; 3]).await;
        read(b, &format!("A.{topic}"), 0, 3).await;
    }
    until("the offset syncs", async || {
        let syncs = read(a, "mm2-offset-syncs.B.internal", 0, 1).await;
        let keys: BTreeSet<_> = syncs.into_iter().filter_map(|it| it.key).collect();
        let has = |name: &[u8]| keys.iter().any(|key| key[2..].starts_with(name));
        (has(b"orders") && has(b"witness")).then_some(())
    })
    .await;
    stop(mirror).await;
    for topic in ["orders", "witness"] {
        commit(a, "g", topic, 3).await;
    }

    // The first round of checkpoints is the only one.
    let mirror = clusters.mirror(
        "A->B.enabled = true
         sync.group.offsets.enabled = true
         emit.checkpoints.interval.seconds = 100000
         B.session.timeout.ms = 600000",
    );
    let (target, group) = (admin(b), ["g".to_owned()]);
    let topics = async || {
        let offsets = target.group_offsets(&group).await.remove("g")?.ok()?;
        let topics = offsets.iter().map(|it| it.0.topic.to_string());
        Some(topics.collect::<Vec<_>>()).filter(|it| !it.is_empty())
    };
    assert_eq!(until("the offsets", &topics).await.len(), 2);
    recreate(b, "A.orders").await;
    target
        .delete_groups(&group)
        .await
        .remove("g")
        .unwrap()
        .unwrap();
    assert_eq!(until("the next commit", &topics).await, ["A.witness"]);
    stop(mirror).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn offset_syncs_for_a_deleted_topic_are_not_used_for_its_successor() {
    let clusters = clusters().await;
    let (a, b) = (&clusters.a, &clusters.b);
    let mirror = clusters.mirror("A->B.enabled = true");
    let copies = copy_records(&clusters).await;
    commit(a, "g", "orders", 300).await;
    until_checkpoint(b, "g", (300, copies[299] + 1)).await;
    stop(mirror).await;

    // The new topic grows past the end of the old one without a sync, as after a crash.
    recreate(b, "A.orders").await;
    let mirror = clusters.mirror(
        "A->B.enabled = true
         emit.checkpoints.enabled = false
         emit.offset-syncs.enabled = false",
    );
    write(a, "orders", 0, ["unread"; 100]).await;
    let first_unread = read(b, "A.orders", 0, 400).await[300].offset;
    stop(mirror).await;

    let mirror = clusters.mirror("A->B.enabled = true\nsync.group.offsets.enabled = true");
    let resumed = until("the offset of g", async || committed(b, "g").await).await;
    stop(mirror).await;
    assert!(resumed.offset <= first_unread, "{resumed:?}");
    assert_eq!(checkpoints(b, "g").await.pop(), Some((300, resumed.offset)));
}
