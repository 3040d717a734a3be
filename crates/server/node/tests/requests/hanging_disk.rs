//! While an append waits for a hanging disk, other requests for its partition are handled.

use std::{
    path::Path,
    sync::Arc,
    thread::{self, JoinHandle},
};

use ottla_metadata::Image;
use ottla_node::{Output, Reply};
use ottla_protocol::{
    Request, encode_request,
    messages::{
        AlterReplicaLogDirsRequest, FetchRequest, FetchResponse, OffsetCommitRequest,
        ProduceResponse, RequestHeader, ResponseHeader,
        alter_replica_log_dirs_request::{AlterReplicaLogDir, AlterReplicaLogDirTopic},
        offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
    },
    metadata::{MetadataRecord, RemoveTopicRecord},
};
use ottla_storage::fs::{Call, FileSystem as _, MemoryFileSystem, StallingFileSystem};
use ottla_testkit::{TestNode, batch, config, fetch_request, produce_request, records_of};
use ottla_types::{ErrorCode, RequestToken};
use ottla_wire::Reader;

/// A node whose disk can be stalled.
fn node() -> (StallingFileSystem, TestNode) {
    let disk = StallingFileSystem::new(Arc::new(MemoryFileSystem::new()));
    let node = TestNode::start(Arc::new(disk.clone()), config(&[])).expect("a start");
    (disk, node)
}

/// Sends a request on a separate thread, since it may block.
fn put<R: Request>(node: &TestNode, version: i16, request: &R) -> JoinHandle<Reply> {
    let frame = encode_request(version, &RequestHeader::default(), request);
    let frame = frame.expect("a request").to_vec().expect("in memory");
    let (shell, now) = (Arc::clone(node.node()), node.now());
    let connection = node.connection().clone();
    thread::spawn(move || {
        let (token, mut out) = (RequestToken(1 << 40), Vec::new());
        shell.handle(now, &connection, token, &frame[4..], &mut out)
    })
}

/// Waits for a Produce request of [`put`], and returns the error of its partition.
fn produce_error(request: JoinHandle<Reply>) -> ErrorCode {
    let Reply::Ready(frame) = request.join().expect("no panic") else {
        panic!("no answer");
    };
    let frame = frame.to_vec().expect("in memory");
    let mut reader = Reader::new(&frame[4..]);
    ResponseHeader::decode(&mut reader, 1).expect("a header");
    let response = ProduceResponse::decode(&mut reader, 12).expect("a response");
    response.responses[0].partition_responses[0].error_code
}

#[test]
fn a_hanging_append_delays_no_other_request() {
    let (disk, mut node) = node();
    node.create_topic("orders", 2, &[]);
    let first = batch(node.now().wall, &["first"], None);
    node.produce("orders", 0, first.clone());

    let stall = disk.stall(Call::Write, "/data/orders-0");
    let batches = [(0, first.clone())];
    let hanging = put(&node, 12, &produce_request(-1, "orders", &batches));
    stall.wait_for_a_call();

    let data = node.fetch("orders", 0, 0);
    assert_eq!(records_of(&data), [(0, "first".to_owned())]);
    let long_poll = FetchRequest {
        max_wait_ms: 500,
        ..fetch_request("orders", 0, 1)
    };
    let given_up = node.put(12, &long_poll);
    assert!(node.answer(given_up).is_none());
    node.cancel(given_up);
    let waiting = node.put(12, &long_poll);
    assert_eq!(node.produce("orders", 1, first).error_code, ErrorCode::NONE);
    node.create_topic("others", 1, &[]);
    node.begin_leader_epoch("orders", 0);
    let response = node.response(waiting);
    let response = response.read(FetchResponse::decode);
    let ended = response.responses[0].partitions[0].error_code;
    assert_eq!(ended, ErrorCode::NOT_LEADER_OR_FOLLOWER);

    stall.end();
    assert_eq!(
        produce_error(hanging),
        ErrorCode::NOT_LEADER_OR_FOLLOWER,
        "the leader epoch of the append has ended"
    );
}

#[test]
fn a_leader_whose_append_hangs_stops_serving_when_it_is_replaced() {
    let (disk, mut node) = node();
    node.create_topic("orders", 1, &[]);
    let batches = [(0, batch(node.now().wall, &["late"], None))];
    let long_poll = FetchRequest {
        max_wait_ms: 500,
        ..fetch_request("orders", 0, 0)
    };
    let waiting = node.put(10, &long_poll);
    let stall = disk.stall(Call::Write, "/data/orders-0");
    let hanging = put(&node, 12, &produce_request(1, "orders", &batches));
    stall.wait_for_a_call();

    node.elect("orders", 0, 2);
    let not_leader = ErrorCode::NOT_LEADER_OR_FOLLOWER;
    for response in [node.response(waiting), node.ask(10, &long_poll)] {
        let response = response.read(FetchResponse::decode);
        assert_eq!(response.responses[0].partitions[0].error_code, not_leader);
    }
    assert_eq!(
        node.produce("orders", 0, batches[0].1.clone()).error_code,
        not_leader
    );
    stall.end();
    assert_eq!(
        produce_error(hanging),
        not_leader,
        "no follower will fetch the record"
    );
}

#[test]
fn a_role_that_has_waited_for_an_append_is_taken_after_it() {
    let (disk, mut node) = node();
    node.create_topic("orders", 1, &[]);
    let records = batch(node.now().wall, &["a"], None);
    let stall = disk.stall(Call::Write, "/data/orders-0");
    let batches = [(0, records.clone())];
    let hanging = put(&node, 12, &produce_request(1, "orders", &batches));
    stall.wait_for_a_call();
    node.elect("orders", 0, 2);
    node.elect("orders", 0, 1);
    stall.end();
    produce_error(hanging);
    let answer = node.produce("orders", 0, records);
    assert_eq!(
        (answer.error_code, answer.base_offset),
        (ErrorCode::NONE, 1)
    );
}

#[test]
fn requests_to_a_coordinator_whose_append_hangs_block_no_thread() {
    let (disk, mut node) = node();
    node.create_topic("orders", 1, &[]);
    node.find_coordinator("group");
    let commit = OffsetCommitRequest {
        group_id: "group".into(),
        generation_id_or_member_epoch: -1,
        topics: vec![OffsetCommitRequestTopic {
            name: "orders".into(),
            partitions: vec![OffsetCommitRequestPartition::default()],
            ..OffsetCommitRequestTopic::default()
        }],
        ..OffsetCommitRequest::default()
    };
    let stall = disk.stall(Call::Write, "/data");
    let hanging = put(&node, 9, &commit);
    stall.wait_for_a_call();
    let asked = put(&node, 9, &commit).join().expect("no panic");
    assert!(matches!(asked, Reply::Parked(_)), "{asked:?}");
    stall.end();
    let asked = hanging.join().expect("no panic");
    assert!(
        matches!(asked, Reply::Parked(_)),
        "the commit waits for a sync"
    );
}

#[test]
fn a_topic_is_deleted_while_the_copy_of_its_partition_cannot_be_removed() {
    let disk = StallingFileSystem::new(Arc::new(MemoryFileSystem::new()));
    let disks = config(&[("log.dirs", "/a,/b"), ("metadata.log.dir", "/meta")]);
    let mut node = TestNode::start(Arc::new(disk.clone()), disks).expect("a start");
    node.create_topic("orders", 1, &[]);
    let to_other_disk = AlterReplicaLogDirsRequest {
        dirs: vec![AlterReplicaLogDir {
            path: "/b".into(),
            topics: vec![AlterReplicaLogDirTopic {
                name: "orders".into(),
                partitions: vec![0],
                ..AlterReplicaLogDirTopic::default()
            }],
            ..AlterReplicaLogDir::default()
        }],
        ..AlterReplicaLogDirsRequest::default()
    };
    node.ask(2, &to_other_disk);
    let copies = || {
        let entries = disk.read_dir(Path::new("/b")).expect("a directory");
        let names = entries.into_iter().map(|entry| entry.name);
        names
            .filter(|name| name.to_string_lossy().ends_with("-future"))
            .count()
    };
    assert_eq!(copies(), 1);

    let stall = disk.stall(Call::Rename, "/b");
    let mut image = Image::clone(&node.node().image());
    let topic_id = image.topics().id_of("orders").expect("a topic");
    let deleted = MetadataRecord::RemoveTopicRecord(RemoveTopicRecord {
        topic_id,
        ..RemoveTopicRecord::default()
    });
    let position = image.position();
    image
        .apply(position, &deleted)
        .expect("a topic that is there");
    let mut out = Vec::new();
    let publication = node.node().prepare(node.now(), image, &mut out);
    let faults = node.node().publish(node.now(), publication, &mut out);
    assert!(faults.is_empty(), "{faults:?}");
    stall.end();
    for output in out {
        if let Output::RemovePartitions(directory) = output {
            let removed = node.node().remove_partitions(directory, &mut Vec::new());
            removed.expect("a working disk");
        }
    }
    assert_eq!(copies(), 0);
}
