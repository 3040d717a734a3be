//! The hold of commits for the backup, and the stamps that prove it.

use ottla_node::{Admission, Answered, ConnectionFacts, Operation, Resource};
use ottla_protocol::{
    ApiKey,
    hash::coordinator_partition,
    messages::{DescribeLogDirsRequest, DescribeLogDirsResponse},
};
use ottla_tiering::cut::{
    COMMITS_TAG, CommitQuestion, CommitReport, CommitStamp, Field, MAX_LEASE_MS, UPLOADS_TAG,
};
use ottla_types::{TopicPartition, system_topics::TRANSACTION_TOPIC};

use super::*;
use CommitQuestion::{Release, Report};

const HALF_LEASE: Duration = Duration::from_millis(500);

const fn hold(id: i64) -> CommitQuestion {
    CommitQuestion::Hold { id, lease_ms: 1000 }
}

fn ask(node: &mut TestNode, question: CommitQuestion) -> Result<CommitReport, ErrorCode> {
    let mut request = ListTransactionsRequest::default();
    request
        .unknown_tags
        .push(COMMITS_TAG, &question.encode().expect("a question"));
    let response = node.ask(1, &request);
    let response = response.read(ListTransactionsResponse::decode);
    let (_, field) = response
        .unknown_tags
        .iter()
        .next()
        .ok_or(response.error_code)?;
    Ok(CommitReport::decode(field).expect("a report"))
}

/// The stamp of the coordinator of [`ID`].
fn stamp(node: &mut TestNode, question: CommitQuestion) -> CommitStamp {
    let mut stamps = ask(node, question)
        .expect("a report")
        .coordinators
        .into_iter();
    stamps
        .find(|it| it.partition == coordinator_partition(ID, 2))
        .expect("a stamp")
}

/// A node with an open transaction that has a record and an offset.
fn open() -> (MemoryFileSystem, TestNode, Sequence) {
    let (disk, mut node) = node();
    let mut producer = init(&mut node, 60_000).expect("a producer");
    assert_eq!(produce(&mut node, ADDS, &mut producer, "a"), OK);
    assert_eq!(commit_offset(&mut node, 5, producer, 7), OK);
    (disk, node, producer)
}

fn put_end(node: &mut TestNode, version: i16, producer: Sequence, committed: bool) -> RequestToken {
    let request = EndTxnRequest {
        transactional_id: ID.into(),
        producer_id: producer.id,
        producer_epoch: producer.epoch,
        committed,
        ..EndTxnRequest::default()
    };
    node.put(version, &request)
}

fn ended(node: &mut TestNode, token: RequestToken) -> ErrorCode {
    node.response(token).read(EndTxnResponse::decode).error_code
}

/// The number of committed records, and the group's offset.
fn visible(node: &mut TestNode) -> (usize, i64) {
    (read(node, true).0.len(), offset(node).0)
}

#[test]
fn a_commit_of_either_transaction_version_waits_for_the_release() {
    for version in [3, 5] {
        let (_disk, mut node, producer) = open();
        let before = stamp(&mut node, hold(1));
        let token = put_end(&mut node, version, producer, true);
        assert_eq!((node.answer(token), visible(&mut node)), (None, (0, -1)));
        assert_eq!(stamp(&mut node, Release(1)), before);
        assert_eq!((ended(&mut node, token), visible(&mut node)), (OK, (1, 7)));
        assert_ne!(stamp(&mut node, Report), before);
    }
}

#[test]
fn an_acknowledged_commit_is_unfinished_until_all_of_it_is_visible() {
    let (_disk, mut node, mut producer) = open();
    node.hold(Hold::Messages);
    assert_eq!(end(&mut node, &mut producer, true), OK);
    let before = stamp(&mut node, hold(1));
    assert!(before.is_draining && before.unfinished.contains(&TopicPartition::new(TOPIC, 0)));
    node.release(Hold::Messages);
    assert_eq!(stamp(&mut node, Report).unfinished, []);
    assert_eq!(visible(&mut node), (1, 7));
}

#[test]
fn a_commit_is_unfinished_from_its_first_append_and_stuck_after_a_while() {
    let (_disk, mut node, producer) = open();
    node.hold(Hold::Syncs);
    put_end(&mut node, 5, producer, true);
    assert!(stamp(&mut node, Report).is_draining);
    node.advance(Duration::from_secs(3));
    let stuck = stamp(&mut node, Report);
    assert_eq!((stuck.is_draining, stuck.unfinished.len()), (false, 2));
}

#[test]
fn a_commit_waits_for_one_lease_at_most_and_then_breaks_the_proof() {
    let (_disk, mut node, producer) = open();
    stamp(&mut node, hold(1));
    let token = put_end(&mut node, 5, producer, true);
    node.advance(HALF_LEASE);
    let before = stamp(&mut node, hold(2));
    assert_eq!(node.answer(token), None);
    node.advance(HALF_LEASE);
    assert_eq!(ended(&mut node, token), OK);
    assert_ne!(stamp(&mut node, Release(2)).sequence, before.sequence);
}

#[test]
fn one_writer_does_not_release_the_hold_of_another() {
    let (_disk, mut node, producer) = open();
    stamp(&mut node, hold(1));
    let before = stamp(&mut node, hold(2));
    let token = put_end(&mut node, 5, producer, true);
    stamp(&mut node, Release(1));
    assert_eq!(node.answer(token), None);
    assert_eq!(stamp(&mut node, Release(2)), before);
    assert_eq!(ended(&mut node, token), OK);
}

#[test]
fn an_abort_passes_a_hold_but_not_a_held_commit_of_its_producer() {
    let (_disk, mut node, mut producer) = open();
    let before = stamp(&mut node, hold(1));
    assert_eq!(end(&mut node, &mut producer, false), OK);
    assert_eq!(produce(&mut node, ADDS, &mut producer, "b"), OK);
    let [commit, abort] = [true, false].map(|it| put_end(&mut node, 5, producer, it));
    assert_eq!(stamp(&mut node, Release(1)), before);
    assert_eq!(ended(&mut node, commit), OK);
    assert_ne!(ended(&mut node, abort), OK);
}

#[test]
fn a_coordinator_that_moves_refuses_held_commits_and_has_no_stamp_while_it_loads() {
    let (_disk, mut node, producer) = open();
    let before = stamp(&mut node, hold(1));
    let token = put_end(&mut node, 5, producer, true);
    node.hold(Hold::Loads);
    node.begin_leader_epoch(TRANSACTION_TOPIC, before.partition);
    assert_eq!(ended(&mut node, token), ErrorCode::NOT_COORDINATOR);
    assert_eq!(
        ask(&mut node, Report).map(|it| it.coordinators.len()),
        Ok(1)
    );
    node.release(Hold::Loads);
    assert_ne!(stamp(&mut node, Release(1)).sequence, before.sequence);
}

#[test]
fn a_new_coordinator_reports_the_commit_that_it_has_taken_over() {
    let (disk, mut node, mut producer) = open();
    node.hold(Hold::Messages);
    assert_eq!(end(&mut node, &mut producer, true), OK);
    node.begin_leader_epoch(TRANSACTION_TOPIC, coordinator_partition(ID, 2));
    assert_eq!(stamp(&mut node, Report).unfinished.len(), 2);
    drop(node);
    let mut node = start(&disk);
    assert_eq!(stamp(&mut node, Report).unfinished, []);
    assert_eq!(visible(&mut node), (1, 7));
}

#[test]
fn a_restart_changes_the_stamp_and_keeps_the_next_producer_id() {
    let (disk, mut node, producer) = open();
    let before = stamp(&mut node, hold(1));
    drop(node);
    let mut node = start(&disk);
    assert_ne!(stamp(&mut node, Release(1)), before);
    assert!(ask(&mut node, Report).is_ok_and(|it| it.next_producer_id > producer.id));
}

#[test]
fn holds_are_limited_in_length_and_number() {
    let mut node = start(&MemoryFileSystem::new());
    let long = CommitQuestion::Hold {
        id: 0,
        lease_ms: MAX_LEASE_MS + 1,
    };
    assert_eq!(ask(&mut node, long), Err(ErrorCode::INVALID_REQUEST));
    assert_eq!(
        (0..20)
            .filter(|id| ask(&mut node, hold(*id)).is_ok())
            .count(),
        16
    );
    node.advance(2 * HALF_LEASE);
    assert_eq!(
        ask(&mut node, hold(20)).map(|it| it.coordinators),
        Ok(Vec::new())
    );
}

#[derive(Debug)]
struct WithoutClusterAction;

impl Admission for WithoutClusterAction {
    fn accepts(&self, _: &ConnectionFacts, _: ApiKey) -> bool {
        true
    }

    fn allows(&self, _: &ConnectionFacts, operation: Operation, _: Resource<'_>) -> bool {
        operation != Operation::ClusterAction
    }

    fn answered(&self, _: &ConnectionFacts, _: &Answered) -> i32 {
        0
    }
}

#[test]
fn the_questions_of_the_backup_need_cluster_action() {
    let (_disk, mut node, mut producer) = open();
    node.node().set_admission(Arc::new(WithoutClusterAction));
    let refused = ErrorCode::CLUSTER_AUTHORIZATION_FAILED;
    assert_eq!(ask(&mut node, hold(1)), Err(refused));
    assert_eq!(end(&mut node, &mut producer, true), OK);
    let mut request = DescribeLogDirsRequest::default();
    request.unknown_tags.push(UPLOADS_TAG, &[0]);
    let response = node.ask(4, &request);
    assert_eq!(
        response.read(DescribeLogDirsResponse::decode).error_code,
        refused
    );
}
