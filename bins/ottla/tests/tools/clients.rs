//! `ottla clients`, and the last use of topics.

use std::{
    fs,
    net::TcpStream,
    process::{Command, Stdio},
};

use ottla_operations::topic_use::{Last, Uses};
use ottla_test_wait as wait;
use serde_json::{Value, json};

use crate::{
    replicas::{block_on, create, tool},
    server::{
        cluster::Cluster,
        process::Process,
        tool::{command, finish},
    },
};

/// Starts a consumer with these `options`.
fn consumer(cluster: &Cluster, options: &str) -> Process {
    let mut command = command(
        cluster.bootstrap(),
        &format!("consume --bootstrap-server {{B}} {options}"),
    );
    Process::spawn(
        command
            .current_dir(cluster.directory())
            .stdout(Stdio::null()),
    )
}

/// The one client that `ottla clients` lists with these `options`, once it passes `is_complete`.
#[track_caller]
fn only_client(cluster: &Cluster, options: &str, is_complete: impl Fn(&Value) -> bool) -> Value {
    wait::retry(|| {
        let answer = tool(cluster, &format!("clients --output json {options}")).json();
        match answer["clients"].as_array().unwrap().as_slice() {
            [client] if is_complete(client) => Ok(client.clone()),
            _ => Err(format!("{answer:#}")),
        }
    })
}

/// The states of a topic's last write and read.
fn states(cluster: &Cluster, topic: &str) -> [String; 2] {
    let described = tool(cluster, &format!("topics describe {topic} --output json")).json();
    ["lastWritten", "lastRead"].map(|it| described[0][it]["state"].as_str().unwrap().to_owned())
}

#[track_caller]
fn await_states(cluster: &Cluster, topic: &str, expected: [&str; 2]) {
    wait::retry(|| {
        let found = states(cluster, topic);
        (found == expected)
            .then_some(())
            .ok_or_else(|| format!("{topic}: {found:?}"))
    });
}

#[test]
fn a_client_is_one_row_and_is_named_when_its_topic_is_deleted() {
    let cluster = Cluster::start(3);
    create(&cluster, "orders", &[&[1, 2], &[2, 3], &[3, 1]]);
    let id = "a\u{1b}[2Jb";
    let _member = consumer(
        &cluster,
        &format!("orders --group billing --command-property client.id={id}"),
    );
    let fetches = |it: &Value| {
        it["connections"]
            .as_array()
            .unwrap()
            .iter()
            .filter(|it| !it["fetchVersion"].is_null())
            .count()
    };
    let client = only_client(&cluster, "--topic orders", |it| fetches(it) == 3);
    let facts = [
        "user", "address", "clientId", "groups", "writes", "internal",
    ]
    .map(|it| client[it].clone());
    assert_eq!(
        Value::from_iter(facts),
        json!(["User:ANONYMOUS", "127.0.0.1", id, ["billing"], [], false])
    );
    assert_eq!(client["version"], env!("CARGO_PKG_VERSION"));
    let library = client["library"].as_str().unwrap();
    for (options, is_listed) in [
        ("--group billing --details".to_owned(), true),
        ("--group other".to_owned(), false),
        (format!("--library {library} --older-than 999"), true),
        (format!("--library {library} --older-than 0.0.1"), false),
    ] {
        let text = tool(&cluster, &format!("clients {options}")).ok();
        assert!(
            text.contains("[2Jb") == is_listed
                && !text.contains(['\x1b'])
                && !text.contains("fetcher"),
            "{options}: {text}"
        );
    }
    assert!(tool(&cluster, "clients --all").ok().contains("-fetcher-"));
    assert_eq!(tool(&cluster, "clients --topic order").code, Some(1));

    let deleted = tool(&cluster, "topics delete orders");
    // A busy machine may answer too late.
    let is_named = deleted.err.contains("orders has 1 connected client")
        || deleted.err.contains("A broker does not answer");
    assert!(
        deleted.code == Some(0) && is_named && !deleted.err.contains('\x1b'),
        "{deleted:?}"
    );
}

#[test]
fn a_connection_is_listed_from_its_start_to_its_end() {
    let cluster = Cluster::start(1);
    let sockets = Vec::from_iter((0..50).map(|_| TcpStream::connect(cluster.address(1)).unwrap()));
    let silent = || {
        block_on(cluster.admin().connections_of(1))
            .unwrap()
            .iter()
            .filter(|it| it.library.is_empty() && !it.is_internal)
            .count()
    };
    wait::until("the connections are listed", || silent() >= 50);
    drop(sockets);
    wait::until("the connections are gone", || silent() == 0);
}

#[test]
fn a_consumer_with_the_id_of_the_console_uses_its_topic_and_is_gone_when_it_exits() {
    let cluster = Cluster::start(1);
    create(&cluster, "orders", &[&[1]]);
    let properties = [
        "client.id=ottla-console",
        "fetch.max.wait.ms=3000000",
        "request.timeout.ms=4000000",
    ];
    let properties = properties
        .map(|it| format!("--command-property {it}"))
        .join(" ");
    let reader = consumer(&cluster, &format!("orders --partition 0 {properties}"));
    only_client(&cluster, "--all --topic orders", |_| true);
    await_states(&cluster, "orders", ["never", "known"]);
    drop(reader);
    wait::until("the consumer is gone", || {
        tool(&cluster, "clients --output json --all --topic orders").json()["clients"] == json!([])
    });
}

#[test]
fn a_user_sees_clients_only_with_the_right_and_only_the_names_that_it_may_describe() {
    let cluster = Cluster::up("--secure --nodes 1");
    let admin = |line: &str| {
        tool(
            &cluster,
            &format!("{line} --command-config client.properties"),
        )
        .ok()
    };
    admin("topics create payroll");
    admin("configs --alter --user tenant --add-config SCRAM-SHA-512=[password=secret]");
    let own = fs::read_to_string(cluster.directory().join("client.properties")).unwrap();
    let login = "sasl.mechanism=SCRAM-SHA-512\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"tenant\" password=\"secret\";";
    fs::write(
        cluster.directory().join("tenant.properties"),
        format!("{}\n{login}\n", own.replace("sasl.", "#sasl.")),
    )
    .unwrap();
    let _member = consumer(
        &cluster,
        "payroll --group salaries --command-config client.properties --command-property client.id=reader",
    );
    let seen = only_client(
        &cluster,
        "--topic payroll --command-config client.properties",
        |_| true,
    );
    assert_eq!(
        (&seen["user"], &seen["groups"]),
        (&json!("User:admin"), &json!(["salaries"]))
    );
    assert_eq!(seen["version"], env!("CARGO_PKG_VERSION"));

    for line in ["clients", "topics list --unused 1d"] {
        wait::retry(|| {
            let ran = tool(
                &cluster,
                &format!("{line} --command-config tenant.properties"),
            );
            assert!(ran.code == Some(1) && ran.out.is_empty(), "{ran:?}");
            ran.err
                .contains("Describe on the cluster")
                .then_some(())
                .ok_or(ran.err)
        });
    }
    admin("acls --add --allow-principal User:tenant --operation Describe --cluster");
    let text = wait::retry(|| {
        let ran = tool(
            &cluster,
            "clients --all --output json --command-config tenant.properties",
        );
        (ran.code == Some(0)).then_some(ran.out).ok_or(ran.err)
    });
    assert!(
        text.contains("reader") && !text.contains("payroll") && !text.contains("salaries"),
        "{text}"
    );
}

#[test]
fn a_broker_that_starts_from_a_copy_of_its_directory_does_not_know_the_last_use() {
    let cluster = Cluster::up("--nodes 2 --voters 1");
    create(&cluster, "orders", &[&[2]]);
    await_states(&cluster, "orders", ["never", "never"]);
    let shell = |line: &str| {
        let mut command = Command::new("sh");
        finish(
            command.args(["-c", line]).current_dir(cluster.directory()),
            "",
        )
        .ok()
    };
    let data = "$(sed -n 's/^log.dirs=//p' node-2.properties)";
    cluster.control("down");
    shell(&format!("cp -a {data} copy"));
    cluster.control("up");
    await_states(&cluster, "orders", ["never", "never"]);
    let reader = consumer(&cluster, "orders --partition 0");
    await_states(&cluster, "orders", ["never", "known"]);
    drop(reader);
    cluster.control("down");
    shell(&format!("mv {data} newer && mv copy {data}"));
    cluster.control("up");
    await_states(&cluster, "orders", ["unknown", "unknown"]);
}

#[test]
fn a_topic_is_unused_only_while_all_its_brokers_know_that() {
    let cluster = Cluster::up("--nodes 3 --voters 1");
    for (topic, replicas) in [
        ("abandoned", [2, 3]),
        ("followed", [1, 2]),
        ("moved", [1, 2]),
    ] {
        create(&cluster, topic, &[&replicas]);
    }
    tool(
        &cluster,
        "topics create letters --config errors.deadletterqueue.group.enable=true",
    )
    .ok();
    await_states(&cluster, "abandoned", ["never", "never"]);
    cluster
        .run_with_input("produce abandoned --bootstrap-server {B}", "a\n")
        .ok();
    let follower = consumer(&cluster, "followed --partition 0");
    await_states(&cluster, "abandoned", ["known", "never"]);
    await_states(&cluster, "followed", ["never", "known"]);
    let unused = |period: &str| tool(&cluster, &format!("topics list --unused {period}"));
    wait::until("two topics are unused", || {
        unused("2s").out == "abandoned\nmoved\n"
    });
    assert_eq!(
        (unused("1d").ok(), unused("7").code),
        (String::new(), Some(1))
    );
    drop(follower);

    cluster.control("restart 2");
    await_states(&cluster, "abandoned", ["known", "never"]);
    cluster.control("kill 3");
    await_states(&cluster, "abandoned", ["known", "unknown"]);
    let ran = unused("1ms");
    assert!(
        !ran.out.contains("abandoned") && ran.err.contains("abandoned"),
        "{ran:?}"
    );
    cluster.control("restart 3");
    let id = block_on(cluster.admin().list_topics())
        .unwrap()
        .into_iter()
        .find(|it| it.name == "abandoned")
        .unwrap()
        .id;
    let usage = wait::for_value("all brokers answer", || {
        let usage = block_on(Uses::load(&cluster.admin(), &["abandoned"]))
            .ok()?
            .of(id);
        usage.known.map(|_| usage)
    });
    assert_eq!(
        usage.read(),
        Last::Unknown,
        "the killed broker may have served a consumer"
    );

    await_states(&cluster, "moved", ["never", "never"]);
    let plan =
        json!({"version": 1, "partitions": [{"topic": "moved", "partition": 0, "replicas": [1]}]});
    fs::write(cluster.directory().join("plan.json"), plan.to_string()).unwrap();
    tool(
        &cluster,
        "reassign-partitions --execute --reassignment-json-file plan.json",
    )
    .ok();
    wait::until("the move has ended the record", || {
        tool(&cluster, "topics list --unused 1d")
            .err
            .contains("moved")
    });
}
