//! A server that loses log directories: it serves from those that are left, and ends with Apache Kafka's
//! words when none is.

use std::{fs, path::Path};

use tempfile::TempDir;

use crate::server::{Server, minimal_command, overrides};

fn launch(directories: &str, metadata: &Path) -> Server {
    let mut command = minimal_command(Path::new(directories), "127.0.0.1:0");
    Server::launch(command.args(overrides([
        &format!("metadata.log.dir={}", metadata.display()),
        "log.flush.offset.checkpoint.interval.ms=100",
    ])))
}

#[test]
fn directories_that_are_lost_one_after_the_other() {
    let root = TempDir::new().unwrap();
    let [one, two, file] = ["one", "two", "file"].map(|name| root.path().join(name));
    fs::write(&file, "something of the user's").unwrap();
    let all = [&one, &two, &file].map(|path| path.display().to_string());
    let metadata = root.path().join("metadata");
    let first = launch(&all[..2].join(","), &metadata);
    first.wait_for("Listening on PLAINTEXT");
    drop(first);

    let mut server = launch(&all.join(","), &metadata);
    let unusable = format!("Failed to create or validate data directory {}", all[2]);
    server.wait_for(&unusable);
    server.wait_for("Listening on PLAINTEXT");

    fs::remove_dir_all(&one).unwrap();
    let stopping = format!("Stopping serving replicas in dir {} with uuid ", all[0]);
    server.wait_for(&stopping);
    server.wait_for("Stopped serving the partitions");
    assert!(server.is_running());

    fs::remove_dir_all(&two).unwrap();
    server.wait_for(&format!(
        "Shutdown broker because all log dirs in {} have failed",
        all.join(", ")
    ));
    assert_eq!(server.wait_for_exit().0, Some(1));
}
