//! Groups and transactions that no broker lists, because their coordinator is offline or the ACLs hide them.

use ottla_broker::Topic;
use ottla_client::{Admin, ClientConfig, protocol::hash::coordinator_partition};
use ottla_test_wait as wait;
use ottla_types::system_topics::{OFFSETS_TOPIC, TRANSACTION_TOPIC};

use crate::{
    access::with_acls,
    groups::{commit, wait_for_offset},
    observing::begin_long_ago,
    side::{Side, TOPIC},
};

const FIND_HANGING: &str = "transactions find-hanging --topic t";

/// Three nodes, each with the only replica of one partition of each coordinator topic.
fn unreplicated() -> Side {
    Side::of(
        with_acls()
            .nodes(3)
            .topic_with(Topic::new(TOPIC, 1).replication_factor(3))
            .set("offsets.topic.replication.factor", 1)
            .set("transaction.state.log.replication.factor", 1)
            .set("transaction.state.log.min.isr", 1),
    )
}

/// Stops the coordinator of `id`, and returns its node id once all other nodes know of it.
fn stop_coordinator(side: &mut Side, topic: &str, id: &str) -> i32 {
    let leader = side.kafka.leader(topic, coordinator_partition(id, 3));
    let node = leader.unwrap().unwrap();
    side.kafka.stop_node(node).unwrap();
    for other in (1..=3).filter(|it| *it != node) {
        let address = side.kafka.address(other).unwrap().to_string();
        wait::until("the coordinator is fenced", || {
            let config = ClientConfig::new(&address).unwrap();
            let brokers = side
                .runtime
                .block_on(async { Admin::new(config).brokers().await });
            brokers.is_ok_and(|it| it.len() == 2)
        });
    }
    node
}

#[track_caller]
fn assert_says(side: &Side, line: &str, code: i32, text: &str) {
    let ran = side.try_tool(line);
    assert!(ran.0 == code && ran.1.contains(text), "{line}: {ran:?}");
}

#[test]
fn the_groups_of_an_offline_coordinator_are_not_silently_omitted() {
    let (mut source, target) = (unreplicated(), Side::of(with_acls()));
    source.write("a=1 b=1");
    commit(&source, "a", 1);
    commit(&source, "b", 2);
    assert!(!source.tool("groups --list").contains("missing"));
    let node = stop_coordinator(&mut source, OFFSETS_TOPIC, "a");

    let missing = "partitions of __consumer_offsets are offline";
    for (line, code) in [
        ("groups --list", 0),
        ("share-groups --list --state", 0),
        ("consumer-groups --describe --all-groups", 0),
    ] {
        assert_says(&source, line, code, missing);
    }
    for change in [
        "--delete",
        "--reset-offsets --all-topics --to-earliest --execute",
    ] {
        assert_says(
            &source,
            &format!("consumer-groups --all-groups {change}"),
            1,
            missing,
        );
    }

    // The link copies the other groups and the ACLs meanwhile.
    let right = "--allow-principal User:alice --operation Read --topic t";
    source.tool(&format!("acls --add {right}"));
    source.tool("acls --add --allow-principal User:bob --operation Read --group *");
    target.link(&source, "");
    let has_right = || target.tool("acls --list").contains("alice");
    wait::until("the right is copied", has_right);
    source.tool(&format!("acls --remove --force {right}"));
    wait::until("the right is revoked", || !has_right());
    wait_for_offset(&target, "b", 2);
    target.wait_for_text(missing);
    target.refuses("--promote --execute", missing);
    source.kafka.start_node(node).unwrap();
    wait_for_offset(&target, "a", 1);
}

#[test]
fn a_transaction_of_an_offline_coordinator_is_not_reported_as_hanging() {
    let mut side = unreplicated();
    let _open = begin_long_ago(&side);
    assert_eq!(side.tool(FIND_HANGING).lines().count(), 1);
    stop_coordinator(&mut side, TRANSACTION_TOPIC, "app");
    let missing = "partitions of __transaction_state are offline";
    assert_says(&side, "transactions list", 0, missing);
    assert_says(&side, FIND_HANGING, 1, missing);
}

#[test]
fn a_transaction_that_the_acls_hide_is_not_reported_as_hanging() {
    let open_to_all = with_acls()
        .set("super.users", "User:nobody")
        .set("allow.everyone.if.no.acl.found", true);
    let side = Side::of(open_to_all.topic(TOPIC, 1));
    let _open = begin_long_ago(&side);
    side.tool("acls --add --allow-principal User:alice --operation All --transactional-id *");
    wait::until("the id is hidden", || {
        !side.tool("transactions list").contains("app")
    });
    assert_says(
        &side,
        FIND_HANGING,
        1,
        "may not describe all transactional ids",
    );
}

#[test]
fn rights_are_revoked_while_a_coordinator_of_the_target_is_offline() {
    let (source, mut target) = (Side::of(with_acls().topic("u", 1)), unreplicated());
    let right = "--allow-principal User:alice --operation Read --topic u --group *";
    source.tool(&format!("acls --add {right}"));
    commit(&target, "own", 0);
    target.link(&source, "");
    let has_right = |side: &Side| side.tool("acls --list").contains("alice");
    wait::until("the right is copied", || has_right(&target));
    stop_coordinator(&mut target, OFFSETS_TOPIC, "own");
    source.tool("acls --remove --force --topic u");
    wait::until("the right is revoked", || !has_right(&target));
}
