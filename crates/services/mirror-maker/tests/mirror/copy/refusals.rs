//! Records that the target refuses.

use std::time::Duration;

use ottla_broker::{Broker, SecurityProtocol, Topic};
use ottla_client::{
    Admin, Compression, ConfigResource, Connector, ProduceRecord, Uuid,
    admin::acls::{Acl, AclOperation, PatternType, Permission, ResourceType},
    relay::produce_once,
    sasl::Mechanism,
};
use ottla_mirror_maker::{FlowSnapshot, Mirror};
use ottla_records::{BatchBuilder, HEADER_LEN, RecordDraft, SIZE_FIELD_END, WallMs, recompute_crc};

use super::{
    expect, failures::use_transaction_version_1, mirror, numbers, record, set, until_position,
    write_batch,
};
use crate::harness::{Clusters, admin, client, stop, until, until_status, write};

fn reason(flow: &FlowSnapshot, topic: &str) -> Option<String> {
    flow.topic(topic)?.stopped().next()?.stopped.clone()
}

pub(super) async fn until_stopped(mirror: &Mirror, topic: &str) -> String {
    let flow = until_status(mirror, "a stopped partition", |it| {
        reason(it, topic).is_some()
    })
    .await;
    reason(&flow, topic).unwrap()
}

#[tokio::test]
async fn a_refused_record_stops_its_partition_until_the_setting_is_fixed() {
    // Each topic, the setting that refuses its record, and the values that do and do not.
    let cases = [
        ("large", "max.message.bytes", "1000", "100000"),
        (
            "old",
            "message.timestamp.before.max.ms",
            "86400000",
            "9223372036854775807",
        ),
        ("keyless", "cleanup.policy", "compact", "delete"),
    ];
    let (mut a, mut b) = (Broker::builder().topic("other", 16), Broker::builder());
    for (topic, key, strict, _) in cases {
        a = a.topic(topic, 1);
        b = b.topic_with(Topic::new(format!("A.{topic}"), 1).set(key, strict));
    }
    let clusters = Clusters::of(a, b);
    let values_of = |topic| {
        let mut values = numbers(0..200);
        if topic == "large" {
            values[137] = "x".repeat(2000);
        }
        values
    };
    for (topic, ..) in cases {
        let values = values_of(topic);
        let mut records: Vec<_> = values.iter().map(|value| record(topic, value)).collect();
        records[137] = match topic {
            "old" => ProduceRecord {
                timestamp: Some(5),
                ..records[137]
            },
            "keyless" => ProduceRecord {
                key: None,
                ..records[137]
            },
            _ => records[137],
        };
        for batch in records.chunks(100) {
            write_batch(&clusters.a, Compression::None, batch).await;
        }
    }
    let running = mirror(&clusters, "config.properties.exclude = cleanup.policy");
    for (topic, key, ..) in cases {
        let reason = until_stopped(&running, topic).await;
        let start = format!(
            "{topic}-0 is stopped at source offset 137: A.{topic}-0 on B refuses the record"
        );
        assert!(
            reason.starts_with(&start) && reason.contains(key),
            "{reason}"
        );
        assert!(!reason.contains("settings sync"), "it is off: {reason}");
        until_position(&running, topic, 137).await;
        expect(&clusters, &format!("A.{topic}"), 0, &numbers(0..137)).await;
    }
    // Each slot has one of these partitions.
    for partition in 0..16 {
        write(&clusters.a, "other", partition, ["0"]).await;
    }
    let is_copied = |flow: &FlowSnapshot| {
        flow.topic("other")
            .is_some_and(|it| it.counts.records == 16)
    };
    until_status(&running, "the other partitions", is_copied).await;

    for (topic, key, _, lenient) in cases {
        set(&clusters.b, &format!("A.{topic}"), key, lenient).await;
    }
    for (topic, ..) in cases {
        expect(&clusters, &format!("A.{topic}"), 0, &values_of(topic)).await;
        assert_eq!(
            reason(&until_position(&running, topic, 200).await, topic),
            None
        );
    }
    stop(running).await;
}

/// A batch of one record, in gzip data that Java cannot read. A leader refuses it with `INVALID_RECORD` if
/// `has_wrong_checksum`, and otherwise with `UNKNOWN_SERVER_ERROR`.
fn unreadable_in_java(value: &str, has_wrong_checksum: bool) -> Vec<u8> {
    let mut builder = BatchBuilder::new().compression(Compression::Gzip);
    builder.append(&RecordDraft::new(WallMs(5), None, Some(value.as_bytes())));
    let mut bytes = builder.build().unwrap();
    let mut member = bytes.split_off(HEADER_LEN);
    if has_wrong_checksum {
        let (flags, header_end) = (3, 10);
        member[flags] |= 0x02;
        member.splice(header_end..header_end, [0, 0]);
    }
    let empty = Compression::Gzip.compress(None, &[]).unwrap();
    bytes.extend(empty.repeat(if has_wrong_checksum { 1 } else { 200 }));
    bytes.extend(member);
    let size = i32::try_from(bytes.len() - SIZE_FIELD_END).unwrap();
    bytes[SIZE_FIELD_END - 4..SIZE_FIELD_END].copy_from_slice(&size.to_be_bytes());
    let (header, payload) = bytes.split_first_chunk_mut().unwrap();
    recompute_crc(header, payload);
    bytes
}

#[tokio::test]
async fn a_batch_whose_compression_the_target_refuses_is_encoded_again() {
    let cases = [("checksum", true), ("members", false)];
    let (mut a, mut b) = (Broker::builder(), Broker::builder());
    let lasting = |name: &str| Topic::new(name, 1).set("retention.ms", "-1");
    for (topic, _) in cases {
        a = a.topic_with(lasting(topic).set("ottla.produce.validation", "relaxed"));
        b = b.topic_with(lasting(&format!("A.{topic}")));
    }
    let clusters = Clusters::of(a, b);
    let source = admin(&clusters.a);
    let leader = source.brokers().await.unwrap()[0].id;
    let connection = source.cluster().node(leader).await.unwrap();
    for (topic, has_wrong_checksum) in cases {
        let batch = unreadable_in_java("0", has_wrong_checksum);
        let timeout = Duration::from_secs(60);
        produce_once(&connection, topic, Uuid::ZERO, 0, &batch, timeout)
            .await
            .unwrap();
    }
    let running = mirror(&clusters, "");
    for (topic, _) in cases {
        expect(&clusters, &format!("A.{topic}"), 0, &numbers(0..1)).await;
    }
    stop(running).await;
}

#[tokio::test]
async fn the_settings_sync_does_not_undo_the_advice() {
    let (size, age) = ("max.message.bytes", "message.timestamp.before.max.ms");
    // Each topic, the setting that refuses its record, and a value that does not.
    let cases = [
        ("large", size, "100000"),
        ("old", age, "9223372036854775807"),
        ("keyless", "cleanup.policy", "delete"),
    ];
    let source = cases
        .iter()
        .fold(Broker::builder(), |all, it| all.topic(it.0, 1));
    let clusters = Clusters::of(source, Broker::builder());
    let (a, b) = (&clusters.a, &clusters.b);
    write(a, "large", 0, ["x".repeat(2000)]).await;
    write(a, "keyless", 0, ["0"]).await;
    let old = ProduceRecord {
        timestamp: Some(5),
        ..record("old", "0")
    };
    write_batch(a, Compression::None, &[old]).await;
    // The source has become stricter since it accepted these records.
    set(a, "large", size, "1000").await;
    set(a, "old", age, "86400000").await;
    set(a, "keyless", "cleanup.policy", "compact").await;
    let value = async |topic: &str, key: &str| {
        let described = admin(b)
            .describe_configs(&[ConfigResource::topic(topic)])
            .await;
        let mut entries = described.unwrap().remove(0).1.into_iter();
        entries.find(|it| it.name == key).unwrap().value.unwrap()
    };

    let syncing = "sync.topic.configs.enabled = true";
    let mut running = mirror(&clusters, syncing);
    for (topic, key, lenient) in cases {
        let reason = until_stopped(&running, topic).await;
        let (_, line) = reason.split_once("with this line: ").expect(&reason);
        assert!(
            line.contains("min.insync.replicas"),
            "the defaults stay excluded: {line}"
        );
        stop(running).await;
        running = mirror(&clusters, &format!("{syncing}\n{line}"));
        let remote = format!("A.{topic}");
        set(b, &remote, key, lenient).await;
        until_position(&running, topic, 1).await;

        set(a, topic, "flush.ms", "12345").await;
        until("a sync", async || {
            (value(&remote, "flush.ms").await == "12345").then_some(())
        })
        .await;
        assert_eq!(value(&remote, key).await, lenient);
    }
    stop(running).await;
}

#[tokio::test]
async fn max_request_size_splits_batches_and_stops_at_a_larger_record() {
    let clusters = Clusters::start(&[("t", 1)]);
    let mut values = numbers(0..300);
    values[250] = "x".repeat(2000);
    let records: Vec<_> = values.iter().map(|value| record("t", value)).collect();
    write_batch(&clusters.a, Compression::None, &records).await;
    let running = mirror(&clusters, "B.producer.max.request.size = 1500");
    let reason = until_stopped(&running, "t").await;
    assert!(
        reason.contains("offset 250") && reason.contains("max.request.size"),
        "{reason}"
    );
    until_position(&running, "t", 250).await;
    expect(&clusters, "A.t", 0, &values[..250]).await;
    stop(running).await;
}

#[tokio::test]
async fn a_topic_that_denies_writes_stops_only_its_own_partition() {
    const MODULE: &str = "org.apache.kafka.common.security.plain.PlainLoginModule required";
    let b = Broker::builder()
        .security_protocol(SecurityProtocol::SaslPlaintext)
        .set("sasl.enabled.mechanisms", "PLAIN")
        .set(
            "listener.name.sasl_plaintext.plain.sasl.jaas.config",
            format!("{MODULE} user_mirror=\"secret\";"),
        )
        .set(
            "authorizer.class.name",
            "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        )
        .set("allow.everyone.if.no.acl.found", true)
        .set("super.users", "User:ANONYMOUS");
    let clusters = Clusters::of(Broker::builder().topic("denied", 1).topic("other", 16), b);
    let connector =
        Connector::from(client(&clusters.b)).with_password(Mechanism::Plain, "mirror", "secret");
    let admin = Admin::new(connector.unwrap());
    // In this version, a denied partition fails the whole request that adds partitions to the transaction.
    use_transaction_version_1(&admin).await;
    let allow = async |operation| {
        let topic = (ResourceType::TOPIC, "A.denied", PatternType::LITERAL);
        let acl = Acl::new(topic, ("User:mirror", "*"), operation, Permission::ALLOW);
        admin.create_acls(&[acl]).await.unwrap().remove(0).unwrap();
    };
    allow(AclOperation::CREATE).await;
    allow(AclOperation::DESCRIBE).await;
    allow(AclOperation::DESCRIBE_CONFIGS).await;
    write(&clusters.a, "denied", 0, ["0"]).await;
    for partition in 0..16 {
        write(&clusters.a, "other", partition, ["0"]).await;
    }
    let login = format!(
        "B.security.protocol = SASL_PLAINTEXT\nB.sasl.mechanism = PLAIN\n\
         B.sasl.jaas.config = {MODULE} username=\"mirror\" password=\"secret\";"
    );
    let running = mirror(&clusters, &login);
    let reason = until_stopped(&running, "denied").await;
    assert!(
        reason.contains("offset 0") && reason.contains("to write to A.denied"),
        "{reason}"
    );
    let is_copied = |flow: &FlowSnapshot| {
        flow.topic("other")
            .is_some_and(|it| it.counts.records == 16)
    };
    until_status(&running, "the other partitions", is_copied).await;
    allow(AclOperation::WRITE).await;
    until_position(&running, "denied", 1).await;
    stop(running).await;
}
