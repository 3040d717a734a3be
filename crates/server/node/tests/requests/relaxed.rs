//! `ottla.produce.validation=relaxed`.

use std::sync::Arc;

use ottla_protocol::messages::{
    ListOffsetsRequest, ListOffsetsResponse,
    list_offsets_request::{ListOffsetsPartition, ListOffsetsTopic},
};
use ottla_records::{BatchBuilder, Compression, RecordDraft, recompute_crc};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{TestNode, batch, config, records_of};
use ottla_types::{ErrorCode, WallMs, system_topics::PROBE_TOPIC};

pub(crate) const VALIDATION: &str = "ottla.produce.validation";
const RELAXED: (&str, &str) = (VALIDATION, "relaxed");
const OK: ErrorCode = ErrorCode::NONE;
/// Apache Kafka's answer to a batch that cannot be decompressed.
const REFUSED: ErrorCode = ErrorCode::UNKNOWN_SERVER_ERROR;

/// A batch of two offsets, with a right checksum, that cannot be decompressed.
pub(crate) fn malformed(time: WallMs) -> Vec<u8> {
    let mut builder = BatchBuilder::new().compression(Compression::Lz4);
    for key in [b"a", b"b"] {
        builder.append(&RecordDraft::new(time, Some(key), None));
    }
    let mut bytes = builder.build().expect("a batch");
    let (header, payload) = bytes.split_first_chunk_mut().expect("a header");
    // The frame's header and the block's length stay, and the block becomes a compressed one with an endless literal.
    let (block_flag, end_mark) = (10, payload.len() - 4);
    payload[block_flag] = 0;
    payload[block_flag + 1..end_mark].fill(0xff);
    recompute_crc(header, payload);
    bytes
}

fn start(disk: &MemoryFileSystem, settings: &[(&str, &str)]) -> TestNode {
    TestNode::start(Arc::new(disk.clone()), config(settings)).expect("a start")
}

fn send(node: &mut TestNode, topic: &str) -> ErrorCode {
    let bytes = malformed(node.now().wall);
    node.produce(topic, 0, bytes).error_code
}

fn offset_at(node: &mut TestNode, timestamp: i64) -> (ErrorCode, i64) {
    let request = ListOffsetsRequest {
        replica_id: -1,
        topics: vec![ListOffsetsTopic {
            name: "orders".into(),
            partitions: vec![ListOffsetsPartition {
                timestamp,
                ..ListOffsetsPartition::default()
            }],
            ..ListOffsetsTopic::default()
        }],
        ..ListOffsetsRequest::default()
    };
    let response = node.ask(7, &request);
    let response = response.read(ListOffsetsResponse::decode);
    let found = &response.topics[0].partitions[0];
    (found.error_code, found.offset)
}

#[test]
fn the_setting_of_the_topic_or_of_the_brokers_applies_at_once() {
    let mut node = start(&MemoryFileSystem::new(), &[]);
    node.create_topic("orders", 1, &[]);
    assert_eq!(send(&mut node, "orders"), REFUSED);
    for (resource, value, expected) in [
        ((4, ""), "relaxed", OK),
        ((2, "orders"), "full", REFUSED),
        ((4, ""), "full", REFUSED),
        ((2, "orders"), "relaxed", OK),
    ] {
        assert_eq!(node.configure(resource, VALIDATION, value), OK);
        assert_eq!(send(&mut node, "orders"), expected, "{resource:?} {value}");
    }
    let refused = node.configure((2, "orders"), VALIDATION, "none");
    assert_eq!(refused, ErrorCode::INVALID_CONFIG);
}

#[test]
fn topics_that_need_the_records_keep_the_full_check() {
    let mut node = start(&MemoryFileSystem::new(), &[RELAXED]);
    for (topic, setting, expected) in [
        ("same-codec", ("compression.type", "lz4"), OK),
        ("appended", ("message.timestamp.type", "LogAppendTime"), OK),
        ("other-codec", ("compression.type", "zstd"), REFUSED),
        ("compacted", ("cleanup.policy", "compact,delete"), REFUSED),
        (
            "recent",
            ("message.timestamp.before.max.ms", "9999"),
            REFUSED,
        ),
        ("small", ("max.decompressed.message.bytes", "9999"), REFUSED),
        (
            "typed",
            ("confluent.key.schema.validation", "true"),
            REFUSED,
        ),
        (PROBE_TOPIC, RELAXED, REFUSED),
    ] {
        assert_eq!(node.create_topic(topic, 1, &[setting]).error_code, OK);
        assert_eq!(send(&mut node, topic), expected, "{topic}");
    }
}

#[test]
fn a_malformed_batch_is_served_and_survives_a_crash_without_a_report_of_damage() {
    let disk = MemoryFileSystem::new();
    let mut node = start(&disk, &[]);
    node.create_topic("orders", 1, &[RELAXED]);
    let time = node.now().wall;
    assert_eq!(send(&mut node, "orders"), OK);
    let later = batch(WallMs(time.0 + 1), &["later"], None);
    assert_eq!(node.produce("orders", 0, later).base_offset, 2);
    let stored = node.fetch("orders", 0, 0);
    assert_eq!(stored.error_code, OK);
    for _ in 0..2 {
        assert_eq!(offset_at(&mut node, time.0), (OK, 0));
        assert_eq!(offset_at(&mut node, time.0 + 1), (OK, 2));
        assert_eq!(node.fetch("orders", 0, 0).records, stored.records);
        let later = records_of(&node.fetch("orders", 0, 2));
        assert_eq!(later, [(2, "later".to_owned())]);
        assert_eq!(node.problems(), [""; 0]);
        drop(node);
        node = start(&disk, &[]);
    }
}
