//! Entries and names that probably mean something else, as `ottla TOOL` and under the names of Kafka's scripts.

use std::fs;

use crate::server::{
    cluster::Cluster,
    tool::{Ran, command, finish},
};

fn cluster_with_acls() -> Cluster {
    Cluster::start_with(
        1,
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer\nsuper.users=User:ANONYMOUS\n",
    )
}

/// Runs `line` in the cluster's directory. A `~` stands for a blank inside a word.
fn run(cluster: &Cluster, line: &str) -> Ran {
    let mut command = command("", "");
    command.args(line.split(' ').map(|word| word.replace('~', " ")));
    command.args(["--bootstrap-server", cluster.bootstrap()]);
    finish(command.current_dir(cluster.directory()), "")
}

#[track_caller]
fn assert_refused(cluster: &Cluster, line: &str, cause: &str) {
    let ran = run(cluster, line);
    let text = format!("{}{}", ran.out, ran.err);
    let is_silent = ran.out.is_empty() || line.starts_with("kafka-");
    assert!(
        ran.code == Some(1) && text.contains(cause) && is_silent && !text.contains("hunter2"),
        "{line}: {ran:?}"
    );
}

#[test]
fn words_and_names_that_mean_something_else_change_nothing() {
    let cluster = Cluster::start(1);
    let ok = |line: &str| run(&cluster, line).ok();
    ok("topics create a");
    let plan =
        r#"{"version":1,"partitions":[{"topic":"a","partition":0,"offset":0}],"dry_run":true}"#;
    fs::write(cluster.directory().join("plan"), plan).unwrap();
    for (line, cause) in [
        (
            "topics create b --config retention.ms=7 days",
            "whole value in quotes",
        ),
        (
            "topics set a --delete-config log.retention.ms",
            "Did you mean retention.ms?",
        ),
        (
            "topics set a --delete-config retention.hours",
            "cannot be deleted",
        ),
        ("consume a --until-end --format json", "--output json"),
        (
            "acls --add --deny-principal User:bob --deny-host ::1 --topic a",
            "0:0:0:0:0:0:0:1",
        ),
        ("kafka-delete-records.sh --offset-json-file plan", "dry_run"),
        (
            "topics create b if-not-exists",
            "Did you mean --if-not-exists?",
        ),
        (
            "topics --create --topic b --config retention.ms=7 days",
            "whole value in quotes",
        ),
        (
            "acls --add --allow-principal User:bob --topic a operation Read",
            "--topic a --operation Read ",
        ),
        (
            "acls --add --deny-principal User:bob --group app-*",
            "prefixed",
        ),
        (
            "configs --alter --user u --add-config SCRAM-SHA-256=[password=hunter2,iteration=8192]",
            "become the password",
        ),
    ] {
        assert_refused(&cluster, line, cause);
    }
    assert_eq!(ok("topics list"), "a\n");
    for (text, cause) in [
        ("producer.security.protocol=SSL", "clear text"),
        (
            "export security.protocol=SSL",
            "Did you mean security.protocol?",
        ),
    ] {
        fs::write(cluster.directory().join("client"), text).unwrap();
        assert_refused(&cluster, "topics list --command-config client", cause);
    }
}

#[test]
fn contradictory_settings_and_mistyped_users_change_nothing() {
    let cluster = Cluster::start(1);
    let ok = |line: &str| run(&cluster, line).ok();
    assert_eq!(ok("topics create a a"), "Created topic a.\n");
    assert_refused(
        &cluster,
        "topics alter a -p 2 --delete-config retention.ms",
        "topics set",
    );
    fs::write(
        cluster.directory().join("twice"),
        "retention.ms=-1\nretention.ms=1\n",
    )
    .unwrap();
    for (line, cause) in [
        (
            "configs --alter --topic a --add-config retention.ms=-1,retention.ms=1",
            "several times",
        ),
        (
            "configs --alter --topic a --add-config-file twice",
            "\"retention.ms\"",
        ),
        (
            "configs --alter --topic a --add-config retention.ms=1 --delete-config retention.ms",
            "set and deleted",
        ),
        (
            "configs --alter --topic a --add-config retention.bytes=1, retention.ms=1",
            "no option",
        ),
        (
            "client-metrics --alter --name a --match client_id=a,client_id=b",
            "several times",
        ),
    ] {
        assert_refused(&cluster, line, cause);
        assert_refused(&cluster, &format!("kafka-{line}"), cause);
    }
    for (line, cause) in [
        ("--describe --user User:bob", "Write \"bob\""),
        (
            "--alter --topic a --delete-config retention.m",
            "Did you mean retention.ms?",
        ),
        (
            "--alter --broker-defaults --delete-config log.retention.m",
            "Did you mean log.retention.ms?",
        ),
        (
            "--describe --entity-type topics --entity-name a --entity-name b",
            "more entity names",
        ),
        (
            "--alter --user bob~ --add-config producer_byte_rate=1",
            "blank",
        ),
        (
            "--alter --user  --add-config producer_byte_rate=1",
            "--user is empty",
        ),
        (
            "--alter --client a --user User:bob --add-config producer_byte_rate=1",
            "Write \"bob\"",
        ),
        (
            "--alter --user jörg --add-config SCRAM-SHA-256=[password=hunter2]",
            "never log in",
        ),
        (
            "--alter --user bob --add-config SCRAM-SHA-256=[password=hunter2,iterations=8192]",
            "become the password",
        ),
    ] {
        assert_refused(&cluster, &format!("configs {line}"), cause);
    }
    assert!(!ok("configs --describe --topic a").contains("retention"));
    assert_eq!(ok("configs --describe --entity-type users"), "");

    // An entry that exists under a mistyped name can be shown and deleted.
    for (key, value) in [
        ("producer_byte_rate", "1"),
        ("SCRAM-SHA-256", "[password=a]"),
    ] {
        ok(&format!(
            "kafka-configs.sh --alter --user User:bob --add-config {key}={value}"
        ));
        assert!(ok("configs --describe --user User:bob").contains(key));
        ok(&format!(
            "configs --alter --user User:bob --delete-config {key}"
        ));
    }
    assert_eq!(ok("configs --describe --entity-type users"), "");
}

#[test]
fn acls_that_match_nothing_are_neither_added_nor_removed() {
    let cluster = cluster_with_acls();
    let ok = |line: &str| run(&cluster, line).ok();
    ok("acls --add --allow-principal User:CN=Bob~Smith,O=Acme --operation Read --topic a");
    ok("kafka-acls.sh --add --allow-principal user:eve --topic b");
    let before = ok("acls --list");
    for (line, cause) in [
        ("--add --deny-principal user:bob --topic a", "\"User:bob\"?"),
        ("--add --deny-principal User:a~User:b --topic a", "several"),
        (
            "--add --deny-principal User:a --topic a,b",
            "matches no topic",
        ),
        (
            "--add --deny-principal User:a --deny-host example.com --topic a",
            "IP address",
        ),
        (
            "--add --allow-principal User:a --deny-host 10.0.0.1 --topic a",
            "without --deny-principal",
        ),
        (
            "--remove --force --operation Write --topic a",
            "--operation has no effect",
        ),
    ] {
        assert_refused(&cluster, &format!("acls {line}"), cause);
        assert_refused(&cluster, &format!("kafka-acls.sh {line}"), cause);
    }
    for (line, cause) in [
        (
            "--add --allow-principal User:User:bob --topic a",
            "Write \"bob\"",
        ),
        (
            "--add --allow-principal User:a --user-principal bob",
            "no type",
        ),
        ("--list --principal user:bob", "\"User:bob\"?"),
        ("--remove --force --topic a --topic c", "name=c"),
        (
            "--remove --force --topic a --allow-principal User:CN=Bob~Smith,O=Acme",
            "operation=ALL",
        ),
        (
            "--remove --force --if-exists --topic a --allow-principal user:bob",
            "\"User:bob\"?",
        ),
    ] {
        assert_refused(&cluster, &format!("acls {line}"), cause);
    }
    ok("kafka-acls.sh --remove --force --topic c");
    assert_eq!(ok("acls --list"), before);
    ok("acls --remove --force --allow-principal user:eve --topic b");
    ok("acls --remove --force --if-exists --topic a --topic c");
    assert_eq!(ok("acls --list"), "");
}

#[test]
fn contradictory_entries_format_no_directory() {
    let directory = tempfile::TempDir::new().unwrap();
    let settings = "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@localhost:9093\n\
        listeners=PLAINTEXT://localhost:9092,CONTROLLER://localhost:9093\ncontroller.listener.names=CONTROLLER\nlog.dirs=data\n";
    fs::write(directory.path().join("server"), settings).unwrap();
    for (options, cause) in [
        ("-f group.version=1 -f group.version=0", "several times"),
        (
            "-S SCRAM-SHA-256=[name=a,password=hunter2] -S SCRAM-SHA-256=[name=a,password=b]",
            "several times",
        ),
        (
            "-S SCRAM-SHA-256=[name=a,password=hunter2,name=b]",
            "several times",
        ),
        (
            "-S SCRAM-SHA-256=[name=User:a,password=hunter2]",
            "Write \"a\"",
        ),
    ] {
        let line = format!("storage format -t xHrznAlKSz66dVGcdjxtfw -c server {options}");
        let ran = finish(command("", &line).current_dir(directory.path()), "");
        assert!(
            ran.code == Some(1) && ran.err.contains(cause) && !ran.err.contains("hunter2"),
            "{options}: {ran:?}"
        );
    }
    assert!(!directory.path().join("data").exists());
}
