//! The transactional producer, and consumers of committed records.

use std::{collections::BTreeMap, time::Duration};

use ottla_client::{
    ClientConfig, ClientError, Consumer, GroupMetadata, NewTopic, OffsetAndMetadata, Producer,
    ProducerConfig, TopicPartition, TransactionConfig,
    TransactionErrorKind::{Abortable, Fatal, InvalidState, Retriable},
};
use rustix::process::Signal;

use super::{
    POLL, block_on, client, create, processor::repeat, produce, read_until, reader, record, server,
    values, with_broker,
};

async fn initialized(client: &ClientConfig, config: ProducerConfig, id: &str) -> Producer {
    let mut transactions = TransactionConfig::new(id);
    transactions.allow_version_2 = !id.ends_with('1');
    let producer = Producer::transactional(client.clone(), config, transactions).unwrap();
    repeat(|| producer.init_transactions()).await.unwrap();
    producer
}

/// Begins a transaction, and waits until `value` is written in it.
async fn begin_with(producer: &Producer, topic: &str, value: &str) {
    loop {
        producer.begin_transaction().unwrap();
        match producer.send(&record(topic, 0, value)).await {
            // The metadata took longer than a short `max.block.ms`.
            Err(ClientError::Timeout(_)) => repeat(|| producer.abort_transaction()).await.unwrap(),
            sent => return drop(sent.unwrap().wait().await.unwrap()),
        }
    }
}

#[test]
fn only_committed_records_are_read() {
    with_broker(async |client| {
        for name in ["outcomes-1", "outcomes-2"] {
            let topic = NewTopic::new(name).partitions(1);
            create(&client, topic.config("max.message.bytes", "1000")).await;
            let producer = initialized(&client, ProducerConfig::default(), name).await;
            let outside = producer.send(&record(name, 0, "outside")).await;
            outside.expect_err("no transaction");
            let early = producer.commit_transaction().await;
            assert_eq!(early.unwrap_err().kind, InvalidState);
            producer.begin_transaction().unwrap();
            producer.commit_transaction().await.unwrap();

            begin_with(&producer, name, "first").await;
            producer.commit_transaction().await.unwrap();
            begin_with(&producer, name, "aborted").await;
            producer.abort_transaction().await.unwrap();

            // The broker refuses the second record, which leaves a gap in the sequence numbers.
            begin_with(&producer, name, "failed").await;
            let large = "x".repeat(2000);
            producer.send(&record(name, 0, &large)).await.unwrap();
            let failed = producer.commit_transaction().await;
            assert_eq!(failed.unwrap_err().kind, Abortable);
            producer.abort_transaction().await.unwrap();
            begin_with(&producer, name, "second").await;
            producer.commit_transaction().await.unwrap();

            begin_with(&producer, name, "fenced").await;
            let successor = initialized(&client, ProducerConfig::default(), name).await;
            let fenced = producer.commit_transaction().await.unwrap_err();
            assert_eq!((fenced.kind, fenced.is_outcome_unknown), (Fatal, false));
            assert_eq!(producer.begin_transaction().unwrap_err().kind, Fatal);
            begin_with(&successor, name, "closed").await;
            successor.close().await;

            produce(&client, name, 1, "end").await;
            let read = read_until(&client, name, 1, "end").await;
            assert_eq!(read, ["first", "second"], "{name}");
        }
    });
}

#[test]
fn a_consumer_waits_for_the_offsets_of_an_open_transaction() {
    with_broker(async |client| {
        for name in ["stable-1", "stable-2"] {
            create(&client, NewTopic::new(name).partitions(2)).await;
            produce(&client, name, 2, "old").await;
            produce(&client, name, 1, "new").await;
            let [pending, free] = [0, 1].map(|index| TopicPartition::new(name, index));
            let producer = initialized(&client, ProducerConfig::default(), name).await;
            producer.begin_transaction().unwrap();
            let offsets = BTreeMap::from([(pending.clone(), OffsetAndMetadata::new(1))]);
            let group = GroupMetadata::new(name);
            let sent = producer.send_offsets_to_transaction(&offsets, &group);
            sent.await.unwrap();

            let mut consumer = Consumer::new(client.clone(), reader(Some(name)));
            consumer.assign([pending.clone(), free.clone()]);
            while consumer.position(&free) != Some(1) {
                consumer.poll(POLL).await.unwrap();
            }
            assert_eq!(consumer.position(&pending), None);
            producer.commit_transaction().await.unwrap();
            let polled = consumer.poll(Duration::MAX).await.unwrap();
            assert_eq!(values(&polled), ["new"]);
        }
    });
}

#[test]
fn a_commit_without_a_response_cannot_be_aborted() {
    let server = server();
    block_on(async {
        let client = client(server.address());
        for name in ["doubt-1", "doubt-2"] {
            produce(&client, name, 1, "before").await;
            let config = ProducerConfig {
                max_block: Duration::from_millis(500),
                ..ProducerConfig::default()
            };
            let producer = initialized(&client, config, name).await;
            begin_with(&producer, name, "in doubt").await;
            server.signal(Signal::STOP);
            let error = producer.commit_transaction().await.unwrap_err();
            assert_eq!((error.kind, error.is_outcome_unknown), (Retriable, true));
            let refused = producer.abort_transaction().await.unwrap_err();
            assert_eq!(refused.kind, InvalidState);
            server.signal(Signal::CONT);
            repeat(|| producer.commit_transaction()).await.unwrap();
            begin_with(&producer, name, "end").await;
            repeat(|| producer.commit_transaction()).await.unwrap();
            let read = read_until(&client, name, 1, "end").await;
            assert_eq!(read, ["before", "in doubt"]);
        }
    });
}
