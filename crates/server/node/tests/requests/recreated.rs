//! A topic that is deleted and created again with the same name has nothing of the old one.

use std::sync::Arc;

use ottla_metadata::Image;
use ottla_storage::{
    broker::StorageError,
    fs::{Crash, MemoryFileSystem},
};
use ottla_testkit::{TestNode, batch, config};
use ottla_types::ErrorCode;

fn produce(node: &mut TestNode, values: &[&str]) {
    let batch = batch(node.now().wall, values, None);
    assert!(node.produce("t", 0, batch).error_code.is_none());
}

#[test]
fn checkpoints_of_the_old_topic_do_not_apply_to_the_new_one() {
    let disk = MemoryFileSystem::new();
    let mut node = TestNode::start(Arc::new(disk.clone()), config(&[])).expect("a start");
    node.create_topic("t", 1, &[]);
    produce(&mut node, &["a", "b", "c", "d", "e", "f"]);
    assert!(node.delete_records("t", 4).is_none());
    node.checkpoint().expect("a checkpoint");
    assert!(node.delete_topic("t").is_none());
    node.create_topic("t", 1, &[]);
    produce(&mut node, &["x", "y"]);

    // The node is killed before the next checkpoint.
    let left = disk.crash(Crash::KeepAll);
    let mut node = TestNode::start(Arc::new(left), config(&[])).expect("a start");
    let (start, records) = node.read_all("t", 0);
    assert_eq!(start, 0);
    assert_eq!(records.into_values().collect::<Vec<_>>(), ["x", "y"]);
}

#[test]
fn the_log_of_a_deleted_topic_does_not_change_the_new_directory() {
    let disk = MemoryFileSystem::new();
    let mut node = TestNode::start(Arc::new(disk), config(&[])).expect("a start");
    node.create_topic("t", 1, &[]);
    produce(&mut node, &["a", "b"]);
    let old = node.node().all_partitions().pop().expect("a partition");
    assert!(node.delete_topic("t").is_none());
    node.create_topic("t", 1, &[]);
    produce(&mut node, &["x"]);

    let closed = |error| matches!(error, Err(StorageError::Closed));
    assert!(closed(old.log().roll(node.now())));
    assert!(closed(old.log().checkpoint().map(drop)));
    assert!(closed(old.log().flush().map(drop)));
    assert!(old.sync().is_ok(), "a sync of the old log has no effect");
}

#[test]
fn a_replica_that_an_unpublished_image_removes_is_no_disk_error() {
    let mut node =
        TestNode::start(Arc::new(MemoryFileSystem::new()), config(&[])).expect("a start");
    let without_topics = Image::clone(&node.node().image());
    node.create_topic("hosted", 1, &[]);
    node.hold_logs();
    node.create_topic("pending", 1, &[]);
    let _unpublished = node
        .node()
        .prepare(node.now(), without_topics, &mut Vec::new());
    for topic in ["hosted", "pending"] {
        let codes = [
            node.fetch(topic, 0, 0).error_code,
            node.produce(topic, 0, batch(node.now().wall, &["a"], None))
                .error_code,
            node.delete_records(topic, 0),
        ];
        assert_eq!(codes, [ErrorCode::NOT_LEADER_OR_FOLLOWER; 3], "{topic}");
    }
}
