//! Leaders, retention, compaction and resets on request.

use std::{net::TcpListener, ops::ControlFlow, time::Duration};

use ottla_broker::{Broker, EmbeddedCluster, Topic};
use ottla_client::{
    AutoOffsetReset, Consumer, ConsumerConfig, Decompressor, ProduceRecord, Producer,
    ProducerConfig, TopicPartition,
};

use super::client::{TOPIC, block_on, connector, produce, round_trip};

/// Writes `key=value` words. An empty value is a tombstone.
async fn write(kafka: &EmbeddedCluster, words: &str, timestamp: Option<i64>) {
    let client = connector(kafka.bootstrap_servers());
    let producer = Producer::new(client, ProducerConfig::default());
    for (key, value) in words.split(' ').filter_map(|it| it.split_once('=')) {
        let record = ProduceRecord {
            topic: TOPIC,
            key: Some(key.as_bytes()),
            value: Some(value.as_bytes()).filter(|it| !it.is_empty()),
            timestamp,
            ..ProduceRecord::default()
        };
        producer.send(&record).await.unwrap().wait().await.unwrap();
    }
    producer.close().await;
}

/// The records of the topic as `key=value` words, up to the word `last`.
pub(super) async fn read(kafka: &EmbeddedCluster, last: &str) -> String {
    let config = ConsumerConfig {
        auto_offset_reset: AutoOffsetReset::Earliest,
        fetch_max_wait: Duration::from_millis(10),
        ..ConsumerConfig::default()
    };
    let mut consumer = Consumer::new(connector(kafka.bootstrap_servers()), config);
    consumer.assign([TopicPartition::new(TOPIC, 0)]);
    let (mut words, mut decompressor) = (Vec::<String>::new(), Decompressor::new());
    let text = |bytes: Option<&[u8]>| String::from_utf8(bytes.unwrap_or_default().into()).unwrap();
    while words.last().is_none_or(|it| it != last) {
        let polled = consumer.poll(Duration::from_secs(60)).await.unwrap();
        assert!(!polled.is_empty(), "no records after {words:?}");
        for batches in polled {
            let read = batches.for_each(&mut decompressor, |it| {
                words.push(format!("{}={}", text(it.record.key), text(it.record.value)));
                ControlFlow::Continue(())
            });
            read.unwrap();
        }
    }
    consumer.close().await;
    words.join(" ")
}

#[test]
fn compaction_runs_at_once_on_every_replica() {
    for nodes in [1, 3] {
        let topic = Topic::new(TOPIC, 1)
            .set("cleanup.policy", "compact")
            .set("delete.retention.ms", 0);
        let builder = Broker::builder().nodes(nodes).topic_with(topic);
        let kafka = builder.start().unwrap();
        block_on(write(&kafka, "a=1 b=1 a=2 b= c=1", None));
        kafka.run_compaction(TOPIC).unwrap();
        let first = block_on(read(&kafka, "c=1"));
        assert!(["a=2 b= c=1", "a=2 c=1"].contains(&&*first), "{first}");
        kafka.run_compaction(TOPIC).unwrap();
        for node in 1..=nodes {
            assert_eq!(kafka.move_leader(TOPIC, 0, Some(node)).unwrap(), node);
            assert_eq!(block_on(read(&kafka, "c=1")), "a=2 c=1", "node {node}");
        }
        let error = kafka.run_retention(TOPIC).unwrap_err().to_string();
        assert!(error.contains("does not include delete"), "{error}");
    }
}

#[test]
fn retention_deletes_only_what_is_due() {
    let topic = Topic::new(TOPIC, 1).set("retention.ms", 3_600_000);
    let kafka = (Broker::builder().nodes(3).topic_with(topic).start()).unwrap();
    block_on(write(&kafka, "old=1 old=2", Some(1)));
    kafka.run_retention(TOPIC).unwrap();
    block_on(write(&kafka, "new=1", None));
    kafka.run_retention(TOPIC).unwrap();
    for _ in 0..2 {
        assert_eq!(block_on(read(&kafka, "new=1")), "new=1");
        kafka.move_leader(TOPIC, 0, None).unwrap();
    }
}

#[test]
fn a_leader_moves_only_to_a_running_replica() {
    let mut kafka = Broker::builder().nodes(3).start().unwrap();
    kafka.create_topic(Topic::new(TOPIC, 1)).unwrap();
    let error = kafka.create_topic(Topic::new(TOPIC, 2)).unwrap_err();
    assert_eq!(error.to_string(), r#"the topic "orders" exists"#);
    let first = kafka.leader(TOPIC, 0).unwrap().unwrap();
    let second = kafka.move_leader(TOPIC, 0, None).unwrap();
    assert_ne!(first, second);
    assert_eq!(kafka.leader(TOPIC, 0).unwrap(), Some(second));
    kafka.kill_node(first).unwrap();
    let error = kafka.move_leader(TOPIC, 0, Some(first)).unwrap_err();
    assert!(error.to_string().ends_with("it is stopped"), "{error}");
    let error = kafka.move_leader(TOPIC, 0, Some(4)).unwrap_err();
    assert!(error.to_string().ends_with("not one of its replicas"));
    assert_eq!(
        kafka.move_leader(TOPIC, 0, None).unwrap(),
        6 - first - second
    );
    kafka.start_node(first).unwrap();
    assert_eq!(kafka.move_leader(TOPIC, 0, Some(first)).unwrap(), first);
    block_on(round_trip(&connector(kafka.bootstrap_servers()), "a"));
    assert!(kafka.leader(TOPIC, 1).is_err() && kafka.leader("other", 0).is_err());
}

#[test]
fn a_reset_empties_the_cluster_and_continues_the_producer_ids() {
    let mut kafka = Broker::builder().topic(TOPIC, 1).start().unwrap();
    kafka.create_topic(Topic::new("extra", 1)).unwrap();
    let client = connector(kafka.bootstrap_servers());
    let mut ids = Vec::new();
    for _ in 0..3 {
        assert_eq!(block_on(produce(&client, "a")), 0);
        let log = kafka
            .directory()
            .join("node-1/orders-0/00000000000000000000.log");
        // The producer id of the first batch.
        ids.push(std::fs::read(log).unwrap()[43..51].to_vec());
        kafka.reset().unwrap();
        assert!(kafka.leader("extra", 0).is_err());
    }
    assert!(ids.is_sorted_by(|a, b| a < b), "{ids:?}");
}

#[test]
fn a_reset_never_deletes_a_given_directory() {
    let directory = tempfile::tempdir().unwrap();
    let builder = Broker::builder().directory(directory.path());
    let mut kafka = builder.topic(TOPIC, 1).start().unwrap();
    block_on(write(&kafka, "a=1", None));
    assert!(kafka.reset().is_err());
    assert_eq!(block_on(read(&kafka, "a=1")), "a=1");
}

#[test]
fn a_given_port_is_used_or_refused() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port();
    let error = Broker::builder().ports([port]).start().unwrap_err();
    assert!(error.to_string().contains(&format!("127.0.0.1:{port}")));
    // A connection in TIME_WAIT keeps the port from other tests.
    let _client = std::net::TcpStream::connect(("127.0.0.1", port)).unwrap();
    drop(taken.accept().unwrap());
    drop(taken);
    let kafka = Broker::builder().ports([port]).start().unwrap();
    assert_eq!(kafka.bootstrap_servers(), format!("127.0.0.1:{port}"));
    for ports in [vec![port], vec![port, port]] {
        assert!(Broker::builder().nodes(2).ports(ports).start().is_err());
    }
}
