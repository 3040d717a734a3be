//! The replicas of new and internal topics, if no setting names their number.

use std::collections::BTreeSet;

use ottla_test_wait as wait;
use tempfile::TempDir;

use crate::server::{Server, tool};

const SETTINGS: [&str; 3] = [
    // Otherwise the metadata log would give brokers the configured port, 0.
    "controller.quorum.voters=1@localhost:0",
    "transaction.state.log.num.partitions=2",
    "group.initial.rebalance.delay.ms=0",
];

fn run(node: &Server, line: &str) -> String {
    tool::run(node.address(), &format!("{line} --bootstrap-server {{B}}")).ok()
}

/// The distinct numbers of replicas among the partitions of `topic`.
fn factors(node: &Server, topic: &str) -> BTreeSet<usize> {
    let described = run(node, &format!("topics --describe --topic {topic}"));
    let lists = described
        .split('\t')
        .filter_map(|it| it.strip_prefix("Replicas: "));
    lists.map(|it| it.split(',').count()).collect()
}

fn join(node: &Server, id: u16, more: &[&str]) -> Server {
    let broker = node.add_broker(&[&[&*format!("node.id={id}")], more].concat());
    broker.wait_for("Kafka Server started");
    broker
}

/// Writes a transaction, and reads it in a group.
fn use_coordinators(node: &Server) {
    run(
        node,
        "producer-perf-test --topic orders --num-records 1 --record-size 1 --throughput -1 --transactional-id writer",
    );
    run(
        node,
        "consume orders --group readers --from-beginning --max-messages 1",
    );
}

#[test]
fn topics_fit_a_growing_cluster() {
    let node = Server::start_with(TempDir::new().unwrap(), &SETTINGS);
    run(&node, "topics create orders");
    use_coordinators(&node);
    assert_eq!(factors(&node, "__transaction_state"), [1].into());
    assert!(!run(&node, "health").contains("one replica"));

    let _second = join(&node, 2, &[]);
    run(&node, "topics create two");
    assert_eq!(factors(&node, "two"), [2].into());

    let third = join(&node, 3, &[]);
    let has_grown = || {
        let settings = run(&node, "configs --describe --topic __transaction_state");
        settings.contains("min.insync.replicas=2")
            && run(&node, "reassign-partitions --list").contains("No partition")
            && factors(&node, "__consumer_offsets") == [3].into()
    };
    wait::until("the internal topics have grown", has_grown);
    assert_eq!(factors(&node, "__transaction_state"), [3].into());
    assert_eq!(factors(&node, "orders"), [1].into());
    let health = run(&node, "health --verbose");
    assert!(health.contains("1 topic has only one replica"), "{health}");
    use_coordinators(&node);

    third.kill();
    node.wait_for("Fencing broker 3");
    run(&node, "topics create three");
    assert_eq!(factors(&node, "three"), [3].into());
    let settings = run(&node, "configs --describe --broker 1 --all");
    assert!(
        settings.contains("default.replication.factor=3 "),
        "{settings}"
    );
}

#[test]
fn a_factor_that_is_set_stays() {
    let fixed = [
        "default.replication.factor=1",
        "offsets.topic.replication.factor=1",
    ];
    let node = Server::start_with(TempDir::new().unwrap(), &[&SETTINGS[..], &fixed].concat());
    run(&node, "topics create orders");
    use_coordinators(&node);

    let _second = join(&node, 2, &fixed);
    wait::until("the other topic has grown", || {
        factors(&node, "__transaction_state") == [2].into()
    });
    assert_eq!(factors(&node, "__consumer_offsets"), [1].into());
    run(&node, "topics create later");
    assert_eq!(factors(&node, "later"), [1].into());
}

#[test]
fn min_insync_replicas_follows_the_replicas_after_a_restart_and_a_reduction() {
    let node = Server::start_with(TempDir::new().unwrap(), &SETTINGS);
    let _others = [2, 3].map(|id| join(&node, id, &[]));
    run(&node, "topics create orders");
    use_coordinators(&node);
    let has_min_isr = |value: u8| {
        let settings = run(&node, "configs --describe --topic __transaction_state");
        settings.contains(&format!("  min.insync.replicas={value} "))
    };
    // This is the state after a broker has stopped between its two requests.
    run(
        &node,
        "topics set __transaction_state min.insync.replicas=1",
    );
    let _fourth = join(&node, 4, &[]);
    wait::until("the value is raised", || has_min_isr(2));

    run(
        &node,
        "balance --topics __transaction_state --replication-factor 2 --execute",
    );
    wait::until("the value is lowered", || has_min_isr(1));
}
