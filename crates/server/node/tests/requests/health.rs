//! The problems that a broker reports to `ottla health`.

use std::{sync::Arc, time::Duration};

use ottla_node::OFFSETS_TOPIC;
use ottla_protocol::messages::FindCoordinatorRequest;
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{Hold, TestNode, batch, config, produce_request};
use ottla_types::ErrorCode;

const SECOND: Duration = Duration::from_secs(1);

fn start(settings: &[(&str, &str)]) -> TestNode {
    let mut node =
        TestNode::start(Arc::new(MemoryFileSystem::new()), config(settings)).expect("a start");
    node.create_topic("t", 1, &[]);
    node
}

/// Checks that each problem of `node` contains the text at its position in `expected`.
#[track_caller]
pub(crate) fn expect(node: &mut TestNode, expected: &[&str]) {
    let found = node.problems();
    assert!(
        found.len() == expected.len()
            && found
                .iter()
                .zip(expected)
                .all(|(it, part)| it.contains(part)),
        "{found:#?}"
    );
}

#[test]
fn an_internal_topic_that_cannot_be_created_is_reported_with_its_setting() {
    for (key_type, topic, setting, untried) in [
        (
            0,
            OFFSETS_TOPIC,
            "offsets.topic.replication.factor",
            "Degraded",
        ),
        (
            1,
            "__transaction_state",
            "transaction.state.log.replication.factor",
            "Notice",
        ),
    ] {
        let mut node = start(&[(setting, "3")]);
        expect(&mut node, &[setting]);
        expect(&mut node, &[untried]);
        node.ask(
            3,
            &FindCoordinatorRequest {
                key: "g".into(),
                key_type,
                ..Default::default()
            },
        );
        expect(&mut node, &["Failing"]);
        node.create_topic(topic, 1, &[("cleanup.policy", "compact")]);
        expect(&mut node, &[]);
    }
}

#[test]
fn only_lasting_errors_of_the_server_are_evidence() {
    let mut node = start(&[("offsets.topic.num.partitions", "1")]);
    node.find_coordinator("g");
    node.hold(Hold::Loads);
    node.begin_leader_epoch(OFFSETS_TOPIC, 0);
    let fail = |node: &mut TestNode, times, pause| {
        for _ in 0..times {
            node.advance(pause);
            assert_eq!(
                node.commit("g", "t", 0, 1),
                ErrorCode::COORDINATOR_LOAD_IN_PROGRESS
            );
            assert!(!node.fetch("t", 0, 99).error_code.is_none());
            let mut corrupt = batch(node.now().wall, &["a"], None);
            corrupt[30] ^= 1;
            assert_eq!(
                node.produce("t", 0, corrupt).error_code,
                ErrorCode::CORRUPT_MESSAGE
            );
        }
    };
    fail(&mut node, 5, 20 * SECOND);
    fail(&mut node, 10, SECOND);
    expect(&mut node, &[]);
    fail(&mut node, 2, 5 * SECOND);
    expect(
        &mut node,
        &["Degraded: OffsetCommit requests keep failing with COORDINATOR_LOAD_IN_PROGRESS"],
    );
    node.release(Hold::Loads);
    node.advance(10 * SECOND);
    expect(&mut node, &[]);
}

#[test]
fn a_write_that_gets_no_answer_is_evidence() {
    let mut node = start(&[]);
    let records = [(0, batch(node.now().wall, &["a"], None))];
    node.ask(12, &produce_request(-1, "t", &records));
    node.advance(60 * SECOND);
    node.hold(Hold::Syncs);
    for _ in 0..2 {
        let token = node.put(12, &produce_request(-1, "t", &records));
        node.cancel(token);
        expect(&mut node, &[]);
        node.advance(10 * SECOND);
    }
    expect(&mut node, &["that of t-0 for 20 s"]);
    node.release(Hold::Syncs);
    expect(&mut node, &[]);
}

#[test]
fn a_leader_that_keeps_turning_clients_away_is_reported() {
    let mut node = start(&[]);
    node.hold_logs();
    node.create_topic("late", 1, &[]);
    expect(&mut node, &[]);
    for _ in 0..20 {
        assert_eq!(
            node.fetch("late", 0, 0).error_code,
            ErrorCode::NOT_LEADER_OR_FOLLOWER
        );
        node.advance(SECOND);
    }
    expect(&mut node, &["that it does not serve, such as late-0"]);
    node.release_logs();
    expect(&mut node, &[]);
}
