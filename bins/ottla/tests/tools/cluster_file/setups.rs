//! The same cluster file sets up a trial cluster, a test broker and a container's node. `cluster init` writes the files for real hosts.

use std::{fs, os::unix::fs::PermissionsExt as _};

use tempfile::TempDir;

use super::assert_refused;
use crate::server::{
    self, Server,
    cluster::Cluster,
    tool::{command, finish, run},
};

const PAGE: &str = include_str!("../../../../../docs/guide/cluster-file.md");

/// A directory with the guide's example as `cluster.yaml`, and its path.
fn example() -> (TempDir, String) {
    let (_, rest) = PAGE.split_once("```yaml\n").unwrap();
    let directory = TempDir::new().unwrap();
    let path = directory.path().join("cluster.yaml");
    fs::write(&path, rest.split_once("```").unwrap().0).unwrap();
    (directory, path.to_str().unwrap().to_owned())
}

#[test]
fn a_trial_cluster_takes_the_file_of_a_larger_one() {
    let (_directory, path) = example();
    let cluster = Cluster::up(&format!("--nodes 1 --apply {path}"));
    let export = cluster.run("export -b {B}").ok();
    assert!(
        export.contains("shop.orders:\n    partitions: 12\n    replicas: 1"),
        "{export}"
    );
    assert_eq!(
        cluster
            .run(&format!("apply {path} --fit --check -b {{B}}"))
            .code,
        Some(0)
    );
}

#[test]
fn a_test_broker_applies_the_file_at_its_start_and_after_a_reset() {
    let (_directory, path) = example();
    let mut broker = command("", &format!("test-broker --secure --apply {path}"));
    let requests = "{\"command\": \"reset\"}\n{\"command\": \"leader\", \"topic\": \"shop.orders\", \"partition\": 11}\n";
    let out = finish(broker.env("CHECKOUT_PASSWORD", "secret"), requests).ok();
    assert!(
        out.lines().last().unwrap().contains("\"leader\":1"),
        "{out}"
    );
    let without_password = run("", &format!("test-broker --secure --apply {path} -- true"));
    assert!(
        without_password.err.contains("are absent: shop.checkout"),
        "{without_password:?}"
    );
    fs::write(&path, "topics: {a.b: , a_b: }").unwrap();
    assert_refused(
        &run("", &format!("test-broker --apply {path} -- true")),
        "\nerror: ",
    );
}

#[test]
fn a_node_applies_the_file_that_its_environment_names() {
    let (directory, path) = example();
    let mut command = server::command(&directory.path().join("data"), "127.0.0.1:0");
    command.env("OTTLA_APPLY", "absent.yaml");
    assert!(String::from_utf8_lossy(&server::refused(&mut command).stderr).contains("absent.yaml"));
    command.env("OTTLA_APPLY", &path);
    let node = Server::spawn(command, directory);
    node.wait_for("The cluster matches the file");
    assert_eq!(
        run(node.address(), "topics list -b {B}").ok(),
        "shop.orders\n"
    );
}

#[test]
fn init_writes_private_files_and_overwrites_nothing() {
    let directory = TempDir::new().unwrap();
    let init = |line: &str| {
        finish(
            command("", &format!("cluster init {line}")).current_dir(&directory),
            "",
        )
    };
    for (line, words) in [
        ("a a", "named twice"),
        ("a b --racks x", "one for each host"),
        ("a:9092", "without a port"),
        ("../a", "DNS name"),
        ("ca.pem", "ca.pem"),
        ("a --data-dir data", "absolute path"),
    ] {
        assert_refused(&init(line), words);
        assert_eq!(fs::read_dir(&directory).unwrap().count(), 0, "{line}");
    }
    assert!(
        init("a.example.com ::1 192.0.2.1 d")
            .ok()
            .contains("--accept racks,disks,limits,backup")
    );
    let written = directory.path().join("ottla-cluster");
    let key = fs::read(written.join("ca.key")).unwrap();
    for name in [
        "",
        "ca.key",
        "admin.properties",
        "d/server.properties",
        "d/node.pem",
        "d/first-users",
    ] {
        assert_eq!(
            fs::metadata(written.join(name))
                .unwrap()
                .permissions()
                .mode()
                & 0o077,
            0,
            "{name}"
        );
    }
    assert!(
        fs::read_to_string(written.join("d/server.properties"))
            .unwrap()
            .contains("2@[::1]:9093")
    );
    assert_refused(&init("other"), "nothing is overwritten");
    assert_eq!(fs::read(written.join("ca.key")).unwrap(), key);
}
