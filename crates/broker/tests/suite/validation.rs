//! Schema validation of produced records, with the real registry.

mod support;

use ottla_broker::{Broker, EmbeddedCluster, Topic};
use ottla_client::{Admin, ClientConfig, NewTopic};
use ottla_metrics::{Scrape, Selection};
use ottla_records::{BatchBuilder, Compression, Header, RecordDraft};
use ottla_schemas::{
    Format,
    wire::{KEY_HEADER, VALUE_HEADER},
};
use ottla_types::ErrorCode;

use self::support::{
    Client,
    Produced::{self, At},
    TOPIC, VALUE_IDS, batch, batch_of, delete, record, register, start,
};
use crate::admin::support::block_on;

const SUBJECT: &str = "orders-value";
const AVRO: &str =
    r#"{"type": "record", "name": "shop.Order", "fields": [{"name": "amount", "type": "int"}]}"#;
const JSON: &str = r#"{"title": "Invoice", "type": "object", "required": ["amount"]}"#;
const PROTOBUF: &str = r#"syntax = "proto3"; package shop; message Item { int32 count = 1; } message Note { string text = 1; }"#;
/// A value with an id that no test registers.
const UNKNOWN: &[u8] = b"\0\0\0\0\x63";

fn admin(cluster: &EmbeddedCluster) -> Admin {
    Admin::new(ClientConfig::new(cluster.bootstrap_servers()).unwrap())
}

fn strategy(name: &str) -> String {
    format!("io.confluent.kafka.serializers.subject.{name}Strategy")
}

#[test]
fn a_value_needs_an_id_of_its_subject() {
    let (cluster, mut client) = start(&[VALUE_IDS]);
    let own = register(&cluster, SUBJECT, Format::Json, JSON).framed(&[], b"not examined");
    let other = register(&cluster, "other-value", Format::Json, "{}").framed(&[], b"{}");
    let elsewhere = register(&cluster, ":.test:orders-value", Format::Json, "true").header();
    let refusals: [(&[u8], &str); 5] = [
        (
            &other,
            "The schema 2 of the value is not registered under the subject orders-value",
        ),
        (&elsewhere, "is not registered"),
        (UNKNOWN, "The schema 99 of the value"),
        (b"plain", "The value has no schema id"),
        (b"", "The value has no schema id"),
    ];
    for (codec, offset) in Compression::ALL.into_iter().zip((0..).step_by(2)) {
        let mut send = |value: Option<&[u8]>| {
            let records = [record(Some(b"any key"), Some(&own)), record(None, value)];
            client.produce(batch(BatchBuilder::new().compression(codec), &records))
        };
        for (value, reason) in refusals {
            send(Some(value)).assert_invalid(1, reason);
        }
        assert_eq!(send(None), At(offset));
    }
    let mut scrape = Scrape::new(Selection::default());
    cluster.node(1).unwrap().metrics().collect(&mut scrape);
    let counted = "ottla_schema_validation_invalid_batches_total{topic=\"orders\"} 25\n";
    assert!(scrape.finish().contains(counted));
}

#[test]
fn the_last_id_header_takes_the_place_of_the_prefix() {
    let (cluster, mut client) = start(&[VALUE_IDS, ("ottla.key.schema.data.validation", "true")]);
    let value = register(&cluster, SUBJECT, Format::Json, JSON);
    let key = register(
        &cluster,
        "orders-key",
        Format::Json,
        r#"{"type": "integer"}"#,
    );
    let (good, wrong, prefixed) = (value.header(), key.header(), value.framed(&[], b"2"));
    let mut send = |data: &[u8], ids: &[Option<&[u8]>]| {
        let header = |value| Header {
            key: VALUE_HEADER.as_bytes(),
            value,
        };
        let headers: Vec<_> = ids.iter().copied().map(header).collect();
        client.record(RecordDraft {
            headers: &headers,
            ..record(None, Some(data))
        })
    };
    assert_eq!(send(b"2", &[Some(&wrong), Some(&good)]), At(0));
    assert_eq!(send(&prefixed, &[None]), At(1));
    send(&prefixed, &[Some(&good), Some(&wrong)]).assert_invalid(0, &key.guid.to_string());
    send(&prefixed, &[Some(b"\x01short")]).assert_invalid(0, "does not hold a schema id");

    let headers = &[Header {
        key: KEY_HEADER.as_bytes(),
        value: Some(&wrong),
    }];
    let mut send = |key, value| {
        client.record(RecordDraft {
            headers,
            ..record(Some(key), value)
        })
    };
    assert_eq!(send(b"2", None), At(2));
    send(b"2.5", None).assert_invalid(0, "The key does not match its schema");
    send(b"2", Some(b"2")).assert_invalid(0, "The value has no schema id");
}

#[test]
fn the_data_of_each_record_must_match_its_schema() {
    let cases: [(_, _, &[u8], &[u8]); 3] = [
        (Format::Json, JSON, br#"{"amount": 3}"#, b"{}"),
        (Format::Protobuf, PROTOBUF, b"\x0a\x01a", b"\x0a\x01\xff"),
        (Format::Avro, AVRO, b"\x06", b"\x86"),
    ];
    for (format, text, good, bad) in cases {
        let (cluster, mut client) = start(&[("ottla.value.schema.data.validation", "true")]);
        let schema = register(&cluster, SUBJECT, format, text);
        let [good, bad] = [good, bad].map(|data| schema.framed(&[1], data));
        let refused = client.values(&[&good, &good, &bad]);
        refused.assert_invalid(2, "The value does not match its schema 1: ");
        assert_eq!(client.values(&[&good, &good]), At(0), "{format:?}");
    }
}

#[test]
fn the_record_strategies_use_the_name_of_each_message() {
    for (name, own, other) in [
        ("RecordName", "", "orders-"),
        ("TopicRecordName", "orders-", ""),
    ] {
        let (cluster, mut client) = start(&[
            VALUE_IDS,
            ("confluent.value.subject.name.strategy", &strategy(name)),
        ]);
        let register =
            |start, name, format, text| register(&cluster, &format!("{start}{name}"), format, text);
        let order = register(own, "Order", Format::Json, r#"{"title": "Order"}"#).framed(&[], b"");
        let json = register(other, "Invoice", Format::Json, JSON).framed(&[], b"");
        let nameless = register(own, "string", Format::Json, "{}").framed(&[], b"");
        let protobuf = register(own, "shop.Note", Format::Protobuf, PROTOBUF);
        let [item, note, missing] = [0, 1, 2].map(|index| protobuf.framed(&[index], b""));
        client
            .values(&[&order, &json])
            .assert_invalid(1, "is not registered");
        client
            .values(&[&note, &item])
            .assert_invalid(1, "is not registered");
        client
            .values(&[&note, &missing])
            .assert_invalid(1, "has no record name");
        client
            .values(&[&note, &note[..5]])
            .assert_invalid(1, "message indexes");
        client
            .values(&[&nameless])
            .assert_invalid(0, "has no record name");
        register(own, "Invoice", Format::Json, JSON);
        assert_eq!(client.values(&[&order, &json, &note, &order]), At(0));
    }
}

#[test]
fn only_a_permanent_deletion_ends_the_use_of_an_id() {
    let (cluster, mut client) = start(&[VALUE_IDS]);
    let value = register(&cluster, SUBJECT, Format::Json, JSON).framed(&[], b"");
    delete(&cluster, "/subjects/orders-value");
    assert_eq!(client.values(&[&value]), At(0));
    delete(&cluster, "/subjects/orders-value?permanent=true");
    client
        .values(&[&value])
        .assert_invalid(0, "is not registered");
}

#[test]
fn a_refusal_creates_no_topic() {
    let topic = Topic::new(TOPIC, 1).set(VALUE_IDS.0, true);
    let cluster = Broker::builder().topic_with(topic).start().unwrap();
    Client::of(&cluster, 1)
        .values(&[UNKNOWN])
        .assert_invalid(0, "is not registered");
    let topics = block_on(async { admin(&cluster).list_topics().await }).unwrap();
    assert!(topics.iter().all(|it| it.name != "_schemas"));
}

/// Three nodes. The first has the registry's port, the second leads the topic, and the third has the only replica of
/// `_schemas`.
fn divided() -> (EmbeddedCluster, Client) {
    let builder = Broker::builder().nodes(3).set("min.insync.replicas", 1);
    let builder = builder.set_on(1, "ottla.schema.registry.listener", "127.0.0.1:0");
    let cluster = builder.start().unwrap();
    let on = |node, name| NewTopic::new(name).assignments([(0, vec![node])].into());
    let topics = [
        on(2, TOPIC).config(VALUE_IDS.0, VALUE_IDS.1),
        on(3, "_schemas").config("cleanup.policy", "compact"),
    ];
    block_on(async { admin(&cluster).create_topics(&topics).await }).unwrap();
    let mut client = Client::of(&cluster, 2);
    client.until(b"", |it| matches!(it, Produced::Invalid(_)));
    (cluster, client)
}

#[test]
fn a_broker_without_the_port_accepts_new_ids_at_once_and_in_order() {
    let (cluster, mut client) = divided();
    let mut value = Vec::new();
    for round in 0..5 {
        let text = format!(r#"{{"title": "Version {round}"}}"#);
        value = register(&cluster, SUBJECT, Format::Json, &text).framed(&[], b"");
        let tombstone = batch(BatchBuilder::new(), &[record(None, None)]);
        let batches = vec![
            batch_of(&[&value]),
            tombstone.clone(),
            batch_of(&[UNKNOWN]),
            tombstone,
        ];
        let mut answers = client.pipeline(batches);
        answers.remove(2).assert_invalid(0, "is not registered");
        assert_eq!(answers, [0, 1, 2].map(|it| At(3 * round + it)));
    }
    delete(&cluster, "/subjects/orders-value");
    delete(&cluster, "/subjects/orders-value?permanent=true");
    client.until(&value, |it| matches!(it, Produced::Invalid(_)));
}

#[test]
fn without_the_registrys_topic_known_ids_pass_and_others_are_retried() {
    let (mut cluster, mut client) = divided();
    let value = register(&cluster, SUBJECT, Format::Json, JSON).framed(&[], b"");
    assert_eq!(client.values(&[&value]), At(0));
    cluster.stop_node(3).unwrap();
    assert_eq!(client.values(&[&value]), At(1));
    client.timeout_ms = 0;
    let unknown = client.values(&[UNKNOWN]);
    assert!(
        matches!(&unknown, Produced::Failed(ErrorCode::NOT_ENOUGH_REPLICAS, text) if text.contains("registry cannot be read")),
        "{unknown:?}"
    );
    client.timeout_ms = 30_000;
    cluster.start_node(3).unwrap();
    client.until(UNKNOWN, |it| matches!(it, Produced::Invalid(_)));
    assert_eq!(client.values(&[&value]), At(2));
}
