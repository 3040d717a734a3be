//! Requests to share coordinators that are sent or arrive after their sender has given up.

use std::{sync::Arc, time::Duration};

use ottla_protocol::messages as m;
use ottla_records::batches;
use ottla_testkit::{Hold, TestNode, config};
use ottla_types::{ErrorCode, Offset, TopicId};

use super::{
    ACCEPT, Member, OK, alter_start, dead_letters::set_share_version, node, offsets, produce,
};

const RETRY: ErrorCode = ErrorCode::COORDINATOR_LOAD_IN_PROGRESS;
const STATE_TOPIC: &str = "__share_group_state";
/// The connection on which late requests arrive.
const OLD: u64 = 10;

/// Opens a connection as brokers do, and uses it from now on.
fn connect(node: &mut TestNode, id: u64) {
    node.use_connection(id);
    node.ask(0, &m::ApiVersionsRequest::default());
}

fn topic_id(node: &TestNode) -> TopicId {
    let id = node.node().image().topics().id_of("orders");
    id.expect("a topic")
}

fn initialize(node: &mut TestNode, state_epoch: i32, start_offset: i64) -> ErrorCode {
    use m::initialize_share_group_state_request::{InitializeStateData, PartitionData};
    let request = m::InitializeShareGroupStateRequest {
        group_id: "g".into(),
        topics: vec![InitializeStateData {
            topic_id: topic_id(node),
            partitions: vec![PartitionData {
                state_epoch,
                start_offset,
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    };
    let response = node.ask(0, &request);
    let response = response.read(m::InitializeShareGroupStateResponse::decode);
    response.results[0].partitions[0].error_code
}

fn delete(node: &mut TestNode) -> ErrorCode {
    use m::delete_share_group_state_request::{DeleteStateData, PartitionData};
    let request = m::DeleteShareGroupStateRequest {
        group_id: "g".into(),
        topics: vec![DeleteStateData {
            topic_id: topic_id(node),
            partitions: vec![PartitionData::default()],
            ..Default::default()
        }],
        ..Default::default()
    };
    let response = node.ask(0, &request);
    let response = response.read(m::DeleteShareGroupStateResponse::decode);
    response.results[0].partitions[0].error_code
}

fn write(node: &mut TestNode, state_epoch: i32, start_offset: i64) -> ErrorCode {
    use m::write_share_group_state_request::{PartitionData, WriteStateData};
    let request = m::WriteShareGroupStateRequest {
        group_id: "g".into(),
        topics: vec![WriteStateData {
            topic_id: topic_id(node),
            partitions: vec![PartitionData {
                state_epoch,
                start_offset,
                ..Default::default()
            }],
            ..Default::default()
        }],
        ..Default::default()
    };
    let response = node.ask(1, &request);
    let response = response.read(m::WriteShareGroupStateResponse::decode);
    response.results[0].partitions[0].error_code
}

fn deletion() -> m::DeleteGroupsRequest<'static> {
    m::DeleteGroupsRequest {
        groups_names: vec!["g".into()],
        ..Default::default()
    }
}

fn delete_group(node: &mut TestNode) {
    let token = node.put(2, &deletion());
    node.advance(Duration::from_secs(1));
    let response = node.response(token);
    let response = response.read(m::DeleteGroupsResponse::decode);
    assert_eq!(response.results[0].error_code, OK);
}

/// The number of batches that the share coordinators have appended.
fn appends(node: &TestNode) -> usize {
    let partitions = node.node().all_partitions().into_iter();
    let counts = partitions.filter(|it| it.topic() == STATE_TOPIC).map(|it| {
        let read = it.log().read(Offset(0), 1 << 20, it.high_watermark(), true);
        batches(&read.expect("a read").data).count()
    });
    counts.sum()
}

#[test]
fn a_late_initialization_does_not_outlive_the_group() {
    let (_disk, mut node) = node();
    connect(&mut node, OLD);
    alter_start(&mut node, 0);
    connect(&mut node, OLD + 1);
    delete_group(&mut node);
    let before = appends(&node);
    node.use_connection(OLD);
    assert_eq!(initialize(&mut node, 1, 0), RETRY);
    assert_eq!(appends(&node), before);
}

#[test]
fn a_late_initialization_does_not_reset_a_state_in_use() {
    let (_disk, mut node) = node();
    produce(&mut node, &["a"]);
    connect(&mut node, OLD);
    alter_start(&mut node, 0);
    connect(&mut node, OLD + 1);
    let mut member = Member::join(&mut node, "first");
    assert_eq!(member.fetch(&mut node, &[]), [(0, 0, 1)]);
    assert_eq!(member.acknowledge(&mut node, &[(0, 0, ACCEPT)]), [OK]);
    node.use_connection(OLD);
    assert_eq!(initialize(&mut node, 1, 0), RETRY);
    assert_eq!(offsets(&mut node).1, 0);
}

#[test]
fn a_late_deletion_spares_a_state_that_was_initialized_again() {
    let interludes: [fn(&mut TestNode); 3] = [
        |_| (),
        |node| node.advance(Duration::from_secs(3_600)),
        |node| (0..2).for_each(|index| node.begin_leader_epoch(STATE_TOPIC, index)),
    ];
    for interlude in interludes {
        let (_disk, mut node) = node();
        connect(&mut node, OLD);
        alter_start(&mut node, 0);
        connect(&mut node, OLD + 1);
        connect(&mut node, OLD + 2);
        delete_group(&mut node);
        alter_start(&mut node, 5);
        interlude(&mut node);
        // Each attempt that has timed out has a connection of its own.
        for connection in [OLD, OLD + 1] {
            node.use_connection(connection);
            assert_eq!(delete(&mut node), RETRY);
        }
        assert_eq!(offsets(&mut node).0, 5);
    }
}

#[test]
fn a_sender_that_still_waits_succeeds_with_its_retry() {
    let (_disk, mut node) = node();
    connect(&mut node, OLD);
    connect(&mut node, OLD + 1);
    alter_start(&mut node, 0);
    node.use_connection(OLD);
    assert_eq!([delete(&mut node), delete(&mut node)], [RETRY, OK]);
    assert_eq!(initialize(&mut node, 1, 0), OK);
    connect(&mut node, OLD + 2);
    assert_eq!(delete(&mut node), OK);
}

#[test]
fn a_late_write_does_not_change_the_state_of_a_new_group() {
    let (_disk, mut node) = node();
    produce(&mut node, &["a"]);
    let mut member = Member::join(&mut node, "first");
    // The state has the epoch of the group after the first join.
    let state_epoch = 2;
    assert_eq!(write(&mut node, state_epoch, 1), OK);
    member.leave(&mut node);
    delete_group(&mut node);
    let mut member = Member::join(&mut node, "second");
    let fenced = ErrorCode::FENCED_STATE_EPOCH;
    assert_eq!(write(&mut node, state_epoch, 1), fenced);
    assert_eq!(member.fetch(&mut node, &[]), [(0, 0, 1)]);
}

#[test]
fn a_call_is_not_sent_after_its_coordinator_has_given_up() {
    let endings: [fn(&mut TestNode); 2] = [
        |node| node.advance(Duration::from_secs(30)),
        |node| (0..2).for_each(|index| node.begin_leader_epoch("__consumer_offsets", index)),
    ];
    for give_up in endings {
        let (_disk, mut node) = node();
        alter_start(&mut node, 0);
        node.hold(Hold::Messages);
        let token = node.put(2, &deletion());
        give_up(&mut node);
        let response = node.response(token);
        let response = response.read(m::DeleteGroupsResponse::decode);
        assert!(response.results[0].error_code.is_retriable());
        let before = appends(&node);
        node.release(Hold::Messages);
        node.advance(Duration::from_secs(1));
        assert_eq!(appends(&node), before);
    }
}

#[test]
fn a_load_deletes_the_states_of_deleted_topics() {
    let (disk, mut node) = node();
    alter_start(&mut node, 0);
    let before = appends(&node);
    drop(node);
    let start = |held: &[Hold]| {
        TestNode::start_holding(Arc::new(disk.clone()), config(&[]), held).expect("a start")
    };
    assert_eq!(appends(&start(&[])), before);
    assert_eq!(start(&[Hold::Loads]).delete_topic("orders"), OK);
    assert_eq!(appends(&start(&[])), before + 1);
    // The tombstone has removed the state.
    assert_eq!(appends(&start(&[])), before + 1);
}

#[test]
fn negative_epochs_are_refused_from_share_version_2_on() {
    let (_disk, mut node) = node();
    alter_start(&mut node, 0);
    connect(&mut node, OLD);
    set_share_version(&mut node, 1);
    assert_eq!(write(&mut node, -1, 1), OK);
    set_share_version(&mut node, 2);
    assert_eq!(write(&mut node, -1, 2), ErrorCode::INVALID_REQUEST);
    assert_eq!(initialize(&mut node, -1, 2), ErrorCode::INVALID_REQUEST);
    assert_eq!(offsets(&mut node).0, 1);
}
