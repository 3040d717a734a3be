//! The share consumer.

use std::{ops::ControlFlow, time::Duration};

use ottla_advisor::why;
use ottla_client::{
    AcknowledgeType, AcknowledgementMode, AcquireMode, Admin, AlterConfig, ClientConfig,
    ClientError, ConfigResource, Decompressor, NewTopic, Producer, ProducerConfig, ShareConsumer,
    ShareConsumerConfig, TopicPartition, TransactionConfig,
};

use super::{POLL, create, produce, record, with_broker};
use crate::server::tool::run;

/// Creates the topic and share group `name`. Each of `transactions` is followed by a marker.
async fn fill(client: &ClientConfig, name: &str, transactions: &[&[&str]]) {
    create(client, NewTopic::new(name).partitions(1)).await;
    let group = ConfigResource::new(ConfigResource::GROUP, name);
    let earliest = [AlterConfig::set("share.auto.offset.reset", "earliest")];
    let admin = Admin::new(client.clone());
    admin.alter_configs(&group, &earliest).await.unwrap();
    let (config, id) = (ProducerConfig::default(), TransactionConfig::new(name));
    let producer = Producer::transactional(client.clone(), config, id).unwrap();
    producer.init_transactions().await.unwrap();
    for values in transactions {
        producer.begin_transaction().unwrap();
        for value in *values {
            producer.send(&record(name, 0, value)).await.unwrap();
        }
        producer.commit_transaction().await.unwrap();
    }
    producer.close().await;
}

fn join(client: &ClientConfig, mut config: ShareConsumerConfig) -> ShareConsumer {
    config.fetch_max_wait = POLL;
    let topic = config.group_id.clone();
    let mut consumer = ShareConsumer::new(client.clone(), config);
    consumer.subscribe([topic]);
    consumer
}

/// The next records, as `value@offset#delivery count`.
async fn next(consumer: &mut ShareConsumer) -> Vec<String> {
    let mut seen = Vec::new();
    while seen.is_empty() {
        for records in consumer.poll(POLL).await.unwrap() {
            let read = records.for_each(&mut Decompressor::new(), |it| {
                let record = it.consumed.record;
                let value = record.value.unwrap().escape_ascii();
                seen.push(format!("{value}@{}#{}", record.offset, it.delivery_count));
                ControlFlow::Continue(())
            });
            read.unwrap();
        }
    }
    seen
}

#[test]
fn each_acknowledgement_type_has_its_effect() {
    with_broker(async |client| {
        fill(&client, "explicit", &[&["a", "b"], &["c", "d"]]).await;
        let mut config = ShareConsumerConfig::new("explicit");
        config.acknowledgement = AcknowledgementMode::Explicit;
        let mut consumer = join(&client, config.clone());
        let partition = TopicPartition::new("explicit", 0);
        let acknowledge = |consumer: &mut ShareConsumer, offset, kind| {
            consumer.acknowledge(&partition, offset, kind)
        };
        assert_eq!(
            next(&mut consumer).await,
            ["a@0#1", "b@1#1", "c@3#1", "d@4#1"]
        );
        let refused = consumer.poll(POLL).await;
        assert!(matches!(refused, Err(ClientError::Argument(_))));
        acknowledge(&mut consumer, 2, AcknowledgeType::Accept).expect_err("a marker");
        acknowledge(&mut consumer, 0, AcknowledgeType::Accept).unwrap();
        acknowledge(&mut consumer, 1, AcknowledgeType::Release).unwrap();
        acknowledge(&mut consumer, 3, AcknowledgeType::Reject).unwrap();
        acknowledge(&mut consumer, 4, AcknowledgeType::Renew).unwrap();
        let [committed] = consumer.commit().await.try_into().unwrap();
        committed.result.unwrap();
        assert_eq!(committed.offsets, [0..=0, 1..=1, 3..=3, 4..=4]);

        assert_eq!(next(&mut consumer).await, ["d@4#1"]);
        acknowledge(&mut consumer, 4, AcknowledgeType::Accept).unwrap();
        assert_eq!(next(&mut consumer).await, ["b@1#2"]);
        // Closing releases the record.
        assert!(consumer.close().await.is_empty());

        let mut consumer = join(&client, config);
        assert_eq!(next(&mut consumer).await, ["b@1#3"]);
        acknowledge(&mut consumer, 1, AcknowledgeType::Accept).unwrap();
        let [closed] = consumer.close().await.try_into().unwrap();
        closed.result.unwrap();
    });
}

#[test]
fn the_tool_counts_no_marker_as_lag() {
    let server = super::server();
    super::block_on(async {
        let client = super::client(server.address());
        fill(&client, "jobs", &[&["a"]]).await;
        let (admin, before_marker) = (
            Admin::new(client),
            [(TopicPartition::new("jobs", 0), 1)].into(),
        );
        let altered = admin
            .alter_share_group_offsets("jobs", &before_marker)
            .await;
        altered.unwrap().into_values().for_each(Result::unwrap);
    });
    let tool = |line: &str| {
        run(
            server.address(),
            &format!("{line} --bootstrap-server {{B}}"),
        )
        .ok()
    };
    ottla_test_wait::until("the marker is written", || {
        tool("get-offsets --topic jobs") == "jobs:0:2\n"
    });
    let table = tool("share-groups --describe --group jobs");
    let row = table.lines().find(|it| it.starts_with("jobs")).unwrap();
    assert_eq!(
        Vec::from_iter(row.split_whitespace()),
        ["jobs", "jobs", "0", "1", "0"]
    );
}

#[test]
fn a_poll_accepts_the_last_one_and_the_record_limit_is_exact() {
    with_broker(async |client| {
        fill(&client, "implicit", &[&["a", "b", "c", "d", "e"]]).await;
        let (report, reports) = std::sync::mpsc::channel();
        let mut config = ShareConsumerConfig::new("implicit").on_acknowledged(move |done| {
            done.result.clone().unwrap();
            report.send(done.offsets.clone()).unwrap();
        });
        config.acquire_mode = AcquireMode::RecordLimit;
        config.max_poll_records = 2;
        let mut consumer = join(&client, config);
        assert_eq!(next(&mut consumer).await, ["a@0#1", "b@1#1"]);
        assert_eq!(next(&mut consumer).await, ["c@2#1", "d@3#1"]);
        assert_eq!(next(&mut consumer).await, ["e@4#1"]);
        consumer.commit_in_background();
        consumer.close().await;
        let accepted: Vec<_> = reports.try_iter().flatten().flatten().collect();
        assert_eq!(accepted, [0, 1, 2, 3, 4]);

        produce(&client, "implicit", 1, "f").await;
        let mut consumer = join(&client, ShareConsumerConfig::new("implicit"));
        let seen = next(&mut consumer).await;
        assert!(
            matches!(&seen[..], [only] if only.starts_with("f@")),
            "{seen:?}"
        );
    });
}

#[test]
fn the_diagnosis_names_the_record_that_blocks_a_key() {
    with_broker(async |client| {
        fill(&client, "ordered", &[]).await;
        let admin = Admin::new(client.clone());
        let group = ConfigResource::new(ConfigResource::GROUP, "ordered");
        let settings = [
            AlterConfig::set("ottla.share.ordering", "key"),
            AlterConfig::set("ottla.share.retry.backoff.ms", "3600000"),
            AlterConfig::set("ottla.share.retry.backoff.max.ms", "3600000"),
        ];
        admin.alter_configs(&group, &settings).await.unwrap();
        let producer = Producer::new(client.clone(), ProducerConfig::default());
        for value in ["a", "b", "c"] {
            let mut record = record("ordered", 0, value);
            record.key = Some(b"key");
            producer.send(&record).await.unwrap().wait().await.unwrap();
        }
        let mut config = ShareConsumerConfig::new("ordered");
        config.acknowledgement = AcknowledgementMode::Explicit;
        let mut consumer = join(&client, config);
        assert_eq!(next(&mut consumer).await, ["a@0#1"]);
        let partition = TopicPartition::new("ordered", 0);
        consumer
            .acknowledge(&partition, 0, AcknowledgeType::Release)
            .unwrap();
        let [committed] = consumer.commit().await.try_into().unwrap();
        committed.result.unwrap();

        let text = why::lag(&admin, "ordered", Duration::ZERO)
            .await
            .unwrap()
            .to_string();
        assert!(
            text.contains("Offset 0 of ordered-0 blocks 2 later records"),
            "{text}"
        );
        assert!(
            text.contains("The retry backoff holds back 1 record"),
            "{text}"
        );
    });
}
