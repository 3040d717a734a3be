//! Logs and topics that change beneath the mirror.

use std::{
    fs,
    path::{Path, PathBuf},
    time::SystemTime,
};

use ottla_broker::{Broker, Topic};
use ottla_client::{
    Compression, ErrorCode, ProduceRecord, TopicPartition, admin::partitions::ElectionType,
};
use ottla_mirror_maker::{FlowSnapshot, Mirror};

use super::{
    end_of, expect, failures::use_transaction_version_1, mirror, numbers, record, until_position,
    write_batch,
};
use crate::harness::{Clusters, admin, read, recreate, stop, until, until_status, write};

#[tokio::test]
async fn deleted_records_and_recreated_topics_are_reported() {
    let clusters = Clusters::start(&[("t", 1)]);
    write(&clusters.a, "t", 0, numbers(0..5)).await;
    let running = mirror(&clusters, "");
    until_position(&running, "t", 5).await;
    stop(running).await;

    write(&clusters.a, "t", 0, numbers(5..20)).await;
    let deleted = admin(&clusters.a)
        .delete_records(&[(TopicPartition::new("t", 0), 12)])
        .await;
    assert!(deleted.values().all(Result::is_ok));
    let running = mirror(&clusters, "");
    assert_eq!(
        until_position(&running, "t", 20)
            .await
            .topic("t")
            .unwrap()
            .counts
            .lost,
        7
    );
    let mut expected = [numbers(0..5), numbers(12..20)].concat();
    expect(&clusters, "A.t", 0, &expected).await;

    // While the mirror runs.
    recreate(&clusters.a, "t").await;
    write(&clusters.a, "t", 0, numbers(100..103)).await;
    assert_eq!(
        until_position(&running, "t", 3)
            .await
            .topic("t")
            .unwrap()
            .counts
            .recreations,
        1
    );
    stop(running).await;

    // While it is down, with more records than its position.
    recreate(&clusters.a, "t").await;
    write(&clusters.a, "t", 0, numbers(103..110)).await;
    let running = mirror(&clusters, "");
    assert_eq!(
        until_position(&running, "t", 7)
            .await
            .topic("t")
            .unwrap()
            .counts
            .recreations,
        1
    );
    expected.extend(numbers(100..110));
    expect(&clusters, "A.t", 0, &expected).await;

    // A new target topic gets all records again.
    recreate(&clusters.b, "A.t").await;
    write(&clusters.a, "t", 0, numbers(110..112)).await;
    expect(&clusters, "A.t", 0, &numbers(103..112)).await;
    stop(running).await;
}

#[tokio::test]
async fn a_recreated_target_topic_gets_no_new_record_before_the_old_ones() {
    let clusters = Clusters::start(&[("t", 1), ("witness", 1)]);
    // Produce requests then name topics, as they do before Kafka 4.1, so the new topic accepts them.
    use_transaction_version_1(&admin(&clusters.b)).await;
    write(&clusters.a, "t", 0, numbers(0..5)).await;
    let running = mirror(&clusters, "");
    until_position(&running, "t", 5).await;
    stop(running).await;

    let running = mirror(&clusters, "refresh.topics.enabled = false");
    until_position(&running, "t", 5).await;
    // Meanwhile, the idle slot of `t` gets the id of the old topic.
    write(&clusters.a, "witness", 0, numbers(0..1)).await;
    until_position(&running, "witness", 1).await;
    recreate(&clusters.b, "A.t").await;
    write(&clusters.a, "t", 0, numbers(5..6)).await;
    assert_eq!(read(&clusters.b, "A.t", 0, 1).await[0].text(), "0");
    expect(&clusters, "A.t", 0, &numbers(0..6)).await;
    stop(running).await;
}

#[tokio::test]
async fn a_target_that_has_lost_records_stops_its_partition() {
    let clusters = Clusters::of(
        Broker::builder().topic("t", 1),
        Broker::builder().topic(super::POSITIONS, 1),
    );
    write(&clusters.a, "t", 0, numbers(0..5)).await;
    let producer =
        ottla_client::Producer::new(crate::harness::client(&clusters.b), Default::default());
    let position = r#"{"offset":2,"upstream":2,"downstream":70}"#;
    super::store(&producer, 0, Some(position)).await;
    let running = mirror(&clusters, "");
    let cause = "has lost the copied records from offset 0 on";
    until_stopped(&running, 0, cause).await;
    stop(running).await;

    // The loss is remembered even when the log has grown past the last copy.
    write(&clusters.b, "A.t", 0, numbers(0..80)).await;
    let running = mirror(&clusters, "");
    until_stopped(&running, 0, cause).await;
    recreate(&clusters.b, "A.t").await;
    expect(&clusters, "A.t", 0, &numbers(0..5)).await;
    stop(running).await;
}

#[tokio::test]
async fn a_loss_of_the_target_is_reported_without_new_records() {
    let target = Broker::builder().topic(super::POSITIONS, 1);
    let clusters = Clusters::of(Broker::builder().topic("t", 1), target);
    write(&clusters.a, "t", 0, numbers(0..3)).await;
    let producer =
        ottla_client::Producer::new(crate::harness::client(&clusters.b), Default::default());
    super::store(
        &producer,
        0,
        Some(r#"{"offset":2,"upstream":2,"downstream":2}"#),
    )
    .await;
    let running = mirror(&clusters, "");
    until_status(&running, "the report", |flow| {
        let mut problems = flow.problems.iter();
        problems.any(|it| {
            it.1.contains("ends at offset 0, but records were copied up to offset 2")
        })
    })
    .await;
    stop(running).await;
}

async fn until_stopped(mirror: &Mirror, index: i32, cause: &str) {
    until_status(mirror, cause, |flow| {
        let mut partitions = flow.topic("t").into_iter().flat_map(|it| &it.partitions);
        partitions
            .any(|it| it.index == index && it.stopped.as_ref().is_some_and(|it| it.contains(cause)))
    })
    .await;
}

#[tokio::test]
async fn a_repartitioned_topic_is_copied_only_to_a_new_remote_topic() {
    let clusters = Clusters::start(&[("t", 1)]);
    write(&clusters.a, "t", 0, numbers(0..4)).await;
    let running = mirror(&clusters, "");
    until_position(&running, "t", 4).await;

    // A repartition leaves a topic with a new id and this setting.
    let deleted = admin(&clusters.a).delete_topics(&["t".to_owned()]).await;
    deleted.unwrap().remove(0).result.unwrap();
    let swapped = Topic::new("t", 2).set("ottla.partitioner", "murmur2");
    clusters.a.create_topic(swapped).unwrap();
    write(&clusters.a, "t", 0, numbers(0..2)).await;
    write(&clusters.a, "t", 1, numbers(2..4)).await;
    for index in [0, 1] {
        until_stopped(&running, index, "was repartitioned").await;
    }
    assert_eq!(end_of(&clusters.b, "A.t", 1).await, 0);

    recreate(&clusters.b, "A.t").await;
    expect(&clusters, "A.t", 0, &numbers(0..2)).await;
    until("the second partition", async || {
        let described = admin(&clusters.b)
            .describe_partitions(&["A.t".into()])
            .await;
        described.ok()?.partition("A.t", 1).map(drop)
    })
    .await;
    expect(&clusters, "A.t", 1, &numbers(2..4)).await;
    stop(running).await;
}

#[tokio::test]
async fn a_repartitioned_remote_topic_gets_no_second_copy() {
    let remote = Topic::new("A.t", 2).set("ottla.partitioner", "murmur2");
    let target = Broker::builder()
        .topic(super::POSITIONS, 1)
        .topic_with(remote);
    let clusters = Clusters::of(Broker::builder().topic("t", 1), target);
    write(&clusters.a, "t", 0, numbers(0..5)).await;
    let producer =
        ottla_client::Producer::new(crate::harness::client(&clusters.b), Default::default());
    let old = ottla_client::Uuid::from_entropy([7; 16]).unwrap();
    let position =
        format!(r#"{{"offset":2,"target_topic_id":"{old}","upstream":2,"downstream":2}}"#);
    super::store(&producer, 0, Some(&position)).await;
    let running = mirror(&clusters, "");
    until_stopped(&running, 0, "A.t-0 on B was repartitioned").await;
    assert_eq!(end_of(&clusters.b, "A.t", 0).await, 0);
    stop(running).await;
}

/// The files below `directory`.
fn files(directory: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(directory)
        .unwrap()
        .map(|it| it.unwrap().path());
    let below = |path: PathBuf| {
        if path.is_dir() {
            files(&path)
        } else {
            vec![path]
        }
    };
    entries.flat_map(below).collect()
}

#[tokio::test]
async fn records_that_the_source_has_lost_are_counted_and_compacted_ones_are_not() {
    let topics = [
        ("plain", "delete"),
        ("keyed", "compact"),
        ("cleaned", "compact"),
    ];
    let source = topics
        .iter()
        .fold(Broker::builder(), |builder, (name, policy)| {
            builder.topic_with(
                Topic::new(*name, 1)
                    .set("cleanup.policy", policy)
                    .set("segment.ms", 1),
            )
        });
    let mut clusters = Clusters::of(source, Broker::builder());
    for (topic, _) in topics {
        for (age, keys) in [(3, ["a", "b"]), (2, ["c", "d"]), (1, ["e", "f"])] {
            let keys = if topic == "cleaned" { ["a", "b"] } else { keys };
            // The timestamps give each batch a segment of its own.
            let timestamp = Some(now_ms() - age * 60_000);
            let records = keys.map(|key| ProduceRecord {
                timestamp,
                ..record(topic, key)
            });
            write_batch(&clusters.a, Compression::None, &records).await;
        }
    }
    clusters.a.run_compaction("cleaned").unwrap();
    clusters.a.stop_node(1).unwrap();
    let is_lost = |path: &PathBuf| {
        ["plain", "keyed"]
            .iter()
            .any(|it| path.ends_with(format!("{it}-0/{:020}.log", 2)))
    };
    let lost = Vec::from_iter(files(clusters.a.directory()).into_iter().filter(is_lost));
    assert_eq!(lost.len(), 2);
    lost.iter().for_each(|it| fs::remove_file(it).unwrap());
    clusters.a.start_node(1).unwrap();

    let running = mirror(&clusters, "");
    until_position(&running, "cleaned", 6).await;
    let count = |flow: &FlowSnapshot, topic| flow.topic(topic).map(|it| it.counts.lost);
    let flow = until_status(&running, "the losses", |flow| {
        ["plain", "keyed"].map(|it| count(flow, it)) == [Some(2); 2]
    })
    .await;
    assert_eq!(count(&flow, "cleaned"), Some(0));
    stop(running).await;
}

#[expect(
    clippy::disallowed_methods,
    reason = "records have wall-clock timestamps"
)]
fn now_ms() -> i64 {
    let elapsed = SystemTime::now().duration_since(SystemTime::UNIX_EPOCH);
    elapsed.unwrap().as_millis().try_into().unwrap()
}

#[tokio::test]
async fn a_position_beyond_the_end_restarts_the_partition() {
    let clusters = Clusters::of(
        Broker::builder().topic("t", 1),
        Broker::builder().topic(super::POSITIONS, 1),
    );
    write(&clusters.a, "t", 0, numbers(0..3)).await;
    let producer =
        ottla_client::Producer::new(crate::harness::client(&clusters.b), Default::default());
    super::store(&producer, 0, Some(r#"{"offset":70}"#)).await;
    let running = mirror(&clusters, "");
    assert_eq!(
        until_position(&running, "t", 3)
            .await
            .topic("t")
            .unwrap()
            .counts
            .recreations,
        1
    );
    expect(&clusters, "A.t", 0, &numbers(0..3)).await;
    stop(running).await;
}

#[tokio::test]
async fn the_records_after_a_truncation_are_not_skipped() {
    let topic = Topic::new("t", 1)
        .replication_factor(2)
        .set("min.insync.replicas", 1);
    let mut clusters = Clusters::of(
        Broker::builder().nodes(5).topic_with(topic),
        Broker::builder(),
    );
    let source = admin(&clusters.a);
    let metadata = source.describe_partitions(&["t".into()]).await.unwrap();
    let known = metadata.partition("t", 0).unwrap();
    let (leader, follower) = (
        known.leader,
        *known
            .replicas
            .iter()
            .find(|it| **it != known.leader)
            .unwrap(),
    );
    write(&clusters.a, "t", 0, numbers(0..4)).await;
    clusters.a.stop_node(follower).unwrap();
    write(&clusters.a, "t", 0, numbers(4..8)).await;
    let running = mirror(&clusters, "");
    until_position(&running, "t", 8).await;
    stop(running).await;

    clusters.a.stop_node(leader).unwrap();
    clusters.a.start_node(follower).unwrap();
    let partition = [TopicPartition::new("t", 0)];
    until("an unclean election", async || {
        let result = source
            .elect_leaders(ElectionType::Unclean, Some(&partition))
            .await
            .ok()?;
        let code = result[&partition[0]]
            .as_ref()
            .err()
            .and_then(|it| it.code());
        matches!(code, None | Some(ErrorCode::ELECTION_NOT_NEEDED)).then_some(())
    })
    .await;
    write(&clusters.a, "t", 0, numbers(8..20)).await;
    assert_eq!(end_of(&clusters.a, "t", 0).await, 16);
    let running = mirror(&clusters, "");
    let is_done = |flow: &FlowSnapshot| flow.topic("t").is_some_and(|it| it.counts.records >= 8);
    until_status(&running, "the new records", is_done).await;
    expect(&clusters, "A.t", 0, &numbers(0..20)).await;
    stop(running).await;
}
