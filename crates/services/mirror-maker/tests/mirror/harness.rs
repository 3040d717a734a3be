//! Two embedded clusters, and helpers that write, read and wait.

use std::{ops::ControlFlow, time::Duration};

use ottla_broker::{Broker, Builder, EmbeddedCluster};
use ottla_client::{
    Admin, AutoOffsetReset, ClientConfig, Consumer, ConsumerConfig, Decompressor, ErrorCode,
    Isolation, NewTopic, ProduceRecord, Producer, ProducerConfig, TopicPartition,
};
use ottla_config::Properties;
use ottla_mirror_maker::{FlowSnapshot, Mirror, MirrorConfig};
use tokio::time::{Instant, sleep};

/// The time after which a test gives up. No test that passes waits for it.
pub(crate) const PATIENCE: Duration = Duration::from_secs(120);

/// Settings for clusters of one node, and the shortest intervals. A test's own lines replace them.
const DEFAULTS: &str = "
    clusters = A, B
    replication.factor = 1
    checkpoints.topic.replication.factor = 1
    heartbeats.topic.replication.factor = 1
    offset-syncs.topic.replication.factor = 1
    offset.storage.replication.factor = 1
    offset.storage.partitions = 2
    refresh.topics.interval.seconds = 1
    refresh.groups.interval.seconds = 1
    sync.topic.configs.interval.seconds = 1
    sync.topic.acls.interval.seconds = 1
    emit.checkpoints.interval.seconds = 1
    sync.group.offsets.interval.seconds = 1
";

/// The clusters with the aliases `A` and `B`.
pub(crate) struct Clusters {
    pub(crate) a: EmbeddedCluster,
    pub(crate) b: EmbeddedCluster,
}

impl Clusters {
    /// Starts two clusters of one node. `A` has these topics, with their numbers of partitions.
    pub(crate) fn start(topics: &[(&str, i32)]) -> Self {
        let add =
            |builder: Builder, (name, partitions): &(&str, i32)| builder.topic(*name, *partitions);
        Self::of(
            topics.iter().fold(Broker::builder(), add),
            Broker::builder(),
        )
    }

    pub(crate) fn of(a: Builder, b: Builder) -> Self {
        Self {
            a: a.start().unwrap(),
            b: b.start().unwrap(),
        }
    }

    /// A complete file that ends with `properties`, such as `A->B.enabled = true`.
    pub(crate) fn file(&self, properties: &str) -> String {
        let (a, b) = (self.a.bootstrap_servers(), self.b.bootstrap_servers());
        let lines = format!(
            "{DEFAULTS}\nA.bootstrap.servers = {a}\nB.bootstrap.servers = {b}\n{properties}"
        );
        Properties::decode(lines.as_bytes()).unwrap().to_text()
    }

    /// Starts a mirror with [`Self::file`]. Dropping it is a crash; [`stop`] is a clean stop.
    pub(crate) fn mirror(&self, properties: &str) -> Mirror {
        Mirror::start(&MirrorConfig::parse(self.file(properties)).unwrap())
    }
}

pub(crate) async fn stop(mirror: Mirror) {
    mirror.stop(PATIENCE).await.unwrap();
}

pub(crate) fn client(cluster: &EmbeddedCluster) -> ClientConfig {
    ClientConfig::new(cluster.bootstrap_servers()).unwrap()
}

pub(crate) fn admin(cluster: &EmbeddedCluster) -> Admin {
    Admin::new(client(cluster))
}

/// Polls until `probe` returns a value. `what` completes "gave up waiting for".
pub(crate) async fn until<T>(what: &str, mut probe: impl AsyncFnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + PATIENCE;
    loop {
        if let Some(value) = probe().await {
            return value;
        }
        assert!(Instant::now() < deadline, "gave up waiting for {what}");
        sleep(Duration::from_millis(20)).await;
    }
}

/// Waits until the status of the flow `A->B` satisfies `holds`, and returns it.
pub(crate) async fn until_status(
    mirror: &Mirror,
    what: &str,
    holds: impl Fn(&FlowSnapshot) -> bool,
) -> FlowSnapshot {
    until(what, async || {
        mirror
            .status()
            .flow("A", "B")
            .filter(|it| holds(it))
            .cloned()
    })
    .await
}

pub(crate) async fn until_topic_exists(cluster: &EmbeddedCluster, topic: &str) {
    let admin = admin(cluster);
    let exists = async || {
        admin
            .list_topics()
            .await
            .ok()?
            .iter()
            .any(|it| it.name == topic)
            .then_some(())
    };
    until(&format!("the topic {topic}"), exists).await;
}

/// Deletes `topic`, and creates it again with one partition.
pub(crate) async fn recreate(cluster: &EmbeddedCluster, topic: &str) {
    let admin = admin(cluster);
    admin
        .delete_topics(&[topic.to_owned()])
        .await
        .unwrap()
        .remove(0)
        .result
        .unwrap();
    let created = admin
        .create_topics(&[NewTopic::new(topic).partitions(1)])
        .await
        .unwrap()
        .remove(0)
        .result;
    // On the target, the mirror may be faster.
    assert!(
        created
            .err()
            .is_none_or(|it| it.code() == Some(ErrorCode::TOPIC_ALREADY_EXISTS))
    );
}

/// Writes one record without a key for each value, and waits until all are acknowledged.
pub(crate) async fn write(
    cluster: &EmbeddedCluster,
    topic: &str,
    partition: i32,
    values: impl IntoIterator<Item = impl AsRef<[u8]>>,
) {
    write_at(cluster, topic, partition, None, values).await;
}

/// Like [`write`], for records with this timestamp instead of the current time.
pub(crate) async fn write_at(
    cluster: &EmbeddedCluster,
    topic: &str,
    partition: i32,
    timestamp: Option<i64>,
    values: impl IntoIterator<Item = impl AsRef<[u8]>>,
) {
    let producer = Producer::new(client(cluster), ProducerConfig::default());
    let mut deliveries = Vec::new();
    for value in values {
        let record = ProduceRecord {
            topic,
            partition: Some(partition),
            value: Some(value.as_ref()),
            timestamp,
            ..ProduceRecord::default()
        };
        deliveries.push(producer.send(&record).await.unwrap());
    }
    for delivery in deliveries {
        delivery.wait().await.unwrap();
    }
    producer.close().await;
}

/// A record that [`read`] has returned.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Record {
    pub(crate) offset: i64,
    pub(crate) timestamp: i64,
    pub(crate) key: Option<Vec<u8>>,
    pub(crate) value: Option<Vec<u8>>,
    pub(crate) headers: Vec<(Vec<u8>, Option<Vec<u8>>)>,
}

impl Record {
    pub(crate) fn text(&self) -> String {
        String::from_utf8_lossy(self.value.as_deref().unwrap_or_default()).into_owned()
    }
}

/// Waits for the topic, and reads committed records from the start of a partition until it has at least `count`.
pub(crate) async fn read(
    cluster: &EmbeddedCluster,
    topic: &str,
    partition: i32,
    count: usize,
) -> Vec<Record> {
    until_topic_exists(cluster, topic).await;
    let config = ConsumerConfig {
        auto_offset_reset: AutoOffsetReset::Earliest,
        isolation: Isolation::ReadCommitted,
        allow_auto_create: false,
        fetch_max_wait: Duration::from_millis(50),
        ..ConsumerConfig::default()
    };
    let mut consumer = Consumer::new(client(cluster), config);
    consumer.assign([TopicPartition::new(topic, partition)]);
    let (mut records, mut decompressor) = (Vec::new(), Decompressor::new());
    let deadline = Instant::now() + PATIENCE;
    while records.len() < count {
        let len = records.len();
        assert!(
            Instant::now() < deadline,
            "{topic}-{partition} has {len} of {count} records"
        );
        for batches in consumer.poll(Duration::from_millis(200)).await.unwrap() {
            let read = batches.for_each(&mut decompressor, |consumed| {
                let record = consumed.record;
                let headers = record.headers.into_iter();
                records.push(Record {
                    offset: record.offset.0,
                    timestamp: record.timestamp,
                    key: record.key.map(<[u8]>::to_vec),
                    value: record.value.map(<[u8]>::to_vec),
                    headers: headers
                        .map(|it| (it.key.into(), it.value.map(<[u8]>::to_vec)))
                        .collect(),
                });
                ControlFlow::Continue(())
            });
            read.unwrap();
        }
    }
    records
}
