//! Several spellings of the path of a log directory.

use std::{fs, os::unix::fs::symlink, process::Command};

use ottla_client::{
    Admin, ClientConfig, TopicPartition,
    admin::{AlterConfig, ConfigResource, NewTopic, partitions::Replica},
};
use ottla_types::ErrorCode;
use tempfile::TempDir;

use crate::server::{self, Server};

/// A server that runs in `directory`.
fn command(directory: &TempDir, settings: &[&str]) -> Command {
    let mut command = server::command(directory.path(), "127.0.0.1:0");
    command.args(settings.iter().flat_map(|it| ["--override", it]));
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
