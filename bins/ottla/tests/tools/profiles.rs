//! Profiles: which cluster and credentials a command gets.

use std::{fs, os::unix::fs::PermissionsExt as _};

use tempfile::TempDir;

use crate::server::{
    cluster::Cluster,
    tool::{Ran, command, finish},
};

/// Runs `line` for a user with the directory `home` and the environment `variables`.
fn run_with(home: &TempDir, variables: &[(&str, &str)], line: &str) -> Ran {
    let mut command = command("", line);
    command
        .env("XDG_CONFIG_HOME", home.path())
        .env_remove("OTTLA_PROFILE");
    finish(
        command.envs(variables.iter().copied()).current_dir(home),
        "",
    )
}

#[test]
fn a_profile_applies_unless_the_command_names_another_cluster() {
    let (secure, plain) = (Cluster::up("--nodes 1 --secure"), Cluster::start(1));
    let (home, address) = (TempDir::new().unwrap(), plain.bootstrap());
    let run = |line: &str| run_with(&home, &[], line);
    fs::copy(
        secure.directory().join("client.properties"),
        home.path().join("login"),
    )
    .unwrap();
    run(&format!(
        "profile add secure --bootstrap-server {} --command-config login",
        secure.bootstrap()
    ))
    .ok();
    run(&format!("profile add plain --bootstrap-server {address}")).ok();
    assert_eq!(
        run("kafka-topics.sh --list").code,
        Some(1),
        "a new profile is not the default"
    );
    run("--profile secure topics --create --topic secret").ok();
    run("topics --create --topic=--profile --profile=plain").ok();
    run("profile use secure").ok();

    // The plain cluster would not answer a client with the secure profile's properties.
    let (variable, profile) = (
        ("KAFKA_BOOTSTRAP_SERVERS", address),
        ("OTTLA_PROFILE", "plain"),
    );
    for (variables, options, topic) in [
        (&[][..], "", "secret"),
        (&[], &format!("--bootstrap-server {address}"), "--profile"),
        (&[], &format!("-bootstrap-server={address}"), "--profile"),
        (&[variable], "", "--profile"),
        (&[profile], "", "--profile"),
        (&[variable, profile], "--profile secure", "secret"),
    ] {
        let ran = run_with(&home, variables, &format!("topics --list {options}"));
        assert_eq!(
            (ran.out.trim(), &*ran.err),
            (topic, ""),
            "{variables:?} {options}"
        );
    }
    assert!(
        run("streams-application-reset --application-id a --dry-run")
            .err
            .contains("Name the cluster")
    );
    assert!(run(&format!("verifiable-producer --topic t --max-messages 1 --profile secure --bootstrap-server {address}")).err.contains("cannot combine"));
    run(&format!("cluster cluster-id -b {address}")).ok();
    run(&format!("why under-replicated -b {address}")).ok();
    run(&format!("features --bootstrap-s {address} describe")).ok();
    run(&format!("producer-perf-test --topic t --create-topic --num-records 1 --record-size 1 --throughput -1 --command-property bootstrap.servers={address}")).ok();
    assert!(
        run("why denied alice read secret")
            .ok()
            .contains("secure.properties")
    );

    for (variables, options, error) in [
        (&[variable, profile][..], "", "Both OTTLA_PROFILE and"),
        (&[("OTTLA_PROFILE", "")], "", "bootstrap-server"),
        (&[], "--command-config login", "bootstrap-server"),
        (&[], "--profile plian", "Did you mean plain?"),
        (&[], "--profile=", "not a valid profile name"),
        (&[], "--profile plain --profile secure", "only once"),
    ] {
        // The script has no default address, so a fault here reaches no server of the user.
        let line = format!("kafka-topics.sh --list {options}");
        let ran = run_with(&home, variables, &line);
        assert!(
            ran.code == Some(1) && ran.err.contains(error),
            "{options}: {ran:?}"
        );
    }
}

#[test]
fn a_profile_is_private_and_is_replaced_only_on_request() {
    let home = TempDir::new().unwrap();
    let run = |line: &str| run_with(&home, &[], line);
    fs::write(home.path().join("file"), "\u{feff}bootstrap.servers=a:1\r\nsecurity.protocol=SSL\r\nssl.key.password=hunter2\r\ngroup.id=billing\r\nssl.truststore.location=ca.pem\r\n").unwrap();
    run("profile add a --command-config file").ok();
    let path = home.path().join("ottla/profiles/a.properties");
    assert_eq!(
        fs::metadata(&path).unwrap().permissions().mode() & 0o777,
        0o600
    );
    for (line, error) in [
        ("add a --bootstrap-server b:2", "--replace"),
        (
            "add ../a --bootstrap-server b:2",
            "not a valid profile name",
        ),
        ("add b --bootstrap-server b", "HOST:PORT"),
        ("add b --command-config /dev/zero", "1 MiB"),
        ("use other", "There is no profile"),
    ] {
        let ran = run(&format!("profile {line}"));
        assert!(
            ran.code == Some(1) && ran.err.contains(error),
            "{line}: {ran:?}"
        );
    }
    let shown = run("profile show a").ok();
    assert!(
        shown.contains("=a:1\n") && shown.contains("/ca.pem") && !shown.contains("hunter2"),
        "{shown}"
    );

    assert!(!shown.contains("billing"), "{shown}");

    run("profile use a").ok();
    run("profile add a --replace --bootstrap-server b:2").ok();
    let listed = &run("profile list --output json").json()[0];
    assert!(
        listed["bootstrapServers"] == "b:2" && listed["default"] == true,
        "{listed}"
    );
    run("profile remove a").ok();
    run("profile add a --bootstrap-server c:3").ok();
    assert_eq!(
        run("profile list --output json").json()[0]["default"],
        false
    );
}
