//! The answer to every writer, for every combination of the flags with which a restore, a link and an undelete close a topic.

use std::sync::Arc;

use ottla_protocol::{
    broker::deleted_topics::TAG,
    messages::{
        ProduceResponse, WriteTxnMarkersRequest, WriteTxnMarkersResponse,
        write_txn_markers_request::{WritableTxnMarker, WritableTxnMarkerTopic},
    },
};
use ottla_records::{BatchBuilder, RecordDraft};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{TestNode, config, produce_request, undelete};
use ottla_types::{
    ErrorCode, Offset, ProducerEpoch, ProducerId, WallMs, cluster_mirror::MirrorState,
};

const OK: ErrorCode = ErrorCode::NONE;
const RESTORING: &str = "ottla.restore.in.progress";
const RESTORE: &str = "__ottla_restore";
const COPIED_PRODUCER: i64 = 1 << 62;
const LOCAL_PRODUCER: i64 = 7;
const IDLE_PRODUCER: i64 = 8;
/// The log end after the two open transactions.
const END: i64 = 2;

type Write = fn(&mut TestNode) -> String;

const WRITES: [(&str, Write); 12] = [
    ("producer", |it| produce(it, "test", "tx", batch(0, None))),
    ("restore", |it| produce(it, RESTORE, "2", batch(END, None))),
    ("link's records", |it| link(it, MirrorState::Copy)),
    ("link's aborts", |it| link(it, MirrorState::Stopping)),
    ("marker, local", |it| marker(it, LOCAL_PRODUCER, false)),
    ("marker, copied", |it| marker(it, COPIED_PRODUCER, false)),
    ("marker, idle", |it| marker(it, IDLE_PRODUCER, false)),
    ("undelete, local", |it| marker(it, LOCAL_PRODUCER, true)),
    ("undelete, copied", |it| marker(it, COPIED_PRODUCER, true)),
    ("undelete, idle", |it| marker(it, IDLE_PRODUCER, true)),
    ("DeleteRecords", |it| {
        it.delete_records("t", 1).name().into()
    }),
    ("source's start", follow_start),
];

fn batch(offset: i64, transaction: Option<i64>) -> Vec<u8> {
    let mut builder = BatchBuilder::new().base_offset(Offset(offset));
    if let Some(id) = transaction {
        builder = (builder.producer(ProducerId(id), ProducerEpoch(0), 0)).transactional();
    }
    builder.append(&RecordDraft::new(WallMs(5), None, Some(b"v")));
    builder.build().expect("a batch")
}

fn produce(
    node: &mut TestNode,
    client: &'static str,
    transactional_id: &'static str,
    batch: Vec<u8>,
) -> String {
    let batches = [(0, batch)];
    let mut request = produce_request(-1, "t", &batches);
    request.transactional_id = Some(transactional_id.into());
    node.set_client_id(client);
    let response = node.ask(11, &request);
    let answer = &response.read(ProduceResponse::decode).responses[0].partition_responses[0];
    let message = answer.error_message.as_deref().unwrap_or_default();
    format!("{} {message}", answer.error_code.name())
        .trim()
        .to_owned()
}

fn marker(node: &mut TestNode, producer_id: i64, is_of_undelete: bool) -> String {
    let mut request = WriteTxnMarkersRequest {
        markers: vec![WritableTxnMarker {
            producer_id,
            topics: vec![WritableTxnMarkerTopic {
                name: "t".into(),
                partition_indexes: vec![0],
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    };
    if is_of_undelete {
        request.unknown_tags.push(TAG, &[]);
    }
    let response = node.ask(1, &request);
    let response = response.read(WriteTxnMarkersResponse::decode);
    response.markers[0].topics[0].partitions[0]
        .error_code
        .name()
        .into()
}

fn link(node: &TestNode, state: MirrorState) -> String {
    let partition = node.node().all_partitions().remove(0);
    let at = (
        partition.mirror_position().expect("a leader").epoch,
        state,
        Offset(END),
    );
    let appended = partition.append_mirrored(node.now(), at, batch(END, None), &mut Vec::new());
    appended.err().unwrap_or_else(|| OK.name().into())
}

fn follow_start(node: &mut TestNode) -> String {
    let partition = node.node().all_partitions().remove(0);
    let raised = partition.raise_mirrored_start(node.now(), Offset(1), &mut Vec::new());
    raised.err().unwrap_or(OK).name().into()
}

/// A node whose only topic has the flags, and an open transaction of both a copied and a local producer.
fn node(is_restoring: bool, state: &str, is_undeleted: bool) -> TestNode {
    let settings = config(&[
        ("transaction.partition.verification.enable", "false"),
        ("ottla.deleted.topic.retention.ms", "3600000"),
        ("ottla.journal.bytes", "0"),
    ]);
    let mut node = TestNode::start(Arc::new(MemoryFileSystem::new()), settings).expect("a start");
    let id = node
        .create_topic("t", 1, &[(RESTORING, "true"), ("retention.ms", "-1")])
        .topic_id;
    assert_eq!(
        produce(&mut node, RESTORE, "0", batch(0, Some(COPIED_PRODUCER))),
        "NONE"
    );
    assert_eq!(node.configure((2, "t"), RESTORING, "false"), OK);
    assert_eq!(
        produce(&mut node, "test", "tx", batch(0, Some(LOCAL_PRODUCER))),
        "NONE"
    );
    if is_undeleted {
        assert_eq!(node.delete_topic("t"), OK);
        let action = undelete::lossless("t", node.kept_copies(id));
        assert_eq!(node.change_deleted(id, action).error, OK);
    }
    assert_eq!(
        node.configure((2, "t"), RESTORING, &is_restoring.to_string()),
        OK
    );
    assert_eq!(node.configure((2, "t"), "ottla.mirror.state", state), OK);
    node
}

#[test]
fn every_writer_gets_the_recorded_answer() {
    let mut answers = String::new();
    for state in ["open", "copy", "paused", "stopping", "sealed"] {
        for (restoring, undeleted) in [(false, false), (true, false), (false, true), (true, true)] {
            answers += &format!("state={state} restoring={restoring} undeleted={undeleted}\n");
            for (name, write) in WRITES {
                let mut node = node(restoring, state, undeleted);
                let answer = write(&mut node);
                let partition = node.node().all_partitions().remove(0);
                let (start, end) = (
                    partition.log().log_start_offset(),
                    partition.log().log_end_offset(),
                );
                answers += &format!("  {name:16} {start}..{end} {answer}\n");
            }
        }
    }
    assert!(
        answers == include_str!("../golden/closed-topics.txt"),
        "the answers have changed to:\n{answers}"
    );
}
