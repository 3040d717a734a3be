//! New topics on a hanging disk: the topics exist, but their logs are created later.

use std::sync::Arc;

use ottla_metadata::Image;
use ottla_protocol::metadata::{MetadataRecord, PartitionChangeRecord};
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{TestNode, batch, config};
use ottla_types::{ErrorCode, LeaderEpoch, Uuid};

const OK: ErrorCode = ErrorCode::NONE;
const NOT_YET: ErrorCode = ErrorCode::NOT_LEADER_OR_FOLLOWER;

fn start(disk: &MemoryFileSystem) -> TestNode {
    TestNode::start(Arc::new(disk.clone()), config(&[])).expect("a start")
}

fn produce(node: &mut TestNode, topic: &str, value: &str) -> ErrorCode {
    let records = batch(node.now().wall, &[value], None);
    node.produce(topic, 0, records).error_code
}

#[test]
fn a_partition_is_served_as_soon_as_it_has_a_log() {
    let mut node = start(&MemoryFileSystem::new());
    node.create_topic("early", 1, &[]);
    node.hold_logs();
    assert_eq!(node.create_topic("late", 1, &[]).error_code, OK);
    assert_eq!(produce(&mut node, "late", "refused"), NOT_YET);
    assert_eq!(node.fetch("late", 0, 0).error_code, NOT_YET);
    assert_eq!(produce(&mut node, "early", "taken"), OK);
    node.release_logs();
    assert_eq!(produce(&mut node, "late", "taken"), OK);
    assert_eq!(node.read_all("late", 0).1.len(), 1);
}

#[test]
fn a_late_log_has_the_current_configuration() {
    let mut node = start(&MemoryFileSystem::new());
    node.hold_logs();
    node.create_topic("late", 1, &[]);
    let topic = (2, "late");
    assert_eq!(node.configure(topic, "max.message.bytes", "100"), OK);
    node.begin_leader_epoch("late", 0);
    node.release_logs();
    let too_large = produce(&mut node, "late", &"x".repeat(100));
    assert_eq!(too_large, ErrorCode::MESSAGE_TOO_LARGE);
    assert_eq!(produce(&mut node, "late", "small"), OK);
    let partitions = node.node().all_partitions();
    assert_eq!(partitions.len(), 1);
    assert_eq!(partitions[0].log().latest_epoch(), Some(LeaderEpoch(1)));
}

#[test]
fn a_topic_may_be_deleted_and_created_again_before_it_has_logs() {
    let disk = MemoryFileSystem::new();
    let mut node = start(&disk);
    node.hold_logs();
    node.create_topic("late", 2, &[]);
    node.delete_topic("late");
    node.create_topic("late", 2, &[]);
    // The logs of this topic exist, but the node does not serve them yet.
    let (directory, mut out) = (node.node().directories().all()[0].id(), Vec::new());
    node.node().make_partitions(node.now(), directory, &mut out);
    node.delete_topic("late");
    node.create_topic("late", 1, &[]);
    node.release_logs();
    assert_eq!(node.node().all_partitions().len(), 1);
    assert_eq!(produce(&mut node, "late", "kept"), OK);
    node.stop().expect("a clean stop");

    let mut node = start(&disk);
    assert_eq!(node.node().all_partitions().len(), 1);
    assert_eq!(node.read_all("late", 0).1.len(), 1);
}

#[test]
fn a_replica_that_is_moved_away_before_it_has_a_log_is_not_hosted() {
    let mut node = start(&MemoryFileSystem::new());
    node.hold_logs();
    let change = PartitionChangeRecord {
        topic_id: node.create_topic("late", 1, &[]).topic_id,
        partition_id: 0,
        leader: 9,
        replicas: Some(vec![9]),
        isr: Some(vec![9]),
        directories: Some(vec![Uuid::UNASSIGNED_DIR]),
        ..PartitionChangeRecord::default()
    };
    let (mut image, out) = (Image::clone(&node.node().image()), &mut Vec::new());
    let mut position = image.position();
    position.offset = position.offset.plus(1);
    image
        .apply(position, &MetadataRecord::PartitionChangeRecord(change))
        .expect("a partition");
    let publication = node.node().prepare(node.now(), image, out);
    node.node().publish(node.now(), publication, out);
    node.release_logs();
    assert!(node.node().all_partitions().is_empty());
}
