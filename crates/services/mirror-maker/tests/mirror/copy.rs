//! The data path: records, batches and positions.

mod failures;
mod lag;
mod lost_responses;
mod refusals;
mod reports;
mod restored;

use std::{collections::BTreeMap, time::Duration};

use ottla_broker::{Broker, EmbeddedCluster, Topic};
use ottla_client::{
    AlterConfig, AutoOffsetReset, Compression, ConfigResource, Consumer, ConsumerConfig, Header,
    Isolation, OffsetSpec, ProduceRecord, Producer, ProducerConfig, TopicPartition,
    TransactionConfig, partition_for_key,
};
use ottla_mirror_maker::{FlowSnapshot, Mirror};

use crate::harness::{Clusters, Record, admin, client, read, stop, until, until_status, write};

/// A flow that only copies records.
const FLOW: &str = "
    A->B.enabled = true
    emit.heartbeats.enabled = false
    emit.checkpoints.enabled = false
    sync.topic.configs.enabled = false
    sync.topic.acls.enabled = false
    B.heartbeat.interval.ms = 100
    A.consumer.fetch.max.wait.ms = 100
";

const POSITIONS: &str = "mm2-offsets.A.internal";

fn mirror(clusters: &Clusters, properties: &str) -> Mirror {
    clusters.mirror(&format!("{FLOW}\n{properties}"))
}

fn numbers(range: std::ops::Range<usize>) -> Vec<String> {
    range.map(|number| number.to_string()).collect()
}

async fn end_of(cluster: &EmbeddedCluster, topic: &str, index: i32) -> i64 {
    let partition = [TopicPartition::new(topic, index)];
    let admin = admin(cluster);
    let end = async || {
        admin
            .list_offsets(&partition, OffsetSpec::Latest, Isolation::ReadUncommitted)
            .await
            .ok()
    };
    until("the end offset", end).await[&partition[0]]
}

/// Waits until the mirror has committed `position` for partition 0 of `topic`.
async fn until_position(mirror: &Mirror, topic: &str, position: i64) -> FlowSnapshot {
    let holds = |flow: &FlowSnapshot| {
        let mut partitions = flow.topic(topic).into_iter().flat_map(|it| &it.partitions);
        partitions.any(|it| it.index == 0 && it.position == Some(position))
    };
    until_status(mirror, &format!("position {position} in {topic}"), holds).await
}

/// Checks the values of the first records of a partition on `B`.
async fn expect(clusters: &Clusters, topic: &str, partition: i32, values: &[String]) {
    let records = read(&clusters.b, topic, partition, values.len()).await;
    assert_eq!(
        records.iter().map(Record::text).collect::<Vec<_>>(),
        values,
        "{topic}-{partition}"
    );
}

/// Writes `records` as one batch.
async fn write_batch(
    cluster: &EmbeddedCluster,
    compression: Compression,
    records: &[ProduceRecord<'_>],
) {
    let config = ProducerConfig {
        compression,
        batch_size: 1 << 20,
        linger: Duration::from_secs(100),
        ..ProducerConfig::default()
    };
    let producer = Producer::new(client(cluster), config);
    let mut deliveries = Vec::new();
    for record in records {
        deliveries.push(producer.send(record).await.unwrap());
    }
    producer.close().await;
    for delivery in deliveries {
        delivery.wait().await.unwrap();
    }
}

/// A record for partition 0, with its value as its key.
fn record<'a>(topic: &'a str, value: &'a str) -> ProduceRecord<'a> {
    ProduceRecord {
        topic,
        partition: Some(0),
        key: Some(value.as_bytes()),
        value: Some(value.as_bytes()),
        ..ProduceRecord::default()
    }
}

async fn set(cluster: &EmbeddedCluster, topic: &str, key: &str, value: &str) {
    let topic = ConfigResource::new(ConfigResource::TOPIC, topic);
    admin(cluster)
        .alter_configs(&topic, &[AlterConfig::set(key, value)])
        .await
        .unwrap();
}

/// The codecs and payloads of the first `count` data batches of partition 0.
async fn payloads(
    cluster: &EmbeddedCluster,
    topic: &str,
    count: usize,
) -> Vec<(Compression, Vec<u8>)> {
    let config = ConsumerConfig {
        auto_offset_reset: AutoOffsetReset::Earliest,
        ..ConsumerConfig::default()
    };
    let mut consumer = Consumer::new(client(cluster), config);
    consumer.assign([TopicPartition::new(topic, 0)]);
    let mut found = Vec::new();
    until("the batches", async || {
        for fetched in consumer.poll(Duration::from_millis(200)).await.unwrap() {
            let batches = ottla_records::batches(fetched.bytes()).map(Result::unwrap);
            let batches = batches.filter(|it| !it.is_control());
            found.extend(batches.map(|it| (it.compression().unwrap(), it.payload().to_vec())));
        }
        (found.len() >= count).then_some(())
    })
    .await;
    found
}

fn without_offsets(records: Vec<Record>) -> Vec<Record> {
    records
        .into_iter()
        .map(|it| Record { offset: 0, ..it })
        .collect()
}

#[tokio::test]
async fn batches_pass_through_unless_a_codec_is_configured() {
    let clusters = Clusters::start(&[("t", 1)]);
    let headers = [
        Header {
            key: b"h",
            value: Some(b"1"),
        },
        Header {
            key: b"h",
            value: None,
        },
    ];
    let records = [
        ProduceRecord {
            headers: &headers,
            timestamp: Some(1234),
            ..record("t", "first")
        },
        ProduceRecord {
            value: None,
            timestamp: Some(99),
            ..record("t", "deleted")
        },
        ProduceRecord {
            key: None,
            ..record("t", "")
        },
    ];
    for codec in Compression::ALL {
        write_batch(&clusters.a, codec, &records).await;
    }
    let expected = without_offsets(read(&clusters.a, "t", 0, 15).await);

    let running = mirror(&clusters, "");
    let counts = until_status(&running, "all records", |it| {
        it.topic("t").is_some_and(|it| it.counts.records == 15)
    });
    let counts = counts.await.topic("t").unwrap().counts;
    assert_eq!(counts.passed_through_bytes, counts.bytes);
    assert_eq!(
        without_offsets(read(&clusters.b, "A.t", 0, 15).await),
        expected
    );
    assert_eq!(
        payloads(&clusters.b, "A.t", 5).await,
        payloads(&clusters.a, "t", 5).await
    );
    stop(running).await;

    let running = mirror(
        &clusters,
        "B.producer.compression.type = gzip\nA->B.source.cluster.alias = Z",
    );
    assert_eq!(
        without_offsets(read(&clusters.b, "Z.t", 0, 15).await),
        expected
    );
    assert!(
        payloads(&clusters.b, "Z.t", 1)
            .await
            .iter()
            .all(|it| it.0 == Compression::Gzip)
    );
    stop(running).await;
}

#[tokio::test]
async fn aborted_records_are_passed_over_and_syncs_name_committed_ones() {
    let clusters = Clusters::start(&[("t", 1)]);
    let transactions = TransactionConfig::new("app");
    let producer =
        Producer::transactional(client(&clusters.a), ProducerConfig::default(), transactions)
            .unwrap();
    producer.init_transactions().await.unwrap();
    for (values, commits) in [
        (0..30, true),
        (100..110, false),
        (30..40, true),
        (110..120, false),
    ] {
        producer.begin_transaction().unwrap();
        for value in numbers(values) {
            producer.send(&record("t", &value)).await.unwrap();
        }
        producer.flush().await;
        let ended = if commits {
            producer.commit_transaction().await
        } else {
            producer.abort_transaction().await
        };
        ended.unwrap();
    }
    let running = mirror(
        &clusters,
        "offset.lag.max = 9\noffset-syncs.topic.location = target",
    );
    assert_eq!(until_position(&running, "t", 64).await.lag(), 0);
    expect(&clusters, "A.t", 0, &numbers(0..40)).await;

    let (source, target) = (
        read(&clusters.a, "t", 0, 40).await,
        read(&clusters.b, "A.t", 0, 40).await,
    );
    let copies: BTreeMap<_, _> = source
        .iter()
        .zip(&target)
        .map(|(from, to)| (from.offset, to.offset))
        .collect();
    let syncs = until("a sync for the last record", async || {
        let syncs = read(&clusters.b, "mm2-offset-syncs.A.internal", 0, 1).await;
        let pair = |sync: Record| {
            let value = sync.value.unwrap();
            [0, 8].map(|at| i64::from_be_bytes(value[at..at + 8].try_into().unwrap()))
        };
        let pairs: Vec<_> = syncs.into_iter().map(pair).collect();
        (pairs.last()?[0] == source[39].offset).then_some(pairs)
    });
    let syncs = syncs.await;
    assert!(
        syncs.iter().all(|[up, down]| copies.get(up) == Some(down)),
        "{syncs:?}"
    );
    assert_eq!(syncs[0][0], 0);
    assert!(
        syncs.windows(2).all(|it| it[1][1] - it[0][1] <= 11),
        "{syncs:?}"
    );
    stop(running).await;

    // A mirror that has nothing to copy commits nothing. It repeats the last sync, which a crash may have lost.
    let idle = mirror(&clusters, "offset-syncs.topic.location = source");
    let repeated = read(&clusters.a, "mm2-offset-syncs.B.internal", 0, 1)
        .await
        .remove(0);
    assert_eq!(
        repeated.value.unwrap(),
        syncs.last().unwrap().map(i64::to_be_bytes).concat()
    );
    until_position(&idle, "t", 64).await;
    let monitor = idle.monitor();
    stop(idle).await;
    assert_eq!(monitor.status().flow("A", "B").unwrap().counts.commits, 0);
}

#[tokio::test]
async fn compacted_and_append_time_topics_keep_their_records() {
    let compacted = Topic::new("compacted", 1)
        .set("cleanup.policy", "compact")
        .set("segment.ms", 1000);
    let a = Broker::builder()
        .set("log.cleaner.backoff.ms", 20)
        .topic_with(compacted.set("min.cleanable.dirty.ratio", 0))
        .topic_with(Topic::new("stamped", 1).set("message.timestamp.type", "LogAppendTime"));
    let clusters = Clusters::of(
        a,
        Broker::builder()
            .topic("A.stamped", 1)
            .topic_with(Topic::new("A.compacted", 1).set("retention.ms", -1)),
    );
    // Distant timestamps start new segments.
    for (time, keys) in [
        (10_000, &["a", "b", "c", "b", "d"][..]),
        (20_000, &["a", "e"]),
        (30_000, &["f"]),
    ] {
        let records = keys.iter().map(|key| ProduceRecord {
            timestamp: Some(time),
            ..record("compacted", key)
        });
        write_batch(&clusters.a, Compression::Zstd, &records.collect::<Vec<_>>()).await;
    }
    write_batch(
        &clusters.a,
        Compression::Lz4,
        &[ProduceRecord {
            timestamp: Some(1),
            ..record("stamped", "x")
        }],
    )
    .await;
    let is_compacted =
        async || (read(&clusters.a, "compacted", 0, 1).await[0].offset == 2).then_some(());
    until("compaction", is_compacted).await;

    let running = mirror(&clusters, "");
    for (topic, count) in [("compacted", 6), ("stamped", 1)] {
        let copies = read(&clusters.b, &format!("A.{topic}"), 0, count).await;
        assert_eq!(
            without_offsets(copies),
            without_offsets(read(&clusters.a, topic, 0, count).await)
        );
    }
    stop(running).await;
}

/// Writes a position for a partition of `t` as Connect does.
async fn store(producer: &Producer, index: i32, value: Option<&str>) {
    let key =
        format!(r#"["MirrorSourceConnector",{{"cluster":"A","partition":{index},"topic":"t"}}]"#);
    let record = ProduceRecord {
        value: value.map(str::as_bytes),
        ..record(POSITIONS, &key)
    };
    let record = ProduceRecord {
        partition: None,
        ..record
    };
    producer.send(&record).await.unwrap().wait().await.unwrap();
}

#[tokio::test]
async fn copying_continues_at_the_positions_of_mirror_maker() {
    let positions = Topic::new(POSITIONS, 1).set("cleanup.policy", "compact");
    let clusters = Clusters::of(
        Broker::builder().topic("t", 5),
        Broker::builder().topic_with(positions),
    );
    for partition in 0..5 {
        write(&clusters.a, "t", partition, numbers(0..10)).await;
    }
    // A task that was killed has left a transaction open, and committed positions follow it.
    let task = TransactionConfig::new("A-mm2-MirrorSourceConnector-0");
    let killed =
        Producer::transactional(client(&clusters.b), ProducerConfig::default(), task).unwrap();
    killed.init_transactions().await.unwrap();
    killed.begin_transaction().unwrap();
    store(&killed, 3, Some(r#"{"offset":8}"#)).await;
    let producer = Producer::new(client(&clusters.b), ProducerConfig::default());
    for (index, value) in [
        (0, Some(3)),
        (0, Some(5)),
        (1, Some(7)),
        (1, None),
        (2, Some(-1)),
    ] {
        store(
            &producer,
            index,
            value.map(|it| format!(r#"{{"offset":{it}}}"#)).as_deref(),
        )
        .await;
    }
    store(&producer, 4, Some("damaged")).await;

    let running = mirror(&clusters, "");
    for (partition, first) in [(0, 6), (1, 0), (2, 0), (3, 0)] {
        expect(&clusters, "A.t", partition, &numbers(first..10)).await;
    }
    let reason = refusals::until_stopped(&running, "t").await;
    assert!(
        reason.contains("t-4 is stopped: its position in"),
        "{reason}"
    );
    assert_eq!(end_of(&clusters.b, "A.t", 4).await, 0);
    stop(running).await;
}

#[tokio::test]
async fn positions_are_stored_where_connect_finds_them() {
    let clusters = Clusters::start(&[("t", 1)]);
    write(&clusters.a, "t", 0, numbers(0..3)).await;
    let latest = "A.consumer.auto.offset.reset = latest\noffset.storage.partitions = 7";
    let running = mirror(&clusters, latest);
    until_position(&running, "t", 3).await;
    stop(running).await;
    let key = br#"["MirrorSourceConnector",{"cluster":"A","partition":0,"topic":"t"}]"#;
    let stored = &read(
        &clusters.b,
        POSITIONS,
        partition_for_key(key, 7).try_into().unwrap(),
        1,
    )
    .await[0];
    assert_eq!(stored.key.as_deref(), Some(&key[..]));
    assert!(
        stored.text().starts_with(r#"{"offset":2,"#),
        "{}",
        stored.text()
    );

    // The records that arrive between two runs are not skipped, with or without transactions.
    write(&clusters.a, "t", 0, numbers(3..6)).await;
    let running = mirror(
        &clusters,
        &format!("{latest}\nB.exactly.once.source.support = disabled"),
    );
    until_position(&running, "t", 6).await;
    expect(&clusters, "A.t", 0, &numbers(3..6)).await;
    assert_eq!(end_of(&clusters.b, "A.t", 0).await, 3, "there is no marker");
    stop(running).await;
}
