//! The effects of the retention check and of DeleteRecords under each cleanup policy.

use std::{sync::Arc, time::Duration};

use ottla_node::Node;
use ottla_storage::fs::MemoryFileSystem;
use ottla_testkit::{TestNode, batch, config};
use ottla_types::{ErrorCode, WallMs};

fn start(settings: &[(&str, &str)]) -> TestNode {
    let mut node =
        TestNode::start(Arc::new(MemoryFileSystem::new()), config(&[])).expect("a start");
    node.create_topic("t", 1, settings);
    node
}

#[test]
fn the_retention_check_rolls_no_segment_and_forgets_no_producer() {
    let mut node = start(&[("retention.ms", "-1"), ("segment.ms", "1000")]);
    let old = batch(WallMs(5), &["a"], Some(node.init_producer()));
    assert_eq!(node.produce("t", 0, old.clone()).base_offset, 0);
    node.advance_wall(Duration::from_secs(200_000));
    node.in_each_directory(Node::apply_retention)
        .expect("a check");
    assert_eq!(node.node().all_partitions()[0].log().segment_count(), 1);
    assert_eq!(node.produce("t", 0, old).base_offset, 0);
}

#[test]
fn delete_records_is_refused_only_if_the_topic_is_compacted_and_nothing_else() {
    for (policy, code, log_start) in [
        ("", ErrorCode::NONE, 1),
        ("delete", ErrorCode::NONE, 1),
        ("compact,delete", ErrorCode::NONE, 1),
        ("compact", ErrorCode::POLICY_VIOLATION, 0),
    ] {
        let mut node = start(&[]);
        node.produce("t", 0, batch(node.now().wall, &["a", "b"], None));
        assert!(node.configure((2, "t"), "cleanup.policy", policy).is_none());
        assert_eq!(node.delete_records("t", 1), code, "{policy}");
        assert_eq!(
            node.fetch("t", 0, 1).log_start_offset,
            log_start,
            "{policy}"
        );
    }
}
