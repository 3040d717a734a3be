//! An integration test of a small service, with an embedded broker and `ottla-client`.
//!
//! `cargo run -p ottla-broker --example integration_test` runs it. In your own project, put the code in `tests/` and
//! replace `#[tokio::main]` with `#[tokio::test]`.
#![expect(clippy::print_stdout, reason = "an example shows its result")]

use std::{error::Error, ops::ControlFlow, time::Duration};

use ottla_broker::Broker;
use ottla_client::{
    AutoOffsetReset, ClientConfig, ClientError, Consumer, ConsumerConfig, Decompressor,
    ProduceRecord, Producer, ProducerConfig, Subscription,
};

/// The code under test: turns the next orders into invoices.
async fn bill(client: &ClientConfig) -> Result<(), ClientError> {
    let mut orders = subscribe(client, "billing", "orders");
    for order in poll(&mut orders).await? {
        send(client, "invoices", &format!("invoice for {order}")).await?;
    }
    orders.commit().await?;
    orders.close().await;
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut kafka = Broker::builder()
        .topic("orders", 1)
        .topic("invoices", 1)
        .start()?;
    let client = ClientConfig::new(kafka.bootstrap_servers())?;

    send(&client, "orders", "a kettle").await?;
    bill(&client).await?;

    // The service must continue from its committed offset after a restart of the broker.
    kafka.restart_node(1)?;
    send(&client, "orders", "two cups").await?;
    bill(&client).await?;

    let mut consumer = subscribe(&client, "test", "invoices");
    let invoices = poll(&mut consumer).await?;
    consumer.close().await;
    assert_eq!(invoices, ["invoice for a kettle", "invoice for two cups"]);
    println!("{invoices:?}");
    Ok(kafka.stop()?)
}

async fn send(client: &ClientConfig, topic: &str, value: &str) -> Result<(), ClientError> {
    let producer = Producer::new(client.clone(), ProducerConfig::default());
    let record = ProduceRecord {
        topic,
        value: Some(value.as_bytes()),
        ..ProduceRecord::default()
    };
    producer.send(&record).await?.wait().await?;
    producer.close().await;
    Ok(())
}

fn subscribe(client: &ClientConfig, group: &str, topic: &str) -> Consumer {
    let config = ConsumerConfig {
        group_id: Some(group.into()),
        auto_offset_reset: AutoOffsetReset::Earliest,
        ..ConsumerConfig::default()
    };
    let mut consumer = Consumer::new(client.clone(), config);
    consumer.subscribe(Subscription::Topics(vec![topic.into()]));
    consumer
}

/// Waits for records, and returns their values.
async fn poll(consumer: &mut Consumer) -> Result<Vec<String>, ClientError> {
    let (mut values, mut decompressor) = (Vec::new(), Decompressor::new());
    for batches in consumer.poll(Duration::from_secs(30)).await? {
        batches.for_each(&mut decompressor, |consumed| {
            let value = consumed.record.value.unwrap_or_default();
            values.push(String::from_utf8_lossy(value).into_owned());
            ControlFlow::Continue(())
        })?;
    }
    Ok(values)
}
