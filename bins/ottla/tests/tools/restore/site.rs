//! A cluster with a backup, and the records that the tests write to it and read from it.

use std::{
    collections::BTreeMap,
    fs,
    ops::ControlFlow,
    path::{Path, PathBuf},
    time::Duration,
};

use ottla_client::{
    ClientConfig, Consumer, ConsumerConfig, Decompressor, Isolation, ProduceRecord, Producer,
    ProducerConfig, TopicPartition, TransactionConfig,
};
use serde_json::Value;

use crate::{
    replicas::{block_on, tool},
    server::{cluster::Cluster, tool::Ran},
    tiering::until,
};

/// Settings with which records reach the bucket within a second, and internal topics are small.
const HASTY: &str = "\
ottla.backup.enable=true
ottla.tiering.max.upload.delay.ms=600
remote.log.manager.task.interval.ms=100
offsets.topic.num.partitions=2
transaction.state.log.num.partitions=2
share.coordinator.state.topic.num.partitions=1
";
pub(super) const TIERED: &str = "--config remote.storage.enable=true";
pub(super) const AUTHORIZER: &str =
    "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\n";

/// The offset, timestamp, key and value of a record.
pub(super) type Record = (i64, i64, String, Option<String>);

pub(super) struct Site {
    pub(super) cluster: Cluster,
    pub(super) bucket: PathBuf,
    pub(super) registry: String,
}

/// The contents of each file below `directory`.
pub(super) fn files(directory: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let mut all = BTreeMap::new();
    for path in fs::read_dir(directory)
        .unwrap()
        .map(|it| it.unwrap().path())
    {
        if path.is_dir() {
            all.extend(files(&path));
        } else if let Ok(bytes) = fs::read(&path) {
            // A running cluster may have renamed its temporary file.
            all.insert(path, bytes);
        }
    }
    all
}

pub(super) fn record<'a>(topic: &'a str, partition: i32, value: &'a str) -> ProduceRecord<'a> {
    ProduceRecord {
        topic,
        partition: Some(partition),
        value: Some(value.as_bytes()),
        ..ProduceRecord::default()
    }
}

pub(super) async fn send(producer: &Producer, record: &ProduceRecord<'_>) -> i64 {
    let delivery = producer.send(record).await.unwrap();
    delivery.wait().await.unwrap().offset
}

impl Site {
    /// `settings` are lines of a properties file.
    pub(super) fn start(nodes: u16, bucket: &Path, settings: &str) -> Self {
        let settings = format!(
            "ottla.tiering.url=file://{}\n{HASTY}{settings}",
            bucket.display()
        );
        let cluster = Cluster::up_with(&format!("--nodes {nodes} --tiered"), &settings);
        Self {
            registry: cluster.registry().to_owned(),
            bucket: bucket.to_owned(),
            cluster,
        }
    }

    #[track_caller]
    pub(super) fn ok(&self, line: &str) -> String {
        tool(&self.cluster, line).ok()
    }

    pub(super) fn restore(&self, options: &str) -> Ran {
        let bucket = self.bucket.display();
        tool(
            &self.cluster,
            &format!("restore --bucket file://{bucket} {options}"),
        )
    }

    /// Like [`Self::restore`], but waits only briefly for a broker or a partition that is offline. The caller must retry.
    pub(super) fn restore_hastily(&self, options: &str) -> Ran {
        let timeouts = "default.api.timeout.ms=3000\nrequest.timeout.ms=3000";
        fs::write(self.cluster.directory().join("hasty"), timeouts).unwrap();
        self.restore(&format!("{options} --command-config hasty"))
    }

    /// The exit code and the answer.
    #[track_caller]
    pub(super) fn restore_json(&self, options: &str) -> (i32, Value) {
        let ran = self.restore(&format!("{options} --output json"));
        let answer = serde_json::from_str(&ran.out).unwrap_or_else(|_| panic!("{ran:?}"));
        (ran.code.unwrap(), answer)
    }

    pub(super) fn client(&self) -> ClientConfig {
        ClientConfig {
            retry_backoff: Duration::from_millis(20),
            ..ClientConfig::new(self.cluster.bootstrap()).unwrap()
        }
    }

    /// Writes each record in a batch of its own, and returns the offset of the last.
    pub(super) fn produce<'a>(&self, records: impl IntoIterator<Item = ProduceRecord<'a>>) -> i64 {
        block_on(async {
            let (producer, mut last) =
                (Producer::new(self.client(), ProducerConfig::default()), -1);
            for record in records {
                last = send(&producer, &record).await;
            }
            producer.close().await;
            last
        })
    }

    pub(super) async fn transactional(&self, id: &str) -> Producer {
        let (config, id) = (ProducerConfig::default(), TransactionConfig::new(id));
        let producer = Producer::transactional(self.client(), config, id).unwrap();
        producer.init_transactions().await.unwrap();
        producer
    }

    /// An offset of each partition, as `get-offsets --time` finds it.
    pub(super) fn offsets(&self, topic: &str, time: &str) -> Vec<i64> {
        let out = self.ok(&format!("get-offsets --topic {topic} --time {time}"));
        let offsets = out
            .lines()
            .map(|it| it.rsplit(':').next().unwrap().parse().unwrap());
        offsets.collect()
    }

    /// The committed records of a partition. No transaction may be open.
    pub(super) fn read(&self, topic: &str, partition: usize) -> Vec<Record> {
        let [start, end] = ["earliest", "latest"].map(|it| self.offsets(topic, it)[partition]);
        let name = TopicPartition::new(topic, i32::try_from(partition).unwrap());
        let config = ConsumerConfig {
            isolation: Isolation::ReadCommitted,
            fetch_max_wait: Duration::from_millis(20),
            ..ConsumerConfig::default()
        };
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let mut records = Vec::new();
        block_on(async {
            let mut consumer = Consumer::new(self.client(), config);
            consumer.assign([name.clone()]);
            consumer.seek(&name, start);
            let mut polls = 0..3000;
            while consumer.position(&name) < Some(end) {
                assert!(polls.next().is_some(), "{name}: {records:?}");
                for batches in consumer.poll(Duration::from_millis(20)).await.unwrap() {
                    let read = batches.for_each(&mut Decompressor::new(), |consumed| {
                        let it = consumed.record;
                        let key = it.key.map(text).unwrap_or_default();
                        records.push((it.offset.0, it.timestamp, key, it.value.map(text)));
                        ControlFlow::Continue(())
                    });
                    read.unwrap();
                }
            }
            consumer.close().await;
        });
        records
    }

    pub(super) fn values(&self, topic: &str, partition: usize) -> Vec<String> {
        self.read(topic, partition)
            .into_iter()
            .filter_map(|it| it.3)
            .collect()
    }

    /// Waits until all records of a tiered topic are in the bucket.
    pub(super) fn await_uploads(&self, topic: &str) {
        until(|| {
            let uploaded = self.offsets(topic, "latest-tiered");
            let ends = Vec::from_iter(uploaded.iter().map(|it| it + 1));
            let is_done = ends == self.offsets(topic, "latest");
            is_done
                .then_some(())
                .ok_or_else(|| format!("{topic}: {uploaded:?}"))
        });
    }

    /// Waits for a complete backup that began after this call. `topic` is any topic that was not restored.
    pub(super) fn await_backup(&self, topic: &str) {
        let now = jiff::Timestamp::now().as_millisecond();
        until(|| {
            let ran = self.restore_hastily(&format!("--topic {topic} --as unused --output json"));
            let answer: Value = serde_json::from_str(&ran.out).unwrap_or_default();
            let time = answer["plan"]["backup"]["timestamp"].as_i64();
            let has_old_parts = ["older", "could", "is marked"]
                .iter()
                .any(|it| ran.out.contains(it));
            let is_done = time > Some(now) && !has_old_parts;
            is_done.then_some(()).ok_or_else(|| format!("{ran:?}"))
        });
    }

    /// Copies the bucket to `directory`, where the tools of the test read it from now on. So they see no later backup.
    pub(super) fn freeze(&mut self, directory: &Path) {
        // The roots are read first, so that the copy has all their objects.
        let mut all = files(&self.bucket);
        let is_root = |path: &Path| path.parent().unwrap().ends_with("states");
        all.extend(files(&self.bucket).into_iter().filter(|it| !is_root(&it.0)));
        for (path, bytes) in all {
            let copy = directory.join(path.strip_prefix(&self.bucket).unwrap());
            fs::create_dir_all(copy.parent().unwrap()).unwrap();
            fs::write(copy, bytes).unwrap();
        }
        directory.clone_into(&mut self.bucket);
    }

    /// Deletes the restore points whose times `is_deleted` accepts.
    pub(super) fn delete_points(&self, is_deleted: impl Fn(i64) -> bool) {
        for path in files(&self.bucket).into_keys() {
            let time = path.file_name().unwrap().to_str().unwrap().parse();
            if path.parent().unwrap().ends_with("states") && time.is_ok_and(&is_deleted) {
                fs::remove_file(path).unwrap();
            }
        }
    }

    /// Kills the nodes, and deletes their disks.
    pub(super) fn lose(self) {
        self.cluster.kill_all();
    }
}
