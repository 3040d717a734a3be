//! Invalid arguments of the builder and of the cluster.

use std::time::Duration;

use ottla_broker::{Broker, Topic};

#[test]
fn a_start_with_an_invalid_argument_names_it() {
    let builder = Broker::builder;
    let authorizer = "org.apache.kafka.metadata.authorizer.StandardAuthorizer";
    let never_elects = "controller.quorum.election.timeout.ms";
    for (builder, expected) in [
        (builder().nodes(0), "1 to 9 nodes, not 0"),
        (
            builder().set("num.partition", 2),
            "\"num.partition\" is not a broker setting",
        ),
        (builder().set("num.partitions", "two"), "num.partitions"),
        (
            builder().set("listeners", "PLAINTEXT://127.0.0.1:0"),
            "sets listeners itself",
        ),
        (
            builder().set_on(2, "broker.rack", "b"),
            "the ids are 1 to 1",
        ),
        (builder().set("retention.ms", 1), "but a setting of a topic"),
        (
            builder().directory("Cargo.toml"),
            "Cargo.toml\" is not a directory",
        ),
        (builder().directory("a,b"), "without \",\""),
        (builder().topic("no spaces", 1), "INVALID_TOPIC"),
        (
            builder().topic_with(Topic::new("t", 1).replication_factor(2)),
            "INVALID_REPLICATION_FACTOR",
        ),
        (
            builder().topic_with(Topic::new("t", 1).set("retention", 1)),
            "INVALID_CONFIG",
        ),
        (
            builder().set("offsets.topic.replication.factor", 3),
            "is 3, but the cluster runs on 1 node",
        ),
        (
            builder().set("authorizer.class.name", authorizer),
            "super.users",
        ),
        (
            builder()
                .nodes(2)
                .set(never_elects, 3_600_000)
                .timeout(Duration::ZERO),
            "has not started; a node that has ended without a majority beside it first waits for broker.session.timeout.ms",
        ),
    ] {
        let error = builder.start().unwrap_err().to_string();
        assert!(error.contains(expected), "{expected}: {error}");
    }
}

#[test]
fn only_a_running_node_stops_and_only_a_stopped_one_starts() {
    let mut kafka = Broker::builder().start().unwrap();
    let message = |outcome: Result<(), ottla_broker::StartError>| outcome.unwrap_err().to_string();
    assert!(message(kafka.start_node(1)).contains("it is running"));
    assert!(message(kafka.stop_node(2)).contains("there is no node 2"));
    kafka.kill_node(1).unwrap();
    assert!(message(kafka.stop_node(1)).contains("is not running"));
    kafka.start_node(1).unwrap();
    kafka.stop().unwrap();
}
