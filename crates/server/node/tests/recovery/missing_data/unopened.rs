//! Files that cannot be used at the start, and that affect no other partition.

use std::{path::Path, sync::Arc, time::Duration};

use ottla_storage::fs::{FileSystem, MemoryFileSystem};
use ottla_testkit::{TestNode, batch, config, world::Cluster};

use crate::{OK, capture};

fn start(disk: &MemoryFileSystem) -> TestNode {
    TestNode::start(Arc::new(disk.clone()), config(&[])).expect("a start")
}

/// The offsets of new records in the two partitions, or -1 for a refusal.
fn append(node: &mut TestNode) -> [i64; 2] {
    [0, 1].map(|it| {
        node.produce("t", it, batch(node.now().wall, &["v"], None))
            .base_offset
    })
}

fn stopped() -> MemoryFileSystem {
    let disk = MemoryFileSystem::new();
    let mut node = start(&disk);
    node.create_topic("t", 2, &[]);
    append(&mut node);
    node.stop().expect("a clean stop");
    disk
}

#[test]
fn an_unusable_file_keeps_only_its_partition_offline() {
    let _capture = capture();
    for name in ["ottla.incomplete", "partition.metadata"] {
        let (disk, path) = (stopped(), Path::new("/data/t-0").join(name));
        let original = disk.read(&path).unwrap_or_default();
        disk.replace(&path, b"version 2\n").unwrap();
        let mut node = start(&disk);
        assert_eq!(append(&mut node), [-1, 1], "{name}");
        let problems = node.problems().concat();
        assert!(problems.contains("t-0 is offline"), "{problems}");
        node.stop().unwrap();
        assert_eq!(disk.read(&path).unwrap(), b"version 2\n");
        disk.replace(&path, &original).unwrap();
        assert_eq!(append(&mut start(&disk)), [1, 2], "{name}");
    }
}

#[test]
fn another_replica_leads_in_place_of_one_that_cannot_be_opened() {
    let _capture = capture();
    let mut cluster = Cluster::separate(2, 1, &[]);
    cluster.create_topic("t", &[1, 2], &[]);
    assert_eq!(cluster.produce("t", &["a"]), OK);
    (1..=2).for_each(|id| cluster.kill(id));
    let path = Path::new("/data/t-0/ottla.incomplete");
    cluster.disk(1).replace(path, b"version 2\n").unwrap();
    (1..=2).for_each(|id| cluster.start(id));
    cluster.run_for(Duration::from_secs(30));
    assert_eq!(cluster.produce("t", &["b"]), OK);
    assert_eq!(cluster.values(2, "t"), ["a", "b"]);
}

#[test]
fn an_unreadable_checkpoint_is_rebuilt() {
    let (lines, _guard) = capture();
    for name in ["recovery-point", "replication"] {
        let (disk, path) = (stopped(), format!("/data/{name}-offset-checkpoint"));
        disk.make_unreadable(Path::new(&path), 0..1).unwrap();
        assert_eq!(append(&mut start(&disk)), [1, 1]);
        lines.check(&["Rebuilding an unreadable checkpoint"]);
    }
}
