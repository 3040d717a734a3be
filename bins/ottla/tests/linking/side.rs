//! One cluster of a test, and the link between two.

use std::{io::Write as _, ops::ControlFlow, time::Duration};

use ottla_broker::{Broker, Builder, EmbeddedCluster};
use ottla_cli::{Io, tool_for};
use ottla_client::{
    Admin, ClientConfig, ClientError, Connector, ConsumerConfig, Decompressor, Isolation,
    OffsetSpec, ProduceRecord, Producer, ProducerConfig, TopicPartition, TransactionConfig,
    relay::{BatchFetcher, FetchPosition, writer::retry},
};
use ottla_test_wait as wait;
use serde_json::Value;
use tempfile::{NamedTempFile, TempDir};
use tokio::runtime::Runtime;

/// The topic of most tests.
pub(crate) const TOPIC: &str = "t";

pub(crate) struct Side {
    pub(crate) kafka: EmbeddedCluster,
    /// The runtime of this side's clients, which outlive single calls.
    pub(crate) runtime: Runtime,
    files: TempDir,
}

pub(crate) fn builder() -> Builder {
    Broker::builder()
        .set("auto.create.topics.enable", false)
        .fault_injection()
}

/// A source with [`TOPIC`], and an empty target.
pub(crate) fn pair() -> (Side, Side) {
    (Side::of(builder().topic(TOPIC, 1)), Side::of(builder()))
}

impl Side {
    pub(crate) fn of(builder: Builder) -> Self {
        let mut runtime = tokio::runtime::Builder::new_multi_thread();
        Self {
            kafka: builder.start().unwrap(),
            runtime: runtime.worker_threads(1).enable_all().build().unwrap(),
            files: TempDir::new().unwrap(),
        }
    }

    pub(crate) fn connector(&self) -> Connector {
        ClientConfig::new(self.kafka.bootstrap_servers())
            .unwrap()
            .into()
    }

    pub(crate) fn admin<T>(&self, call: impl AsyncFnOnce(Admin) -> T) -> T {
        self.runtime
            .block_on(async { call(Admin::new(self.connector())).await })
    }

    /// Runs a tool against this cluster. Returns its exit code, and both its streams.
    pub(crate) fn try_tool(&self, line: &str) -> (i32, String) {
        let mut words = line.split(' ');
        let (tool, (io, captured)) = (tool_for(words.next().unwrap()).unwrap(), Io::captured(b""));
        let mut words = Vec::from_iter(words);
        // `transactions` takes the address before its command.
        let at = if line.starts_with("transactions") {
            0
        } else {
            words.len()
        };
        words.splice(
            at..at,
            ["--bootstrap-server", self.kafka.bootstrap_servers()],
        );
        let code = (tool.run)(words.into_iter().map(Into::into).collect(), io);
        (code, captured.out() + &captured.err())
    }

    #[track_caller]
    pub(crate) fn tool(&self, line: &str) -> String {
        let (code, output) = self.try_tool(line);
        assert_eq!(code, 0, "{line}: {output}");
        output
    }

    /// Runs `cluster-mirrors` for the link `dr`.
    #[track_caller]
    pub(crate) fn mirrors(&self, options: &str) -> String {
        self.tool(&format!("cluster-mirrors --mirror dr {options}"))
    }

    /// Checks that `cluster-mirrors` fails, and names `cause`.
    #[track_caller]
    pub(crate) fn refuses(&self, options: &str, cause: &str) {
        let (code, output) = self.try_tool(&format!("cluster-mirrors --mirror dr {options}"));
        assert!(
            code == 1 && output.contains(cause),
            "{options}: {code} {output}"
        );
    }

    /// The path of a new link file with this cluster as the source.
    pub(crate) fn link_file(&self, settings: &str) -> String {
        let (mut file, path) = NamedTempFile::new_in(&self.files).unwrap().keep().unwrap();
        let servers = self.kafka.bootstrap_servers();
        let interval = if settings.contains("sync.interval.ms") {
            ""
        } else {
            "sync.interval.ms=100\n"
        };
        let text = format!("bootstrap.servers={servers}\n{interval}{settings}");
        file.write_all(text.as_bytes()).unwrap();
        path.display().to_string()
    }

    /// Creates the link `dr` from `source`.
    #[track_caller]
    pub(crate) fn link(&self, source: &Self, settings: &str) -> String {
        let file = source.link_file(settings);
        self.mirrors(&format!("--create --mirror-config {file}"))
    }

    /// The JSON of a topic of the link; null if it has none of that name.
    pub(crate) fn status(&self, topic: &str) -> Value {
        let (_, output) = self.try_tool("cluster-mirrors --describe --json");
        let status: Value = output
            .lines()
            .next()
            .and_then(|it| it.parse().ok())
            .unwrap_or_default();
        let mut topics = status["links"][0]["topics"]
            .as_array()
            .into_iter()
            .flatten();
        topics
            .find(|it| it["name"] == topic)
            .cloned()
            .unwrap_or_default()
    }

    /// Waits until `--describe` contains `text`.
    #[track_caller]
    pub(crate) fn wait_for_text(&self, text: &str) -> String {
        wait::retry(|| {
            let (_, output) = self.try_tool("cluster-mirrors --describe");
            if output.contains(text) {
                Ok(output)
            } else {
                Err(output)
            }
        })
    }

    /// Waits until the copy of `topic` has the ends of `source`.
    #[track_caller]
    pub(crate) fn catch_up(&self, source: &Self, topic: &str) {
        wait::retry(|| {
            let status = self.status(topic);
            let ends = status["partitions"]
                .as_array()
                .into_iter()
                .flatten()
                .map(|it| it["end"].as_i64().unwrap_or(-1));
            let is_equal = status["lag"] == 0
                && Vec::from_iter(ends) == source.offsets(topic, OffsetSpec::Latest);
            if is_equal {
                Ok(())
            } else {
                Err(self.try_tool("cluster-mirrors --describe --topics .*").1)
            }
        });
    }

    pub(crate) fn offsets(&self, topic: &str, spec: OffsetSpec) -> Vec<i64> {
        self.admin(async |admin| {
            let count = admin
                .describe_partitions(&[topic.into()])
                .await
                .unwrap()
                .topics[topic]
                .partitions
                .len();
            let partitions = Vec::from_iter(
                (0..)
                    .take(count)
                    .map(|index| TopicPartition::new(topic, index)),
            );
            admin
                .list_offsets(&partitions, spec, Isolation::ReadUncommitted)
                .await
                .unwrap()
                .into_values()
                .collect()
        })
    }

    pub(crate) fn offset(
        &self,
        partition: &TopicPartition,
        spec: OffsetSpec,
        isolation: Isolation,
    ) -> i64 {
        let wanted = std::slice::from_ref(partition);
        wait::retry(|| {
            let found = self.admin(async |admin| admin.list_offsets(wanted, spec, isolation).await);
            found.map(|it| it[partition]).map_err(|it| it.to_string())
        })
    }

    /// The high watermark.
    pub(crate) fn end(&self, partition: &TopicPartition) -> i64 {
        self.offset(partition, OffsetSpec::Latest, Isolation::ReadUncommitted)
    }

    /// Writes `key=value` words to partition 0, each in a batch of its own. An empty value is a tombstone.
    pub(crate) fn try_write(&self, topic: &str, words: &str) -> Result<(), ClientError> {
        self.runtime.block_on(async {
            let producer = Producer::new(self.connector(), ProducerConfig::default());
            let sent = send(&producer, (topic, 0), words).await;
            producer.close().await;
            sent
        })
    }

    #[track_caller]
    pub(crate) fn write(&self, words: &str) {
        self.try_write(TOPIC, words).unwrap();
    }

    /// Writes words to [`TOPIC`] in a transaction that stays open.
    pub(crate) fn begin(&self, id: &str, words: &str) -> Transaction<'_> {
        let producer = self.runtime.block_on(async {
            let producer = Producer::transactional(
                self.connector(),
                ProducerConfig::default(),
                TransactionConfig::new(id),
            )
            .unwrap();
            producer.init_transactions().await.unwrap();
            producer.begin_transaction().unwrap();
            send(&producer, (TOPIC, 0), words).await.unwrap();
            producer
        });
        Transaction(self, producer)
    }

    /// The records of a partition as `offset:key=value` words. With `is_detailed`, each has its timestamp and headers.
    pub(crate) fn read_partition(
        &self,
        partition: &TopicPartition,
        isolation: Isolation,
        is_detailed: bool,
    ) -> Vec<String> {
        let config = ConsumerConfig {
            isolation,
            fetch_max_wait: Duration::ZERO,
            ..ConsumerConfig::default()
        };
        let text =
            |bytes: Option<&[u8]>| String::from_utf8_lossy(bytes.unwrap_or_default()).into_owned();
        self.admin(async |admin| {
            let fetcher = BatchFetcher::new(self.connector(), config);
            let read = async || {
                let ask = async |spec| {
                    Ok::<_, ClientError>(
                        admin
                            .list_offsets(std::slice::from_ref(partition), spec, isolation)
                            .await?[partition],
                    )
                };
                let (mut offset, end, mut words) = (
                    ask(OffsetSpec::Earliest).await?,
                    ask(OffsetSpec::Latest).await?,
                    Vec::new(),
                );
                let metadata = fetcher
                    .metadata(std::slice::from_ref(&partition.topic))
                    .await?;
                let leader = metadata
                    .partition(&partition.topic, partition.partition.0)
                    .unwrap()
                    .leader;
                while offset < end {
                    let position = [FetchPosition::new(partition.clone(), offset, None)];
                    let Some(batches) = fetcher
                        .fetch(&metadata, leader, &position, i32::MAX)
                        .await?
                        .remove(0)?
                        .batches
                    else {
                        continue;
                    };
                    batches.for_each(&mut Decompressor::new(), |it| {
                        let record = it.record;
                        let details = is_detailed.then(|| {
                            details(
                                record.timestamp,
                                record.value,
                                &Vec::from_iter(record.headers),
                            )
                        });
                        words.push(format!(
                            "{}:{}={}{}",
                            record.offset.0,
                            text(record.key),
                            text(record.value),
                            details.unwrap_or_default()
                        ));
                        ControlFlow::Continue(())
                    })?;
                    offset = batches
                        .batches()
                        .flatten()
                        .last()
                        .unwrap()
                        .0
                        .header()
                        .last_offset()
                        .0
                        + 1;
                }
                Ok(words)
            };
            retry(read).await.unwrap()
        })
    }

    /// The first offset and the number of records of each batch that one fetch of [`TOPIC`] returns.
    pub(crate) fn batches(&self, offset: i64) -> Vec<(i64, i32)> {
        self.runtime.block_on(async {
            let fetcher = BatchFetcher::new(self.connector(), ConsumerConfig::default());
            let metadata = fetcher.metadata(&[TOPIC.into()]).await.unwrap();
            let leader = metadata.partition(TOPIC, 0).unwrap().leader;
            let position = [FetchPosition::new(
                TopicPartition::new(TOPIC, 0),
                offset,
                None,
            )];
            let outcomes = fetcher.fetch(&metadata, leader, &position, i32::MAX).await;
            let found = outcomes.unwrap().remove(0).unwrap().batches.unwrap();
            let all = ottla_records::batches(found.bytes()).map(Result::unwrap);
            all.map(|it| (it.base_offset().0, it.records_count()))
                .collect()
        })
    }

    /// The committed records of partition 0.
    pub(crate) fn read(&self, topic: &str) -> String {
        self.read_partition(
            &TopicPartition::new(topic, 0),
            Isolation::ReadCommitted,
            false,
        )
        .join(" ")
    }

    /// Waits for the copy of `topic`, and compares it with its source at both isolation levels.
    #[track_caller]
    pub(crate) fn assert_equal(&self, source: &Self, topic: &str) {
        self.catch_up(source, topic);
        for index in (0..).take(source.offsets(topic, OffsetSpec::Latest).len()) {
            for isolation in [Isolation::ReadCommitted, Isolation::ReadUncommitted] {
                let read = |side: &Self| {
                    side.read_partition(&TopicPartition::new(topic, index), isolation, true)
                };
                assert_eq!(read(self), read(source), "{topic}-{index}, {isolation:?}");
            }
        }
    }

    pub(crate) fn delete_before(&self, offset: i64) -> Result<i64, ClientError> {
        let before = [(TopicPartition::new(TOPIC, 0), offset)];
        self.admin(async |admin| {
            admin
                .delete_records(&before)
                .await
                .into_values()
                .next()
                .unwrap()
        })
    }
}

/// The part of a detailed word that follows the value.
pub(crate) fn details(
    timestamp: i64,
    value: Option<&[u8]>,
    headers: &[ottla_client::Header<'_>],
) -> String {
    let null = if value.is_none() { "null" } else { "" };
    format!("{null}@{timestamp}{headers:?}")
}

pub(crate) async fn send(
    producer: &Producer,
    (topic, partition): (&str, i32),
    words: &str,
) -> Result<(), ClientError> {
    for (key, value) in words.split(' ').filter_map(|it| it.split_once('=')) {
        let record = ProduceRecord {
            topic,
            partition: Some(partition),
            key: Some(key.as_bytes()),
            value: Some(value.as_bytes()).filter(|it| !it.is_empty()),
            headers: &[ottla_client::Header {
                key: b"h",
                value: Some(key.as_bytes()),
            }],
            ..ProduceRecord::default()
        };
        producer.send(&record).await?.wait().await?;
    }
    Ok(())
}

pub(crate) struct Transaction<'a>(&'a Side, Producer);

impl Transaction<'_> {
    /// Ends the transaction, and waits for its marker.
    pub(crate) fn end(self, commits: bool) {
        let Self(side, producer) = self;
        let before = side.offsets(TOPIC, OffsetSpec::Latest);
        side.runtime.block_on(async {
            match commits {
                true => producer.commit_transaction().await.unwrap(),
                false => producer.abort_transaction().await.unwrap(),
            }
            producer.close().await;
        });
        wait::until("the marker is written", || {
            side.offsets(TOPIC, OffsetSpec::Latest) != before
        });
    }
}
