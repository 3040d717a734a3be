//! When a node with empty log directories begins a cluster, and when it refuses to.

use std::{fs, path::Path, process::Command};

use tempfile::TempDir;

use crate::server::{self, Server, overrides};

const CLUSTER_ID: &str = "4L6g3nShT-eMCtK--X86sw";
const TOLD: &str = "ottla.storage.auto.format=true";

/// A node that listens on loopback, but tells clients an address of another host.
fn reachable(directory: &Path) -> Command {
    let mut command = server::command(directory, "127.0.0.1:0");
    let advertised = "advertised.listeners=PLAINTEXT://kafka.invalid:9092,CONTROLLER://127.0.0.1:0";
    command.args(overrides([advertised]));
    command
}

fn relative(working_directory: &Path) -> Command {
    let mut command = server::command(Path::new("data"), "127.0.0.1:0");
    command.current_dir(working_directory);
    command
}

#[track_caller]
fn assert_refused(command: &mut Command, directory: &Path, reason: &str) {
    let output = command.output().unwrap();
    let log = String::from_utf8_lossy(&output.stderr);
    assert_eq!(output.status.code(), Some(1), "{log}");
    assert!(log.contains(reason), "{log}");
    assert!(!directory.join("meta.properties").exists());
}

fn start_and_stop(command: &mut Command) {
    let mut node = Server::launch(command);
    node.wait_for("Kafka Server started");
    node.terminate();
}

#[test]
fn a_node_that_other_hosts_can_reach_begins_a_cluster_only_when_told_to() {
    let directory = TempDir::new().unwrap();
    let (path, reason) = (directory.path(), "other hosts can reach it");
    server::refused(&mut reachable(path));
    assert_refused(&mut reachable(path), path, reason);
    let mut with_variables = reachable(path);
    with_variables.env("KAFKA_PROCESS_ROLES", "broker,controller");
    with_variables.args(overrides([
        "node.id=1",
        "controller.listener.names=CONTROLLER",
    ]));
    assert_refused(&mut with_variables, path, reason);

    start_and_stop(reachable(path).args(overrides([TOLD])));
    start_and_stop(&mut reachable(path));
}

#[test]
fn a_cluster_id_the_image_and_the_first_start_of_the_package_tell_a_node_to_begin() {
    for (name, value) in [
        ("CLUSTER_ID", CLUSTER_ID),
        ("OTTLA_CONTAINER", "1"),
        ("OTTLA_FIRST_START", "1"),
    ] {
        let directory = TempDir::new().unwrap();
        let mut forbidden = reachable(directory.path());
        forbidden.args(overrides(["ottla.storage.auto.format=false"]));
        assert_refused(forbidden.env(name, value), directory.path(), "is false");
        start_and_stop(reachable(directory.path()).env(name, value));
    }
}

#[test]
fn a_node_with_a_relative_path_begins_no_cluster_in_another_working_directory() {
    let (home, elsewhere) = (TempDir::new().unwrap(), TempDir::new().unwrap());
    start_and_stop(relative(home.path()).args(overrides([TOLD])));
    let (data, reason) = (elsewhere.path().join("data"), "is a relative path");
    assert_refused(&mut relative(elsewhere.path()), &data, reason);
    let mut with_id = relative(elsewhere.path());
    assert_refused(with_id.env("CLUSTER_ID", CLUSTER_ID), &data, reason);
    start_and_stop(&mut relative(home.path()));
}

/// Node `id`, whose only role is that of a controller among `voters`, and which formats empty directories.
fn controller(id: usize, voters: &[String], directory: &Path) -> Server {
    let all = (1..).zip(voters).map(|(id, it)| format!("{id}@{it}"));
    let mut command = server::command(directory, "127.0.0.1:0");
    command.env("CLUSTER_ID", CLUSTER_ID).args(overrides([
        "process.roles=controller".to_owned(),
        format!("node.id={id}"),
        format!("listeners=CONTROLLER://{}", voters[id - 1]),
        format!("advertised.listeners=CONTROLLER://{}", voters[id - 1]),
        format!("controller.quorum.voters={}", Vec::from_iter(all).join(",")),
        "controller.quorum.election.timeout.ms=200".to_owned(),
    ]));
    Server::launch(&mut command)
}

#[test]
fn a_majority_of_voters_that_format_themselves_waits_for_the_others() {
    let voters = [(); 3].map(|()| server::free_address().to_string());
    let directories = [(); 3].map(|()| TempDir::new().unwrap());
    let start = |id: usize| controller(id, &voters, directories[id - 1].path());
    let majority = [start(1), start(2)];
    majority[0].wait_for("begins a new one only if all voters run");
    let metadata = directories[0]
        .path()
        .join("__cluster_metadata-0/00000000000000000000.log");
    assert_eq!(fs::metadata(metadata).map_or(0, |it| it.len()), 0);
    let _last = start(3);
    majority[0].wait_for("has a reachable leader again");
}

#[test]
fn the_only_controller_begins_no_second_log_under_a_running_broker() {
    let voters = [server::free_address().to_string()];
    let [first, second, of_broker] = [(); 3].map(|()| TempDir::new().unwrap());
    let original = controller(1, &voters, first.path());
    let mut command = server::command(of_broker.path(), "127.0.0.1:0");
    command.env("CLUSTER_ID", CLUSTER_ID).args(overrides([
        "process.roles=broker".to_owned(),
        "node.id=2".to_owned(),
        "listeners=PLAINTEXT://127.0.0.1:0".to_owned(),
        "advertised.listeners=PLAINTEXT://127.0.0.1:0".to_owned(),
        format!("controller.quorum.voters=1@{}", voters[0]),
    ]));
    let broker = Server::launch(&mut command);
    broker.wait_for("Kafka Server started");
    drop(original);

    let mut replaced = controller(1, &voters, second.path());
    replaced.wait_for("other nodes already have the metadata log");
    assert_eq!(replaced.wait_for_exit().0, Some(1));
}

#[test]
fn a_dedicated_controller_begins_no_cluster_by_itself() {
    let directory = TempDir::new().unwrap();
    let mut command = server::command(directory.path(), "127.0.0.1:0");
    command.args(overrides([
        "process.roles=controller",
        "listeners=CONTROLLER://127.0.0.1:0",
        "advertised.listeners=CONTROLLER://127.0.0.1:0",
    ]));
    assert_refused(
        &mut command,
        directory.path(),
        "the controller of other nodes",
    );
}
