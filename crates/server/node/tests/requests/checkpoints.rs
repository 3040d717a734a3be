//! Offsets in checkpoint files, which a node reads at its next start.

use std::{path::Path, sync::Arc};

use ottla_storage::fs::{Crash, FileSystem as _, MemoryFileSystem};
use ottla_testkit::{TestNode, batch, config};

/// A node with ten records in partition 0 of "t", of which seven are deleted.
fn node_with_deleted_records(disk: &MemoryFileSystem) -> TestNode {
    let mut node = TestNode::start(Arc::new(disk.clone()), config(&[])).expect("a start");
    node.create_topic("t", 1, &[]);
    for value in ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"] {
        let batch = batch(node.now().wall, &[value], None);
        assert!(node.produce("t", 0, batch).error_code.is_none());
    }
    assert!(node.delete_records("t", 7).is_none());
    node
}

/// Every start of a test node writes a checkpoint before the first log is opened.
#[test]
fn deleted_records_stay_deleted_when_a_checkpoint_is_written_during_the_start() {
    let disk = MemoryFileSystem::new();
    let node = node_with_deleted_records(&disk);
    node.stop().expect("a clean stop");
    let mut node = TestNode::start(Arc::new(disk.clone()), config(&[])).expect("a start");
    assert_eq!(node.read_all("t", 0).0, 7);
    node.checkpoint().expect("a checkpoint");

    let left = disk.crash(Crash::KeepAll);
    let mut node = TestNode::start(Arc::new(left), config(&[])).expect("a start after kill -9");
    assert_eq!(node.read_all("t", 0).0, 7);
}

#[test]
fn checkpoint_files_forget_a_deleted_topic() {
    let disk = MemoryFileSystem::new();
    let mut node = node_with_deleted_records(&disk);
    node.checkpoint().expect("a checkpoint");
    assert!(checkpoint(&disk, "log-start-offset-checkpoint").contains("t 0 7"));
    assert!(node.delete_topic("t").is_none());

    // The node is killed after the removal of the topic's directory, and before the next checkpoint.
    let left = disk.crash(Crash::KeepAll);
    for (disk, mut node) in [
        (disk, node),
        (
            left.clone(),
            TestNode::start(Arc::new(left), config(&[])).expect("a start"),
        ),
    ] {
        node.checkpoint().expect("a checkpoint");
        for file in [
            "log-start-offset-checkpoint",
            "recovery-point-offset-checkpoint",
        ] {
            assert!(!checkpoint(&disk, file).contains("t 0"), "{file}");
        }
    }
}

#[test]
fn logs_with_little_to_recover_get_no_checkpoint() {
    let disk = MemoryFileSystem::new();
    let mut node = TestNode::start(Arc::new(disk.clone()), config(&[])).expect("a start");
    node.create_topic("t", 3, &[]);
    let long = "long".repeat(1000);
    for (partition, value) in (0..).zip(["a", &long, "c"]) {
        let batch = batch(node.now().wall, &[value], None);
        assert!(node.produce("t", partition, batch).error_code.is_none());
    }
    let mut recovery_points = |bytes_left| {
        node.in_each_directory(|node, now, id, out| node.checkpoint(now, id, bytes_left, out))
            .expect("a checkpoint");
        let file = checkpoint(&disk, "recovery-point-offset-checkpoint");
        let points = file.lines().filter(|line| line.starts_with("t "));
        points.map(str::to_owned).collect::<Vec<_>>()
    };
    assert_eq!(recovery_points(1 << 20), ["t 0 0", "t 1 0", "t 2 0"]);
    assert_eq!(recovery_points(1000), ["t 0 0", "t 1 1", "t 2 0"]);
    assert_eq!(recovery_points(0), ["t 0 1", "t 1 1", "t 2 1"]);
}

#[test]
fn each_changed_log_raises_the_bytes_that_are_left_to_recover() {
    let mut node =
        TestNode::start(Arc::new(MemoryFileSystem::new()), config(&[])).expect("a start");
    node.create_topic("t", 10, &[]);
    for (partition, bytes) in (0..).zip([1000, 3000, 2000]) {
        let batch = batch(node.now().wall, &[&"x".repeat(bytes)], None);
        assert!(node.produce("t", partition, batch).error_code.is_none());
    }
    let directory = node.node().directories().all()[0].id();
    let chosen = |bytes_left, bytes_per_log| {
        let logs = node
            .node()
            .logs_to_checkpoint(directory, bytes_left, bytes_per_log);
        Vec::from_iter(logs.iter().map(|it| it.name().partition.0))
    };
    assert_eq!(chosen(0, 0), [1, 2, 0]);
    assert_eq!(chosen(0, 500), [1, 2]);
    assert_eq!(chosen(2000, 500), [1]);
    assert!(chosen(0, 2200).is_empty() && chosen(1, u64::MAX).is_empty());
}

fn checkpoint(disk: &MemoryFileSystem, file: &str) -> String {
    let bytes = disk.read(&Path::new("/data").join(file));
    String::from_utf8(bytes.expect("a checkpoint file")).expect("text")
}

#[test]
fn a_checkpoint_has_each_change_of_a_partition_that_was_idle() {
    let disk = MemoryFileSystem::new();
    let mut node = node_with_deleted_records(&disk);
    let expect_after_rest = |node: &mut TestNode, file: &str, line: &str| {
        node.checkpoint().expect("a checkpoint");
        assert!(checkpoint(&disk, file).contains(line), "{file}: {line}");
        node.checkpoint().expect("a checkpoint");
    };
    expect_after_rest(&mut node, "replication-offset-checkpoint", "t 0 10");
    let batch = batch(node.now().wall, &["10"], None);
    assert!(node.produce("t", 0, batch).error_code.is_none());
    expect_after_rest(&mut node, "replication-offset-checkpoint", "t 0 11");
    expect_after_rest(&mut node, "recovery-point-offset-checkpoint", "t 0 11");
    assert!(node.delete_records("t", 9).is_none());
    expect_after_rest(&mut node, "log-start-offset-checkpoint", "t 0 9");
}
