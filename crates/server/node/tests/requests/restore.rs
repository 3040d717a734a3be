//! The Produce requests of `ottla restore`, and topics with `ottla.restore.in.progress`.

use std::sync::Arc;

use ottla_node::{Admission, Answered, ConnectionFacts, Operation, Resource};
use ottla_protocol::messages::{
    ProduceResponse, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
    write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic},
};
use ottla_records::{
    BatchBuilder, Compression, RecordDraft, batches, control::EndTxnMarker, recompute_crc, stamp,
};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{TestNode, batch, config, produce_request, records_of};
use ottla_types::{ErrorCode, LeaderEpoch, Offset, ProducerEpoch, ProducerId, WallMs};

const OK: ErrorCode = ErrorCode::NONE;
const FLAG: &str = "ottla.restore.in.progress";
const PRODUCER: ProducerId = ProducerId(1 << 62 | 7);

fn start(disk: &MemoryFileSystem) -> TestNode {
    TestNode::start(Arc::new(disk.clone()), config(&[])).expect("a start")
}

fn node(disk: &MemoryFileSystem) -> TestNode {
    let mut node = start(disk);
    let settings = [
        (FLAG, "true"),
        ("retention.ms", "-1"),
        ("message.timestamp.type", "LogAppendTime"),
    ];
    assert_eq!(node.create_topic("t", 1, &settings).error_code, OK);
    node
}

fn at(offset: i64, builder: BatchBuilder) -> Vec<u8> {
    let mut builder = builder
        .base_offset(Offset(offset))
        .leader_epoch(LeaderEpoch(99));
    builder.append(&RecordDraft::new(WallMs(5), None, Some(b"v")));
    builder.build().expect("a batch")
}

fn plain(offsets: &[i64]) -> Vec<u8> {
    let each = offsets.iter().map(|it| at(*it, BatchBuilder::new()));
    each.flatten().collect()
}

fn restore(node: &mut TestNode, expected_end: i64, records: Vec<u8>) -> ErrorCode {
    let batches = [(0, records)];
    let mut request = produce_request(-1, "t", &batches);
    request.transactional_id = Some(expected_end.to_string().into());
    node.set_client_id("__ottla_restore");
    let response = node.ask(12, &request);
    node.set_client_id("test");
    response.read(ProduceResponse::decode).responses[0].partition_responses[0].error_code
}

#[test]
fn restored_batches_keep_their_offsets_and_timestamps_through_a_restart() {
    let disk = MemoryFileSystem::new();
    let mut node = node(&disk);
    let far = 1 << 40;
    assert_eq!(restore(&mut node, 0, plain(&[100, 101, 150])), OK);
    assert_eq!(restore(&mut node, 151, plain(&[far])), OK);
    assert_eq!(restore(&mut node, far + 1, plain(&[far + 1])), OK);
    node.stop().expect("a stop");

    let mut node = start(&disk);
    let first = node.fetch("t", 0, 100);
    assert_eq!(first.log_start_offset, 100);
    let offsets = |data| Vec::from_iter(records_of(data).into_iter().map(|it| it.0));
    assert_eq!(offsets(&first), [100, 101, 150]);
    assert_eq!(offsets(&node.fetch("t", 0, 151)), [far, far + 1]);
    let records = first.records.as_ref().expect("records");
    for batch in batches(records.as_slice().expect("bytes")) {
        let batch = batch.expect("a batch");
        assert_eq!(batch.partition_leader_epoch(), LeaderEpoch(0));
        assert_eq!(batch.max_timestamp(), 5);
    }
}

#[test]
fn a_batch_that_producers_may_not_write_is_restored_and_read() {
    let mut bytes = at(0, BatchBuilder::new().compression(Compression::Lz4));
    let (header, payload) = bytes.split_first_chunk_mut().expect("a header");
    let linked_blocks = b"\x04\x22\x4d\x18\x40\x40\xc0";
    payload[..linked_blocks.len()].copy_from_slice(linked_blocks);
    recompute_crc(header, payload);
    let disk = MemoryFileSystem::new();
    let mut node = node(&disk);
    node.create_topic("other", 1, &[]);
    let refused = node.produce("other", 0, bytes.clone());
    assert_eq!(refused.error_code, ErrorCode::UNKNOWN_SERVER_ERROR);
    assert!(
        refused
            .error_message
            .is_some_and(|it| it.contains("linked blocks"))
    );
    assert_eq!(restore(&mut node, 0, bytes), OK);
    drop(node);
    let mut node = start(&disk);
    assert_eq!(records_of(&node.fetch("t", 0, 0)), [(0, "v".to_owned())]);
    assert_eq!(node.problems(), [""; 0]);
}

#[test]
fn a_refused_request_appends_nothing() {
    let mut node = node(&MemoryFileSystem::new());
    assert_eq!(restore(&mut node, 0, plain(&[0, 1])), OK);
    let mut damaged = plain(&[2, 3]);
    *damaged.last_mut().expect("bytes") ^= 1;
    let mut cut = plain(&[2, 3]);
    cut.pop();
    let live = BatchBuilder::new().producer(ProducerId(7), ProducerEpoch(0), 0);
    for (expected_end, records, code) in [
        (0, plain(&[0, 1]), ErrorCode::OFFSET_OUT_OF_RANGE),
        (3, plain(&[3]), ErrorCode::OFFSET_OUT_OF_RANGE),
        (2, plain(&[1]), ErrorCode::INVALID_RECORD),
        (2, plain(&[3, 2]), ErrorCode::INVALID_RECORD),
        (2, plain(&[2, 1 << 40]), ErrorCode::INVALID_RECORD),
        (2, plain(&[i64::MAX]), ErrorCode::INVALID_RECORD),
        (2, at(2, live), ErrorCode::INVALID_RECORD),
        (2, Vec::new(), ErrorCode::INVALID_RECORD),
        (2, damaged, ErrorCode::CORRUPT_MESSAGE),
        (2, cut, ErrorCode::CORRUPT_MESSAGE),
        (-1, plain(&[2]), ErrorCode::INVALID_REQUEST),
    ] {
        assert_eq!(restore(&mut node, expected_end, records), code);
        assert_eq!(node.fetch("t", 0, 0).high_watermark, 2);
    }
}

#[test]
fn a_restored_marker_ends_its_transaction_and_a_coordinators_marker_takes_no_offset() {
    let mut node = node(&MemoryFileSystem::new());
    let open = BatchBuilder::new().producer(PRODUCER, ProducerEpoch(3), 40);
    assert_eq!(restore(&mut node, 0, at(0, open.transactional())), OK);
    let request = WriteTxnMarkersRequest {
        markers: vec![WritableTxnMarker {
            producer_id: 1,
            topics: vec![WritableTxnMarkerTopic {
                name: "t".into(),
                partition_indexes: vec![0],
                ..WritableTxnMarkerTopic::default()
            }],
            ..WritableTxnMarker::default()
        }],
        ..WriteTxnMarkersRequest::default()
    };
    let response = node.ask(1, &request);
    let response = response.read(WriteTxnMarkersResponse::decode);
    assert_eq!(response.markers[0].topics[0].partitions[0].error_code, OK);
    let data = node.fetch("t", 0, 0);
    assert_eq!((data.last_stable_offset, data.high_watermark), (0, 1));

    let abort = EndTxnMarker {
        committed: false,
        coordinator_epoch: 0,
    };
    let mut marker = abort.batch(PRODUCER, ProducerEpoch(3), 6).expect("a batch");
    let header = marker.first_chunk_mut().expect("a header");
    stamp(header, Offset(1), LeaderEpoch::NONE);
    assert_eq!(restore(&mut node, 1, marker), OK);
    assert_eq!(node.fetch("t", 0, 0).last_stable_offset, 2);
}

#[test]
fn producers_and_the_restore_exclude_each_other() {
    let mut node = node(&MemoryFileSystem::new());
    let ordinary = batch(node.now().wall, &["a"], None);
    let refused = node.produce("t", 0, ordinary.clone());
    assert_eq!(refused.error_code, ErrorCode::POLICY_VIOLATION);
    assert_eq!(restore(&mut node, 0, plain(&[9])), OK);
    assert_eq!(node.configure((2, "t"), FLAG, "false"), OK);
    assert_eq!(
        restore(&mut node, 10, plain(&[20])),
        ErrorCode::POLICY_VIOLATION
    );
    assert_eq!(node.produce("t", 0, ordinary).base_offset, 10);
}

#[derive(Debug)]
struct WithoutAlter;

impl Admission for WithoutAlter {
    fn accepts(&self, _: &ConnectionFacts, _: ottla_protocol::ApiKey) -> bool {
        true
    }

    fn allows(&self, _: &ConnectionFacts, operation: Operation, resource: Resource<'_>) -> bool {
        (operation, resource) != (Operation::Alter, Resource::Cluster)
    }

    fn answered(&self, _: &ConnectionFacts, _: &Answered) -> i32 {
        0
    }
}

#[test]
fn a_restore_needs_the_right_to_alter_the_cluster() {
    let mut node = node(&MemoryFileSystem::new());
    node.node().set_admission(Arc::new(WithoutAlter));
    assert_eq!(
        restore(&mut node, 0, plain(&[0])),
        ErrorCode::CLUSTER_AUTHORIZATION_FAILED
    );
}
