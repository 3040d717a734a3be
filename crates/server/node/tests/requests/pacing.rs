//! Unsynced producers are held to the speed of a disk while synced writes use it.

use std::{sync::Arc, time::Duration};

use ottla_node::{ConnectionFacts, CoordinatorTask, Output, Reply};
use ottla_protocol::{
    encode_request,
    messages::{ProduceResponse, RequestHeader},
};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{Answer, TestNode, batch, config, produce_request};
use ottla_types::{ErrorCode, RequestToken};

use crate::replicas::{broker, publish};

/// A node with a backlog in partition 0 of the topic `bulk`, and the writeback that has not run yet.
fn with_backlog(topic_settings: &[(&str, &str)]) -> (TestNode, CoordinatorTask) {
    let mut node = TestNode::start(Arc::new(MemoryFileSystem::new()), config(&[])).expect("a node");
    node.create_topic("synced", 1, &[]);
    node.create_topic("bulk", 2, topic_settings);
    let batches = [(0, batch(node.now().wall, &[&"v".repeat(800_000)], None))];
    let frame = encode_request(
        12,
        &RequestHeader::default(),
        &produce_request(1, "bulk", &batches),
    );
    let frame = frame.expect("a request").to_vec().expect("no file is sent");
    let address = ([127, 0, 0, 1], 9092).into();
    let connection = ConnectionFacts {
        id: 7,
        listener: "PLAINTEXT".into(),
        is_controller: false,
        local: address,
        peer: address,
        client_id: std::sync::OnceLock::new(),
        broker: Arc::default(),
    };
    let requests = (1000..1003).map(|it| (RequestToken(it), &frame[4..]));
    let (mut out, mut replies) = (Vec::new(), Vec::new());
    node.node().handle_each(
        node.now(),
        ottla_node::Caller::anonymous(&connection),
        requests,
        &mut out,
        &mut replies,
        &mut |_, _| (),
    );
    assert!(replies.iter().all(|it| matches!(it, Reply::Ready(_))));
    let task = out.into_iter().find_map(|it| match it {
        Output::Coordinator(task) if task.is_optional() => Some(task),
        _ => None,
    });
    (node, task.expect("a writeback"))
}

fn put(node: &mut TestNode, acks: i16, topic: &str, partition: i32) -> RequestToken {
    let batches = [(partition, batch(node.now().wall, &["v"], None))];
    node.put(12, &produce_request(acks, topic, &batches))
}

fn assert_accepted(node: &mut TestNode, token: RequestToken) {
    let response = node.response(token);
    let response = response.read(ProduceResponse::decode);
    assert_eq!(
        response.responses[0].partition_responses[0].error_code,
        ErrorCode::NONE
    );
}

fn write_synced(node: &mut TestNode, gap_ms: u64) {
    for _ in 0..6 {
        node.advance(Duration::from_millis(gap_ms));
        let token = put(node, -1, "synced", 0);
        assert_accepted(node, token);
    }
}

/// Runs a writeback, and returns the requests that it wakes.
fn run(node: &TestNode, task: CoordinatorTask) -> Vec<RequestToken> {
    let mut out = Vec::new();
    node.node().run_coordinator_task(node.now(), task, &mut out);
    let woken = out.into_iter().filter_map(|it| match it {
        Output::Wake(token) => Some(token),
        _ => None,
    });
    woken.collect()
}

#[test]
fn unsynced_requests_end_after_the_writeback_but_are_readable_at_once() {
    for acks in [1, -1] {
        let (mut node, task) = with_backlog(&[("ottla.acks.all.sync", "false")]);
        write_synced(&mut node, 50);
        let token = put(&mut node, acks, "bulk", 0);
        node.wake(token);
        assert_eq!(node.parked(), 1, "acks={acks}");
        assert_eq!(node.fetch("bulk", 0, 3).high_watermark, 4);
        assert_eq!(run(&node, task), [token]);
        node.wake(token);
        put(&mut node, acks, "bulk", 0);
        assert_eq!(node.parked(), 0, "acks={acks}");
        assert_accepted(&mut node, token);
    }
}

#[test]
fn a_request_without_a_response_is_never_held() {
    let (mut node, _task) = with_backlog(&[]);
    write_synced(&mut node, 50);
    let [unanswered, _held] = [0, 1].map(|acks| put(&mut node, acks, "bulk", 0));
    assert_eq!(node.parked(), 1);
    assert!(matches!(node.answer(unanswered), Some(Answer::None)));
}

#[test]
fn a_pause_outdates_a_held_response_unless_its_write_is_committed() {
    let (mut node, _task) = with_backlog(&[("ottla.acks.all.sync", "false")]);
    // Pauses are noticed from the first tick on.
    node.advance(Duration::from_secs(2));
    write_synced(&mut node, 50);
    let [uncommitted, committed] = [1, -1].map(|acks| put(&mut node, acks, "bulk", 0));
    assert_eq!(node.parked(), 2);
    publish(&node, vec![broker()]);
    node.stall(Duration::from_secs(3));
    assert!(matches!(node.answer(uncommitted), Some(Answer::Closed)));
    assert_accepted(&mut node, committed);
}

#[test]
fn synced_writes_and_partitions_without_a_backlog_are_not_delayed() {
    let (mut node, _task) = with_backlog(&[]);
    write_synced(&mut node, 50);
    for (acks, partition) in [(1, 1), (-1, 0)] {
        let token = put(&mut node, acks, "bulk", partition);
        assert_accepted(&mut node, token);
    }
}

#[test]
fn occasional_synced_writes_delay_nobody() {
    let (mut node, _task) = with_backlog(&[]);
    for gap_ms in [0, 600] {
        write_synced(&mut node, gap_ms);
        let token = put(&mut node, 1, "bulk", 0);
        assert_accepted(&mut node, token);
    }
}

#[test]
fn a_hanging_disk_delays_a_producer_only_once() {
    let (mut node, task) = with_backlog(&[]);
    write_synced(&mut node, 50);
    let [delayed, cancelled] = [(); 2].map(|()| put(&mut node, 1, "bulk", 0));
    assert_eq!(node.parked(), 2);
    node.cancel(cancelled);
    node.hold(ottla_testkit::Hold::Syncs);
    for _ in 0..10 {
        put(&mut node, -1, "synced", 0);
        node.advance(Duration::from_millis(50));
    }
    assert_accepted(&mut node, delayed);
    let next = put(&mut node, 1, "bulk", 0);
    assert_accepted(&mut node, next);
    assert_eq!(run(&node, task), []);
}
