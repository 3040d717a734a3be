//! The voters of `ottla cluster up`, and `ottla cluster add`.

use serde_json::json;

use crate::server::cluster::Cluster;

#[test]
fn four_nodes_have_three_voters_and_survive_the_loss_of_the_last_two() {
    let cluster = Cluster::start(4);
    cluster.control("kill 4");
    cluster.control("kill 3");
    cluster
        .run("topics --bootstrap-server {B} --create --topic after --replica-assignment 1:2")
        .ok();
    cluster.control("kill 2");
    assert!(
        cluster
            .try_control("add")
            .err
            .contains("needs the controller quorum")
    );
    assert!(!cluster.directory().join("node-5.properties").exists());
    cluster.control("kill 1");
}

#[test]
fn topics_groups_and_transactions_survive_the_loss_of_a_node() {
    let cluster = Cluster::start(3);
    let run = |line: &str, input| {
        let line = format!("{line} --bootstrap-server {{B}}");
        cluster.run_with_input(&line, input).ok()
    };
    run("console-producer --topic before --create-topic", "one\n");
    let topic = run("topics --describe --topic before", "");
    assert!(topic.contains("ReplicationFactor: 3"), "{topic}");
    let (_, leader) = topic.split_once("Leader: ").unwrap();
    cluster.control(&format!("kill {}", &leader[..1]));

    // The topic `after` and those of the coordinators are created without the node.
    run("kafka-console-producer.sh --topic after", "two\n");
    for (topic, record) in [("before", "one\n"), ("after", "two\n")] {
        let options = format!("--topic {topic} --group {topic} --from-beginning --max-messages 1");
        assert_eq!(run(&format!("console-consumer {options}"), ""), record);
    }
    let options = "--num-records 1 --record-size 1 --throughput -1 --transactional-id app";
    run(&format!("producer-perf-test --topic before {options}"), "");
    assert!(
        cluster
            .run("transactions --bootstrap-server {B} list")
            .ok()
            .contains("Commit")
    );
}

#[test]
fn a_broker_joins_a_secure_cluster_and_restarts_with_it() {
    let cluster = Cluster::up("--secure --nodes 2 --voters 1");
    assert!(
        cluster
            .control("add --port 0")
            .starts_with("Node 3 runs at")
    );
    let run = |line: &str, input| {
        cluster.run_with_input(
            &format!("{line} --bootstrap-server {{B}} --command-config client.properties"),
            input,
        )
    };
    run("topics --create --topic new --replica-assignment 3", "").ok();
    run("console-producer --topic new", "kept\n").ok();
    std::fs::write(cluster.directory().join("schema"), r#""string""#).unwrap();
    let schemas = |line| {
        cluster.run(&format!(
            "schemas {line} --command-config client.properties"
        ))
    };
    schemas("register new-value schema --type avro").ok();
    assert!(schemas("list").ok().contains("new-value"));
    cluster.control("down");
    cluster.control("up");
    let record = run(
        "console-consumer --topic new --partition 0 --offset 0 --max-messages 1 --output json",
        "",
    )
    .json();
    assert_eq!(
        (&record["key"], &record["value"]),
        (&json!(null), &json!("kept"))
    );
    assert_eq!(cluster.control("status").matches("broker only").count(), 2);
}

#[test]
fn only_a_cluster_that_was_created_with_a_bucket_accepts_tiered_topics() {
    let create =
        "topics --bootstrap-server {B} --create --topic old --config remote.storage.enable=true";
    let tiered = Cluster::up("--tiered --nodes 1");
    assert!(tiered.control("up").contains("Tiered storage: file:///"));
    assert!(tiered.directory().join("bucket").is_dir());
    tiered.run(create).ok();

    let plain = Cluster::start(1);
    let refusal = plain.try_control("up --tiered").err;
    assert!(refusal.contains("was not created with --tiered"));
}
