//! The lag is not 0 while the target lacks records of the source.

use ottla_broker::{Broker, Topic};
use ottla_client::{NewPartitions, NewTopic, Producer, ProducerConfig, TransactionConfig};
use ottla_mirror_maker::Mirror;

use super::{mirror, numbers, record, refusals::until_stopped, until_position};
use crate::{
    harness::{Clusters, admin, client, recreate, stop, until, until_status, write},
    logged,
};

/// The value of the series `ottla_mirror_NAME` of the flow, whose labels end with `labels`.
fn metric(mirror: &Mirror, name: &str, labels: &str) -> Option<u64> {
    let series = format!(r#"ottla_mirror_{name}{{source="A",target="B"{labels}}} "#);
    let page = mirror.monitor().metrics();
    page.lines()
        .find_map(|it| Some(it.strip_prefix(&series)?.parse().unwrap()))
}

fn lag(mirror: &Mirror, topic: &str, index: i32) -> Option<u64> {
    metric(
        mirror,
        "lag",
        &format!(r#",topic="{topic}",partition="{index}""#),
    )
}

async fn until_lag(mirror: &Mirror, topic: &str, index: i32, expected: Option<u64>) {
    let holds = async || (lag(mirror, topic, index) == expected).then_some(());
    until(&format!("the lag {expected:?} in {topic}-{index}"), holds).await;
}

async fn until_flow_lag(mirror: &Mirror, expected: Option<u64>) {
    let holds = async || (metric(mirror, "flow_lag", "") == expected).then_some(());
    until(&format!("the lag {expected:?} of the flow"), holds).await;
}

#[tokio::test]
async fn records_behind_an_open_transaction_count() {
    let clusters = Clusters::start(&[("t", 1)]);
    write(&clusters.a, "t", 0, numbers(0..10)).await;
    let mut transactions = TransactionConfig::new("app");
    transactions.timeout = std::time::Duration::from_secs(900);
    let producer =
        Producer::transactional(client(&clusters.a), ProducerConfig::default(), transactions)
            .unwrap();
    producer.init_transactions().await.unwrap();
    producer.begin_transaction().unwrap();
    producer.send(&record("t", "open")).await.unwrap();
    producer.flush().await;
    write(&clusters.a, "t", 0, numbers(10..110)).await;

    // Heartbeats never stop, and do not count.
    let running = mirror(&clusters, "emit.heartbeats.enabled = true");
    until_position(&running, "t", 10).await;
    assert_eq!(lag(&running, "t", 0), Some(101));
    until_flow_lag(&running, Some(101)).await;
    let blocked = || metric(&running, "blocked_partitions", r#",topic="t""#);
    until("the cause", async || blocked().filter(|it| *it == 1)).await;

    producer.abort_transaction().await.unwrap();
    until_flow_lag(&running, Some(0)).await;
    assert_eq!(blocked(), Some(0));
    stop(running).await;
}

#[tokio::test]
async fn a_topic_that_is_only_named_like_heartbeats_counts() {
    let topics = ["heartbeats", "A.heartbeats", "devices.heartbeats"];
    let clusters = Clusters::start(&topics.map(|it| (it, 1)));
    let mut transactions = TransactionConfig::new("app");
    transactions.timeout = std::time::Duration::from_secs(900);
    let producer =
        Producer::transactional(client(&clusters.a), ProducerConfig::default(), transactions)
            .unwrap();
    producer.init_transactions().await.unwrap();
    producer.begin_transaction().unwrap();
    for topic in topics {
        producer.send(&record(topic, "open")).await.unwrap();
    }
    producer.flush().await;

    let running = mirror(&clusters, "");
    for topic in topics {
        until_lag(&running, topic, 0, Some(1)).await;
    }
    until_flow_lag(&running, Some(1)).await;
    stop(running).await;
}

#[tokio::test]
async fn the_lag_is_unknown_while_the_source_is_unreachable() {
    let mut clusters = Clusters::start(&[("t", 1)]);
    write(&clusters.a, "t", 0, numbers(0..3)).await;
    let running = mirror(&clusters, "");
    until_flow_lag(&running, Some(0)).await;
    clusters.a.kill_node(1).unwrap();
    until_lag(&running, "t", 0, None).await;
    until_flow_lag(&running, None).await;
    clusters.a.start_node(1).unwrap();
    until_lag(&running, "t", 0, Some(0)).await;
    until_flow_lag(&running, Some(0)).await;
    stop(running).await;
}

#[tokio::test]
async fn one_offline_partition_makes_the_lag_of_the_flow_unknown() {
    let topic = Topic::new("t", 3).replication_factor(1);
    let mut clusters = Clusters::of(
        Broker::builder().nodes(3).topic_with(topic),
        Broker::builder(),
    );
    let running = mirror(&clusters, "offset-syncs.topic.location = target");
    until_flow_lag(&running, Some(0)).await;
    until_lag(&running, "t", 0, Some(0)).await;
    let metadata = admin(&clusters.a)
        .describe_partitions(&["t".into()])
        .await
        .unwrap();
    clusters
        .a
        .stop_node(metadata.partition("t", 0).unwrap().leader)
        .unwrap();

    until_lag(&running, "t", 0, None).await;
    until_status(&running, "the cause", |flow| {
        flow.problems
            .iter()
            .any(|it| it.1 == "t-0 has no leader on A")
    })
    .await;
    assert_eq!(metric(&running, "flow_lag", ""), None);
    until_lag(&running, "t", 1, Some(0)).await;
    stop(running).await;
}

#[tokio::test]
async fn topics_and_partitions_that_are_not_discovered_yet_count() {
    logged::start();
    let clusters = Clusters::start(&[("t", 1)]);
    let running = mirror(&clusters, "refresh.topics.interval.seconds = 3600");
    until_flow_lag(&running, Some(0)).await;

    let source = admin(&clusters.a);
    let created = source
        .create_topics(&[NewTopic::new("late").partitions(1)])
        .await;
    created.unwrap().remove(0).result.unwrap();
    // An empty topic has to exist on the target too.
    until_flow_lag(&running, None).await;
    let grown = NewPartitions {
        topic: "t".into(),
        total: 2,
        assignments: None,
    };
    source.create_partitions(&[grown]).await.unwrap();
    write(&clusters.a, "late", 0, numbers(0..3)).await;
    write(&clusters.a, "t", 1, numbers(0..4)).await;
    until_flow_lag(&running, Some(7)).await;
    assert_eq!(
        [lag(&running, "late", 0), lag(&running, "t", 1)],
        [Some(3), Some(4)]
    );
    until("the warning", async || {
        logged::with("late-0 is not being copied").pop()
    })
    .await;
    stop(running).await;
}

#[tokio::test]
async fn a_topic_whose_copy_cannot_be_created_counts() {
    let clusters = Clusters::start(&[("t", 1)]);
    write(&clusters.a, "t", 0, numbers(0..3)).await;
    let running = mirror(&clusters, "replication.factor = 2");
    until_flow_lag(&running, Some(3)).await;
    until_lag(&running, "t", 0, Some(3)).await;
    stop(running).await;
}

#[tokio::test]
async fn the_records_of_a_deleted_copy_count_again() {
    let clusters = Clusters::start(&[("t", 1)]);
    write(&clusters.a, "t", 0, numbers(0..3)).await;
    // The slot is idle, and does not look at the target again.
    let running = mirror(&clusters, "refresh.topics.enabled = false");
    until_flow_lag(&running, Some(0)).await;
    recreate(&clusters.b, "A.t").await;
    until_flow_lag(&running, Some(3)).await;
    assert_eq!(lag(&running, "t", 0), Some(3));
    stop(running).await;
}

#[tokio::test]
async fn records_count_while_the_target_is_down() {
    let mut clusters = Clusters::start(&[("t", 1)]);
    write(&clusters.a, "t", 0, numbers(0..3)).await;
    let running = mirror(
        &clusters,
        "B.session.timeout.ms = 600000\nB.rebalance.timeout.ms = 600000",
    );
    until_flow_lag(&running, Some(0)).await;
    clusters.b.kill_node(1).unwrap();
    write(&clusters.a, "t", 0, numbers(3..8)).await;
    until_lag(&running, "t", 0, Some(5)).await;
    until_flow_lag(&running, None).await;
}

#[tokio::test]
async fn each_process_counts_the_stopped_partition_of_another() {
    let strict = Topic::new("A.t", 1).set("max.message.bytes", 1000);
    let clusters = Clusters::of(
        Broker::builder().topic("t", 1),
        Broker::builder().topic_with(strict),
    );
    write(&clusters.a, "t", 0, ["x".repeat(2000)]).await;
    let first = mirror(&clusters, "");
    until_stopped(&first, "t").await;
    let second = mirror(&clusters, "");
    write(&clusters.a, "t", 0, numbers(0..4)).await;
    for running in [&first, &second] {
        until_status(running, "half of the slots", |it| it.slots == 8).await;
        until_flow_lag(running, Some(5)).await;
    }
    super::set(&clusters.b, "A.t", "max.message.bytes", "100000").await;
    for running in [&first, &second] {
        until_flow_lag(running, Some(0)).await;
    }
    stop(first).await;
    stop(second).await;
}

#[tokio::test]
async fn the_alert_rules_use_metrics_that_the_mirror_serves() {
    let clusters = Clusters::start(&[("t", 1)]);
    let running = mirror(&clusters, "");
    until_flow_lag(&running, Some(0)).await;
    until_lag(&running, "t", 0, Some(0)).await;
    let page = running.monitor().metrics();
    let rules = include_str!("../../../../../../packaging/monitoring/mirror-alerts.yml");
    let words = rules.split(|it: char| !it.is_ascii_alphanumeric() && it != '_');
    let names: Vec<_> = words.filter(|it| it.starts_with("ottla_mirror_")).collect();
    assert!(names.contains(&"ottla_mirror_flow_lag"));
    for name in names {
        assert!(page.contains(&format!("\n{name}{{")), "{name}");
    }
    stop(running).await;
}
