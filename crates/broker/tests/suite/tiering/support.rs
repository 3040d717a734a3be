//! A cluster with a directory as its bucket, and a client for the partition `orders-0`.

use std::{
    fs,
    ops::ControlFlow,
    path::{Path, PathBuf},
    time::Duration,
};

use ottla_broker::{Broker, Builder, EmbeddedCluster, Topic};
use ottla_client::{
    Admin, AlterConfig, AutoOffsetReset, ClientError, ConfigResource, Connector, Consumer,
    ConsumerConfig, Decompressor, Isolation, ProduceRecord, Producer, ProducerConfig,
    TopicPartition, admin::OffsetQuery,
};
pub(super) use ottla_test_wait::until as eventually;
use tempfile::TempDir;

pub(super) use crate::embedded::client::{TOPIC, block_on};
use crate::{embedded::client::connector, metrics::samples::Samples};

/// A segment has room for three records of this size, each in its own batch.
const RECORD_BYTES: usize = 1000;
const SEGMENT_BYTES: usize = 3500;

pub(super) fn partition() -> TopicPartition {
    TopicPartition::new(TOPIC, 0)
}

/// A cluster that uploads and deletes segments as soon as it may.
pub(super) fn builder(bucket: &Path) -> Builder {
    Broker::builder()
        .set("ottla.tiering.url", format!("file://{}", bucket.display()))
        .set("rlmm.config.remote.log.metadata.topic.num.partitions", 2)
        .set("remote.log.manager.task.interval.ms", 20)
        .set("remote.log.manager.task.retry.backoff.ms", 20)
        .set("remote.log.manager.task.retry.backoff.max.ms", 50)
        .set("log.initial.task.delay.ms", 0)
        .set("log.retention.check.interval.ms", 20)
        .set("log.segment.delete.delay.ms", 0)
}

/// The files under `directory` with this extension. Files may vanish meanwhile.
pub(super) fn files(directory: &Path, extension: &str) -> Vec<PathBuf> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let path = entry.path();
        if path.is_dir() {
            found.extend(files(&path, extension));
        } else if path.extension().is_some_and(|it| it == extension) {
            found.push(path);
        }
    }
    found.sort();
    found
}

/// The value of the record at `offset`.
fn value(offset: i64) -> String {
    format!("{offset:.<RECORD_BYTES$}")
}

pub(super) struct Tiered {
    pub(super) cluster: EmbeddedCluster,
    /// The log end of the partition.
    pub(super) end: i64,
    /// Dropped after the cluster.
    directory: TempDir,
}

impl Tiered {
    /// Starts a cluster whose topic keeps only the active segment locally.
    pub(super) fn start(replicas: i16, change: impl FnOnce(Builder) -> Builder) -> Self {
        let topic = Topic::new(TOPIC, 1)
            .replication_factor(replicas)
            .set("remote.storage.enable", true)
            .set("internal.segment.bytes", SEGMENT_BYTES)
            .set("local.retention.bytes", 1);
        Self::with_topic(topic, change)
    }

    pub(super) fn with_topic(topic: Topic, change: impl FnOnce(Builder) -> Builder) -> Self {
        let directory = TempDir::new().unwrap();
        let bucket = directory.path().join("bucket");
        fs::create_dir(&bucket).unwrap();
        let builder = change(builder(&bucket)).topic_with(topic);
        Self {
            cluster: builder.start().unwrap(),
            end: 0,
            directory,
        }
    }

    pub(super) fn bucket(&self) -> PathBuf {
        self.directory.path().join("bucket")
    }

    /// The number of complete segments in the bucket.
    pub(super) fn remote_segments(&self) -> usize {
        files(&self.bucket(), "rsm-manifest").len()
    }

    /// The base offset of the first segment in the log directory of `node`.
    pub(super) fn first_local_segment(&self, node: i32) -> Option<i64> {
        let log = format!("node-{node}/{TOPIC}-0");
        let segments = files(&self.cluster.directory().join(log), "log");
        segments.first()?.file_stem()?.to_str()?.parse().ok()
    }

    pub(super) fn samples(&self, node: i32) -> Samples {
        Samples::of(self.cluster.node(node).unwrap())
    }

    pub(super) fn connector(&self) -> Connector {
        connector(self.cluster.bootstrap_servers())
    }

    pub(super) fn admin<T>(&self, call: impl AsyncFnOnce(&Admin) -> T) -> T {
        block_on(async { call(&Admin::new(self.connector())).await })
    }

    pub(super) fn alter(&self, changes: &[AlterConfig]) -> Result<(), ClientError> {
        let topic = ConfigResource::topic(TOPIC);
        self.admin(async |admin| admin.alter_configs(&topic, changes).await)
    }

    /// Makes `node` the only replica.
    pub(super) fn move_to(&self, node: i32) {
        let targets = [(partition(), vec![node])].into();
        let moved = self.admin(async |it| it.reassign_partitions(&targets, false).await);
        assert!(moved.values().all(Result::is_ok), "{moved:?}");
        eventually("the end of the move", || {
            let moves = self.admin(async |it| it.list_partition_reassignments().await);
            moves.unwrap().is_empty()
        });
    }

    /// The leader's answer to ListOffsets; `None` if it has no such offset, or fails.
    pub(super) fn offset(&self, query: OffsetQuery) -> Option<i64> {
        let (queries, isolation) = ([(partition(), query)], Isolation::ReadUncommitted);
        let mut found = self.admin(async |it| it.partition_offsets(&queries, isolation).await);
        Some(found.remove(&partition())?.ok()??.offset)
    }

    pub(super) fn produce(&mut self, count: i64) {
        block_on(async {
            let producer = Producer::new(self.connector(), ProducerConfig::default());
            for offset in self.end..self.end + count {
                let value = value(offset);
                let record = ProduceRecord {
                    topic: TOPIC,
                    key: Some(b"key"),
                    value: Some(value.as_bytes()),
                    ..ProduceRecord::default()
                };
                let sent = producer.send(&record).await.unwrap();
                assert_eq!(sent.wait().await.unwrap().offset, offset);
            }
            producer.close().await;
        });
        self.end += count;
    }

    /// Writes ten records, and waits until the leader has only the last segment left. Returns the local start.
    pub(super) fn fill(&mut self) -> i64 {
        self.produce(10);
        let local_start = || self.offset(OffsetQuery::EarliestLocal);
        eventually("local deletion", || local_start() >= Some(self.end - 3));
        local_start().unwrap()
    }

    /// Checks that a consumer from the beginning gets exactly the records from `start` on.
    #[track_caller]
    pub(super) fn assert_readable_from(&self, start: i64) {
        let read = block_on(self.consume());
        let offsets = Vec::from_iter(read.iter().map(|(offset, _)| *offset));
        assert_eq!(offsets, Vec::from_iter(start..self.end));
        assert!(read.iter().all(|(offset, text)| *text == value(*offset)));
    }

    /// The offset of the first record that a consumer from the beginning gets.
    pub(super) fn first_record(&self) -> Option<i64> {
        block_on(self.consume()).first().map(|(offset, _)| *offset)
    }

    async fn consume(&self) -> Vec<(i64, String)> {
        let config = ConsumerConfig {
            auto_offset_reset: AutoOffsetReset::Earliest,
            fetch_max_wait: Duration::from_millis(10),
            ..ConsumerConfig::default()
        };
        let mut consumer = Consumer::new(self.connector(), config);
        consumer.assign([partition()]);
        let (mut read, mut decompressor) = (Vec::new(), Decompressor::new());
        while consumer.position(&partition()) < Some(self.end) {
            let polled = consumer.poll(Duration::from_secs(60)).await.unwrap();
            assert!(!polled.is_empty(), "no records after {}", read.len());
            for batches in polled {
                let outcome = batches.for_each(&mut decompressor, |it| {
                    let text = String::from_utf8(it.record.value.unwrap().into());
                    read.push((it.record.offset.0, text.unwrap()));
                    ControlFlow::Continue(())
                });
                outcome.unwrap();
            }
        }
        consumer.close().await;
        read
    }
}
