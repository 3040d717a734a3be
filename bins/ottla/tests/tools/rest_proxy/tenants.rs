//! Callers with logins of their own, at the proxy of a node and at `ottla rest-proxy`.

use std::{fs, process::Stdio};

use ottla_test_wait::{self as wait, Lines};
use serde_json::json;

use super::{
    http::{Site, each},
    start,
};
use crate::server::{
    Server, free_address,
    process::Process,
    tool::{command, run},
};

/// `alice:a`, `bob:b` and `alice:b` in base64.
const LOGINS: [&str; 3] = ["YWxpY2U6YQ==", "Ym9iOmI=", "YWxpY2U6Yg=="];

#[test]
fn a_tenant_reaches_only_its_own_topics_and_instances() {
    let (clients, registry) = (free_address(), free_address());
    let (server, of_node) = start(&[
        &format!(
            "listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://{clients},CONTROLLER://127.0.0.1:0"
        ),
        &format!(
            "advertised.listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://{clients},CONTROLLER://127.0.0.1:0"
        ),
        &format!("ottla.schema.registry.listener={registry}"),
        "sasl.enabled.mechanisms=PLAIN",
        "listener.name.sasl_plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required \
         user_alice=\"a\" user_bob=\"b\";",
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS",
    ]);
    for user in ["alice", "bob"] {
        let rights = format!(
            "--allow-principal User:{user} --operation All --resource-pattern-type prefixed --topic {user} --group {user}"
        );
        run(
            server.address(),
            &format!("acls --bootstrap-server {{B}} --add {rights}"),
        )
        .ok();
    }
    check(&of_node, "alice-1");
    check_missing_rights(&server, &of_node);

    let (mut process, address) = standalone(
        &server,
        &format!("-b {clients} --schema-registry http://{registry}"),
    );
    check(&address, "alice-2");
    assert!(
        address
            .open("GET /metrics", "")
            .text()
            .contains(r#"ottla_rest_requests_total{operation="records",status="403"} 1"#)
    );
    let rebound = address.with("Host: rebound.example");
    assert_eq!(rebound.open("GET /metrics", "").status, 403);
    process.stop();
}

/// A caller who may create topics creates none with a request that needs another right.
fn check_missing_rights(server: &Server, site: &Site) {
    for (prefix, operation) in [("unwritable", "Describe"), ("hidden", "Write")] {
        let rights = format!(
            "--operation Create --operation {operation} --resource-pattern-type prefixed --topic {prefix}"
        );
        run(
            server.address(),
            &format!("acls --bootstrap-server {{B}} --add --allow-principal User:alice {rights}"),
        )
        .ok();
    }
    let alice = site.with(&format!("Authorization: Basic {}", LOGINS[0]));
    wait::until("the ACLs apply", || {
        alice.open("GET /topics/hidden", "").status == 404
    });
    let (json, record) = (alice.format("json"), r#"{"records":[{"value":1}]}"#);
    json.fails(40301, "POST /topics/unwritable", record);
    json.fails(40401, "POST /topics/hidden-1/partitions/1", record);
    let cluster = &alice.ok("GET /v3/clusters", "")["data"][0]["cluster_id"];
    let produce = format!(
        "POST /v3/clusters/{}/topics/hidden-2/records",
        cluster.as_str().unwrap()
    );
    let foreign = r#"{"value":{"type":"AVRO","subject":"bob-value","schema":"\"int\"","data":1}}"#;
    alice.fails(40301, &produce, foreign);
    json.ok("POST /topics/hidden-3/partitions/0", record);
    assert_eq!(alice.ok("GET /topics", ""), json!(["alice-1", "hidden-3"]));
}

fn standalone(server: &Server, options: &str) -> (Process, Site) {
    let file = server.directory().join("proxy.properties");
    fs::write(
        &file,
        "security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN",
    )
    .unwrap();
    let mut proxy = command(
        "",
        &format!("rest-proxy --listen 127.0.0.1:0 {options} --command-config"),
    );
    let mut process = Process::spawn(proxy.arg(file).stdout(Stdio::piped()));
    let line = Lines::of(process.stdout.take().unwrap()).find("The REST proxy is at");
    (
        process,
        Site::new(line.rsplit('/').next().unwrap().parse().unwrap()),
    )
}

/// `name` is that of a new topic and group of Alice.
fn check(site: &Site, name: &str) {
    let [alice, bob, intruder] = LOGINS.map(|it| site.with(&format!("Authorization: Basic {it}")));
    site.ok("GET /", "");
    site.fails(40101, "GET /topics", "");
    intruder.fails(40101, "GET /topics", "");

    let (produce, record) = (
        format!("POST /topics/{name}"),
        r#"{"value_schema":"\"string\"","records":[{"value":"secret"}]}"#,
    );
    wait::until("the ACLs apply", || {
        alice.open(&format!("GET /topics/{name}"), "").status == 404
    });
    alice.format("avro").ok(&produce, record);
    bob.format("avro").fails(40301, &produce, record);
    for path in [
        "",
        "/events",
        "/partitions/0/offsets",
        "/partitions/0/records",
    ] {
        bob.fails(40301, &format!("GET /topics/{name}{path}"), "");
    }
    assert_eq!(bob.ok("GET /topics", ""), json!([]));

    let (create, settings) = (
        format!("POST /consumers/{name}"),
        r#"{"name":"i","format":"avro","auto.offset.reset":"earliest"}"#,
    );
    let (instance, topics) = (
        format!("/consumers/{name}/instances/i"),
        json!({"topics": [name]}).to_string(),
    );
    alice.ok(&create, settings);
    alice.ok(&format!("POST {instance}/subscription"), &topics);
    for request in [
        format!("GET {instance}/records"),
        format!("POST {instance}/offsets"),
        format!("DELETE {instance}"),
    ] {
        bob.fails(40403, &request, "");
    }
    // An instance of the same name is another one, with the rights of its own creator.
    bob.ok(&create, settings);
    bob.fails(40301, &format!("POST {instance}/subscription"), &topics);
    let commit = json!({"offsets": [{"topic": name, "partition": 0, "offset": 9}]});
    bob.fails(
        40301,
        &format!("POST {instance}/offsets"),
        &commit.to_string(),
    );
    assert_eq!(
        each(
            &alice.ok(&format!("GET {instance}/records?timeout=60000"), ""),
            "value"
        ),
        json!(["secret"])
    );
}
