//! The REST proxy of a node, of a local cluster, and as a process of its own.

mod consuming;
mod delivery;
mod http;
mod missing_topics;
mod producing;
mod repartition;
mod tenants;
mod values;
mod webhooks;

use std::process::Command;

use self::http::Site;
use crate::{
    page::{examples, matches},
    server::{self, Server, cluster::Cluster, free_address, overrides, tool::finish},
};

/// A node with a registry and a proxy, and the proxy's address.
fn start(settings: &[&str]) -> (Server, Site) {
    let (directory, address) = (tempfile::TempDir::new().unwrap(), free_address());
    let mut command = server::command(directory.path(), "127.0.0.1:0");
    command.args(overrides([
        format!("ottla.rest.proxy.listener={address}"),
        format!("ottla.schema.registry.listener={}", free_address()),
    ]));
    command.args(overrides(["group.initial.rebalance.delay.ms=0"]));
    command.args(overrides(settings));
    let server = Server::spawn(command, directory);
    server.wait_for("Kafka Server started");
    (server, Site::new(address))
}

#[test]
fn the_commands_of_the_guide_print_what_it_shows() {
    let cluster = Cluster::up("--nodes 1 --rest-proxy");
    let after = |start: &str| {
        let mut lines = cluster.up_output().lines();
        lines.find_map(|it| it.strip_prefix(start)).unwrap()
    };
    let page = include_str!("../../../../docs/guide/http.md");
    assert!(page.split_whitespace().count() < 800);
    let page = page.replace("localhost:8082", after("REST proxy: http://"));
    let page = page.replace("localhost:8081", after("Schema registry: http://"));
    let shell = |line: &str| {
        finish(
            Command::new("bash").args(["-c", line]).env("no_proxy", "*"),
            "",
        )
        .ok()
    };
    for (line, shown) in examples(&page) {
        let out = shell(line);
        assert!(matches(&shown, &out), "$ {line}\n{out}");
    }
    let metrics = shell(&format!("curl -s {}", after("Metrics: ")));
    for line in [
        r#"ottla_rest_requests_total{operation="produce",status="200"} 3"#,
        "ottla_rest_consumed_records_total 3",
        r#"ottla_rest_resource_used{resource="instances"} 0"#,
    ] {
        assert!(metrics.lines().any(|it| it == line), "{line}");
    }
}

#[test]
fn the_check_names_invalid_settings_and_risks() {
    let directory = tempfile::TempDir::new().unwrap();
    let check = |setting: &str| {
        let mut command = server::command(directory.path(), "127.0.0.1:0");
        command.args(overrides([
            "ottla.rest.proxy.listener=192.0.2.1:8082",
            setting,
        ]));
        let (_, findings) = server::check(&command, &["--production"]);
        String::from_iter(
            findings
                .into_iter()
                .map(|(kind, text)| format!("{kind} {text}\n")),
        )
    };
    let found = check("ottla.rest.proxy.allowed.origins=*");
    for risk in [
        "machines without a login",
        "machines without TLS",
        "Any web page can reach",
    ] {
        assert!(
            found
                .lines()
                .any(|it| it.starts_with("risk") && it.contains("REST proxy") && it.contains(risk)),
            "{found}"
        );
    }
    let found = check("ottla.rest.proxy.allowed.origins=https://app.example/");
    assert!(found.contains("without a path"), "{found}");
}
