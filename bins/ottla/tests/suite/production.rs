//! `ottla check --production`.

use std::{fs, process::Command};

use rustix::process::Signal;
use tempfile::TempDir;

use crate::server::{self, Server, binary, overrides};

/// The exit code, and a line for each finding.
fn check(command: &Command, options: &str) -> (i32, String) {
    let options = Vec::from_iter(
        ["--production"]
            .into_iter()
            .chain(options.split_whitespace()),
    );
    let (code, findings) = server::check(command, &options);
    (
        code,
        findings
            .into_iter()
            .map(|it| it.0 + " " + &it.1 + "\n")
            .collect(),
    )
}

#[test]
fn nothing_that_needs_a_running_node_is_reported_as_holding_without_one() {
    let directory = TempDir::new().unwrap();
    let (_, text) = check(&server::command(directory.path(), "127.0.0.1:0"), "");
    for item in ["replication", "racks", "limits"] {
        assert!(
            text.contains(&format!("not-checked {item}: "))
                && !text.contains(&format!("met {item}")),
            "{text}"
        );
    }
}

#[test]
fn each_risk_is_named_until_its_item_is_accepted() {
    if ottla_test_wait::skip_without_proc() {
        return;
    }
    let directory = TempDir::new().unwrap();
    let command = server::command(directory.path(), "127.0.0.1:0");
    let server = Server::spawn(server::command(directory.path(), "127.0.0.1:0"), directory);
    let create = format!(
        "topics --bootstrap-server {} --create --topic orders --config ottla.acks.all.sync=false",
        server.address()
    );
    assert!(
        binary()
            .args(create.split(' '))
            .output()
            .unwrap()
            .status
            .success()
    );

    let (code, text) = check(&command, "");
    assert_eq!(code, 4, "{text}");
    for line in [
        "risk replication: The number of voters is 1",
        "risk replication: These topics have fewer than three replicas: orders.",
        "a power failure can lose acknowledged records of these topics: orders.",
        "risk racks: These brokers have no rack",
        "risk disks: ottla.storage.auto.format is not false",
        "risk backup: The backup is off",
        "met listeners\n",
        "met failover\n",
    ] {
        assert!(text.contains(line), "{line}\n{text}");
    }
    let bucket = TempDir::new().unwrap();
    let backup = format!(
        "ottla.backup.enable=true --override ottla.tiering.url=file://{}",
        bucket.path().display()
    );
    for (setting, line) in [
        (
            "replica.lag.time.max.ms=30000",
            "parts of fast failover: replica.lag.time.max.ms.",
        ),
        // A check never listens.
        (
            "listeners=PLAINTEXT://:0,CONTROLLER://127.0.0.1:0",
            "risk listeners: Listener PLAINTEXT admits other machines",
        ),
        (
            "listeners=PLAINTEXT://:0,CONTROLLER://127.0.0.1:0 --override inter.broker.listener.name=PLAINTEXT \
             --override listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT \
             --override listener.name.plaintext.oauthbearer.sasl.server.callback.handler.class=\
             org.apache.kafka.common.security.oauthbearer.internals.unsecured.OAuthBearerUnsecuredValidatorCallbackHandler",
            "risk listeners: Listener PLAINTEXT accepts unsigned",
        ),
        ("broker.rack=a", "one rack would stop the metadata quorum"),
        (
            "broker.rack=a",
            "one rack would stop the writes to these topics: orders.",
        ),
        (&backup, "a restore brings them back empty: orders."),
        (&backup, "is on the volume of a log directory"),
    ] {
        let (_, text) = check(&command, &format!("--override {setting}"));
        assert!(text.contains(line), "{line}\n{text}");
    }
    let (code, text) = check(&command, "--accept replication,racks,disks,limits,backup");
    assert!(
        code == 0 && text.contains("accepted backup: The backup is off"),
        "{text}"
    );
}

#[test]
fn nothing_holds_while_the_running_server_may_have_other_settings() {
    if ottla_test_wait::skip_without_proc() {
        return;
    }
    let (directory, work) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let file = work.path().join("server.properties");
    let settings =
        "node.id=1\nprocess.roles=broker,controller\ncontroller.listener.names=CONTROLLER\n";
    fs::write(&file, format!("{settings}replica.lag.time.max.ms=30000\n")).unwrap();
    let [command, mut start] = [(); 2].map(|()| {
        let mut command = server::command(directory.path(), "127.0.0.1:0");
        command
            .arg(&file)
            .env("CLUSTER_ID", "MkU3OEVBNTcwNTJENDM2Qg");
        command
    });
    start.env("KAFKA_NUM_PARTITIONS", "2");
    let _server = Server::spawn(start, directory);

    let (_, text) = check(&command, "");
    assert!(
        text.contains("it has other values of num.partitions.") && !text.contains("\nmet "),
        "{text}"
    );
    let (_, text) = check(&command, "--override num.partitions=2");
    assert!(
        text.contains("risk failover: ") && text.contains("met listeners\n"),
        "{text}"
    );

    fs::write(&file, settings).unwrap();
    let (code, text) = check(
        &command,
        "--override num.partitions=2 --accept replication,racks,disks,limits,backup",
    );
    assert!(
        text.contains("other values of replica.lag.time.max.ms.") && !text.contains("\nmet "),
        "{text}"
    );
    assert_eq!(code, 1, "{text}");
}

#[test]
fn the_values_of_a_config_provider_are_compared_with_those_of_the_start() {
    if ottla_test_wait::skip_without_proc() {
        return;
    }
    let (directory, work) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    let file = work.path().join("values");
    fs::write(&file, "lag=30000\npassword=old").unwrap();
    let [command, start] = [(); 2].map(|()| {
        let mut command = server::command(directory.path(), "127.0.0.1:0");
        command.args(overrides([
            "config.providers=file",
            "config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider",
            &format!("replica.lag.time.max.ms=${{file:{}:lag}}", file.display()),
            &format!("ssl.key.password=${{file:{}:password}}", file.display()),
        ]));
        command
    });
    let _server = Server::spawn(start, directory);

    fs::write(&file, "lag=30000\npassword=new").unwrap();
    let (_, text) = check(&command, "");
    assert!(text.contains("met listeners\n"), "{text}");
    fs::write(&file, "lag=20000\npassword=new").unwrap();
    let (_, text) = check(&command, "");
    assert!(
        text.contains("other values of replica.lag.time.max.ms.") && !text.contains("\nmet "),
        "{text}"
    );
}

#[test]
fn the_metadata_of_a_hanging_node_is_not_taken_as_current() {
    if ottla_test_wait::skip_without_proc() {
        return;
    }
    let server = Server::start_new();
    let command = server::command(server.directory(), "127.0.0.1:0");
    let (_, text) = check(&command, "");
    assert!(!text.contains("not-checked replication"), "{text}");
    server.signal(Signal::STOP);
    let (_, text) = check(&command, "--timeout-ms 100");
    let line = "not-checked replication: The cluster's current brokers and topics. This node's metadata log got no record";
    assert!(text.contains(line), "{text}");
}
