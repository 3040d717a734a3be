//! [`History`]: a topic with numbered records of several keys, and the records that its groups have consumed.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::ControlFlow,
    time::Duration,
};

use ottla_client::{
    Admin, AutoOffsetReset, ClientConfig, Compression, Consumer, ConsumerConfig, Decompressor,
    Header, Isolation, OffsetSpec, ProduceRecord, Producer, ProducerConfig, TopicPartition,
    TransactionConfig, admin::groups::CommittedOffset, partition_for_key,
};
use ottla_test_wait::block_on;

use crate::server::tool;

const KEYS: u32 = 20;

/// A committed record.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Row {
    /// The record's place among all that were written. It is in a header, since some values are null.
    number: u32,
    key: Option<Vec<u8>>,
    value: Option<Vec<u8>>,
    /// The timestamp with its type.
    time: String,
}

pub(super) struct History {
    bootstrap: String,
    pub(super) topic: String,
    /// The number of acknowledged records.
    written: u32,
    consumed: BTreeMap<String, BTreeSet<u32>>,
}

impl History {
    pub(super) fn create(bootstrap: &str, topic: &str, partitions: u32, options: &str) -> Self {
        let line = format!(
            "topics create {topic} --partitions {partitions} {options} --bootstrap-server {{B}}"
        );
        tool::run(bootstrap, &line).ok();
        Self {
            bootstrap: bootstrap.to_owned(),
            topic: topic.to_owned(),
            written: 0,
            consumed: BTreeMap::new(),
        }
    }

    pub(super) fn client(&self) -> ClientConfig {
        ClientConfig::new(&self.bootstrap).unwrap()
    }

    pub(super) fn admin(&self) -> Admin {
        Admin::new(self.client())
    }

    /// Writes `count` records in several batches. Some have no key, and some no value.
    pub(super) fn write(&mut self, count: u32) {
        let config = ProducerConfig {
            compression: [Compression::None, Compression::Lz4][usize::from(self.written > 0)],
            batch_size: 300,
            ..ProducerConfig::default()
        };
        block_on(async {
            let producer = Producer::new(self.client(), config);
            let mut deliveries = Vec::new();
            for number in self.written..self.written + count {
                let (key, text) = (format!("key-{}", number % KEYS), number.to_string());
                let record = ProduceRecord {
                    topic: &self.topic,
                    key: (number % KEYS != 0).then_some(key.as_bytes()),
                    value: (number % 7 != 0).then_some(text.as_bytes()),
                    headers: &[Header {
                        key: b"number",
                        value: Some(text.as_bytes()),
                    }],
                    ..ProduceRecord::default()
                };
                deliveries.push(producer.send(&record).await.unwrap());
            }
            for delivery in deliveries {
                delivery.wait().await.unwrap();
            }
        });
        self.written += count;
    }

    /// Writes a record of each key in a transaction, and aborts it.
    pub(super) fn abort(&self) {
        block_on(async {
            let transactions = TransactionConfig::new(&self.topic);
            let producer =
                Producer::transactional(self.client(), ProducerConfig::default(), transactions)
                    .unwrap();
            producer.init_transactions().await.unwrap();
            producer.begin_transaction().unwrap();
            for key in (0..KEYS).map(|it| format!("key-{it}")) {
                let record = ProduceRecord {
                    topic: &self.topic,
                    key: Some(key.as_bytes()),
                    ..ProduceRecord::default()
                };
                producer.send(&record).await.unwrap();
            }
            producer.flush().await;
            producer.abort_transaction().await.unwrap();
        });
    }

    /// The committed records of each partition, with their offsets.
    fn read(&self) -> BTreeMap<TopicPartition, Vec<(i64, Row)>> {
        // After an interrupted swap, only the command's own client id can read the topic.
        let mut client = self.client();
        client.client_id = ottla_types::extensions::client_ids::RESTORE.to_owned();
        block_on(async {
            let (admin, name) = (Admin::new(client.clone()), self.topic.clone());
            let mut partitions = admin
                .partitions_by_topic(std::slice::from_ref(&name))
                .await
                .unwrap();
            let partitions = partitions
                .remove(&name)
                .unwrap()
                .expect("the name refers to a topic");
            let ends =
                admin.list_offsets(&partitions, OffsetSpec::Latest, Isolation::ReadUncommitted);
            let mut ends = ends.await.unwrap();
            let config = ConsumerConfig {
                auto_offset_reset: AutoOffsetReset::Earliest,
                isolation: Isolation::ReadCommitted,
                fetch_max_wait: Duration::from_millis(10),
                ..ConsumerConfig::default()
            };
            let mut consumer = Consumer::new(client, config);
            consumer.assign(partitions.clone());
            let mut rows = BTreeMap::from_iter(partitions.into_iter().map(|it| (it, Vec::new())));
            ends.retain(|_, end| *end > 0);
            while !ends.is_empty() {
                for batches in consumer.poll(Duration::from_secs(1)).await.unwrap() {
                    let own = rows.get_mut(batches.partition()).unwrap();
                    let add = |it: ottla_client::ConsumedRecord<'_>| {
                        let number = it.record.headers.clone().next().unwrap().value.unwrap();
                        let row = Row {
                            number: str::from_utf8(number).unwrap().parse().unwrap(),
                            key: it.record.key.map(<[u8]>::to_vec),
                            value: it.record.value.map(<[u8]>::to_vec),
                            time: format!("{} {:?}", it.record.timestamp, it.timestamp_type),
                        };
                        own.push((it.record.offset.0, row));
                        ControlFlow::Continue(())
                    };
                    batches.for_each(&mut Decompressor::new(), add).unwrap();
                    ends.retain(|it, end| {
                        it != batches.partition() || batches.next_offset() < Some(*end)
                    });
                }
            }
            rows
        })
    }

    /// All committed records, in the order in which they were written.
    pub(super) fn contents(&self) -> Vec<Row> {
        let mut rows = Vec::from_iter(self.read().into_values().flatten().map(|it| it.1));
        rows.sort();
        rows
    }

    /// Checks that the topic has each acknowledged record once, and each key's records in order in the partition that a
    /// producer would choose. Returns its number of partitions.
    pub(super) fn check_whole(&self) -> usize {
        let (partitions, mut numbers) = (self.read(), Vec::new());
        for (index, rows) in partitions.values().enumerate() {
            let mut latest = BTreeMap::new();
            for (_, row) in rows {
                numbers.push(row.number);
                if let Some(key) = &row.key {
                    assert_eq!(partition_for_key(key, partitions.len()), index, "{row:?}");
                    assert!(latest.insert(key, row.number) < Some(row.number), "{row:?}");
                }
            }
        }
        numbers.sort_unstable();
        assert_eq!(numbers, Vec::from_iter(0..self.written), "{}", self.topic);
        partitions.len()
    }

    pub(super) fn check(&self, partitions: usize) {
        assert_eq!(self.check_whole(), partitions);
    }

    /// Commits for `group` the first records of each partition. `choose` gets its index and its number of records.
    pub(super) fn commit(&mut self, group: &str, choose: impl Fn(usize, usize) -> usize) {
        let (mut offsets, mut consumed) = (BTreeMap::new(), BTreeSet::new());
        for (index, (partition, rows)) in self.read().into_iter().enumerate() {
            let read = &rows[..choose(index, rows.len())];
            consumed.extend(read.iter().map(|it| it.1.number));
            offsets.insert(
                partition,
                CommittedOffset::new(read.last().map_or(0, |it| it.0 + 1)),
            );
        }
        let results = block_on(self.admin().alter_group_offsets(group, &offsets)).unwrap();
        assert!(results.values().all(Result::is_ok), "{results:?}");
        self.consumed.insert(group.to_owned(), consumed);
    }

    /// Checks that `group` has an offset in each partition and skips no record. Returns the number that it repeats.
    pub(super) fn repeats(&self, group: &str) -> usize {
        let (admin, groups) = (self.admin(), [group.to_owned()]);
        let offsets =
            block_on(admin.complete_group_offsets(&groups, |it| it == self.topic)).remove(group);
        let offsets = BTreeMap::from_iter(offsets.unwrap().unwrap());
        let (partitions, mut repeats) = (self.read(), 0);
        assert!(offsets.keys().eq(partitions.keys()), "{offsets:?}");
        for (partition, rows) in partitions {
            for (offset, row) in rows {
                let was_consumed = self.consumed[group].contains(&row.number);
                let is_ahead = offset >= offsets[&partition].offset;
                assert!(was_consumed || is_ahead, "{group} skips {row:?}");
                repeats += usize::from(was_consumed && is_ahead);
            }
        }
        repeats
    }
}
