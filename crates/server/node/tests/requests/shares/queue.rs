//! Share groups with a retry backoff or key order.

use std::{sync::Arc, time::Duration};

use ottla_protocol::{
    broker::share_waits::{self, ShareWaits},
    messages as m,
};
use ottla_records::{BatchBuilder, RecordDraft};
use ottla_testkit::{Sequence, TestNode, config};
use ottla_types::ErrorCode;

use super::{
    ACCEPT, Member, OK, RELEASE, abort, acquired, node, offsets, produce, produce_in_transaction,
};
use crate::relaxed::{VALIDATION, malformed};

const GROUP: (i8, &str) = (32, "g");
const BACKOFF: &str = "ottla.share.retry.backoff.ms";
const ORDERING: &str = "ottla.share.ordering";

fn produce_keys(node: &mut TestNode, keys: &[&str]) {
    let mut batch = BatchBuilder::new();
    for key in keys {
        batch.append(&RecordDraft {
            timestamp: node.now().wall.0,
            key: Some(key.as_bytes()),
            ..RecordDraft::default()
        });
    }
    assert_eq!(
        node.produce("orders", 0, batch.build().expect("a batch"))
            .error_code,
        OK
    );
}

#[test]
fn a_key_continues_when_its_record_is_accepted_also_after_a_restart() {
    let (disk, mut node) = node();
    assert_eq!(node.configure(GROUP, ORDERING, "key"), OK);
    produce_keys(&mut node, &["a", "a", "b", "a", "b"]);
    let mut first = Member::join(&mut node, "first");
    let mut second = Member::join(&mut node, "second");
    assert_eq!(first.fetch(&mut node, &[]), [(0, 0, 1), (2, 2, 1)]);
    assert_eq!(node.node().metrics(node.now()).queues["g"].for_key, 3);
    let waiting = second.begin_fetch(&mut node, &[]);
    assert_eq!(first.acknowledge(&mut node, &[(2, 2, ACCEPT)]), [OK]);
    assert_eq!(acquired(&mut node, waiting), [(4, 4, 1)]);

    drop(node);
    let mut node = TestNode::start(Arc::new(disk), config(&[])).expect("a start");
    let mut third = Member::join(&mut node, "third");
    // The others may still work on their records, until one returns and the other leaves.
    assert_eq!(third.fetch(&mut node, &[]), []);
    first.session_epoch = 0;
    assert_eq!(first.fetch(&mut node, &[]), []);
    first.close(&mut node);
    second.leave(&mut node);
    node.advance(Duration::from_secs(1));
    assert_eq!(third.fetch(&mut node, &[]), [(0, 0, 1), (4, 4, 1)]);
    assert_eq!(third.fetch(&mut node, &[(0, 0, ACCEPT)]), [(1, 1, 1)]);
    // Turning the order off wakes a fetch that waits.
    let waiting = third.begin_fetch(&mut node, &[]);
    assert_eq!(node.configure(GROUP, ORDERING, "none"), OK);
    assert_eq!(acquired(&mut node, waiting), [(3, 3, 1)]);
}

#[test]
fn a_new_leader_waits_for_a_silent_member_only_until_its_lock_has_lapsed() {
    let (disk, mut node) = node();
    assert_eq!(node.configure(GROUP, ORDERING, "key"), OK);
    produce_keys(&mut node, &["a"]);
    let mut silent = Member::join(&mut node, "silent");
    assert_eq!(silent.fetch(&mut node, &[]), [(0, 0, 1)]);
    drop(node);
    let mut node = TestNode::start(Arc::new(disk), config(&[])).expect("a start");
    let mut other = Member::join(&mut node, "other");
    assert_eq!(other.fetch(&mut node, &[]), []);
    assert!(is_taking_over(&mut node));
    // A consumer that runs only briefly does not start the wait again.
    other.close(&mut node);
    node.advance(Duration::from_secs(28));
    assert_eq!(other.fetch(&mut node, &[]), []);
    node.advance(Duration::from_secs(2));
    assert_eq!(other.fetch(&mut node, &[]), [(0, 0, 1)]);
    assert!(!is_taking_over(&mut node));
}

/// Asks the leader as `ottla why lag` does.
fn is_taking_over(node: &mut TestNode) -> bool {
    let topic = m::list_offsets_request::ListOffsetsTopic {
        name: "orders".into(),
        partitions: vec![m::list_offsets_request::ListOffsetsPartition {
            timestamp: -2,
            ..Default::default()
        }],
        ..Default::default()
    };
    let request = m::ListOffsetsRequest {
        replica_id: -1,
        topics: vec![topic],
        unknown_tags: share_waits::ask("g"),
        ..Default::default()
    };
    let response = node.ask(8, &request);
    let response = response.read(m::ListOffsetsResponse::decode);
    let waits = ShareWaits::from_tags(&response.topics[0].partitions[0].unknown_tags);
    waits
        .expect("a valid field")
        .expect("a field")
        .is_taking_over
}

#[test]
fn a_dropped_connection_keeps_a_key_until_its_member_returns_or_its_lock_lapses() {
    for returns in [true, false] {
        let (_disk, mut node) = node();
        assert_eq!(node.configure(GROUP, ORDERING, "key"), OK);
        produce_keys(&mut node, &["a", "a"]);
        let mut first = Member::join(&mut node, "first");
        let mut second = Member::join(&mut node, "second");
        assert_eq!(first.fetch(&mut node, &[]), [(0, 0, 1)]);
        node.drop_connection();
        produce_keys(&mut node, &["b"]);
        assert_eq!(second.fetch(&mut node, &[]), [(2, 2, 1)]);
        assert_eq!(second.fetch(&mut node, &[(2, 2, ACCEPT)]), []);
        if returns {
            first.session_epoch = 0;
            assert_eq!(first.fetch(&mut node, &[]), [(0, 0, 2)]);
        } else {
            node.advance(Duration::from_secs(30));
            assert_eq!(second.fetch(&mut node, &[]), [(0, 0, 2)]);
        }
    }
}

#[test]
fn aborted_records_and_markers_leave_no_lag() {
    let (_disk, mut node) = node();
    assert_eq!(node.configure(GROUP, ORDERING, "key"), OK);
    assert_eq!(
        node.configure(GROUP, "share.isolation.level", "read_committed"),
        OK
    );
    let mut producer = Sequence {
        id: 7,
        epoch: 0,
        next: 0,
    };
    produce_in_transaction(&mut node, &mut producer, "a");
    abort(&mut node, producer);
    let mut member = Member::join(&mut node, "first");
    assert_eq!(member.fetch(&mut node, &[]), []);
    assert_eq!(offsets(&mut node), (2, 0));
}

#[test]
fn a_consumer_that_runs_only_briefly_gets_its_retry() {
    let (_disk, mut node) = node();
    assert_eq!(
        node.configure(GROUP, BACKOFF, "60001"),
        ErrorCode::INVALID_CONFIG
    );
    assert_eq!(node.configure(GROUP, BACKOFF, "10000"), OK);
    produce(&mut node, &["a", "b"]);
    let mut member = Member::join(&mut node, "first");
    assert_eq!(member.fetch(&mut node, &[]), [(0, 1, 1)]);
    assert_eq!(member.fetch(&mut node, &[(0, 0, RELEASE)]), []);
    member.close(&mut node);
    // The end of the session has released the second record without a wait.
    assert_eq!(member.fetch(&mut node, &[]), [(1, 1, 2)]);
    assert_eq!(member.fetch(&mut node, &[(1, 1, ACCEPT)]), []);
    member.close(&mut node);
    node.advance(Duration::from_secs(10));
    assert_eq!(member.fetch(&mut node, &[]), [(0, 0, 2)]);
    assert_eq!(member.fetch(&mut node, &[(0, 0, RELEASE)]), []);
    node.advance(Duration::from_secs(18));
    assert_eq!(member.fetch(&mut node, &[]), []);
    node.advance(Duration::from_secs(1));
    assert_eq!(member.fetch(&mut node, &[]), [(0, 0, 3)]);
}

#[test]
fn a_malformed_batch_uses_up_its_deliveries_and_holds_up_no_key() {
    for ordering in ["none", "key"] {
        let (_disk, mut node) = node();
        assert_eq!(node.configure((2, "orders"), VALIDATION, "relaxed"), OK);
        assert_eq!(node.configure(GROUP, ORDERING, ordering), OK);
        let bytes = malformed(node.now().wall);
        assert_eq!(node.produce("orders", 0, bytes).error_code, OK);
        produce_keys(&mut node, &["a"]);
        let mut member = Member::join(&mut node, "first");
        assert_eq!(member.fetch(&mut node, &[]), [(0, 2, 1)]);
        assert_eq!(member.acknowledge(&mut node, &[(2, 2, ACCEPT)]), [OK]);
        let mut held = vec![(0, 1, RELEASE)];
        for _ in 0..10 {
            let acquired = member.fetch(&mut node, &held);
            held = acquired.iter().map(|it| (it.0, it.1, RELEASE)).collect();
        }
        let (_, lag) = offsets(&mut node);
        assert_eq!((held, lag), (vec![], 0), "{ordering}");
    }
}
