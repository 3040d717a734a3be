//! A client for the topic `orders`.

use std::{ops::ControlFlow, time::Duration};

use ottla_client::{
    AutoOffsetReset, ClientConfig, Connector, Consumer, ConsumerConfig, Decompressor,
    ProduceRecord, Producer, ProducerConfig, Subscription,
};
pub(crate) use ottla_test_wait::block_on;

pub(crate) const TOPIC: &str = "orders";

pub(crate) fn connector(servers: &str) -> Connector {
    ClientConfig::new(servers).unwrap().into()
}

/// Writes a record, and returns its offset.
pub(crate) async fn produce(client: &Connector, value: &str) -> i64 {
    let producer = Producer::new(client.clone(), ProducerConfig::default());
    let record = ProduceRecord {
        topic: TOPIC,
        value: Some(value.as_bytes()),
        ..ProduceRecord::default()
    };
    let written = producer.send(&record).await.unwrap().wait().await.unwrap();
    producer.close().await;
    written.offset
}

/// Joins a group, reads at least `count` records from its committed offsets on, and commits.
pub(crate) async fn consume(client: &Connector, count: usize) -> Vec<String> {
    let config = ConsumerConfig {
        group_id: Some("billing".into()),
        auto_offset_reset: AutoOffsetReset::Earliest,
        fetch_max_wait: Duration::from_millis(10),
        ..ConsumerConfig::default()
    };
    let mut consumer = Consumer::new(client.clone(), config);
    consumer.subscribe(Subscription::Topics(vec![TOPIC.into()]));
    let (mut values, mut decompressor) = (Vec::new(), Decompressor::new());
    while values.len() < count {
        let polled = consumer.poll(Duration::from_secs(60)).await.unwrap();
        assert!(!polled.is_empty(), "no records after {values:?}");
        for batches in polled {
            let read = batches.for_each(&mut decompressor, |consumed| {
                values.push(String::from_utf8(consumed.record.value.unwrap().into()).unwrap());
                ControlFlow::Continue(())
            });
            read.unwrap();
        }
    }
    consumer.commit().await.unwrap();
    consumer.close().await;
    values
}

/// Writes a record, and checks that it is the next one that the group reads.
pub(crate) async fn round_trip(client: &Connector, value: &str) {
    produce(client, value).await;
    assert_eq!(consume(client, 1).await, [value]);
}
