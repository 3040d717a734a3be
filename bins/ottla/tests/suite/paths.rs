//! Several spellings of the path of a log directory.

use std::{fs, os::unix::fs::symlink, process::Command};

use ottla_client::{
    Admin, ClientConfig, TopicPartition,
    admin::{AlterConfig, ConfigResource, NewTopic, partitions::Replica},
};
use ottla_types::ErrorCode;
use tempfile::TempDir;

use crate::server::{self, Server, binary, overrides};

/// A server that runs in `directory`, and may format relative paths.
fn command(directory: &TempDir, settings: &[&str]) -> Command {
    let mut command = server::command(directory.path(), "127.0.0.1:0");
    command.args(overrides(["ottla.storage.auto.format=true"]));
    command.args(overrides(settings));
    command.current_dir(directory);
    command
}

#[tokio::test]
async fn clients_get_absolute_paths_and_may_use_any_spelling() {
    let directory = TempDir::new().unwrap();
    let root = directory.path().canonicalize().unwrap();
    let [a, b] = ["a", "./x/b"].map(|name| format!("{}/{name}", root.display()));
    let cordon = format!("cordoned.log.dirs={a}");
    let command = command(&directory, &["log.dirs=a/,./x//b", &cordon]);
    let server = Server::spawn(command, directory);
    let admin = Admin::new(ClientConfig::new(server.address()).unwrap());
    admin.create_topics(&[NewTopic::new("t")]).await.unwrap();
    let described = admin
        .describe_log_dirs(&[1])
        .await
        .remove(&1)
        .unwrap()
        .unwrap();
    let described = described.into_iter().map(|it| (it.path, it.is_cordoned));
    assert_eq!(
        Vec::from_iter(described),
        [(a.clone(), true), (b.clone(), false)]
    );

    let replica = Replica::new(TopicPartition::new("t", 0), 1);
    for path in [b.clone(), b.replace("./", "") + "/", "x/b".to_owned()] {
        let cordon = |value| [AlterConfig::set("cordoned.log.dirs", value)];
        let (broker, target) = (
            ConfigResource::broker(1),
            [(replica.clone(), path.clone())].into(),
        );
        admin
            .alter_configs(&broker, &cordon(path.as_str()))
            .await
            .unwrap();
        let refused = admin
            .alter_replica_log_dirs(&target)
            .await
            .remove(&replica)
            .unwrap();
        assert_eq!(
            refused.unwrap_err().code(),
            Some(ErrorCode::INVALID_REPLICA_ASSIGNMENT)
        );
        admin.alter_configs(&broker, &cordon("")).await.unwrap();
        admin
            .alter_replica_log_dirs(&target)
            .await
            .remove(&replica)
            .unwrap()
            .unwrap();
    }
}

#[test]
fn a_directory_that_is_named_twice_stops_the_start() {
    let directory = TempDir::new().unwrap();
    let root = directory.path().display();
    fs::create_dir(directory.path().join("a")).unwrap();
    symlink("a", directory.path().join("link")).unwrap();
    for (dirs, metadata) in [
        ("new,./new/", "new"),
        ("a,a/../a", "a"),
        ("a,link", "a"),
        ("a", "link"),
    ] {
        let absolute = |list: &str| format!("{root}/{}", list.replace(',', &format!(",{root}/")));
        let settings = [
            format!("log.dirs={}", absolute(dirs)),
            format!("metadata.log.dir={}", absolute(metadata)),
        ];
        let output = server::refused(&mut command(&directory, &[&settings[0], &settings[1]]));
        let log = String::from_utf8_lossy(&output.stderr);
        assert!(log.contains("Duplicate log directory found"), "{log}");
    }
}

/// The standard output of a tool that is run against `server`.
fn run_tool(server: &Server, arguments: &[&str]) -> String {
    let mut tool = binary();
    tool.args(arguments);
    tool.args(["--bootstrap-server", server.address()]);
    String::from_utf8(tool.output().unwrap().stdout).unwrap()
}

#[tokio::test]
async fn a_move_to_a_relative_path_is_verified_unless_the_path_is_ambiguous() {
    let directory = TempDir::new().unwrap();
    let plan = directory.path().join("plan.json");
    let command = command(&directory, &["log.dirs=x/a,y/a", "cordoned.log.dirs=y/a"]);
    let server = Server::spawn(command, directory);
    let admin = Admin::new(ClientConfig::new(server.address()).unwrap());
    admin.create_topics(&[NewTopic::new("t")]).await.unwrap();
    server.wait_for("Created log for partition t-0");
    for (path, is_there) in [
        ("x/a", true),
        ("./x//a/", true),
        ("y/a", false),
        ("a", false),
    ] {
        let entry = format!(r#""topic":"t","partition":0,"replicas":[1],"log_dirs":["{path}"]"#);
        let text = format!(r#"{{"version":1,"partitions":[{{{entry}}}]}}"#);
        fs::write(&plan, text).unwrap();
        let file = plan.to_str().unwrap();
        let arguments = [
            "reassign-partitions",
            "--verify",
            "--reassignment-json-file",
            file,
        ];
        let output = run_tool(&server, &arguments);
        let expected = if is_there {
            "completed successfully"
        } else {
            "is not being moved"
        };
        assert!(output.contains(expected), "{path}: {output}");
    }
}

#[test]
fn the_lines_of_a_first_start_have_absolute_paths() {
    let directory = TempDir::new().unwrap();
    let path = directory.path().canonicalize().unwrap().join("a");
    let path = path.display();
    let voters = "controller.quorum.voters=1@127.0.0.1:0,2@localhost:0";
    let output = server::refused(&mut command(&directory, &["log.dirs=a", voters]));
    let log = String::from_utf8_lossy(&output.stderr);
    assert!(
        log.contains(&format!("The log directories are {path}.")),
        "{log}"
    );

    let log = Server::spawn(command(&directory, &["log.dirs=a"]), directory).into_log();
    assert!(log.contains(&format!("Log directories: {path}")), "{log}");
    assert!(
        log.contains(&format!("{path} for a new cluster with id ")),
        "{log}"
    );
}

#[test]
fn health_names_a_cordon_that_keeps_an_internal_topic_from_being_created() {
    let settings = ["cordoned.log.dirs=*", "offsets.topic.replication.factor=2"];
    let server = Server::start_with(TempDir::new().unwrap(), &settings);
    let output = run_tool(&server, &["health"]);
    assert!(output.contains("(cordoned.log.dirs)"), "{output}");
}
