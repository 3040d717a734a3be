//! The client's share consumer, group protocols and transactions.

mod exactly_once;
mod export;
mod groups;
mod hidden;
#[path = "../../../../crates/client/examples/exactly_once/processor.rs"]
#[expect(clippy::print_stderr, reason = "an example")]
mod processor;
mod share;
mod skipping;
mod tail;
mod transactions;
mod waiting;

use std::{ops::ControlFlow, time::Duration};

use ottla_client::{
    Admin, AutoOffsetReset, ClientConfig, Consumer, ConsumerConfig, Decompressor, Isolation,
    NewTopic, PartitionBatches, ProduceRecord, Producer, ProducerConfig, TopicPartition,
};
use ottla_test_wait::block_on;
use tempfile::TempDir;

use crate::server::Server;

/// The limit of one poll in a loop that waits for a condition.
const POLL: Duration = Duration::from_millis(20);

/// Settings with which groups react quickly, and internal topics are small.
const HASTY: [&str; 9] = [
    "group.initial.rebalance.delay.ms=0",
    "group.consumer.heartbeat.interval.ms=100",
    "group.consumer.min.heartbeat.interval.ms=100",
    "group.consumer.assignment.interval.ms=0",
    "group.share.heartbeat.interval.ms=100",
    "group.share.min.heartbeat.interval.ms=100",
    "group.share.assignment.interval.ms=0",
    "share.coordinator.state.topic.num.partitions=1",
    "transaction.state.log.num.partitions=3",
];

fn server() -> Server {
    server_with(&[])
}

fn server_with(settings: &[&str]) -> Server {
    let single = [
        "share.coordinator.state.topic.replication.factor=1",
        "share.coordinator.state.topic.min.isr=1",
        "transaction.state.log.replication.factor=1",
        "transaction.state.log.min.isr=1",
    ];
    Server::start_with(
        TempDir::new().unwrap(),
        &[&HASTY[..], &single, settings].concat(),
    )
}

fn client(bootstrap: &str) -> ClientConfig {
    ClientConfig {
        retry_backoff: Duration::from_millis(20),
        ..ClientConfig::new(bootstrap).unwrap()
    }
}

/// Runs `test` against a new server, or against the broker at `OTTLA_TEST_BROKER`. That variable
/// checks the client against Apache Kafka, which must not have seen these tests before.
fn with_broker(test: impl AsyncFnOnce(ClientConfig)) {
    if let Some(address) = std::env::var_os("OTTLA_TEST_BROKER") {
        return block_on(test(client(address.to_str().unwrap())));
    }
    let server = server();
    block_on(test(client(server.address())));
}

async fn create(client: &ClientConfig, topic: NewTopic) {
    let admin = Admin::new(client.clone());
    for created in admin.create_topics(&[topic]).await.unwrap() {
        created.result.unwrap();
    }
}

fn record<'a>(topic: &'a str, partition: i32, value: &'a str) -> ProduceRecord<'a> {
    ProduceRecord {
        topic,
        partition: Some(partition),
        value: Some(value.as_bytes()),
        ..ProduceRecord::default()
    }
}

/// Writes `value` to each of the first `partitions` of `topic`.
async fn produce(client: &ClientConfig, topic: &str, partitions: i32, value: &str) {
    let producer = Producer::new(client.clone(), ProducerConfig::default());
    for partition in 0..partitions {
        let delivery = producer.send(&record(topic, partition, value)).await;
        delivery.unwrap().wait().await.unwrap();
    }
    producer.close().await;
}

fn values(polled: &[PartitionBatches]) -> Vec<String> {
    let mut values = Vec::new();
    for batches in polled {
        let read = batches.for_each(&mut Decompressor::new(), |consumed| {
            values.push(String::from_utf8(consumed.record.value.unwrap().to_vec()).unwrap());
            ControlFlow::Continue(())
        });
        read.unwrap();
    }
    values
}

/// The settings of a consumer of committed records, without automatic commits.
fn reader(group: Option<&str>) -> ConsumerConfig {
    ConsumerConfig {
        group_id: group.map(str::to_owned),
        isolation: Isolation::ReadCommitted,
        auto_offset_reset: AutoOffsetReset::Earliest,
        auto_commit: None,
        fetch_max_wait: POLL,
        ..ConsumerConfig::default()
    }
}

/// The committed values in the first `partitions` of `topic`, until `last` is read from each.
async fn read_until(
    client: &ClientConfig,
    topic: &str,
    partitions: i32,
    last: &str,
) -> Vec<String> {
    let mut consumer = Consumer::new(client.clone(), reader(None));
    consumer.assign((0..partitions).map(|index| TopicPartition::new(topic, index)));
    let (mut read, mut ended) = (Vec::new(), 0);
    while ended < partitions {
        for value in values(&consumer.poll(POLL).await.unwrap()) {
            if value == last {
                ended += 1;
            } else {
                read.push(value);
            }
        }
    }
    read
}
