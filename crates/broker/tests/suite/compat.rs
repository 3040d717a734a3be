//! Uses the names of commit 06610d8, as a program of that time does. Covers the crates that need a node.
#![expect(deprecated, reason = "tests the deprecated names")]

use std::sync::Arc;

use ottla_testkit::{
    TestNode, Volumes, config,
    crash::{self, DiskFailed, Ended, FailurePoint, FaultId, Kind::NoSpace, Place},
};

/// A node whose topic `late` has no logs, because the disk was full. There is space again.
fn node_with_missing_logs() -> TestNode {
    let disks = Volumes::new(&["/meta", "/a"]);
    let config = config(&[("log.dirs", "/a"), ("metadata.log.dir", "/meta")]);
    let mut node = TestNode::start(Arc::new(disks.clone()), config).expect("a start");
    let disk = disks.disk("/a");
    disk.limit_space(Some(disk.space_used()));
    node.create_topic("late", 2, &[]);
    assert!(node.node().all_partitions().is_empty());
    disk.limit_space(None);
    node
}

#[test]
fn a_test_node_makes_the_logs_that_lacked_space() {
    let mut node = node_with_missing_logs();
    assert!(node.make_unmade());
    assert_eq!(node.node().all_partitions().len(), 2);
}

#[test]
fn crash_scenarios_are_drawn_and_tell_their_story() {
    let stories: Vec<_> = crash::drawn_scenarios(3)
        .iter()
        .map(|it| it.story())
        .collect();
    let described: Vec<_> = crash::random_scenarios(3)
        .iter()
        .map(|it| it.describe())
        .collect();
    assert!(!stories.concat().is_empty());
    assert_eq!(stories, described);

    let fault = FaultId {
        kind: NoSpace,
        call: 1,
    };
    assert_eq!(Place::Fault(fault), FailurePoint::Fault(fault));
    let ended: Result<(), Ended> = Err(Ended);
    assert_eq!(ended, Err(DiskFailed));
}

#[test]
fn the_replica_selector_class_is_a_field() {
    let class = "org.apache.kafka.common.replica.RackAwareReplicaSelector";
    let config = config(&[("replica.selector.class", class)]);
    assert_eq!(config.replication.selector_class.as_deref(), Some(class));
}
