//! Requests that wait for records to be committed fail when the leader epoch changes: another broker may have led the
//! partition, and may have replaced these records by its own.

use std::sync::Arc;

use ottla_protocol::messages::{
    FetchRequest, FetchResponse, OffsetCommitRequest, OffsetCommitResponse, ProduceResponse,
    offset_commit_request::{OffsetCommitRequestPartition, OffsetCommitRequestTopic},
};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{Hold, TestNode, batch, config, fetch_request, produce_request};
use ottla_types::{ErrorCode, RequestToken};

fn node() -> TestNode {
    let disk = Arc::new(MemoryFileSystem::new());
    let mut node = TestNode::start(disk, config(&[])).expect("a start");
    node.create_topic("orders", 1, &[]);
    node
}

fn put_produce(node: &mut TestNode) -> RequestToken {
    let batches = [(0, batch(node.now().wall, &["a"], None))];
    node.put(12, &produce_request(-1, "orders", &batches))
}

fn produced(node: &mut TestNode, token: RequestToken) -> ErrorCode {
    let response = node.response(token);
    let response = response.read(ProduceResponse::decode);
    response.responses[0].partition_responses[0].error_code
}

#[test]
fn a_record_of_an_ended_leader_epoch_is_not_acknowledged() {
    let mut node = node();
    node.hold(Hold::Syncs);
    let waiting = put_produce(&mut node);
    assert!(node.answer(waiting).is_none());
    node.begin_leader_epoch("orders", 0);
    assert_eq!(
        produced(&mut node, waiting),
        ErrorCode::NOT_LEADER_OR_FOLLOWER
    );
    let waiting = put_produce(&mut node);
    node.release(Hold::Syncs);
    assert_eq!(produced(&mut node, waiting), ErrorCode::NONE);
}

#[test]
fn a_long_poll_ends_with_its_leader_epoch() {
    let mut node = node();
    let request = FetchRequest {
        max_wait_ms: 60_000,
        ..fetch_request("orders", 0, 0)
    };
    let waiting = node.put(12, &request);
    assert!(node.answer(waiting).is_none());
    node.begin_leader_epoch("orders", 0);
    let response = node.response(waiting);
    let response = response.read(FetchResponse::decode);
    assert_eq!(
        response.responses[0].partitions[0].error_code,
        ErrorCode::NOT_LEADER_OR_FOLLOWER
    );
    let waiting = node.put(12, &request);
    assert!(
        node.answer(waiting).is_none(),
        "the fetch waits in the new epoch"
    );
    node.cancel(waiting);
}

#[test]
fn a_committed_offset_of_an_ended_leader_epoch_is_not_acknowledged() {
    let mut node = node();
    node.find_coordinator("group");
    assert_eq!(node.commit("group", "orders", 0, 1), ErrorCode::NONE);
    let request = OffsetCommitRequest {
        group_id: "group".into(),
        generation_id_or_member_epoch: -1,
        topics: vec![OffsetCommitRequestTopic {
            name: "orders".into(),
            partitions: vec![OffsetCommitRequestPartition {
                committed_offset: 2,
                ..OffsetCommitRequestPartition::default()
            }],
            ..OffsetCommitRequestTopic::default()
        }],
        ..OffsetCommitRequest::default()
    };
    node.hold(Hold::Syncs);
    let waiting = node.put(9, &request);
    assert!(node.answer(waiting).is_none());
    for index in 0..2 {
        node.begin_leader_epoch("__consumer_offsets", index);
    }
    let response = node.response(waiting);
    let response = response.read(OffsetCommitResponse::decode);
    assert_eq!(
        response.topics[0].partitions[0].error_code,
        ErrorCode::NOT_COORDINATOR
    );
    // In the new epoch, the coordinator has loaded the log again.
    node.release(Hold::Syncs);
    let committed = node.committed("group", "orders", 0).expect("an offset");
    assert_eq!(committed.committed_offset, 2);
}
