//! The topic policy, as the tools meet it.

use std::path::Path;

use ottla_broker::Broker;
use tempfile::TempDir;

use crate::{
    server::{self, Server},
    shell::{run, write},
};

const POLICY: [&str; 4] = [
    "ottla.topic.policy.name.pattern=app-[a-z]+",
    "ottla.topic.policy.exempt.pattern=free-.*",
    "ottla.topic.policy.partitions=3..4",
    "ottla.topic.policy.configs=retention.ms=1000..9000,cleanup.policy=delete",
];

/// Runs each command. It must succeed if its message is empty, and otherwise print that message.
fn expect_at(directory: &Path, address: &str, cases: &[(&str, &str)]) {
    for (command, message) in cases {
        let script = format!("ottla {command} --bootstrap-server {address}");
        let (is_success, output) = run(directory, &script);
        assert!(
            is_success == message.is_empty() && output.contains(message),
            "{command}: {output}"
        );
    }
}

fn expect(server: &Server, cases: &[(&str, &str)]) {
    expect_at(server.directory(), server.address(), cases);
}

#[test]
fn new_topics_and_changes_must_meet_the_policy() {
    let before = Server::start_new();
    expect(
        &before,
        &[("topics --create --topic old --config retention.ms=1", "")],
    );
    let server = Server::start_with(before.stop(), &POLICY);
    expect(
        &server,
        &[
            (
                "topics --create --topic app-a1 --partitions 3",
                "needs a name that matches app-[a-z]+",
            ),
            (
                "topics --create --topic app-a",
                "needs 3 to 4 partitions, not 1",
            ),
            (
                "topics --create --topic app-a --replica-assignment 1,1",
                "needs 3 to 4 partitions, not 2",
            ),
            (
                "topics --create --topic app-a --partitions 3 --config retention.ms=-1",
                "retention.ms to be 1000 to 9000",
            ),
            (
                "topics --create --topic app-a --partitions 3 --config retention.ms=9000",
                "",
            ),
            (
                "topics --alter --topic app-a --partitions 5",
                "needs 3 to 4 partitions, not 5",
            ),
            ("topics --alter --topic app-a --partitions 4", ""),
            (
                "configs --alter --topic app-a --add-config cleanup.policy=compact",
                "cleanup.policy to be delete",
            ),
            (
                "configs --alter --topic app-a --delete-config retention.ms",
                "",
            ),
            (
                "configs --alter --topic old --add-config segment.ms=99999",
                "",
            ),
            (
                "configs --alter --topic old --add-config retention.ms=2",
                "ottla.topic.policy.configs",
            ),
            (
                "topics --create --topic free-1 --config retention.ms=-1",
                "",
            ),
            (
                "topics --create --topic __consumer_offsets --config cleanup.policy=compact",
                "",
            ),
        ],
    );
}

#[test]
fn a_reassignment_cannot_evade_the_replication_factor() {
    let builder = Broker::builder().nodes(2);
    let cluster = builder
        .set("ottla.topic.policy.replication.factor", "2..")
        .start()
        .unwrap();
    let reassign = |name, replicas| {
        let partition = format!(r#"{{"topic":"a","partition":0,"replicas":[{replicas}]}}"#);
        write(
            cluster.directory(),
            name,
            &format!(r#"{{"version":1,"partitions":[{partition}]}}"#),
        );
        format!("reassign-partitions --execute --reassignment-json-file {name}")
    };
    let refusal = "needs at least 2 replicas, not 1";
    expect_at(
        cluster.directory(),
        cluster.bootstrap_servers(),
        &[
            ("topics --create --topic a --replication-factor 1", refusal),
            ("topics --create --topic a --replication-factor 2", ""),
            (&reassign("fewer", "1"), refusal),
            (&reassign("same", "2,1"), ""),
        ],
    );
}

#[test]
fn a_policy_class_is_refused_with_its_replacement() {
    let directory = TempDir::new().unwrap();
    let mut command = server::command(directory.path(), "127.0.0.1:0");
    let setting = "create.topic.policy.class.name=com.example.Policy";
    let output = server::refused(command.args(["--override", setting]));
    let log = String::from_utf8(output.stderr).unwrap();
    assert!(
        log.contains("does not load Java plugins. Use the ottla.topic.policy.* settings"),
        "{log}"
    );
    assert!(!output.status.success());
}
