//! The reader of state topics.

use std::ops::ControlFlow;

use ottla_client::{
    Admin, ClientConfig, ConsumerConfig, Decompressor, ErrorCode, NewTopic, Producer,
    ProducerConfig, TopicPartition,
    relay::{BatchFetcher, Failure, TailOptions, Tailed, TopicTail},
};
use ottla_test_wait::block_on;

use super::{client, create, record, server};

fn tail(client: &ClientConfig, options: TailOptions) -> TopicTail {
    let fetcher = BatchFetcher::new(client.clone(), ConsumerConfig::default());
    TopicTail::new(fetcher, "state", options)
}

/// The values that are read, and `restart` for each restart.
async fn read(tail: &mut TopicTail) -> Result<Vec<String>, Failure> {
    let mut steps = Vec::new();
    let read = tail.read_to_end(|_, step| {
        let Tailed::Batches(batches) = step else {
            steps.push("restart".to_owned());
            return Ok(());
        };
        batches.for_each(&mut Decompressor::new(), |consumed| {
            steps.push(String::from_utf8_lossy(consumed.record.value.unwrap()).into_owned());
            ControlFlow::Continue(())
        })
    });
    read.await?;
    Ok(steps)
}

async fn write(client: &ClientConfig, partition: i32, values: &[&str]) {
    let producer = Producer::new(client.clone(), ProducerConfig::default());
    for value in values {
        let record = record("state", partition, value);
        producer.send(&record).await.unwrap().wait().await.unwrap();
    }
}

#[test]
fn a_tail_continues_and_restarts_for_a_new_topic() {
    let server = server();
    let client = client(server.address());
    block_on(async {
        let mut all = tail(&client, TailOptions::default());
        let missing = read(&mut all).await.unwrap_err();
        assert_eq!(missing.code(), Some(ErrorCode::UNKNOWN_TOPIC_OR_PARTITION));

        create(&client, NewTopic::new("state").partitions(2)).await;
        write(&client, 0, &["a"]).await;
        let options = TailOptions {
            is_first_partition_only: true,
            skips_history: true,
            ..TailOptions::default()
        };
        let mut newest = tail(&client, options);
        assert_eq!(read(&mut all).await.unwrap(), ["restart", "a"]);
        assert_eq!(read(&mut newest).await.unwrap(), ["restart"]);

        write(&client, 0, &["b"]).await;
        write(&client, 1, &["c"]).await;
        assert_eq!(read(&mut all).await.unwrap(), ["b", "c"]);
        assert_eq!(read(&mut newest).await.unwrap(), ["b"]);

        let admin = Admin::new(client.clone());
        admin.delete_topics(&["state".into()]).await.unwrap();
        create(&client, NewTopic::new("state")).await;
        write(&client, 0, &["x", "y", "z"]).await;
        assert_eq!(read(&mut all).await.unwrap(), ["restart", "x", "y", "z"]);
    });
}

#[test]
fn deleted_records_are_an_error_unless_the_tail_follows_truncation() {
    let server = server();
    let client = client(server.address());
    block_on(async {
        create(&client, NewTopic::new("state")).await;
        let options = TailOptions {
            follows_truncation: true,
            ..TailOptions::default()
        };
        let mut following = tail(&client, options);
        let mut strict = tail(&client, TailOptions::default());
        read(&mut following).await.unwrap();
        read(&mut strict).await.unwrap();

        write(&client, 0, &["a", "b"]).await;
        let before = [(TopicPartition::new("state", 0), 1)];
        Admin::new(client.clone()).delete_records(&before).await;
        assert_eq!(read(&mut following).await.unwrap(), ["restart", "b"]);
        let options = TailOptions {
            needs_all_records: true,
            ..TailOptions::default()
        };
        for mut tail in [strict, tail(&client, options)] {
            let failure = read(&mut tail).await.unwrap_err();
            assert_eq!(failure.code(), Some(ErrorCode::OFFSET_OUT_OF_RANGE));
        }
    });
}
