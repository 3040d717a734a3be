//! `configs`, `acls`, `client-metrics`, `top`, and the JSON of `topics` and `broker-api-versions`.

use std::fs;

use ottla_advisor::overview::overview;
use ottla_test_wait as wait;
use serde_json::json;

use crate::server::{
    cluster::Cluster,
    tool::{Ran, command, finish},
};

/// Runs a describe command until its JSON has `expected` at `pointer`: a broker learns of a change a moment after
/// the controller has answered.
#[track_caller]
fn shows(cluster: &Cluster, line: &str, pointer: &str, expected: &serde_json::Value) {
    let describe = || {
        cluster
            .run(&format!("{line} --bootstrap-server {{B}} --output json"))
            .json()
    };
    let is_shown = (0..100).any(|_| describe().pointer(pointer) == Some(expected));
    assert!(is_shown, "{line}: {}", describe());
}

fn run(cluster: &Cluster, line: &str) -> Ran {
    cluster.run(&format!("{line} --bootstrap-server {{B}}"))
}

#[test]
fn settings_quotas_and_credentials_are_changed_and_described() {
    let cluster = Cluster::start(2);
    run(&cluster, "topics --create --topic orders").ok();
    let file = "\u{feff}cleanup.policy=compact,delete\r\n\r\n";
    fs::write(cluster.directory().join("topic.properties"), file).unwrap();
    for (entity, change, pointer, expected) in [
        (
            "--topic orders",
            "--add-config-file topic.properties",
            "/0/configs/0/value",
            json!("compact,delete"),
        ),
        (
            "--topic orders",
            "--delete-config cleanup.policy",
            "/0/configs",
            json!([]),
        ),
        (
            "--broker 1",
            "--add-config log.retention.ms=1000",
            "/0/configs/0/value",
            json!("1000"),
        ),
        (
            "--broker 2",
            "--add-config log.retention.ms=2000",
            "/0/configs/0/value",
            json!("2000"),
        ),
        (
            "--user alice --client app",
            "--add-config producer_byte_rate=10",
            "/quotas/0",
            json!({"entity": {"user": "alice", "clientId": "app"}, "values": {"producer_byte_rate": 10.0}}),
        ),
        (
            "--ip-defaults",
            "--add-config connection_creation_rate=5000",
            "/quotas/0/entity",
            json!({"ip": null}),
        ),
        (
            "--user bob",
            "--add-config SCRAM-SHA-256=[password=x]",
            "/scramCredentials",
            json!([{"user": "bob", "mechanism": "SCRAM-SHA-256", "iterations": 4096}]),
        ),
        (
            "--user bob",
            "--delete-config SCRAM-SHA-256",
            "/scramCredentials",
            json!([]),
        ),
    ] {
        run(&cluster, &format!("configs --alter {entity} {change}")).ok();
        shows(
            &cluster,
            &format!("configs --describe {entity}"),
            pointer,
            &expected,
        );
    }

    run(
        &cluster,
        "client-metrics --alter --name all --interval 1000",
    )
    .ok();
    shows(&cluster, "client-metrics --list", "", &json!(["all"]));
    shows(
        &cluster,
        "client-metrics --describe",
        "/0/configs/interval.ms",
        &json!("1000"),
    );
    run(&cluster, "client-metrics --delete --name all").ok();
    shows(&cluster, "client-metrics --list", "", &json!([]));

    for value in ["[iterations=99999,password=hunter2]", "[pasword=hunter2]"] {
        let refused = run(
            &cluster,
            &format!("configs --alter --user bob --add-config SCRAM-SHA-256={value}"),
        );
        assert_eq!(refused.code, Some(1));
        assert!(!refused.err.contains("hunter2"), "{}", refused.err);
    }
}

#[test]
fn top_shows_no_sizes_to_a_user_who_may_not_read_them() {
    let cluster = Cluster::up_with(
        "--nodes 1",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nallow.everyone.if.no.acl.found=true\n",
    );
    run(&cluster, "topics --create --topic orders").ok();
    let grant = "acls --add --cluster --operation ClusterAction --allow-principal User:ANONYMOUS";
    run(&cluster, grant).ok();
    let top = "top --interval-ms 100";
    for size in [
        "/brokers/0/bytes",
        "/brokers/0/load/bytes",
        "/topics/0/replicaBytes",
        "/topics/0/load/bytes",
        "/load/bytes",
    ] {
        shows(&cluster, top, size, &json!(null));
    }
    let text = run(&cluster, top).out;
    let row = text.lines().find(|it| it.starts_with("orders ")).unwrap();
    let cells = Vec::from_iter(row.split_whitespace());
    assert_eq!(cells[4..], ["-", "0", "-"], "{text}");
}

#[test]
fn only_a_refusal_by_acls_names_the_rights_of_a_command() {
    let cluster = Cluster::up_with(
        "--nodes 1",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nallow.everyone.if.no.acl.found=true\n",
    );
    let names_rights = |line: &str| run(&cluster, line).err.contains("This command needs");
    run(&cluster, "topics create orders").ok();
    cluster.run_with_input("produce orders -b {B}", "a\n").ok();
    let mut described = command(cluster.bootstrap(), "groups describe -b {B}");
    let missing = finish(described.arg("not authorized"), "").err;
    assert!(missing.contains("not authorized"), "{missing}");
    assert!(!missing.contains("This command needs"), "{missing}");

    let grant = "acls --add --allow-principal User:ANONYMOUS --operation";
    run(
        &cluster,
        &format!("{grant} Describe --topic orders --group billing"),
    )
    .ok();
    run(&cluster, &format!("{grant} ClusterAction --cluster")).ok();
    for line in [
        "topics delete orders",
        "configs --describe --topic orders",
        "consume orders --until-end",
        "groups delete billing",
        "log-dirs --describe",
        "top --once",
        "balance",
    ] {
        wait::until(line, || names_rights(line));
    }
}

#[test]
fn a_setting_that_is_no_number_gets_advice_on_its_unit() {
    let cluster = Cluster::up_with("--nodes 1", "");
    run(&cluster, "topics create orders").ok();
    for line in [
        "topics --create --topic other --config retention.ms=abc",
        "configs --alter --topic orders --add-config retention.ms=abc",
        "configs --alter --broker 1 --add-config log.retention.ms=abc",
    ] {
        let error = run(&cluster, line).err;
        assert!(error.contains("Give whole milliseconds"), "{line}: {error}");
    }
}

#[test]
fn acls_are_added_listed_and_removed() {
    let cluster = Cluster::up_with(
        "--nodes 1",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS\n",
    );
    run(
        &cluster,
        "acls --add --consumer --topic orders --group billing --allow-principal User:alice",
    )
    .ok();
    let group = json!([{
        "resourceType": "GROUP", "resourceName": "billing", "patternType": "LITERAL",
        "principal": "User:alice", "host": "*", "operation": "READ", "permissionType": "ALLOW",
    }]);
    shows(&cluster, "acls --list --group billing", "", &group);

    let unconfirmed =
        cluster.run_with_input("acls --bootstrap-server {B} --remove --topic orders", "y\n");
    assert!(
        unconfirmed.code == Some(1) && unconfirmed.err.contains("--force"),
        "{unconfirmed:?}"
    );
    shows(
        &cluster,
        "acls --list --topic orders",
        "/1/operation",
        &json!("DESCRIBE"),
    );
    run(&cluster, "acls --remove --force --topic orders").ok();
    shows(&cluster, "acls --list", "", &group);
}

#[tokio::test]
async fn the_overview_has_sizes_rates_and_lag() {
    let cluster = Cluster::start(1);
    run(&cluster, "topics --create --topic orders --partitions 2").ok();
    let admin = cluster.admin();
    let before = overview(&admin, None).await.unwrap();
    assert_eq!(before.load.records_per_second, None);
    cluster
        .run_with_input(
            "console-producer --bootstrap-server {B} --topic orders",
            "a\nb\nc\n",
        )
        .ok();
    let after = overview(&admin, Some(&before)).await.unwrap();
    assert!(after.load.records_per_second > Some(0.0) && after.load.bytes_per_second > Some(0.0));
    assert_eq!(after.topics[0].load, after.brokers[0].load);

    run(
        &cluster,
        "consumer-groups --group billing --reset-offsets --topic orders --to-earliest --new-group --execute",
    )
    .ok();
    let top = run(&cluster, "top --interval-ms 100 --output json").json();
    assert_eq!(top["groups"][0]["lag"], 3, "{top}");
    assert_eq!(top["topics"][1]["load"]["bytes"], after.load.bytes, "{top}");
    assert_eq!(top["topics"][1]["load"]["recordsPerSecond"], 0.0, "{top}");
    let text = run(&cluster, "top --interval-ms 100").ok();
    assert!(
        text.contains("\norders ") && text.contains("\nbilling "),
        "{text}"
    );

    shows(
        &cluster,
        "topics --list --exclude-internal",
        "",
        &json!(["orders"]),
    );
    shows(
        &cluster,
        "topics --describe --topic orders",
        "/0/partitions/1/isr",
        &json!([1]),
    );
    shows(
        &cluster,
        "topics --describe --under-replicated-partitions",
        "",
        &json!([]),
    );
    shows(
        &cluster,
        "broker-api-versions",
        "/0/apis/0/name",
        &json!("Produce"),
    );
}

#[test]
fn the_logger_of_a_module_is_named_with_colons_or_dots() {
    let cluster = Cluster::start(1);
    let alter = |change: &str| run(&cluster, &format!("configs --alter {change}"));
    for (change, level) in [
        ("--add-config ottla_net::connection=DEBUG", "DEBUG"),
        ("--add-config ottla_net.connection=WARN", "WARN"),
        ("--delete-config ottla_net.connection", "INFO"),
    ] {
        alter(&format!("--broker-logger 1 {change}")).ok();
        let listed = run(&cluster, "configs --describe --broker-logger 1").ok();
        for name in ["ottla_net::connection", "ottla_net.connection"] {
            assert!(listed.contains(&format!(" {name}={level} ")), "{listed}");
        }
        assert!(listed.contains(" ottla_net=INFO "), "{listed}");
    }
    for (change, error) in [
        ("--broker 1 --add-config a::b=1", "Invalid character"),
        (
            "--broker-logger 1 --add-config ottla_net.nothing=INFO",
            "Invalid broker logger(s)",
        ),
    ] {
        let refused = alter(change);
        assert!(refused.err.contains(error), "{refused:?}");
    }
}

crate::server::separate::also_with_separate_controller!(
    settings_quotas_and_credentials_are_changed_and_described,
    acls_are_added_listed_and_removed,
    the_overview_has_sizes_rates_and_lag,
    the_logger_of_a_module_is_named_with_colons_or_dots,
);
